/**
 * Saves what only a removed anchor has, because its operator may delete its disk next. Anchors
 * follow each other, so there is usually nothing to do. Otherwise this copy fetches the rest, and
 * passes it on: the anchors may be unable to reach each other, or none may be left.
 */
import { WnError } from '../../core/errors.js';
import { hasRoomFor } from '../../core/model/room.js';
import { shell, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { missingChunkHashes, type BlobRef } from '../../repo/blobs/api.js';
import { includesAll } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { advertisedLogHeads, frontierOfLogHeads } from '../../repo/runs.js';
import { missingOldVersions, omittedContents } from '../../repo/upkeep/api.js';
import { SharedReplica } from '../../sync/shared.js';
import { type MemberAddress, syncWithMember } from '../group/callMember.js';
import type { ConsensusClient } from '../group/client.js';
import {
  anchorLagText,
  countCommitsOnlyAt,
  fetchHoldings,
  RescueStore,
  type Holdings,
} from './holdings.js';

/** A round that only pushes commits counts as idle, since an anchor may refuse them each time. */
const IDLE_ROUNDS_MAX = 2;

interface RescueOptions {
  /** The command that the warning names. By default, it pulls from the anchor as a remote. */
  readonly retry?: UserText;
  /** Fetches from the anchor even if its right has ended. It gets no commits. */
  readonly withoutRight?: boolean;
}

/** Returns a warning if the removed anchor may still have the last copy of something. Else null. */
export async function saveLastCopies(
  group: ConsensusClient,
  removed: MemberAddress,
  timeoutMs: number,
  { retry, withoutRight = false }: RescueOptions = {},
): Promise<UserText | null> {
  const { context, repository } = group;
  const { replica } = repository;
  const { voters } = (await group.ledger()).state.configuration;
  const remaining = voters.filter(({ address }) => address !== '');
  const ask = (anchor: MemberAddress): Promise<Holdings | null> =>
    fetchHoldings(context, replica, anchor, timeoutMs, withoutRight && anchor === removed);
  const askKeepers = async (): Promise<readonly Holdings[]> => {
    const answers = (await Promise.all(remaining.map(ask))).filter((one) => one !== null);
    return answers.length > 0 ? answers : [await ownHoldings(replica)];
  };
  const [source, firstAnswers] = await Promise.all([ask(removed), askKeepers()]);
  // Takes several rounds, because only a commit or a list of chunks shows which chunks are missing.
  let isDiskFull = false;
  for (let keepers = firstAnswers, idleRounds = 0; ; keepers = await askKeepers()) {
    const chunks = missingAtAll(keepers).filter((hash) => source?.missingChunks.has(hash) !== true);
    const commits = source === null ? 0 : countCommitsOnlyAt(replica, [source], keepers);
    const lacking = anchorLagText({ commits, chunks: chunks.length });
    if (lacking !== '' && idleRounds < IDLE_ROUNDS_MAX) {
      // Fetching a part would fill the disk, and the anchor would still be needed.
      isDiskFull ||= source !== null && !(await hasRoomForChunks(replica, chunks));
      const asked = isDiskFull ? [] : chunks;
      const from = source && { ...removed, withoutRight };
      const carried = await carry(group, from, remaining, asked, timeoutMs);
      isDiskFull ||= carried.isDiskFull;
      if (!carried.hasMoved) idleRounds += 1;
      continue;
    }
    if (lacking === '' && source !== null) return null;
    const fact =
      lacking === ''
        ? 'the anchor didn’t answer, so it may have commits that no other has'
        : `the anchor may have the last copy of ${lacking}`;
    const condition = isDiskFull
      ? ', because this disk is too full to fetch them; keep the anchor’s data, free some space here, and then run'
      : source === null
        ? '; if its disk still exists, keep it, and once the anchor runs'
        : '; keep its data until this succeeds';
    if (retry !== undefined) return say`${fact}${condition}: ${retry}`;
    return say`${fact}${condition}: ${shell`${wn('remote add', ['removed', removed.address])} && ${wn('pull', ['removed'], { 'old-versions': true })}`} && ${wn('remote remove', ['removed'])}${remaining.length > 0 ? say` && ${wn('sync')}` : ''}`;
  }
}

/** Only estimates the sizes, and counts a chunk only if this copy knows the version that has it. */
async function hasRoomForChunks(replica: Replica, hashes: readonly string[]): Promise<boolean> {
  const { blobs, ports } = replica;
  const missing = new Set(hashes.filter((hash) => !blobs.holds(hash)));
  if (ports.room === undefined || missing.size === 0) return true;
  let bytes = 0;
  for (const ref of await leftToRemotes(replica)) {
    const chunks = blobs.chunksOf(ref) ?? [];
    for (const hash of chunks) if (missing.delete(hash)) bytes += ref.size / chunks.length;
  }
  return hasRoomFor(ports.room.read(), bytes);
}

async function leftToRemotes(replica: Replica): Promise<readonly BlobRef[]> {
  return [...(await missingOldVersions(replica)), ...(await omittedContents(replica))];
}

async function ownHoldings(replica: Replica): Promise<Holdings> {
  const old = missingChunkHashes(replica.blobs, await leftToRemotes(replica));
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

interface Carried {
  /** True if new data arrived here, or chunks there. */
  readonly hasMoved: boolean;
  readonly isDiskFull: boolean;
}

/** Pulls new commits and these chunks, and pushes them on. */
async function carry(
  { context, repository: { replica, work } }: ConsensusClient,
  from: (MemberAddress & { readonly withoutRight: boolean }) | null,
  to: readonly MemberAddress[],
  chunks: readonly string[],
  connectMs: number,
): Promise<Carried> {
  const shared = new SharedReplica(replica, context.clock);
  const { signal } = context.interruption;
  let [moved, isDiskFull] = [0, false];
  const exchange = async (anchor: MemberAddress, mode: 'pull' | 'push'): Promise<void> => {
    const rescue = mode === 'pull' &&
      from?.withoutRight === true && { store: new RescueStore(replica, anchor.device) };
    const options = { mode, signal, connectMs, ...rescue };
    const report = await syncWithMember(context, shared, anchor, options);
    if (report instanceof WnError) isDiskFull ||= report.code === 'disk_full';
    else moved += report.received + report.blobsReceived + report.blobsSent;
  };
  const hashes = (): readonly string[] => chunks.filter((hash) => !replica.blobs.holds(hash));
  if (from !== null) await replica.wanted.requesting({ hashes }, () => exchange(from, 'pull'));
  await Promise.all(to.map((anchor) => exchange(anchor, 'push')));
  await work.updateFiles();
  return { hasMoved: moved > 0, isDiskFull };
}
