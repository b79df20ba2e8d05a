/**
 * Builds the index from the logs. Rebuilds all of it if it is missing or invalid. After a killed
 * process, or for a restored copy of the index, adds only the commits that it lacks.
 */
import { lowerBound } from '../core/collections.js';
import { isDamagedDataError, orNull } from '../core/errors.js';
import { decodePayload } from '../core/model/frame.js';
import { type Commit, hasLongMessage, LONG_MESSAGE_NOTE } from '../core/model/commit.js';
import { logId } from '../core/model/ids.js';
import { indexFormerTexts } from './index/formerTexts.js';
import type { CommitWithDiskPosition } from './history/history.js';
import { encodeSeq } from './index/records.js';
import { INDEX_VERSION, key, TABLE_NAMES } from './index/tables.js';
import { forbidResuming, INDEX_VERSION_REBUILDING, markAsRebuilding } from './index/version.js';
import { removeIndexCopies } from './indexCopy.js';
import { reportRebuild } from './lock.js';
import { damage } from './log/records.js';
import { installStagedSegments } from './log/rewrite.js';
import { LOGS_FOLDER, segmentPath, type LogKey } from './log/segment.js';
import { cutUnfinishedChanges } from './log/splitChange.js';
import type { Replica } from './replica.js';
import { KEPT_STARTING_POINT, removeHalfLoadedFiles } from './index/startingPointContents.js';
import { rankOfEpoch } from './history/movedLogs.js';
import type { Path } from '../core/ports.js';
import { noteUnprovenCommits } from './badSignatures.js';
import { cutUnreadableLogs, lacksPastOf, noteLackingPast } from './damage/cutLogs.js';
import { CUT_HISTORY_HINT } from './damage/record.js';

/** A log being read, with its next commit. */
interface LogCursor {
  readonly items: AsyncIterator<CommitWithDiskPosition>;
  readonly next: CommitWithDiskPosition;
}

/** Folds what the index lacks, and marks it as complete, unless a log has `damage`. */
export async function completeIndex(replica: Replica): Promise<void> {
  const { tables, ports } = replica;
  replica.pacer.start();
  await reportRebuild(ports, replica.history.commitCount());
  await rebuildIndexFromLogs(replica);
  await reportRebuild(ports, null);
  tables.remove(key.meta('resumable'));
  if (replica.damage !== null) return forbidResuming(tables);
  tables.put(key.meta('version'), encodeSeq(INDEX_VERSION));
  await replica.flush(null);
  await replica.indexCopy.saveIfDue();
}

/** See `Replica.renew`. Other processes tell one renewal from the next by its `mark`. */
export async function renewIndex(
  replica: Replica,
  mark: Uint8Array,
  change?: () => Promise<void>,
): Promise<void> {
  const { tables, ports } = replica;
  markAsRebuilding(tables);
  await reportRebuild(ports, 0);
  await removeIndexCopies(ports.storage);
  await ports.storage.remove(KEPT_STARTING_POINT);
  await change?.();
  const before = replica.index.nodes();
  for (const table of TABLE_NAMES) tables.removeAll(key.table(table));
  // Some of these worknodes may no longer exist, and then their files must be removed.
  for (const node of before) tables.setFlag(key.dirty(node));
  tables.put(key.meta('version'), encodeSeq(INDEX_VERSION_REBUILDING));
  tables.put(key.meta('resumable'), encodeSeq(INDEX_VERSION));
  tables.put(key.meta('renewed'), mark);
  replica.refresh();
  await completeIndex(replica);
  if (replica.damage !== null) throw replica.damage;
}

/** Folds all commits and entries on disk that the index lacks, in causal order. */
export function rebuildIndexFromLogs(replica: Replica): Promise<void> {
  return replica.wanted.replaying(() => foldAllOnDisk(replica));
}

async function foldAllOnDisk(replica: Replica): Promise<void> {
  replica.damage = null;
  await removeHalfLoadedFiles(replica.ports.storage);
  await installStagedSegments(replica.ports.storage);
  replica.store.forgetRead();
  await takeBackUnfinishedChanges(replica);
  await replica.blobs.indexFiles();
  replica.wanted.forgetArrived();
  await indexFormerTexts(replica.ports.storage, replica.tables, replica.purges.scope.nodes);
  await replica.intake.entryWait.resume();
  const lanes = await openCursors(replica, await replica.store.logs());
  const genesis = lanes.find(({ next }) => next.commit.id === replica.ws)?.next.commit;
  // The strong log comes first. Otherwise every commit that depends on it would stay pending.
  await foldLedger(replica, genesis ?? replica.genesis);
  await foldCursors(replica, lanes);
  await replica.settle();
  noteUnprovenCommits(replica);
  const own = replica.author.continuedLog;
  const lacksPast = own !== null && lacksPastOf(replica.history, own);
  if (lacksPast)
    noteDamage(replica, LOGS_FOLDER, 0, 'commits that this copy has built on are gone');
  if (replica.damage === null || replica.ports.heals !== true) return;
  if (lacksPast) await noteLackingPast(replica, own);
  await cutUnreadableLogs(replica);
  replica.damage = null;
}

/** Waits for a fold. True if it has stopped at damage outside of the index. */
export async function meetsDamage(fold: Promise<void>): Promise<boolean> {
  try {
    await fold;
    return false;
  } catch (error) {
    if (isDamagedDataError(error)) return true;
    throw error;
  }
}

