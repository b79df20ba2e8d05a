/**
 * Finds the differences between the working directory and its recorded entries. Reads only files
 * whose stamp has changed. `findMoves.ts` and `record.ts` interpret the differences.
 *
 * With a `ScanMemory`, it visits only the paths that may have changed since the last scan.
 */
import { hashHex } from '../../core/model/crypto.js';
import { INNER_REPOSITORY, REPOSITORY_NAMES, TO_LEAVE_OUT } from '../../core/innerRepository.js';
import { orNull, pathFaultOrThrow } from '../../core/errors.js';
import { databasePathOf, mayBeDatabaseSize } from '../../core/sqliteFiles.js';
import { utf8 } from '../../core/bytes.js';
import type { NodeType } from '../../core/model/op.js';
import { TEXT_BYTES_MAX, WORKDIR_FILE_BYTES_MAX } from '../../core/limits.js';
import type { DirEntry, FileStat, OuterIgnoreFile, WorkDir } from '../../core/ports.js';
import type { BlobOutline } from '../../repo/blobs/api.js';
import { statSignatureOf, type TreeEntry } from '../snapshot/entry.js';
import { isPrivacyChanged, privacyAfterScan } from '../snapshot/privacy.js';
import { heldDisks, withoutHeldDisks } from './heldDisks.js';
import { IgnoreRules } from './ignore.js';
import type { ListedFolder } from './listedFolders.js';
import {
  whyUnsafeName,
  baseName,
  isGitOrWnName,
  joinPath,
  splitPath,
  matchesPathFilter,
} from '../paths/names.js';
import { ICLOUD_ADVICE, nameBehindPlaceholder } from './placeholders.js';
import { isLookalike, isSideFile, isVimProbe } from './temporaryNames.js';
import type { TreeState } from '../snapshot/state.js';
import { hashOfFile } from '../text/fileBytes.js';
import { newBytesBudget, LazilyHashedFile } from './lazilyHashedFile.js';
import { acceptable, refuse, refusesOutsideLink } from './refuse.js';
import { RememberingScan } from './rememberingScan.js';
import { carriedHashFinder } from './renamedFolders.js';
import type { RestrictedTest } from './restricted.js';
import { IGNORE_FILES, RulesSeen } from './ruleFiles.js';
import type { ScanMemory } from './scanMemory.js';
import { vanished } from './vanished.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

/** Something on disk that is new, or differs from its entry. */
export interface ScannedItem {
  readonly path: string;
  readonly type: NodeType;
  readonly stat: FileStat;
  /** Tagged hash of the content; '' for folders. */
  readonly hash: string;
  /** Set if `hash` reads the file at its first use. Saves that reading, unless it has happened. */
  assumeHash?(hash: string): void;
  /** The chunks of a large file, if the scan has cut it. */
  readonly outline?: BlobOutline | undefined;
  /** True for a small file that the commit is to read and check (`readNewFile`). */
  readonly isLeftToCommit?: boolean;
  /** The bytes with that hash, if the search for moves has read them and had room for them. */
  readonly bytes?: Uint8Array | undefined;
  /** For an added item: true if another file or folder had its path (`findMoves.ts`). */
  readonly isAtKnownPath?: boolean;
  /** For a modified item: whether its private bit changes. */
  readonly hasNewPrivacy?: boolean;
}

/** Ignore patterns of a folder that are skipped: there are too many, or they take too long. */
export interface SkippedIgnorePatterns {
  readonly folder: string;
  readonly first: string;
  readonly count: number;
}

export interface ScanResult {
  readonly added: readonly ScannedItem[];
  readonly modified: readonly ScannedItem[];
  /** Entries whose path holds nothing now, or something of another kind. */
  readonly vanished: readonly TreeEntry[];
  /** Entries with the same content but another stamp, which is worth recording. */
  readonly restamped: readonly TreeEntry[];
  readonly refused: readonly HeldPath[];
  /** The ignored paths in the folders that were listed. */
  readonly ignored: readonly string[];
  /** The part of `ignored` that only has a name like a temporary file's. Complete in every scan. */
  readonly lookalikes: readonly string[];
  readonly skippedPatterns: readonly SkippedIgnorePatterns[];
  /** Folders that need no listing any more once their new names are tracked. */
  readonly listed: readonly ListedFolder[];
  readonly rules: RulesSeen;
  readonly outerRules: readonly OuterIgnoreFile[];
}

