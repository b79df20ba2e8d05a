/**
 * Maintenance of a repository: checking, repairing from a peer, and packing. None of this changes
 * the workspace's content.
 */
import { verifyCommit, type Commit } from '../../core/model/commit.js';
import { hashHex } from '../../core/model/crypto.js';
import { WnError, orNull } from '../../core/errors.js';
import {
  decodePayload,
  encodePayload,
  readRecord,
  RECORD_HEAD_BYTES,
} from '../../core/model/frame.js';
import { logId, showId, type CommitId } from '../../core/model/ids.js';
import { LOG_PROBLEMS_MAX, OVERWRITTEN_FILES_BYTES_MAX } from '../../core/limits.js';
import type { Path } from '../../core/ports.js';
import { checkLogs, type LogProblem } from '../log/check.js';
import type { LogDamage } from '../log/scan.js';
import { encodeSealed } from '../log/sealed.js';
import {
  encodeSegment,
  logFolder,
  parseSegmentPath,
  nextFramePosition,
  SEGMENT_STREAM_BYTES_MAX,
  type LogKey,
} from '../log/segment.js';
import { PACKS_FOLDER, readPackRange, readPackTable, writePack } from '../blobs/packs.js';
import { key } from '../index/tables.js';
import { whyForged, withStandIns } from '../purge/standIns.js';
import type { Replica } from '../replica.js';
import { incompleteCommits, whyIncomplete } from '../history/incomplete.js';
import { completeCommits } from '../completeCommits.js';
import { allBlobWrites } from './largeFiles.js';
import { chunkHashesOfBlobs, currentBlobRefs } from '../blobs/wanted.js';
import { OmittedFolders } from '../omittedFolders.js';

export interface FsckResult {
  readonly ok: boolean;
  readonly logs: number;
  readonly commits: number;
  readonly viewHash: string;
  readonly frontier: readonly CommitId[];
  readonly problems: readonly LogProblem[];
}

export interface FsckOptions {
  /** Also checks every signature, all authority and every chunk. */
  readonly full: boolean;
}

/** Checks every record and the chain of every log. Changes nothing. */
export async function fsck(replica: Replica, { full }: FsckOptions): Promise<FsckResult> {
  const { history, store } = replica;
  // A writer that failed, was killed or still runs may have appended commits that the index lacks.
  // That is no damage: the next writer adds them to the index.
  const writing = Buffer.from(replica.tables.get(key.meta('writing')) ?? []).toString('utf8');
  const unfinished = new Set(writing.split('\n'));
  const held = new Set<CommitId>();
  const inspect = (commit: Commit): string | null => {
    if (unfinished.has(commit.log)) {
      const stored = history.log(commit.log)?.stored;
      if (commit.id === stored?.id) held.add(commit.id);
      if (commit.header.seq > (stored?.seq ?? -1)) return null;
    }
    if (!full) return null;
    const why = whyCommitInvalid(replica, commit);
    replica.fold.groups.release(commit);
    return why;
  };
  const check = await checkLogs(store, {
    ws: replica.ws,
    acknowledged: (log) => {
      // An index that was built from damaged logs doesn't know where they ended.
      if (replica.damage !== null) return null;
      const end = history.log(logId(log.dev, log.epoch))?.end;
      return end === undefined || end.offset === 0 ? null : end;
    },
    inspect,
    onProgress: (commits) => replica.progress.step('checking', commits, history.commitCount()),
  });
  const problems = [...check.problems];
  const onDisk = new Set<string>();
  if (full) problems.push(...(await checkBlobs(replica, onDisk)));
  // Finding the chunks that commits refer to needs readable logs.
  if (full && problems.length === 0) problems.push(...(await lostChunks(replica, onDisk)));
  for (const head of check.heads) held.add(head.id);
  for (const log of history.allLogs()) {
    if (log.stored.seq < log.firstSeq || held.has(log.stored.id) || problems.length > 0) continue;
    const file = `logs/${log.dev}/${log.epoch}`;
    const what = 'the index knows commits that the log does not have';
    problems.push({ file, offset: 0, what, remedy: 'wn fsck --repair' });
  }
  if (problems.length === 0 && replica.damage !== null) {
    // Each log is intact by itself, but one that others continue is missing.
    const what = `a log is missing: ${replica.damage.message}`;
    problems.push({ file: 'logs', offset: 0, what, remedy: 'clone it again from a remote' });
  }
  problems.push(...incompleteProblems(replica));
  return {
    ok: problems.length === 0,
    logs: check.logs,
    commits: check.commits,
    viewHash: await replica.progress.interruptible(() => replica.view.hash()),
    frontier: replica.view.frontier(),
    problems,
  };
}

