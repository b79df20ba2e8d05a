/** Finds the fields from which callers draw numbers. No schema declares them, so their history decides. */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { requestOfEntry } from '../../consensus/purge/eraseLedger.js';
import {
  fieldAddressKey,
  isCounted,
  isDraw,
  isLowering,
  isRaise,
  numberWritesIn,
  type FieldAddress,
  type NumberWrite,
} from '../../consensus/strong/draws.js';
import type { Request } from '../../consensus/strong/types.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { currentValue } from './void/voidState.js';

const WRITES_READ_MAX = 16;
/** Another field of the same file may have a long history. */
const COMMITS_READ_MAX = 10_000;

/** True if the field's last writes include draws, and nobody has counted it down, as with a stock. */
export function isCounter(replica: Replica, ledger: Ledger, field: FieldAddress): boolean {
  const writes = lastWrites(replica, ledger, field);
  let [isDeclared, steps] = [false, 0];
  for (const [at, { write, request }] of writes.entries()) {
    if (write === undefined || request === null) continue;
    const before = writes[at + 1]?.write?.value;
    if (isCounted(request, write) && isLowering(before, write.value)) return false;
    isDeclared ||= isCounted(request, write) || isRaise(request);
    if (isDraw(request, write, before)) steps += 1;
  }
  // A single step of one may be a change of priority.
  return isDeclared || steps > 1;
}

/** Newest first. */
function lastWrites({ strong: { history } }: Replica, ledger: Ledger, field: FieldAddress) {
  const found: { write: NumberWrite | undefined; request: Request | null }[] = [];
  const key = fieldAddressKey(field);
  let left = COMMITS_READ_MAX;
  for (const { index } of history.commits({ node: field.node })) {
    if (found.length === WRITES_READ_MAX || left-- === 0) break;
    const sets = history
      .commit(index)
      .writes.filter((write) => write.effect === 'set' && fieldAddressKey(write) === key);
    if (sets.length === 0) continue;
    const entry = orNull(() => ledger.entries(index, index + 1, Infinity)[0]);
    found.push({ write: numberWritesIn(sets)[0], request: entry ? requestOfEntry(entry) : null });
  }
  return found;
}

/** The counters of a file, with their present numbers. */
export function countersOf(replica: Replica, ledger: Ledger, node: NodeId): readonly NumberWrite[] {
  if (replica.view.pathOf(node) === null) return [];
  const fields = [...(ledger.state.nodes.get(node)?.fields.values() ?? [])];
  return numberWritesIn(
    fields.map(({ path, type }) => {
      return { node, path, type, value: currentValue(replica, ledger, { node, path }) };
    }),
  ).filter((field) => isCounter(replica, ledger, field));
}

export function allCounters(replica: Replica, ledger: Ledger): readonly NumberWrite[] {
  const nodes = replica.index.nodesWithStrongWrites(Infinity) ?? [];
  return [...nodes].flatMap((node) => countersOf(replica, ledger, node));
}
