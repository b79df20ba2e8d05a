/** Maintenance of a repository: checking and packing. Neither changes the workspace's content. */
import { wn } from '../../core/hints/commandLine.js';
import { verifyCommit, type Commit } from '../../core/model/commit.js';
import { nullOn, orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { logId, showId, type CommitId } from '../../core/model/ids.js';
import { LOG_PROBLEMS_MAX, OVERWRITTEN_FILES_BYTES_MAX } from '../../core/limits.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Path } from '../../core/ports.js';
import { checkLogs, REPAIR_REMEDY, type LogCheckResult, type LogProblem } from '../log/check.js';
import { logFolder, type LogKey } from '../log/segment.js';
import {
  CHUNKS_FOLDER,
  indexedChunkFiles,
  isPack,
  readPackTable,
  singleChunkPath,
} from '../blobs/packs.js';
import { checkChunkFile, lostContents } from './healChunks.js';
import { checkSegment, indexedSegments } from '../damage/segments.js';
import { key } from '../index/tables.js';
import { whyForged } from '../purge/standIns.js';
import type { Replica } from '../replica.js';
import { incompleteCommits, whyIncomplete } from '../history/incomplete.js';
import {
  commitsWithLongMessages,
  LONG_MESSAGE_REMEDY,
  LONG_MESSAGE_TEXT,
} from '../longMessages.js';
import { verifyIndex } from '../openIndex.js';
import { sealLogs } from '../sealLogs.js';
import { damagedVersions } from './damagedVersions.js';
import { repack } from './repack.js';
import { dropOldSavedFiles } from './savedFiles.js';
import { sweep } from './sweep.js';

export interface FsckResult {
  readonly ok: boolean;
  readonly logs: number;
  readonly commits: number;
  readonly viewHash: string;
  readonly frontier: readonly CommitId[];
  readonly problems: readonly LogProblem[];
}

export interface FsckOptions {
  /** Also checks every signature and all authority, and decodes every form of a chunk. */
  readonly full: boolean;
  readonly lockTimeoutMs?: number;
  /** Checks the files of other layers. `isWhole` is false if logs or chunks have problems. */
  readonly checkOthers?: (isWhole: boolean) => Promise<readonly LogProblem[]>;
}

/**
 * Checks every record, the chain of every log, and every chunk. Changes no data, but names what it
 * finds as suspects for the next sync.
 *
 * The first pass takes no lock, so that a long check stops no writer. But a writer can make sound
 * files look damaged. So a problem only counts if a second pass finds it under the lock, and that
 * pass leaves out what the first has found sound.
 */
export async function fsck(replica: Replica, options: FsckOptions): Promise<FsckResult> {
  await verifyIndex(replica);
  const { history, view } = replica;
  const sound = new Set<Path>();
  const pass = (): Promise<Pass> => findProblems(replica, options, sound);
  const first = await pass().catch(nullOn('damage', 'not_found'));
  // No writer uses an index that was built from damaged logs.
  const isFinal = first?.problems.length === 0 || replica.damage !== null;
  const second = isFinal ? null : await whileNobodyWrites(replica, pass, options.lockTimeoutMs);
  const { problems, inData, logs, commits } = second ?? first ?? (await pass());
  if (replica.damage === null) nameSuspects(replica, inData);
  const ok = problems.length === 0;
  return {
    ok,
    logs,
    commits: ok ? history.commitCount() : (first?.commits ?? commits),
    viewHash: await replica.progress.interruptible(() => view.hash()),
    frontier: view.frontier(),
    problems,
  };
}

/** Null if nobody can write here: the disk is read-only or full, or damage keeps writers out. */
function whileNobodyWrites<T>(
  replica: Replica,
  work: () => Promise<T>,
  timeoutMs?: number,
): Promise<T | null> {
  return replica.transact(work, timeoutMs, false).catch((error: unknown) => {
    const { code } = rethrowIfBug(error);
    if (code === 'busy' || code === 'interrupted') throw error;
    return null;
  });
}

interface Pass extends Pick<FsckResult, 'logs' | 'commits' | 'problems'> {
  /** The problems in logs and chunks. */
  readonly inData: readonly LogProblem[];
}

/** Skips the logs and chunk files in `sound`, and adds those that have no problem. */
async function findProblems(
  replica: Replica,
  { full, checkOthers }: FsckOptions,
  sound: Set<Path>,
): Promise<Pass> {
  const { logs, commits, problems: inLogs } = await checkIndexedLogs(replica, full, sound);
  const inData = [...inLogs, ...(await checkChunkFiles(replica, full, sound))];
  // Finding the chunks that commits refer to needs readable logs.
  if (inData.length === 0) inData.push(...(await lostChunks(replica)));
  const ofChunks = inData.map(({ file }) => file).filter((file) => file.startsWith(CHUNKS_FOLDER));
  if (ofChunks.length > 0) inData.push(...(await damagedVersions(replica, new Set(ofChunks))));
  for (const { dev, epoch } of replica.knownDamage.state.cutLogs) {
    const what = 'the log was cut at its damage, and the rest isn’t back yet';
    inData.push({ file: logFolder({ dev, epoch }), offset: 0, what, remedy: REPAIR_REMEDY });
  }
  if (inData.length === 0 && replica.damage !== null) {
    // Each log is intact by itself, but one that others continue is missing.
    const what = `a log is missing: ${replica.damage.message}`;
    inData.push({ file: 'logs', offset: 0, what, remedy: REPAIR_REMEDY });
  }
  inData.push(...incompleteProblems(replica));
  const others = (await checkOthers?.(inData.length === 0)) ?? [];
  return {
    logs,
    commits,
    inData,
    problems: [...inData, ...longMessageProblems(replica), ...others],
  };
}

/** Checks the logs, and that they end where the index says. */
async function checkIndexedLogs(
  replica: Replica,
  full: boolean,
  sound: Set<Path>,
): Promise<Pick<LogCheckResult, 'logs' | 'commits' | 'problems'>> {
  const { history, store } = replica;
  const unseen = new Map(
    history
      .allLogs()
      .filter((log) => log.stored.seq >= log.firstSeq && !sound.has(logFolder(log)))
      .map((log) => [log.stored.id, log]),
  );
  const inspect = (commit: Commit): string | null => {
    unseen.delete(commit.id);
    // A writer may have appended this commit since the index was read.
    const isNew = commit.header.seq > (history.log(commit.log)?.stored.seq ?? -1);
    if (!full || (isNew && replica.damage === null)) return null;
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
    skips: (log) => sound.has(logFolder(log)),
    onProgress: (commits) => replica.progress.step('checking', commits, history.commitCount()),
  });
  const differing = (logs: Iterable<LogKey>, what: string): readonly LogProblem[] =>
    [...logs].map((log) => ({
      file: logFolder(log),
      offset: 0,
      what,
      remedy: wn('fsck', { repair: true }),
    }));
  const ofEnds = [
    ...differing(unseen.values(), 'the index knows commits that the log does not have'),
    ...differing(unindexed(replica, check), 'the log has commits that the index does not know'),
  ];
  for (const log of check.sound) sound.add(logFolder(log));
  for (const { file } of ofEnds) sound.delete(file);
  return check.problemsTotal > 0 ? check : { ...check, problems: ofEnds };
}