const INCOMPLETE_REMEDY = 'run wn sync with a copy that has it, or: wn fsck --repair';

function incompleteProblems({ history }: Replica): readonly LogProblem[] {
  return incompleteCommits(history)
    .slice(0, LOG_PROBLEMS_MAX)
    .flatMap((at) => {
      // The check of the logs reports a commit that is damaged, too.
      const commit = orNull(() => history.commit(at));
      if (commit === null) return [];
      const what = `commit ${showId(commit.id).slice(0, 10)} is incomplete: ${whyIncomplete(commit)}`;
      return [{ file: logFolder(commit.header), offset: 0, what, remedy: INCOMPLETE_REMEDY }];
    });
}

export function isIncompleteCommit({ remedy }: LogProblem): boolean {
  return remedy === INCOMPLETE_REMEDY;
}

function whyCommitInvalid(replica: Replica, commit: Commit): string | null {
  try {
    replica.check(commit);
  } catch (error) {
    if (error instanceof WnError) return error.message;
    throw error;
  }
  if (commit.sig !== null && !verifyCommit(commit)) return 'its signature does not verify';
  const forged = whyForged(replica.purges, commit);
  if (forged !== null) return forged;
  const at = { log: commit.log, seq: commit.header.seq };
  const record = replica.history.record(at);
  const folded = replica.history.log(commit.log)?.folded ?? -1;
  if (record === null) return replica.damage !== null ? null : 'the index does not know it';
  if (record.id !== commit.id)
    return `it is not the commit ${showId(record.id).slice(0, 10)} that was stored`;
  if (at.seq > folded) return null;
  const { state } = replica.authority.judge(commit, replica.fold.groups.of(commit));
  return state === record.state || record.state === 'dead'
    ? null
    : 'its verdict is not what the index says';
}

/** Without `--full`, chunks aren't checked. */
const CHUNK_REMEDY = 'wn fsck --full --repair';

/** Finds chunks whose files are gone. No sync asks for them, because the index has them as stored. */
async function lostChunks(
  replica: Replica,
  onDisk: ReadonlySet<string>,
): Promise<readonly LogProblem[]> {
  const problems: LogProblem[] = [];
  try {
    for await (const hash of expectedChunkHashes(replica)) {
      if (onDisk.has(hash) || replica.wanted.has(hash)) continue;
      // Another process may have stored it since the files were listed.
      if (replica.blobs.read(hash) !== null) continue;
      const what = 'a chunk of a committed file is gone';
      problems.push({ file: replica.blobs.path(hash), offset: 0, what, remedy: CHUNK_REMEDY });
      if (problems.length >= LOG_PROBLEMS_MAX) break;
    }
  } catch (error) {
    // The checks of the logs and of the ledger report their damage.
    if (!(error instanceof WnError) || error.code !== 'damage') throw error;
  }
  return problems;
}

/** The chunks that should be here, each once. Old versions and omitted folders may be elsewhere. */
async function* expectedChunkHashes(replica: Replica): AsyncIterable<string> {
  const { blobs, wanted, fold } = replica;
  const seen = new Set(wanted.list(Infinity));
  const omitted = new OmittedFolders(replica);
  for await (const { node, ref, timeMs } of allBlobWrites(replica)) {
    const isOptional =
      wanted.mayLeaveOut(ref, timeMs) &&
      (omitted.hasNode(node) ||
        !currentBlobRefs(fold.node(node)).some(({ hash }) => hash === ref.hash));
    for (const hash of chunkHashesOfBlobs(blobs, [ref])) {
      if (isOptional && !blobs.holds(hash)) continue;
      if (seen.size < seen.add(hash).size) yield hash;
    }
  }
}

/** Checks the stored chunks, and adds their hashes to `onDisk`. */
async function checkBlobs(replica: Replica, onDisk: Set<string>): Promise<readonly LogProblem[]> {
  const problems: LogProblem[] = [];
  const { storage } = replica.ports;
  const remedy = CHUNK_REMEDY;
  const files = await storage.list('blobs');
  for (const [at, file] of files.entries()) {
    await replica.progress.step('checking chunks', at, files.length);
    if (isPack(file)) {
      const table = readPackTable(storage, file);
      for (const { hash } of table ?? []) onDisk.add(hash);
      const bad = table?.find((packed) => !isGood(packed.hash, readPackRange(storage, packed)));
      if (table !== null && bad === undefined) continue;
      const what = 'a pack with a chunk that does not match its hash';
      problems.push({ file, offset: bad?.offset ?? 0, what, remedy });
    } else if (isGood(nameOf(file), storage.readSync(file))) {
      onDisk.add(nameOf(file));
    } else {
      problems.push({ file, offset: 0, what: 'a chunk that does not match its hash', remedy });
    }
  }
  return problems;
}

