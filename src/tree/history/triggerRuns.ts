/**
 * Finds triggers and their runs without a look at the other jobs, of which there may be very many
 * (docs/design/triggers.md). Checks no rights: `src/jobs` does that before anything runs.
 */
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import {
  FILE_BESIDE_JOB,
  JOB_SPEC_FIELD,
  JOBS_FOLDER,
  RUN_KEY,
} from '../../core/model/jobFiles.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { namePlaceholderId } from '../../core/model/strong.js';
import { shownFieldAt } from '../../crdt/registry.js';
import type { Value } from '../../crdt/value.js';
import type { Replica } from '../../repo/replica.js';
import { isJobsFolder } from './jobRecords.js';

/** The group lists the worknodes of a folder's triggers on this placeholder. No file can have its name. */
export const TRIGGER_LIST = { name: '//triggers', path: [ATTRIBUTE.name, 'triggers'] } as const;
/** The field of a trigger with the number of its last run. */
export const LAST_RUN_FIELD = 'last_run';

/** The key in a run's field `run` with the devices that hear of its failure. */
export const NOTIFY_KEY = 'notify';

export function notifiedId(device: DeviceId): string {
  return device.slice(0, 16);
}

export interface ListedTrigger {
  readonly node: NodeId;
  readonly name: string;
}

export interface StoredRun {
  readonly node: NodeId;
  readonly name: string;
  readonly number: number;
}

export function runName(trigger: string, number: number): string {
  return `${trigger}-${number}`;
}

export function jobFieldValue({ view }: Replica, node: NodeId, key: string): Value | undefined {
  return shownFieldAt(view.record(node).fields, [key])?.value;
}

export function specValue(replica: Replica, node: NodeId, key: string): Value | undefined {
  const spec = jobFieldValue(replica, node, JOB_SPEC_FIELD);
  return spec instanceof Map ? (spec.get(key) as Value | undefined) : undefined;
}

/** Leaves out those whose files were deleted. */
export function triggersIn({ view }: Replica, folder: NodeId): readonly ListedTrigger[] {
  const { fields } = view.record(namePlaceholderId(folder, TRIGGER_LIST.name));
  const listed = shownFieldAt(fields, TRIGGER_LIST.path)?.value;
  return (Array.isArray(listed) ? (listed as unknown[]) : []).flatMap((node) => {
    if (typeof node !== 'string' || !/^[0-9a-f]{32}$/.test(node)) return [];
    const { created, shown } = view.record(node);
    return created !== null && shown ? { node, name: created.name.replace(/\.md$/, '') } : [];
  });
}

export function listTriggers(replica: Replica): readonly ListedTrigger[] {
  return jobsFolders(replica).flatMap((folder) => triggersIn(replica, folder));
}

function jobsFolders({ view }: Replica): readonly NodeId[] {
  return view.entry(JOBS_FOLDER)?.united ?? [];
}

/** Also those that were cleared away. */
export function jobsEverNamed(replica: Replica, name: string): readonly NodeId[] {
  return jobsFolders(replica).flatMap((folder) => [
    ...replica.index.nodesEverNamed(folder, `${name}.md`),
  ]);
}

function isRun(replica: Replica, node: NodeId): boolean {
  return (
    replica.view.record(node).strong?.created != null &&
    specValue(replica, node, RUN_KEY) !== undefined
  );
}

export function findRun(replica: Replica, trigger: string, number: number): StoredRun | null {
  const name = runName(trigger, number);
  const node = jobsEverNamed(replica, name).find((each) => isRun(replica, each));
  return node === undefined ? null : { node, name, number };
}

/** Beyond so many missing numbers in a row, a search ends, because a member can write any number. */
const MISSING_RUNS_MAX = 1_000;

/** The runs up to a number, newest first. A number is missing after a purge, or if a job had its name. */
export function* runsDownFrom(
  replica: Replica,
  trigger: string,
  last: number,
): Generator<StoredRun, void> {
  for (let [number, missing] = [last, 0]; number > 0 && missing < MISSING_RUNS_MAX; number--) {
    const run = findRun(replica, trigger, number);
    missing = run === null ? missing + 1 : 0;
    if (run !== null) yield run;
  }
}

export function lastRunNumber(replica: Replica, trigger: NodeId): number {
  const number = jobFieldValue(replica, trigger, LAST_RUN_FIELD);
  return Number.isSafeInteger(number) ? Number(number) : 0;
}

/** True for the file of a run, and for those with its output. */
export function belongsToRun(replica: Replica, node: NodeId): boolean {
  const { created } = replica.view.record(node);
  if (created === null || !isJobsFolder(replica, created.parent)) return false;
  const job = created.name.replace(FILE_BESIDE_JOB, '');
  const jobs = job === created.name ? [node] : jobsEverNamed(replica, job);
  return jobs.some((each) => isRun(replica, each));
}
