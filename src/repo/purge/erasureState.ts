/** How far a copy has carried out the purges that it knows of. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { PurgeState } from './state.js';

interface ErasingCopy extends Pick<PurgeState, 'purges'> {
  readonly ports: PurgeState['ports'] & { readonly isBare?: boolean };
  readonly strong: { readonly index: number; readonly unreadOrders: readonly unknown[] };
}

/** Exists until this copy has reported that it has erased all. Has the last report, or is empty. */
export const UNREPORTED_ERASURE = 'purges/unreported';

/** Exists while the paths that `hooks.arrived` has yet to get include a purged one. */
export const PURGED_IN_HOOK = 'purges/hooked';

/** `partly`: the history is erased, and something is left that only the device's user can remove. */
export type ErasureState = 'erasing' | 'partly' | 'erased';

/** A ledger that lacks an order's entry also lacks the deletes that make its stand-ins safe. */
export function isLedgerDue({ purges, strong }: ErasingCopy): boolean {
  return purges.isDue('ledger') && purges.all.at(-1)!.index <= strong.index;
}

/** Cheap in a workspace without purges. */
export function erasureStateOf(replica: ErasingCopy): ErasureState {
  const { purges, ports } = replica;
  if (purges.isEmpty) return 'erased';
  if (purges.isDue('logs') || isLedgerDue(replica)) return 'erasing';
  if (ports.storage.readSync(PURGED_IN_HOOK, 0, 0) !== null) return 'partly';
  const report = ports.storage.readSync(UNREPORTED_ERASURE);
  return Buffer.from(report ?? []).toString() === 'partly' ? 'partly' : 'erased';
}

/** True while this copy knows of a purge, and hasn't erased both its history and its files. */
export function hasPurgedContent(replica: ErasingCopy): boolean {
  const { purges, strong, ports } = replica;
  if (strong.unreadOrders.length > 0 || purges.isDue('logs') || isLedgerDue(replica)) return true;
  return purges.isDue('files') && ports.isBare !== true;
}

/** The usual message of a full disk says only that nothing is lost. */
export function noRoomForPurge(
  { details, cause }: WnError,
  hint: UserText = say`the purge is decided; free space, then run: ${wn('sync')}`,
): WnError {
  const message = 'a purge had no room to finish, so the content is still on this disk';
  return new WnError('disk_full', message, { hint, details, cause });
}
