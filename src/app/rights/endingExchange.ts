/**
 * The two exchanges around the end of a right. A revocation voids all work that its author lacks, so
 * this copy first fetches. Remotes accept such work until they have the revocation, so it then sends
 * at once. No remote can prevent the revocation, or delay it for long.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { settingOf, type Remote } from '../../repo/config/api.js';
import { frontierNow, type Frontier } from '../../repo/history/api.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import type { SharedReplica } from '../../sync/shared.js';
import { meansAllLanMembers } from '../remotes/connect/address.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { currentRemotes, remotesNotIn } from '../remotes/learnedRemotes.js';
import { throughUpLinks } from '../remotes/linked.js';
import { withInterruptSignal, type Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { warnOfGaps } from '../remotes/shortfalls.js';
import { isListedGap } from '../remotes/exchangeVerdict.js';
import type { DeviceId } from '../../core/model/ids.js';

const CONNECT_MS = 5_000;
const SILENCE_MS = 10_000;
/** A user at a terminal may be typing a passphrase. */
const INTERACTIVE_SILENCE_MS = 30_000;
/** The remote may be the stolen device, which could send for ever. */
const EXCHANGE_MS_MAX = 120_000;

export interface UnreachedRemote {
  readonly name: string;
  readonly why: string;
}

export interface FetchOutcome {
  /** What this copy had before the fetch. */
  readonly before: Frontier;
  readonly reached: readonly Remote[];
  /** These may have work that this copy lacks. */
  readonly unreached: readonly UnreachedRemote[];
}

export interface EndingDelivery {
  /** The remotes that have the revocation now, and those that still need it. */
  readonly sentTo: readonly string[];
  readonly unsent: readonly string[];
  /** Copies on servers that have no right, and so never get the revocation. */
  readonly cutOff: readonly Pick<Remote, 'name' | 'url'>[];
  /** The members that are servers, but no remote of this copy. They go on serving the device. */
  readonly unaware: readonly string[];
}

export interface ExchangeChoice {
  /** Contacts no remote. */
  readonly offline?: boolean | undefined;
  /** Set if others in this process use the replica. */
  readonly shared?: SharedReplica | undefined;
}

/** Pulls from every remote, from the links of `wn up`, and from members nearby. Throws only `interrupted`. */
export async function fetchBeforeEnding(
  context: Context,
  repository: Repository,
  { offline = false, shared }: ExchangeChoice = {},
): Promise<FetchOutcome> {
  const { replica } = repository;
  const before = frontierNow(replica.history);
  const known = await currentRemotes(replica, shared);
  if (offline) {
    const unreached = known.map(({ name }) => ({ name, why: 'not asked, because of --offline' }));
    return { before, reached: [], unreached };
  }
  const remotes = await throughUpLinks(repository, known, true);
  const first = await exchange(context, repository, remotes, 'pull', shared, true);
  // The pull may have shown new anchors.
  const added = remotesNotIn(known, await currentRemotes(replica, shared));
  const second = await exchange(context, repository, added, 'pull', shared);
  if (context.interruption.signal.aborted) throw interruptedError();
  return {
    before,
    reached: [...first.reached, ...second.reached],
    unreached: [...first.unreached, ...second.unreached],
  };
}

/**
 * Syncs with the remotes that have answered the fetch, and names those that now have the revocation
 * and those that still need it. Unlike a push, a sync also shows the work that they have accepted.
 */
export async function sendEnding(
  context: Context,
  repository: Repository,
  { reached }: FetchOutcome,
  shared?: SharedReplica,
): Promise<EndingDelivery> {
  const { replica, location } = repository;
  const isMember = (remote: Remote): boolean => !isFormerMember(repository, remote);
  // Once they knew, remotes would refuse the `wn push` that scripts run after giving up a right.
  const members = replica.author.held.length === 0 ? [] : reached.filter(isMember);
  const sent = await exchange(context, repository, members, 'sync', shared);
  const sentTo = sent.reached.map(({ name }) => name);
  const unsent = replica.config.remotes.filter(
    (one) => !sentTo.includes(one.name) && isMember(one),
  );
  const cutOff = replica.config.remotes
    .filter((one) => !isMember(one) && endpointOrNull(one, location.root)?.ssh)
    .map(({ name, url }) => ({ name, url }));
  const unaware = unawareServers(repository);
  return { sentTo, unsent: unsent.map(({ name }) => name), cutOff, unaware };
}

