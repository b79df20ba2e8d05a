/**
 * Records what a command has left at its outputs, where that differs from the workspace's files
 * (docs/design/job-folders.md). The record is made and deleted in one commit, so it is in no folder.
 */
import { parseJson } from '../../core/encoding/json.js';
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import { asValue } from '../../crdt/value.js';
import { encodeBlobRef, type BlobRef } from '../../repo/blobs/api.js';
import type { FoldedState, StateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { registerWriteOp } from '../../tree/fields/fieldOps.js';
import { isJobsFolder } from '../../tree/history/jobRecords.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { textOps } from '../../tree/text/textOps.js';
import { readJobField, type LoadedJob } from '../client/load.js';
import { JOBS_FOLDER } from '../model/job.js';

/** The attempt, the number of files that it has kept, and the id of its record if it needs one. */
export const LEFT_FIELD = 'left';

export interface OutputRecord {
  /** After a success: files that the workspace has at the outputs, and that the command hasn't left. */
  readonly foreign?: readonly string[];
  /** Files that the command has left as it got them, and that the workspace has in no such version. */
  readonly asGiven?: readonly string[];
  /** After a failure: the changed files. */
  readonly packed?: readonly PackedFile[];
  /** The worknode whose blob has their contents, one after another. */
  readonly pack?: NodeId;
  /** After a failure: the changed files that may not be stored. */
  readonly omitted?: readonly { readonly path: string; readonly why: string }[];
}

export interface PackedFile {
  readonly path: string;
  readonly size: number;
  readonly executable: boolean;
  readonly isPrivate: boolean;
}

/** Call it in `live.commit`. Returns the value for `LEFT_FIELD`. */
export async function storeOutputRecord(
  work: WorkCopy,
  { node, job }: LoadedJob,
  fileCount: number,
  record: OutputRecord,
  pack: BlobRef | null = null,
): Promise<string> {
  const { replica } = work;
  const words: (string | number)[] = [job.attempt, fileCount];
  if (Object.values(record).flat().length === 0) return words.join(' ');
  await work.change(
    null,
    (draft) => {
      // The caller has checked the contents.
      draft.takesSecrets = true;
      const folder = replica.view.record(node).placed!.parent;
      const create = (ending: string): NodeId =>
        draft.create(folder, `${job.name}.${job.attempt}.${ending}`, 'file');
      const [list, contents] = [create('left'), pack && create('out')];
      const text = JSON.stringify({ ...record, ...(contents && { pack: contents }) });
      for (const op of textOps(replica, list, [], diffToTextRuns('', text))) draft.add(op);
      if (contents !== null) {
        const body = asValue(encodeBlobRef(pack!));
        draft.add(registerWriteOp(replica, contents, [ATTRIBUTE.body], body, undefined));
        draft.add(registerWriteOp(replica, contents, [ATTRIBUTE.format], 'whole', undefined));
        draft.add({ op: 'delete', node: contents });
      }
      draft.add({ op: 'delete', node: list });
      words[2] = list;
    },
    { skipsCheck: true },
  );
  return words.join(' ');
}

interface LeftField {
  /** A purge erases a file from the job's state, too. Only this number then shows that one is missing. */
  readonly fileCount: number;
  /** Absent if the attempt needs no record. */
  readonly record: NodeId | undefined;
}

/** Null if the last attempt has recorded nothing. */
export function leftFieldOf(replica: Replica, { node, job }: LoadedJob): LeftField | null {
  const value = readJobField(replica, node, LEFT_FIELD);
  const [, attempt, count, record] =
    /^(\d+) (\d+)(?: ([0-9a-f]{32}))?$/.exec(typeof value === 'string' ? value : '') ?? [];
  return Number(attempt) === job.attempt ? { fileCount: Number(count), record } : null;
}

/** `built` is the job's own state, so no later edit of the record counts. Throws `invalid` after a purge. */
export function outputRecordOf(
  replica: Replica,
  found: LoadedJob,
  built: FoldedState,
): OutputRecord {
  const node = leftFieldOf(replica, found)?.record;
  const record = node ? parseOutputRecord(built.view.text(node)) : {};
  if (record !== null) return record;
  throw new WnError('invalid', `a purge has erased the outputs of ${found.job.name}`);
}

function parseOutputRecord(text: string): OutputRecord | null {
  const record = parseJson(text) as OutputRecord | null;
  if (typeof record !== 'object' || record === null) return null;
  const { foreign = [], asGiven = [], packed = [], omitted = [] } = record;
  return [foreign, asGiven, packed, omitted].every(Array.isArray) ? record : null;
}

/** The kept outputs of failed jobs that have a version of a file at or below one of `paths`. */
export function failedOutputsWith(replica: Replica, paths: readonly string[]): readonly NodeId[] {
  const { view, index } = replica;
  return (view.entry(JOBS_FOLDER)?.united ?? [])
    .flatMap((folder) =>
      index
        .namesEverIn(folder)
        .filter((name) => name.endsWith('.left'))
        .flatMap((name) => [...index.nodesEverNamed(folder, name)]),
    )
    .flatMap((node) => {
      const { pack, packed = [] } = parseOutputRecord(view.text(node)) ?? {};
      // Anybody who may write there can make such a record, so it must not lead to other files.
      const isPack =
        pack !== undefined &&
        view.record(pack).created?.name.endsWith('.out') &&
        isJobsFolder(replica, view.record(pack).created?.parent);
      return isPack && packed.some(({ path }) => matchesPathFilter(path, paths))
        ? [node, pack]
        : [];
    });
}

/** The files and links at a job's outputs. */
export function filesAt(
  { view }: Pick<StateAtMoment, 'view'>,
  tops: readonly string[],
): readonly ViewEntry[] {
  const entries = tops.flatMap((top) => {
    const entry = top === '' ? null : view.entry(top);
    if (top === '' || entry?.type === 'folder') return [...view.walk(top)];
    return entry ?? [];
  });
  const files = entries.filter(
    ({ type, path }) => type !== 'folder' && !matchesPathFilter(path, [JOBS_FOLDER]),
  );
  return [...new Map(files.map((entry) => [entry.path, entry])).values()];
}

/** What a job that has succeeded has left at its outputs. */
export interface LeftFiles {
  /** Those that `built` has in the job's version. */
  readonly entries: readonly ViewEntry[];
  readonly asGiven: readonly string[];
}

export function filesLeftBy(replica: Replica, found: LoadedJob, built: StateAtMoment): LeftFiles {
  const { foreign = [], asGiven = [] } = outputRecordOf(replica, found, built);
  const others = new Set([...foreign, ...asGiven]);
  const entries = filesAt(built, found.job.at!.output).filter(({ path }) => !others.has(path));
  return { entries, asGiven };
}
