/**
 * Computes the files that a draft's ops will give, from the ops and the view alone. It must not use
 * what the commit has computed on the way, or it would repeat that computation's errors.
 */
import { stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op } from '../../core/model/op.js';
import { EOLS, type EolAndBom } from '../../core/text/textForm.js';
import { applyFieldOp, emptyFields, shownFieldAt, shownFields } from '../../crdt/registry.js';
import type { Value } from '../../crdt/value.js';
import type { Replica } from '../../repo/replica.js';
import { asShown, type FieldOrUnset } from '../fields/field.js';
import { resolveByLatestDate } from '../fields/latestDate.js';

export type ContentOp = Extract<Op, { op: 'text' | 'field' }>;

export type PlannedFile = PlannedText | { readonly kind: 'whole'; readonly body: Value };

export interface PlannedText {
  readonly kind: 'text';
  /** Without the fields. */
  readonly text: string;
  readonly fields: ReadonlyMap<string, FieldOrUnset>;
  readonly form: EolAndBom;
}

/** Later than any real time. */
const LATER = 1n << 63n;
const CONTENT_ATTRIBUTES: readonly unknown[] = [
  ATTRIBUTE.body,
  ATTRIBUTE.format,
  ATTRIBUTE.eol,
  ATTRIBUTE.bom,
];

/** Yields the ops that change a file's bytes, file by file, so that a large draft needs little memory. */
export function* contentOpsByFile(ops: Iterable<Op>): Iterable<readonly ContentOp[]> {
  let ofFile: ContentOp[] = [];
  for (const op of ops) {
    if (op.op !== 'text' && op.op !== 'field') continue;
    const name = op.op === 'field' ? op.path[0] : '';
    if (typeof name !== 'string' && !CONTENT_ATTRIBUTES.includes(name)) continue;
    if (ofFile.length > 0 && ofFile[0]!.node !== op.node) {
      yield ofFile;
      ofFile = [];
    }
    ofFile.push(op);
  }
  if (ofFile.length > 0) yield ofFile;
}

/** What `View.content` will give after `ops`. `isNew` saves the look-up of the worknode. */
export function plannedFile(
  replica: Replica,
  node: NodeId,
  ops: readonly ContentOp[],
  isNew: boolean,
): PlannedFile {
  const own = replica.author.writingLog();
  const record = isNew ? null : replica.view.record(node);
  const written = new Set<unknown>();
  let states = record?.fields ?? emptyFields();
  for (const [index, op] of ops.entries()) {
    if (op.op !== 'field') continue;
    const at = stamp(LATER + BigInt(index), own);
    states = applyFieldOp(states, op.path, op.type, op.arg, own, at) ?? states;
    written.add(op.path[0]);
  }
  const attribute = (which: number) => shownFieldAt(states, [which])?.value;
  const body = attribute(ATTRIBUTE.body);
  if (typeof body !== 'string' && body !== undefined && attribute(ATTRIBUTE.format) === 'whole')
    return { kind: 'whole', body };
  const fields = new Map<string, FieldOrUnset>();
  for (const field of shownFields(states)) {
    const [name] = field.path;
    if (typeof name !== 'string' || field.path.length > 1) continue;
    fields.set(
      name,
      asShown(written.has(name) ? field : resolveByLatestDate(replica, node, field)),
    );
  }
  const edits = ops.filter((op) => op.op === 'text');
  const text =
    typeof body === 'string'
      ? body
      : replica.fold.documents.textAfter(node, record?.document ?? null, own, edits);
  const eol = attribute(ATTRIBUTE.eol);
  const form = {
    eol: EOLS.find((known) => known === eol) ?? 'lf',
    bom: attribute(ATTRIBUTE.bom) === true,
  };
  return { kind: 'text', text, fields, form };
}
