/** The committed links that a copy doesn't write. It keeps all else in sync without them. */
import { utf8 } from '../../core/bytes.js';
import type { WorkDir } from '../../core/ports.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import {
  baseName,
  goesUpAfterName,
  joinPath,
  linkStaysInWorkspace,
  nameCollisionKey,
  parentPath,
} from '../paths/names.js';
import { IGNORE_FILES } from '../scan/ruleFiles.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { fileHash } from '../text/renderFile.js';

type Link = Pick<ViewEntry, 'path' | 'node' | 'type'>;
type Disk = Pick<WorkDir, 'keepsOutsideLinks'>;

const CHECKED_NOTE = 'links checked';

/** `wn` reads through an ignore file's link, so no other member may choose where that leads. */
export function mayWriteLink(dir: Disk, path: string, target: string): boolean {
  if (linkStaysInWorkspace(path, target)) return true;
  return dir.keepsOutsideLinks?.() === true && !isNamedLikeIgnoreFile(path);
}

export function isNamedLikeIgnoreFile(path: string): boolean {
  const name = nameCollisionKey(baseName(path), { caseInsensitive: true, normalises: true });
  return IGNORE_FILES.includes(name);
}

/** Null for a file or folder. */
function linkTargetOf({ view }: FoldedState, { node, type }: Link): string | null {
  const content = type === 'symlink' ? view.content(node) : null;
  return content?.kind === 'link' ? content.target : null;
}

export function isOutsideLink(state: FoldedState, link: Link): boolean {
  const target = linkTargetOf(state, link);
  return target !== null && !linkStaysInWorkspace(link.path, target);
}

/**
 * If an equal link has this link's name, returns that one. The view shows the second with a suffix, as
 * all versions of `wn` must. On disk, a program such as nginx would load both.
 */
export function originalOfTwin(state: FoldedState, link: Link): ViewEntry | null {
  const name = link.type === 'symlink' ? state.view.record(link.node).placed?.name : undefined;
  if (name === undefined || name === baseName(link.path)) return null;
  const other = state.view.entry(joinPath(parentPath(link.path), name));
  return other !== null && linkTargetOf(state, other) === linkTargetOf(state, link) ? other : null;
}

/**
 * Null for what belongs on disk. So does an outside link that `known` has there already, because the
 * user has made or allowed it. But other devices' links with `..` after a name may be on disk unasked.
 */
export function whyLinkIsUnwritten(
  state: FoldedState & Partial<Pick<Replica, 'author'>>,
  dir: Disk,
  link: Link,
  known: TreeEntry | null | undefined,
): 'twin' | 'outside' | null {
  const target = linkTargetOf(state, link);
  if (target === null) return null;
  if (originalOfTwin(state, link) !== null) return 'twin';
  if (mayWriteLink(dir, link.path, target)) return null;
  const isThere = known?.path === link.path && known.hash === fileHash(utf8(target));
  const isOwn = [...state.view.record(link.node).touches.keys()].every(
    (log) => log === state.author?.log,
  );
  return isThere && (isOwn || !goesUpAfterName(target)) ? null : 'outside';
}

/** Once for each index, has the next update judge all links on disk, which may be from before today's rule. */
export async function markLinksOnce(replica: Replica, { entries }: TreeState): Promise<void> {
  const note = replica.note(CHECKED_NOTE);
  if (note.number() !== null) return;
  const links = [...entries.numbers()].filter((number) => entries.typeAt(number) === 'symlink');
  for (const number of links) replica.markOutdated(entries.at(number).node);
  if (links.length > 0) await replica.flush(null);
  note.write(1);
}
