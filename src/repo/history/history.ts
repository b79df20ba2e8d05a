/** The commits stored here, by id and by position. `causality.ts` has the past of each. */
import { pushTo, RecentCache, setBounded } from '../../core/collections.js';
import { decodeCanonical } from '../../core/encoding/canonical.js';
import { wn } from '../../core/hints/commandLine.js';
import { lastOpTime, type Commit } from '../../core/model/commit.js';
import { assert, WnError } from '../../core/errors.js';
import {
  decodePayload,
  groupsInPayload,
  type FramedGroup,
  encodePayload,
  RECORD_HEAD_BYTES,
  type FramePosition,
} from '../../core/model/frame.js';
import { stamp, type Stamp } from '../../core/model/hlc.js';
import type { CapId, CommitId, DeviceId, LogId, WorkspaceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import {
  capCitedAt,
  citedCapRanges,
  lastCitedCapRange,
  recordCitedCap,
  type CitedCapRange,
} from '../index/citations.js';
import { commitRecord, commitRecords, putCommitRecord } from '../index/commits.js';
import { CommitIdIndex } from '../index/ids.js';
import {
  copyLogRecordWith,
  LOG_RECORD,
  type CommitRecord,
  type CommitState,
  type LogNumber,
  type LogRecord,
} from '../index/records.js';
import type { NodeOpRef } from '../index/touches.js';
import { offsetAfterRecord, type RecordPosition } from '../log/segment.js';
import type { LogStore } from '../log/store.js';
import { key, seqOfKey, type Tables } from '../index/tables.js';
import { Causality } from './causality.js';
import { PurgeOrders } from './purgeOrders.js';

/** A commit's position: its log and seq. */
export interface CommitRef {
  readonly log: LogId;
  readonly seq: number;
}

interface Unwritten {
  readonly commit: Commit;
  readonly state: CommitState;
}

/** A commit with its position on disk. */
export interface CommitWithDiskPosition {
  readonly commit: Commit;
  readonly position: RecordPosition;
}

const GENESIS_COPY = key.meta('firstCommit');
const LOG_START = { prev: null, cap: null };

const COMMITS_CACHED_MAX = 256;
const TAG_DIGITS = 4;
const IDS_CACHED = 8_192;

export class History {
  /** Number of commits that became void since this object was created. */
  voided = 0;
  private readonly logs = new Map<LogId, LogRecord>();
  private readonly byNumber = new Map<LogNumber, LogId>();
  private readonly byDevice = new Map<DeviceId, LogId[]>();
  private readonly byTag = new Map<string, LogId[]>();
  /**
   * Commits that this process made but hasn't written to disk yet. All are from one log, in order.
   */
  unwritten: Unwritten[] = [];
  /** Recently read commits. */
  private readonly cached = new Map<string, Commit>();
  /** Recently read records. Folding a worknode reads the record of each of its ops. */
  private readonly cachedRecords = new Map<string, CommitRecord>();
  /** A cache, because the search for a commit's capability takes as long as decoding the commit. */
  private readonly lastCited = new Map<LogId, CitedCapRange | null>();
  private readonly allCited = new Map<LogId, readonly CitedCapRange[]>();
  private readonly changedLogs = new Set<LogId>();
  private logsChangedSinceTaken: Set<LogId> | null = null;
  private readonly ids: CommitIdIndex;
  readonly causality: Causality;
  /** Each dep is looked up several times, and many commits name the same heads. */
  private readonly found = new RecentCache<CommitId, CommitRef>(IDS_CACHED);
  private readonly runners = new Map<DeviceId, boolean>();
  private logsComplete = false;

  constructor(
    readonly tables: Tables,
    readonly ws: WorkspaceId,
    readonly store: Pick<LogStore, 'payload' | 'part' | 'checksumOfPart'>,
    readonly purges = new PurgeOrders(),
  ) {
    this.ids = new CommitIdIndex(tables);
    this.causality = new Causality(tables, this);
  }

  /** Clears the caches, because another process may have changed the index. */
  refresh(): void {
    this.logsChangedSinceTaken = null;
    this.logs.clear();
    this.changedLogs.clear();
    this.byNumber.clear();
    this.byDevice.clear();
    this.byTag.clear();
    this.cached.clear();
    this.cachedRecords.clear();
    this.lastCited.clear();
    this.allCited.clear();
    this.causality.refresh();
    this.found.clear();
    this.runners.clear();
    this.logsComplete = false;
  }

  /** True once a commit that upgrades the workspace to format 4 is folded. */
  get hasTeamFormat(): boolean {
    return this.causality.hasTeamFormat;
  }

  log(log: LogId): LogRecord | null {
    const known = this.logs.get(log);
    if (known !== undefined) return known;
    const stored = this.tables.read(key.log(log), LOG_RECORD);
    return stored && this.remember(log, stored);
  }

  allLogs(): readonly LogRecord[] {
    this.loadLogs();
    return [...this.logs.values()];
  }

  allLogIds(): readonly LogId[] {
    return this.allLogs().map((record) => this.logIdOf(record));
  }

  logsOfDevice(device: DeviceId): readonly LogRecord[] {
    this.loadLogs();
    return (this.byDevice.get(device) ?? []).map((log) => this.logs.get(log)!);
  }

  get logCount(): number {
    this.loadLogs();
    return this.logs.size;
  }

  /** The logs whose epoch begins with these four digits, such as moved logs. */
  logsWithTag(tag: string): readonly LogRecord[] {
    this.loadLogs();
    return (this.byTag.get(tag) ?? []).map((log) => this.logs.get(log)!);
  }

  /** Number of stored commits in all logs. */
  commitCount(): number {
    return this.allLogs().reduce((sum, log) => sum + log.stored.seq - log.firstSeq + 1, 0);
  }

  logIdOf(record: LogRecord): LogId {
    return this.logOfNumber(record.number);
  }

  logOfNumber(number: LogNumber): LogId {
    const known = this.byNumber.get(number);
    if (known !== undefined) return known;
    this.loadLogs();
    const log = this.byNumber.get(number);
    assert(log !== undefined, `no log of number ${number} in the index`);
    return log;
  }

  /** Reads the end of a key that consists of a log's number and a seq. */
  refOfKey(suffix: string): CommitRef {
    return { log: this.logOfNumber(parseInt(suffix.slice(0, 8), 16)), seq: seqOfKey(suffix) };
  }

  private loadLogs(): void {
    if (this.logsComplete) return;
    for (const [at, bytes] of this.tables.prefix(key.table('log'))) {
      const log = at.slice(2);
      if (!this.logs.has(log)) this.remember(log, LOG_RECORD.decode(decodeCanonical(bytes)));
    }
    this.logsComplete = true;
  }

  private remember(log: LogId, record: LogRecord): LogRecord {
    this.logs.set(log, record);
    this.byNumber.set(record.number, log);
    pushTo(this.byDevice, record.dev, log);
    pushTo(this.byTag, record.epoch.slice(0, TAG_DIGITS), log);
    return record;
  }

  putLog(log: LogId, record: LogRecord): void {
    if (this.logs.has(log)) this.logs.set(log, record);
    else this.remember(log, record);
    this.changedLogs.add(log);
    this.logsChangedSinceTaken?.add(log);
  }

  /** The logs whose records have changed since the last call; null if any may have. For one caller. */
  takeChangedLogs(): ReadonlySet<LogId> | null {
    const changed = this.logsChangedSinceTaken;
    if (changed?.size !== 0) this.logsChangedSinceTaken = new Set();
    return changed;
  }

  /** Encodes changes into the index's overlay. */
  save(): void {
    for (const log of this.changedLogs) {
      const record = this.logs.get(log);
      if (record !== undefined) this.tables.write(key.log(log), LOG_RECORD, record);
    }
    this.changedLogs.clear();
    this.ids.save();
    this.causality.save();
  }

  /** Creates the record of a log before its first commit. */
  begin(log: LogId, { dev, epoch, link }: Pick<LogRecord, 'dev' | 'epoch' | 'link'>): void {
    this.loadLogs();
    const firstSeq = link === null ? 0 : link.seq + 1;
    this.putLog(log, {
      number: this.logs.size + 1,
      dev,
      epoch,
      link,
      firstSeq,
      stored: { seq: firstSeq - 1, id: '', lastTime: 0n },
      folded: firstSeq - 1,
      cap: null,
      held: 0,
      end: { segment: firstSeq, offset: 0 },
    });
  }

  /** The stamp of a commit's first op. */
  stampOf(ref: CommitRef): Stamp {
    return stamp(this.record(ref)?.hlc ?? 0n, ref.log);
  }

  /**
   * The HLC time of a commit's last op (each op takes one tick); 0 if the commit isn't stored here.
   */
  lastTimeOf(ref: CommitRef): bigint {
    const newest = this.log(ref.log)?.stored;
    if (newest?.seq === ref.seq) return newest.lastTime;
    const record = this.record(ref);
    return record === null ? 0n : record.hlc + BigInt(Math.max(record.ops, 1) - 1);
  }

  // Commits by position and by id

  record(at: CommitRef): CommitRecord | null {
    const waiting = this.unwrittenAt(at);
    if (waiting !== undefined) return recordOf(waiting.commit, waiting.state, NOWHERE);
    const log = this.log(at.log);
    if (log === null) return null;
    const name = `${log.number}/${at.seq}`;
    const known = this.cachedRecords.get(name);
    if (known !== undefined) return known;
    const record = commitRecord(this.tables, log.number, at.seq);
    if (this.cachedRecords.size >= COMMITS_CACHED_MAX) this.cachedRecords.clear();
    if (record !== null) this.cachedRecords.set(name, record);
    return record;
  }

  private putRecord(log: LogNumber, seq: number, record: CommitRecord): void {
    if (this.cachedRecords.size > 0) this.cachedRecords.clear();
    putCommitRecord(this.tables, log, seq, record);
  }

  /** Finds an op that the index lists for a worknode. Null if its commit isn't here. */
  locate({ time, log, seq }: NodeOpRef): { ref: CommitRef; index: number; live: boolean } | null {
    const ref = { log: this.logOfNumber(log), seq };
    const record = this.record(ref);
    return record && { ref, index: Number(time - record.hlc), live: record.state === 'live' };
  }

  /** The position of the previous commit. Needs no lookup by id. */
  before({ log, header }: Commit): CommitRef | null {
    const record = this.log(log);
    assert(record !== null, () => `got a commit of log ${log}, which isn’t in the index`);
    return header.seq > record.firstSeq ? { log, seq: header.seq - 1 } : record.link;
  }

  private unwrittenAt({ log, seq }: CommitRef): Unwritten | undefined {
    const first = this.unwritten[0]?.commit;
    return first?.log === log ? this.unwritten[seq - first.header.seq] : undefined;
  }

  /** Finds a stored commit by id. */
  find(id: CommitId): CommitRef | null {
    const known = this.found.get(id);
    if (known !== undefined) return known;
    const [ref = null] = this.findByPrefix(id, 1);
    if (ref !== null) this.found.set(id, ref);
    return ref;
  }

  /** Finds at most `max` commits whose id starts with a hex prefix. */
  findByPrefix(idPrefix: string, max: number): readonly CommitRef[] {
    const found: CommitRef[] = [];
    for (const { log, seq } of this.ids.startingWith(idPrefix)) {
      const ref = { log: this.logOfNumber(log), seq };
      if (this.record(ref)?.id.startsWith(idPrefix)) found.push(ref);
      if (found.length >= max) break;
    }
    return found;
  }

  commit(at: CommitRef): Commit {
    const waiting = this.unwrittenAt(at)?.commit;
    if (waiting !== undefined) return waiting;
    const name = commitKey(at);
    const known = this.cached.get(name);
    if (known !== undefined) return known;
    const commit = this.commitOnce(at);
    setBounded(this.cached, name, commit, COMMITS_CACHED_MAX);
    return commit;
  }

  /** See `RecentCache.dropUnused`. Drops all cached commits, which are few. */
  dropUnused(): boolean {
    this.cached.clear();
    return [this.found.dropUnused(), this.causality.dropUnused()].includes(true);
  }

  /**
   * The workspace's first commit, perhaps without its signature. Null if it isn't here yet. The index
   * has a copy, because a replica needs this commit to find the peers that can heal its logs.
   */
  genesis(): Commit | null {
    const at = this.find(this.ws);
    if (at === null) return null;
    const copy = this.tables.get(GENESIS_COPY);
    return copy === undefined ? this.commit(at) : decodePayload(Buffer.from(copy), this.place(at));
  }

  /** Like `commit`, for a pass over many commits. It doesn't cache them. */
  commitOnce(at: CommitRef): Commit {
    const waiting = this.unwrittenAt(at)?.commit;
    if (waiting !== undefined) return waiting;
    const log = this.log(at.log);
    const record = this.record(at);
    if (log === null || record === null)
      throw new WnError('not_found', `no commit ${commitKey(at)} is held`);
    const commit = decodePayload(this.store.payload(log, record.position), this.place(at));
    if (commit.id !== record.id) {
      throw new WnError('damage', `commit ${at.seq} of log ${at.log} is not what was stored`, {
        hint: say`run: ${wn('fsck', { repair: true })}`,
      });
    }
    return commit;
  }

  /** A commit's groups, without its header. Null unless the log has a commit of that time there. */
  writtenGroups(id: LogId, { position, hlc }: CommitRecord): readonly FramedGroup[] | null {
    const log = this.log(id);
    if (log === null || position === NOWHERE) return null;
    return groupsInPayload(this.store.payload(log, position), hlc);
  }

  /** Some bytes of a commit's frame. Null unless they are on disk and have `checksum`. */
  partOfFrame(at: CommitRef, offset: number, length: number, checksum: number): Uint8Array | null {
    const [log, position] = [this.log(at.log), this.record(at)?.position];
    if (log === null || position === undefined || position === NOWHERE) return null;
    const start = position.offset + RECORD_HEAD_BYTES + offset;
    return this.store.part(log, { segment: position.segment, offset: start, length }, checksum);
  }

  /** The header fields that a frame leaves out, for the commit at `at`. */
  place(at: CommitRef): FramePosition {
    const log = this.log(at.log);
    assert(log !== null, () => `log ${at.log} isn’t in the index`);
    const { dev, epoch } = log;
    const previous = { log: at.log, seq: at.seq - 1 };
    const before = at.seq > log.firstSeq ? this.record(previous) : null;
    const prev = before?.id ?? null;
    const cap = before && this.capOf(previous);
    return { ws: this.ws, dev, epoch, seq: at.seq, prev, cap };
  }

  private capOf(at: CommitRef): CapId | null {
    const last = this.lastCited.getOrInsertComputed(at.log, () =>
      lastCitedCapRange(this.tables, at.log),
    );
    if (last === null) return null;
    return at.seq >= last.first ? last.cap : capCitedAt(this.tables, at);
  }

  /** The capabilities that a log's commits cite, in order. Cached, because each revocation asks. */
  citedCaps(log: LogId): readonly CitedCapRange[] {
    return this.allCited.getOrInsertComputed(log, () => citedCapRanges(this.tables, log));
  }

  // Adding commits

  /**
   * Adds a commit with its id, its capability and its position. It isn't part of the frontier until
   * `learn`, so its deps may still be missing.
   */
  hold(commit: Commit, state: CommitState, position: RecordPosition | null): void {
    const { header } = commit;
    const log = this.log(commit.log);
    assert(log !== null, () => `got a commit of log ${commit.log} before that log began`);
    if (position === null) {
      const last = this.unwritten.at(-1)?.commit;
      assert(
        last === undefined || last.id === header.prev,
        () => `unwritten commits must form one chain, but ${commit.id} doesn’t follow ${last?.id}`,
      );
      this.unwritten.push({ commit, state });
    } else {
      this.putRecord(log.number, header.seq, recordOf(commit, state, position));
      // The commits that arrive next are likely to name this one.
      this.found.set(commit.id, refOfCommit(commit));
    }
    if (commit.id === this.ws)
      this.tables.put(GENESIS_COPY, encodePayload({ ...commit, sig: null }, LOG_START));
    this.ids.note(commit.id, { log: log.number, seq: header.seq });
    if (header.cap !== null && header.cap !== log.cap) {
      recordCitedCap(this.tables, refOfCommit(commit), header.cap);
      this.lastCited.delete(commit.log);
      this.allCited.delete(commit.log);
    }
    const stored = { seq: header.seq, id: commit.id, lastTime: lastOpTime(header) };
    const end = position === null ? log.end : offsetAfterRecord(position);
    this.putLog(commit.log, copyLogRecordWith(log, { stored, cap: header.cap, end }));
  }

  /** Adds a stored commit to the frontier, and records which commits its author knew. */
  learn(commit: Commit, state: CommitState): void {
    const { header } = commit;
    const log = this.log(commit.log);
    assert(
      log !== null && log.folded === header.seq - 1,
      () => `commits must be folded in order, got seq ${header.seq} after ${log?.folded}`,
    );
    const deps = header.deps.map((dep) => {
      const ref = this.find(dep);
      assert(
        ref !== null,
        () => `commit ${commit.id} was folded before one of its deps was stored`,
      );
      return ref;
    });
    this.causality.add(refOfCommit(commit), this.before(commit), deps);
    if (state === 'dead') this.voided += 1;
    const held = log.held + (state === 'held' ? 1 : 0);
    this.putLog(commit.log, copyLogRecordWith(log, { folded: header.seq, held }));
  }

  /** Records the disk positions of all unwritten commits. */
  written(log: LogId, placed: readonly CommitWithDiskPosition[]): void {
    const record = this.log(log);
    const last = placed.at(-1);
    assert(
      record !== null && last !== undefined,
      () => `expected written commits of a known log, got ${placed.length} of log ${log}`,
    );
    let index = 0;
    for (const { commit, position } of placed) {
      const state = this.unwritten[index++]?.state ?? 'live';
      const { seq } = commit.header;
      this.putRecord(record.number, seq, recordOf(commit, state, position));
    }
    this.putLog(log, copyLogRecordWith(record, { end: offsetAfterRecord(last.position) }));
    this.unwritten = [];
  }

  /** Records the new positions and signatures of commits whose segment was written again. */
  rewritten(placed: readonly CommitWithDiskPosition[]): void {
    for (const { commit, position } of placed) {
      const at = refOfCommit(commit);
      const [log, { state }] = [this.log(at.log)!, this.record(at)!];
      this.putRecord(log.number, at.seq, recordOf(commit, state, position));
      if (at.seq === log.stored.seq)
        this.putLog(at.log, copyLogRecordWith(log, { end: offsetAfterRecord(position) }));
    }
    this.cached.clear();
  }

  forgetUnwritten(): void {
    this.unwritten = [];
    this.ids.discard();
  }

  setState(at: CommitRef, state: CommitState): void {
    if (state === 'dead') this.voided += 1;
    const waiting = this.unwrittenAt(at);
    if (waiting !== undefined) {
      this.unwritten[this.unwritten.indexOf(waiting)] = { commit: waiting.commit, state };
      return;
    }
    const log = this.log(at.log);
    const record = this.record(at);
    assert(
      log !== null && record !== null,
      () => `can’t set the state of commit ${at.seq} of log ${at.log}, which isn’t stored`,
    );
    this.putRecord(log.number, at.seq, { ...record, state });
  }

  // Causal past

  isFolded({ log, seq }: CommitRef): boolean {
    return seq <= (this.log(log)?.folded ?? -1);
  }

  /**
   * The newest seq of log `of` that counts as known to `at` for deletes, moves and revocations; -1
   * if none. In format 4 that is the whole past. Before, it is what the log has named itself, so that
   * all versions of wn get the same files.
   */
  knows(at: CommitRef, of: LogId): number {
    const { causality } = this;
    return causality.isInTeamFormat(at)
      ? causality.newestInPast(at, of)
      : causality.newestNamed(at, of);
  }

  /** Like `inPast`, but by the measure of `knows`. */
  isKnownTo(x: CommitRef, at: CommitRef): boolean {
    return this.knows(at, x.log) >= x.seq;
  }

  /** Checks whether `x` is in the past of `at`, or is `at` itself. */
  inPast(x: CommitRef, at: CommitRef): boolean {
    return this.causality.newestInPast(at, x.log) >= x.seq;
  }

  /** The past of `at` as the newest seq of each log. Logs without a commit are left out. */
  frontierOf(at: CommitRef): ReadonlyMap<LogId, number> {
    return this.causality.frontierOf(at);
  }

  /** Those of the commits that none of the others has in its past, oldest first. */
  newestOf(commits: ReadonlyMap<LogId, number>): readonly CommitRef[] {
    const newestFirst = [...commits]
      .map(([log, seq]) => ({ log, seq, hlc: this.record({ log, seq })?.hlc ?? 0n }))
      .sort((a, b) => Number(b.hlc - a.hlc) || (a.log < b.log ? 1 : -1));
    const newest: CommitRef[] = [];
    for (const { log, seq } of newestFirst)
      if (!newest.some((later) => this.inPast({ log, seq }, later))) newest.unshift({ log, seq });
    return newest;
  }

  get hasRunners(): boolean {
    return this.tables.hasPrefix(key.table('runner'));
  }

  noteRunner(device: DeviceId): void {
    this.tables.setFlag(key.runner(device));
    this.runners.set(device, true);
  }

  isRunnerLog(log: LogId): boolean {
    const device = this.log(log)?.dev;
    if (device === undefined) return false;
    return this.runners.getOrInsertComputed(device, () => this.tables.has(key.runner(device)));
  }

  /** Commits of one log from `from` to `to`, inclusive, in ascending order. */
  records(log: LogId, from: number, to: number): Iterable<readonly [number, CommitRecord]> {
    const record = this.log(log);
    return record === null || from > to ? [] : commitRecords(this.tables, record.number, from, to);
  }
}

const NOWHERE: RecordPosition = { segment: 0, offset: 0, length: 0 };

export function refOfCommit({ log, header }: Commit): CommitRef {
  return { log, seq: header.seq };
}

/** Tells commits apart in sets and maps. */
export function commitKey({ log, seq }: CommitRef): string {
  return `${log}/${seq}`;
}

function recordOf(commit: Commit, state: CommitState, position: RecordPosition): CommitRecord {
  const { id, header, sig } = commit;
  const part = header.kind === 'part';
  const ops = header.groups.reduce((sum, group) => sum + group.ops, 0);
  return { id, hlc: header.hlc, ops, position, state, signed: sig !== null, part };
}
