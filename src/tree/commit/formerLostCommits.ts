/** Reads the former record of strong commits that lost a race, as pending commits. */
import { decodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { orNull } from '../../core/errors.js';
import { matchesPathFilter } from '../paths/names.js';
import { compareWithDisk, statOf } from '../write/onDisk.js';
import type { TrackedFolder } from '../write/plan.js';
import { readLostNotes } from './lostNotes.js';
import { addPendingCommit, type NamedFile, type PendingCommit } from '../race/pendingCommits.js';

const STORED_AT = 'tree/commits-to-repeat.json';

interface LostCommit extends Pick<PendingCommit, 'message' | 'under' | 'expect' | 'token'> {
  /** Absent in the oldest records. */
  readonly files?: readonly NamedFile[];
  /** Each is a worknode with the hash that its disputed edit began from, or the path of a new file. */
  readonly edits: readonly string[];
}

export function formerLostCommits(places: TrackedFolder): readonly PendingCommit[] {
  const { storage, clock } = places.replica.ports;
  const stored = decodeCheckedJson(storage.readSync(STORED_AT)) as { commits: LostCommit[] } | null;
  return (stored?.commits ?? []).flatMap(({ edits, files, ...commit }, index) => {
    if (edits.every((edit) => orNull(() => isUncommitted(places, edit)) === false)) return [];
    return {
      ...commit,
      id: `former-${index}`,
      sinceMs: Math.floor(storage.modifiedMs?.(STORED_AT) ?? clock.wallMs()),
      isStrong: true,
      files: files ?? commit.under.flatMap((top) => filesAt(places, top)),
    };
  });
}

/** Call it under the writer lock, before an update gives the edits another base. */
export async function importLostCommits(places: TrackedFolder): Promise<void> {
  const { storage } = places.replica.ports;
  if (storage.readSync(STORED_AT) === null) return;
  for (const commit of formerLostCommits(places)) await addPendingCommit(storage, commit);
  await storage.remove(STORED_AT);
}

function isUncommitted({ replica, dir, state }: TrackedFolder, edit: string): boolean {
  const [, node, hash] = /^([0-9a-f]{32}) ([0-9a-f]*)$/.exec(edit) ?? [];
  if (node === undefined) return !state.entries.has(edit) && statOf(dir, edit) !== null;
  const entry = state.entryOf(node);
  if (entry === undefined || entry.hash !== hash) return false;
  const isReopened = readLostNotes(replica).get(node)?.isReopened === true;
  return isReopened || compareWithDisk(dir, entry).is !== 'same';
}

function filesAt({ state, dir }: TrackedFolder, top: NamedFile): readonly NamedFile[] {
  const path = (top.node && state.pathOf(top.node)) ?? top.path;
  if (path !== '' && state.entries.get(path)?.type !== 'folder') return [top];
  return [...state.entries.values()]
    .filter((entry) => entry.type !== 'folder' && matchesPathFilter(entry.path, [path]))
    .filter((entry) => orNull(() => compareWithDisk(dir, entry).is) !== 'same')
    .map((entry) => ({ path: entry.path, node: entry.node }));
}
