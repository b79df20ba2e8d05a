/**
 * Saves what only a removed anchor has, because its operator may delete its disk next. Anchors
 * follow each other, so there is usually nothing to do. Otherwise this copy fetches the rest, and
 * passes it on: the anchors may be unable to reach each other, or none may be left.
 */
import { WnError } from '../../core/errors.js';
import { missingChunkHashes } from '../../repo/blobs/api.js';
import { includesAll } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { advertisedLogHeads, frontierOfLogHeads } from '../../repo/runs.js';
import { oldVersionsNotHere, omittedContents } from '../../repo/upkeep/api.js';
import { SharedReplica } from '../../sync/shared.js';
import { type MemberAddress, syncWithMember } from '../group/callMember.js';
import type { ConsensusClient } from '../group/client.js';
import { anchorLagText, countCommitsOnlyAt, fetchHoldings, type Holdings } from './holdings.js';

/** A round that only pushes commits counts as idle, since an anchor may refuse them each time. */
const IDLE_ROUNDS_MAX = 2;

/** Returns a warning if the removed anchor may still have the last copy of something. Else null. */
export async function saveLastCopies(
  group: ConsensusClient,
  removed: MemberAddress,
  timeoutMs: number,
): Promise<string | null> {
  const { context, repository } = group;
  const { replica } = repository;
  const { voters } = (await group.ledger()).state.configuration;
  const remaining = voters.filter(({ address }) => address !== '');
  const ask = (anchor: MemberAddress): Promise<Holdings | null> =>
    fetchHoldings(context, replica, anchor, timeoutMs);
  const askKeepers = async (): Promise<readonly Holdings[]> => {
    const answers = (await Promise.all(remaining.map(ask))).filter((one) => one !== null);
    return answers.length > 0 ? answers : [await ownHoldings(replica)];
  };
  const [source, firstAnswers] = await Promise.all([ask(removed), askKeepers()]);
  // Takes several rounds, because only a commit or a list of chunks shows which chunks are missing.
  for (let keepers = firstAnswers, idleRounds = 0; ; keepers = await askKeepers()) {
    const chunks = missingAtAll(keepers).filter((hash) => source?.missingChunks.has(hash) !== true);
    const commits = source === null ? 0 : countCommitsOnlyAt(replica, [source], keepers);
    const lacking = anchorLagText({ commits, chunks: chunks.length });
    if (lacking !== '' && idleRounds < IDLE_ROUNDS_MAX) {
      if (!(await carry(group, source && removed, remaining, chunks, timeoutMs))) idleRounds += 1;
      continue;
    }
    if (lacking === '' && source !== null) return null;
    const fact =
      lacking === ''
        ? 'the anchor didn’t answer, so it may have commits that no other has'
        : `the anchor may have the last copy of ${lacking}`;
    return `${fact}; if its disk still exists, keep it, and once the anchor runs: wn remote add removed ${removed.address} && wn pull removed --old-versions && wn remote remove removed${remaining.length > 0 ? ' && wn sync' : ''}`;
  }
}

async function ownHoldings(replica: Replica): Promise<Holdings> {
  const refs = [...(await oldVersionsNotHere(replica)), ...(await omittedContents(replica))];
  const old = missingChunkHashes(replica.blobs, refs);
  return {
    commits: frontierOfLogHeads(advertisedLogHeads(replica.history)),
    missingChunks: new Set([...replica.wanted.list(Infinity), ...old]),
  };
}

function missingAtAll(keepers: readonly Holdings[]): readonly string[] {
  // A keeper that lacks a commit doesn't ask for its chunks, so its silence proves nothing.
  const hasAll = (keeper: Holdings): boolean =>
    keepers.every(({ commits }) => includesAll(keeper.commits, commits));
  const current = keepers.filter(hasAll);
  const asked = new Set(keepers.flatMap(({ missingChunks }) => [...missingChunks]));
  return [...asked].filter((hash) => current.every(({ missingChunks }) => missingChunks.has(hash)));
}

/** Pulls new commits and these chunks, and pushes them on. True if new data arrived here, or chunks there. */
async function carry(
  { context, repository: { replica, work } }: ConsensusClient,
  from: MemberAddress | null,
  to: readonly MemberAddress[],
  chunks: readonly string[],
  connectMs: number,
): Promise<boolean> {
  const shared = new SharedReplica(replica, context.clock);
  const { signal } = context.interruption;
  let moved = 0;
  const exchange = async (anchor: MemberAddress, mode: 'pull' | 'push'): Promise<void> => {
    const report = await syncWithMember(context, shared, anchor, { mode, signal, connectMs });
    if (report instanceof WnError) return;
    moved += report.received + report.blobsReceived + report.blobsSent;
  };
  const hashes = (): readonly string[] => chunks.filter((hash) => !replica.blobs.holds(hash));
  if (from !== null) await replica.wanted.requesting({ hashes }, () => exchange(from, 'pull'));
  await Promise.all(to.map((anchor) => exchange(anchor, 'push')));
  await work.updateFiles();
  return moved > 0;
}
