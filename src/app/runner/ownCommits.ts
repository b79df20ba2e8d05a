/** Makes the ordinary commits of a job without a copy. The job writes their ops itself. */
import { encodeSignedCap } from '../../caps/cap.js';
import { slicesOf } from '../../core/collections.js';
import { DEPS_MAX } from '../../core/limits.js';
import { claimKey, claimMarkSalt } from '../../core/model/claimMark.js';
import { signCommit, type Commit } from '../../core/model/commit.js';
import { entryMarkSalt } from '../../core/model/entryMark.js';
import { makeReadableCommit } from '../../core/model/gate.js';
import { encodePayload } from '../../core/model/frame.js';
import type { Op } from '../../core/model/op.js';
import type { Rng } from '../../core/ports.js';
import { Draft, markGroup, type EncodedOpGroup } from '../../repo/draft.js';
import type { CommitPlace, RunnerQuestion } from '../runnerHost/calls.js';
import type { ProvenClaim } from './checkPlans.js';
import type { Runner } from './identity.js';

export interface RunnerCommits {
  /** The commit that ends the change. */
  readonly last: Commit;
  readonly toStore: RunnerQuestion<'store'>;
}

/** Signs a draft as the next commits of a log, in the form that `CommitAuthor` gives them. */
export function signRunnerCommits(
  { ticket, signer, caps, name }: Runner,
  rng: Rng,
  place: CommitPlace,
  draft: Draft,
  claim: ProvenClaim | null,
): RunnerCommits {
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
  const commits = parts.map((own, at) => {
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
  const payloads = commits.map((commit) => {
    const { prev: before } = commit.header;
    return encodePayload(commit, { prev: before, cap: before && cap });
  });
  const toStore = { epoch, seq: place.seq, prev: place.prev, cap, payloads };
  return { last: commits.at(-1)!, toStore };
}
