/** Writes the files of the program into a private folder, and removes programs that nobody uses. */
import { hash, randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync, zstdDecompressSync } from 'node:zlib';

import { fromBase85 } from './base85.js';
import { isPrivate, isPrivateFolder, makeFolder } from './privateFolder.js';

export interface PackedBuild {
  /** The name of the folder to unpack into. It differs for each build. */
  readonly folder: string;
  /** Of the compressed files. They are the standalone file's last line, as a comment in Base85. */
  readonly sha256: string;
  readonly packedBytes: number;
  /** Where the texts in Zstandard end, and the binary files in Brotli begin. */
  readonly secondStreamAt: number;
  /** In the order of their bytes. */
  readonly files: readonly (readonly [path: string, size: number])[];
}

export const FOLDER_PREFIX = 'program-';
/** Where the package has the standalone file. The unpacked program gets it there, too. */
export const OWN_COPY = 'dist/standalone/wn.cjs';

const HOUR_MS = 3_600_000;
const UNUSED_MS_MAX = 7 * 24 * HOUR_MS;
const TEMPORARY_PREFIX = 'unpacking-';

/** The content of each file by its path. Null if `file` is damaged, or is another build by now. */
export function readPackedFiles(
  file: string,
  { sha256, packedBytes, secondStreamAt, files }: PackedBuild,
): ReadonlyMap<string, Buffer> | null {
  const whole = fs.readFileSync(file);
  const lastLine = whole.subarray(whole.lastIndexOf('\n//') + '\n//'.length);
  const packed = fromBase85(lastLine, packedBytes);
  if (hash('sha256', packed, 'hex') !== sha256) return null;
  const options = { chunkSize: 1 << 20 };
  const bytes = Buffer.concat([
    zstdDecompressSync(packed.subarray(0, secondStreamAt), options),
    brotliDecompressSync(packed.subarray(secondStreamAt), options),
  ]);
  let end = 0;
  const contents = files.map(([path, size]) => [path, bytes.subarray(end, (end += size))] as const);
  return new Map([...contents, [OWN_COPY, whole]]);
}

/** Checks each file, because the cleaners of `/tmp` remove single files. */
export function missingFiles(folder: string, { files }: PackedBuild): readonly string[] {
  const isUnpacked = (path: string, size?: number): boolean => {
    const stats = fs.lstatSync(join(folder, path), { throwIfNoEntry: false });
    return stats?.isFile() === true && isPrivate(stats) && stats.size === (size ?? stats.size);
  };
  return [...files, [OWN_COPY] as const]
    .filter(([path, size]) => !isUnpacked(path, size))
    .map(([path]) => path);
}

/**
 * Adds the missing files. Each gets its name only when all are on the disk. So several processes can
 * unpack at once, the next start completes the work of a killed one, and a full disk keeps nothing.
 */
export function unpack(
  folder: string,
  program: PackedBuild,
  contents: ReadonlyMap<string, Buffer>,
): void {
  makeFolder(folder);
  if (!isPrivateFolder(folder)) throw new Error(`other users can change ${folder}`);
  const temporary = join(dirname(folder), TEMPORARY_PREFIX + randomUUID());
  fs.mkdirSync(temporary, 0o700);
  try {
    refuseNoexec(temporary);
    const missing = missingFiles(folder, program);
    for (const [index, path] of missing.entries())
      fs.writeFileSync(join(temporary, `${index}`), contents.get(path)!, {
        mode: 0o600,
        flush: true,
      });
    for (const [index, path] of missing.entries()) {
      fs.mkdirSync(dirname(join(folder, path)), { recursive: true, mode: 0o700 });
      try {
        fs.renameSync(join(temporary, `${index}`), join(folder, path));
      } catch (error) {
        // Windows can't replace a file that a faster process has unpacked and opened.
        if (missingFiles(folder, program).includes(path)) throw error;
      }
    }
  } finally {
    fs.rmSync(temporary, { recursive: true, force: true });
  }
  removeUnused(dirname(folder));
}

/** The addons wouldn't load from there. */
function refuseNoexec(folder: string): void {
  const probe = join(folder, 'probe');
  fs.writeFileSync(probe, '', { mode: 0o700 });
  try {
    fs.accessSync(probe, fs.constants.X_OK);
  } catch {
    throw new Error('it is mounted with noexec');
  }
}

/** Keeps other versions of `wn`, and the cleaners of `/tmp`, from removing the program. */
export function markAsUsed(folder: string, { files }: PackedBuild): void {
  try {
    if (ageMs(folder) < HOUR_MS) return;
    const now = new Date();
    for (const path of ['.', OWN_COPY, ...files.map(([each]) => each)])
      fs.utimesSync(join(folder, path), now, now);
    removeUnused(dirname(folder));
  } catch {
    // A read-only folder can't be removed either.
  }
}

function removeUnused(parent: string): void {
  for (const name of fs.readdirSync(parent)) {
    const isTemporary = name.startsWith(TEMPORARY_PREFIX);
    if (!isTemporary && !name.startsWith(FOLDER_PREFIX)) continue;
    try {
      if (ageMs(join(parent, name)) > (isTemporary ? HOUR_MS : UNUSED_MS_MAX))
        fs.rmSync(join(parent, name), { recursive: true, force: true });
    } catch {
      // Another process was faster, or a later one tries again.
    }
  }
}

function ageMs(path: string): number {
  return Date.now() - fs.lstatSync(path).mtimeMs;
}
