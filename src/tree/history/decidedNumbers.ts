/**
 * Finds whole numbers that the group has decided, and that an older version of their file would turn
 * back. Jobs draw build numbers from such fields, and would then get the same ones again.
 */
import type { NodeId } from '../../core/model/ids.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { pathKey } from '../../crdt/registry.js';
import type { StrongField } from '../../repo/fold/api.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';

interface DecidedNumber extends StrongField {
  readonly name: string;
  readonly value: number;
}

function decidedNumbersOf({ view }: Replica, node: NodeId): readonly DecidedNumber[] {
  const fields = [...(view.record(node).strong?.fields.values() ?? [])];
  return fields.flatMap(({ value, ...field }) =>
    field.released === null && typeof field.path[0] === 'string' && Number.isSafeInteger(value)
      ? { ...field, name: field.path.join('.'), value: value as number }
      : [],
  );
}

/** `++` counts a missing field as 0. Null if the number doesn't go back. */
function lowerValue({ value }: DecidedNumber, next: unknown): number | null {
  const number = next ?? 0;
  return typeof number === 'number' && number < value ? number : null;
}

/**
 * Why the restore of a folder leaves out this file; null if it needn't. Only the ledger shows `++`,
 * so here a counter is a number whose last change added one.
 */
export function whyCounterStays(
  replica: Replica,
  past: FoldedState,
  { node, path }: ViewEntry,
): UserText | null {
  for (const field of decidedNumbersOf(replica, node)) {
    const { name, value, index } = field;
    const then = lowerValue(field, past.view.fields(node).get(name)?.value);
    if (then === null) continue;
    const before = replica.strong.history.nodeAt(node, index - 1)?.fields.get(pathKey(field.path));
    if ((before?.value ?? then) !== value - 1) continue;
    if (past.view.pathOf(node) === null)
      return say`it was made later, but jobs may draw from its counter ${name}; to delete it: ${wn('rm', [workspacePath(path)], { strong: true })}`;
    return `its counter ${name} would go back from ${value} to ${then}, and numbers would go out twice`;
  }
  return null;
}
