/** Makes a history meet the renames by which files and folders follow a move. */
import { toWorkFileError } from '../../src/node/workDir/workFaults.js';
import type { Device } from './device.js';
import type { World } from './world.js';

const REFUSAL_CHANCE = 0.15;

export interface RenameCounts {
  folders: number;
  files: number;
  refused: number;
  /** The kills or failed writes that came with a rename. */
  interrupted: number;
}

/** In every fifth history with faults, users mostly move files and folders. */
export function isAboutMoves(seed: number): boolean {
  return seed % 5 === 0;
}

export function systemError(code: string, path: string): unknown {
  return toWorkFileError(Object.assign(new Error(code), { code }), path);
}

/**
 * Gives all devices some folders, and refuses some renames, as between two disks. `onRename` is called
 * before each of the others, and returns whether it has caused a fault.
 */
export async function watchRenames(
  world: World,
  onRename: (device: Device) => boolean = () => false,
): Promise<void> {
  const { first, renames } = world;
  for (const path of ['one/a', 'one/b', 'one/sub/c', 'two/d', 'two/e', 'three/f'])
    first.files.save(`${path}.txt`, `the file ${path}\n`);
  await first.work.commit({ message: null });
  for (const device of world.devices.slice(1)) await world.sync(device, first);
  const random = world.random.fork();
  for (const device of world.devices) {
    device.beforeChange = (step, path) => {
      if (step !== 'rename') return;
      if (random.chance(REFUSAL_CHANCE)) {
        renames.refused += 1;
        throw systemError('EXDEV', path);
      }
      renames[device.files.find(path)?.kind === 'folder' ? 'folders' : 'files'] += 1;
      if (onRename(device)) renames.interrupted += 1;
    };
  }
}
