/** Applies the limits of fields to an edit before any op is made, and names the field and its file. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { emptyFields, fieldState, type NodeFieldStates } from '../../crdt/registry.js';
import { set } from '../../crdt/set.js';
import { checkFieldValueSize } from '../../crdt/value.js';
import type { FieldEdits, FieldOrUnset } from './field.js';
import { setChangeArg } from './fieldOps.js';

/** The fields of a tracked file: their states, and the values that the editing user saw. */
export interface FieldsBefore {
  readonly states: NodeFieldStates;
  readonly seen: ReadonlyMap<string, FieldOrUnset>;
}

/** Throws `too_large` unless `fieldOps` would take the edits. `before` is absent for a new file. */
export function checkFieldEdits(path: string, edits: FieldEdits, before?: FieldsBefore): void {
  for (const name of [...edits.set.keys(), ...edits.unset]) {
    const [had = 'unset', has] = [before?.seen.get(name), edits.set.get(name)];
    const from = had !== 'unset' && had.crdt === 'set' ? had.value : [];
    const to = has?.crdt === 'set' ? has.value : [];
    try {
      if (has?.crdt === 'register') checkFieldValueSize(has.value);
      if (from.length + to.length === 0) continue;
      const state = fieldState(before?.states ?? emptyFields(), [name], set);
      set.check(state, setChangeArg(state, from, to));
    } catch (error) {
      const { code, message, ofPath = message, wording } = rethrowIfBug(error);
      const why = say`its field ${name} is too large: ${ofPath}`;
      throw new WnError(code, say`${path}: ${why}; nothing was written`, {
        hint: wording.hint,
        ofPath: why,
      });
    }
  }
}
