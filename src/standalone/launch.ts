/**
 * The code at the top of the standalone file. It unpacks the package's files once, because addons,
 * threads and child processes need real files, and then starts them as `bin/wn.js` does.
 * `process.argv[1]` stays the standalone file, so that schedules and services name a path that
 * outlasts the unpacked files, and follows upgrades.
 */
import * as fs from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { getSystemErrorMap } from 'node:util';

import {
  findPrivateFolder,
  isPrivateFolder,
  makePrivateFolder,
  unpackPlaces,
  type UnpackPlace,
} from './privateFolder.js';
import { markAsUsed, missingFiles, readPackedFiles, unpack, type PackedBuild } from './unpack.js';

/** The exports of `bin/load.js`. */
interface Loader {
  run(): Promise<void>;
}

class LaunchError extends Error {
  constructor(message: string, hint: string) {
    super(`wn: ${message}\nhint: nothing was changed; ${hint}`);
  }
}

const UPKEEP_EVERY_MS = 60_000;

/** `file` is the standalone file. If the program can't be unpacked, `run` says why. */
export function launch(file: string, program: PackedBuild): Loader {
  let folder: string;
  try {
    folder = findOrUnpack(file, program);
  } catch (error) {
    if (!(error instanceof LaunchError)) throw error;
    process.exitCode = 1;
    return {
      run: () => new Promise((done) => process.stderr.write(`${error.message}\n`, () => done())),
    };
  }
  markAsUsed(folder, program);
  setInterval(() => keepUnpacked(folder, file, program), UPKEEP_EVERY_MS).unref();
  const loader = join(folder, 'bin/load.js');
  return createRequire(loader)(loader) as Loader;
}

function findOrUnpack(file: string, program: PackedBuild): string {
  const places = unpackPlaces(process.env);
  for (const place of places) {
    const folder = findUnpacked(place, program);
    if (folder !== undefined) return folder;
  }
  const isFile = fs.statSync(file, { throwIfNoEntry: false })?.isFile() === true;
  if (!isFile) throw new LaunchError('can’t run from a pipe', 'save wn as a file, and run that');
  const contents = readPackedFiles(file, program);
  if (contents === null)
    throw new LaunchError(`${file} is incomplete or damaged`, 'copy or download that file again');
  const reasons = places.map(({ parent }) => `\n  ${parent}: `);
  for (const [index, place] of places.entries()) {
    try {
      const folder = join(makePrivateFolder(place), program.folder);
      unpack(folder, program, contents);
      return folder;
    } catch (error) {
      const { errno = 0, message } = error as NodeJS.ErrnoException;
      reasons[index] += getSystemErrorMap().get(errno)?.[1] ?? message;
    }
  }
  throw new LaunchError(
    `found no folder to unpack itself into${reasons.join('')}`,
    'set WN_UNPACK_DIR to a folder that no other user can change, with 40 MB free and without noexec',
  );
}

function findUnpacked(place: UnpackPlace, program: PackedBuild): string | undefined {
  try {
    const parent = findPrivateFolder(place);
    if (parent === undefined) return undefined;
    const folder = join(parent, program.folder);
    return isPrivateFolder(folder) && missingFiles(folder, program).length === 0
      ? folder
      : undefined;
  } catch {
    return undefined;
  }
}

/** A server loads some files only after weeks, and somebody may have emptied the cache by then. */
function keepUnpacked(folder: string, file: string, program: PackedBuild): void {
  try {
    if (missingFiles(folder, program).length > 0) findOrUnpack(file, program);
    markAsUsed(folder, program);
  } catch {
    // The program goes on with the files that it has open.
  }
}