function unawareServers(repository: Repository): readonly string[] {
  const { authority, config, ports, device: own } = repository.replica;
  const known = new Set([own, ...config.remotes.map((remote) => deviceAt(repository, remote))]);
  const isUnaware = (device: DeviceId): boolean =>
    !known.has(device) && authority.actingCap(device, ports.clock.wallMs()) !== null;
  return [...authority.roster.members()]
    .filter(({ kind, keys }) => kind === 'anchor' && keys.some(isUnaware))
    .map(({ name }) => name);
}

/** True if the remote is a device without a right, which gets nothing from this copy. */
function isFormerMember(repository: Repository, remote: Remote): boolean {
  const { authority, ports } = repository.replica;
  const device = deviceAt(repository, remote);
  return device !== null && authority.actingCap(device, ports.clock.wallMs()) === null;
}

function deviceAt({ replica, location }: Repository, remote: Remote): DeviceId | null {
  const { ssh = null, device = null } = endpointOrNull(remote, location.root) ?? {};
  return ssh === null ? device : lastDeviceAtRemote(replica.ports.storage, remote.name);
}

async function exchange(
  context: Context,
  repository: Repository,
  all: readonly Remote[],
  mode: 'pull' | 'sync',
  shared: SharedReplica | undefined,
  mayDiscover = false,
): Promise<Omit<FetchOutcome, 'before'>> {
  const nearby = all.find(({ url }) => meansAllLanMembers(url));
  const remotes = all.filter(({ url }) => !meansAllLanMembers(url));
  const looks = mayDiscover && settingOf(repository.replica.config, 'discovery.lan');
  const required = nearby !== undefined;
  const lan =
    required || looks ? { name: nearby?.name ?? 'lan', remembered: required, required } : null;
  if (remotes.length === 0 && lan === null) return { reached: [], unreached: [] };
  const late = new AbortController();
  const cancel = context.clock.after(EXCHANGE_MS_MAX, () => late.abort());
  const signal = AbortSignal.any([late.signal, context.interruption.signal]);
  const idleMs = context.interactive ? INTERACTIVE_SILENCE_MS : SILENCE_MS;
  // Without failover, because the anchor that answers first may lack the newest work.
  const options = { lan, connectMs: CONNECT_MS, idleMs, storageSilenceMs: idleMs };
  const done = await exchangeWithRemotes(
    withInterruptSignal(context, signal),
    repository,
    remotes,
    mode,
    mode === 'pull' ? 'fetched' : 'commitsAccepted',
    { ...options, ...(shared && { shared }) },
  )
    .catch(rethrowIfBug)
    .finally(cancel);
  if (done instanceof WnError)
    return { reached: [], unreached: all.map(({ name }) => ({ name, why: done.message })) };
  const { verdict } = done;
  if (mode === 'sync') await warnOfGaps(context, verdict);
  // A remote whose work couldn't all be fetched must still get the revocation.
  const names = mode === 'pull' ? verdict.answered : verdict.reached;
  const isReached = (remote: Remote): boolean =>
    names.some((name) => name === remote.name || name.startsWith(`${remote.name}/`));
  return {
    reached: all.filter(isReached),
    unreached: verdict.shortfalls.map(({ name, error }) => {
      const hasUnread = verdict.gaps.some((gap) => isListedGap(gap) && gap.remote === name);
      if (hasUnread) return { name, why: 'some of its files can’t be read yet' };
      return { name, why: error.code === 'interrupted' ? 'no answer in time' : error.message };
    }),
  };
}