function isPack(file: Path): boolean {
  return file.startsWith(`${PACKS_FOLDER}/`);
}

function nameOf(file: Path): string {
  return file.slice(file.lastIndexOf('/') + 1);
}

function isGood(hash: string, bytes: Uint8Array | null): bytes is Uint8Array {
  return bytes !== null && hashHex('wn/blob/1', bytes) === hash;
}

/** Checks whether a peer could supply the damaged part. Other problems have their own remedies. */
export function isRepairableFromPeer(problem: LogProblem): boolean {
  const { file } = problem;
  return (
    parseSegmentPath(file) !== null || file.startsWith('blobs/') || isIncompleteCommit(problem)
  );
}

/**
 * Repairs damaged segments and chunks with data from a peer. Keeps intact records; the others must
 * chain to known commits. Returns the repaired files. The index must be rebuilt afterwards.
 */
export async function repairFromPeer(
  replica: Replica,
  peer: Replica,
  problems: readonly LogProblem[],
): Promise<readonly string[]> {
  // Completing a commit reads its whole segment, so other damage has to be repaired first.
  if (problems.every(isIncompleteCommit)) return completeFromPeer(replica, peer, problems);
  const repaired: string[] = [];
  for (const file of new Set(problems.map((problem) => problem.file))) {
    const segment = parseSegmentPath(file);
    if (segment !== null) {
      if (await repairSegment(replica, peer, segment.log, segment.info.first)) repaired.push(file);
    } else if (isPack(file)) {
      if (await repairPack(replica, peer, file)) repaired.push(file);
    } else if (file.startsWith('blobs/')) {
      const bytes = peer.blobs.read(nameOf(file));
      if (!isGood(nameOf(file), bytes)) continue;
      await replica.ports.storage.replace(file, bytes);
      repaired.push(file);
    }
  }
  return repaired;
}

/** Returns the folders of the logs that have no incomplete commit any more. */
async function completeFromPeer(
  replica: Replica,
  peer: Replica,
  problems: readonly LogProblem[],
): Promise<readonly string[]> {
  await replica.transact(() => completeCommits(replica, (at) => peer.history.commit(at)));
  const left = new Set(incompleteProblems(replica).map(({ file }) => file));
  return [...new Set(problems.map(({ file }) => file))].filter((file) => !left.has(file));
}

/**
 * Writes a new pack from intact chunks and those of the peer. Returns false and keeps the old pack
 * if some are still missing. A pack with a damaged table is removed, because its content is
 * unknown. The next sync then requests the missing chunks.
 */
async function repairPack(replica: Replica, peer: Replica, file: Path): Promise<boolean> {
  const { storage } = replica.ports;
  const table = readPackTable(storage, file) ?? [];
  const chunks = table.flatMap((packed) => {
    const own = readPackRange(storage, packed);
    const bytes = isGood(packed.hash, own) ? own : peer.blobs.read(packed.hash);
    return isGood(packed.hash, bytes) ? { hash: packed.hash, bytes } : [];
  });
  if (chunks.length < table.length) return false;
  if (chunks.length === 0) await storage.remove(file);
  else await writePack(storage, chunks);
  return true;
}

