/** Tells a trigger's file from a job's, and has what the request that creates a trigger writes besides it. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { namePlaceholderId } from '../../core/model/strong.js';
import { say } from '../../core/phrase.js';
import { register } from '../../crdt/register.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import type { StrongDraft } from '../../tree/commit/strongDraft.js';
import {
  findRun,
  LAST_RUN_FIELD,
  TRIGGER_LIST,
  triggersIn,
} from '../../tree/history/triggerRuns.js';
import { findJob, type LoadedJob } from './load.js';
import { isFinished, JOBS_FOLDER, type Job, type TriggerSpec } from '../model/job.js';
import { isCount } from './parseSpec.js';

/** To change a trigger, its user cancels it and submits it again. Throws `exists` if it isn't cancelled. */
export function deleteCancelledTrigger(
  replica: Replica,
  draft: OpSink,
  name: string,
): NodeId | null {
  const found = findJob(replica, name);
  if (!isTrigger(found)) return null;
  if (!isFinished(found.job)) {
    throw new WnError('exists', `there is a trigger called ${name}`, {
      safe: 'nothing was submitted',
      hint: say`choose another name; to replace it, first run: ${wn('job cancel', [name])}`,
    });
  }
  draft.add({ op: 'delete', node: found.node });
  return found.node;
}

/** Its numbers go on after those of earlier triggers with its name, so that its releases keep rising. */
export function registerTrigger(
  replica: Replica,
  draft: StrongDraft,
  { folder, node, name }: { readonly folder: NodeId; readonly node: NodeId; readonly name: string },
  replaced: NodeId | null,
): void {
  const type = register.number;
  draft.put({ node, path: [LAST_RUN_FIELD], type, value: highestRunNumber(replica, name) });
  const others = triggersIn(replica, folder).flatMap((other) =>
    other.node === replaced ? [] : other.node,
  );
  draft.reserveName(folder, TRIGGER_LIST.name);
  const list = namePlaceholderId(folder, TRIGGER_LIST.name);
  draft.put({ node: list, path: TRIGGER_LIST.path, type, value: [...others, node] });
}

export interface LoadedTrigger extends LoadedJob {
  readonly job: Job & { readonly trigger: TriggerSpec };
}

export function isTrigger(found: LoadedJob | null): found is LoadedTrigger {
  return found?.job.trigger != null;
}

/** Reads the names of all jobs. */
export function highestRunNumber(replica: Replica, trigger: string): number {
  const { view, index } = replica;
  return (view.entry(JOBS_FOLDER)?.united ?? [])
    .flatMap((folder) => index.namesEverIn(folder))
    .map((name) =>
      Number(name.startsWith(`${trigger}-`) && name.slice(trigger.length + 1, -'.md'.length)),
    )
    .filter((number) => isCount(number) && findRun(replica, trigger, number) !== null)
    .reduce((a, b) => Math.max(a, b), 0);
}
