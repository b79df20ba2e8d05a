/** The real system's files, and POSIX programs: a simulated process id must never reach a real one. */
import * as real from '../../../src/node/system/current.js';
import { POSIX } from '../../../src/node/system/posix.js';

export const SYSTEM = {
  ...real.SYSTEM,
  // No real program has a simulated machine's files open, and asking would start one.
  files: { ...real.SYSTEM.files, openForWriting: () => [] },
  machine: { id: () => 'simulated', bootId: () => 'simulated', plugId: () => null },
  programs: { ...POSIX.programs, hasLiveProcess: () => false },
};
