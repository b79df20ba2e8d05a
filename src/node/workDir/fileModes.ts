/** Decides what the permissions of a file in the working directory mean for a commit. */
import { constants, lstatSync, type Stats } from 'node:fs';
import type { Ownership, Restriction } from '../../core/modePorts.js';
import type { FileStat, Path } from '../../core/ports.js';
import { excludesGroup, readAccessLists, shutsAccountOut } from './accessLists.js';
import { hasGroupOfNewFile, unusualOwnershipTest } from './ownership.js';

const { S_IRGRP, S_IROTH, S_IRUSR, S_IRWXO } = constants;

export interface ModeOptions {
  /** Returns a file's recorded executable bit. Used on disks without permissions, such as FAT. */
  readonly wasExecutable?: (path: Path) => boolean;
  /** False if `stat` is to leave `isPrivate` undefined. */
  readonly readsPrivacy?: () => boolean;
  /** False in a copy that can't commit, where a mode such as 640 is the server's own and no change. */
  readonly commitsFiles?: () => boolean;
  /** What a path last had, if that was unusual. A new file, folder or link there gets it again. */
  readonly formerOwnership?: (kind: FileStat['kind'], path: Path) => Ownership | undefined;
  /** Applies to new files and folders. Default: the process's. */
  readonly umask?: number | undefined;
  /** The umask under which people work in this folder. It explains a mode, as `umask` does. */
  readonly copyUmask?: () => number | undefined;
}

/** `keepsModes` says whether the disk stores permissions. */
export function modeReader(
  root: string,
  options: ModeOptions,
  keepsModes: () => boolean,
): (found: FileStat, path: Path, stat: Stats) => FileStat {
  let ownershipOf: ReturnType<typeof unusualOwnershipTest> | undefined;
  return (found, path, stat) => {
    const meant = withMeaningOfMode(found, { root, path, stat }, options, keepsModes);
    if (options.formerOwnership === undefined) return meant;
    const ownership = (ownershipOf ??= unusualOwnershipTest(root, options.umask))(stat);
    return ownership === undefined || !keepsModes() ? meant : { ...meant, ownership };
  };
}

interface FoundPath {
  readonly root: string;
  readonly path: Path;
  readonly stat: Stats;
}

function withMeaningOfMode(
  found: FileStat,
  at: FoundPath,
  options: ModeOptions,
  keepsModes: () => boolean,
): FileStat {
  const { wasExecutable, readsPrivacy } = options;
  if (wasExecutable !== undefined && !keepsModes()) {
    const executable = found.kind === 'file' ? wasExecutable(at.path) : found.executable;
    return { ...found, executable, isPrivate: undefined };
  }
  const isClosed =
    found.isPrivate === undefined &&
    (found.kind === 'file' || found.kind === 'folder') &&
    (at.stat.mode & (S_IRUSR | S_IROTH)) === S_IRUSR;
  const meant = isClosed ? withClosedMode(found, at, options) : found;
  return readsPrivacy?.() === false ? { ...meant, isPrivate: undefined } : meant;
}

function withClosedMode(found: FileStat, at: FoundPath, options: ModeOptions): FileStat {
  const { mode, gid } = at.stat;
  const isChosen = !isExplainedByUmask(at, options);
  const closed = {
    isOwn: (mode & S_IRWXO) === 0 && (isChosen || gid !== process.getegid?.()),
    isFromEarlierVersion:
      isChosen && options.formerOwnership?.(found.kind, at.path)?.isFromEarlierVersion === true,
  };
  const isPrivate = isChosen && options.commitsFiles?.() !== false;
  return { ...found, isPrivate: isPrivate || undefined, closed };
}

/**
 * Under a umask such as 027, every new file is closed. If those were private, a web server on another
 * machine could read none of them. Only the right to read counts, so that `chmod g+w` changes nothing.
 */
function isExplainedByUmask({ root, path, stat }: FoundPath, options: ModeOptions): boolean {
  return (
    (stat.mode & S_IRGRP) !== 0 &&
    (letsOnlyGroupRead(options.copyUmask?.()) ||
      letsOnlyGroupRead(options.umask ?? process.umask())) &&
    !excludesGroup(readAccessLists(`${root}/${path}`))
  );
}

/** See `WorkDir.restrictionOf`. */
export function readRestriction(
  absolute: string,
  { kind, isPrivate, closed }: FileStat,
  { readsPrivacy, commitsFiles }: ModeOptions,
): Restriction | null {
  if (isPrivate === true || (kind !== 'file' && kind !== 'folder')) return null;
  if (readsPrivacy?.() === false || commitsFiles?.() === false) return null;
  if (shutsAccountOut(readAccessLists(absolute))) return 'access list';
  // Fedora gives `/etc/shadow` mode 000, since root can read it anyway.
  if (isPrivate === undefined && (lstatSync(absolute).mode & (S_IRUSR | S_IROTH)) === 0)
    return 'locked';
  if (closed === undefined) return null;
  return hasGroupOfNewFile(absolute) ? 'umask' : 'group';
}

export function letsOnlyGroupRead(umask: number | undefined): boolean {
  return umask !== undefined && (umask & (S_IRGRP | S_IROTH)) === S_IROTH;
}
