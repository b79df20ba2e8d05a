/** Lists folders and converts `lstat` results, for 100,000 files at a time. */
import { isUtf8 } from 'node:buffer';
import * as fs from 'node:fs';
import type { DirEntry, FileKind, FileStat } from '../../core/ports.js';
import { TEMP_PREFIX } from './durable.js';

const { S_IFDIR, S_IFLNK, S_IFMT, S_IFREG } = fs.constants;
const OWNER_MAY_RUN = 0o100;
const OWNER_MAY_READ = 0o400;
const ALL_MAY_READ = 0o004;
export const GROUP_AND_OTHERS = 0o077;

/** The needed part of `fs.Stats`. */
export type NodeStatFields = Pick<
  fs.Stats,
  'mode' | 'size' | 'mtimeMs' | 'ctimeMs' | 'birthtimeMs' | 'ino'
> & { readonly nlink?: number };

export function toFileStat(stat: NodeStatFields): FileStat {
  return {
    kind: kindOfMode(stat.mode),
    size: stat.size,
    mtimeMs: stat.mtimeMs,
    ctimeMs: stat.ctimeMs,
    birthtimeMs: stat.birthtimeMs,
    ino: stat.ino,
    executable: isExecutableMode(stat.mode),
    isPrivate: isPrivateMode(stat.mode),
    ...(hasOtherNames(stat.mode, stat.nlink) && { hasOtherNames: true }),
  };
}

/** A folder's count of links is that of its subfolders. */
export function hasOtherNames(mode: number, links = 1): boolean {
  return links > 1 && (mode & S_IFMT) !== S_IFDIR;
}

/** FAT rounds birth times to 10 ms, and exFAT all times. Other disks rarely give such a time. */
const FAT_TICK_MS = 10;

/**
 * Drops values that can't be trusted on FAT and exFAT. Linux renumbers files at each mount, so
 * inode and birth time don't identify a moved file. Windows leaves a folder's time unchanged when
 * something comes into the folder.
 */
export function withoutUnreliableTimes(stat: FileStat): FileStat {
  const birthtimeMs = stat.birthtimeMs % FAT_TICK_MS === 0 ? 0 : stat.birthtimeMs;
  const isVague = stat.kind === 'folder' && stat.mtimeMs % FAT_TICK_MS === 0;
  return { ...stat, birthtimeMs, mtimeMs: isVague ? -1 : stat.mtimeMs };
}

/** A link's own mode means nothing: on most systems, everybody may run it. */
export function isExecutableMode(mode: number): boolean {
  return (mode & OWNER_MAY_RUN) !== 0 && (mode & S_IFMT) !== S_IFLNK;
}

/** See `FileStat.isPrivate`. */
export function isPrivateMode(mode: number): boolean | undefined {
  // A mode such as 000 locks a path for a while, and says nothing about who it is for.
  if ((mode & S_IFMT) === S_IFLNK || (mode & OWNER_MAY_READ) === 0) return undefined;
  if ((mode & GROUP_AND_OTHERS) === 0) return true;
  return (mode & ALL_MAY_READ) === 0 ? undefined : false;
}

export function kindOfMode(mode: number): FileKind {
  const type = mode & S_IFMT;
  if (type === S_IFREG) return 'file';
  if (type === S_IFDIR) return 'folder';
  return type === S_IFLNK ? 'symlink' : 'other';
}

/** The entries of a folder, without our temporary files. Throws the system's errors. */
export function readFolderEntries(folder: string): readonly DirEntry[] {
  const found: DirEntry[] = [];
  let undecoded = false;
  for (const entry of fs.readdirSync(folder, { withFileTypes: true })) {
    if (entry.name.startsWith(TEMP_PREFIX)) continue;
    if (entry.name.includes('\uFFFD')) undecoded = true;
    found.push({ name: entry.name, kind: kindOfEntry(entry) });
  }
  return undecoded ? entriesByBytes(folder) : found;
}

function kindOfEntry(entry: fs.Dirent): FileKind {
  if (entry.isFile()) return 'file';
  if (entry.isDirectory()) return 'folder';
  return entry.isSymbolicLink() ? 'symlink' : 'other';
}

/** Lists a folder by raw bytes. Slower, but needed if a name may not be valid UTF-8. */
function entriesByBytes(folder: string): readonly DirEntry[] {
  const found = new Map<string, DirEntry>();
  const foreign: Buffer[] = [];
  for (const bytes of fs.readdirSync(folder, { encoding: 'buffer' })) {
    if (!isUtf8(bytes)) {
      foreign.push(bytes);
      continue;
    }
    const name = bytes.toString('utf8');
    const stat = fs.lstatSync(`${folder}/${name}`, { throwIfNoEntry: false });
    if (stat !== undefined && !name.startsWith(TEMP_PREFIX))
      found.set(name, { name, kind: kindOfMode(stat.mode) });
  }
  for (const bytes of foreign) {
    const name = escapedName(bytes, found);
    const path = Buffer.concat([Buffer.from(`${folder}/`), bytes]);
    const stat = fs.lstatSync(path, { throwIfNoEntry: false });
    found.set(name, { name, kind: 'other', ...(stat && { stat: toFileStat(stat) }) });
  }
  return [...found.values()];
}

/** Escapes non-ASCII bytes (`caf\xe9`). Appends backslashes until no other entry has the name. */
function escapedName(bytes: Buffer, taken: ReadonlyMap<string, DirEntry>): string {
  let name = bytes
    .toString('latin1')
    .replace(/[^\x20-\x7e]/g, (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`);
  while (taken.has(name)) name += '\\';
  return name;
}
