/** The work of one agent on the tasks: runs its calls one at a time, and keeps its claims alive. */
import { RENEWALS_PER_LEASE } from '../core/limits.js';
import { semaphore } from '../core/pool.js';
import { WnError, nullOn } from '../core/errors.js';
import { releaseClaim, renewClaim, type LeaseOptions } from '../app/claims/claims.js';
import { pushAndReleaseClaim, uncommittedWork } from '../app/claims/handIn.js';
import { claimTask } from '../app/claims/wait.js';
import { ConsensusClient } from '../app/group/client.js';
import {
  addTask,
  closeTask,
  noteTask,
  type TaskChanged,
  type TaskClosed,
} from '../app/tasks/changeTasks.js';
import { listTasks, taskDetails, taskNamed, type TaskDetails } from '../app/tasks/findTasks.js';
import type { TaskChoice } from '../app/tasks/ownClaim.js';
import type { Context } from '../app/workspace/context.js';
import { toWnError } from '../app/workspace/failure.js';
import { repeatAfterIndexDamage } from '../app/workspace/repeatAction.js';
import { openRepositoryForCall } from '../app/workspace/repository.js';
import type { NodeId } from '../core/model/ids.js';
import { catchUpWithRemotes } from '../app/remotes/catchUp.js';
import { wordsOfListQuery } from '../app/results/findFiles.js';
import type { Warn } from '../app/claims/findCurrent.js';
import { tokenFromFlagOrEnv } from '../app/claims/token.js';
import { nodeOfToken } from '../app/group/requests/claimsHere.js';
import { withHandIn } from '../app/strong/withHandIn.js';
import { nonEmpty } from '../core/collections.js';

export interface TaskDraft {
  readonly title: string;
  readonly body?: string;
  readonly priority?: string;
  readonly blockedBy?: readonly string[];
}

export class TaskSession {
  /**
   * The tokens of this agent's claims. Several servers may share a device, so the device's claims
   * don't tell. A lost claim stays here until a call reports the loss.
   */
  private readonly tokens = new Map<NodeId, number>();
  private readonly oneAtATime = semaphore(1);
  private cancelRenewal: (() => void) | null = null;
  private isEnding = false;

  constructor(
    private readonly context: Context,
    private readonly terms: LeaseOptions,
    /** Gets the tokens of all claims after each step. */
    private readonly onTokens: (tokens: readonly number[]) => void,
  ) {}

  list(query: string, limit: number, warn: Warn): Promise<object> {
    return this.inTurn(async ({ repository }) => {
      const failures = await catchUpWithRemotes(this.context, repository, this.terms.timeoutMs / 2);
      for (const line of failures) await warn(line);
      const options = { words: wordsOfListQuery(repository, query), limit };
      return listTasks(this.context, repository, options, warn);
    });
  }

  show(name: string): Promise<TaskDetails> {
    return this.inTurn(({ repository }) => taskDetails(repository, taskNamed(repository, name)));
  }

  add({ title, body = '', priority, blockedBy = [] }: TaskDraft): Promise<TaskChanged> {
    return this.inTurn(({ repository }) => {
      const blockers = blockedBy.map((name) => taskNamed(repository, name));
      const task = { title, body, priority, blockedBy: blockers };
      return addTask(this.context, repository, task, this.terms.timeoutMs);
    });
  }

  /**
   * Without a name, takes the most urgent ready task. Null if there is none. The agent never sees
   * the answer to a cancelled call, so such a call keeps no claim.
   */
  claim(name: string | undefined, cancelled: AbortSignal, warn: Warn): Promise<TaskDetails | null> {
    const isCancelled = (): boolean => cancelled.aborted;
    return this.inTurn(async (group) => {
      if (isCancelled()) return null;
      const { repository } = group;
      const wanted = name === undefined ? { query: ['ready'] } : taskNamed(repository, name);
      const options = { ...this.terms, waitMs: 0, warn };
      const granted = await claimTask(group, wanted, options).catch(nullOn('condition_not_met'));
      if (granted === null) return null;
      const { claimed } = granted;
      if (isCancelled()) {
        await releaseClaim(group, claimed.token, this.terms.timeoutMs);
        return null;
      }
      const task =
        repository.replica.view.entry(claimed.path) ?? taskNamed(repository, claimed.path);
      this.tokens.set(task.node, claimed.token);
      this.scheduleRenewal();
      return taskDetails(repository, task);
    });
  }