export interface ScanOptions {
  /** Only these paths and what is below them; all if left out. */
  readonly under?: readonly string[];
  /** The wall clock's milliseconds. */
  readonly nowMs: number;
  readonly progress?: (files: number) => void;
  /** For a commit, which reads the new files anyway. See `isLeftToCommit`. */
  readonly leavesNewUnread?: boolean;
  /** For a commit: hashes a large tracked file and cuts it, in one reading. Undefined if it doesn't. */
  readonly outline?: (known: TreeEntry, stat: FileStat) => BlobOutline | undefined;
  /** Selects new paths that count as ignored without a rule. */
  readonly isKept?: (path: string) => boolean;
  /** Whether a commit has deleted an entry's worknode. */
  readonly isDeleted?: (entry: TreeEntry) => boolean;
  /** Paths whose mode counts even if it is this copy's own. */
  readonly forced?: ReadonlySet<string>;
  /** Is asked about the `forced` paths. */
  readonly isRestricted?: RestrictedTest;
  /** Must have got the notifications of all changes so far. Not used with `under`. */
  readonly memory?: ScanMemory | undefined;
}

/** For more paths than this, a listing of their folders is faster than a look at each. */
const LOOKED_UP_PATHS_MAX = 64;

export type TrackedPaths = Pick<TreeState, 'entries' | 'leftovers'>;

export type Walk = ReturnType<typeof begin>;

function begin(dir: WorkDir, state: TrackedPaths, options: ScanOptions) {
  const { entries } = state;
  const { under, memory, nowMs } = options;
  const remembers = under === undefined && memory?.prepare(dir, entries) === true;
  const guide = remembers ? new RememberingScan(memory, dir, entries, nowMs) : null;
  // Looking ahead helps only with many files, and the size of a part of the tree is unknown.
  const isFull = under === undefined && guide?.isPartial !== true;
  return {
    dir,
    state,
    options,
    guide,
    /** By entry number: 1 if the entry must not be reported as vanished. */
    seen: guide?.knownPresent() ?? new Uint8Array(entries.bound),
    ahead: isFull ? dir.lookAhead(entries.shared(), { reportsUnwatched: remembers }) : null,
    added: [] as ScannedItem[],
    modified: [] as ScannedItem[],
    restamped: [] as TreeEntry[],
    refused: [] as HeldPath[],
    ignored: [] as string[],
    lookalikes: [] as string[],
    skippedPatterns: new Map<string, SkippedIgnorePatterns>(),
    listed: [] as ListedFolder[],
    rules: new RulesSeen(dir),
    outerRules: dir.outerRules(),
    held: heldDisks(dir),
    /** Names of untracked files that are only in iCloud. They may be tracked ones that moved. */
    inICloud: new Set<string>(),
    files: 0,
    budget: newBytesBudget(),
    carriedHashOf: carriedHashFinder(dir, entries),
  };
}

/** Throws only if the root itself can't be read. */
export function scan(dir: WorkDir, state: TrackedPaths, options: ScanOptions): ScanResult {
  const walk = begin(dir, state, options);
  try {
    enter(walk, '', ignoreRules(walk), 0);
  } finally {
    walk.ahead?.stop();
  }
  const { added, modified, restamped, refused, ignored, listed, rules, outerRules } = walk;
  const skippedPatterns = [...walk.skippedPatterns.values()];
  const found: ScanResult = {
    added,
    modified,
    vanished: vanished(walk),
    restamped,
    refused,
    ignored,
    lookalikes: walk.lookalikes,
    skippedPatterns,
    listed,
    rules,
    outerRules,
  };
  const whole = walk.guide ? walk.guide.finish(found, state.entries.unmarked(walk.seen)) : found;
  if (whole === null) return scan(dir, state, options);
  return withoutHeldDisks(dir, walk.held, whole, options.under);
}

