/**
 * Shows the losing version of a file that doesn't merge as a second file, `budget (desk).xlsx`, so
 * that people can open both. Such a copy stays on this device, and goes away with its conflict.
 * Once the user edits or renames it, it is a file like any other.
 */
import { utf8 } from '../../core/bytes.js';
import { repositoryFinder } from '../../core/innerRepository.js';
import { orNull } from '../../core/errors.js';
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import { showDevice, type NodeId } from '../../core/model/ids.js';
import type { WorkDir } from '../../core/ports.js';
import { withTextBeforeExtension } from '../../crdt/names.js';
import type { Value } from '../../crdt/value.js';
import { decodeBlobRef } from '../../repo/blobs/api.js';
import type { Replica } from '../../repo/replica.js';
import { baseName, joinPath, parentPath } from '../paths/names.js';
import { isFileWithoutStrongState } from '../text/contentSides.js';
import { hashOfFile, isDatabaseFile } from '../text/fileBytes.js';
import { statOf } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';
import { fileHashOfBodyValue } from '../write/upToDate.js';
import type { Conflict } from './conflicts.js';
import {
  readVersionCopies,
  recordVersionCopies,
  type VersionCopy,
} from '../scan/recordedCopies.js';

const AUTHOR_CHARS_MAX = 40;

type Places = Pick<WritePlanInput, 'replica' | 'dir'>;

/** The losing contents of a conflict, each with a path that is free, or has that content already. */
export function losingVersions(
  { replica, dir }: Places,
  conflict: Conflict,
): readonly (VersionCopy & { readonly value: Value })[] {
  const { node, path: original } = conflict;
  if (conflict.kind !== 'body' || !isFileWithoutStrongState(replica, node)) return [];
  const taken = new Set<string>();
  return conflict.field.losers.flatMap(({ value, at }) => {
    const hash = fileHashOfBodyValue(value);
    if (value === undefined || hash === null) return [];
    for (let count = 1; ; count++) {
      const label = ` (${authorLabel(replica, at)}${count === 1 ? '' : ` ${count}`})`;
      const path = joinPath(
        parentPath(original),
        withTextBeforeExtension(baseName(original), label),
      );
      if (taken.has(path) || replica.view.entry(path) !== null) continue;
      if (statOf(dir, path) !== null && !hasContent(dir, path, hash)) continue;
      taken.add(path);
      return [{ node, path, hash, value }];
    }
  });
}

/** A device's name, without the characters that some file system refuses. */
function authorLabel({ history, authority }: Replica, at: Stamp): string {
  const device = history.log(stampLog(at))?.dev ?? '';
  const name = authority.deviceOf(device).name ?? showDevice(device).slice(-8);
  return [...name.replace(/[^\p{L}\p{M}\p{N} '’@_-]/gu, '-')].slice(0, AUTHOR_CHARS_MAX).join('');
}

function hasContent(dir: WorkDir, path: string, hash: string): boolean {
  return orNull(() => hashOfFile(dir, path)) === hash;
}

/** Writes each copy once, so that one which the user has deleted doesn't come back. */
export async function writeVersionCopies(
  places: Places,
  conflicts: readonly Conflict[],
): Promise<void> {
  const { replica, dir } = places;
  const known = readVersionCopies(replica);
  const written = new Set(known.map(({ node, hash }) => node + hash));
  const isDue = (node: NodeId, value: Value | undefined): boolean =>
    !written.has(node + fileHashOfBodyValue(value)) && piecesOf(replica, value) !== null;
  const fresh = conflicts
    .filter(
      (each) =>
        each.kind === 'body' && each.field.losers.some(({ value }) => isDue(each.node, value)),
    )
    // A database that is in use would need a new copy after each transaction.
    .filter(({ path }) => statOf(dir, path) !== null && !isDatabaseFile(dir, path))
    .flatMap((conflict) => losingVersions(places, conflict))
    .filter(({ node, value }) => isDue(node, value));
  if (fresh.length === 0) return;
  // Before the files, so that no commit takes them.
  await recordVersionCopies(replica, [...known, ...fresh]);
  await dir.writeAll(
    fresh.map(({ path, value }) => ({
      path,
      content: () => piecesOf(replica, value) ?? [],
      over: null,
      isPrivate: true,
    })),
  );
  const made = fresh.filter(({ path }) => statOf(dir, path) !== null);
  await recordVersionCopies(replica, [...known, ...made]);
}

/** Null if the content hasn't arrived. */
export function piecesOf({ view }: Replica, value: Value | undefined): Iterable<Uint8Array> | null {
  if (value instanceof Uint8Array) return [value];
  if (typeof value === 'string') return [utf8(value)];
  const ref = value === undefined ? null : decodeBlobRef(value);
  return ref !== null && view.holdsBlob(ref) ? view.blobPieces(ref) : null;
}

/** Removes the unchanged copies of all files but those `inConflict`. Returns the others that are on disk. */
export async function removeVersionCopies(
  { replica, dir }: Places,
  inConflict: ReadonlySet<NodeId>,
): Promise<readonly VersionCopy[]> {
  const { view, author, purges } = replica;
  const copies = readVersionCopies(replica).map((copy) => {
    const original = view.pathOf(copy.node);
    if (original === null || statOf(dir, copy.path) !== null) return copy;
    return { ...copy, path: joinPath(parentPath(original), baseName(copy.path)) };
  });
  const repositoryOf = repositoryFinder(dir);
  for (const { node, path, hash } of copies) {
    if (inConflict.has(node) || view.entry(path) !== null || repositoryOf(path)) continue;
    // A user who deletes the file and leaves the copy has chosen the copy.
    const { shown, deletes } = view.record(node);
    if (!shown && deletes.at(-1)?.log === author.log && !purges.scope.nodes.has(node)) continue;
    const over = statOf(dir, path);
    if (over !== null && hasContent(dir, path, hash)) dir.remove(path, { over });
  }
  const left = copies.filter(({ node }) => inConflict.has(node));
  await recordVersionCopies(replica, left);
  return left.filter(({ path }) => view.entry(path) === null && statOf(dir, path) !== null);
}
