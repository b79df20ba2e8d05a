/** Soaks that put one bug at a time into `src`, which a simulation or a test must find. */
import { findRemovedCheck, SAFETY_CHECKS } from '../../test/safety/checks.js';
import {
  COMMON_FAULTS,
  findFault,
  OPERATOR_FAULTS,
  RARE_FAULTS,
} from '../../test/world/simulation/plantedFaults.js';
import {
  findRecoveryFault,
  RECOVERY_FAULTS,
} from '../../test/world/simulation/recovery/plantedFaults.js';
import {
  findRetentionFault,
  RETENTION_FAULTS,
} from '../../test/world/simulation/retention/plantedFaults.js';
import { findStaffFault, STAFF_FAULTS } from '../../test/world/simulation/staff/plantedFaults.js';
import { findUndoneRepair, UNDONE_REPAIRS } from '../../test/world/together/plantedFaults.js';
import { eachOf, type Size, type Soak } from './soak.js';

export function plantedBugSoaks(size: Size): Record<string, Soak> {
  const finding = <Fault>(
    faults: Readonly<Record<string, Fault>>,
    find: (fault: Fault) => Promise<string>,
  ): Omit<Soak, 'what'> => ({
    isPatient: true,
    ...eachOf(Object.entries(faults), size, 1, async ([name, fault]) =>
      console.log(`${name}: ${await find(fault)}`),
    ),
  });
  return {
    faults: {
      what: 'bugs that are planted in the application, each of which the simulation must find',
      ...finding({ ...COMMON_FAULTS, ...RARE_FAULTS, ...OPERATOR_FAULTS }, (fault) =>
        findFault(fault, 1000),
      ),
    },
    'staff-faults': {
      what: 'bugs that are planted in members’ rights, each of which that simulation must find',
      ...finding(STAFF_FAULTS, (fault) => findStaffFault(fault, 100)),
    },
    'retention-faults': {
      what: 'bugs that are planted in purges, wn gc and wn fsck, each of which that simulation must find',
      ...finding(RETENTION_FAULTS, (fault) => findRetentionFault(fault, 100)),
    },
    'recovery-faults': {
      what: 'bugs that are planted in the handling of void decisions, each of which that simulation must find',
      ...finding(RECOVERY_FAULTS, (fault) => findRecoveryFault(fault, 100)),
    },
    'together-faults': {
      what: 'repairs that are undone, each of which that simulation must notice',
      ...finding(UNDONE_REPAIRS, (fault) => findUndoneRepair(fault, 300)),
    },
    checks: {
      what: 'safety checks that are removed one at a time, without each of which a test must fail',
      ...eachOf(SAFETY_CHECKS, size, 6, async (check) => console.log(findRemovedCheck(check))),
    },
  };
}
