/**
 * `node:fs/promises` in a simulated process. Each call does its work at once. Otherwise virtual time
 * could pass during a read, since Node.js 26 doesn't list every pending one.
 */
import * as fs from 'node:fs';
import { currentProcess, diskError } from '../process.js';

const atOnce =
  <Args extends unknown[], Result>(call: (...args: Args) => Result) =>
  async (...args: Args): Promise<Result> =>
    call(...args);

export const access = atOnce(fs.accessSync);
export const readdir = atOnce(fs.readdirSync);
export const readFile = atOnce(fs.readFileSync);
export const rename = atOnce(fs.renameSync);
export const rm = atOnce(fs.rmSync);
export const stat = atOnce(fs.statSync);

export async function open(path: string, flags: string) {
  const fd = fs.openSync(path, flags);
  return {
    writeFile: async (bytes: Uint8Array) => {
      const disk = currentProcess().kernel.disks.at(path);
      if (disk?.fits(fd, bytes.length, null) === false) throw diskError('ENOSPC');
      fs.writeFileSync(fd, bytes);
    },
    // The world has no power cuts.
    sync: async () => {},
    close: async () => fs.closeSync(fd),
  };
}
