/**
 * Writes the many files of a new copy with one sync of the disk. A power cut before that sync leaves
 * empty or torn files, which nobody could tell from the user's edits. So the files stay out of sight
 * until they are durable:
 *
 * 1. Write them into a hidden staging folder. Their entries are only in memory.
 * 2. Sync the disk.
 * 3. Record an intent for each file, as before any write.
 * 4. Move the top files and folders into the working directory, and record the entries.
 *
 * After a crash before step 4, the folder is as empty as the tree state, and the next command starts
 * again. After a later one, each file is whole or absent, which `recover.ts` of any version expects.
 */
import { batches } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FileAppend, StagingFolder } from '../../core/ports.js';
import { splitPath } from '../paths/names.js';
import { isEmptyCopy } from '../private/incoming.js';
import { isUntouched, signatureAfterWrite, type TreeEntry } from '../snapshot/entry.js';
import { StagedTreeState } from '../snapshot/stagedState.js';
import { FILES_PER_BATCH, MARKS_PER_WRITE, unmark } from './batches.js';
import type { PassTotals } from './passTotals.js';
import type { WritePlanInput } from './plan.js';

/** Writes the marked worknodes, and passes on those whose files are right. */
export type WriteNodes = (
  input: WritePlanInput,
  onUpToDate: (nodes: readonly NodeId[]) => Promise<void>,
) => Promise<PassTotals>;

const INTENTS_PER_RECORD = 2 * FILES_PER_BATCH;

/** Null if nothing was written, so that the caller must write the files one by one. */
export async function writeNewCopy(
  input: WritePlanInput,
  nodeCount: number,
  write: WriteNodes,
): Promise<PassTotals | null> {
  // A sync of the disk also waits for the writes of other programs, which a few files aren't worth.
  if (nodeCount <= FILES_PER_BATCH || !isEmptyCopy(input)) return null;
  const { replica, state } = input;
  const staged = StagedTreeState.empty(replica.ports.storage);
  const upToDate: NodeId[][] = [];
  const written = await stage(input, (staging) =>
    write({ ...input, dir: staging.dir, state: staged, isStaged: true }, async (nodes) => {
      upToDate.push([...nodes]);
    }),
  );
  if (written === null) return null;
  const { staging, outcome } = written;
  await announce(input, staged);
  const taken = new Set(staging.publish());
  const isTaken = (path: string): boolean => taken.has(splitPath(path)[0] ?? '');
  const lost = taken.size === 0 ? [] : [...staged.entries.keys()].filter(isTaken);
  await staged.store(replica, restampedTopFiles({ ...input, state: staged }, taken), lost);
  await state.takeAll(staged);
  outcome.written -= lost.length;
  // The next attempt meets the user's files as usual. It needs the marks for that.
  for (const name of taken) outcome.overtaken.add(name);
  if (taken.size > 0) return outcome;
  for (const nodes of batches(upToDate.flat(), () => 1, MARKS_PER_WRITE))
    await unmark(replica, nodes);
  return outcome;
}

/**
 * Steps 1 and 2. Null after a failure, such as a full disk: the ordinary way then writes as many
 * files as it can, and names the one that fails.
 */
async function stage(
  { replica, dir }: WritePlanInput,
  write: (staging: StagingFolder) => Promise<PassTotals>,
): Promise<{ readonly staging: StagingFolder; readonly outcome: PassTotals } | null> {
  try {
    const staging = dir.openStaging?.() ?? null;
    if (staging === null) return null;
    const outcome = await write(staging);
    if (await staging.sync()) return { staging, outcome };
    // Ctrl-C also ends the program that syncs.
    await replica.progress.step('writing', 0);
  } catch (error) {
    // Ctrl-C doesn't wait for the removal of all files. The next command removes them.
    if (!(error instanceof WnError) || error.code === 'interrupted') throw error;
  }
  dir.removeStaging?.();
  return null;
}

/** Step 3. Also notes the files that are so new that an edit might leave their stamp as it is. */
async function announce(
  { replica, state, nowMs }: WritePlanInput,
  staged: StagedTreeState,
): Promise<void> {
  const records: FileAppend[] = [];
  const racy: TreeEntry[] = [];
  const now = nowMs();
  for (const paths of batches(staged.entries.keys(), () => 1, INTENTS_PER_RECORD)) {
    const entries = paths.flatMap((path) => staged.entries.peek(path) ?? []);
    for (const entry of entries) {
      const stamp = entry.stamp && signatureAfterWrite(entry.stamp, now);
      if (stamp?.mtimeMs !== entry.stamp?.mtimeMs) racy.push({ ...entry, stamp });
    }
    const intents = entries.map((entry) => ({ entry, hash: entry.hash }));
    records.push(state.intentRecord(intents, []));
    // Frees the intents. After a failure, the state is loaded again, and has them from the journal.
    state.expect([]);
  }
  await replica.flush(null, records);
  await staged.store(replica, racy);
}

/** A rename changes a file's ctime. With the old one, each scan would read the file. */
function restampedTopFiles(
  { dir, state, nowMs }: WritePlanInput,
  taken: ReadonlySet<string>,
): readonly TreeEntry[] {
  return (dir.list('') ?? []).flatMap(({ name }) => {
    const entry = state.entries.peek(name);
    if (entry === undefined || entry.type === 'folder' || taken.has(name)) return [];
    const stat = dir.stat(name);
    if (stat === null || entry.stamp === null) return [];
    const moved = { ...entry, stamp: { ...entry.stamp, ctimeMs: stat.ctimeMs } };
    return isUntouched(moved, stat)
      ? [{ ...entry, stamp: signatureAfterWrite(stat, nowMs()) }]
      : [];
  });
}
