/**
 * The output of attempts. Each attempt has a file of its own beside the job, which only its worker
 * writes. So a worker that lost its claim can't overwrite the output of the next attempt.
 */
import { startsWithBytes, utf8 } from '../../core/bytes.js';
import { assert } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import { JOBS_FOLDER, type Job } from '../model/job.js';
import { commitOfStamp } from '../../repo/history/api.js';
import { parseSuffixedName } from '../../tree/paths/names.js';
import type { Replica } from '../../repo/replica.js';
import { textOps } from '../../tree/text/textOps.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { JOB_EXTENSION, readJobField, type LoadedJob } from './load.js';
import { markedSalt } from '../../core/model/saltMarks.js';

export function outputPath(name: string, attempt: number): string {
  return `${JOBS_FOLDER}/${name}.${attempt}.txt`;
}

/** Jobs that copies have submitted under one name can swap their shown names. These two stay. */
export function lastingNames({ name, id }: Pick<Job, 'name' | 'id'>): {
  plain: string;
  suffixed: string;
} {
  const parsed = parseSuffixedName(name);
  const plain = parsed !== null && id.startsWith(parsed.idPrefix) ? parsed.name : name;
  return { plain, suffixed: `${plain}~${id.slice(0, SUFFIX_CHARS)}` };
}

const SUFFIX_CHARS = 10;

/** Begins the salt of the commit that creates the file, whose worker may not know of a job with the same name. */
function saltOfPrinted({ id }: Job): Uint8Array {
  return markedSalt('printed', utf8(id.slice(0, 7)));
}

function sharesItsName({ view }: Replica, job: Job): boolean {
  return view.namedIn(JOBS_FOLDER, lastingNames(job).plain + JOB_EXTENSION).length > 1;
}

function findOutput(replica: Replica, job: Job, attempt: number): NodeId | undefined {
  const { view, history, fold } = replica;
  const { plain, suffixed } = lastingNames(job);
  const filesOf = (name: string): readonly NodeId[] =>
    view.namedIn(JOBS_FOLDER, `${name}.${attempt}.txt`);
  const [own] = filesOf(suffixed);
  const files = own === undefined ? filesOf(plain) : [];
  if (files.length === 0) return own;
  if (files.length === 1 && !sharesItsName(replica, job)) return files[0];
  const isMarked = (node: NodeId, mark: Uint8Array): boolean => {
    const ref = commitOfStamp(history, view.record(node).created!.at);
    const groups = ref === null ? [] : fold.groups.of(history.commit(ref));
    return groups.some((group) => group && startsWithBytes(group.salt, mark));
  };
  return (
    files.find((node) => isMarked(node, saltOfPrinted(job))) ??
    // A stored file may have no mark.
    files.find((node) => job.name === plain && !isMarked(node, markedSalt('printed')))
  );
}

/** Null if the attempt has printed nothing, or its output hasn't arrived yet. */
export function storedOutputPath(replica: Replica, job: Job, attempt: number): string | null {
  const node = findOutput(replica, job, attempt);
  return node === undefined ? null : replica.view.pathOf(node);
}

export function readOutput(replica: Replica, job: Job, attempt: number): string {
  const node = findOutput(replica, job, attempt);
  return node === undefined ? '' : replica.view.text(node);
}

/** True if the worker has stored more output than has arrived here. */
export function isOutputIncomplete(
  replica: Replica,
  { node, job }: LoadedJob,
  attempt: number,
): boolean {
  const printed = readJobField(replica, node, 'printed');
  if (attempt !== job.attempt || typeof printed !== 'number') return false;
  return readOutput(replica, job, attempt).length < printed;
}

export interface OutputPiece {
  readonly job: string;
  readonly attempt: number;
  readonly text: string;
}

/** Reads a job's output piece by piece as it arrives, and goes on with later attempts. */
export class OutputFollower {
  private seen = '';

  constructor(
    private readonly replica: Replica,
    /** The attempt that it has reached. */
    public attempt: number,
    private readonly lastAttempt = Infinity,
  ) {}

  /** What has arrived since the last call. */
  *newPieces({ job }: LoadedJob): Iterable<OutputPiece> {
    for (; ; [this.attempt, this.seen] = [this.attempt + 1, '']) {
      const { attempt, seen } = this;
      const text = (this.seen = readOutput(this.replica, job, attempt));
      if (text !== seen) yield { job: job.name, attempt, text: afterCommonPrefix(seen, text) };
      if (attempt >= Math.min(this.lastAttempt, job.attempt)) return;
    }
  }
}

/** The part of `now` that follows its common beginning with `before`. */
function afterCommonPrefix(before: string, now: string): string {
  if (now.startsWith(before)) return now.slice(before.length);
  let same = 0;
  while (before[same] === now[same]) same++;
  return now.slice(same);
}

/**
 * Writes an attempt's output to `outputNode`, or to a new file beside the job. Returns the file.
 * Finds the job and the file by id, since users may move them while the job runs.
 */
export async function storeOutput(
  work: WorkCopy,
  { node: jobNode, job }: LoadedJob,
  /** The job's folder, for a copy that lacks the job. */
  jobsFolder: NodeId | undefined,
  outputNode: NodeId | null,
  text: string,
): Promise<NodeId> {
  const { replica } = work;
  const { view } = replica;
  let node = outputNode ?? findOutput(replica, job, job.attempt);
  await work.change(
    null,
    (draft) => {
      // The worker has masked the tokens in the text.
      draft.takesSecrets = true;
      const folder = view.record(jobNode).placed?.parent ?? jobsFolder ?? replica.root;
      if (node === undefined) {
        const name = lastingNames(job)[sharesItsName(replica, job) ? 'suffixed' : 'plain'];
        draft.beginSaltWith(saltOfPrinted(job));
        node = draft.create(folder, `${name}.${job.attempt}.txt`, 'file');
      }
      const heads = view.record(node).document?.heads ?? [];
      for (const op of textOps(replica, node, heads, diffToTextRuns(view.text(node), text)))
        draft.add(op);
    },
    { skipsCheck: true },
  );
  assert(node !== undefined, `storing the output of ${job.name} made no file`);
  return node;
}
