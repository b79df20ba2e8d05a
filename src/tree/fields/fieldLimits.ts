/** Applies the limits of fields to an edit before any op is made, so that its file can be left out. */
import { rethrowIfBug } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { fieldState } from '../../crdt/registry.js';
import { set } from '../../crdt/set.js';
import { checkFieldValueSize } from '../../crdt/value.js';
import type { Replica } from '../../repo/replica.js';
import type { FieldEdits, FieldOrUnset } from './field.js';
import { setChangeArg } from './fieldOps.js';

/** Null if `fieldOps` would take the edits. `node` is null for a new file. */
export function whyFieldEditsTooLarge(
  { view }: Replica,
  node: NodeId | null,
  seen: ReadonlyMap<string, FieldOrUnset>,
  edits: FieldEdits,
): string | null {
  for (const name of [...edits.set.keys(), ...edits.unset]) {
    const [had = 'unset', has] = [seen.get(name), edits.set.get(name)];
    const before = had !== 'unset' && had.crdt === 'set' ? had.value : [];
    const state = node === null ? set.empty() : fieldState(view.record(node).fields, [name], set);
    try {
      if (has?.crdt === 'register') checkFieldValueSize(has.value);
      set.check(state, setChangeArg(state, before, has?.crdt === 'set' ? has.value : []));
    } catch (error) {
      const { message, hint = 'shorten it' } = rethrowIfBug(error);
      return `its field ${name} is too large: ${message.replace(/; .*/, '')}; ${hint}`;
    }
  }
  return null;
}
