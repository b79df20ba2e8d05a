/**
 * Exchanges commits with remotes while a worker or a board runs. Visits folders and storages at
 * intervals, and stays connected to other remotes. Results of jobs don't depend on this, since they
 * go to the consensus group.
 */
import { WnError } from '../../core/errors.js';
import { sleep } from '../../core/retry.js';
import type { Remote } from '../../repo/config/settings.js';
import { interruptedBy, type Context } from '../workspace/context.js';
import { rethrowIfBug } from '../workspace/failure.js';
import { isWholeLan, parseAddress } from '../remotes/connect/address.js';
import { exchange } from '../remotes/exchanges.js';
import { follow } from '../remotes/follow.js';
import { remotesNow } from '../remotes/remotes.js';
import type { SharedWorkspace } from './sharedWorkspace.js';

/** The interval of exchanges with a remote that is a folder. */
const JOB_FOLDER_SYNC_MS = 2_000;

export class BackgroundSync {
  private readonly leaving = new AbortController();
  private running: Promise<void> = Promise.resolve();
  /** The problems that were reported since the last success, by remote. */
  private readonly told = new Map<string, Set<string>>();

  constructor(
    private readonly place: SharedWorkspace,
    /** Receives messages about problems with a remote. */
    private readonly note: (text: string) => Promise<void>,
  ) {}

  /**
   * Replaces the command's interruption, because an interrupted worker must still send the output
   * of its running jobs.
   */
  private until(signal: AbortSignal): Context {
    return interruptedBy(this.place.context, signal);
  }

  /** Runs until `end` is called. */
  begin(): void {
    this.running = this.visit();
  }

  /** Exchanges once with all remotes. */
  async once(mode: 'sync' | 'push'): Promise<void> {
    await this.meet(await this.remotes(() => true), mode, new AbortController().signal);
  }

  async end(): Promise<void> {
    this.leaving.abort();
    await this.running;
  }

  private async stay(): Promise<void> {
    const { repository, shared } = this.place;
    const now = (): Promise<readonly Remote[]> => this.remotes((remote) => !this.isFolder(remote));
    try {
      await follow(
        this.until(this.leaving.signal),
        repository,
        now,
        ({ remote, error }) => this.tell(remote, error),
        shared,
      );
    } catch (error) {
      const { message } = rethrowIfBug(error);
      await this.note(`changes no longer arrive from remotes: ${message}`);
    }
  }

  /** Connects to the workspace’s other remotes, once there are any. */
  private async visit(): Promise<void> {
    const { signal } = this.leaving;
    let staying: Promise<void> | null = null;
    while (!signal.aborted) {
      // The configuration may be unreadable while somebody edits it.
      const all = await this.remotes(() => true).catch(rethrowIfBug);
      const remotes = all instanceof WnError ? [] : all;
      const folders = remotes.filter((remote) => this.isFolder(remote));
      if (folders.length < remotes.length) staying ??= this.stay();
      await this.meet(folders, 'sync', signal);
      await sleep(this.place.context.clock, JOB_FOLDER_SYNC_MS, signal);
    }
    await staying;
  }

  private async meet(
    remotes: readonly Remote[],
    mode: 'sync' | 'push',
    signal: AbortSignal,
  ): Promise<void> {
    if (remotes.length === 0) return;
    const { repository, shared } = this.place;
    const { index } = repository.replica.strong;
    const options = { shared, backOffAfterRefusedLogin: true };
    // A question for a password would come back at each visit.
    const context = { ...this.until(signal), interactive: false };
    const met = await exchange(context, repository, remotes, mode, options).catch(rethrowIfBug);
    if (signal.aborted) return;
    await this.tell('here', met instanceof WnError ? met.message : null);
    if (met instanceof WnError) return;
    // A claim arrives without a commit.
    const isNew = repository.replica.strong.index > index || met.applied > 0;
    if (isNew || met.ends.some(({ received }) => received > 0)) shared.announce();
    for (const { name, error } of met.ends) await this.tell(name, error?.message ?? null);
  }

  private async remotes(isWanted: (remote: Remote) => boolean): Promise<readonly Remote[]> {
    const all = await remotesNow(this.place.repository.replica);
    return all.filter((remote) => !isWholeLan(remote.url) && isWanted(remote));
  }

  private isFolder({ url }: Remote): boolean {
    const { kind } = parseAddress(url, this.place.repository.location.root);
    return kind === 'path' || kind === 'storage';
  }

  /** Reports a problem once, not at each repetition. */
  private async tell(remote: string, error: string | null): Promise<void> {
    const told = this.told.get(remote) ?? new Set();
    if (error === null) this.told.delete(remote);
    else if (!told.has(error)) {
      this.told.set(remote, told.add(error));
      await this.note(`${remote}: ${error}`);
    }
  }
}
