/** Implements the library over the same functions that the commands call. */
import { semaphore } from '../core/pool.js';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { STRONG_LEASE_MS_DEFAULT, STRONG_TIMEOUT_MS } from '../consensus/limits.js';
import { nullOn, orNull, rethrowIfBug, WnError } from '../core/errors.js';
import { LOCK_TIMEOUT_MS } from '../core/limits.js';
import { printText, printTextsIn, type Invocation, type Printed } from '../core/phrase.js';
import { realWorld } from '../node/world/world.js';
import { applyOnlyWriterSetting } from '../node/deviceSettings.js';
import { splitQueryWords, withPlainWordsQuoted } from '../app/results/findFiles.js';
import { listItemResult } from '../app/results/listing.js';
import { worknodeResult } from '../app/results/worknode.js';
import { checkLeaseMs, renewClaim, type ClaimResult } from '../app/claims/claims.js';
import { claimTask } from '../app/claims/wait.js';
import { findUpToDateItems, type Warn } from '../app/claims/findCurrent.js';
import { nodeOfToken } from '../app/group/requests/claimsHere.js';
import { ConsensusClient } from '../app/group/client.js';
import { jobStatusByName } from '../jobs/client/control.js';
import { packProgram, type PackedProgram } from '../jobs/client/program.js';
import { moduleArguments } from '../jobs/engine/engine.js';
import {
  checkCommand,
  checkExecuteRight,
  checkScriptPath,
  commandJobSpec,
  randomJobName,
  scriptJobSpec,
  submitJobsInOneCommit,
  type JobSubmission,
} from '../jobs/client/submit.js';
import { assignFields } from '../app/strong/assignFields.js';
import { splitExpectation } from '../app/strong/expectations.js';
import { parseAssignment } from '../tree/fields/assignments.js';
import { synchronise } from '../app/sync/synchronise.js';
import { watchWorkspace, type WatchEvent } from '../app/live/watch.js';
import { closeRepositorySession, type Context } from '../app/workspace/context.js';
import { withSkippedJobs } from '../jobs/client/skippedJobs.js';
import {
  openCurrentRepository,
  openRepositoryForCall,
  type Repository,
} from '../app/workspace/repository.js';
import { repeatAfterIndexDamage } from '../app/workspace/repeatAction.js';
import { pushAndReleaseClaim } from '../app/claims/handIn.js';
import { withoutForeignToken } from '../app/claims/foreignToken.js';
import { withHandIn } from '../app/strong/withHandIn.js';
import { commitFiles } from '../app/sync/commitFiles.js';
import { taskPath } from '../app/tasks/findTasks.js';
import { withWorkspacePaths } from '../app/tasks/references.js';
import { findRepository } from '../app/workspace/location.js';
import { commitResult } from '../app/results/committed.js';
import type { Notices } from '../app/results/notices.js';
import { presentNotices } from '../app/findings/presentNotices.js';
import { resultOf } from '../app/workspace/outcome.js';
import type * as api from './api.js';
import { resolveTyped } from '../node/disk/nativePaths.js';

export const openWorkspace: api.OpenWorkspace = async (folder, options = {}) => {
  const { env = process.env, onWarning = (text): void => process.emitWarning(text, 'wn') } =
    options;
  const { root, data, seenFrom } = findRepository(resolveTyped(folder), env);
  // Elsewhere in a Git checkout, the folder tells which worktree makes a claim. See `fromRoot`.
  const cwd = seenFrom === undefined ? root : resolveTyped(folder);
  const ownEnv = env['WN_DIR'] ? { ...env, WN_DIR: data } : env;
  const context = contextIn(cwd, ownEnv, new AbortController().signal);
  await withSkippedJobs(context, await openCurrentRepository(context));
  return new OpenedWorkspace(root, context, (text) => Promise.resolve(onWarning(printText(text))));
};

/** A job that a caller wants to submit. */
interface PendingJob {
  readonly command: readonly string[];
  readonly make: (repository: Repository, pack: Pack) => Work | Promise<Work>;
  readonly resolve: (job: api.JobAnswer) => void;
  readonly reject: (error: unknown) => void;
}

type Work = Pick<JobSubmission, 'run' | 'program'>;
type Pack = (path: string, input: unknown) => Promise<PackedProgram>;

/** Few, because an offer of a job carries the headers of all later parts of its commit. */
const JOBS_PER_COMMIT = 32;

