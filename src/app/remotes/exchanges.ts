/**
 * Exchanges with several remotes at the same time, including their mailboxes. A slow or failed
 * remote doesn't delay the others or their files. At the end, forwards what one remote sent to
 * those that lack it.
 */
import { WnError } from '../../core/errors.js';
import { REMOTES_AT_ONCE_MAX } from '../../core/limits.js';
import { have } from '../../repo/runs.js';
import { introduce } from '../../repo/introduction.js';
import type { Remote } from '../../repo/config/settings.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { isUnavailable } from '../../sync/relay/client.js';
import { SharedReplica } from '../../sync/shared.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { endTakingIn, type TakenIn } from '../../tree/commit/takeIn.js';
import type { Context } from '../workspace/context.js';
import { FileUpdater, type WrittenOut } from '../workspace/fileUpdater.js';
import { exchangeWith, type Exchanging, type OpenedLine } from './exchange.js';
import { rethrowIfBug, interrupted } from '../workspace/failure.js';
import { endsOfLan, meet, type LanOptions } from './lan.js';
import { Logins } from './connect/loginQueue.js';
import { mailAfter, mailBefore } from './mailbox.js';
import { LanDiscovery } from './connect/lanMembers.js';
import { mapConcurrent } from '../../core/pool.js';
import { isTransient, retry, type RetryPolicy } from '../../core/retry.js';
import { NOTHING, together, type RemoteEnd } from './remoteEnd.js';
import { beyond } from './remotes.js';
import type { Repository } from '../workspace/repository.js';
import { tellEarly, waitingForTime } from '../results/clocks.js';
import { quarantinedSince, quarantineText } from '../results/quarantined.js';
import { checkPause, noteLogin } from './connect/refusedLogins.js';
import { doubtful } from './adviceFor.js';

/** Files are written once, after all exchanges, unless a remote takes this much longer than another. */
const SLOW_REMOTE_MS = 2_000;

export const EXCHANGE_RETRIES: RetryPolicy = {
  backOff: { firstMs: 500, maxMs: 30_000 },
  retryIf: isTransient,
  retriesMax: 64,
};

export interface Exchanged extends WrittenOut {
  /** In the order of the remotes. */
  readonly ends: readonly RemoteEnd[];
  readonly conflicts: number;
  /** The result for files that were in the folder before it joined. */
  readonly takenIn?: TakenIn;
  /** Messages about skipped members in the local network, and about suspicious remotes. */
  readonly notes: readonly string[];
}

export interface ExchangeOptions {
  /** The time for retries after passing errors, in milliseconds. */
  readonly retryMs?: number;
  readonly lan?: LanOptions | null;
  /**
   * True for runs without a user. They pause after refused logins, so that the host doesn't block
   * this machine.
   */
  readonly backOffAfterRefusedLogin?: boolean;
  /** The time limit for connecting to a remote, in milliseconds. */
  readonly connectMs?: number;
  /** Set if others in this process share the replica. */
  readonly shared?: SharedReplica;
  /** An open connection to the only remote. */
  readonly opened?: OpenedLine | null;
}

/**
 * Runs `mode` with each remote, and at the same time with members in the local network. The results
 * list remotes first, then members. Never throws for a remote's failure.
 */
export async function exchange(
  context: Context,
  here: Repository,
  remotes: readonly Remote[],
  mode: SyncMode,
  options: ExchangeOptions = {},
): Promise<Exchanged> {
  const {
    retryMs = 0,
    lan = null,
    backOffAfterRefusedLogin = false,
    connectMs,
    opened = null,
  } = options;
  const { shared = new SharedReplica(here.replica, here.replica.ports.clock) } = options;
  // Commits the earlier lines of a batch first, so that the exchange sends them.
  await here.work.flushGroup();
  if (mode !== 'pull') await shared.write(() => introduceFirst(context, here));
  const { voided } = here.replica.history;
  await shared.settle();
  const { pending } = here.replica.view.waiting();
  const neighbourhood = new LanDiscovery(context, here.replica);
  const logins = new Logins();
  const warnings: string[] = [];
  const near = { context, here, shared, neighbourhood };
  const patience =
    connectMs === undefined ? {} : { connectMs, signal: context.interruption.signal };
  const exchanging = {
    ...near,
    logins,
    warnings,
    backOffAfterRefusedLogin,
    patience,
    opened: once(opened),
  };
  // An error of an early update happens again in `flush`, which throws it.
  const updater = new FileUpdater(
    shared,
    context.clock,
    () => here.work.updateFiles(),
    () => undefined,
  );
  const each = (all: readonly Remote[]): Promise<RemoteEnd[]> =>
    mapConcurrent(REMOTES_AT_ONCE_MAX, all, async (remote) => {
      const end = await one(exchanging, remote, mode, retryMs);
      // New commits, entries of the strong log, or content.
      if (here.replica.dirtyNodes().length > 0) updater.schedule(SLOW_REMOTE_MS);
      return end;
    });
  const [named, around] = await Promise.all([each(remotes), lan && meet(neighbourhood, lan, each)]);
  // Closes the connection if no exchange has used it, because of an interruption.
  await exchanging.opened()?.channel.close();
  const all = [...remotes, ...(around?.remotes ?? [])];
  const first = [...named, ...(around?.ends ?? [])];
  const passed = mode === 'sync' ? await passOn(exchanging, all, first, retryMs) : first;
  const ends = lan === null ? passed : await endsOfLan(exchanging, lan, remotes.length, passed);
  const files = await updater.flush();
  const isWhole = ends.every(({ error }) => error === null);
  const takenIn = isWhole ? await endTakingIn(here.replica.ports.storage) : null;
  const conflicts = countConflicts(here.replica);
  const lost = await quarantinedSince(here.replica, voided);
  const hasMore = here.replica.view.waiting().pending > pending;
  // Without its genesis commit a copy shows nothing, so each exchange says why.
  const isEmpty = here.replica.authority.genesis() === null;
  const early =
    hasMore || isEmpty ? tellEarly(here.replica, waitingForTime(here.replica).early) : [];
  const notes = [
    ...neighbourhood.notes,
    ...new Set(warnings),
    ...early,
    ...(lost > 0 ? [quarantineText(lost)] : []),
  ];
  return { ends, ...files, conflicts, notes, ...(takenIn && { takenIn }) };
}

