/**
 * Decides which tasks are ready, and says why the others aren't. `wn list ready` and `wn claim
 * --next ready` use it. `taskRules.ts` has the names of the fields, and the meaning of each status.
 *
 * - Blocked: one of its blockers isn't exactly one finished task, or its parent is blocked.
 * - Ready: open or abandoned, and not blocked.
 * - Free: nobody has claimed it, and this device may change it. A device with the `strong` right
 *   anywhere needs that right here, too. `wn list ready` shows only free tasks.
 */
import { hlcMs, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { lacksField } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { parseDateIgnoringZoneName } from '../fields/dates.js';
import type { FieldValue } from '../fields/field.js';
import type { Schema } from '../fields/schema.js';
import { defaultTaskRules, isAmong, STATUS } from '../fields/taskRules.js';
import { valueForMessage } from '../fields/yamlText.js';
import { fieldOfFile, readFields } from '../text/readFields.js';
import { TaskReferences, type Reference, type Task } from './references.js';
import { commitOfStamp } from '../../repo/history/api.js';
import { lastEntryOf } from '../../repo/past/api.js';

/** A cycle can have thousands of tasks. */
const CYCLE_SHOWN = 5;

/** Remembers what it has read, so make a new one after each change of the replica. */
export class TaskReadiness {
  readonly references: TaskReferences;
  /** The open blockers of each task that somebody has asked about. */
  private readonly examined = new Map<NodeId, { task: Task; blockers: readonly Reference[] }>();
  private readonly blocked = new Map<NodeId, boolean>();
  private claimed: ReadonlySet<NodeId> | undefined;
  private reachesAll: boolean | undefined;

  constructor(
    private readonly replica: Replica,
    private readonly schema: Schema,
  ) {
    this.references = new TaskReferences(replica, schema);
  }

  isReady(task: Task): boolean {
    return this.isOpen(task) && this.whyHeldBack(task) === null && !this.isBlocked(task);
  }

  /** False if no task with this status is ready, whatever its type. */
  mayBeReadyIn(status: string | undefined): boolean {
    const rules = [defaultTaskRules([]), ...this.schema.types.map(({ task }) => task)];
    return rules.some(({ open, doing }) => isAmong(status, open) || isAmong(status, doing));
  }

  isClaimed({ node }: Task): boolean {
    this.claimed ??= new Set(this.replica.index.claimedNodes());
    return this.claimed.has(node);
  }

  isFree(task: Task): boolean {
    if (this.isClaimed(task)) return false;
    // Rights on the whole workspace save reading the record of each task.
    return (this.reachesAll ??= this.reaches(this.replica.root)) || this.reaches(task.node);
  }

  private reaches(node: NodeId): boolean {
    const { author } = this.replica;
    return author.reaches([node], 'write') && author.reaches([node], 'strong');
  }

  isDone(task: Task | null): boolean {
    if (task === null) return false;
    return isAmong(this.field(task, STATUS), this.schema.taskRulesOf(task.path).done);
  }

  /** True if a claim ran out or was released while the task was in progress, and nobody has set a status since. */
  isAbandoned(task: Task): boolean {
    if (!isAmong(this.field(task, STATUS), this.schema.taskRulesOf(task.path).doing)) return false;
    const { view } = this.replica;
    const { strong } = view.record(task.node);
    if (strong === null || strong.claim !== null) return false;
    const at = view.fields(task.node).get(STATUS)?.at;
    const { lapsed } = strong;
    if (lapsed?.isLast === true) return at === undefined || hlcMs(stampTime(at)) <= lapsed.ms;
    return this.wasReleasedAfter(task.node, at);
  }

  /** A release follows the last status within moments, so the clocks can't tell their order. */
  private wasReleasedAfter(node: NodeId, at: Stamp | undefined): boolean {
    const { replica } = this;
    const release = [...replica.strong.history.changesOf(node)].findLast(({ effects }) =>
      effects.some((each) => each.effect === 'ended' && each.node === node),
    );
    if (release === undefined || at === undefined) return release !== undefined;
    const commit = commitOfStamp(replica.history, at);
    if (commit === null) return hlcMs(stampTime(at)) <= release.timeMs;
    return lastEntryOf(replica, commit) < release.index;
  }

  isBlocked(task: Task): boolean {
    if (this.namesNoOthers(task)) return false;
    // Without recursion, since a chain of parents can be deeper than the stack.
    const childOf = new Map<NodeId, NodeId | null>([[task.node, null]]);
    const queue = [task];
    for (const at of queue) {
      const known = this.blocked.get(at.node);
      if (known ?? this.openBlockers(at).length > 0) {
        for (let node: NodeId | null = at.node; node !== null; node = childOf.get(node) ?? null) {
          this.blocked.set(node, true);
        }
        return true;
      }
      for (const parent of known === undefined ? this.openParents(at) : []) {
        if (childOf.has(parent.node)) continue;
        childOf.set(parent.node, at.node);
        queue.push(parent);
      }
    }
    for (const { node } of queue) this.blocked.set(node, false);
    return false;
  }

  /** The reasons why an open task can't start. Empty for other files, and for a ready task. */
  whyNotReady(task: Task): readonly string[] {
    if (!this.isOpen(task)) return [];
    const parents = this.openParents(task).filter((parent) => this.isBlocked(parent));
    return [
      this.whyHeldBack(task),
      ...this.openBlockers(task).map((blocker) => `waits for ${this.describe(blocker)}`),
      ...parents.map(({ path }) => `its parent ${path} is blocked`),
      ...this.cyclesFrom([task]),
    ].filter((reason) => reason !== null);
  }

  /**
   * Says which of the tasks that were asked about can never become ready: they wait for each other,
   * or for something that isn't one task.
   */
  deadEnds(): readonly string[] {
    const waiting = [...this.examined.values()].filter(
      ({ task, blockers }) => blockers.length > 0 && !this.isDone(task),
    );
    const unresolved = waiting.flatMap(({ task, blockers }) =>
      blockers
        .filter((blocker) => this.taskOf(blocker) === null)
        .map((blocker) => `${task.path} waits for ${this.describe(blocker)}`),
    );
    return [...this.cyclesFrom(waiting.map(({ task }) => task)), ...unresolved];
  }

  /** True for most tasks, which then need no search for blockers. */
  private namesNoOthers({ path, summary }: Task): boolean {
    if (summary === undefined) return false;
    const { blockedBy, parent } = this.schema.taskRulesOf(path);
    return lacksField(summary, blockedBy) && (parent === null || lacksField(summary, parent));
  }

  private isOpen(task: Task): boolean {
    const { open, done } = this.schema.taskRulesOf(task.path);
    const status = this.field(task, STATUS);
    if (isAmong(status, open) && (open !== 'any' || !isAmong(status, done))) return done !== 'any';
    return status !== undefined && this.isAbandoned(task);
  }

  private whyHeldBack(task: Task): string | null {
    const { id, neverReady, notBefore } = this.schema.taskRulesOf(task.path);
    // Backlog.md doesn't list such a file, though it lists a task without a status.
    const mayBeBare = id !== null && this.field(task, STATUS) === undefined;
    if (mayBeBare && readFields(this.replica, task.node, task.path).size === 0)
      return 'it has no front matter';
    for (const [name, values] of neverReady) {
      const value = this.field(task, name) ?? null;
      if (isAmong(value, values)) return `${name} is ${valueForMessage(value)}`;
    }
    const start = notBefore === null ? null : this.field(task, notBefore);
    if (typeof start !== 'string') return null;
    const isLater = (parseDateIgnoringZoneName(start) ?? 0) > this.replica.ports.clock.wallMs();
    return isLater ? `${notBefore} is ${start}` : null;
  }

  /** The blockers that a task still waits for: each as a task, or as its name if it isn't one. */
  awaitedBy(task: Task): readonly (Task | string)[] {
    return this.openBlockers(task).map((blocker) => this.taskOf(blocker) ?? blocker.name);
  }

  private openBlockers(task: Task): readonly Reference[] {
    const known = this.examined.get(task.node);
    if (known !== undefined) return known.blockers;
    const { blockedBy, missingBlocks } = this.schema.taskRulesOf(task.path);
    const blockers = this.references.in(task, blockedBy).filter((blocker) => {
      const { tasks } = blocker;
      if (tasks.length === 1 && this.isDone(tasks[0] ?? null)) return false;
      return missingBlocks || tasks.length > 1 || this.taskOf(blocker) !== null;
    });
    this.examined.set(task.node, { task, blockers });
    return blockers;
  }

  private openParents(task: Task): readonly Task[] {
    const field = this.schema.taskRulesOf(task.path).parent;
    const named = field === null ? [] : this.references.in(task, field);
    return named.flatMap((each) => this.taskOf(each) ?? []).filter((each) => !this.isDone(each));
  }

  /** Null unless the reference names exactly one task that isn't deleted. */
  private taskOf({ tasks: [task, other] }: Reference): Task | null {
    if (task === undefined || other !== undefined) return null;
    return this.replica.view.record(task.node).shown ? task : null;
  }

  private describe(blocker: Reference): string {
    const { name, tasks } = blocker;
    if (tasks.length === 0) return `${name}, but there is no such task`;
    if (tasks.length > 1) return `${name}, but ${tasks.length} tasks have that id`;
    const task = this.taskOf(blocker);
    if (task === null) return `${name}, which was deleted before it was done`;
    const status = this.field(task, STATUS);
    return `${task.path} (${status === undefined ? 'no status' : valueForMessage(status)})`;
  }

  private cyclesFrom(tasks: readonly Task[]): readonly string[] {
    const blockersOf = (task: Task): readonly Task[] =>
      this.openBlockers(task).flatMap((blocker) => this.taskOf(blocker) ?? []);
    return findCycles(tasks, blockersOf).map((cycle) => {
      const paths = cycle.slice(0, CYCLE_SHOWN).map(({ path }) => path);
      if (cycle.length === 1) return `${paths.join()} waits for itself`;
      const more = cycle.length > CYCLE_SHOWN ? ` and ${cycle.length - CYCLE_SHOWN} more` : '';
      return `these tasks wait for each other: ${paths.join(', ')}${more}`;
    });
  }

  private field(task: Task, name: string): FieldValue | undefined {
    return fieldOfFile(this.replica, task, name);
  }
}

/**
 * Whether some claim's lease has expired by this device's clock. The group may not have ended it
 * yet.
 */
export function hasExpiredClaim({ index, view }: Replica, nowMs: number): boolean {
  return index.claimedNodes().some((node) => {
    const claim = view.record(node).strong?.claim;
    return claim != null && claim.sinceMs + claim.leaseMs <= nowMs;
  });
}

/**
 * Finds tasks that wait for each other. Searches depth first from `starts`, with a stack of its
 * own, since a chain of blockers can be long. Reports no cycle that shares a task with an earlier
 * one, so the result grows with the tasks.
 */
function findCycles(
  starts: readonly Task[],
  blockersOf: (task: Task) => readonly Task[],
): readonly (readonly Task[])[] {
  const cycles: Task[][] = [];
  /** The position in `stack` of each task that was entered; -1 after it was left. */
  const positions = new Map<NodeId, number>();
  const stack: { readonly task: Task; readonly rest: Task[] }[] = [];
  /** The tasks below this position are part of a reported cycle, or lead to one. */
  let reported = 0;
  const enter = (task: Task): void => {
    const position = positions.get(task.node);
    if (position === undefined) {
      positions.set(task.node, stack.length);
      stack.push({ task, rest: blockersOf(task).toReversed() });
    } else if (position >= reported) {
      cycles.push(stack.slice(position).map((each) => each.task));
      reported = stack.length;
    }
  };
  for (const start of starts) {
    enter(start);
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      const next = top.rest.pop();
      if (next !== undefined) {
        enter(next);
        continue;
      }
      positions.set(top.task.node, -1);
      stack.pop();
      reported = Math.min(reported, stack.length);
    }
  }
  return cycles;
}
