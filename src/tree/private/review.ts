/**
 * Keeps what was ignored on this device when its rule goes away, unless the user removed the rule
 * here. A review lists the folders, and works out the record of `record.ts` again. It runs when a
 * scan finds other rules than the known ones, and around each write by `wn` that may change them.
 */
import { utf8 } from '../../core/bytes.js';
import { nonEmpty } from '../../core/collections.js';
import { REPOSITORY_NAMES } from '../../core/innerRepository.js';
import { orNull } from '../../core/errors.js';
import { TREE_DEPTH_MAX } from '../../core/limits.js';
import type { DirEntry, WorkDir } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import { baseName, isBelowAnyFolder, isGitOrWnName, joinPath, parentPath } from '../paths/names.js';
import { inodeAt } from '../scan/inodeAt.js';
import { IGNORE_FILES } from '../scan/ruleFiles.js';
import { isUntouched, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { hashOfFile } from '../text/fileBytes.js';
import { fileHash } from '../text/renderFile.js';
import {
  readPrivateRecord,
  writePrivateRecord,
  type KeptPath,
  type PrivateRecord,
} from './record.js';
import { RuleVersions } from './ruleVersions.js';

export interface ReviewInput {
  readonly replica: Pick<Replica, 'ports'>;
  readonly dir: WorkDir;
  readonly state: TreeState;
  /** True under `wn up`, which may see an ignore file in the middle of a save. */
  readonly commitsEachSave?: boolean;
}

/** Under `wn up`, an ignore file that has lost its end keeps its old rules for this long. */
export const RULES_SETTLE_MS = 3_000;

/**
 * Runs `write`, which may change or remove ignore files. All ignored paths are recorded durably
 * first, so they stay private even if the process is killed. Call it under the lock.
 */
export async function keepingPrivate<T>(input: ReviewInput, write: () => Promise<T>): Promise<T> {
  const { storage } = input.replica.ports;
  await writePrivateRecord(storage, review(input, readPrivateRecord(storage), 'write'));
  const result = await write();
  await writePrivateRecord(storage, review(input, readPrivateRecord(storage)));
  return result;
}

/** Replaces a damaged record. Any new or edited path may have been private, so all of them stay. */
export function rebuildPrivateRecord(input: ReviewInput): Promise<void> {
  const { replica, dir, state } = input;
  const atTop = (dir.list('') ?? []).filter(({ name }) => !isGitOrWnName(name));
  const kept = [
    ...atTop.flatMap(({ name: path }) => (state.entries.has(path) ? [] : [{ path }])),
    ...[...state.entries.values()].map(({ path, node }) => ({ path, node })),
  ];
  const record = review(input, { rules: null, kept });
  return writePrivateRecord(replica.ports.storage, record);
}

/** Writes nothing. With `pin`, the record also gets the paths that a rule still ignores. */
export function review(input: ReviewInput, record: PrivateRecord, pin?: Pin): PrivateRecord {
  const walk = begin(input, record, pin);
  visitFolder(walk, '', false, 0);
  if (walk.versions.isUnsettled && pin === undefined) return review(input, record, 'save');
  const kept = [...walk.kept, ...record.kept.flatMap((each) => ifUnseen(walk, each))];
  const { now, summary } = walk.versions;
  const stoppedByUpgrade = [...(record.stoppedByUpgrade ?? []), ...walk.stopped].filter((path) =>
    now.isUnsynced({ path, type: 'file' }),
  );
  return { rules: summary, kept, ...nonEmpty({ stoppedByUpgrade }) };
}

type Pin = KeptPath['pin'];
type Walk = ReturnType<typeof begin>;

function begin(input: ReviewInput, { rules, kept: all }: PrivateRecord, pin: Pin) {
  const { replica, dir, state, commitsEachSave = false } = input;
  const isJustSaved = (path: string): boolean => {
    const stat = commitsEachSave
      ? orNull(() => dir.stat(path) ?? dir.stat(parentPath(path)))
      : null;
    return stat !== null && Math.abs(replica.ports.clock.wallMs() - stat.mtimeMs) < RULES_SETTLE_MS;
  };
  const kept = all.filter((each) => each.pin !== 'save');
  const by = (key: (each: KeptPath) => string | undefined) =>
    new Map(kept.flatMap((each) => (key(each) === undefined ? [] : [[key(each), each] as const])));
  return {
    dir,
    state,
    pin,
    versions: new RuleVersions(dir, rules, isJustSaved),
    byPath: by(({ path }) => path),
    byNode: by(({ node }) => node),
    byInode: by(({ inode }) => inode),
    kept: [] as KeptPath[],
    stopped: [] as string[],
    /** The entries of the old record that this review has met, and so replaces. */
    met: new Set<KeptPath | undefined>(),
    /** The folders that weren't entered, since they are kept or ignored as a whole. */
    covered: new Set<string>(),
  };
}

function visitFolder(walk: Walk, folder: string, isInKept: boolean, depth: number): void {
  const { dir, state, versions } = walk;
  const entries = depth > TREE_DEPTH_MAX ? [] : (orNull(() => dir.list(folder)) ?? []);
  const names = new Set(entries.map(({ name }) => name));
  if (folder !== '' && REPOSITORY_NAMES.some((name) => names.has(name))) return;
  const unreadable = versions.enter(folder, names);
  // Nobody knows what such a file names, and the write may replace it.
  const keepsAll =
    isInKept || (walk.pin === 'write' && unreadable.some((path) => state.entries.has(path)));
  for (const { name, kind } of entries) {
    if (isGitOrWnName(name) || kind === 'other') continue;
    const path = joinPath(folder, name);
    const number = state.entries.findIn(folder, name);
    if (number < 0) {
      if (visitNew(walk, path, kind, keepsAll)) walk.covered.add(path);
      else if (kind === 'folder') visitFolder(walk, path, false, depth + 1);
    } else if (kind === 'folder') {
      // A kept folder that is committed by now gives way to the new paths in it.
      walk.met.add(walk.byPath.get(path));
      visitFolder(walk, path, keepsAll || walk.byPath.has(path), depth + 1);
    } else visitCommitted(walk, state.entries.at(number));
  }
}

/** Returns whether the path stays on this device. */
function visitNew(walk: Walk, path: string, kind: DirEntry['kind'], isInKept: boolean): boolean {
  const { dir, versions, byPath, byInode } = walk;
  const { before, beforeUpgrade, started, now } = versions;
  const isFolder = kind === 'folder';
  const old = byPath.get(path) ?? (byInode.size > 0 ? movedTo(walk, path) : undefined);
  walk.met.add(old);
  const isIgnored = now.ignores(path, isFolder);
  const isByUpgrade =
    old?.isByUpgrade ??
    (beforeUpgrade?.ignores(path, isFolder) === true && !before.ignores(path, isFolder));
  const isKept = isIgnored
    ? walk.pin !== undefined
    : isInKept ||
      isByUpgrade ||
      old !== undefined ||
      (before.ignores(path, isFolder) && !started.ignores(path, isFolder));
  if (isKept)
    walk.kept.push({
      path,
      ...inodeAt(dir, path),
      ...(isIgnored && pinOf(walk, old)),
      ...(isByUpgrade && { isByUpgrade }),
      ...(old?.wasEncrypted && { wasEncrypted: true }),
    });
  return isIgnored || isKept;
}

/** A path that is still in its place has only got a second name, by a hard link. */
function movedTo({ dir, byInode }: Walk, path: string): KeptPath | undefined {
  const { inode } = inodeAt(dir, path);
  const old = inode === undefined ? undefined : byInode.get(inode);
  return old && inodeAt(dir, old.path).inode !== inode ? old : undefined;
}

function visitCommitted(walk: Walk, entry: TreeEntry): void {
  const { before, beforeUpgrade, started, now } = walk.versions;
  const { path, node } = entry;
  const old = walk.byNode.get(node) ?? walk.byPath.get(path);
  walk.met.add(old);
  // A join unites the two versions of an ignore file, and the result has to go on syncing.
  const wasKept =
    old !== undefined && (old.node === node || !IGNORE_FILES.includes(baseName(path)));
  const isUnsynced = now.isUnsynced(entry);
  if (isUnsynced && walk.versions.wasUnsyncedAsWritten?.(entry) === false) walk.stopped.push(path);
  const isLetIn = beforeUpgrade?.isUnsynced(entry) === true && !before.isUnsynced(entry);
  if (!isUnsynced && (isLetIn || (old?.isByUpgrade === true && old.node === node))) {
    walk.kept.push({ path, node, ...inodeAt(walk.dir, path), isByUpgrade: true });
    return;
  }
  const isKept = isUnsynced
    ? walk.pin !== undefined
    : wasKept || (before.isUnsynced(entry) && !started.isUnsynced(entry));
  if (!isKept || !isEdited(walk.dir, entry)) return;
  walk.kept.push({ path, node, ...inodeAt(walk.dir, path), ...(isUnsynced && pinOf(walk, old)) });
}

/** A path that was kept must not depend on the end of a save. */
function pinOf({ pin }: Walk, old: KeptPath | undefined): Pick<KeptPath, 'pin'> {
  return { pin: pin === 'save' && old === undefined ? 'save' : 'write' };
}

/** A file that can't be read counts as edited. A deleted one has nothing to keep private. */
export function isEdited(dir: WorkDir, entry: TreeEntry): boolean {
  const stat = orNull(() => dir.stat(entry.path));
  if (stat === null || isUntouched(entry, stat)) return false;
  const target = orNull(() => dir.readLink(entry.path));
  const hash = target === null ? orNull(() => hashOfFile(dir, entry.path)) : fileHash(utf8(target));
  return hash !== entry.hash;
}

/** A missing path stays in the record: an editor, a build or `git stash pop` may bring it back. */
function ifUnseen({ dir, met, covered }: Walk, old: KeptPath): readonly KeptPath[] {
  const { path, node, pin, wasEncrypted } = old;
  if (met.has(old) || pin === 'save' || isBelowAnyFolder(path, covered)) return [];
  const inode = inodeAt(dir, path);
  if (inode.inode === undefined && (pin !== undefined || node !== undefined)) return [];
  return [{ path, ...(node && { node }), ...(wasEncrypted && { wasEncrypted }), ...inode }];
}
