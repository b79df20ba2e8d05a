/** `node:os` on a simulated machine. */
import { networkInterfaces as realInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { currentIdentity, currentProcess } from '../process.js';

export * from 'node:os';

export const hostname = (): string => currentIdentity().hostname ?? currentProcess().machine;

export function networkInterfaces() {
  const { mac } = currentIdentity();
  const card = { family: 'IPv4', address: '192.0.2.1', internal: false, mac };
  return mac === undefined ? realInterfaces() : { eth0: [card] };
}

/** The real one may hold the world's folder, which `wn` would then show with `~`. */
export const homedir = (): string => join(tmpdir(), 'wn-no-home');

/** The default number of a worker's slots follows from this. */
export const availableParallelism = (): number => 2;
