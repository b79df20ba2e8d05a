/** How far a copy has carried out the purges that it knows of. */
import type { PurgeState } from './state.js';

interface ErasingCopy extends Pick<PurgeState, 'purges' | 'ports'> {
  readonly strong: { readonly index: number };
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
