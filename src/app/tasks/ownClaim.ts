/** Finds the claim under which `wn note` and `wn close` work, so that nobody has to type a token. */
import { STRONG_LEASE_MS_DEFAULT } from '../../consensus/limits.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { TaskReadiness } from '../../tree/tasks/readiness.js';
import type { Task } from '../../tree/tasks/references.js';
import { claimPath, requireOwnClaimedNode } from '../claims/claims.js';
import { holderName, isClaimedHere } from '../claims/worktreeClaims.js';
import type { ConsensusClient } from '../group/client.js';
import { activeClaims, claimOn } from '../group/requests/claimsHere.js';
import type { Repository } from '../workspace/repository.js';
import { taskNamed } from './findTasks.js';

export interface TaskChoice {
  /** A path, id or name. Without it: the task of the token, or the one that this device has claimed. */
  readonly name: string | undefined;
  readonly token: number | undefined;
  readonly timeoutMs: number;
  /** False if only `token` counts, since the device's claims may be those of other agents. */
  readonly findsToken?: boolean;
}

export interface ChosenTask {
  readonly task: Task;
  /** Null if this device hasn't claimed the task. */
  readonly token: number | null;
}

/**
 * Asks the group whether the claim still holds. Agents often work longer than their lease, so this
 * claims the task again if the lease ran out and nobody has taken it. With a token, it never does.
 * Throws `fenced` if somebody else has taken the task.
 */
export async function chooseTask(
  group: ConsensusClient,
  { name, token, timeoutMs, findsToken = true }: TaskChoice,
): Promise<ChosenTask> {
  const { repository } = group;
  const { replica } = repository;
  if (token !== undefined) {
    await group.refresh(timeoutMs);
    const node = await requireOwnClaimedNode(group, token, timeoutMs);
    const task = name === undefined ? onlyOne(replica, [{ node }]) : taskNamed(repository, name);
    // A token of another file, such as a lock, doesn't make this task claimed.
    if (task.node === node) return { task, token };
    return chooseTask(group, { name, token: undefined, timeoutMs, findsToken });
  }
  const readiness = (): TaskReadiness =>
    new TaskReadiness(replica, repository.work.schemaInForce());
  const task = name === undefined ? ownTask(repository, readiness()) : taskNamed(repository, name);
  const own = replica.fold.claims.lastClaimOn(task.node);
  const isHeld = claimOn(replica, task.node) !== null;
  if (
    !findsToken ||
    own === null ||
    !isClaimedHere(repository, task.node, own) ||
    !(isHeld || hasLapsed(replica, readiness(), task))
  ) {
    return { task, token: null };
  }
  await group.refresh(timeoutMs);
  const last = replica.fold.claims.lastClaimOn(task.node) ?? own;
  if (!isClaimedHere(repository, task.node, last)) {
    const taker = holderName(repository, task.node, last);
    throw new WnError('fenced', `your claim on ${task.path} ran out, and ${taker} took the task`, {
      safe: 'nothing was changed',
      hint: say`take another: ${wn('claim', { next: 'ready' })}`,
    });
  }
  const held = claimOn(replica, task.node);
  if (held !== null) return { task, token: held.token };
  if (!hasLapsed(replica, readiness(), task)) return { task, token: null };
  const terms = { leaseMs: STRONG_LEASE_MS_DEFAULT, timeoutMs };
  return { task, token: (await claimPath(group, task.path, terms)).token };
}

/** True for an unfinished task whose last claim has run out. */
function hasLapsed({ view }: Replica, readiness: TaskReadiness, task: Task): boolean {
  return view.record(task.node).strong?.lapsed?.isLast === true && !readiness.isDone(task);
}

function ownTask(repository: Repository, readiness: TaskReadiness): Task {
  const { replica } = repository;
  const { fold, view } = replica;
  const held = [...activeClaims(replica)].filter(({ node, claim }) =>
    isClaimedHere(repository, node, claim),
  );
  if (held.length > 0) return onlyOne(replica, held);
  const lapsed = [...fold.claims.lastClaims()].filter((claim) => {
    const task = view.entryOf(claim.node);
    if (task === null || !hasLapsed(replica, readiness, task)) return false;
    return isClaimedHere(repository, task.node, claim);
  });
  return onlyOne(replica, lapsed);
}

function onlyOne({ view }: Replica, claims: readonly { readonly node: NodeId }[]): Task {
  const [task, ...others] = claims.flatMap(({ node }) => view.entryOf(node) ?? []);
  if (task !== undefined && others.length === 0) return task;
  const why =
    task === undefined ? 'have claimed no task' : `have claimed ${others.length + 1} tasks`;
  throw new WnError('usage', `you ${why}`, {
    safe: 'nothing was changed',
    hint: say`name the task by its path; to see the claims: ${wn('list', ['claimed'])}`,
  });
}