export class OpenedWorkspace implements api.Workspace {
  readonly root: string;
  #context: Context;
  /** Calls run one at a time, as a repository requires. */
  readonly #oneAtATime = semaphore(1);
  readonly #pending: PendingJob[] = [];
  /** Claims that wait for their task. `close` ends them. */
  readonly #waits = new Set<Promise<unknown>>();
  readonly #closing = new AbortController();
  /** The tokens of the claims that this object made. */
  #tokens: readonly number[] = [];

  readonly #warn: Warn;

  constructor(root: string, context: Context, warn: Warn) {
    this.#warn = warn;
    this.root = root;
    this.#context = context;
  }

  status(): Promise<readonly api.FileChange[]> {
    return this.#enqueue(async ({ work }) => (await work.status()).changes);
  }

  read(path: string): Promise<api.WorkspaceFile | null> {
    return this.#enqueue((repository) => {
      const { replica, work } = repository;
      const entry = replica.view.entry(repository.printedPath(fromRoot(repository, path)));
      if (entry === null) return null;
      return worknodeResult(replica, replica, entry.node, work.schemaInForce());
    });
  }

  list(query = ''): Promise<readonly api.FoundFile[]> {
    return this.#enqueue(async (repository) => {
      const words = splitQueryWords(query).map((word, at) =>
        at === 0 && /^[^=<>!~"()]*\/$/.test(word) ? fromRoot(repository, word) : word,
      );
      const quoted = withPlainWordsQuoted(repository, words);
      const found = await findUpToDateItems(this.#context, repository, quoted, this.#warn);
      return found.map((item) => listItemResult(item, undefined));
    });
  }

  commit(given: api.CommitRequest = {}): Promise<api.CommitAnswer> {
    const { message, paths = [], strong = false, expect = [], token } = given;
    return this.#enqueueChange(async (repository) => {
      const named = paths.map((path) => fromRoot(repository, path));
      const flags = { strong, token, expect: expectFromRoot(repository, expect) };
      const request = { message, paths: named, ...flags };
      const committed = await commitFiles(this.#context, repository, request).catch(
        throwPrinted({ command: 'commit', flags: { token, expect } }),
      );
      return this.#told(resultOf(committed));
    });
  }

  set(
    path: string,
    assignments: readonly string[],
    { message, strong = false, expect = [], token }: api.SetRequest = {},
  ): Promise<api.SetAnswer> {
    return this.#enqueueChange(async (repository) => {
      const file = repository.printedPath(fromRoot(repository, path));
      const request = {
        path: file,
        assignments: withWorkspacePaths(repository, file, assignments).map(parseAssignment),
        message: message ?? null,
      };
      const flags = { strong, token, expect: expectFromRoot(repository, expect) };
      const committed = await assignFields(this.#context, repository, request, flags).catch(
        throwPrinted({ command: 'set', flags: { token, expect } }),
      );
      return this.#told(commitResult(committed));
    });
  }

  sync(remotes: readonly string[] | null = null): Promise<api.SyncAnswer> {
    const options = {
      mode: 'sync',
      remotes,
      lan: false,
      commit: null,
      failOnConflict: false,
    } as const;
    return this.#enqueue(async () =>
      this.#told(resultOf(await synchronise(this.#context, options))),
    );
  }

  /** No later command repeats these notices, and a program may not look at their fields. */
  async #told<Answer extends Notices>(answer: Answer): Promise<Printed<Answer>> {
    const markTold = await presentNotices(this.#context, answer, this.#warn);
    await markTold();
    return printTextsIn(answer);
  }

  async claim(
    path: string,
    { leaseMs = STRONG_LEASE_MS_DEFAULT, waitMs = 0 } = {},
  ): Promise<api.Claim> {
    if (!(waitMs >= 0)) throw new WnError('usage', `waitMs must be 0 or more, not ${waitMs}`);
    const options = { leaseMs: checkLeaseMs(leaseMs), timeoutMs: STRONG_TIMEOUT_MS, handsIn: true };
    const ask = <Answer>(question: (group: ConsensusClient) => Promise<Answer>): Promise<Answer> =>
      this.#enqueue((repository) => question(new ConsensusClient(this.#context, repository)));
    const claimIn = async (context: Context): Promise<ClaimResult> => {
      const repository = await openCurrentRepository(context);
      const group = new ConsensusClient(context, repository);
      const task = { path: taskPath(repository, path) };
      return (await claimTask(group, task, { ...options, waitMs, warn: this.#warn })).claimed;
    };
    const claimed = await (waitMs > 0
      ? this.#beside(claimIn)
      : this.#enqueue(() => claimIn(this.#context)));
    const { token } = claimed;
    this.#tokens = [...this.#tokens, token];
    const held = ({ until }: { readonly until: string }): api.Claim => ({
      path: claimed.path,
      token,
      until,
      renew: async () => held(await ask((group) => renewClaim(group, token, options))),
      release: async () =>
        void (await ask((group) => pushAndReleaseClaim(group, token, STRONG_TIMEOUT_MS))),
    });
    return held(claimed);
  }

  /** Opens the repository a second time, so that watching doesn't block other calls. */
  async *watch({ query = '', signal }: api.WatchRequest = {}): AsyncGenerator<api.SeenChange> {
    const ended = new AbortController();
    const stop = (): void => ended.abort();
    signal?.addEventListener('abort', stop);
    if (signal?.aborted === true) stop();
    const context = contextIn(this.root, this.#context.env, ended.signal);
    const events: WatchEvent[] = [];
    let wake = (): void => undefined;
    const options = { words: splitQueryWords(query), free: false, warn: this.#warn };
    const watching = (async () => {
      await watchWorkspace(context, await openCurrentRepository(context), options, (one) => {
        events.push(one);
        wake();
        return Promise.resolve(true);
      });
    })().finally(() => {
      stop();
      wake();
    });
    watching.catch(() => undefined);
    try {
      for (;;) {
        yield* events.splice(0);
        if (ended.signal.aborted) break;
        await new Promise<void>((resolve) => {
          wake = resolve;
          if (events.length > 0 || ended.signal.aborted) resolve();
        });
      }
      await watching.catch(nullOn('interrupted'));
    } finally {
      signal?.removeEventListener('abort', stop);
      stop();
      await watching.catch(() => undefined);
      await closeRepositorySession(context);
    }
  }

  async submitJob(command: readonly string[]): Promise<api.JobAnswer> {
    checkCommand(command);
    return this.#submit(command, ({ replica }) => ({
      run: commandJobSpec(replica, command, {}),
      program: null,
    }));
  }

  submitScript(path: string, input = {}): Promise<api.JobAnswer> {
    return this.#submit([path], async (repository, pack) => {
      checkScriptPath(path);
      const own = repository.path(fromRoot(repository, path));
      const program = await pack(own, input);
      return { run: scriptJobSpec(repository.replica, own, program, input, {}), program };
    });
  }

  /** Jobs that are submitted at the same time share commits. */
  #submit(command: readonly string[], make: PendingJob['make']): Promise<api.JobAnswer> {
    return new Promise((resolve, reject) => {
      this.#pending.push({ command, make, resolve, reject });
      if (this.#pending.length > 1) return;
      this.#enqueueChange((repository) => this.#submitPending(repository)).catch(
        (error: unknown) => {
          for (const one of this.#pending.splice(0)) one.reject(error);
        },
      );
    });
  }

  async #submitPending(repository: Repository): Promise<void> {
    const { replica } = repository;
    const pending = this.#pending.splice(0);
    const packed = new Map<string, Promise<PackedProgram>>();
    const pack = (path: string, input: unknown): Promise<PackedProgram> => {
      const args = moduleArguments(input);
      const key = JSON.stringify([path, args]);
      const program = packed.get(key) ?? packProgram(repository, path, { args });
      packed.set(key, program);
      return program;
    };
    while (pending.length > 0) {
      const made: { readonly one: PendingJob; readonly submission: JobSubmission }[] = [];
      for (const one of pending.splice(0, JOBS_PER_COMMIT)) {
        try {
          checkExecuteRight(replica);
          const name = randomJobName(replica, one.command);
          const work = await one.make(repository, pack);
          const submission = { name, isKey: false, ...work, timeoutMs: STRONG_TIMEOUT_MS };
          made.push({ one, submission });
        } catch (error) {
          one.reject(error);
        }
      }
      if (made.length === 0) continue;
      const submissions = made.map(({ submission }) => submission);
      try {
        await withHandIn(this.#context, () =>
          submitJobsInOneCommit(this.#context, repository, submissions),
        );
        const nowMs = this.#context.clock.wallMs();
        for (const { one, submission } of made)
          one.resolve(jobStatusByName(replica, submission.name, nowMs));
      } catch (error) {
        for (const { one } of made) one.reject(error);
      }
    }
  }

  job(name: string): Promise<api.JobAnswer> {
    return this.#enqueue(async (repository) => {
      const { replica } = await withSkippedJobs(this.#context, repository);
      return jobStatusByName(replica, name, this.#context.clock.wallMs());
    });
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.allSettled([this.#earlierCalls(), ...this.#waits]);
    await closeRepositorySession(this.#context);
  }

  /** Opens the repository a second time for a long wait, which must not block other calls. */
  #beside<Answer>(work: (context: Context) => Promise<Answer>): Promise<Answer> {
    const context = contextIn(this.#context.cwd, this.#context.env, this.#closing.signal);
    const done = this.#earlierCalls()
      .then(() => work(context))
      .finally(() => closeRepositorySession(context))
      .finally(() => this.#waits.delete(done));
    this.#waits.add(done);
    return done;
  }

  #enqueue<Answer>(work: (repository: Repository) => Answer | Promise<Answer>): Promise<Answer> {
    const action = (): Promise<Answer> =>
      repeatAfterIndexDamage(this.#context, async () => work(await this.#open()));
    return this.#oneAtATime(() => withHandIn(this.#context, action)).catch(throwPrinted({}));
  }

  /** Only changes check WN_TOKEN, because that may have to ask the group. */
  #enqueueChange<Answer>(work: (repository: Repository) => Promise<Answer>): Promise<Answer> {
    return this.#enqueue(async (repository) => {
      this.#context = await withoutForeignToken(this.#context, repository);
      return work(repository);
    });
  }

  #earlierCalls(): Promise<void> {
    return this.#oneAtATime(() => undefined);
  }

  /** Commits name the claims that this object still holds. */
  async #open(): Promise<Repository> {
    const repository = await openRepositoryForCall(this.#context);
    const { replica } = repository;
    this.#tokens = this.#tokens.filter((token) => nodeOfToken(replica, token) !== null);
    replica.author.tokens = this.#tokens;
    return repository;
  }
}