function ignoreRules({ dir, skippedPatterns, outerRules }: Walk): IgnoreRules {
  const onSkipped = (folder: string, pattern: string): void => {
    const { first, count } = skippedPatterns.get(folder) ?? { first: pattern, count: 0 };
    skippedPatterns.set(folder, { folder, first, count: count + 1 });
  };
  return IgnoreRules.root({ caseInsensitive: dir.rulesIgnoreCase(), onSkipped }, outerRules);
}

/** Whether `under` has a path in this folder, so that the scan must go through it. */
function leadsTo(path: string, under: readonly string[] | undefined): boolean {
  return under?.some((top) => top.startsWith(`${path}/`)) ?? false;
}

/** Returns the state of an untracked folder. A folder with a repository of its own is left out. */
function enter(walk: Walk, folder: string, above: IgnoreRules, depth: number): NameState {
  walk.guide?.enter(folder);
  try {
    return listFolder(walk, folder, above, depth);
  } catch (error) {
    if (folder === '') throw error;
    pathFaultOrThrow(error);
    refuse(walk, 'unreadable', folder, 'can’t be read');
    keepKnown(walk, folder);
    return 'new';
  }
}

function listFolder(walk: Walk, folder: string, above: IgnoreRules, depth: number): NameState {
  // Taken before the listing, so that a later change gives the folder a newer time.
  const stat = walk.options.under === undefined ? walk.dir.stat(folder) : null;
  if (folder !== '' && matchesPathFilter(folder, walk.options.under))
    visitFolderMode(walk, folder, stat ?? walk.dir.stat(folder));
  if (stat !== null && checkTrackedOnly(walk, folder, stat, above, depth)) return 'new';
  const entries = namedEntries(walk, folder) ?? (walk.guide ?? walk.dir).list(folder);
  if (entries === null) return 'new';
  const dotted = entries.filter(({ name }) => name.startsWith('.'));
  const holds = (name: string): boolean => dotted.some((entry) => entry.name === name);
  if (folder !== '' && REPOSITORY_NAMES.some(holds)) {
    if (!isSeparateWorkspace(walk, folder))
      walk.refused.push(heldPath('inner_repository', folder, INNER_REPOSITORY));
    keepKnown(walk, folder);
    return 'open';
  }
  const rules = rulesIn(walk, folder, above, holds);
  const place = { folder, rules, depth, taken: new Map<string, string>() };
  const met = entries.map((entry) => visitName(walk, place, entry));
  if (stat !== null) walk.guide?.noteListed(folder, stat, rules.digest, entries, met);
  if (stat !== null && !met.includes('open') && !met.includes('idle')) {
    const stamp = statSignatureOf(stat, walk.options.nowMs);
    const added = met.filter((each) => each === 'new').length;
    if (stamp.mtimeMs >= 0) walk.listed.push({ path: folder, stamp, rules: rules.digest, added });
  }
  const isIdle = met.length > 0 && met.every((each) => each === 'ignored' || each === 'idle');
  return isIdle ? 'idle' : 'new';
}

/**
 * A workspace inside this one is there on purpose, and has its own remotes. So it is left out without
 * a message, unless the user names it or a path in it, or its files have synced with this one until now.
 */
function isSeparateWorkspace({ dir, state: { entries }, options }: Walk, folder: string): boolean {
  if (options.under?.some((path) => path !== '' && matchesPathFilter(path, [folder]))) return false;
  const hasTracked = entries.has(folder) && [...entries.within(folder)].length > 0;
  return !hasTracked && orNull(() => dir.stat(`${folder}/.wn/format`)) !== null;
}

/**
 * Replaces the listing of a folder through which `under` only leads, so that one file costs the same
 * in a folder of any size. Null if only a listing tells the names' spelling, or whether they count.
 */
function namedEntries(
  { dir, held, options: { under } }: Walk,
  folder: string,
): readonly DirEntry[] | null {
  if (under === undefined || under.length > LOOKED_UP_PATHS_MAX || held.size > 0) return null;
  if (dir.traits.caseInsensitive || dir.traits.normalises) return null;
  if (matchesPathFilter(folder, under) || dir.stat(folder)?.kind !== 'folder') return null;
  const prefix = folder === '' ? '' : `${folder}/`;
  const names = under.flatMap((path) =>
    path.startsWith(prefix) ? splitPath(path.slice(prefix.length)).slice(0, 1) : [],
  );
  if (names.some((name) => name.startsWith('.wn') || whyUnsafeName(name) !== null)) return null;
  const marks = folder === '' ? IGNORE_FILES : [...REPOSITORY_NAMES, ...IGNORE_FILES];
  return [...new Set([...names, ...marks])].flatMap((name) => {
    const stat = dir.stat(joinPath(folder, name));
    return stat === null ? [] : [{ name, kind: stat.kind }];
  });
}

