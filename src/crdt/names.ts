/**
 * Decides the names under which siblings are shown. Two devices can give the same name to two
 * worknodes. Each then gets its own path, which depends only on the set of siblings:
 *
 *  - Folders with the same name are shown as one folder with the children of all.
 *  - Files with the same name and equal bytes are shown as one file.
 *  - Otherwise one worknode keeps the name: one that the strong log owns, then a folder, then the
 *    first to have the name. The others get a suffix from their id, which is only displayed.
 *
 * Callers handle the restrictions of file systems (case, Unicode forms, device names).
 */
import { utf8 } from '../core/bytes.js';
import { compareStrings } from '../core/collections.js';
import type { Stamp } from '../core/model/hlc.js';
import { showId, type NodeId } from '../core/model/ids.js';
import { NAME_BYTES_MAX } from '../core/limits.js';
import type { NodeType } from '../core/model/op.js';

export interface Sibling {
  readonly node: NodeId;
  readonly name: string;
  readonly type: NodeType;
  readonly createdAt: Stamp;
  /** The stamp of the op that set the name: a place op or the create op. */
  readonly placedAt: Stamp;
  /** True if the strong log owns part of it. Then it keeps its name. */
  readonly fixed?: boolean;
  /** Equal keys mean equal content. Without a key, the content is unique. */
  readonly contentKey?: string;
}

/** One path, which may show several worknodes. */
export interface ShownSibling {
  readonly name: string;
  readonly type: NodeType;
  /** The oldest of `united`. An edit of the path changes this one. */
  readonly node: NodeId;
  /** All worknodes shown here, oldest first. */
  readonly united: readonly NodeId[];
}

const SUFFIX_ID_CHARS = 10;

/**
 * Gives each sibling a unique name. Sorted by name. Calls `describe` only for the siblings that may
 * not keep their name, so that listing a large folder reads few worknodes.
 */
export function displayNames<Named extends Pick<Sibling, 'node' | 'name' | 'type'>>(
  siblings: readonly Named[],
  describe: (rivals: readonly Named[]) => readonly Sibling[],
): readonly ShownSibling[] {
  const shown = new Map<string, ShownSibling>();
  const others: Unit[] = [];
  // Real names are assigned before any suffix is chosen, so that no suffix takes one.
  for (const [name, group] of Map.groupBy(siblings, (sibling) => sibling.name)) {
    const { node, type } = group[0] as Named;
    if (group.length === 1 && isPathPart(name)) {
      shown.set(name, { name, type, node, united: [node] });
      continue;
    }
    const units = [...Map.groupBy(describe(group), identity).values()]
      .map(toUnit)
      .sort(byPrecedence);
    const keeper = isPathPart(name) ? units.shift() : undefined;
    if (keeper !== undefined) shown.set(name, show(keeper, name));
    others.push(...units);
  }
  for (const unit of others.sort(byPrecedence)) {
    const name = freeName(unit, shown);
    shown.set(name, show(unit, name));
  }
  return [...shown.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Checks that a name isn't empty and has no slash. Only a malicious program creates such a name,
 * which would look like a path in another folder.
 */
export function isPathPart(name: string): boolean {
  return name !== '' && !name.includes('/');
}

/** Siblings that are shown as one. */
interface Unit extends ShownSibling {
  /** The earliest time at which one of them had the name. */
  readonly namedAt: Stamp;
  readonly fixed: boolean;
}

function show({ type, node, united }: Unit, name: string): ShownSibling {
  return { name, type, node, united };
}

/** Siblings with the same name and the same identity are shown as one. */
function identity({ type, contentKey, node }: Sibling): string {
  if (type === 'folder') return type;
  return contentKey === undefined ? `${type} ${node}` : `${type} with ${contentKey}`;
}

function toUnit(group: readonly Sibling[]): Unit {
  const oldestFirst = group.toSorted(
    (a, b) => compareStrings(a.createdAt, b.createdAt) || compareStrings(a.node, b.node),
  );
  const { name, type, node } = oldestFirst[0] as Sibling;
  return {
    name,
    type,
    node,
    united: oldestFirst.map((sibling) => sibling.node),
    fixed: group.some((sibling) => sibling.fixed === true),
    namedAt: group.map((sibling) => sibling.placedAt).reduce((a, b) => (a < b ? a : b)),
  };
}

/** Sorts worknodes that must keep their name first, then folders, then by the time of naming. */
function byPrecedence(a: Unit, b: Unit): number {
  if (a.fixed !== b.fixed) return a.fixed ? -1 : 1;
  if ((a.type === 'folder') !== (b.type === 'folder')) return a.type === 'folder' ? -1 : 1;
  return compareStrings(a.namedAt, b.namedAt) || compareStrings(a.node, b.node);
}

/**
 * The first free name with a suffix. Uses more than ten characters of the id only if the shorter
 * ones are taken.
 */
function freeName(unit: Unit, taken: ReadonlyMap<string, unknown>): string {
  const id = showId(unit.node);
  const stem = unit.name === '' ? '_' : unit.name.replaceAll('/', '_');
  for (let chars = SUFFIX_ID_CHARS; chars <= id.length; chars++) {
    const name = suffixedName(stem, id.slice(0, chars));
    if (!taken.has(name)) return name;
  }
  // Every prefix of the id is taken, which only happens on purpose. Appends a number instead.
  let number = 2;
  while (taken.has(suffixedName(stem, `${id}~${number}`))) number++;
  return suffixedName(stem, `${id}~${number}`);
}

/**
 * The extension by which programs recognise a file's type. The dot of `.profile` doesn't start one.
 */
const EXTENSION = /.(\.[A-Za-z0-9_-]{1,16})$/su;

/**
 * Returns `name~suffix.ext`, with the suffix before the last extension. Shortens the name before
 * the suffix if the result would be too long.
 */
export function suffixedName(name: string, suffix: string): string {
  return withTextBeforeExtension(name, `~${suffix}`);
}

export function withTextBeforeExtension(name: string, text: string): string {
  const extension = EXTENSION.exec(name)?.[1] ?? '';
  const stem = name.slice(0, name.length - extension.length);
  const end = text + extension;
  return cut(stem, NAME_BYTES_MAX - utf8(end).byteLength) + end;
}

/** Cuts a text to at most `bytesMax` bytes without splitting a code point. */
function cut(text: string, bytesMax: number): string {
  if (utf8(text).byteLength <= bytesMax) return text;
  let kept = '';
  let bytes = 0;
  for (const char of text) {
    bytes += utf8(char).byteLength;
    if (bytes > bytesMax) break;
    kept += char;
  }
  return kept;
}