/**
 * Makes a path begin at the root, even if the workspace was opened elsewhere in a Git checkout, where
 * a file may have the same name. If nothing is there, the path may begin at the checkout's top.
 */
function fromRoot(repository: Repository, path: string): string {
  const { location, replica } = repository;
  if (location.seenFrom === undefined || path === '') return path;
  const absolute = resolve(location.root, path);
  const inside = orNull(() => repository.path(absolute));
  if (inside === null) return path;
  const isThere = replica.view.entry(inside) !== null || existsSync(resolveTyped(absolute));
  return isThere || orNull(() => repository.path(path)) === null ? absolute : path;
}

/** For a promise's `catch`. A program gets plain strings, also in the details of an error. */
function throwPrinted(invocation: Invocation): (error: unknown) => never {
  return (error) => {
    throw rethrowIfBug(error).printedFor(invocation);
  };
}

export function contextIn(cwd: string, env: Context['env'], signal: AbortSignal): Context {
  applyOnlyWriterSetting(env);
  const refuseQuestion = (): Promise<never> =>
    Promise.reject(new WnError('usage', 'nobody can be asked here'));
  return {
    cwd,
    env,
    userEnv: env,
    json: true,
    quiet: true,
    inBatch: false,
    lockTimeoutMs: LOCK_TIMEOUT_MS,
    stderr: { isTty: false, columns: 80, write: () => Promise.resolve() },
    interactive: false,
    canAsk: false,
    prompter: { secret: refuseQuestion, confirm: refuseQuestion },
    unlockedKeys: new Map(),
    ...realWorld,
    interruption: {
      signal,
      reason: undefined,
      onInterrupt: () => () => undefined,
      ignoreClosedOutput: () => undefined,
    },
    // An open connection would keep a program alive that never calls `close`.
    linkIdleMs: 500,
    shared: { session: undefined },
  };
}

function expectFromRoot(repository: Repository, expect: readonly string[]): readonly string[] {
  return expect
    .map(splitExpectation)
    .map(({ file, condition }) =>
      file === null ? condition : `${fromRoot(repository, file)}#${condition}`,
    );
}
