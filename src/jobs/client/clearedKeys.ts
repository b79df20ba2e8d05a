/**
 * Remembers the keys of jobs that were cleared away, so that each key still runs only once. The
 * note is in the strong log, on the placeholder that reserved the job's name. The request that
 * deletes the job also writes the note, so no copy sees one without the other.
 */
import { hlcMs, stampTime } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { namePlaceholderId, type StrongWrite } from '../../core/model/strong.js';
import { register } from '../../crdt/register.js';
import { pathKey, shownFieldAt } from '../../crdt/registry.js';
import type { Replica } from '../../repo/replica.js';
import { JOB_STATES, JOBS_FOLDER, type JobState } from '../model/job.js';
import {
  entryAuthorHadExecuteRight,
  findJob,
  jobOfNode,
  readJobField,
  type LoadedJob,
} from './load.js';

const NOTE_PATH = [ATTRIBUTE.name, 'cleared'];

/** How the job of a key ended. */
export interface ClearedKey {
  readonly state: JobState;
  readonly attempt: number;
  readonly exit: unknown;
}

/** The write that notes a job's key. None for a job without a key. */
export function clearedKeyWrites(
  replica: Replica,
  { node, job }: LoadedJob,
): readonly StrongWrite[] {
  const { created, strong } = replica.view.record(node);
  // Only a job with a key is created by the group.
  if (created === null || strong?.created == null) return [];
  const state = isWrittenWithExecute(replica, node, ['state'], node) ? job.state : 'cancelled';
  const value = [state, job.attempt, readJobField(replica, node, 'exit')];
  const holder = namePlaceholderId(created.parent, created.name);
  return [{ action: 'set', node: holder, path: NOTE_PATH, type: register.number, value }];
}

/** Null if no job with this key was cleared away, or if a job has this name now. */
export function findClearedKey(replica: Replica, key: string): ClearedKey | null {
  const { view } = replica;
  if (findJob(replica, key) !== null) return null;
  for (const folder of view.entry(JOBS_FOLDER)?.united ?? []) {
    const holder = namePlaceholderId(folder, `${key}.md`);
    const note = shownFieldAt(view.record(holder).fields, NOTE_PATH)?.value;
    if (!Array.isArray(note) || !isWrittenWithExecute(replica, holder, NOTE_PATH, folder)) continue;
    const [stored, attempt, exit] = note as readonly unknown[];
    const state = JOB_STATES.find((each) => each === stored) ?? 'failed';
    return { state, attempt: Number(attempt), exit };
  }
  return null;
}

/** The last job that had this key, as the history has it. Null after its purge. */
export function clearedJobOf(replica: Replica, key: string): LoadedJob | null {
  const { view, index } = replica;
  const createdIndex = (node: NodeId): number => view.record(node).strong?.created?.index ?? 0;
  const [last] = (view.entry(JOBS_FOLDER)?.united ?? [])
    .flatMap((folder) => [...index.nodesEverNamed(folder, `${key}.md`)])
    .filter((node) => createdIndex(node) > 0)
    .sort((a, b) => createdIndex(b) - createdIndex(a));
  return last === undefined ? null : jobOfNode(replica, last);
}

/** A member without `execute` can cancel a job, but must not make it count as succeeded. */
function isWrittenWithExecute(
  replica: Replica,
  node: NodeId,
  path: readonly (string | number)[],
  rightsAt: NodeId,
): boolean {
  const field = replica.view.record(node).strong?.fields.get(pathKey(path));
  if (field === undefined) return false;
  const { author, at } = field;
  return entryAuthorHadExecuteRight(replica, rightsAt, { author, timeMs: hlcMs(stampTime(at)) });
}
