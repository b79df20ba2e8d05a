/** For each property of a run, bugs that it must notice. */
import assert from 'node:assert/strict';
import type { PlantedFault } from '../../load.js';
import { runRetention } from './run.js';

export interface RetentionFault extends PlantedFault {
  readonly symptom: RegExp;
}

export const RETENTION_FAULTS: Readonly<Record<string, RetentionFault>> = {
  'a purge that leaves the chunks': {
    file: 'repo/upkeep/erasePurged.ts',
    pattern: 'await eraseChunks(replica, ofLost);',
    replacement: ';',
    symptom: /property 1: .*blobs/,
  },
  'a remote that counts as erased once it has the order': {
    file: 'sync/session/erasureNotices.ts',
    pattern: 'if (this.left === 0) return [];',
    replacement: 'return [];',
    symptom: /property 1: .* a1 has erased/,
  },
  'old versions that are dropped without a confirmation': {
    file: 'app/remotes/oldVersions.ts',
    pattern: 'unconfirmed = answer.left;',
    replacement: 'unconfirmed = new Set();',
    symptom: /property 2/,
  },
  'a dropped version that counts as damage': {
    file: 'repo/upkeep/healChunks.ts',
    pattern: 'wanted.mayLeaveOut(ref, timeMs) &&',
    replacement: 'false &&',
    symptom: /property 3/,
  },
};

/** Tries seeds from 1 until one shows the fault, and returns the finding. */
export async function findRetentionFault(fault: RetentionFault, seeds: number): Promise<string> {
  for (let seed = 1; seed <= seeds; seed++) {
    const failure = await runRetention(seed, { fault }).then(
      () => null,
      (error: Error) => error,
    );
    // A fault may break other properties, too.
    if (failure !== null && fault.symptom.test(failure.message)) return failure.message;
  }
  assert.fail(`none of ${seeds} seeds shows the fault`);
}
