/** Each of these undoes one repair, and the simulation must notice. */
import assert from 'node:assert/strict';
import type { Way } from '../folders/devices.js';
import type { PlantedFault } from '../load.js';
import type { Feature } from './office.js';
import { runTogether, settingOf } from './run.js';

export interface UndoneRepair extends PlantedFault {
  readonly symptom: RegExp;
  /** Only the runs with this feature, or over this way, can show it. */
  readonly needs?: readonly (Feature | Way)[];
}

const IGNORE_SAVES = {
  file: 'app/strong/strongCommit.ts',
  pattern: /(?<!const )saves = await addSavesToDraft\(.*/,
  replacement: '',
  symptom: /no effect: .*strong commit/,
};

export const UNDONE_REPAIRS: Readonly<Record<string, UndoneRepair>> = {
  'a strong commit that finds nothing to do after an autosave': { ...IGNORE_SAVES, needs: ['up'] },
  'a loser that wins after a scheduled sync': { ...IGNORE_SAVES, needs: ['schedule', 'left out'] },
  'an expectation that isn’t checked without a write': {
    file: 'app/strong/strongCommit.ts',
    pattern: 'if (writes.length === 0) requireExpectation',
    replacement: 'if (false) requireExpectation',
    symptom: /no effect: a strong commit with a false --expect/,
  },
  'a join that succeeds without the files': {
    file: 'app/remotes/gaps.ts',
    pattern: 'gaps.length === 0 ? {} : { gaps }',
    replacement: '{}',
    symptom: /no effect/,
    needs: ['synced folder', 'left out'],
  },
  'a revoked device whose sync succeeds': {
    file: 'app/remotes/gaps.ts',
    pattern: 'gaps.length === 0 ? {} : { gaps }',
    replacement: '{}',
    symptom: /no effect/,
    needs: ['bucket', 'revocations'],
  },
  'ignored files that are sent once their rule is gone': {
    file: 'tree/private/incoming.ts',
    pattern: 'if (state.leftovers.size > 0) return true;',
    replacement: 'return false;',
    symptom: /not private/,
    needs: ['ignore files'],
  },
  'a doctor that doesn’t look at the files': {
    file: 'app/findings/listFindings.ts',
    pattern: 'files === null ? [] : fileFindings(repository, files)',
    replacement: '[]',
    symptom: /every doctor says ok/,
  },
};

/** Tries the seeds from 0 that can show the fault until one does, and returns the finding. */
export async function findUndoneRepair(fault: UndoneRepair, seeds: number): Promise<string> {
  for (let seed = 0; seed < seeds; seed++) {
    const { way, features } = settingOf(seed);
    if (fault.needs?.some((need) => need !== way && !features.includes(need as Feature))) continue;
    const failure = await runTogether(seed, fault).then(
      () => null,
      (error: Error) => error,
    );
    if (failure === null) continue;
    assert.match(failure.message, fault.symptom);
    return `seed ${seed}: ${failure.message.split('\n', 1)[0]}`;
  }
  assert.fail(`none of ${seeds} seeds shows the fault`);
}
