/**
 * What a copy remembers about its ledger outside of the ledger's file: how far it has reached, and
 * that it has forked. The notes are the names of empty files, so a backup that is copied over the
 * folder doesn't undo them. They name their group, so a recovery ends them.
 *
 *   strong/reached/entries-GROUP.INDEX
 *   strong/reached/forked-GROUP.1
 */
import { wn } from '../../core/hints/commandLine.js';
import type { Succession } from '../../core/model/successions.js';
import { say } from '../../core/phrase.js';
import type { CopyLocation } from './seat.js';

type Ports = Pick<CopyLocation, 'reached'>;

/** The end of a strong log, in a ledger or in the index. */
interface LogEnd {
  readonly index: number;
  readonly successions: readonly Succession[];
}

/** Details of an error that ends once the ledger is whole again. */
export const LEDGER_DAMAGE_DETAILS = { reason: 'lost_decisions' } as const;

export const LOST_DECISIONS_REPAIR = say`to fetch the decisions from another copy: ${wn('sync')}; only if no copy has them: ${wn('anchors recover')}`;

const GROUP_CHARS = 16;

/** A short name for the group that decides after these recoveries. */
export function groupLabel(successions: readonly Succession[]): string {
  return successions.at(-1)?.group.slice(0, GROUP_CHARS) ?? 'first';
}

/** Call this once the entries are durable. A ledger that loses them may be back in an earlier group. */
export function noteEntriesReached({ reached }: Ports, { index, successions }: LogEnd): void {
  [...successions, { index }].forEach((end, at) => {
    reached?.note(`entries-${groupLabel(successions.slice(0, at))}`, end.index);
  });
}

/** The last entry that this copy is noted to have had in the group of `end`; -1 if none is. */
export function entriesReached({ reached }: Ports, { successions }: Omit<LogEnd, 'index'>): number {
  return reached?.last(`entries-${groupLabel(successions)}`) ?? -1;
}

export function noteForked({ reached }: Ports, { successions }: LogEnd): void {
  reached?.note(`forked-${groupLabel(successions)}`, 1);
}

export function isNotedAsForked({ reached }: Ports, { successions }: LogEnd): boolean {
  return (reached?.last(`forked-${groupLabel(successions)}`) ?? -1) > 0;
}
