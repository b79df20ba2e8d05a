/**
 * `lstat` for scans of many files. `fs.lstatSync` takes twice as long as the system call, mostly to
 * build an object with four dates. The function below it returns plain numbers, but isn't a public
 * part of Node.js. So it is used only if it exists, and answers as the public one does.
 */
import { lstatSync } from 'node:fs';
import { tryOr } from '../../core/errors.js';
import type { FileStat } from '../../core/ports.js';
import {
  hasOtherNames,
  isExecutableMode,
  isPrivateMode,
  kindOfMode,
  toFileStat,
} from '../disk/entries.js';
import { internalBinding } from '../system/internalBinding.js';

/** Undefined after any error. The result is valid until the next call. */
export type Lstat = (path: Uint8Array) => FileStat | undefined;

interface FileBinding {
  lstat(
    path: Uint8Array,
    bigint: false,
    request: undefined,
    errors: object,
  ): Float64Array | undefined;
}

function publicLstat(path: Uint8Array): FileStat | undefined {
  return tryOr(undefined, () => toFileStat(lstatSync(path as Buffer)));
}

/** `probe` is an existing path, on which both functions must agree. */
export function fastestLstat(probe: Buffer): Lstat {
  const binding = internalBinding<FileBinding>('fs');
  if (binding === null) return publicLstat;
  return tryOr(publicLstat, () => {
    const lstat = internalLstat(binding, toFileStat(lstatSync(probe)));
    const [fast, known] = [lstat(probe), publicLstat(probe)];
    const fields = Object.keys(fast ?? {}) as (keyof FileStat)[];
    const agrees = fields.length > 0 && fields.every((name) => fast?.[name] === known?.[name]);
    return agrees ? lstat : publicLstat;
  });
}

/** Writes each result into `stat`. */
function internalLstat(
  binding: FileBinding,
  stat: { -readonly [Name in keyof FileStat]: FileStat[Name] },
): Lstat {
  const errors = {};
  return (path) => {
    try {
      const values = binding.lstat(path, false, undefined, errors);
      if (values === undefined) return undefined;
      stat.kind = kindOfMode(values[1]!);
      stat.executable = isExecutableMode(values[1]!);
      stat.isPrivate = isPrivateMode(values[1]!);
      stat.hasOtherNames = hasOtherNames(values[1]!, values[2]) || undefined;
      stat.ino = values[7]!;
      stat.size = values[8]!;
      stat.mtimeMs = values[12]! * 1e3 + values[13]! / 1e6;
      stat.ctimeMs = values[14]! * 1e3 + values[15]! / 1e6;
      stat.birthtimeMs = values[16]! * 1e3 + values[17]! / 1e6;
      return stat;
    } catch {
      return undefined;
    }
  };
}
