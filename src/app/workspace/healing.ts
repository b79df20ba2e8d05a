/** Looks for damage in a copy, so that the next exchange heals it (`docs/design/healing.md`). */
import { WnError } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import {
  examineDamage,
  healSmallFiles,
  needsSmallFilesHealed,
  scrub,
  type UpkeepBudget,
} from '../../repo/upkeep/api.js';
import type { HealedCounts } from '../../repo/damage/record.js';
import { verifyIndex } from '../../repo/openIndex.js';
import type { Replica } from '../../repo/replica.js';
import type { SharedReplica } from '../../sync/shared.js';
import { checkSmallLedger, ledgerScrubParts, watchLedger } from './ledgerCheck.js';

/** The delay of a server's check after a reader has met damage. Readers may meet it again and again. */
export const DAMAGE_LOOK_MS = 500;

export interface DamageCheck {
  /** For the slow reading. Default: only what readers have met is examined. */
  readonly budget?: UpkeepBudget;
  /** Set if the user has asked for a check. The slow reading then doesn't wait for its hour. */
  readonly isForced?: boolean;
  /** The working files, which may have the content of lost chunks. */
  readonly dir?: WorkDir | undefined;
  readonly signal?: AbortSignal;
}

/** A copy that is busy, read-only or full can still exchange, so such errors only put the check off. */
export async function checkForDamage(
  shared: SharedReplica,
  { budget, isForced = false, dir, signal }: DamageCheck = {},
): Promise<void> {
  const { replica } = shared;
  const { knownDamage } = replica;
  if (budget !== undefined) {
    if (await needsSmallFilesHealed(replica.ports.storage).catch(putOff))
      await shared.write(() => replica.transact(() => healSmallFiles(replica))).catch(putOff);
    const hasEnded = await scrub(replica, {
      budget,
      isForced,
      signal,
      inTurn: (read) => shared.read(read),
      otherParts: () => ledgerScrubParts(shared),
    }).catch(putOff);
    // This can't be done in slices. A command may leave it out, since each read checks the index, too.
    if (hasEnded && (isForced || budget.kind !== 'command'))
      await shared.write(() => verifyIndex(replica)).catch(putOff);
  }
  if (knownDamage.hasSuspects || (budget !== undefined && knownDamage.lacksData)) {
    await shared.write(() => examineDamage(replica, dir)).catch(putOff);
    shared.announce();
  }
  if (budget !== undefined) await checkSmallLedger(shared).catch(putOff);
  await watchLedger(shared).catch(putOff);
}

/** For a process that keeps the workspace open, and whose log is its output. */
export async function logHealing(
  shared: SharedReplica,
  log: (healed: HealedCounts) => void,
): Promise<void> {
  const { unreported } = shared.replica.knownDamage.state;
  if (unreported === null) return;
  log(unreported);
  await shared.write(() => markHealingTold(shared.replica)).catch(putOff);
}

export function markHealingTold(replica: Replica): Promise<void> {
  return replica.transact(() => replica.knownDamage.update({ unreported: null }));
}

function putOff(error: unknown): false {
  if (!(error instanceof WnError) || error.code === 'interrupted') throw error;
  return false;
}
