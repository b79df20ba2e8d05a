/**
 * Remembers the stored files and folders that a commit has made private, until a command has said so.
 * `mktemp` and `mv` do that by accident, and a server on another device can then no longer read them.
 */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { Storage } from '../../core/ports.js';
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import { isOwned } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { byPath } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { isPrivateNode } from '../text/renderFile.js';

const UNREPORTED = 'tree/made-private.json';

/** `state` is as before the commit, and `put` has the entries after it. */
export async function noteMadePrivate(
  storage: Storage,
  state: TreeState,
  put: readonly TreeEntry[],
): Promise<void> {
  const wasOpen = (entry: TreeEntry | undefined): boolean => entry?.privacy?.isPrivate === false;
  const nodes = put
    .filter(({ privacy }) => privacy?.isPrivate === true)
    .filter(({ node, path }) => wasOpen(state.entryOf(node)) || wasOpen(state.entries.get(path)))
    .map(({ node }) => node);
  if (nodes.length === 0) return;
  const all = new Set([...readJsonList<NodeId>(storage, UNREPORTED), ...nodes]);
  await writeJsonList(storage, UNREPORTED, [...all]);
}

export interface PathMadePrivate {
  readonly path: string;
  /** The commands that open it again. */
  readonly hint: string;
}

/** Leaves out what is open again, and what a failed commit has noted. */
export function pathsMadePrivate({ ports, view }: Replica): readonly PathMadePrivate[] {
  return readJsonList<NodeId>(ports.storage, UNREPORTED)
    .flatMap((node) => {
      const path = view.pathOf(node);
      if (path === null || !isPrivateNode(view, node)) return [];
      const argument = pathAsShellArgument(path);
      const level = isOwned(view.record(node).strong, [ATTRIBUTE.private]) ? '--strong ' : '';
      return { path, hint: `chmod go+rX ${argument} && wn commit ${level}${argument}` };
    })
    .sort(byPath);
}

/** Returns each path once. */
export async function takePathsMadePrivate(replica: Replica): Promise<readonly PathMadePrivate[]> {
  const paths = pathsMadePrivate(replica);
  await writeJsonList(replica.ports.storage, UNREPORTED, []);
  return paths;
}
