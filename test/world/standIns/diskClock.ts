/** The real disk knows nothing of virtual time, so `wn` would warn that its clock is wrong. */
export const diskTimeMs = (): number | null => null;
