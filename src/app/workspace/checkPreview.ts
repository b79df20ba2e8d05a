/**
 * Builds the folder as it will be after a change such as `wn rm`, so that the check can judge the
 * change before any reader sees it. Ignored and large files are links to the real ones.
 */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { ignoringSystemErrors, withFileErrors } from '../../node/disk/faults.js';
import type { Replica } from '../../repo/replica.js';
import { parentPath } from '../../tree/paths/names.js';
import type { TreeState } from '../../tree/snapshot/state.js';
import { renderNode, type RenderedNode } from '../../tree/text/renderFile.js';
import { writeTargetsOf } from '../../tree/write/targets.js';
import { whyLinkIsUnwritten } from '../../tree/write/unwrittenLinks.js';
import { isUpToDate } from '../../tree/write/upToDate.js';
import type { RepositoryLocation } from './location.js';
import { folderOptionsOf } from './openFolder.js';

const COPIED_BYTES_MAX = 1024 * 1024;

/** How the view differs from the files on disk. */
export interface ViewChanges {
  /** Null for a path that goes. */
  readonly byPath: ReadonlyMap<string, RenderedNode | null>;
  /** The paths that aren't folders, sorted. */
  readonly files: readonly string[];
}

export function changesOfView(replica: Replica, state: TreeState): ViewChanges {
  const disk = folderOptionsOf(replica);
  const byPath = new Map<string, RenderedNode | null>();
  const files = new Set<string>();
  // Worknodes get their marks only when the commit is stored.
  const changed = [...replica.dirtyNodes(), ...replica.fold.unsavedNodes.keys()];
  for (const [node, entry] of writeTargetsOf(replica, state, changed)) {
    const known = state.entries.get(state.pathOf(node) ?? '');
    if (known !== undefined && known.path === entry?.path && isUpToDate(replica, known)) continue;
    const shown = entry && renderNode(replica, node, entry.path);
    if (entry !== null && shown === null) continue;
    if (known !== undefined && !byPath.has(known.path)) byPath.set(known.path, null);
    if (entry !== null && whyLinkIsUnwritten(replica, disk, entry, known) === null)
      byPath.set(entry.path, shown);
    for (const each of [known, entry]) if (each && each.type !== 'folder') files.add(each.path);
  }
  return { byPath, files: [...files].sort() };
}

export function previewFolder({ data }: RepositoryLocation): string {
  return join(data, 'hooks', 'preview');
}

/** Call it under the writer lock, because all processes use the same folder. */
export async function withPreview<T>(
  location: RepositoryLocation,
  state: TreeState,
  { byPath }: ViewChanges,
  use: (folder: string) => Promise<T>,
): Promise<T> {
  const folder = previewFolder(location);
  const remove = (): void => fs.rmSync(folder, { recursive: true, force: true });
  try {
    withFileErrors(folder, () => {
      remove();
      copyUnchanged(location, state, byPath, folder);
      // Links come last, so that no write can follow one out of the preview.
      const isLink = (shown: RenderedNode | null): number => Number(shown?.type === 'symlink');
      for (const [path, shown] of [...byPath].sort(([, a], [, b]) => isLink(a) - isLink(b)))
        if (shown !== null) write(join(folder, path), shown);
    });
    return await use(folder);
  } finally {
    ignoringSystemErrors(remove);
  }
}

function copyUnchanged(
  { root, data }: RepositoryLocation,
  { entries }: TreeState,
  changes: ViewChanges['byPath'],
  preview: string,
): void {
  // These must be real folders. A write through a link would change the user's files.
  const parents = new Set<string>();
  for (const [path, shown] of changes)
    for (let at = parentPath(path); shown !== null && at !== ''; at = parentPath(at))
      parents.add(at);
  const folders = [''];
  for (const folder of folders) {
    fs.mkdirSync(join(preview, folder), { recursive: true });
    for (const item of fs.readdirSync(join(root, folder), { withFileTypes: true })) {
      const path = folder === '' ? item.name : `${folder}/${item.name}`;
      const [from, to] = [join(root, path), join(preview, path)];
      if (from === data || changes.has(path)) continue;
      if (item.isDirectory() && (entries.has(path) || parents.has(path))) folders.push(path);
      else if (!parents.has(path)) copyOrLink(item, entries.has(path), from, to);
    }
  }
}

/** A file may vanish meanwhile, and Windows lets few users link to files. */
function copyOrLink(item: fs.Dirent, isTracked: boolean, from: string, to: string): void {
  const size = fs.lstatSync(from, { throwIfNoEntry: false })?.size;
  if (size === undefined) return;
  if (!item.isFile() || !isTracked || size > COPIED_BYTES_MAX) {
    const target = item.isSymbolicLink() && isTracked ? fs.readlinkSync(from) : from;
    const type = item.isDirectory() ? 'junction' : 'file';
    const isLinked = ignoringSystemErrors(() => (fs.symlinkSync(target, to, type), true));
    if (isLinked === true || !item.isFile()) return;
  }
  fs.copyFileSync(from, to, fs.constants.COPYFILE_FICLONE);
}

function write(path: string, shown: RenderedNode): void {
  fs.mkdirSync(shown.type === 'folder' ? path : dirname(path), { recursive: true });
  if (shown.type === 'folder') return;
  // Where the disk ignores case, another spelling of the name may be there.
  fs.rmSync(path, { force: true });
  if (shown.type === 'symlink') return fs.symlinkSync(shown.target, path);
  const file = fs.openSync(path, 'wx', shown.executable ? 0o700 : 0o600);
  try {
    for (const piece of shown.pieces()) fs.writeFileSync(file, piece);
  } finally {
    fs.closeSync(file);
  }
}
