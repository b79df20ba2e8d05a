/**
 * Records that an editor had a note open when `wn` replaced it. A deliberate deletion and a save from an
 * old buffer give the same bytes, so only this fact lets `wn` put lines back into a saved note.
 */
import { bufferOf } from '../../core/bytes.js';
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
  | {
      readonly by: 'lock';
      readonly sinceMs: number;
      /** When each of those files was made. */
      readonly lockBirthsMs: readonly number[];
      /** True if `wn` has put lines back, and nothing has arrived since. */
      readonly isPutBack?: boolean;
    }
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

interface EditorLock {
  readonly path: string;
  readonly birthtimeMs: number;
}

export function editorLocksOf(dir: WorkDir, path: string): readonly EditorLock[] {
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
  return locks.flatMap((lock) => {
    const lockPath = joinPath(parentPath(path), lock);
    const stat = orNull(() => dir.stat(lockPath));
    return stat === null ? [] : { path: lockPath, birthtimeMs: stat.birthtimeMs };
  });
}

const VIM_SWAP_START = 'b0VIM';

/**
 * When Vim has read the note again, or Infinity. Vim makes a new swap file only for that, as at `:e!`.
 * Other editors make a new lock at each first keystroke.
 */
export function reloadTimeOf(dir: WorkDir, path: string, fact: EditorFact | undefined): number {
  if (fact?.by !== 'lock') return Infinity;
  const locks = editorLocksOf(dir, path);
  const isNewSwap = (lock: EditorLock): boolean =>
    !fact.lockBirthsMs.includes(lock.birthtimeMs) &&
    bufferOf(
      orNull(() => dir.read(lock.path, VIM_SWAP_START.length)) ?? new Uint8Array(),
    ).toString() === VIM_SWAP_START;
  return locks.every(isNewSwap) ? Math.min(...locks.map((lock) => lock.birthtimeMs)) : Infinity;
}

/** Whether the last save comes from a buffer that Vim has read after the arrival. */
export function isSavedAfterReload(dir: WorkDir, path: string, fact?: EditorFact): boolean {
  return reloadTimeOf(dir, path, fact) < (orNull(() => dir.stat(path))?.mtimeMs ?? 0);
}

/** Call it before these files are replaced. This and the other writers need the repository's lock. */
export async function noteEditorLocks(
  storage: Storage,
  dir: WorkDir,
  replaced: readonly TreeEntry[],
  nowMs: number,
): Promise<void> {
  const open = replaced.flatMap(({ node, path, base }) => {
    const locks = base && isNote(path) ? editorLocksOf(dir, path) : [];
    return locks.length === 0 ? [] : { node, lockBirthsMs: locks.map((lock) => lock.birthtimeMs) };
  });
  if (open.length === 0) return;
  await changeFacts(storage, (facts) => {
    for (const { node, lockBirthsMs } of open)
      facts.set(node, { by: 'lock', sinceMs: facts.get(node)?.sinceMs ?? nowMs, lockBirthsMs });
  });
}

/** Call it after lines were put back into the saves of these files. */
export async function noteSavedByEditor(storage: Storage, nodes: readonly NodeId[]): Promise<void> {
  if (nodes.length === 0) return;
  await changeFacts(storage, (facts) => {
    for (const node of nodes) {
      const fact = facts.get(node);
      facts.set(node, fact?.by === 'lock' ? { ...fact, isPutBack: true } : { by: 'save' });
    }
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
