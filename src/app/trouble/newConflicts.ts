/** Finds the conflicts that no sync has reported yet, however they arrived. */
import { rethrowIfBug } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { countConflicts, listConflicts } from '../../tree/conflicts/conflicts.js';
import type { ConflictedFile } from '../results/notices.js';
import type { Repository } from '../workspace/repository.js';
import { noteOf, type ConflictNote } from './conflictNotes.js';
import { readConflictTally } from '../../tree/conflicts/conflictTally.js';

/** The keys of the reported conflicts. If the file is lost, they are reported a second time. */
const PATH = 'reported-conflicts';

export function conflictNotesOf(replica: Replica): readonly ConflictNote[] {
  return listConflicts(replica).map((conflict) => noteOf(replica, conflict));
}

export async function untoldConflicts(repository: Repository): Promise<readonly ConflictedFile[]> {
  if (readConflictTally(repository.replica) !== null) return [];
  return conflictedFiles(...(await updateReported(repository, [])));
}

export async function markConflictsTold(
  repository: Repository,
  told: readonly ConflictedFile[],
): Promise<void> {
  await updateReported(repository, told);
}

/** Also forgets the conflicts that are resolved. Returns the open ones, and the reported keys. */
async function updateReported(
  { replica }: Repository,
  told: readonly ConflictedFile[],
): Promise<readonly [readonly ConflictNote[], ReadonlySet<string>]> {
  const { storage } = replica.ports;
  const before = new Set(await readJsonCache<readonly string[]>(storage, PATH));
  const notes = countConflicts(replica) === 0 ? [] : conflictNotesOf(replica);
  const paths = new Set(told.map(({ path }) => path));
  const keys = notes.flatMap(({ key, conflict }) =>
    before.has(key) || paths.has(conflict.path) ? key : [],
  );
  if (String(keys) !== String([...before]))
    await writeJsonCache(storage, PATH, keys).catch(rethrowIfBug);
  return [notes, new Set(keys)];
}

export function conflictedFiles(
  notes: readonly ConflictNote[],
  knownKeys: ReadonlySet<string>,
): readonly ConflictedFile[] {
  const files = new Map<string, ConflictedFile>();
  for (const { key, conflict } of notes) {
    const { path, kind, field, place } = conflict;
    if (knownKeys.has(key) || files.has(path)) continue;
    files.set(path, { path, kind, ...(field && { field }), ...(place && { line: place.line }) });
  }
  return [...files.values()];
}
