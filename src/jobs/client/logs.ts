/**
 * The output of attempts. Each attempt has a file of its own beside the job, which only its worker
 * writes. So a worker that lost its claim can't overwrite the output of the next attempt.
 */
import { assert } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import { JOBS_FOLDER } from '../model/job.js';
import type { Replica } from '../../repo/replica.js';
import { textOps } from '../../tree/text/textOps.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { readJobField, type LoadedJob } from './load.js';

export function outputPath(name: string, attempt: number): string {
  return `${JOBS_FOLDER}/${name}.${attempt}.txt`;
}

/** Empty if the attempt has printed nothing, or its output hasn't arrived yet. */
export function readOutput({ view }: Replica, name: string, attempt: number): string {
  const entry = view.entry(outputPath(name, attempt));
  return entry === null ? '' : view.text(entry.node);
}

/** True if the worker has stored more output than has arrived here. */
export function isOutputIncomplete(
  replica: Replica,
  { node, job }: LoadedJob,
  attempt: number,
): boolean {
  const printed = readJobField(replica, node, 'printed');
  if (attempt !== job.attempt || typeof printed !== 'number') return false;
  return readOutput(replica, job.name, attempt).length < printed;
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
      const text = (this.seen = readOutput(this.replica, job.name, attempt));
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
  const path = outputPath(job.name, job.attempt);
  let node = outputNode ?? view.entry(path)?.node;
  await work.change(
    null,
    (draft) => {
      // The worker has masked the tokens in the text.
      draft.takesSecrets = true;
      const folder = view.record(jobNode).placed?.parent ?? jobsFolder ?? replica.root;
      node ??= draft.create(folder, path.slice(JOBS_FOLDER.length + 1), 'file');
      const heads = view.record(node).document?.heads ?? [];
      for (const op of textOps(replica, node, heads, diffToTextRuns(view.text(node), text)))
        draft.add(op);
    },
    { skipsCheck: true },
  );
  assert(node !== undefined, `storing the output of ${job.name} made no file at ${path}`);
  return node;
}
