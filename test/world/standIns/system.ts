/** The real system's files, and POSIX programs: a simulated process id must never reach a real one. */
import { relative, sep } from 'node:path';
import * as real from '../../../src/node/system/current.js';
import { POSIX } from '../../../src/node/system/posix.js';
import { currentIdentity, currentProcess } from '../process.js';

export const SYSTEM = {
  ...real.SYSTEM,
  files: {
    ...real.SYSTEM.files,
    // No real program has a simulated machine's files open, and asking would start one.
    openForWriting: () => [],
    syncDisk: () =>
      new Promise<boolean>((done) => currentProcess().afterDiskSync(() => done(true))),
    mountPointsBelow: (folder: string) =>
      [...currentProcess().kernel.disks.mountPoints]
        .filter((point) => point.startsWith(folder + sep))
        .map((point) => relative(folder, point).replaceAll(sep, '/')),
  },
  machine: {
    id: () => ({ id: 'simulated', ...currentIdentity() }).id,
    bootId: () => 'simulated',
    plugId: () => null,
  },
  programs: { ...POSIX.programs, hasLiveProcess: () => false },
};
