/**
 * Which folded commit is in the past of which. An answer takes a few look-ups, however far apart the
 * commits are. `History` is the usual way to ask.
 */
import type { LogId } from '../../core/model/ids.js';
import { DepIndex } from '../index/deps.js';
import type { CommitRefByLogNumber } from '../index/ids.js';
import { PastIndex, type CommitPast } from '../index/pasts.js';
import type { LogNumber } from '../index/records.js';
import { key, type Tables } from '../index/tables.js';
import { TipIndex } from '../index/tips.js';
import type { CommitRef, History } from './history.js';

const TEAM_FORMAT = key.meta('teamFormat');

export class Causality {
  private readonly deps: DepIndex;
  private readonly pasts: PastIndex;
  private readonly tips: TipIndex;
  private teamFormat: boolean | null = null;

  constructor(
    private readonly tables: Tables,
    private readonly logs: Pick<History, 'log' | 'logOfNumber'>,
  ) {
    this.deps = new DepIndex(tables);
    this.pasts = new PastIndex(tables);
    this.tips = new TipIndex(tables);
  }

  refresh(): void {
    this.deps.refresh();
    this.pasts.refresh();
    this.tips.refresh();
    this.teamFormat = null;
  }

  /** See `RecentCache.dropUnused`. */
  dropUnused(): boolean {
    return this.pasts.dropUnused();
  }

  save(): void {
    this.tips.save();
  }

  /** Call it for the next commit of a log, before that counts as folded. */
  add(commit: CommitRef, before: CommitRef | null, deps: readonly CommitRef[]): void {
    const log = this.logs.log(commit.log)!;
    const parents: CommitRefByLogNumber[] = [];
    const covered: LogNumber[] = [];
    for (const parent of before === null ? deps : [...deps, before]) {
      const { number, folded } = this.logs.log(parent.log)!;
      parents.push({ log: number, seq: parent.seq });
      if (parent.seq === folded && number !== log.number) covered.push(number);
    }
    this.tips.add(log.number, covered);
    const at = { log: log.number, seq: commit.seq };
    if (deps.length === 0 && before?.log === commit.log) this.pasts.addSuccessor(at);
    else if (!this.pasts.add(at, parents).isTeamFormat)
      this.deps.add(log, commit.seq, parents.slice(0, deps.length));
  }

  get hasTeamFormat(): boolean {
    return (this.teamFormat ??= this.tables.has(TEAM_FORMAT));
  }

  /** `upgrade` is the commit that was folded last. */
  noteTeamFormat(upgrade: CommitRef): void {
    this.pasts.markTeamFormat(this.byLogNumber(upgrade));
    this.tables.setFlag(TEAM_FORMAT);
    this.teamFormat = true;
  }

  /** True if a commit is the upgrade to format 4, or has it in its past. */
  isInTeamFormat(at: CommitRef): boolean {
    const folded = this.hasTeamFormat ? this.newestFolded(at) : null;
    return folded !== null && this.pastOf(folded).isTeamFormat;
  }

  /** The logs whose newest folded commit no other folded commit has in its past. */
  tipLogs(): readonly LogId[] {
    return Array.from(this.tips.logs, (number) => this.logs.logOfNumber(number));
  }

  /** The newest seq of log `of` in the past of `at`, including `at` itself; -1 if none. */
  newestInPast(at: CommitRef, of: LogId): number {
    const folded = at.log === of ? at : this.newestFolded(at);
    if (folded?.log === of) return folded.seq;
    const number = this.logs.log(of)?.number;
    if (folded === null || number === undefined) return -1;
    return this.pasts.seqIn(this.pastOf(folded), number);
  }

  /** Like `newestInPast`, but counts only the deps of `at` and of the commits before it by `prev`. */
  newestNamed(at: CommitRef, of: LogId): number {
    const number = this.logs.log(of)?.number;
    for (let place: CommitRef | null = at; place !== null && number !== undefined;) {
      if (place.log === of) return place.seq;
      const log = this.logs.log(place.log);
      if (log === null) break;
      const named = this.deps.lastNamed(log, place.seq, number);
      if (named !== null) return named;
      place = log.link;
    }
    return -1;
  }

  frontierOf(at: CommitRef): ReadonlyMap<LogId, number> {
    const frontier = new Map<LogId, number>();
    const folded = this.newestFolded(at);
    if (folded !== null) {
      const visit = (log: LogNumber, seq: number) => frontier.set(this.logs.logOfNumber(log), seq);
      this.pasts.forEachIn(this.pastOf(folded), visit);
      frontier.set(folded.log, folded.seq);
    }
    if (at.seq >= (this.logs.log(at.log)?.firstSeq ?? Infinity)) frontier.set(at.log, at.seq);
    return frontier;
  }

  /** `at`, or the last folded commit before it: the deps of a pending commit aren't in the index. */
  newestFolded(at: CommitRef): CommitRef | null {
    const log = this.logs.log(at.log);
    if (log === null) return null;
    if (Math.min(at.seq, log.folded) < log.firstSeq) return log.link && this.newestFolded(log.link);
    return at.seq <= log.folded ? at : { log: at.log, seq: log.folded };
  }

  private pastOf(folded: CommitRef): CommitPast {
    return this.pasts.of(this.byLogNumber(folded));
  }

  private byLogNumber({ log, seq }: CommitRef): CommitRefByLogNumber {
    return { log: this.logs.log(log)!.number, seq };
  }
}
