/**
 * The ops of a new text file. The general way takes the file for an edit of an empty one: it parses
 * and compares both, looks up what the worknode holds, and renders the result to check it. A new
 * file with sound front matter needs none of that. A test checks that both ways give the same ops.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { add, set } from '../../crdt/set.js';
import { checkFieldValueSize } from '../../crdt/value.js';
import type { Replica } from '../../repo/replica.js';
import type { Field } from '../fields/field.js';
import { firstFieldOps } from '../fields/fieldOps.js';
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
  for (const { crdt, value } of fields.values()) {
    if (crdt === 'register') checkFieldValueSize(value);
    // A counter or an empty set may show otherwise than the file has it.
    else if (crdt === 'counter' || value.length === 0) return null;
    else set.check(set.empty(), add(value));
  }
  const written = firstFieldOps(node, fields, replica.author.writingLog());
  return { ops: [...firstTextOps(node, text), ...written], fields };
}
