/**
 * Exchanges with several anchors by calling only the nearest. That one passes the commits on, and
 * vouches for the anchors that are in step with it. Each other anchor gets an exchange of its own
 * afterwards, and so do all of them if the first exchange leaves anything undone.
 */
import { forgetUploadTo } from './openUploads.js';
import { onFirstFrame } from '../../core/channels.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { isUnanswered } from '../../core/retry.js';
import type { Remote } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import { advertisedLogHeads } from '../../repo/runs.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import type { SyncMode } from '../../sync/session/frames.js';
import type { Vouch } from '../../sync/session/vouching.js';
import { linkPoolOf } from './connect/linkPool.js';
import { endpointOf, endpointOrNull } from './endpoint.js';
import { NOTHING_EXCHANGED, type ExchangeContext, type RemoteOutcome } from './exchangeContext.js';
import { GRACE_MS } from './failover.js';
import { anchorsAmong, dialNearest, type AnchorRemote } from './nearestAnchor.js';
import {
  countMissingCommits,
  loadRemoteState,
  saveRemoteState,
  saveSyncFailure,
  loadSyncFailure,
} from './remotes.js';
import { loadSeedingState } from './seedingState.js';

/** The next anchor gets its turn if the nearest has logged in, but doesn't greet in this time. */
const GREETING_MS = 700;
/** An anchor that neither this device nor the nearest anchor reaches isn't waited for again so soon. */
const SILENT_FOR_MS = 300_000;
/** By address, the time at which this device has last waited for such an anchor in vain. */
const SILENT_PATH = 'remotes/silent';

type ExchangeWithEach = (remotes: readonly Remote[]) => Promise<readonly RemoteOutcome[]>;

/** Returns an outcome for each remote, in their order. */
export async function exchangeThroughNearest(
  state: ExchangeContext,
  remotes: readonly Remote[],
  mode: SyncMode,
  exchangeWithEach: ExchangeWithEach,
): Promise<readonly RemoteOutcome[]> {
  const anchors = anchorsAmong(state.here.replica.config, remotes);
  if (anchors.length < 2) return exchangeWithEach(remotes);
  const others = remotes.filter((remote) => anchors.every((anchor) => anchor.remote !== remote));
  const exchange = new AnchorExchange(state, anchors, mode, exchangeWithEach);
  const ends = (await Promise.all([exchange.run(others), exchangeWithEach(others)])).flat();
  return remotes.flatMap(({ name }) => ends.find((end) => end.name === name) ?? []);
}

class AnchorExchange {
  private readonly replica: Replica;
  /** What all sessions with the nearest anchor have vouched for. Null if it is an earlier version. */
  private vouch: Vouch | null = null;

  constructor(
    private readonly state: ExchangeContext,
    private readonly anchors: readonly AnchorRemote[],
    private readonly mode: SyncMode,
    private readonly exchangeWithEach: ExchangeWithEach,
  ) {
    this.replica = state.here.replica;
  }

  /** `others` are the remotes with which the command exchanges meanwhile. */
  async run(others: readonly Remote[]): Promise<readonly RemoteOutcome[]> {
    const { state, anchors } = this;
    const remotes = anchors.map(({ remote }) => remote);
    try {
      const near = await this.dial(remotes);
      return await (near === null ? this.exchangeWithEach(remotes) : this.beginWith(near, others));
    } finally {
      for (const { name } of remotes) {
        const unused = state.dialled.get(name);
        for (const table of [state.dialled, state.sessionOptions, state.wasSilent])
          table.delete(name);
        if (!(unused instanceof WnError)) await unused?.channel.close();
      }
    }
  }

  /** Leaves the connection and the errors in `state.dialled`. Null if no anchor answers. */
  private async dial(remotes: readonly Remote[]): Promise<Remote | null> {
    const { state, replica } = this;
    const { context, here, dialOptions, failover } = state;
    // The pool also takes a loser of this race for silent, although it may only be far.
    for (const { name, url } of remotes)
      state.wasSilent.set(name, state.wasSilent.get(name) ?? linkPoolOf(replica).isSilent(url));
    const first = await dialNearest(context, replica, remotes, (remote, unwanted) => {
      const signal = AbortSignal.any([unwanted, dialOptions.signal ?? []].flat());
      const wasSilent = (): boolean => state.wasSilent.get(remote.name) === true;
      const endpoint = endpointOf(remote, here.location.root);
      return failover
        .dial(remote, { ...dialOptions, signal, wasSilent }, (options) =>
          endpoint.openSession(context, replica, options),
        )
        .catch((error: unknown) => {
          if (!unwanted.aborted) state.dialled.set(remote.name, rethrowIfBug(error));
          throw error;
        });
    });
    if (!('connection' in first)) return null;
    state.dialled.set(first.attempt.remote.name, first.connection);
    return first.attempt.remote;
  }

