/** Counts from the ledger how often the group accepted and refused writes of each field. */
import { requestOfEntry } from '../../consensus/purge/eraseLedger.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import type { Action, RejectionReason } from '../../consensus/strong/types.js';
import { effectsOf } from '../../consensus/strong/outcome.js';

export interface StrongFieldWrite {
  readonly node: NodeId;
  readonly field: string;
  /** True if it was refused because another write had come first. */
  readonly isRefused: boolean;
}

const LOST_RACE: ReadonlySet<RejectionReason> = new Set(['index', 'value', 'owned']);

export function* strongFieldWrites(ledger: Ledger, upTo: number): Generator<StrongFieldWrite> {
  for (const settled of ledger.effects(0)) {
    if (settled.index > upTo) return;
    for (const one of effectsOf(settled.outcome)) {
      if (one.effect === 'set' && typeof one.path[0] === 'string')
        yield { node: one.node, field: one.path[0], isRefused: false };
    }
    for (const one of actionsThatLostRace(ledger, settled)) {
      if (one.action === 'set' && typeof one.path[0] === 'string')
        yield { node: one.node, field: one.path[0], isRefused: true };
    }
  }
}

/** An outcome doesn't name the refused fields, so this reads the request. */
function actionsThatLostRace(ledger: Ledger, { index, outcome }: SettledEntry): readonly Action[] {
  if (outcome.outcome === 'repeat') return [];
  const refusals = outcome.outcome === 'rejected' ? [{ ...outcome, place: 0 }] : outcome.refused;
  const lost = new Set(
    refusals?.filter((one) => LOST_RACE.has(one.reason)).map((one) => one.place),
  );
  const [entry] = lost.size === 0 ? [] : ledger.entries(index, index + 1, 0);
  const request = entry && requestOfEntry(entry);
  if (!request) return [];
  const { actions, transactions } = request;
  if (transactions === undefined || outcome.outcome === 'rejected') return actions;
  let end = 0;
  return transactions.flatMap((size, place) => {
    end += size.actions;
    return lost.has(place) ? actions.slice(end - size.actions, end) : [];
  });
}