function rulesIn(
  walk: Walk,
  folder: string,
  above: IgnoreRules,
  holds: (name: string) => boolean,
): IgnoreRules {
  walk.skippedPatterns.delete(folder); // a second visit reports it again
  return walk.rules.enter(folder, above, holds);
}

/** Checks only tracked names if there can't be others; false if the folder must be listed. */
function checkTrackedOnly(
  walk: Walk,
  folder: string,
  stat: FileStat,
  above: IgnoreRules,
  depth: number,
): boolean {
  const { entries } = walk.state;
  const at = entries.find(folder);
  if (at < 0 || entries.hashAt(at) === '' || !entries.isUntouched(at, stat)) return false;
  const rules = rulesIn(walk, folder, above, (name) => entries.has(joinPath(folder, name)));
  if (entries.hashAt(at) !== rules.digest) return false;
  const numbers =
    walk.guide?.trackedIn(folder) ??
    entries.within(folder, (from, end) => skipUntouched(walk, from, end));
  for (const known of numbers) {
    if (entries.typeAt(known) === 'folder') {
      markSeen(walk, known);
      enter(walk, entries.pathAt(known), rules, depth + 1);
    } else {
      visitFile(walk, entries.pathAt(known), known);
    }
  }
  walk.guide?.noteUnlisted(folder, stat, rules.digest);
  return true;
}

interface FolderScan {
  readonly folder: string;
  readonly rules: IgnoreRules;
  readonly depth: number;
  /** Folded names of new items. */
  readonly taken: Map<string, string>;
}

/**
 * What a scan found for a name. `open`: neither tracked nor permanently ignored, so the next scan
 * must check it again. `idle`: a folder with only ignored content, such as the remains of a moved
 * folder, an ignored ignore file, a lookalike, or a kept path. It isn't new, but is checked again, too.
 */
export type NameState = 'tracked' | 'ignored' | 'new' | 'open' | 'idle';

function visitName(
  walk: Walk,
  { folder, rules, depth, taken }: FolderScan,
  { name, kind }: DirEntry,
): NameState {
  const known = walk.state.entries.findIn(folder, name);
  if (kind !== 'folder' && known >= 0 && skipUntouched(walk, known, known + 1) > known)
    return 'tracked';
  const path = joinPath(folder, name);
  const inside = matchesPathFilter(path, walk.options.under);
  if (walk.held.has(path) || (!inside && !leadsTo(path, walk.options.under))) return 'open';
  // Temporary files of programs aren't new files, unless the user names them.
  const isNamed = known < 0 && walk.options.under?.includes(path) === true;
  if (known < 0) {
    if (rules.ignores(path, kind === 'folder', isNamed))
      return visitIgnored(walk, path, { name, kind }, inside, rules);
    if (walk.options.isKept?.(path) === true) return (walk.ignored.push(path), 'idle');
    const original = kind === 'file' ? nameBehindPlaceholder(name) : null;
    if (original !== null) return visitPlaceholder(walk, joinPath(folder, original), rules);
    if (!isNamed && isVimProbe(walk.dir, path, name)) return 'open';
    if (!acceptable(walk, path, name, depth, taken)) return 'open';
  }
  if (kind === 'folder') {
    if (inside) visitFolder(walk, path, known);
    const before = walk.added.length;
    const met = enter(walk, path, rules, depth + 1);
    if (met !== 'new' && known < 0) {
      if (walk.added.at(-1)?.path === path) walk.added.pop();
      return met;
    }
    // New items below need this folder, too.
    if (!inside && walk.added.length > before) visitFolder(walk, path, known);
  } else if (inside) {
    visitFile(walk, path, known);
  } else if (kind === 'symlink' && known >= 0) {
    keepKnown(walk, path);
    walk.refused.push(
      heldPath('behind_link', path, 'is a link, and wn commits nothing behind a link'),
    );
  }
  return known < 0 ? 'new' : 'tracked';
}

