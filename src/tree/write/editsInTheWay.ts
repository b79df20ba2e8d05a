/**
 * Finds the local changes that keep incoming changes from their files, and puts them aside for
 * `receive.localEdits aside`. They go into `.wn/aside`, where only the user deletes them.
 */
import { utf8 } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';
import { settingOf } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { joinPath, parentPath, whyUnsafePath } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { hashOfFile } from '../text/fileBytes.js';
import { renderNode } from '../text/renderFile.js';
import {
  blockingPath,
  catchPathFault,
  compareWithDisk,
  statOf,
  unlessPathFault,
} from './onDisk.js';
import { planInnerRepositories } from './innerRepositories.js';
import type { WritePlanInput } from './plan.js';
import { writeTargetsOf } from './targets.js';
import { isUpToDate } from './upToDate.js';
import { unsyncedAfterWriting } from './withheld.js';
import type { UnwrittenPath } from '../paths/holds.js';

/** In the repository's folder. It has a folder for each time that edits were put aside. */
export const ASIDE_FOLDER = 'aside';

export interface EditsInTheWay {
  /** Tracked files with other content. */
  readonly edited: ReadonlySet<TreeEntry>;
  /** Paths with something that wn doesn't track, or that has another type than it had. */
  readonly foreign: ReadonlySet<string>;
  /** Entries whose file or folder is gone. */
  readonly missing: ReadonlySet<TreeEntry>;
  /** Inner repositories, from which nothing is put aside. */
  readonly repositories: ReadonlySet<string>;
}

/** Hears which paths have gone into which folder of the repository. */
export type AsideListener = (paths: readonly string[], folder: string) => void;

export function putsEditsAside({ config }: Replica): boolean {
  return settingOf(config, 'receive.localEdits') === 'aside';
}

/**
 * `held` are worknodes whose incoming changes aren't written now. With `rewritten`, this looks at those
 * worknodes instead, as if each had an incoming change.
 */
export function findEditsInTheWay(
  input: WritePlanInput,
  held?: ReadonlySet<NodeId>,
  rewritten?: readonly NodeId[],
): EditsInTheWay {
  const { replica, dir, state } = input;
  const found = {
    edited: new Set<TreeEntry>(),
    foreign: new Set<string>(),
    missing: new Set<TreeEntry>(),
  };
  const isUnsynced = unsyncedAfterWriting(input);
  const checkTracked = (known: TreeEntry, target: ViewEntry | null): void => {
    const seen = compareWithDisk(dir, known);
    if (seen.is === 'replaced') {
      found.missing.add(known);
      if (statOf(dir, known.path) !== null && !isThere(input, known.path, target))
        found.foreign.add(known.path);
    } else if (seen.is === 'edited') {
      // Without an incoming change, nothing else would set the executable bit back.
      const hasOtherMode = rewritten !== undefined && seen.file.hash === known.hash;
      if (hasOtherMode || !isThere(input, known.path, target)) found.edited.add(known);
    }
  };
  const checkPlace = (target: ViewEntry): void => {
    for (let above = parentPath(target.path); above !== ''; above = parentPath(above)) {
      const folder = state.entries.get(above);
      if (folder?.type === 'folder') checkTracked(folder, null);
    }
    const at = blockingPath(dir, target.path, target.type);
    if (at === null || isThere(input, at, target)) return;
    for (const path of untrackedAt(input, at)) found.foreign.add(path);
  };
  const nodes = rewritten ?? replica.dirtyNodes();
  const inner = planInnerRepositories(input, writeTargetsOf(replica, state, nodes));
  const forgotten = new Set(inner.forgotten.map(({ node }) => node));
  for (const [node, target] of inner.targets) {
    if (held?.has(node) === true) continue;
    const known = forgotten.has(node) ? undefined : state.entryOf(node);
    const item = target ?? known;
    if (item === undefined || whyUnsafePath(item.path) !== null || isUnsynced(item)) continue;
    const isInPlace = rewritten === undefined && known !== undefined && known.path === target?.path;
    if (isInPlace && isUpToDate(replica, known)) continue;
    // `materialise` reports a path that can't be read.
    unlessPathFault(() => {
      if (known !== undefined) checkTracked(known, target);
      if (target !== null) checkPlace(target);
    });
  }
  return { ...found, repositories: inner.waiting };
}

