/**
 * Keeps a live workspace in sync with all of its remotes, for the worker, the board and commands
 * that wait for a job. `follow.ts` supervises the remotes; this file lists them, and turns their
 * failures into warnings and problems.
 */
import { printText, say, type UserText } from '../../core/phrase.js';
import { isLastingLoginFailure } from '../../core/retry.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { UpkeepBudget } from '../../repo/upkeep/api.js';
import type { Remote } from '../../repo/config/api.js';
import { meansAllLanMembers } from '../remotes/connect/address.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { withInterruptSignal, withoutQuestions, type Context } from '../workspace/context.js';
import { RemoteSupervisor, type FollowOptions } from './follow.js';
import type { FollowListener } from './follower.js';
import type { LiveWorkspace } from './liveWorkspace.js';
import { ProblemDeduplicator } from './problemFilter.js';
import { currentRemotes } from '../remotes/learnedRemotes.js';
import { standingAfterFailure } from '../remotes/failover.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import { coveredRemotes, workingRemote, type RemoteStanding } from '../remotes/exchangeVerdict.js';
import { errorToRecord } from '../remotes/exchangeEnd.js';

/** The pause after an error of this copy has ended the supervisor, as with a full disk. */
const RESTART_MS = 5_000;

/** Stands for a remote's name if an exchange fails at this end. */
const THIS_COPY = 'here';

export class BackgroundRemoteSync {
  private readonly problems = new ProblemDeduplicator();
  /** The outcome of the last contact with each remote: an error, or null. */
  private readonly errors = new Map<string, WnError | null>();
  /** The remotes whose error is a refusal, for which no other remote makes up. */
  private readonly refusing = new Set<string>();
  private hasPolled = false;

  constructor(
    private readonly live: LiveWorkspace,
    /** Receives each problem with a remote once. */
    private readonly warn: (text: UserText) => Promise<void>,
    private readonly options: FollowOptions = {},
  ) {}

  /**
   * Syncs until the workspace closes. Ctrl-C doesn't stop it, because an interrupted worker must
   * still send the output of its running jobs.
   */
  start(): void {
    const { live } = this;
    const context = withInterruptSignal(live.context, live.signal);
    const remotes = async (): Promise<readonly Remote[]> => {
      const all = await this.remotes();
      this.showProblems(all);
      return all;
    };
    const poll = async (remote: Remote): Promise<boolean> => {
      this.hasPolled = true;
      return (await this.exchangeWith(context, [remote], 'sync')).includes(remote.name);
    };
    const report: FollowListener = ({ remote, error }, cause) => this.report(remote, error, cause);
    const options = { ...this.options, poll };
    live.start(async () => {
      // Each remote's failure was reported when it happened.
      await new RemoteSupervisor(context, live, remotes, report, options).run().catch(rethrowIfBug);
      return RESTART_MS;
    });
  }

  /** Call this when `isPaused` has changed for a remote. */
  notePauses(): void {
    this.live.shared.announce();
  }

  /**
   * Exchanges once with all remotes. Also works after Ctrl-C, and after the workspace has closed.
   */
  async exchangeOnce(mode: 'sync' | 'push'): Promise<void> {
    const context = withInterruptSignal(this.live.context, new AbortController().signal);
    await this.exchangeWith(context, await this.remotes(), mode);
  }

  /** Returns the names of the remotes that have answered. */
  private async exchangeWith(
    context: Context,
    remotes: readonly Remote[],
    mode: 'sync' | 'push',
  ): Promise<readonly string[]> {
    if (remotes.length === 0) return [];
    const { repository, shared } = this.live;
    const decided = repository.replica.strong.index;
    const options = {
      shared,
      backOffAfterRefusedLogin: true,
      withFailover: true,
      budget: new UpkeepBudget('server'),
    } as const;
    // A prompt for a password would come back at each poll.
    const unattended = withoutQuestions(context);
    const result = await exchangeWithRemotes(
      unattended,
      repository,
      remotes,
      mode,
      'everything',
      options,
    ).catch(rethrowIfBug);
    if (context.interruption.signal.aborted) return [];
    await this.report(THIS_COPY, result instanceof WnError ? result.message : null);
    if (result instanceof WnError) return [];
    // Also checks the strong log, because a new claim arrives there and brings no commit.
    const hasChanged = repository.replica.strong.index > decided || result.applied > 0;
    if (hasChanged || result.ends.some(({ received }) => received > 0)) shared.announce();
    const { ends, verdict } = result;
    for (const { name, state } of ends) {
      const isExcused =
        state.is === 'incomplete' && verdict.shortfalls.every((each) => each.name !== name);
      const error = isExcused ? null : errorToRecord(state);
      // Another process of this copy is doing the same exchange.
      if (error?.code === 'busy' && this.hasPolled) continue;
      await this.report(name, error?.wording.message ?? null, error ?? undefined);
    }
    return verdict.answered;
  }

  private async remotes(): Promise<readonly Remote[]> {
    const all = await currentRemotes(this.live.repository.replica, this.live.shared);
    const storage = decidingRemoteOf(this.live.repository);
    const isListed = storage === null || all.some(({ name }) => name === storage.name);
    return [...all.filter(({ url }) => !meansAllLanMembers(url)), ...(isListed ? [] : [storage])];
  }

  /** A removed remote has no problem, and neither has an anchor that is away while another one answers. */
  private showProblems(remotes: readonly Remote[]): void {
    const { errors, live } = this;
    for (const name of errors.keys()) {
      if (remotes.some((remote) => name === THIS_COPY || name === remote.name)) continue;
      errors.delete(name);
      live.problems.set('remote', name, null);
    }
    const { config, ports } = live.repository.replica;
    const states = remotes.flatMap(({ name }): RemoteStanding | [] => {
      const failure = errors.get(name);
      if (failure === undefined) return [];
      if (failure === null) return workingRemote(name);
      const is = this.refusing.has(name) ? 'refused' : 'away';
      const wasEverReached = lastDeviceAtRemote(ports.storage, name) !== null;
      return { name, state: { is, error: failure }, wasEverReached };
    });
    const covered = coveredRemotes(states, { ...config, remotes });
    for (const [name, error] of errors)
      live.problems.set('remote', name, covered.has(name) ? null : error);
  }

  private async report(remote: string, error: UserText | null, cause?: WnError): Promise<void> {
    // A sync by hand can ask for a passphrase, so it wouldn't show the advice for a refused login.
    const hint = cause && isLastingLoginFailure(cause) ? cause.wording.hint : undefined;
    const failure = error === null ? null : new WnError('failed', error, { hint });
    const isChange =
      !this.errors.has(remote) || this.errors.get(remote)?.message !== failure?.message;
    this.errors.set(remote, failure);
    const { repository } = this.live;
    const known = repository.replica.config.remotes.find(({ name }) => name === remote);
    const failed =
      known && cause && (await standingAfterFailure(repository, [known], remote, cause));
    if (failed?.state.is === 'refused') this.refusing.add(remote);
    else this.refusing.delete(remote);
    // Reads the remotes again, because a follower makes its last report after its removal.
    if (isChange) await this.remotes().then((all) => this.showProblems(all), rethrowIfBug);
    if (error === null) this.problems.clear(remote);
    else if (this.problems.isNew(remote, printText(error)))
      await this.warn(say`${remote}: ${error}`);
  }
}