function visitIgnored(
  walk: Walk,
  path: string,
  { name, kind }: DirEntry,
  inside: boolean,
  rules: IgnoreRules,
): NameState {
  if (isOddSpelling(name)) {
    if (inside) refuse(walk, 'bad_name', path, 'is reserved for Git or wn');
    return 'open';
  }
  walk.ignored.push(path);
  if (isLookalike(name, kind === 'folder') && !rules.ignores(path, kind === 'folder', true))
    return (walk.lookalikes.push(path), 'idle');
  // The rules of an ignored ignore file can change. A folder with nothing else, such as a cache
  // that ignores itself, isn't new.
  return IGNORE_FILES.includes(name) ? 'idle' : 'ignored';
}

/** `path` is the file that a placeholder of iCloud stands for. */
function visitPlaceholder(walk: Walk, path: string, rules: IgnoreRules): NameState {
  const isMissed =
    !walk.state.entries.has(path) && !rules.ignores(path, false) && walk.dir.stat(path) === null;
  if (isMissed) {
    walk.inICloud.add(baseName(path));
    refuse(walk, 'in_cloud', path, ICLOUD_ADVICE);
  }
  return 'open';
}

/**
 * Marks the entries below a folder as seen if the scan can't enter it, so that the commit doesn't
 * delete them.
 */
function keepKnown({ state: { entries }, seen }: Walk, folder: string): void {
  entries.markAtOrBelow(seen, new Set([folder]), 1);
}

/** Another spelling of `.git` or `.wn`. Those two themselves are left out silently. */
function isOddSpelling(name: string): boolean {
  return name !== '.git' && name !== '.wn' && isGitOrWnName(name);
}

/** `known` is the number of the path's entry, or below 0. */
function visitFolder(walk: Walk, path: string, known: number): void {
  if (known >= 0 && walk.state.entries.typeAt(known) === 'folder') {
    markSeen(walk, known);
    return;
  }
  const stat = walk.dir.stat(path);
  if (stat !== null) walk.added.push({ path, type: 'folder', stat, hash: '' });
}

function visitFolderMode(walk: Walk, path: string, stat: FileStat | null): void {
  const known = walk.state.entries.get(path);
  if (known?.type !== 'folder' || stat?.kind !== 'folder') return;
  const privacy = privacyAfterScan(known.privacy, stat);
  if (hasNewPrivacy(walk, known, stat))
    walk.modified.push({ path, type: 'folder', stat, hash: '', hasNewPrivacy: true });
  else if (
    privacy.hasOwnMode !== known.privacy?.hasOwnMode ||
    privacy.wasClosed !== known.privacy.wasClosed
  )
    walk.restamped.push({ ...known, hash: '', privacy });
}

function hasNewPrivacy({ options }: Walk, { path, privacy }: TreeEntry, stat: FileStat): boolean {
  const isForced = options.forced?.has(path) === true;
  const isRestricted = isForced && options.isRestricted?.(path, stat) === true;
  return isPrivacyChanged(privacy, isRestricted ? { isPrivate: true } : stat, isForced);
}

function visitFile(walk: Walk, path: string, known: number): void {
  if (walk.held.has(path)) return;
  if (isSideFile(walk.dir, path)) return visitSideFile(walk, path, known);
  const stat = walk.dir.stat(path);
  if (stat === null) {
    // A tracked file has vanished, maybe long ago if its deletion couldn't be committed.
    if (known < 0) refuse(walk, 'changing', path, 'went away while it was looked at');
    return;
  }
  if (stat.kind === 'other') {
    markSeen(walk, known);
    const message = 'is neither a file, a folder nor a link';
    refuse(walk, 'special_file', path, { message, repair: TO_LEAVE_OUT });
    return;
  }
  countFiles(walk, 1);
  walk.guide?.noteFile(path, known, stat);
  const isUntouched = known >= 0 && walk.state.entries.isUntouched(known, stat);
  if (isUntouched && walk.options.forced?.has(path) !== true) markSeen(walk, known);
  else visitTouched(walk, path, known, stat);
}