  note(name: string, text: string): Promise<TaskChanged> {
    return this.onTask(name, false, (group, choice) => noteTask(group, choice, text));
  }

  finish(name: string, note: string | undefined, status: string | undefined): Promise<TaskClosed> {
    return this.onTask(name, true, (group, choice) => closeTask(group, choice, { note, status }));
  }

  release(name: string): Promise<TaskChanged & { readonly uncommitted?: readonly string[] }> {
    return this.onTask(name, true, async (group, { token, timeoutMs }, node) => {
      const { repository } = group;
      // WN_TOKEN may be that of another file.
      if (
        token === undefined ||
        (nodeOfToken(repository.replica, token) !== node && !this.tokens.has(node))
      ) {
        throw new WnError('usage', `you haven’t claimed ${name}`, { safe: 'nothing was changed' });
      }
      const { path, isSent } = await pushAndReleaseClaim(group, token, timeoutMs, {
        skip: true,
      });
      const uncommitted = await uncommittedWork(repository, path);
      return { path, ...(!isSent && { unsent: true }), ...nonEmpty({ uncommitted }) };
    });
  }

  /** Waits for the running call, and releases all claims. */
  async end(): Promise<void> {
    this.isEnding = true;
    this.cancelRenewal?.();
    await this.oneAtATime(() => undefined);
    await this.forEachClaim(async (group, token, node) => {
      await pushAndReleaseClaim(group, token, this.terms.timeoutMs);
      this.tokens.delete(node);
    });
  }

  private onTask<T>(
    name: string,
    endsClaim: boolean,
    act: (group: ConsensusClient, choice: TaskChoice, node: NodeId) => Promise<T>,
  ): Promise<T> {
    return this.inTurn(async (group) => {
      const { node } = taskNamed(group.repository, name);
      const token = tokenFromFlagOrEnv(this.context, group.repository, this.tokens.get(node));
      const choice = { name, token, timeoutMs: this.terms.timeoutMs, findsToken: false };
      try {
        const result = await act(group, choice, node);
        if (endsClaim) this.tokens.delete(node);
        return result;
      } catch (error) {
        if (toWnError(error).code === 'fenced') this.tokens.delete(node);
        throw error;
      }
    });
  }

  private scheduleRenewal(): void {
    if (this.cancelRenewal !== null || this.tokens.size === 0 || this.isEnding) return;
    this.cancelRenewal = this.context.clock.after(this.terms.leaseMs / RENEWALS_PER_LEASE, () => {
      void this.forEachClaim((group, token) => renewClaim(group, token, this.terms)).then(() => {
        this.cancelRenewal = null;
        this.scheduleRenewal();
      });
    });
  }

  /** Ignores failures: the agent learns of a lost claim with its next call on that task. */
  private async forEachClaim(
    act: (group: ConsensusClient, token: number, node: NodeId) => Promise<unknown>,
  ): Promise<void> {
    for (const node of [...this.tokens.keys()]) {
      await this.inTurn((group) => {
        const token = this.tokens.get(node);
        return token === undefined ? null : act(group, token, node);
      }).catch(() => null);
    }
  }

  /** Opens the workspace at the first call, so that the server also starts where there is none. */
  private inTurn<T>(work: (group: ConsensusClient) => T | Promise<T>): Promise<T> {
    return this.oneAtATime(async () => {
      try {
        const { context } = this;
        const action = async (): Promise<T> =>
          work(new ConsensusClient(context, await openRepositoryForCall(context)));
        return await withHandIn(context, () => repeatAfterIndexDamage(context, action));
      } finally {
        this.onTokens([...this.tokens.values()]);
      }
    });
  }
}
