/** Finds the ops of a new file that fit into a short record (`index/newFiles.ts`). */
import { orNull } from '../../core/errors.js';
import type { StampedOp } from '../../core/model/commit.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { fieldTypeByNumber } from '../../crdt/registry.js';
import type { NewFile, NewFileOp } from '../index/newFiles.js';
import type { LogNumber } from '../index/records.js';
import { RUN_TOUCHES_MAX } from '../index/touches.js';

export type FieldOp = Extract<Op, { op: 'field' }>;

/** These ops can't conflict, and what they do depends on nothing else. */
export interface FirstOps {
  /** The create op, and the ops on the file that follow it at once. */
  readonly ops: readonly StampedOp[];
  readonly text: string | null;
  readonly fields: readonly FieldOp[];
}

/** `ops[start]` creates the file `node`, in the log `own`. */
export function firstOpsOf(
  node: NodeId,
  ops: readonly StampedOp[],
  start: number,
  own: LogId,
): FirstOps {
  const { offset } = ops[start]!;
  const fields: FieldOp[] = [];
  let text: string | null = null;
  let count = 1;
  for (; count < RUN_TOUCHES_MAX && ops[start + count]?.offset === offset + count; count++) {
    const { op } = ops[start + count]!;
    if (op.op === 'field' && op.node === node && isFirstWrite(op, fields, own)) fields.push(op);
    else if (op.op === 'text' && op.node === node && text === null) {
      text = op.base === null ? insertedText(op, 0) : null;
      if (text === null) break;
    } else break;
  }
  if (mayHideContent(fields, text, own)) return { ops: [ops[start]!], text: null, fields: [] };
  return { ops: ops.slice(start, start + count), text, fields };
}

export function newFileOf(
  { parent, name }: Op & { op: 'create' },
  first: FirstOps,
  log: LogNumber,
  seq: number,
  contentMsOf: (op: StampedOp) => number | null,
): NewFile {
  const { at, offset } = first.ops[0]!;
  const ops = first.ops.map((stamped): NewFileOp => {
    const { op } = stamped;
    const contentMs = contentMsOf(stamped);
    return op.op === 'field' ? [contentMs, op.path, op.type, op.arg] : [contentMs];
  });
  return { at, parent, name, log, seq, offset, ops };
}

/** True unless the file has only a text, or only a whole content. See `hiddenText.ts`. */
function mayHideContent(fields: readonly FieldOp[], text: string | null, own: LogId): boolean {
  const format = fields.find(({ path }) => path[0] === ATTRIBUTE.format);
  if (format === undefined) return fields.some(({ path }) => path[0] === ATTRIBUTE.body);
  if (text !== null || format.type !== register.number) return true;
  return register.decode(format.arg, own).value !== 'whole';
}

function isFirstWrite(
  { path, type, arg }: FieldOp,
  before: readonly FieldOp[],
  own: LogId,
): boolean {
  if (path.length > 1 || before.some((other) => other.path[0] === path[0])) return false;
  return orNull(() => fieldTypeByNumber(type)?.decode(arg, own)) != null;
}

/** The text that an op inserts at `position`. Null if the op does anything else. */
export function insertedText(op: Op & { op: 'text' }, position: number): string | null {
  const { runs, tombstones, instead = [] } = op;
  const [at, what] = runs[0] ?? [];
  if (tombstones || instead.length > 0 || runs.length !== 1 || at !== position) return null;
  return typeof what === 'string' && what !== '' && what.isWellFormed() ? what : null;
}
