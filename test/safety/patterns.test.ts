/** Only soaks plant these bugs. A change of `src` that outdates a pattern must show at once. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { sourceWithFault } from '../world/load.js';
import { COMMON_FAULTS, OPERATOR_FAULTS, RARE_FAULTS } from '../world/simulation/plantedFaults.js';
import { RECOVERY_FAULTS } from '../world/simulation/recovery/plantedFaults.js';
import { RETENTION_FAULTS } from '../world/simulation/retention/plantedFaults.js';
import { STAFF_FAULTS } from '../world/simulation/staff/plantedFaults.js';
import { UNDONE_REPAIRS } from '../world/together/plantedFaults.js';
import { SAFETY_CHECKS, testFileOf } from './checks.js';

function whyNotPlanted(fault) {
  try {
    sourceWithFault(fault);
    return [];
  } catch (error) {
    return [error.message];
  }
}

describe('the source', () => {
  it('has each safety check that the tables list', () => {
    assert.deepEqual(SAFETY_CHECKS.flatMap(whyNotPlanted), []);
  });

  it('has the test file of each safety check', () => {
    assert.deepEqual(
      SAFETY_CHECKS.map(testFileOf).filter((file) => !existsSync(file)),
      [],
    );
  });

  it('has the place of each bug that a simulation must find', () => {
    const tables = [
      ...[COMMON_FAULTS, RARE_FAULTS, OPERATOR_FAULTS, STAFF_FAULTS],
      ...[RETENTION_FAULTS, RECOVERY_FAULTS, UNDONE_REPAIRS],
    ];
    assert.deepEqual(tables.flatMap((table) => Object.values(table)).flatMap(whyNotPlanted), []);
  });
});
