/**
 * The ops of a new text file. The general way takes the file for an edit of an empty one: it parses
 * and compares both, looks up what the worknode holds, and renders the result to check it. A new
 * file with sound front matter needs none of that. A test checks that both ways give the same ops.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { add, set } from '../../crdt/set.js';
import type { Replica } from '../../repo/replica.js';
import type { Field } from '../fields/field.js';
import { makeFieldOp } from '../fields/fieldOps.js';
import type { Schema } from '../fields/schema.js';
import { fieldsOfNewFile } from './parseFile.js';
import { firstTextOps } from './textOps.js';

export interface NewText {
  readonly ops: readonly Op[];
  /** The worknode will show these fields, and with them exactly the text. */
  readonly fields: ReadonlyMap<string, Field>;
}

/** Null if the file needs the general way. */
export function newTextOps(
  replica: Replica,
  node: NodeId,
  path: string,
  text: string,
  schema: Schema,
): NewText | null {
  const fields = text === '' ? null : fieldsOfNewFile(path, text, schema);
  if (fields === null) return null;
  const ops = [...firstTextOps(node, text)];
  for (const [name, field] of fields) {
    const op = firstFieldOp(replica, node, name, field);
    if (op === null) return null;
    ops.push(op);
  }
  return { ops, fields };
}

/** Null for a counter or an empty set, which may show otherwise than the file has them. */
function firstFieldOp(replica: Replica, node: NodeId, name: string, field: Field): Op | null {
  if (field.crdt === 'register') {
    const arg = { replaces: [], value: field.value };
    register.check(register.empty(), arg);
    return makeFieldOp(replica, node, [name], register, arg);
  }
  if (field.crdt === 'counter' || field.value.length === 0) return null;
  set.check(set.empty(), add(field.value));
  return makeFieldOp(replica, node, [name], set, add(field.value));
}
