/** Bugs that a run must notice. */
import assert from 'node:assert/strict';
import type { PlantedFault } from '../../load.js';
import { runRecovery } from './run.js';

export const RECOVERY_FAULTS: Readonly<Record<string, PlantedFault>> = {
  'a copy that forgets its void numbers': {
    file: 'app/workspace/ledgerSync.ts',
    pattern: 'if (loses) await recordVoidEntries',
    replacement: 'if (false) await recordVoidEntries',
  },
  'an anchor that lets stopped draws through': {
    file: 'app/group/voter.ts',
    pattern: 'checkRequestsNotStopped(replica, this.ledger, requests);',
    replacement: '',
  },
  'a draw of several numbers that doesn’t count as one': {
    file: 'consensus/strong/draws.ts',
    pattern: 'if (isCounted(request, write)) return',
    replacement: 'if (false) return',
  },
};

/** Tries seeds from 1 until one draws a number again, and returns the finding. */
export async function findRecoveryFault(fault: PlantedFault, seeds: number): Promise<string> {
  for (let seed = 1; seed <= seeds; seed++) {
    const failure = await runRecovery(seed, { fault }).catch((error: Error) => error);
    if (failure?.message.includes('property 1')) return failure.message;
  }
  assert.fail(`none of ${seeds} seeds shows the fault`);
}