function visitSideFile(walk: Walk, path: string, known: number): void {
  markSeen(walk, known);
  walk.guide?.visitAgain(path);
  if (walk.options.under?.includes(path) === true)
    refuse(walk, 'side_file', path, {
      message: 'is a side file of SQLite, which never syncs',
      repair: 'commit its database instead',
    });
  // New rows leave the database's own file untouched at first.
  const database = databasePathOf(path) ?? '';
  if (walk.state.entries.has(database)) refusesInconsistent(walk, database);
}

function refusesInconsistent(walk: Walk, path: string): boolean {
  const why = orNull(() => walk.dir.whyInconsistent(path));
  if (why !== null && !walk.refused.some((each) => each.path === path))
    refuse(walk, 'database_in_use', path, why);
  return why !== null;
}

/**
 * Marks files as seen while the look-ahead finds them untouched, and returns the next number. Any
 * other file gets a new `stat` right before it is read.
 */
function skipUntouched(walk: Walk, from: number, end: number): number {
  const next = walk.ahead?.nextTouched(from, end) ?? from;
  if (next === from) return next;
  walk.seen.fill(1, from, next);
  countFiles(walk, next - from);
  return next;
}

function countFiles(walk: Walk, count: number): void {
  walk.files += count;
  walk.options.progress?.(walk.files);
}

function visitTouched(walk: Walk, path: string, at: number, stat: FileStat): void {
  const type: NodeType = stat.kind === 'symlink' ? 'symlink' : 'file';
  const known = at < 0 ? undefined : walk.state.entries.at(at);
  if (known?.type === type) markSeen(walk, at);
  if (mayBeDatabaseSize(stat.size) && refusesInconsistent(walk, path)) return;
  const carried = walk.carriedHashOf(path, stat);
  if (known === undefined && carried === null && mayStayUnread(walk, path, stat)) {
    walk.added.push(new LazilyHashedFile(walk.dir, path, stat, walk.budget));
    return;
  }
  const isLarge = known?.type === 'file' && stat.size > TEXT_BYTES_MAX;
  const outline = isLarge ? walk.options.outline?.(known, stat) : undefined;
  const hash = carried ?? outline?.hash ?? contentHash(walk.dir, path, type);
  if (hash === null) {
    markSeen(walk, at);
    const large = {
      message: `is over ${WORKDIR_FILE_BYTES_MAX} bytes`,
      repair: TO_LEAVE_OUT,
    };
    if (stat.size > WORKDIR_FILE_BYTES_MAX) refuse(walk, 'past_limit', path, large);
    else refuse(walk, 'unreadable', path, 'can’t be read');
    return;
  }
  if (type === 'symlink' && refusesOutsideLink(walk, path, hash, known)) return markSeen(walk, at);
  if (known === undefined || known.type !== type) {
    walk.added.push({ path, type, stat, hash });
  } else if (hasNewPrivacy(walk, known, stat)) {
    walk.modified.push({ path, type, stat, hash, outline, hasNewPrivacy: true });
  } else if (known.hash !== hash || known.stamp?.executable !== stat.executable) {
    walk.modified.push({ path, type, stat, hash, outline });
  } else {
    const stamp = statSignatureOf(stat, walk.options.nowMs);
    walk.restamped.push({ ...known, stamp, privacy: privacyAfterScan(known.privacy, stat) });
  }
}

/**
 * A large new file often stays uncommitted, and every scan would read all of it. Only a commit of
 * the file, or the search for moves, needs its hash.
 */
function mayStayUnread({ dir, options }: Walk, path: string, { kind, size }: FileStat): boolean {
  if (size <= TEXT_BYTES_MAX) return kind === 'file' && options.leavesNewUnread === true;
  return size <= WORKDIR_FILE_BYTES_MAX && orNull(() => dir.read(path, 1)) !== null;
}

function markSeen({ seen }: Walk, known: number): void {
  if (known >= 0) seen[known] = 1;
}

/** Null if it can't be read, or changed meanwhile. */
function contentHash(dir: WorkDir, path: string, type: NodeType): string | null {
  try {
    if (type === 'symlink') {
      const target = dir.readLink(path);
      return target === null ? null : hashHex('wn/file/1', utf8(target));
    }
    return hashOfFile(dir, path);
  } catch {
    return null; // named as refused; the rest is scanned
  }
}
