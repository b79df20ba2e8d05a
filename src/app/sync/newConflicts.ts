/** Finds the conflicts that no sync has reported yet, however they arrived. */
import { rethrowIfBug } from '../../core/errors.js';
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import type { Replica } from '../../repo/replica.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { listConflicts } from '../../tree/conflicts/conflicts.js';
import type { ConflictResult } from '../results/conflict.js';
import { firstFew } from '../results/counted.js';
import { noteOf, type ConflictNote } from '../trouble/conflictNotes.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';

/** The keys of the reported conflicts. If the file is lost, they are reported a second time. */
const PATH = 'reported-conflicts';

/** A file with a new conflict. Of several in one file, this describes the first. */
export interface ConflictedFile extends Pick<ConflictResult, 'path' | 'kind'> {
  readonly field?: string;
  readonly line?: number;
}

export const CONFLICTED_SHAPE = 'conflicted?: [{path, kind, field?, line?}]';

export function conflictNotesOf(replica: Replica): readonly ConflictNote[] {
  return listConflicts(replica).map((conflict) => noteOf(replica, conflict));
}

/** Returns the files with new conflicts, and records those as reported. */
export async function takeNewConflicts(
  replica: Replica,
  openCount: number,
): Promise<readonly ConflictedFile[]> {
  const { storage } = replica.ports;
  const reported = (await readJsonCache<readonly string[]>(storage, PATH)) ?? [];
  if (openCount + reported.length === 0) return [];
  const notes = conflictNotesOf(replica);
  const keys = notes.map(({ key }) => key);
  if (String(keys) !== String(reported))
    await writeJsonCache(storage, PATH, keys).catch(rethrowIfBug);
  return conflictedFiles(notes, new Set(reported));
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

const FILES_NAMED_MAX = 10;

/** Writes a line to standard error, even with `--quiet`: a script goes on reading those files. */
export async function warnOfNewConflicts(
  context: Context,
  files: readonly ConflictedFile[] = [],
): Promise<void> {
  const { shared, inBatch } = context;
  const [first, second] = files.map(({ path }) => path);
  if (first === undefined) return;
  const names = firstFew(
    files.map(({ path }) => path),
    FILES_NAMED_MAX,
  );
  const argument = pathAsShellArgument(shared.session?.pathFromCurrentFolder?.(first) ?? first);
  const text =
    second === undefined
      ? `new conflict in ${first}; no version is lost; to choose: wn conflicts ${argument}`
      : `new conflicts in ${names}; no version is lost; to choose: wn conflicts`;
  await warnEvenIfQuiet(context, inBatch ? text : `wn: ${text}`);
}