/** The logs whose last commit is neither in the index by now, nor on its way there. */
function unindexed(replica: Replica, { heads }: LogCheckResult): readonly LogKey[] {
  if (replica.damage !== null) return [];
  replica.catchUp();
  // A writer that failed, was killed or still runs has marked its logs. The next one indexes them.
  const writing = Buffer.from(replica.tables.get(key.meta('writing')) ?? []).toString('utf8');
  const unfinished = new Set(writing.split('\n'));
  return heads.filter(({ dev, epoch, seq }) => {
    const log = logId(dev, epoch);
    return !unfinished.has(log) && seq > (replica.history.log(log)?.stored.seq ?? -1);
  });
}

function nameSuspects(replica: Replica, problems: readonly LogProblem[]): void {
  const { history, knownDamage } = replica;
  const files = problems.filter((each) => !isIncompleteCommit(each)).map(({ file }) => file);
  if (files.length === 0) return;
  for (const file of files) knownDamage.suspect(file);
  if (files.some((file) => file.startsWith(CHUNKS_FOLDER))) knownDamage.suspect(CHUNKS_FOLDER);
  // The check names the segment after a missing one, and only the folder of a missing log.
  const folders = files.map((file) => file.split('/', 3).join('/'));
  for (const [file, range] of indexedSegments(history)) {
    const isAffected = folders.some((folder) => file.startsWith(folder));
    if (isAffected && !checkSegment(replica, range).isIntact) knownDamage.suspect(file);
  }
}

const INCOMPLETE_REMEDY = say`run ${wn('sync')} with a copy that has it, or: ${wn('fsck', { repair: true })}`;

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

function longMessageProblems(replica: Replica): readonly LogProblem[] {
  return commitsWithLongMessages(replica).map((at) => {
    const { id, header } = replica.history.commit(at);
    const what = `commit ${showId(id).slice(0, 10)} ${LONG_MESSAGE_TEXT}`;
    return { file: logFolder(header), offset: 0, what, remedy: LONG_MESSAGE_REMEDY };
  });
}

export function isIncompleteCommit({ remedy }: LogProblem): boolean {
  return remedy === INCOMPLETE_REMEDY;
}

