/**
 * Remembers the stored files and folders whose private bit a commit has changed, until a command has
 * said so. `mktemp` and `mv` make a file private by accident, and a server on another device can then
 * no longer read it. `sed … > new && mv new FILE` opens a private one.
 */
import type { AdviceWithRepair } from '../../core/errors.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { Storage } from '../../core/ports.js';
import { shell, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, named, type UserText } from '../../core/phrase.js';
import { isOwned } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { byPath } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { isPrivateNode } from '../text/renderFile.js';

const UNREPORTED = 'tree/privacy-changes.json';

/** A worknode, and whether it has become private. */
type Note = readonly [NodeId, boolean];

/** `state` is as before the commit, and `put` has the entries after it. */
export async function notePrivacyChanges(
  storage: Storage,
  state: TreeState,
  put: readonly TreeEntry[],
): Promise<void> {
  const notes = put.flatMap(({ node, path, type, stamp, privacy }): Note[] => {
    const atPath = state.entries.peek(path);
    // A new file counts by its path, but one that only moved there keeps its own bit.
    if (privacy?.isPrivate === true)
      return (state.entryOf(node) ?? atPath)?.privacy?.isPrivate === false ? [[node, true]] : [];
    // Nobody runs `chmod` by accident.
    const isReplaced = type === 'file' && atPath?.node === node && atPath.stamp?.ino !== stamp?.ino;
    return isReplaced && atPath.privacy?.isPrivate === true ? [[node, false]] : [];
  });
  if (notes.length === 0) return;
  const all = new Map([...readJsonList<Note>(storage, UNREPORTED), ...notes]);
  await writeJsonList(storage, UNREPORTED, [...all]);
}

export interface PrivacyChange {
  readonly path: string;
  readonly isPrivate: boolean;
  /** The commands that take it back. */
  readonly hint: UserText;
}

export function privacyAdvice({ path, isPrivate, hint }: PrivacyChange): AdviceWithRepair {
  const message = isPrivate
    ? say`${named(path)} has become private, so on each machine, other accounts can’t read it (members still get it)`
    : say`${named(path)} is no longer private, so on each machine, other accounts can read it`;
  return { message, repair: say`to take that back: ${hint}` };
}

/** Leaves out what was taken back, and what a failed commit has noted. */
export function privacyChanges({ ports, view }: Replica): readonly PrivacyChange[] {
  return readJsonList<Note>(ports.storage, UNREPORTED)
    .flatMap(([node, isPrivate]) => {
      const path = view.pathOf(node);
      if (path === null || isPrivateNode(view, node) !== isPrivate) return [];
      const file = workspacePath(path);
      const strong = isOwned(view.record(node).strong, [ATTRIBUTE.private]);
      const hint = shell`chmod ${isPrivate ? 'go+rX' : 'go-rwx'} ${file} && ${wn('commit', { strong }, [file])}`;
      return { path, isPrivate, hint };
    })
    .sort(byPath);
}

export function markPrivacyChangesTold(
  { ports, view }: Replica,
  told: readonly PrivacyChange[],
): Promise<void> {
  const nodes = new Set(told.map(({ path }) => view.entry(path)?.node));
  const untold = readJsonList<Note>(ports.storage, UNREPORTED).filter(
    ([node, isPrivate]) =>
      !nodes.has(node) && view.pathOf(node) !== null && isPrivateNode(view, node) === isPrivate,
  );
  return writeJsonList(ports.storage, UNREPORTED, untold);
}
