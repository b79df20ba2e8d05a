/**
 * Keeps a second copy of the tree state's entries for the files that a purge has yet to remove. The
 * purge erases the names and contents from which a damaged state is rebuilt. Without this copy, such
 * a file would then count as new, and the next commit would bring its content back.
 *
 *     tree/purging   record(entry)…
 */
import { bufferOf } from '../../core/bytes.js';
import { encodeRecord, payloadsIn } from '../../core/model/frame.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import { packEntry, unpackEntry, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { statIfReadable } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';

const FILE = 'tree/purging';

/** Call this under the lock, before an order is accepted. `nodes` are those of all orders. */
export async function savePurgedEntries(
  replica: Replica,
  state: TreeState,
  nodes: ReadonlySet<NodeId>,
): Promise<void> {
  const entries = [
    ...lostEntries(replica, state),
    ...[...state.entries.values()].filter(({ node }) => nodes.has(node)),
  ];
  if (entries.length === 0) return forgetPurgedEntries(replica.ports.storage);
  const records = entries.map((entry) => encodeRecord(packEntry(entry)));
  await replica.ports.storage.replace(FILE, records);
}

/** They replace what a repair has guessed, as for the new file that `--keep` puts at the same path. */
export async function restorePurgedEntries({ replica, dir, state }: WritePlanInput): Promise<void> {
  const put = lostEntries(replica, state).filter(
    ({ path, type }) => statIfReadable(dir, path)?.kind === type,
  );
  if (put.length > 0) await state.store(replica, put);
}

/** Call this before any other file can take the path of a purged one. */
export function forgetPurgedEntries(storage: Storage): Promise<void> {
  return storage.remove(FILE);
}

function lostEntries({ purges, ports }: Replica, state: TreeState): readonly TreeEntry[] {
  const bytes = purges.isDue('files') ? ports.storage.readSync(FILE) : null;
  return payloadsIn(bytes)
    .flatMap((payload) => unpackEntry(bufferOf(payload), 0) ?? [])
    .filter(({ node }) => purges.scope.nodes.has(node) && state.pathOf(node) === null);
}
