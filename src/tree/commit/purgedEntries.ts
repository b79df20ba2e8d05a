/**
 * Keeps a second copy of the tree state's entries for the files that a purge has yet to remove. The
 * purge erases the names and contents from which a damaged state is rebuilt. Without this copy, such
 * a file would then count as new, and the next commit would bring its content back. The copy also has
 * entries for ignored files that the state no longer tracks, since only the history can identify those.
 *
 *     tree/purging   record(entry)…
 */
import { bufferOf, utf8 } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import { encodeRecord, payloadsIn } from '../../core/model/frame.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Storage, WorkDir } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { whyUnsafePath } from '../paths/names.js';
import { unsyncedTest } from '../scan/unsynced.js';
import { packEntry, unpackEntry, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { fileBytesOf, readFileBytes } from '../text/fileBytes.js';
import { nearestBase } from '../text/nearestBase.js';
import { statIfReadable } from '../write/onDisk.js';
import type { TrackedFolder, WritePlanInput } from '../write/plan.js';
import { staleEntry } from './revival.js';
import { wasBody } from './uniteCopies.js';

const FILE = 'tree/purging';

/** Call this under the lock, before an order is accepted. `nodes` are those of all orders. */
export async function savePurgedEntries(
  replica: Replica,
  state: TreeState,
  dir: WorkDir,
  nodes: ReadonlySet<NodeId>,
): Promise<void> {
  const entries = [
    ...untrackedEntries({ replica, dir, state }, nodes),
    ...lostEntries(replica, state),
    ...[...state.entries.values()].filter(({ node }) => nodes.has(node)),
  ];
  if (entries.length === 0) return forgetPurgedEntries(replica.ports.storage);
  const records = entries.map((entry) => encodeRecord(packEntry(entry)));
  await replica.ports.storage.replace(FILE, records);
}

/** The delete of a file that `.wnignore` names leaves the file on disk, and drops its entry. */
function untrackedEntries(
  { replica, dir, state }: TrackedFolder,
  nodes: ReadonlySet<NodeId>,
): readonly TreeEntry[] {
  const { view, purges } = replica;
  const isUnsynced = unsyncedTest(dir);
  const byPath = new Map<string, TreeEntry>();
  for (const node of nodes) {
    const type = view.record(node).created?.type;
    if (type === undefined || purges.scope.nodes.has(node) || state.pathOf(node) !== null) continue;
    const path = lastKnownPath(view, node);
    if (whyUnsafePath(path) !== null || state.entries.has(path)) continue;
    if (!isUnsynced({ path, type }) || statIfReadable(dir, path)?.kind !== type) continue;
    // Several purged files may have had this path.
    if (byPath.get(path)?.hash) continue;
    const blank = { path, node, type, stamp: null, hash: '', base: null, invalid: false };
    const hash = type === 'folder' ? null : orNull(() => hashIfCommitted(replica, dir, blank));
    byPath.set(path, { ...blank, hash: hash ?? '' });
  }
  return [...byPath.values()];
}

/** The hash of what is on disk, if that is a version of the worknode. */
function hashIfCommitted(replica: Replica, dir: WorkDir, entry: TreeEntry): string | null {
  const { node, path, type } = entry;
  const file =
    type === 'symlink'
      ? fileBytesOf(utf8(dir.readLink(path) ?? ''))
      : readFileBytes(dir, path, dir.stat(path)?.size ?? 0);
  if (file === null) return null;
  const { bytes, hash } = file;
  if (wasBody(replica, node, hash) || staleEntry(replica, entry).hash === hash) return hash;
  const text = bytes && { node, path, bytes, recorded: null, wasUpToDate: false };
  return text && nearestBase(replica, text, true)?.hash === hash ? hash : null;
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
