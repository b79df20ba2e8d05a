/**
 * Checks names and paths: which names a worknode may have, and when two names are the same on a
 * file system. A refused name is dangerous on some machine that shares the workspace, perhaps not
 * on this one. This module never reads the disk; the command line escapes names for terminals.
 */
import { type Advice, adviceText } from '../../core/errors.js';
import { memoize } from '../../core/collections.js';
import { LINK_TARGET_BYTES_MAX, NAME_BYTES_MAX, TREE_DEPTH_MAX } from '../../core/limits.js';
import type { UserText } from '../../core/phrase.js';

// eslint-disable-next-line no-control-regex -- control characters are what it looks for
const CONTROL = /[\u0000-\u001f\u007f-\u009f\u2028\u2029]/;
/** Embeddings, overrides and isolates (UAX #9) make a name read as another one. */
const BIDI = /[\u202a-\u202e\u2066-\u2069]/;
const LONE_SURROGATE = /[\ud800-\udfff]/u;
/** Windows opens a device for these whatever the extension; also with superscript digits. */
const WINDOWS_DEVICE = /^(?:con|prn|aux|nul|conin\$|conout\$|(?:com|lpt)[0-9\u00b9\u00b2\u00b3])$/i;
const NOT_ON_WINDOWS = /[:?*"<>|]/;
/** Names that stand for Git's and our own data, `git~1` being their short form on NTFS. */
const OWN_NAME = /^(?:\.git|\.wn|git~[0-9]+|wn~[0-9]+)$/;
// eslint-disable-next-line no-control-regex -- the range is all of ASCII
const MAYBE_OWN_NAME = /^[.gGwW]|[^\u0000-\u007f]/;
// eslint-disable-next-line no-control-regex -- the range is all of ASCII
const ASCII = /^[\u0000-\u007f]*$/;

/**
 * Whether the last name of the path is one that Windows can't write, unlike that of the `former` path.
 * Such a file syncs, and a device that can't write it lists it.
 */
export function hasNewWindowsName(path: string, former = ''): boolean {
  return NOT_ON_WINDOWS.test(baseName(path)) && !NOT_ON_WINDOWS.test(baseName(former));
}

/** Why no worknode may have this name, to complete "the name …"; null if one may. */
export function whyUnsafeName(name: string): string | null {
  if (name === '') return 'is empty';
  if (name === '.' || name === '..') return `is '${name}'`;
  if (name.includes('/') || name.includes('\\')) return 'holds a slash or backslash';
  if (CONTROL.test(name)) return 'holds a control character';
  if (BIDI.test(name)) return 'holds a character that reverses text';
  if (LONE_SURROGATE.test(name)) return 'is not valid Unicode';
  if (Buffer.byteLength(name) > NAME_BYTES_MAX) return `is over ${NAME_BYTES_MAX} bytes`;
  if (name.endsWith('.') || name.endsWith(' ')) return 'ends in a dot or space';
  if (isGitOrWnName(name)) return 'is reserved for Git or wn';
  const stem = name.split('.', 1)[0] ?? '';
  if (WINDOWS_DEVICE.test(stem.trimEnd())) return 'is a device on Windows';
  return null;
}

/**
 * Whether some file system takes this name for `.git` or `.wn`. File systems may ignore case,
 * trailing dots and spaces, full width and other compatibility forms. HFS+ also ignores some code
 * points, and NTFS has streams (`.git::$INDEX_ALLOCATION`).
 */
export function isGitOrWnName(name: string): boolean {
  if (!MAYBE_OWN_NAME.test(name)) return false;
  let folded = name;
  if (!ASCII.test(name)) {
    // Not a module constant: V8 loads Unicode tables for this pattern, which would slow every
    // start.
    const ignorable = /\p{Default_Ignorable_Code_Point}/gu;
    folded = name.replace(ignorable, '').normalize('NFKC').replace(ignorable, '').toUpperCase();
  }
  const stream = folded.indexOf(':');
  if (stream >= 0) folded = folded.slice(0, stream);
  return OWN_NAME.test(withoutTrailing(folded).toLowerCase());
}

/** Windows ignores dots and spaces at the end. This is a loop, so that it stays linear. */
function withoutTrailing(name: string): string {
  let end = name.length;
  while (end > 0 && (name[end - 1] === '.' || name[end - 1] === ' ')) end--;
  return name.slice(0, end);
}

/** A `~`, ten characters of an id (more if those are taken), and the extension. */
const SUFFIX = /~([0-9a-hjkmnp-tv-z]{10,26})(?:~[0-9]+)?(\.[A-Za-z0-9_-]{1,16})?$/;

/**
 * Splits the name under which a worknode shows if a sibling has the same name (`crdt/names.ts`
 * makes it). Null if there is no suffix. A user may have chosen such a name, so the caller checks
 * that a worknode with this id is there.
 */
export function parseSuffixedName(shown: string): { name: string; idPrefix: string } | null {
  const match = SUFFIX.exec(shown);
  if (match === null || match.index === 0) return null;
  return { name: shown.slice(0, match.index) + (match[2] ?? ''), idPrefix: match[1] ?? '' };
}

/** A file system's treatment of names (`WorkDir.traits`). */
export interface FileSystemNameTraits {
  readonly caseInsensitive: boolean;
  readonly normalises: boolean;
}

/** Whether two different names can be the same on this file system. */
export function mayFoldNames({ caseInsensitive, normalises }: FileSystemNameTraits): boolean {
  return caseInsensitive || normalises;
}

/**
 * A key that is equal for names which this file system may treat as the same. In doubt it is equal
 * (`ß` and `SS`): a needless `~` suffix is better than an overwritten file.
 */
export function nameCollisionKey(name: string, traits: FileSystemNameTraits): string {
  const normal = traits.normalises ? name.normalize('NFC') : name;
  if (!traits.caseInsensitive) return normal;
  const folded = normal.toUpperCase().toLowerCase();
  return traits.normalises ? folded.normalize('NFC') : folded;
}

/** `name` in the folder `parent`; '' is the root. */
export function joinPath(parent: string, name: string): string {
  return parent === '' ? name : `${parent}/${name}`;
}

export function splitPath(path: string): readonly string[] {
  return path === '' ? [] : path.split('/');
}

/** The folder of `path`; '' if that is the root. */
export function parentPath(path: string): string {
  const slash = path.lastIndexOf('/');
  return slash < 0 ? '' : path.slice(0, slash);
}

/** Whether `path` lies below one of the folders. */
export function isBelowAnyFolder(path: string, folders: ReadonlySet<string>): boolean {
  const parent = parentPath(path);
  return parent !== '' && isAtOrBelow(parent, folders);
}

/** All folders above the paths, without the top. A folder comes after those below it. */
export function foldersAboveAny(paths: Iterable<string>): ReadonlySet<string> {
  const folders = new Set<string>();
  for (const path of paths)
    for (let up = parentPath(path); up !== '' && !folders.has(up); up = parentPath(up))
      folders.add(up);
  return new Set([...folders].sort().reverse());
}

export function isAtOrBelow(path: string, places: ReadonlySet<string>): boolean {
  return places.has(path) || isBelowAnyFolder(path, places);
}

export function byPath(a: { readonly path: string }, b: { readonly path: string }): number {
  return a.path < b.path ? -1 : 1;
}

/**
 * Whether a symlink at `path` with this target stays inside the tree, whichever other such links are
 * there. The target needn't exist.
 */
export function linkStaysInWorkspace(path: string, target: string): boolean {
  return !goesUpAfterName(target) && linkDestination(path, target) !== null;
}

/** Any name may be a link, or become one. The system then takes `..` from where that link leads. */
export function goesUpAfterName(target: string): boolean {
  const parts = target.split(/[/\\]/).filter((part) => part !== '' && part !== '.');
  return parts.some((part, at) => part === '..' && at > 0 && parts[at - 1] !== '..');
}

/** The path that a symlink's target spells, if no name in it is a link. Null if that is outside the tree. */
export function linkDestination(path: string, target: string): string | null {
  if (/^(?:[/\\]|[A-Za-z]:)/.test(target)) return null;
  const at = [...splitPath(parentPath(path))];
  for (const part of target.split(/[/\\]/)) {
    if (part === '' || part === '.') continue;
    if (part !== '..') at.push(part);
    else if (at.pop() === undefined) return null;
  }
  return at.some(isGitOrWnName) ? null : at.join('/');
}

/** Why `linkStaysInWorkspace` fails, as words that follow "it is". Null if the link stays inside. */
export function whyOutsideLink(path: string, target: string): string | null {
  if (linkStaysInWorkspace(path, target)) return null;
  return linkDestination(path, target) === null
    ? 'a link to something outside the workspace'
    : 'a link with .. after a name in its target, which can lead outside the workspace';
}

/** Why no file system can make a link with this target; null if one can. */
export function whyBadLinkTarget(target: string): string | null {
  if (target === '') return 'it is a link without a target';
  if (target.includes('\0')) return 'it is a link with a NUL character in its target';
  const isLong = Buffer.byteLength(target) > LINK_TARGET_BYTES_MAX;
  return isLong ? 'it is a link whose target is too long' : null;
}

export function baseName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/** Why no worknode may be at this path, because of its depth or a name; null if one may. */
export function whyUnsafePath(path: string): string | null {
  const slash = path.lastIndexOf('/');
  if (slash <= 0) return whyAnyNameUnsafe(path);
  // With a harmless name in place of the last, all files of a folder share one check.
  return whyFolderUnsafe(`${path.slice(0, slash)}/a`) ?? whyUnsafeName(path.slice(slash + 1));
}

const whyFolderUnsafe = memoize(256, whyAnyNameUnsafe);

function whyAnyNameUnsafe(path: string): string | null {
  const parts = splitPath(path);
  if (parts.length > TREE_DEPTH_MAX) return `lies over ${TREE_DEPTH_MAX} folders deep`;
  return parts.map(whyUnsafeName).find((why) => why !== null) ?? null;
}

const SHORT_FILTER_MAX = 16;
/** With thousands of paths, comparing each file with each path would take minutes. */
const LONG_FILTERS = new WeakMap<readonly string[], ReadonlySet<string>>();

/** `under` must not change between calls. */
export function matchesPathFilter(path: string, under: readonly string[] | undefined): boolean {
  if (under === undefined) return true;
  if (under.length > SHORT_FILTER_MAX) {
    const tops = LONG_FILTERS.getOrInsertComputed(under, () => new Set(under));
    return tops.has('') || isAtOrBelow(path, tops);
  }
  return under.some((top) => top === '' || path === top || path.startsWith(`${top}/`));
}

/** Like `matchesPathFilter`, but also true for a folder above one of the paths. */
export function overlapsPathFilter(path: string, under: readonly string[] | undefined): boolean {
  return matchesPathFilter(path, under) || under!.some((each) => matchesPathFilter(each, [path]));
}

export function skippedPath(path: string, reason: Advice | UserText): SkippedPath {
  if (typeof reason === 'string' || !('message' in reason)) return { path, why: reason };
  return { path, why: adviceText(reason), ...(reason.repair && { repair: reason.repair }) };
}

/** A path with a reason in words. `holds.ts` has the kinds that commits and updates report. */
export interface SkippedPath {
  readonly path: string;
  readonly why: UserText;
  /** The end of `why` that says what to do, if it has one. */
  readonly repair?: UserText;
}
