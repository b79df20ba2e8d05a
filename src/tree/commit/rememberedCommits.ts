/** Stores the strong commits that have lost a race, until their disputed edits are committed or dropped. */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';
import { readLostNotes } from './lostNotes.js';
import type { TreeState } from '../snapshot/state.js';
import { compareWithDisk, statOf } from '../write/onDisk.js';
import type { TrackedFolder } from '../write/plan.js';

const STORED_AT = 'tree/commits-to-repeat.json';

/** `node` finds the file after a move. */
export interface NamedFile {
  readonly path: string;
  readonly node?: NodeId | undefined;
}

export interface RememberedCommit {
  readonly message: string | null;
  readonly under: readonly NamedFile[];
  /** What it had changed at those paths. Absent if 0.7.0 has stored the commit. */
  readonly files?: readonly NamedFile[];
  /** `file` is null for an expectation about the commit's only path. */
  readonly expect: readonly { readonly file: NamedFile | null; readonly condition: string }[];
  readonly token?: number | undefined;
  /** Its disputed edits. If all are committed or dropped, a later race must not get this message. */
  readonly edits: readonly string[];
}

/** Names an uncommitted edit by its file, and by the version that it began from. */
export function editAt({ entries }: TreeState, path: string): string {
  const entry = entries.get(path);
  return entry === undefined ? path : `${entry.node} ${entry.hash}`;
}

export function storedLostCommits(storage: Storage): readonly RememberedCommit[] {
  const stored = decodeCheckedJson(storage.readSync(STORED_AT));
  return (stored as { readonly commits: readonly RememberedCommit[] } | null)?.commits ?? [];
}

/** Those of which a disputed edit is still uncommitted. Looks at no other file. */
export function openLostCommits(places: TrackedFolder): readonly RememberedCommit[] {
  return storedLostCommits(places.replica.ports.storage).filter(({ edits }) =>
    edits.some((edit) => orNull(() => isUncommitted(places, edit)) !== false),
  );
}

function isUncommitted({ replica, dir, state }: TrackedFolder, edit: string): boolean {
  const [, node, hash] = /^([0-9a-f]{32}) ([0-9a-f]*)$/.exec(edit) ?? [];
  if (node === undefined) return !state.entries.has(edit) && statOf(dir, edit) !== null;
  const entry = state.entryOf(node);
  if (entry === undefined || entry.hash !== hash) return false;
  const isReopened = readLostNotes(replica).get(node)?.isReopened === true;
  return isReopened || compareWithDisk(dir, entry).is !== 'same';
}

export async function storeLostCommits(
  storage: Storage,
  commits: readonly RememberedCommit[],
): Promise<void> {
  if (commits.length > 0) await storage.replace(STORED_AT, encodeCheckedJson({ commits }), false);
  else if ((await storage.size(STORED_AT)) !== null) await storage.remove(STORED_AT);
}
