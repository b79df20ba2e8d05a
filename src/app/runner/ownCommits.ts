/** Makes the ordinary commits of a job without a copy. The job writes their ops itself. */
import { encodeSignedCap } from '../../caps/cap.js';
import { slicesOf } from '../../core/collections.js';
import { DEPS_MAX } from '../../core/limits.js';
import { claimKey, claimMarkSalt } from '../../core/model/claimMark.js';
import { signCommit, type Commit, lastOpTime } from '../../core/model/commit.js';
import { entryMarkSalt } from '../../core/model/entryMark.js';
import { makeReadableCommit } from '../../core/model/gate.js';
import { encodePayload } from '../../core/model/frame.js';
import type { Op } from '../../core/model/op.js';
import type { Rng } from '../../core/ports.js';
import { Draft, markGroup, type EncodedOpGroup } from '../../repo/draft.js';
import type { RunnerQuestion } from '../runnerHost/calls.js';
import type { ProvenClaim } from './checkPlans.js';
import type { Runner } from './identity.js';
import type { CommitPlace } from '../runnerHost/callParts.js';

export interface RunnerCommits {
  /** The commits that end each change, and the last of them. */
  readonly ends: readonly Commit[];
  readonly last: Commit;
  readonly toStore: RunnerQuestion<'store'>;
}

/** Signs drafts as the next commits of a log, in the form that `CommitAuthor` gives them. */
export function signRunnerChanges(
  runner: Runner,
  rng: Rng,
  first: CommitPlace,
  drafts: readonly Draft[],
  claim: ProvenClaim | null,
): RunnerCommits {
  const cap = runner.caps.at(-1)!.id;
  let place = first;
  const changes = drafts.map((draft) => {
    const commits = signChange(runner, rng, place, draft, claim);
    const { id: prev, header } = commits.at(-1)!;
    const [seq, hlc] = [header.seq + 1, lastOpTime(header) + 1n];
    place = { ...place, seq, prev, hlc, deps: [], needsEntry: false };
    return commits;
  });
  const payloads = changes.flat().map((commit) => {
    const { prev } = commit.header;
    return encodePayload(commit, { prev, cap: prev && cap });
  });
  const ends = changes.map((commits) => commits.at(-1)!);
  const toStore = { epoch: first.epoch, seq: first.seq, prev: first.prev, cap, payloads };
  return { ends, last: ends.at(-1)!, toStore };
}

function signChange(
  { ticket, signer, caps, name }: Runner,
  rng: Rng,
  place: CommitPlace,
  draft: Draft,
  claim: ProvenClaim | null,
): readonly Commit[] {
  const { epoch, index, recoveries } = place;
  const dev = signer.publicKey;
  const cap = caps.at(-1)!.id;
  const depLists = slicesOf(place.deps, DEPS_MAX);
  const first = depLists.length > 1 || place.needsEntry ? new Draft(dev, rng, null) : draft;
  const grants = caps.map((each): Op => ({ op: 'grant', ...encodeSignedCap(each) }));
  if (place.seq === 0) first.introduce([...grants, { op: 'device', name }]);
  if (place.needsEntry) first.add({ op: 'seen', index });
  const parts: (readonly EncodedOpGroup[])[] = first === draft ? [] : [...first.commits()];
  while (parts.length < depLists.length - 1) parts.push([]);
  parts.push(...draft.commits());
  const entryMarks = index === 0 ? [] : [markGroup(entryMarkSalt({ index, recoveries }))];
  const claimMarks = (claim === null ? [] : [claim]).map(({ entry, node }) =>
    markGroup(claimMarkSalt({ kind: 'change', key: claimKey(entry, node) })),
  );
  let { prev, hlc } = place;
  return parts.map((own, at) => {
    const isLast = at === parts.length - 1;
    const groups = [...own, ...(isLast ? claimMarks : []), ...(at === 0 ? entryMarks : [])];
    const [seq, deps] = [place.seq + at, (depLists[at] ?? []).toSorted()];
    const kind = isLast ? 'change' : 'part';
    const header = { ws: ticket.ws, dev, epoch, seq, prev, deps, hlc, cap, kind } as const;
    const made = makeReadableCommit(header, groups).commit;
    prev = made.id;
    hlc += BigInt(groups.reduce((sum, { ops }) => sum + ops, 1));
    return { ...made, sig: signCommit(made.id, signer) };
  });
}
