/**
 * Records that an editor had a note open when `wn` replaced it. A deliberate deletion and a save from an
 * old buffer give the same bytes, so only this fact lets `wn` put lines back into a saved note.
 */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Storage, WorkDir } from '../../core/ports.js';
import { isNote } from '../../crdt/merge/cautious/fileKinds.js';
import { baseName, joinPath, parentPath } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';

const RECORD_PATH = 'tree/editors.json';

export type EditorFact =
  /** An editor's swap or lock file has lain beside the note since `wn` replaced it at that time. */
  | { readonly by: 'lock'; readonly sinceMs: number }
  /** An editor has saved the replaced version itself, and `wn` has then put lines back. */
  | { readonly by: 'save'; readonly sinceMs?: undefined };

export function readEditorFacts(storage: Storage): Map<NodeId, EditorFact> {
  return new Map(readJsonList<[NodeId, EditorFact]>(storage, RECORD_PATH));
}

function changeFacts(
  storage: Storage,
  change: (facts: Map<NodeId, EditorFact>) => void,
): Promise<void> {
  const facts = readEditorFacts(storage);
  change(facts);
  return writeJsonList(storage, RECORD_PATH, [...facts]);
}

export function hasEditorLock(dir: WorkDir, path: string): boolean {
  const name = baseName(path);
  const locks = [
    // Vim and `nano --locking`. Vim takes the next name if a swap file is there already.
    ...['swp', 'swo', 'swn'].map((ending) => `.${name}.${ending}`),
    // Emacs, JOE and Midnight Commander.
    `.#${name}`,
    `.${name}.kate-swp`,
    // LibreOffice.
    `.~lock.${name}#`,
  ];
  return locks.some((lock) => orNull(() => dir.stat(joinPath(parentPath(path), lock))) !== null);
}

/** Call it before these files are replaced. This and the other writers need the repository's lock. */
export async function noteEditorLocks(
  storage: Storage,
  dir: WorkDir,
  replaced: readonly TreeEntry[],
  nowMs: number,
): Promise<void> {
  const open = replaced.filter(
    ({ path, base }) => base && isNote(path) && hasEditorLock(dir, path),
  );
  if (open.length === 0) return;
  await changeFacts(storage, (facts) => {
    for (const { node } of open)
      if (facts.get(node)?.by !== 'lock') facts.set(node, { by: 'lock', sinceMs: nowMs });
  });
}

/** Call it after lines were put back into the saves of these files. */
export async function noteSavedByEditor(storage: Storage, nodes: readonly NodeId[]): Promise<void> {
  if (nodes.length === 0) return;
  await changeFacts(storage, (facts) => {
    for (const node of nodes) facts.getOrInsert(node, { by: 'save' });
  });
}

export async function forgetEditorFacts(
  storage: Storage,
  nodes: ReadonlySet<NodeId>,
): Promise<void> {
  if (nodes.size === 0) return;
  await changeFacts(storage, (facts) => {
    for (const node of facts.keys()) if (nodes.has(node)) facts.delete(node);
  });
}
