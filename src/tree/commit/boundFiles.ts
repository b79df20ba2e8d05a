/** Finds the files that only strong commits can change, so that users know before a commit fails. */
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import {
  type StrongNeed,
  withStrongCommitHints,
  firstStrongOnlyField,
  releaseNamesOf,
  whyDeleteIgnored,
  whyEditNeedsStrong,
} from '../fields/owned.js';
import type { UncommittedChange } from '../scan/uncommitted.js';
import type { TreeState } from '../snapshot/state.js';
import { editedFields } from '../text/editedFields.js';
import type { WorkCopy } from './workCopy.js';
import type { HeldPath } from '../paths/holds.js';

/** Reading a worknode's record costs more than reading this many keys of the index. */
const KEYS_PER_RECORD = 10;

/** What a strong commit has bound: from then on, only strong commits can change these fields. */
export interface BoundFile {
  readonly path: string;
  /** `body` stands for the content. */
  readonly fields: readonly string[];
}

export type Files = Pick<WorkCopy, 'replica' | 'dir' | 'schemaInForce'>;

/** What the entry `index` has bound. Leaves out fields that `wn.yaml` reserves anyway. */
export function filesBoundBy(
  work: Omit<Files, 'dir'>,
  index: number,
  nodes: readonly NodeId[],
): readonly BoundFile[] {
  return [...new Set(nodes)].flatMap((node) => boundFile(work, node, index) ?? []);
}

/** What any entry has bound in this file, and none has released. */
export function boundFieldsOf(work: Omit<Files, 'dir'>, path: string): readonly string[] {
  const node = work.replica.view.entry(path)?.node;
  return node === undefined ? [] : (boundFile(work, node)?.fields ?? []);
}

function boundFile(work: Omit<Files, 'dir'>, node: NodeId, index?: number): BoundFile | null {
  const { view } = work.replica;
  const taken = [...(view.record(node).strong?.fields.values() ?? [])]
    .filter(({ taken, released }) => taken.index === (index ?? taken.index) && released === null)
    .map(({ path }) => path)
    .filter(([name]) => typeof name === 'string' || name === BODY_FIELD_PATH[0]);
  const path = taken.length === 0 ? null : view.pathOf(node);
  if (path === null) return null;
  const schema = work.schemaInForce();
  const bound = taken.filter(([name]) => firstStrongOnlyField(schema, path, [name]) === null);
  return bound.length === 0 ? null : { path, fields: releaseNamesOf(bound) };
}

/** The changes that an ordinary commit would leave out. Reads only files with strong fields. */
export function changesNeedingStrong(
  work: Files,
  { entries }: TreeState,
  changes: readonly UncommittedChange[],
): readonly HeldPath[] {
  const { replica, dir } = work;
  const schema = work.schemaInForce();
  const reserving = schema.types.filter(({ fields }) =>
    [...fields.values()].some(({ strong }) => strong),
  );
  if (replica.strong.index === 0 && reserving.length === 0) return [];
  const strongNodes = replica.index.nodesWithStrongWrites(KEYS_PER_RECORD * changes.length);
  const whyOf = (change: UncommittedChange): StrongNeed | null => {
    const { path, from = path, change: kind } = change;
    const entry = kind === 'added' ? undefined : entries.get(from);
    if (entry === undefined) return null;
    const isOrdinary = kind !== 'deleted' && strongNodes?.has(entry.node) === false;
    const strong = isOrdinary ? null : replica.view.record(entry.node).strong;
    // A commit takes such a file as new.
    if (strong?.deleted === true) return null;
    if (kind === 'deleted') {
      const why = whyDeleteIgnored(strong);
      return why === null ? null : { path, message: why };
    }
    if (strong === null && !reserving.some((type) => type === schema.typeOf(path))) return null;
    // The file may have become unreadable since the scan.
    const written = orNull(() => editedFields({ replica, dir, schema }, entry, change)) ?? [];
    return whyEditNeedsStrong(strong, path, written, schema);
  };
  return withStrongCommitHints(changes.flatMap((change) => whyOf(change) ?? []));
}
