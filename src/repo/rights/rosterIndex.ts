/** The roster's rows in the index, and what waits for one of its entries or for a cut. */
import type { Enrolment, EnrolmentEnding } from '../../caps/enrolment.js';
import {
  decodeRosterRecord,
  encodeRosterRecord,
  rowOfRecord,
  type RosterRecord,
  type RosterRow,
} from '../../caps/roster/records.js';
import { Roster } from '../../caps/roster/roster.js';
import type { CapId } from '../../core/model/ids.js';
import type { CommitRef, History } from '../history/history.js';
import { key, seqOfKey, type Key, type Tables } from '../index/tables.js';

/** An ending whose cut is here. */
export interface CutEnding {
  readonly enrolment: Enrolment;
  readonly ending: EnrolmentEnding;
  readonly cut: NonNullable<EnrolmentEnding['cut']>;
}

export interface RosterNews {
  readonly enrolled: readonly Enrolment[];
  readonly endings: readonly CutEnding[];
}

const LOG_DIGITS = 32;
const ROWS_CACHED_MAX = 4_096;

export class RosterIndex {
  private cached: Roster | null = null;

  constructor(
    private readonly tables: Tables,
    private readonly history: History,
  ) {}

  get roster(): Roster {
    if (this.cached !== null) return this.cached;
    // Most workspaces have no roster, and needn't even compute a hash to find that out.
    if (!this.tables.has(key.meta('roster'))) return (this.cached = Roster.none);
    const rows = new Map<RosterRow, RosterRecord | undefined>();
    return (this.cached = new Roster((row) => {
      if (rows.size >= ROWS_CACHED_MAX) rows.clear();
      if (!rows.has(row)) rows.set(row, this.read(row));
      return rows.get(row);
    }));
  }

  private read(row: RosterRow): RosterRecord | undefined {
    const bytes = this.tables.get(key.roster(row));
    return bytes && decodeRosterRecord(bytes);
  }

  /** Stores the records of new entries, oldest first. */
  take(records: readonly RosterRecord[]): RosterNews {
    const { tables } = this;
    const enrolled: Enrolment[] = [];
    const endings: CutEnding[] = [];
    for (const record of records) {
      const row = rowOfRecord(record);
      if (record.record === 'enrolment') {
        const known = this.read(row) as Enrolment | undefined;
        if (known === undefined) enrolled.push(record);
        for (const ending of record.endings.slice(known?.endings.length ?? 0)) {
          const { cut } = ending;
          if (cut === null) continue;
          tables.setFlag(key.endedCap(record.id));
          if (this.isFolded(cut.at)) endings.push({ enrolment: record, ending, cut });
          else tables.setFlag(key.awaitedCut(cut.at) + record.id);
        }
      }
      tables.put(key.roster(row), encodeRosterRecord(record));
    }
    tables.setFlag(key.meta('roster'));
    this.refresh();
    return { enrolled, endings };
  }

  private isFolded({ log, seq }: CommitRef): boolean {
    const record = this.history.log(log);
    return record !== null && seq >= record.firstSeq && seq <= record.folded;
  }

  /** Without the commit that gives its cut, an ending only stops sessions and requests. */
  *endings(): Iterable<CutEnding> {
    if (!this.roster.isStarted) return;
    for (const id of this.tables.suffixes(key.table('endedCap'))) {
      const isHere = ({ cut }: CutEnding): boolean => !this.tables.has(key.awaitedCut(cut.at) + id);
      yield* this.endingsOf(id).filter(isHere);
    }
  }

  private endingsOf(id: CapId): readonly CutEnding[] {
    const enrolment = this.roster.enrolment(id)!;
    return enrolment.endings.flatMap((ending) =>
      ending.cut === null ? [] : [{ enrolment, ending, cut: ending.cut }],
    );
  }

  isAwaitedCut(at: CommitRef): boolean {
    return this.roster.isStarted && this.tables.hasPrefix(key.awaitedCut(at));
  }

  /** Returns the endings that have waited for this commit. */
  takeCut(at: CommitRef): readonly CutEnding[] {
    return this.takeRows(key.awaitedCut(at))
      .flatMap((id) => this.endingsOf(id))
      .filter(({ cut }) => cut.at.log === at.log && cut.at.seq === at.seq);
  }

  /** Notes a void commit that must be judged again once a capability is enrolled. */
  noteAwaiting(cap: CapId, at: CommitRef): void {
    this.tables.setFlag(key.awaitingCommit(cap, at));
  }

  takeAwaiting(cap: CapId): readonly CommitRef[] {
    const rows = this.takeRows(key.awaitingCommitsOf(cap));
    return rows.map((row) => ({ log: row.slice(0, LOG_DIGITS), seq: seqOfKey(row) }));
  }

  private takeRows(prefix: Key): readonly string[] {
    const rows = this.tables.suffixes(prefix);
    for (const row of rows) this.tables.remove(prefix + row);
    return rows;
  }

  refresh(): void {
    this.cached = null;
  }
}
