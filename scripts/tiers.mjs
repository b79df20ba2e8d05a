/**
 * Which tier runs which test files. The fast tier must end within four minutes on two cores,
 * including the installation and the build. `npm test -- --times` shows what takes its time.
 */

/** Several devices run whole commands, and all time is virtual. So these pass at any speed. */
const SIMULATED_FILES = [
  'test/scenarios/@(anchors|up|claims|members|screens|strong|files|jobs|history|rights|storage|doctor|conflicts|copies)/*.test.ts',
  'test/world/**/*.test.ts',
  'test/@(model|simulation)/*.test.ts',
];

const OTHER_LONG_FILES = [
  // Several devices run whole commands.
  'test/@(doors|workspace|jobs|refusals|live|board|history|findings|rights|strong|up)/**/*.test.ts',
  'test/commands/**/*.test.ts',
  'test/abi/*.test.ts',
  'test/smoke/@(backup|library|sandbox|standalone|syncCost).test.ts',
  'test/tree/@(openconflict|latestDate|lateWork).test.ts',
  'test/repo/restamp.test.ts',
  'test/tree/restored.test.ts',
  'test/schedule/@(goneFolder|editedLine).test.ts',

  // They try many random histories, or replay recorded ones.
  'test/@(crdt|tree)/**/*.property.test.ts',
  'test/crdt/@(text|merge)/@(traces|checkpoint|cautious|frozen).test.ts',
  'test/tree/@(overtaken|mergeForms|parseFile|crossed).test.ts',
  'test/repo/@(deps|deletes|past).test.ts',
  'test/consensus/@(driver|raft|strong)/@(mutants|history|evaluate.properties).test.ts',
  'test/conform/traces.test.ts',
  'test/node/indexTree.test.ts',
  'test/consensus/raft/partitions.test.ts',

  // They try a fault at each step.
  'test/repo/sweep.test.ts',
  'test/tree/recover.test.ts',
  'test/tree/private/review.test.ts',
  'test/repo/@(healing|indexCopy).test.ts',
  'test/repo/log/damage.test.ts',
  'test/sync/resume.test.ts',
  'test/consensus/driver/faults.test.ts',

  // They go to a limit of size.
  'test/tree/@(manyFiles|newFiles|newCopy|largeFiles).test.ts',
  'test/repo/@(longHistory|floods|revocations).test.ts',
  'test/repo/log/store.test.ts',
  'test/sync/manysessions.test.ts',
  'test/sync/@(storage|relay)/@(exchange|deposit).test.ts',
  'test/engine/@(pages|snapshot).test.ts',

  // They go through all commands, or all of the source.
  'test/cli/@(hints|generated).test.ts',
];

/** These need only Node.js, but take too long for the fast tier. */
const LONG_FILES = [...SIMULATED_FILES, ...OTHER_LONG_FILES];

/** Only `npm run soak -- system` has time for these. `test/world/group` simulates such repairs. */
const SOAK_FILES = ['test/system/runbooks.test.ts'];

/**
 * Each tier starts with its longest files, so that no core is idle at the end. It has `moreWorkers`
 * than there are cores, because tests also wait: system tests for leases and elections in real time.
 */
export const TIERS = {
  fast: {
    files: [
      'test/@(scenarios|smoke)/**/*.test.ts',
      'test/*.test.ts',
      'test/!(system|scenarios|smoke)/**/*.test.ts',
    ],
    except: LONG_FILES,
    moreWorkers: 0,
  },
  long: { files: LONG_FILES, moreWorkers: 1 },
  // The two parts of the long tier. `.ci/run` gives the first the time that system tests leave.
  simulated: { files: SIMULATED_FILES, moreWorkers: 1, isPatient: true },
  unsimulated: { files: OTHER_LONG_FILES, moreWorkers: 1 },
  system: {
    files: [
      'test/system/@(attack|board|soak)/*.test.ts',
      'test/system/*.test.ts',
      'test/system/@(schedule|copies)/*.test.ts',
      'test/system/!(attack|board|soak|schedule|copies)/**/*.test.ts',
    ],
    except: process.env.ALL_ROUNDS === '1' ? [] : SOAK_FILES,
    moreWorkers: 2,
  },
};
