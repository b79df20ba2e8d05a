/**
 * The part of `fsck` that checks logs: record checksums, sealed blocks, payloads, and the chain
 * from a log's first commit to its last. Reads each file once, holds one segment in memory, and
 * changes nothing. The caller checks signatures and authority in `inspect`.
 */
import { wn } from '../../core/hints/commandLine.js';
import type { Commit } from '../../core/model/commit.js';
import { rethrowIfBug } from '../../core/errors.js';
import { decodePayload, type FramePosition } from '../../core/model/frame.js';
import type { CommitId, WorkspaceId } from '../../core/model/ids.js';
import { LOG_PROBLEMS_MAX } from '../../core/limits.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Path } from '../../core/ports.js';
import type { ScannedCommit, LogDamage, ScannedSegmentStart } from './scan.js';
import { nextFramePosition, type LogKey, type LogOffset } from './segment.js';
import type { LogStore } from './store.js';

export const REPAIR_REMEDY = say`run: ${wn('fsck', { repair: true })} (it fetches what is damaged again from a remote)`;

export interface LogProblem {
  readonly file: Path;
  /** Offset in the file. 0 if the problem concerns the whole file. */
  readonly offset: number;
  readonly what: string;
  readonly remedy: UserText;
}

interface Head extends LogKey {
  readonly seq: number;
  readonly id: CommitId;
}

export interface LogCheckResult {
  readonly logs: number;
  readonly commits: number;
  /** At most `LOG_PROBLEMS_MAX`. */
  readonly problems: readonly LogProblem[];
  readonly problemsTotal: number;
  /** The last commit of each log that was readable to its end. */
  readonly heads: readonly Head[];
  /** The checked logs without a problem. */
  readonly sound: readonly LogKey[];
}

export interface CheckOptions {
  readonly ws: WorkspaceId;
  /** The end of a log's last acknowledged record. Null if unknown. */
  readonly acknowledged: (log: LogKey) => LogOffset | null;
  /**
   * Called for every commit that can be decoded, so not for those after damage in the same segment.
   * Returns what is wrong with it, or null.
   */
  readonly inspect?: (commit: Commit) => string | null;
  /** Leaves out the logs for which this returns true. */
  readonly skips?: (log: LogKey) => boolean;
  /** Called now and then with the number of commits so far. */
  readonly onProgress?: (commits: number) => Promise<void>;
}

export async function checkLogs(store: LogStore, options: CheckOptions): Promise<LogCheckResult> {
  const check = new LogChecker(options);
  const logs = await store.logs();
  const sound: LogKey[] = [];
  for (const log of logs.filter((each) => options.skips?.(each) !== true)) {
    const before = check.problemsTotal;
    await check.log(store, log);
    if (check.problemsTotal === before) sound.push(log);
  }
  const { commits, problems, problemsTotal, heads } = check;
  return { logs: logs.length, commits, problems, problemsTotal, heads, sound };
}

const PROGRESS_STEP_BYTES = 64 * 1024;

class LogChecker {
  commits = 0;
  problemsTotal = 0;
  readonly problems: LogProblem[] = [];
  readonly heads: Head[] = [];
  private file: Path = '';
  /** The place of the next commit. Null after damage that broke the chain. */
  private place: FramePosition | null = null;

  constructor(private readonly options: CheckOptions) {}

  async log(store: LogStore, log: LogKey): Promise<void> {
    this.place = null;
    let bytes = 0;
    for await (const item of store.scan(log, { acknowledged: this.options.acknowledged(log) })) {
      if (item.kind === 'segment') this.segment(item);
      else if (item.kind === 'commit') this.commit(item);
      // A torn tail is no problem: the next writer cuts it.
      else if (item.kind === 'damage') this.damage(item);
      if (item.kind !== 'commit') continue;
      bytes += item.payload.byteLength;
      if (bytes < PROGRESS_STEP_BYTES) continue;
      bytes = 0;
      await this.options.onProgress?.(this.commits);
    }
    this.end(log);
  }

  private end(log: LogKey): void {
    if (this.place === null || this.place.prev === null) return;
    this.heads.push({ ...log, seq: this.place.seq - 1, id: this.place.prev });
  }

  private damage({ file, offset, what }: LogDamage): void {
    this.place = null;
    this.report(file, offset, what);
  }

  /** Checks that a segment's header continues the chain. After damage, the header is trusted. */
  private segment({ place, file }: ScannedSegmentStart): void {
    const before = this.place;
    this.file = file;
    this.place = place;
    if (place.ws !== this.options.ws)
      this.report(file, 0, 'the segment belongs to another workspace');
    if (before === null) return;
    if (before.prev !== place.prev || before.cap !== place.cap) {
      this.report(file, 0, `the segment does not continue commit ${place.seq - 1} of its log`);
    }
  }

  private commit({ seq, payload, position }: ScannedCommit): void {
    if (this.place === null) return;
    const { place } = this;
    let commit: Commit;
    try {
      commit = decodePayload(payload, place);
    } catch (error) {
      const { message } = rethrowIfBug(error);
      this.place = null;
      this.reportCommit(position.offset, `commit ${seq} can’t be decoded: ${message}`);
      return;
    }
    this.commits += 1;
    this.place = nextFramePosition(commit, place);
    const wrong =
      commit.header.kind === 'genesis' && commit.id !== this.options.ws
        ? 'is the genesis of another workspace'
        : (this.options.inspect?.(commit) ?? null);
    if (wrong !== null) this.reportCommit(position.offset, `commit ${seq} ${wrong}`);
  }

  private reportCommit(streamOffset: number, what: string): void {
    if (!this.file.endsWith('.segz')) this.report(this.file, streamOffset, what);
    else this.report(this.file, 0, `${what} (at byte ${streamOffset} inside)`);
  }

  private report(file: Path, offset: number, what: string): void {
    this.problemsTotal += 1;
    if (this.problems.length < LOG_PROBLEMS_MAX) {
      this.problems.push({ file, offset, what, remedy: REPAIR_REMEDY });
    }
  }
}
