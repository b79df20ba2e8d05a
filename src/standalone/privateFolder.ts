/**
 * Finds folders for the unpacked program, and for the code cache of `bin/load.js`. Whoever can write
 * to such a folder, or rename a folder above it, could run code as this user. So only this user and
 * root may be able to.
 */
import * as fs from 'node:fs';
import { basename, dirname, isAbsolute, join } from 'node:path';

export interface UnpackPlace {
  /** Gets a folder of ours. */
  readonly parent: string;
  /** Other users have their folders there, too, and can take any name first. */
  readonly isShared: boolean;
  /** The user has named it for this purpose, so its owners and modes aren't checked. */
  readonly isTrusted?: boolean;
}

/** Undefined on Windows, where access lists protect the folders of a user's profile. */
const USER = process.geteuid?.();
const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;

/** The best comes first. */
export function unpackPlaces(env: NodeJS.ProcessEnv): readonly UnpackPlace[] {
  const named = env['WN_UNPACK_DIR'];
  if (named) return [{ parent: named, isShared: true, isTrusted: true }];
  const home = env['HOME'] && join(env['HOME'], '.cache');
  const temporary = USER === undefined ? [env['TEMP']] : [env['TMPDIR'], '/tmp', '/var/tmp'];
  const places = (parents: readonly (string | undefined)[], isShared: boolean): UnpackPlace[] =>
    [...new Set(parents)].flatMap((parent) =>
      parent && isAbsolute(parent) ? [{ parent, isShared }] : [],
    );
  return [
    ...places([env['XDG_CACHE_HOME'], env['LOCALAPPDATA'], home], false),
    ...places(temporary, true),
  ];
}

export function isPrivate({ uid, mode }: fs.Stats): boolean {
  return USER === undefined || (uid === USER && (mode & WRITABLE_BY_OTHERS) === 0);
}

/** False for a symbolic link. */
export function isPrivateFolder(path: string): boolean {
  const stats = fs.lstatSync(path, { throwIfNoEntry: false });
  return stats !== undefined && stats.isDirectory() && isPrivate(stats);
}

/** The real path of our folder in this place, if there is one. Throws if the place isn't safe. */
export function findPrivateFolder(place: UnpackPlace): string | undefined {
  const parent = place.isTrusted ? fs.realpathSync(place.parent) : safeRealPath(place.parent);
  const name = nameIn(place);
  if (isPrivateFolder(join(parent, name))) return join(parent, name);
  if (!place.isShared || !fs.lstatSync(join(parent, name), { throwIfNoEntry: false }))
    return undefined;
  return fs
    .readdirSync(parent)
    .filter((each) => each.startsWith(`${name}-`))
    .map((each) => join(parent, each))
    .find(isPrivateFolder);
}

/** Like `findPrivateFolder`, but makes the folder if it is missing. */
export function makePrivateFolder(place: UnpackPlace): string {
  const { parent, isShared, isTrusted } = place;
  if (!fs.existsSync(parent) && (isTrusted || !isShared)) {
    // Under sudo, HOME may be another user's. That user must not get a cache that belongs to root.
    if (!isTrusted) safeRealPath(dirname(parent));
    makeFolder(parent);
  }
  const found = findPrivateFolder(place);
  if (found !== undefined) return found;
  const folder = join(fs.realpathSync(parent), nameIn(place));
  makeFolder(folder);
  if (isPrivateFolder(folder)) return folder;
  const other = isShared ? fs.mkdtempSync(`${folder}-`) : undefined;
  if (other !== undefined && isPrivateFolder(other)) return other;
  // The file system keeps no owners or modes.
  if (other !== undefined) fs.rmdirSync(other);
  throw new Error(`other users can change its folder ${basename(folder)}`);
}

/** Does nothing if the name is taken. */
export function makeFolder(path: string): void {
  try {
    fs.mkdirSync(path, 0o700);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
}

function nameIn({ isShared }: UnpackPlace): string {
  return isShared && USER !== undefined ? `wn-${USER}` : 'wn';
}

/** Throws if another user could replace a folder of ours in `path`. */
function safeRealPath(path: string): string {
  const real = fs.realpathSync(path);
  if (USER === undefined) return real;
  // In a user namespace, root's folders show another owner.
  const owners = [USER, 0, fs.statSync('/').uid];
  for (let folder = real; ; folder = dirname(folder)) {
    const { uid, mode } = fs.lstatSync(folder);
    const isOpen = (mode & WRITABLE_BY_OTHERS) !== 0 && (mode & STICKY) === 0;
    if (isOpen || !owners.includes(uid)) throw new Error(`other users can change ${folder}`);
    if (folder === dirname(folder)) return real;
  }
}
