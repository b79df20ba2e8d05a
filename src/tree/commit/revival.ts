/**
 * Revives deleted worknodes whose files were restored. The commit that takes the files in also
 * revives the worknodes, and compares each file with the last content of its worknode. So their
 * history goes on, in one commit.
 */
import type { WorkDir } from '../../core/ports.js';
import type { OpSink } from '../../repo/draft.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { unreadSignature, type TreeEntry } from '../snapshot/entry.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { isPrivateNode, renderNode } from '../text/renderFile.js';
import type { TreeState } from '../snapshot/state.js';
import { statOf } from '../write/onDisk.js';

/** Files that a restore has written. Text that they lack counts as deleted on purpose. */
export interface RestoredFiles {
  /** These paths are committed even if the files are large or look like secrets. */
  readonly paths: ReadonlySet<string>;
  readonly deleted: readonly TreeEntry[];
  /** True if the user has chosen these contents to settle conflicts. */
  readonly isDecision?: boolean;
}

/** Entries among `wanted` that can be revived at their path, as if their files had stayed. */
export function revivableEntries(
  replica: Replica,
  wanted: Iterable<Pick<ViewEntry, 'node' | 'path' | 'type'>>,
): readonly TreeEntry[] {
  const { view, author } = replica;
  return [...wanted]
    .filter(({ node, path }) => {
      const { shown, strong } = view.record(node);
      const isGone = view.entry(path) === null && !shown && strong?.deleted !== true;
      return isGone && lastKnownPath(view, node) === path && author.may(['write'], [node]);
    })
    .map((entry) => staleEntry(replica, entry));
}

/**
 * Stops tracking those of `paths` that are gone from the disk and from the view. A file that comes
 * back at such a path would otherwise be taken for the deleted one, and be removed.
 */
export async function forgetGoneFiles(
  { replica, dir }: { readonly replica: Replica; readonly dir: WorkDir },
  state: TreeState,
  paths: readonly string[],
): Promise<void> {
  const gone = paths.filter((path) => {
    const known = state.entries.get(path);
    return known && !replica.view.record(known.node).shown && statOf(dir, path) === null;
  });
  if (gone.length > 0) await state.store(replica, [], gone);
}

export function staleEntry(
  replica: FoldedState,
  { node, path, type }: Pick<ViewEntry, 'node' | 'path' | 'type'>,
): TreeEntry {
  // The restore has written the file with this device's umask, which is no change.
  const privacy = { isPrivate: isPrivateNode(replica.view, node), hasOwnMode: true };
  const entry = { path, node, type, stamp: null, hash: '', base: null, invalid: false, privacy };
  const last = renderNode(replica, node, path);
  if (last === null || last.type === 'folder') return entry;
  const { executable, base } = last.type === 'file' ? last : { executable: false, base: null };
  return { ...entry, stamp: unreadSignature(executable), hash: last.hash, base };
}

/**
 * Revives worknodes in a draft. Call this before the scan, which compares the files with their last
 * content. Returns the revived entries. Files that another process has committed as new meanwhile
 * are left out.
 */
export function reviveInDraft(
  draft: OpSink,
  state: TreeState,
  deleted: readonly TreeEntry[],
): readonly TreeEntry[] {
  const taken = deleted.filter(({ path }) => !state.entries.has(path));
  for (const { node } of taken) draft.add({ op: 'revive', node });
  if (taken.length > 0) state.expect(taken);
  return taken;
}