  private async beginWith(
    near: Remote,
    others: readonly Remote[],
  ): Promise<readonly RemoteOutcome[]> {
    const { state, exchangeWithEach } = this;
    const far = this.anchors.filter(({ remote }) => remote !== near);
    const farRemotes = far.map(({ remote }) => remote);
    let withNext = null as Promise<readonly RemoteOutcome[]> | null;
    const turnToNext = (): Promise<readonly RemoteOutcome[]> =>
      (withNext ??=
        far.length < 2
          ? exchangeWithEach(farRemotes)
          : new AnchorExchange(state, far, this.mode, exchangeWithEach).run(others));
    // The result is awaited below.
    const onStall = (): void => void turnToNext().catch(() => undefined);
    const hasUnconfirmed = await this.hasUnconfirmedCommits(far);
    const hasRivals = others.some(
      (one) => endpointOrNull(one, state.here.location.root)?.canFollow,
    );
    state.sessionOptions.set(near.name, {
      vouchRequest: { hasUnconfirmed, onVouch: (vouch) => this.noteVouch(vouch) },
      sharesCommits: hasRivals || state.settings.hasLan === true,
      onStall,
    });
    const stopWatching = this.watchGreeting(near, onStall);
    const warnings = state.warnings.length;
    const [end] = await exchangeWithEach([near]).finally(stopWatching);
    if (withNext !== null || end?.error?.code === 'unreachable')
      return [end!, ...(await turnToNext())];
    const isDone = state.warnings.length === warnings && (await this.isComplete(end!));
    return [end!, ...(await (isDone ? this.finishWith(far, end!) : exchangeWithEach(farRemotes)))];
  }

  /** Returns a function that stops watching. */
  private watchGreeting({ name }: Remote, onSilence: () => void): () => void {
    const { dialled, wasSilent, context } = this.state;
    const connection = dialled.get(name);
    const cancel = context.clock.after(GREETING_MS, () => {
      wasSilent.set(name, true);
      onSilence();
    });
    if (connection !== undefined && !(connection instanceof WnError))
      dialled.set(name, { ...connection, channel: onFirstFrame(connection.channel, cancel) });
    return cancel;
  }

  private noteVouch({ anchors, strongIndex }: Vouch): void {
    const before = this.vouch?.anchors ?? anchors;
    this.vouch = { anchors: anchors.filter((device) => before.includes(device)), strongIndex };
  }

  /** An earlier command or a follower may have left commits of this device at one anchor a moment ago. */
  private async hasUnconfirmedCommits(far: readonly AnchorRemote[]): Promise<boolean> {
    const { replica, state } = this;
    const saved = await Promise.all(
      far.map(({ remote }) => loadRemoteState(replica.ports.storage, remote.name)),
    );
    if (saved.some((one) => one?.isAssumed === true)) return true;
    return state.shared.read(() => {
      const own = advertisedLogHeads(replica.history).filter(({ dev }) => dev === replica.device);
      return saved.some((one) => countMissingCommits(replica, own, one?.have ?? []) > 0);
    });
  }

  /** False if another anchor may have something that the nearest one lacked, or take what it didn't. */
  private async isComplete(end: RemoteOutcome): Promise<boolean> {
    const { state, replica, vouch } = this;
    const { name, error, holds, rejected, rejectedByPeer } = end;
    if (vouch === null || error !== null || holds === null || state.gaps.has(name)) return false;
    if (rejected.length + rejectedByPeer.length > 0) return false;
    if (this.mode === 'push') return true;
    return state.shared.read(
      () =>
        replica.strong.index >= vouch.strongIndex &&
        replica.wanted.list(1).length + replica.view.waiting().pending === 0 &&
        !replica.knownDamage.isAny,
    );
  }

  private async finishWith(
    far: readonly AnchorRemote[],
    near: RemoteOutcome,
  ): Promise<readonly RemoteOutcome[]> {
    const { replica } = this;
    const vouched: RemoteOutcome[] = [];
    const left: Remote[] = [];
    for (const { remote, device } of far) {
      const { name } = remote;
      if (
        this.vouch?.anchors.includes(device) !== true ||
        (await needsOwnExchange(replica, name))
      ) {
        left.push(remote);
        continue;
      }
      const { sent, holds, strongIndex = 0 } = near;
      await saveRemoteState(replica.ports, name, holds ?? []).catch(rethrowIfBug);
      await saveSyncFailure(replica, name, null);
      if (this.mode !== 'pull') await forgetUploadTo(replica.ports.storage, name);
      vouched.push({ ...NOTHING_EXCHANGED, name, sent, holds, strongIndex, through: near.name });
    }
    return [...vouched, ...(await this.exchangeUnlessSilent(left))];
  }

  private async exchangeUnlessSilent(
    remotes: readonly Remote[],
  ): Promise<readonly RemoteOutcome[]> {
    const { state } = this;
    const { storage, clock } = this.replica.ports;
    const stored = (await readJsonCache<Record<string, number>>(storage, SILENT_PATH)) ?? {};
    const isRecent = (url: string): boolean =>
      Math.abs(clock.wallMs() - (stored[url] ?? -Infinity)) < SILENT_FOR_MS;
    for (const { name, url } of remotes) if (isRecent(url)) state.wasSilent.set(name, true);
    const startMs = clock.monotonicMs();
    const ends = await this.exchangeWithEach(remotes);
    // An anchor that refuses the connection costs no time, and so gets a call in each sync.
    const hasWaited = clock.monotonicMs() - startMs >= GRACE_MS;
    const silent = remotes
      .filter(({ url }, at) => isUnanswered(ends[at]?.error) && (hasWaited || isRecent(url)))
      .map(({ url }) => [url, isRecent(url) ? stored[url] : clock.wallMs()] as const);
    if (String(silent) !== String(Object.entries(stored)))
      await writeJsonCache(storage, SILENT_PATH, Object.fromEntries(silent)).catch(rethrowIfBug);
    return ends;
  }
}

/** Only the anchor itself can show that it no longer refuses, or that it has all old versions. */
async function needsOwnExchange(replica: Replica, name: string): Promise<boolean> {
  const failure = await loadSyncFailure(replica.ports.storage, name);
  return failure?.refusal === true || (await loadSeedingState(replica, name)) !== null;
}