/** Folds the entries of the local strong log that the index lacks. */
export async function foldLedger(
  { ports, strong }: Replica,
  genesis: Commit | null,
): Promise<void> {
  if (genesis !== null) strong.take(await ports.strong(strong.index, genesis));
}

/** Indexes the commits that a killed writer had written to its logs but not indexed. */
export async function indexCommitsAfterCrash(replica: Replica, marked: Uint8Array): Promise<void> {
  const names = new Set(Buffer.from(marked).toString('utf8').split('\n'));
  await takeBackUnfinishedChanges(replica);
  const logs = await replica.store.logs();
  const lanes = await openCursors(
    replica,
    logs.filter(({ dev, epoch }) => names.has(logId(dev, epoch))),
  );
  // Chunks were stored before these commits and may be missing from the index, too.
  await replica.blobs.indexFiles();
  await foldCursors(replica, lanes);
  replica.tables.remove(key.meta('writing'));
}

function takeBackUnfinishedChanges({ ports, store, history }: Replica): Promise<void> {
  return cutUnfinishedChanges(
    ports.storage,
    store,
    ({ dev, epoch, seq }) => history.record({ log: logId(dev, epoch), seq }) !== null,
  );
}

/** Folds the commits that a log has beyond the index. */
export async function indexRestOfLog(replica: Replica, log: LogKey): Promise<void> {
  await foldCursors(replica, await openCursors(replica, [log]));
}

async function openCursors(replica: Replica, logs: readonly LogKey[]): Promise<LogCursor[]> {
  const lanes: LogCursor[] = [];
  for (const log of logs) {
    await replica.pacer.pauseIfDue();
    const items = readLog(replica, log);
    const first = await items.next();
    if (first.done === true) continue;
    // A killed writer may have left unsynced data. Make it durable before building on it.
    await replica.store.sync(log);
    lanes.push({ items, next: first.value });
  }
  return lanes;
}

/** Yields a log's commits that the index lacks. Cuts a torn tail. */
async function* readLog(replica: Replica, log: LogKey): AsyncGenerator<CommitWithDiskPosition> {
  const held = replica.history.log(logId(log.dev, log.epoch));
  const known = held !== null && held.stored.seq >= held.firstSeq ? held : null;
  let prev = known?.stored.id ?? null;
  let cap = known?.cap ?? null;
  const acknowledged = known?.end ?? null;
  const options =
    known === null ? {} : { from: { ...known.end, seq: known.stored.seq + 1 }, acknowledged };
  for await (const item of replica.store.scan(log, options)) {
    if (item.kind === 'segment') continue;
    if (item.kind === 'torn') await replica.store.cutTorn(log, acknowledged);
    if (item.kind === 'damage') noteDamage(replica, item.file, item.offset, item.what);
    if (item.kind !== 'commit') return;
    const place = { ws: replica.ws, dev: log.dev, epoch: log.epoch, seq: item.seq, prev, cap };
    // A valid checksum doesn't prove that this is a valid commit at this place.
    const commit = orNull(() => {
      const decoded = decodePayload(item.payload, place);
      replica.check(decoded);
      if (hasLongMessage(decoded)) replica.note(LONG_MESSAGE_NOTE).set(Uint8Array.of(1));
      return decoded;
    });
    if (commit === null) {
      const { segment, offset } = item.position;
      const file = segmentPath(log, segment, 'tail');
      const what = `commit ${item.seq} is not one that could have been stored`;
      noteDamage(replica, file, offset, what);
      return;
    }
    yield { commit, position: item.position };
    prev = commit.id;
    cap = commit.header.cap;
  }
}

function noteDamage(replica: Replica, file: Path, offset: number, what: string): void {
  replica.damage ??= damage(file, offset, what, CUT_HISTORY_HINT);
}

/** Always folds the earliest of the logs' next commits, so the order is causal. */
async function foldCursors(replica: Replica, lanes: readonly LogCursor[]): Promise<void> {
  /** The earliest is last. */
  const queue: LogCursor[] = [];
  const enter = (lane: LogCursor): void => {
    const isLater = (at: number): boolean => comesBefore(lane.next.commit, queue[at]!.next.commit);
    queue.splice(lowerBound(queue.length, isLater), 0, lane);
  };
  lanes.forEach(enter);
  for (let lane = queue.pop(); lane !== undefined; lane = queue.pop()) {
    const following = foldStored(replica, lane.next) ? await lane.items.next() : null;
    if (following !== null && following.done !== true)
      enter({ items: lane.items, next: following.value });
    await replica.pacer.finishVerdicts();
    await replica.pacer.pauseIfDue();
    if (replica.fold.isFull) await replica.savePart();
  }
}

/** A moved commit has the time of its original, and must find that original in the index. */
function comesBefore({ header: a }: Commit, { header: b }: Commit): boolean {
  return a.hlc === b.hlc ? rankOfEpoch(a.epoch) < rankOfEpoch(b.epoch) : a.hlc < b.hlc;
}

/**
 * Returns false for a log that can't begin. That only happens if the log that it continues was
 * damaged or lost since.
 */
function foldStored(replica: Replica, { commit, position }: CommitWithDiskPosition): boolean {
  const decision = replica.intake.decide(commit);
  if (decision.do === 'refuse' && replica.history.log(commit.log) === null) {
    const file = segmentPath(commit.header, position.segment, 'tail');
    noteDamage(replica, file, position.offset, decision.why);
    return false;
  }
  replica.intake.take(commit, position, decision);
  return true;
}
