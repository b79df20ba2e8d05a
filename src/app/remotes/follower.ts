/**
 * Stays connected to one remote. Sends new commits at once, and writes received changes to disk.
 * Reconnects after a lost connection.
 */
import { WnError } from '../../core/errors.js';
import { FOLLOW_MAIL_MS, FOLLOW_RETRY_MS_MAX, FOLLOW_RETRY_MS_MIN } from '../../core/limits.js';
import { sleep } from '../../core/retry.js';
import type { Remote } from '../../repo/config/settings.js';
import type { HaveEntry } from '../../repo/history/travel.js';
import { runSync } from '../../sync/driver.js';
import { KeptCheckpoints, lastPeer } from '../../sync/checkpointStore.js';
import { remoteFile } from '../../sync/remoteFiles.js';
import { isUnavailable } from '../../sync/relay/client.js';
import type { SharedReplica } from '../../sync/shared.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { rethrowIfBug } from '../workspace/failure.js';
import { tellOverridden, type OverriddenResult } from '../results/overridden.js';
import { parseAddress } from './connect/address.js';
import type { Context } from '../workspace/context.js';
import { dial, type StreamAddress } from './connect/dial.js';
import { explained, isRefusal } from './exchange.js';
import { MAILED, mailAfter, mailBefore, relayOf } from './mailbox.js';
import { rememberMet, rememberRefusal, rememberRemote } from './remotes.js';
import type { Repository } from '../workspace/repository.js';
import { isRefusedLogin, pauseAfter } from './connect/refusedLogins.js';
import type { Refused } from '../../tree/paths/names.js';

/** A report after each change. */
export interface Followed {
  readonly remote: string;
  /** Null if connected and both sides hold the same. */
  readonly error: string | null;
  readonly sent: number;
  readonly received: number;
  /** The number of files written or removed here. */
  readonly applied: number;
  readonly conflicts: number;
  /**
   * Paths that can't be written or removed on this machine, each with the reason. Absent if there
   * are none.
   */
  readonly unwritten?: readonly Refused[];
  /** This copy's deletes and renames that other people's work undid. Reports each one once. */
  readonly overridden?: readonly OverriddenResult[];
}

export class Follower {
  private readonly kept: KeptCheckpoints;
  private readonly leaving = new AbortController();
  private retryMs = FOLLOW_RETRY_MS_MIN;
  /** The number of consecutive refused logins. */
  private refusals = 0;
  /** Aborted when this copy has something that may not be in the remote's mailbox yet. */
  private news = new AbortController();
  /** The last reported reason for a missing connection. Null after a successful one. */
  private lastError: string | null = null;
  /** Changes since the last report. Null for none. */
  private untold: Pick<Followed, 'sent' | 'received'> | null = null;
  private writing: Promise<void> | null = null;
  /** The last time when both sides held the same. Null once `saveState` has stored it. */
  private sameSinceMs: number | null = null;
  private peerHolds: () => readonly HaveEntry[] = () => [];

  constructor(
    private readonly context: Context,
    private readonly here: Repository,
    private readonly shared: SharedReplica,
    readonly remote: Remote,
    private readonly told: (what: Followed) => Promise<void>,
  ) {
    const { storage } = here.replica.ports;
    this.kept = new KeptCheckpoints(storage, () => remoteFile(remote.name, 'checkpoint'));
  }

  /** Runs until `leave` is called. Throws errors that a retry can't fix. */
  async run(): Promise<void> {
    const { signal } = this.leaving;
    const address = addressToFollow(this.remote, this.here);
    const hearNoMore = this.shared.listen(() => this.news.abort());
    this.news.abort();
    let error: WnError | null = null;
    try {
      while (!signal.aborted) {
        error = await this.connectOnce(address).catch(rethrowIfBug);
        await this.writing;
        if (signal.aborted) break;
        if (error?.code === 'denied' || error?.code === 'usage') throw error;
        this.refusals = isRefusedLogin(error) ? this.refusals + 1 : 0;
        if (this.refusals > 0) this.retryMs = pauseAfter(this.refusals);
        await this.waitForRetry(error);
        this.retryMs = Math.min(2 * this.retryMs, FOLLOW_RETRY_MS_MAX);
      }
      // After an interruption, leaves the last commits in the mailbox: the user may be about to
      // close the laptop. A remote that was removed gets nothing.
      const isEnd = this.context.interruption.signal.aborted;
      if (isEnd && this.news.signal.aborted) await this.leaveMail(error);
    } finally {
      hearNoMore();
    }
  }

  /**
   * Waits for the next attempt. If the device is absent, leaves new commits in its mailbox
   * meanwhile.
   */
  private async waitForRetry(error: WnError | null): Promise<void> {
    const { clock } = this.context;
    const { signal } = this.leaving;
    const untilMs = clock.monotonicMs() + this.retryMs;
    for (let leftMs = this.retryMs; leftMs > 0 && !signal.aborted;) {
      await this.tellError(await this.leaveMail(error));
      const news = isUnavailable(error) ? [this.news.signal] : [];
      await sleep(clock, leftMs, AbortSignal.any([signal, ...news]));
      if (news.some(({ aborted }) => aborted)) await sleep(clock, FOLLOW_MAIL_MS, signal);
      leftMs = untilMs - clock.monotonicMs();
    }
  }

