/**
 * The history of the roster. Its own rows have only the newest records, so this keeps what each
 * entry has changed, for `wn log` and `wn audit`.
 */
import {
  decodeRosterRecord,
  encodeRosterRecord,
  rosterRow,
  rowOfRecord,
  type RosterRecord,
  type RosterRow,
} from '../../caps/roster/records.js';
import { bytes, hex, id, list, nullable, record, uint } from '../../core/encoding/codec.js';
import { assert } from '../../core/errors.js';
import { HLC_CODEC } from '../../core/model/commit.js';
import { hlcFromMs, stamp, type Stamp } from '../../core/model/hlc.js';
import { showId, type DeviceId } from '../../core/model/ids.js';
import type { Frontier } from '../history/frontier.js';
import type { CommitRef } from '../history/history.js';
import { key, type Tables } from '../index/tables.js';
import type { StrongCommit, StrongCommitRef } from './strongHistory.js';
import type { StrongChange } from '../../core/model/strong.js';

/** An entry that has changed the roster, or a recovery of the group that the recovery key has signed. */
export interface DecidedEntry extends Omit<StrongChange, 'author' | 'effects'> {
  /** Null for a recovery, which has no request. */
  readonly author: DeviceId | null;
  readonly records: readonly RosterRecord[];
}

export interface RosterRecordChange {
  readonly before: RosterRecord | null;
  readonly after: RosterRecord;
}

/** Has the form of a strong commit without writes, so that lists of commits can show it. */
export interface MemberDecision extends StrongCommit {
  /** Without capabilities. Empty for a recovery of the group. */
  readonly records: readonly RosterRecordChange[];
}

const DECISION = record('decision', {
  index: uint('index'),
  request: hex('request'),
  author: id('author'),
  hlc: HLC_CODEC,
  timeMs: uint('time'),
  records: list(
    'records',
    record('change', { before: nullable(bytes('record')), after: bytes('record') }),
  ),
});

const BASIS = list('basis', record('commit', { log: id('log', 16), seq: uint('seq') }));

const [STAMP_CHARS, LOG_ID_CHARS] = [48, 32];
/** A thief can set the clock back. So a decision is never dated much before its entry. */
const BEFORE_ENTRY_MS_MAX = 1_000;

export class MemberDecisions {
  constructor(private readonly tables: Tables) {}

  /** Call this before the roster takes the entries' records. */
  add(entries: readonly DecidedEntry[]): void {
    const { tables } = this;
    const newer = new Map<RosterRow, Uint8Array>();
    const stored = (row: RosterRow): Uint8Array | null =>
      newer.get(row) ?? tables.get(key.roster(row)) ?? null;
    for (const entry of entries) {
      const author = authorOf(entry, stored(rosterRow('head', '')));
      if (author === null) continue;
      const records = entry.records.flatMap((one) => {
        if (one.record === 'enrolment') return this.noteCuts(one);
        const [row, after] = [rowOfRecord(one), encodeRosterRecord(one)];
        const before = stored(row);
        newer.set(row, after);
        return one.record === 'name' ? [] : [{ before: before && Uint8Array.from(before), after }];
      });
      const earliest = hlcFromMs(Math.max(0, entry.timeMs - BEFORE_ENTRY_MS_MAX));
      const hlc = entry.hlc > earliest ? entry.hlc : earliest;
      const at = stamp(hlc, entry.index.toString(16).padStart(LOG_ID_CHARS, '0'));
      tables.write(key.memberDecision(at, author), DECISION, { ...entry, author, hlc, records });
      const basis = Array.from(entry.basis ?? [], ([log, seq]) => ({ log, seq }));
      tables.write(key.decisionBasis(entry.index), BASIS, basis);
    }
  }

  /** The commits that a decision's request names. Null if the entry is no decision. */
  basisOf(index: number): Frontier | null {
    const basis = this.tables.read(key.decisionBasis(index), BASIS);
    return basis && new Map(basis.map(({ log, seq }) => [log, seq]));
  }

  private noteCuts({ endings }: Extract<RosterRecord, { record: 'enrolment' }>): [] {
    for (const { cut } of endings) if (cut !== null) this.tables.setFlag(key.decidedCut(cut.at));
    return [];
  }

  /** True for the commit that went before a decision. The decision stands even if that commit is void. */
  isCut(ref: CommitRef): boolean {
    return this.tables.has(key.decidedCut(ref));
  }

  /** Newest first. */
  refs(): readonly StrongCommitRef[] {
    return this.tables
      .suffixes(key.table('memberDecision'))
      .map((row) => {
        const at: Stamp = row.slice(0, STAMP_CHARS);
        return { at, index: parseInt(at.slice(-LOG_ID_CHARS), 16), author: row.slice(STAMP_CHARS) };
      })
      .reverse();
  }

  read({ at, author, index }: StrongCommitRef): MemberDecision {
    const decision = this.tables.read(key.memberDecision(at, author), DECISION);
    assert(decision !== null, () => `decision ${index} is listed, but isn’t in the index`);
    const records = decision.records.map(({ before, after }) => ({
      before: before && decodeRosterRecord(before),
      after: decodeRosterRecord(after),
    }));
    return { ...decision, at, records, writes: [] };
  }

  /** Newest first. */
  all(): readonly MemberDecision[] {
    return this.refs().map((ref) => this.read(ref));
  }

  /** Finds a decision by the beginning of its printed id. */
  byPrefix(word: string): MemberDecision | null {
    const found = this.all().filter(({ request }) => showId(request).startsWith(word));
    return found.length === 1 ? found[0]! : null;
  }
}

export function isMemberDecision(commit: StrongCommit): commit is MemberDecision {
  return 'records' in commit;
}

/** An invitation's key asks for the device that joins. Null for a recovery before there was a roster. */
function authorOf({ author, records }: DecidedEntry, head: Uint8Array | null): DeviceId | null {
  if (author === null) {
    const known = head && decodeRosterRecord(head);
    return known?.record === 'head' ? (known.recovery?.key ?? null) : null;
  }
  const keys = records.filter((one) => one.record === 'key');
  const isJoin = keys.some((one) => one.key === author && one.kind === 'invitation');
  return (isJoin ? keys.find(({ kind }) => kind === 'device')?.key : null) ?? author;
}