function whyCommitInvalid(replica: Replica, commit: Commit): string | null {
  try {
    replica.check(commit);
  } catch (error) {
    return rethrowIfBug(error).message;
  }
  if (commit.sig !== null && !verifyCommit(commit)) return 'its signature does not verify';
  const forged = whyForged(replica.purges, commit);
  if (forged !== null) return forged;
  const at = { log: commit.log, seq: commit.header.seq };
  const record = replica.history.record(at);
  if (record === null) return replica.damage !== null ? null : 'the index does not know it';
  if (record.id !== commit.id)
    return `it is not the commit ${showId(record.id).slice(0, 10)} that was stored`;
  if (!replica.history.isFolded(at)) return null;
  const { state } = replica.authority.judge(commit, replica.fold.groups.of(commit));
  return state === record.state || record.state === 'dead'
    ? null
    : 'its verdict is not what the index says';
}

const CHUNK_GONE = 'a chunk of a committed file is gone';

/** Finds chunks whose files are gone. No sync asks for them, because they had arrived. */
async function lostChunks(replica: Replica): Promise<readonly LogProblem[]> {
  const lost = new Set(Object.keys(replica.knownDamage.state.chunks));
  try {
    for await (const { hashes } of lostContents(replica)) for (const hash of hashes) lost.add(hash);
  } catch (error) {
    // The checks of the logs and of the ledger report their damage.
    if (!(error instanceof WnError) || error.code !== 'damage') throw error;
  }
  return [...lost].slice(0, LOG_PROBLEMS_MAX).map((hash) => ({
    file: singleChunkPath(hash),
    offset: 0,
    what: CHUNK_GONE,
    remedy: REPAIR_REMEDY,
  }));
}

async function checkChunkFiles(
  replica: Replica,
  full: boolean,
  sound: Set<Path>,
): Promise<readonly LogProblem[]> {
  const problems: LogProblem[] = [];
  const { storage } = replica.ports;
  const indexed = indexedChunkFiles(replica.tables);
  const files = [...new Set([...(await storage.list(CHUNKS_FOLDER)), ...indexed])];
  for (const [at, file] of files.entries()) {
    if (sound.has(file)) continue;
    await replica.progress.step('checking chunks', at, files.length);
    const size = await storage.size(file);
    sound.add(file);
    const report = (offset: number, what: string): void => {
      sound.delete(file);
      problems.push({ file, offset, what, remedy: REPAIR_REMEDY });
    };
    if (size === null) {
      if (indexed.has(file)) report(0, isPack(file) ? 'a pack is gone' : CHUNK_GONE);
      continue;
    }
    const last = isPack(file) ? readPackTable(storage, file)?.at(-1) : { offset: 0, length: 0 };
    if (last === undefined) report(0, 'a pack whose list of chunks is damaged');
    else if (size < last.offset + last.length) report(size, 'a pack that is cut short');
    else {
      const { badOffset } = checkChunkFile(replica, file, full);
      if (badOffset === null) continue;
      if (!isPack(file)) report(0, 'a chunk that does not match its hash');
      else report(badOffset, 'a pack with a chunk that does not match its hash');
    }
  }
  return problems;
}

export interface CompactionResult {
  readonly sealed: number;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  /** The bytes that nothing referred to, and those that the repack of raw chunks has saved. */
  readonly freed: number;
  readonly note?: UserText;
}

const CHUNKS_STAY = say`unused chunks stay while a part of the history can’t be read; run: ${wn('fsck')}`;

/**
 * Sweeps, deletes old saved files, and compresses ("seals") the index, raw chunks and every tail of at least
 * `bytesMin`. Compressing needs space, so it comes last.
 */
export async function gc(
  replica: Replica,
  bytesMin: number,
  savedOlderThanMs: number,
  savedBytesMax = OVERWRITTEN_FILES_BYTES_MAX,
): Promise<CompactionResult> {
  return replica.transact(async () => {
    await dropOldSavedFiles(replica, savedOlderThanMs, savedBytesMax);
    const { freedBytes, hasSweptChunks } = await sweep(replica);
    const repacking = hasSweptChunks ? repack(replica, 'all', (step) => step()) : null;
    const freed = freedBytes + ((await repacking?.catch(nullOn('disk_full'))) ?? 0);
    let [sealed, before, after] = [0, 0, 0];
    // Sealing needs room for a moment. What the sweep has freed counts even without it.
    const results = await sealLogs(replica, bytesMin).catch(nullOn('disk_full'));
    for (const result of results ?? []) {
      if (result.kind === 'kept') continue;
      sealed += 1;
      before += result.before;
      after += result.after;
    }
    if (replica.damage === null) await replica.indexCopy.save().catch(nullOn('disk_full'));
    const result = { sealed, bytesBefore: before, bytesAfter: after, freed };
    return hasSweptChunks ? result : { ...result, note: CHUNKS_STAY };
  });
}