  leave(): void {
    this.leaving.abort();
  }

  /** Stores the remote's state for `wn status`, if there is news. */
  async saveState(): Promise<void> {
    const { sameSinceMs: inStepMs } = this;
    if (inStepMs === null) return;
    this.sameSinceMs = null;
    const have = this.peerHolds();
    await this.kept.save();
    const { ports } = this.here.replica;
    await rememberRemote(ports, this.remote.name, have, inStepMs);
    const device = relayOf(this.here, this.remote)?.device;
    if (device !== undefined) await rememberMet(ports.storage, device, have);
  }

  /** Reports an error once, not at each attempt. */
  async tellError(error: string): Promise<void> {
    if (error === this.lastError) return;
    await this.tell({ sent: 0, received: 0, applied: 0, conflicts: 0, error });
  }

  /**
   * Leaves mail if the device is absent. Returns the message to report: that there is mail, or why
   * there is no connection.
   */
  private async leaveMail(error: WnError | null): Promise<string> {
    const { context, here, shared, remote } = this;
    this.news = new AbortController();
    const left = await mailAfter({ context, here, shared }, remote, 'follow', error).catch(
      rethrowIfBug,
    );
    if (left === true) return MAILED;
    const fault = left === false ? error : left;
    return fault?.message ?? 'the other side has closed the connection';
  }

  private async connectOnce(address: StreamAddress): Promise<WnError | null> {
    const { context, here, shared, remote, kept } = this;
    const { clock, rng, storage } = here.replica.ports;
    const mailed = await mailBefore({ context, here, shared }, remote, 'follow');
    if (mailed > 0) this.countChanges(mailed, 0, 0);
    const line = await dial(context, here.replica.config, remote, address);
    const run = () =>
      runSync(
        shared.store(kept),
        shared.channel(line.channel),
        { clock, rng },
        {
          mode: 'follow',
          likely: lastPeer(storage, remote.name),
          signal: this.leaving.signal,
          live: {
            listen: (tell) => shared.listen(tell),
            settled: ({ received, sent, blobsReceived }, peerHolds) => {
              this.retryMs = FOLLOW_RETRY_MS_MIN;
              this.peerHolds = peerHolds;
              this.sameSinceMs = clock.wallMs();
              this.countChanges(received, sent, blobsReceived);
            },
            moved: (received, sent, chunks) => {
              this.sameSinceMs = clock.wallMs();
              if (received + sent + chunks > 0) this.countChanges(received, sent, chunks);
            },
          },
        },
      );
    const { error } = await shared.read(run);
    if (isRefusal(error)) await rememberRefusal(here.replica.ports, remote.name);
    const fault = error?.code === 'unreachable' ? await line.fault() : null;
    return fault ?? explained(here, remote, error);
  }

  /**
   * Writes received changes to disk and reports them. Changes that arrive meanwhile wait for the
   * next round.
   */
  private countChanges(received: number, sent: number, chunks: number): void {
    const before = this.untold ?? { sent: 0, received: 0 };
    this.untold = { sent: before.sent + sent, received: before.received + received };
    if (received + chunks > 0) this.shared.announce();
    this.writing ??= this.write();
  }

  private async write(): Promise<void> {
    while (this.untold !== null) {
      const { sent, received } = this.untold;
      this.untold = null;
      try {
        await this.updateFiles(sent, received);
      } catch (error) {
        const { message } = rethrowIfBug(error);
        await this.tell({ sent, received, applied: 0, conflicts: 0, error: message });
      }
    }
    this.writing = null;
  }

  private async updateFiles(sent: number, received: number): Promise<void> {
    const { work, replica } = this.here;
    const done = await this.shared.write(async () => {
      const { written, removed, unwritten } = await work.updateFiles();
      const conflicts = countConflicts(replica);
      const overridden = await tellOverridden(this.context, this.here);
      return {
        ...{ applied: written + removed, conflicts },
        ...(unwritten.length > 0 && { unwritten }),
        ...(overridden.length > 0 && { overridden }),
      };
    });
    await this.tell({ sent, received, ...done, error: null });
  }

  private tell(what: Omit<Followed, 'remote'>): Promise<void> {
    this.lastError = what.error;
    return this.told({ remote: this.remote.name, ...what });
  }
}

/** Throws `usage` for a folder or the local network, which have nobody to stay connected to. */
function addressToFollow({ name, url }: Remote, here: Repository): StreamAddress {
  const address = parseAddress(url, here.location.root);
  if (address.kind !== 'path' && address.kind !== 'mdns' && address.kind !== 'storage') {
    return address;
  }
  const what = {
    path: 'a folder',
    mdns: 'found in the local network each time',
    storage: 'a storage',
  }[address.kind];
  throw new WnError('usage', `${name} is ${what}, so wn can’t stay connected to it`, {
    hint: 'nothing was exchanged; sync with it without --follow',
  });
}