/**
 * Commits this device's introduction. A device that can't commit now still exchanges, and a later
 * exchange introduces it.
 */
export async function introduceFirst(
  { lockTimeoutMs }: Context,
  { replica, signer }: Repository,
): Promise<void> {
  try {
    await introduce(replica, signer, lockTimeoutMs);
  } catch (error) {
    if (!(error instanceof WnError)) throw error;
  }
}

function once<T>(value: T | null): () => T | null {
  let left = value;
  return () => {
    const given = left;
    left = null;
    return given;
  };
}

/** Sends new changes to remotes whose exchange ended before those changes arrived. */
async function passOn(
  exchanging: Exchanging,
  remotes: readonly Remote[],
  ends: readonly RemoteEnd[],
  retryMs: number,
): Promise<readonly RemoteEnd[]> {
  if (remotes.length < 2 || ends.every(({ received }) => received === 0)) return ends;
  const { replica } = exchanging.here;
  const ours = have(replica.history);
  const lacking = remotes.filter((_, i) => {
    const { error, holds, mailbox } = ends[i] ?? NOTHING;
    return mailbox || (error === null && holds !== null && beyond(replica, ours, holds) > 0);
  });
  const again = await mapConcurrent(REMOTES_AT_ONCE_MAX, lacking, (remote) =>
    one(exchanging, remote, 'push', retryMs),
  );
  return withNext(ends, again);
}

/** Combines the results of a second round with those of the first. */
export function withNext(
  ends: readonly RemoteEnd[],
  again: readonly RemoteEnd[],
): readonly RemoteEnd[] {
  return ends.map((end) => {
    const next = again.find(({ name }) => name === end.name);
    return next === undefined ? end : together(end, next);
  });
}

/**
 * Exchanges with one remote, its mailbox included. Collects mail first, and leaves mail if the
 * device is absent. Returns all `WnError`s in the result.
 */
async function one(
  exchanging: Exchanging,
  remote: Remote,
  mode: SyncMode,
  retryMs: number,
): Promise<RemoteEnd> {
  const { clock, rng, storage } = exchanging.here.replica.ports;
  const { signal } = exchanging.context.interruption;
  const mail = await mailBefore(exchanging, remote, mode).catch(rethrowIfBug);
  const received = typeof mail === 'number' ? mail : 0;
  let all: RemoteEnd = { name: remote.name, ...NOTHING, received };
  // If collecting mail failed, the exchange would fail the same way. So that counts as the first
  // attempt.
  const failed = once(typeof mail === 'number' ? null : { ...all, error: mail });
  const attempt = async (): Promise<RemoteEnd> =>
    (all = together(all, failed() ?? (await tryOne(exchanging, remote, mode))));
  try {
    if (exchanging.backOffAfterRefusedLogin === true) await checkPause(storage, clock, remote.name);
    const policy = { ...EXCHANGE_RETRIES, forMs: retryMs, signal };
    await retry({ clock, rng }, policy, async () => {
      const { error } = await attempt();
      if (error !== null) throw error;
    }).catch(rethrowIfBug);
    const end = all;
    await noteLogin(storage, clock, remote.name, end.error);
    const mailbox = await mailAfter(exchanging, remote, mode, end.error);
    // The device may have connected after looking into its mailbox, so this tries once more.
    if (mailbox && (await attempt()).error === null) return all;
    // Mail makes up for an absent device.
    const good = mailbox || (received > 0 && isUnavailable(end.error));
    return good ? { ...all, error: null, mailbox } : end;
  } catch (error) {
    if (!(error instanceof WnError)) throw error;
    return { ...all, error };
  }
}

async function tryOne(exchanging: Exchanging, remote: Remote, mode: SyncMode): Promise<RemoteEnd> {
  const { name } = remote;
  try {
    if (exchanging.context.interruption.signal.aborted) throw interrupted();
    const report = await exchangeWith(exchanging, remote, mode);
    const { sent, received, bytes, ms, error, peerHave: holds } = report;
    const counts = { sent, received, bytes, ms: Math.round(ms) };
    const doubt = doubtful(report);
    if (doubt !== null) exchanging.warnings.push(`${name}: ${doubt}`);
    return { name, ...counts, error, holds, mailbox: false };
  } catch (error) {
    if (!(error instanceof WnError)) throw error;
    return { name, ...NOTHING, error };
  }
}
