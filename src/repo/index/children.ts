/**
 * The visible worknodes of each folder. All worknodes with one name share an index entry, so that
 * finding a name is one lookup and not a search. The entry has their types, so that listing a folder
 * reads no worknode.
 *
 *   entry = (worknode, type u8)*     sorted, under folder and name
 */
import { fromHex, toHex } from '../../core/bytes.js';
import { INDEX_KEY_BYTES_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import { NODE_TYPES, type NodeType } from '../../core/model/op.js';
import { key, type Key, type Tables } from './tables.js';

export interface Child {
  readonly node: NodeId;
  readonly name: string;
  readonly type: NodeType;
}

const NODE_DIGITS = 32;
const CHILD_DIGITS = NODE_DIGITS + 2;

/** Sorted by the bytes of their names. */
export function* childrenOf(tables: Tables, folder: NodeId): Iterable<Child> {
  for (const [at, entry] of tables.prefix(key.children(folder))) {
    yield* decodeEntry(nameOfChildKey(at), entry);
  }
}

export function childrenNamed(tables: Tables, folder: NodeId, name: string): readonly Child[] {
  const at = key.child(folder, name);
  // A user may ask for a longer name than the index can hold.
  const entry = at.length > 2 * INDEX_KEY_BYTES_MAX ? undefined : tables.get(at);
  return entry === undefined ? [] : decodeEntry(name, entry);
}

/** Replaces the worknodes that have a name in a folder. */
export function setChildrenNamed(
  tables: Tables,
  folder: NodeId,
  name: string,
  children: readonly Child[],
): void {
  const [at, shared] = [key.child(folder, name), key.namesakes(folder, name)];
  const parts = children.map(digitsOf);
  if (parts.length === 0) tables.remove(at);
  else tables.put(at, fromHex(parts.sort().join('')));
  if (parts.length > 1 || tables.has(shared)) tables.setFlag(shared, parts.length > 1);
}

/** Like `setChildrenNamed`, for a name that no worknode had. */
export function setOnlyChildNamed(tables: Tables, folder: NodeId, child: Child): void {
  tables.put(key.child(folder, child.name), fromHex(digitsOf(child)));
}

function digitsOf({ node, type }: Child): string {
  return `${node}0${NODE_TYPES.indexOf(type)}`;
}

/** The groups of worknodes that have the same name in the same folder. */
export function* namesakeGroups(tables: Tables): Iterable<readonly NodeId[]> {
  for (const [shared] of tables.prefix(key.table('namesakes'))) {
    const entry = tables.get(key.table('child') + shared.slice(key.table('namesakes').length));
    if (entry !== undefined) yield decodeEntry('', entry).map(({ node }) => node);
  }
}

function nameOfChildKey(child: Key): string {
  return Buffer.from(child.slice(34), 'hex').toString('utf8');
}

function decodeEntry(name: string, entry: Uint8Array): readonly Child[] {
  const digits = toHex(entry);
  const children = new Array<Child>(digits.length / CHILD_DIGITS);
  for (let at = 0; at < children.length; at++) {
    const start = at * CHILD_DIGITS;
    const type = NODE_TYPES[Number(digits[start + CHILD_DIGITS - 1])] ?? 'file';
    children[at] = { node: digits.slice(start, start + NODE_DIGITS), name, type };
  }
  return children;
}