export function editsAt(found: EditsInTheWay, isChosen: (path: string) => boolean): EditsInTheWay {
  const chosen = (entries: ReadonlySet<TreeEntry>): ReadonlySet<TreeEntry> =>
    new Set([...entries].filter(({ path }) => isChosen(path)));
  const foreign = new Set([...found.foreign].filter(isChosen));
  return { ...found, edited: chosen(found.edited), missing: chosen(found.missing), foreign };
}

/** Whether a path has the incoming file already. */
function isThere({ replica, dir }: WritePlanInput, path: string, to: ViewEntry | null): boolean {
  if (to?.path !== path || to.type !== 'file' || dir.stat(path)?.kind !== 'file') return false;
  const shown = renderNode(replica, to.node, path);
  return shown?.type === 'file' && hashOfFile(dir, path) === shown.hash;
}

function untrackedAt(input: WritePlanInput, path: string): readonly string[] {
  if (!input.state.entries.has(path)) return [path];
  return (input.dir.list(path) ?? []).flatMap(({ name }) =>
    untrackedAt(input, joinPath(path, name)),
  );
}

/**
 * Records the paths so that `materialise` replaces them. An edited file stays in place until then,
 * because a service may be reading it. Call this under the writer lock.
 */
export async function putAside(
  input: WritePlanInput,
  found: EditsInTheWay,
  report: AsideListener,
): Promise<void> {
  const { replica, dir, state, nowMs } = input;
  const { edited, foreign, missing } = found;
  if (edited.size + foreign.size + missing.size === 0) return;
  const { storage } = replica.ports;
  const folder = await newAsideFolder(storage, nowMs());
  const faults = new Map<string, UnwrittenPath>();
  const put = [...edited].flatMap(
    (known) => catchPathFault(faults, known.path, () => copyAside(input, known, folder)) ?? [],
  );
  for (const path of foreign) {
    for (const link of linksAt(input, path))
      await storage.replace(`${folder}/${link}.symlink`, utf8(`${dir.readLink(link)}\n`));
    catchPathFault(faults, path, () => moveAside(input, path, folder));
  }
  const gone = [...missing].filter(({ path }) => !faults.has(path));
  for (const { node } of [...gone, ...put]) replica.markOutdated(node);
  const removed = gone.map(({ path }) => path);
  await state.store(replica, put, removed);
  const paths = [...put.map(({ path }) => path), ...foreign].filter((path) => !faults.has(path));
  if (paths.length > 0) report(paths, folder);
}

/** A name such as `aside/2026-11-20T100000Z`, which no earlier call has used. */
export async function newAsideFolder(storage: Storage, nowMs: number): Promise<string> {
  const time = new Date(nowMs).toISOString().replace(/:|\.\d+/g, '');
  for (let count = 1; ; count++) {
    const folder = `${ASIDE_FOLDER}/${time}${count === 1 ? '' : `-${count}`}`;
    if ((await storage.list(folder)).length === 0) return folder;
  }
}

/** The user's own file goes aside, so that a program which has it open goes on writing there. */
function copyAside({ dir }: WritePlanInput, known: TreeEntry, folder: string): TreeEntry | null {
  const { path } = known;
  const hash = hashOfFile(dir, path);
  if (hash === null) return null;
  dir.write(path, dir.readPieces(path), { saveAs: `${folder}/${path}` });
  return { ...known, hash, stamp: null };
}

function linksAt(input: WritePlanInput, path: string): readonly string[] {
  if (statOf(input.dir, path)?.kind === 'symlink') return [path];
  const below = unlessPathFault(() => input.dir.list(path)) ?? [];
  return below.flatMap(({ name }) => linksAt(input, joinPath(path, name)));
}

/** Leaves sockets and devices, which can't be kept. */
function moveAside(input: WritePlanInput, path: string, folder: string): void {
  const { dir } = input;
  const over = statOf(dir, path);
  if (over === null || over.kind === 'other') return;
  if (over.kind !== 'folder') return dir.remove(path, { saveAs: `${folder}/${path}`, over });
  for (const { name, kind } of dir.list(path) ?? [])
    if (kind !== 'other') moveAside(input, joinPath(path, name), folder);
  dir.removeFolder(path);
}
