/**
 * The moves of all tags are ops on the root. The index lists each also under an id of its tag, and under
 * an id for each of its topics, which no worknode has. So a reader finds the moves of one tag, or of
 * one build, without reading all others. Void moves are listed, too; readers check each move.
 */
import { fromHex } from '../../core/bytes.js';
import { decodeCanonical } from '../../core/encoding/canonical.js';
import { flag, id, list, record, uint, type Decoded } from '../../core/encoding/codec.js';
import { parseJson } from '../../core/encoding/json.js';
import type { OpGroup } from '../../core/model/commit.js';
import { hashEncodedHex } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import { isTagName } from '../../core/text/tagName.js';
import type { CommitRef, History } from '../history/history.js';
import { key, type Tables } from '../index/tables.js';
import type { FieldOp } from './newFiles.js';

/** The last line of a move's message begins like this if `wn deploy` has made it. JSON follows. */
export const RECORD_MARK = 'wn-deploy: ';

/** What the record of a move says (docs/design/deploy.md). */
export type MoveTopic =
  | `build ${string}`
  | 'undo'
  /** A release by a job with this production. */
  | `release for ${string}`
  /** A release of this folder. */
  | `folder ${string}`
  /** A release that has or keeps a folder inside this one. */
  | `inside ${string}`
  /** A release whose job names this other tag, or that has passed there before. */
  | `via ${string}`
  /** A move back by a job with this other production. */
  | `return for ${string}`;

const TAG_ROW = record('tag', {
  /** True if a move has a record of `wn deploy`. */
  hasRecords: flag,
  /** The ordinary moves that no other one has in its past. */
  tips: list('moves', record('commit', { log: id('log', 16), seq: uint('seq') })),
});
type TagRow = Decoded<typeof TAG_ROW>;

export function indexIdOfTag(root: NodeId, name: string, topic?: MoveTopic): NodeId {
  const parts = [fromHex(root), name, ...(topic === undefined ? [] : [topic])];
  return hashEncodedHex('wn/tag-moves/1', parts).slice(0, 32);
}

/** Each name that a move has had, sorted. */
export function tagRows(tables: Tables): readonly (TagRow & { readonly name: string })[] {
  const table = key.table('tag');
  return Array.from(tables.prefix(table), ([at, bytes]) => ({
    name: Buffer.from(at.slice(table.length), 'hex').toString(),
    ...TAG_ROW.decode(decodeCanonical(bytes, bytes.byteLength)),
  }));
}

export function tagRow(tables: Tables, name: string): TagRow {
  return tables.read(key.tag(name), TAG_ROW) ?? { hasRecords: false, tips: [] };
}

/** Unchecked JSON. Null for the message of a move by hand. */
export function jsonInMessage(message: string | undefined): unknown {
  const line = message?.split('\n').at(-1);
  return line?.startsWith(RECORD_MARK) === true ? parseJson(line.slice(RECORD_MARK.length)) : null;
}

/**
 * Updates the tag's row, and returns the ids under which to list the op. None unless the op begins like
 * a move (`tags/format.ts`).
 */
export function indexTagOp(
  history: History,
  ref: CommitRef,
  { node, arg }: FieldOp,
  groups: readonly (OpGroup | null)[],
): readonly NodeId[] {
  const [name, , , proposal] = Array.isArray(arg) ? (arg as readonly unknown[]) : [];
  if (typeof name !== 'string') return [];
  if (!isTagName(name)) return [indexIdOfTag(node, name)];
  const said = jsonInMessage(groups.flatMap((group) => group?.msg ?? [])[0]);
  const { hasRecords, tips } = tagRow(history.tables, name);
  history.tables.write(key.tag(name), TAG_ROW, {
    hasRecords: hasRecords || said != null,
    tips: proposal == null ? [...tips.filter((tip) => !history.inPast(tip, ref)), ref] : tips,
  });
  const topics = new Set(topicsOf(name, (said ?? {}) as Record<string, unknown>));
  return [undefined, ...topics].map((topic) => indexIdOfTag(node, name, topic));
}

function* topicsOf(name: string, said: Readonly<Record<string, unknown>>): Iterable<MoveTopic> {
  const texts = (...fields: readonly string[]): readonly string[] =>
    fields.flatMap((field) => said[field]).filter((value) => typeof value === 'string');
  for (const build of texts('build')) yield `build ${build}`;
  if (said['undoes'] !== undefined) yield 'undo';
  const production = texts('tags').at(-1) ?? name;
  if (said['step'] === 'return' && production !== name) yield `return for ${production}`;
  if (said['step'] !== 'release') return;
  yield `release for ${production}`;
  for (const tag of texts('tags', 'from')) if (tag !== name) yield `via ${tag}`;
  for (const folder of texts('folder', 'folders')) yield `folder ${folder}`;
  for (const path of texts('folder', 'folders', 'keeps'))
    for (const { index } of path.matchAll(/\//g)) yield `inside ${path.slice(0, index)}`;
}