async function repairSegment(
  replica: Replica,
  peer: Replica,
  log: LogKey,
  first: number,
): Promise<boolean> {
  const id = logId(log.dev, log.epoch);
  const theirs = peer.history.log(id);
  if (theirs === null) return false;
  if (theirs.stored.seq < first || theirs.firstSeq > first) return false;
  const following = (await replica.store.segments(log)).find((segment) => segment.first > first);
  const { good, held } = await intactCommits(replica, log, first, following?.first);
  // The peer may lack the newest commits, which are intact after the damage.
  const last = following === undefined ? Math.max(theirs.stored.seq, held) : following.first - 1;
  let place = peer.history.place({ log: id, seq: first });
  const start = place;
  const payloads: Uint8Array[] = [];
  // Each commit names the previous one, so a signature covers all commits before it.
  let isProven = true;
  for (let seq = first; seq <= last; seq++) {
    const at = { log: id, seq };
    const source = seq <= theirs.stored.seq ? peer : replica;
    const payload = good.get(seq);
    const own = payload ? orNull(() => decodePayload(payload, place)) : null;
    const commit = own ?? orNull(() => source.history.commit(at));
    const known = replica.history.record(at);
    if (commit === null || (known !== null && known.id !== commit.id)) return false;
    if (own === null && source === peer && whyIncomplete(commit) !== null) return false;
    if (own === null && whyForged(replica.purges, commit) !== null) return false;
    if (own === null && known === null) isProven = false;
    if (!isProven && commit.sig !== null) isProven = verifyCommit(commit);
    payloads.push(encodePayload(own ?? withStandIns(replica.purges, commit), place));
    place = nextFramePosition(commit, place);
  }
  // Unverified commits are accepted only if a segment follows, whose header chains to them.
  if (!isProven && following === undefined) return false;
  const stream = encodeSegment(start, payloads);
  await replica.store.install(
    log,
    await encodeSealed(stream, payloads.length, replica.ports.deflate),
  );
  return true;
}

/** The readable payloads from `first` to before `end`, and the last seq that this copy has held. */
async function intactCommits(
  replica: Replica,
  log: LogKey,
  first: number,
  end = Infinity,
): Promise<{ readonly good: ReadonlyMap<number, Uint8Array>; readonly held: number }> {
  const good = new Map<number, Uint8Array>();
  let held = replica.history.log(logId(log.dev, log.epoch))?.stored.seq ?? first;
  for await (const item of replica.store.scan(log)) {
    if (item.kind === 'commit' && item.seq >= first && item.seq < end)
      good.set(item.seq, item.payload);
    if (item.kind === 'damage') held = Math.max(held, await lastLost(replica, item));
  }
  return { good, held };
}

/** The seq of the last commit that is unreadable because of a damage. */
async function lastLost(replica: Replica, damage: LogDamage): Promise<number> {
  const { from, to } = damage.lost;
  if (to !== null) return to - 1;
  // The damage is in the segment's header, before all records, or in one record.
  const damaged = damage.offset === 0 ? 0 : 1;
  return from + damaged + (await recordsAfterDamage(replica, damage)) - 1;
}

/**
 * Counts intact records after a damage at the end of a log. The index may not know these commits.
 */
async function recordsAfterDamage(
  { ports }: Replica,
  { file, offset }: LogDamage,
): Promise<number> {
  const rest =
    (await ports.storage.read(file, offset, SEGMENT_STREAM_BYTES_MAX)) ?? new Uint8Array(0);
  let count = 0;
  for (let at = 1; at < rest.byteLength;) {
    // Every payload is a CBOR list, so other offsets are skipped without computing a checksum.
    const isList = (rest[at + RECORD_HEAD_BYTES] ?? 0) >> 5 === 4;
    const record = isList ? readRecord(rest, at) : null;
    if (record?.ok === true) count += 1;
    at = record?.ok === true ? record.next : at + 1;
  }
  return count;
}

export interface CompactionResult {
  readonly sealed: number;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

/** Compresses ("seals") every tail of at least `bytesMin`, and deletes old saved files. */
export async function gc(
  replica: Replica,
  bytesMin: number,
  savedOlderThanMs: number,
  savedBytesMax = OVERWRITTEN_FILES_BYTES_MAX,
): Promise<CompactionResult> {
  return replica.transact(async () => {
    let [sealed, before, after] = [0, 0, 0];
    for (const log of await replica.store.logs()) {
      for (const result of await replica.store.seal(log, bytesMin)) {
        if (result.kind === 'kept') continue;
        sealed += 1;
        before += result.before;
        after += result.after;
      }
    }
    await dropSaved(replica, savedOlderThanMs, savedBytesMax);
    return { sealed, bytesBefore: before, bytesAfter: after };
  });
}

/** The names of saved files contain the time at which they were saved, in milliseconds. */
async function dropSaved({ ports }: Replica, olderThanMs: number, bytesMax: number): Promise<void> {
  const { storage, clock } = ports;
  const savedMs = (file: string): number => Number(/(\d+)-[0-9a-f]+$/.exec(file)?.[1] ?? Infinity);
  const newestFirst = (await storage.list('tree/saved')).toSorted(
    (a, b) => savedMs(b) - savedMs(a),
  );
  let bytes = 0;
  for (const file of newestFirst) {
    bytes += (await storage.size(file)) ?? 0;
    const isOld = savedMs(file) < clock.wallMs() - olderThanMs;
    if (isOld || bytes > bytesMax) await storage.remove(file);
  }
}
