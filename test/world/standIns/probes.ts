/** The real probes of a disk, but for its clock. */
export * from '../../../src/node/disk/probes.js';

/** The real disk knows nothing of virtual time, so `wn` would warn that its clock is wrong. */
export const diskTimeMs = (): number | null => null;
