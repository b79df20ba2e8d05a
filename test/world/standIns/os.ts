/** `node:os` on a simulated machine. */
import { currentProcess } from '../process.js';

export * from 'node:os';

export const hostname = (): string => currentProcess().machine;

/** The default number of a worker's slots follows from this. */
export const availableParallelism = (): number => 2;
