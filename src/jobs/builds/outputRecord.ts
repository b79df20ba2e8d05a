/**
 * Records what a command has left at its outputs, where that differs from the workspace's files
 * (docs/design/job-folders.md). The record is made and deleted in one commit, so it is in no folder.
 */
import { fromUtf8, utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import { orNull, WnError } from '../../core/errors.js';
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
import { matchesPathFilter, overlapsPathFilter, whyUnsafePath } from '../../tree/paths/names.js';
import { textOps } from '../../tree/text/textOps.js';
import { readJobField, type LoadedJob } from '../client/load.js';
import { whyUncommitted } from '../client/uncommittedOutputs.js';
import { piecesOf, type BytesOrPieces } from '../engine/fileContent.js';
import { JOBS_FOLDER } from '../model/job.js';

/** The attempt, the number of files that it has kept, and the id of its record if it needs one. */
export const LEFT_FIELD = 'left';

/** A longer list goes into the blob, because every copy keeps a text for ever, and a text has 4 MiB at most. */
const LIST_TEXT_BYTES_MAX = 256 * 1024;

export interface OutputRecord {
  /** After a success: files that the workspace has at the outputs, and that aren't the command's. */
  readonly foreign?: readonly string[];
  /** Files that the command has left as it got them, and that the workspace has in no such version. */
  readonly asGiven?: readonly string[];
  /** The changed files, if the worker hasn't committed them. */
  readonly packed?: readonly PackedFile[];
  /** The changed links. */
  readonly links?: readonly RecordedLink[];
  /** After a success without a commit: the files that the command has got and removed. */
  readonly removed?: readonly string[];
  /** After a failure: the changed files that may not be stored. */
  readonly omitted?: readonly { readonly path: string; readonly why: string }[];
}

export interface PackedFile {
  readonly path: string;
  readonly size: number;
  readonly executable: boolean;
  readonly isPrivate: boolean;
  /** Absent after a failure, since no job gets those files. */
  readonly hash?: string;
}

export interface RecordedLink {
  readonly path: string;
  readonly target: string;
}

/** The text of `jobs/NAME.ATTEMPT.left`. */
interface RecordText extends Omit<OutputRecord, 'packed'> {
  /** The worknode whose blob has the contents of the packed files, one after another. */
  readonly pack?: NodeId;
  /** A number is the length of the whole record, which then begins the blob. Version 0.10 refuses that. */
  readonly packed?: readonly PackedFile[] | number;
  /** With such a number: the job's outputs, for a purge on a copy that lacks the blob. */
  readonly outputs?: readonly string[];
}

export interface StoredRecord extends OutputRecord {
  /** `start` is the position of the first packed file. */
  readonly pack: { readonly node: NodeId; readonly blob: BlobRef; readonly start: number } | null;
}

/**
 * Call it in `live.commit`. `contents` are those of `record.packed`, and absent for a build that was
 * committed. Returns the value for `LEFT_FIELD`.
 */
export async function storeOutputRecord(
  work: WorkCopy,
  found: LoadedJob,
  fileCount: number,
  record: OutputRecord,
  contents?: readonly BytesOrPieces[],
): Promise<string> {
  const { replica } = work;
  const words = `${found.job.attempt} ${fileCount}`;
  if (Object.values(record).flat().length === 0) return words;
  const list = utf8(JSON.stringify(record));
  const isLong = contents !== undefined && list.byteLength > LIST_TEXT_BYTES_MAX;
  const parts = isLong ? [list, ...contents] : (contents ?? []);
  const text = isLong ? { packed: list.byteLength, outputs: found.job.at!.output } : record;
  return replica.blobs.pins.during(async () => {
    const pack = parts.length === 0 ? null : await storePack(replica, parts);
    return `${words} ${await commitRecord(work, found, text, pack)}`;
  });
}

function storePack(replica: Replica, parts: readonly BytesOrPieces[]): Promise<BlobRef> {
  function* pieces(): Generator<Uint8Array> {
    for (const part of parts) {
      let length = 0;
      for (const piece of piecesOf(part)) {
        length += piece.byteLength;
        yield piece;
      }
      // Each later file would be read from a wrong position.
      if (length !== part.byteLength)
        throw new WnError('invalid', 'an output file has changed after the command’s end');
    }
  }
  const size = parts.reduce((sum, { byteLength }) => sum + byteLength, 0);
  return replica.transact(async () => {
    const ref = await replica.blobs.store(pieces(), size);
    await replica.flush(null);
    return ref;
  });
}

/** Returns the worknode of the text. */
async function commitRecord(
  work: WorkCopy,
  { node, job }: LoadedJob,
  record: RecordText,
  pack: BlobRef | null,
): Promise<NodeId> {
  const { replica } = work;
  let list: NodeId | undefined;
  await work.change(
    null,
    (draft) => {
      // The caller has checked the contents.
      draft.takesSecrets = true;
      const folder = replica.view.record(node).placed!.parent;
      const create = (ending: string): NodeId =>
        draft.create(folder, `${job.name}.${job.attempt}.${ending}`, 'file');
      list = create('left');
      const contents = pack && create('out');
      const text = JSON.stringify({ ...record, ...(contents && { pack: contents }) });
      for (const op of textOps(replica, list, [], diffToTextRuns('', text))) draft.add(op);
      if (contents !== null) {
        const body = asValue(encodeBlobRef(pack!));
        draft.add(registerWriteOp(replica, contents, [ATTRIBUTE.body], body, undefined));
        draft.add(registerWriteOp(replica, contents, [ATTRIBUTE.format], 'whole', undefined));
        draft.add({ op: 'delete', node: contents });
      }
      draft.add({ op: 'delete', node: list });
    },
    { skipsCheck: true },
  );
  return list!;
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

/** The blob of the job's record, which a copy may have left at its remotes. Null if there is none. */
export function packOf(replica: Replica, found: LoadedJob, { view }: FoldedState): BlobRef | null {
  const node = leftFieldOf(replica, found)?.record;
  const pack = node && parseRecordText(view.text(node))?.pack;
  return pack ? view.blobOf(pack) : null;
}

/**
 * `built` is the job's own state, so no later edit of the record counts. Throws `invalid` after a purge,
 * and `not_found` while this copy lacks the blob with a long list.
 */
export function outputRecordOf(
  replica: Replica,
  found: LoadedJob,
  built: FoldedState,
): StoredRecord {
  const { name, at } = found.job;
  const node = leftFieldOf(replica, found)?.record;
  const text = node ? parseRecordText(built.view.text(node)) : {};
  const record = text && readRecord(built, text, name);
  if (record === null) throw new WnError('invalid', `a purge has erased the outputs of ${name}`);
  // Another device has written the record, so no path may lead out of the outputs.
  const stray = changedPathsIn(record).find(
    (path) => whyUnsafePath(path) !== null || !matchesPathFilter(path, at!.output),
  );
  if (stray === undefined) return record;
  throw new WnError('invalid', `the record of ${name} has ${stray}, which is none of its outputs`);
}

function changedPathsIn({ packed = [], links = [] }: OutputRecord): readonly string[] {
  return [...packed, ...links].map(({ path }) => path);
}

function parseRecordText(json: string): RecordText | null {
  const text = parseJson(json) as RecordText | null;
  if (typeof text !== 'object' || text === null) return null;
  const { foreign = [], asGiven = [], removed = [], outputs = [], omitted = [], links = [] } = text;
  const packed = typeof text.packed === 'number' ? [] : (text.packed ?? []);
  const isValid =
    [foreign, asGiven, removed, outputs, omitted, links, packed].every(Array.isArray) &&
    outputs.every((path) => typeof path === 'string') &&
    [...packed, ...links].every(
      (entry: { path?: unknown } | null) => typeof entry?.path === 'string',
    );
  return isValid ? text : null;
}

/** Null if a part is erased or invalid. Throws `not_found` while this copy lacks the blob with the list. */
function readRecord({ view }: FoldedState, text: RecordText, name: string): StoredRecord | null {
  const { pack: node, packed = [] } = text;
  const blob = node === undefined ? null : view.blobOf(node);
  const packFrom = (start: number): StoredRecord['pack'] => blob && { node: node!, blob, start };
  if (typeof packed !== 'number')
    return blob === null && packed.length > 0 ? null : { ...text, packed, pack: packFrom(0) };
  if (blob === null) return null;
  if (!view.holdsBlob(blob))
    throw new WnError('not_found', `the outputs of ${name} haven’t arrived here`);
  const head: Uint8Array[] = [];
  let missing = packed;
  for (const piece of view.blobPieces(blob)) {
    head.push(piece.subarray(0, missing));
    if ((missing -= piece.byteLength) <= 0) break;
  }
  const whole = parseRecordText(fromUtf8(Buffer.concat(head)) ?? '');
  if (whole === null || typeof whole.packed === 'number') return null;
  return { ...whole, packed: whole.packed ?? [], pack: packFrom(packed) };
}

/** The worknodes of the records that have a version of a file at or below one of `paths`. */
export function outputRecordsWith(replica: Replica, paths: readonly string[]): readonly NodeId[] {
  const { view, index } = replica;
  const hasPath = (text: RecordText): boolean => {
    if (text.outputs?.some((top) => overlapsPathFilter(top, paths)) === false) return false;
    const record = orNull(() => readRecord(replica, text, 'a job'));
    // Without its list, a record may have any file at its outputs.
    if (record === null) return text.outputs !== undefined;
    return changedPathsIn(record).some((path) => matchesPathFilter(path, paths));
  };
  // Anybody who may write there can make such a record, so it must not lead to other files.
  const isPack = (node: NodeId): boolean => {
    const { created } = view.record(node);
    return created?.name.endsWith('.out') === true && isJobsFolder(replica, created.parent);
  };
  return (view.entry(JOBS_FOLDER)?.united ?? [])
    .flatMap((folder) =>
      index
        .namesEverIn(folder)
        .filter((name) => name.endsWith('.left'))
        .flatMap((name) => [...index.nodesEverNamed(folder, name)]),
    )
    .flatMap((node) => {
      const text = parseRecordText(view.text(node));
      if (text === null || (text.pack !== undefined && !isPack(text.pack)) || !hasPath(text))
        return [];
      return text.pack === undefined ? [node] : [node, text.pack];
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

/** What a job has left at its outputs. */
export interface LeftFiles extends StoredRecord {
  /** The files that `built` has in the job's version. Empty unless the worker has committed them. */
  readonly entries: readonly ViewEntry[];
  readonly asGiven: readonly string[];
}

export function filesLeftBy(replica: Replica, found: LoadedJob, built: StateAtMoment): LeftFiles {
  const record = outputRecordOf(replica, found, built);
  const { foreign = [], asGiven = [] } = record;
  const isCommitted = found.job.state === 'succeeded' && whyUncommitted(replica, found) === null;
  const others = new Set([...foreign, ...asGiven]);
  const present = isCommitted ? filesAt(built, found.job.at!.output) : [];
  return { ...record, asGiven, entries: present.filter(({ path }) => !others.has(path)) };
}
