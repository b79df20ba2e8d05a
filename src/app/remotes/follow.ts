/**
 * `wn sync --follow`: stays connected to all configured remotes, including those that are added or
 * removed meanwhile. Gives up a remote only if it refuses this device or can't be followed.
 */
import { WnError } from '../../core/errors.js';
import { FOLLOW_LOOK_MS, FOLLOW_TEND_MS } from '../../core/limits.js';
import { sleep } from '../../core/retry.js';
import type { Remote } from '../../repo/config/settings.js';
import { SharedReplica } from '../../sync/shared.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug, toFailure } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { Follower, type Followed } from './follower.js';
import { forgetRemote } from './remotes.js';

/**
 * Runs until it is interrupted or all remotes have refused. `remotes` returns the remotes to follow
 * now. Throws `usage` or `denied`, and `partly` if it gave up some remotes.
 */
export async function follow(
  context: Context,
  here: Repository,
  remotes: () => Promise<readonly Remote[]>,
  told: (what: Followed) => Promise<void>,
  shared = new SharedReplica(here.replica, context.clock),
): Promise<void> {
  await new Following(context, here, remotes, told, shared).run();
}

const REMOVED = 'this is no longer a remote, so wn has stopped syncing with it';

class Following {
  private readonly followers = new Map<string, Follower>();
  /** Remotes that were given up, with the errors. */
  private readonly failures = new Map<string, WnError>();
  private readonly running: Promise<void>[] = [];

  constructor(
    private readonly context: Context,
    private readonly here: Repository,
    private readonly remotes: () => Promise<readonly Remote[]>,
    private readonly told: (what: Followed) => Promise<void>,
    private readonly shared: SharedReplica,
  ) {}

  async run(): Promise<void> {
    const { clock, interruption } = this.context;
    let tendedMs = -Infinity;
    try {
      while (!interruption.signal.aborted && !this.allFailed) {
        await this.shared.look();
        if (clock.monotonicMs() - tendedMs >= FOLLOW_TEND_MS) {
          tendedMs = clock.monotonicMs();
          await this.refresh();
        }
        await sleep(clock, FOLLOW_LOOK_MS, interruption.signal);
      }
      // Followers leave mail when they stop. This makes sure that it includes the last commit.
      await this.shared.look();
    } finally {
      for (const follower of this.followers.values()) follower.leave();
      await Promise.all(this.running);
    }
    await this.saveStates();
    this.checkFailures();
  }

  private get allFailed(): boolean {
    return this.failures.size > 0 && this.failures.size === this.followers.size;
  }

  private async refresh(): Promise<void> {
    const remotes = await this.remotes().catch(rethrowIfBug);
    // The configuration may be unreadable while somebody edits it.
    if (!(remotes instanceof WnError)) await this.followOnly(remotes);
    if (await this.shared.settle()) await this.shared.write(() => this.here.work.updateFiles());
    await this.saveStates();
  }

  /** Stops following removed remotes, and starts following new or changed ones. */
  private async followOnly(remotes: readonly Remote[]): Promise<void> {
    for (const [name, follower] of this.followers) {
      if (remotes.some((remote) => isSame(remote, follower.remote))) continue;
      this.followers.delete(name);
      this.failures.delete(name);
      follower.leave();
      // The follower may have stored something after the remote was removed.
      await forgetRemote(this.here.replica, name);
    }
    for (const remote of remotes) {
      if (this.followers.has(remote.name)) continue;
      const follower = new Follower(this.context, this.here, this.shared, remote, this.told);
      this.followers.set(remote.name, follower);
      this.running.push(this.runFollower(follower));
    }
  }

  private async runFollower(follower: Follower): Promise<void> {
    const { name } = follower.remote;
    try {
      await follower.run();
      if (!this.followers.has(name)) await follower.tellError(REMOVED);
    } catch (error) {
      const failure = toFailure(error);
      this.failures.set(name, failure);
      // With a single remote, the command itself ends with this error.
      if (this.followers.size < 2) return;
      const { message, hint = 'see: wn sync' } = failure;
      await follower.tellError(`${message}; wn doesn’t try it again: ${hint}`);
    }
  }

  /**
   * Stores the remotes' states for `wn status`. A failure only means that `wn status` knows less
   * for a while.
   */
  private async saveStates(): Promise<void> {
    for (const follower of this.followers.values()) await follower.saveState().catch(rethrowIfBug);
  }

  private checkFailures(): void {
    const [first] = this.failures.values();
    if (first === undefined) return;
    if (this.allFailed) throw first;
    const names = [...this.failures.keys()].join(', ');
    const count = `${this.failures.size} of ${this.followers.size} remotes`;
    throw new WnError(
      'partly',
      `${count} failed for good (${names}); the others stayed connected`,
      {
        hint: 'to see why, run: wn sync',
      },
    );
  }
}

function isSame(a: Remote, b: Remote): boolean {
  return a.name === b.name && a.url === b.url && a.servePath === b.servePath;
}
