/** Fills a new copy from the first of its sources that has the workspace. */
import { assert, WnError, rethrowIfBug } from '../../core/errors.js';
import { corrected } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { isLastingLoginFailure } from '../../core/retry.js';
import type { Remote } from '../../repo/config/api.js';
import { isRunner } from '../../repo/introduction.js';
import { noteAllChecked } from '../../repo/upkeep/api.js';
import type { KnownStorageState } from '../../sync/storage/memory.js';
import { withSshAccountHint } from '../members/sshAccount.js';
import { isWnUrl } from '../remotes/connect/address.js';
import type { OpenedStorage } from '../remotes/connect/openStorage.js';
import { endpointOf } from '../remotes/endpoint.js';
import { exchangeWithRemotes, type ExchangeResult } from '../remotes/exchangeAll.js';
import type { OpenedConnection } from '../remotes/exchangeContext.js';
import { gapsOfInvitation, withGaps, type Gap } from '../remotes/gaps.js';
import { hasLeftGroup, isDeviceRefused } from '../remotes/refusals.js';
import { checkSomethingArrived } from '../results/refusedCommits.js';
import type { Ticket } from '../../caps/ticket.js';
import { beginAtStartingPoint } from '../remotes/startingPoints.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { dialNearest } from '../remotes/nearestAnchor.js';

export interface CopySource {
  readonly remote: Remote;
  readonly opened?: OpenedConnection | null;
  /** For a storage: its keys and the open storage, or why the ticket got no keys there. */
  readonly memory?: KnownStorageState | undefined;
  readonly openedStorage?: OpenedStorage | undefined;
  readonly error?: WnError | undefined;
}

export interface FirstPull extends ExchangeResult {
  /** The last source that answered. */
  readonly remote: Remote;
  readonly received: number;
}

/**
 * If a source is away, breaks off or lacks something, the next one sends the rest. If none completes
 * the copy, the result has gaps. Throws if all sources fail, or if a host refuses this device.
 * `ticket` is set if its capability is committed, so that a whole copy has it.
 */
export async function pullFromAnySource(
  context: Context,
  repository: Repository,
  sources: readonly CopySource[],
  ticket?: Ticket,
): Promise<FirstPull> {
  const { replica, location } = repository;
  const failures = new Map<Remote, WnError>();
  const checksRights = (remote: Remote): boolean => endpointOf(remote, location.root).checksRights;
  const isNew = replica.history.commitCount() === 0;
  let left = sources;
  let best = null as FirstPull | null;
  let received = 0;
  while (left.length > 0) {
    for (const source of await nextSources(context, repository, left)) {
      const { remote } = source;
      left = left.filter((each) => each.remote !== remote);
      const pulled = await pullFrom(context, repository, source, (count) => (received += count));
      if (pulled instanceof WnError) {
        failures.set(remote, ticket ? withSshAccountHint(pulled, remote.url) : pulled);
        // A storage would let in whom the host has refused. Another host decides for itself.
        if (isDeviceRefused(pulled)) left = left.filter((each) => checksRights(each.remote));
        continue;
      }
      // A missing key may mean a revocation, which another storage hasn't heard of.
      const earlier: readonly Gap[] = checksRights(remote) ? [] : (best?.gaps ?? []);
      const own = pulled.gaps ?? [];
      const lacking = own.length === 0 && ticket ? gapsOfInvitation(replica, ticket) : own;
      const gaps = [...earlier.filter(({ kind }) => kind === 'key'), ...lacking];
      const takenIn: FirstPull['takenIn'] = pulled.takenIn ?? best?.takenIn;
      best = { ...pulled, ...(takenIn && { takenIn }), ...withGaps(gaps), remote, received };
      if (gaps.length === 0) left = [];
    }
    if (context.interruption.signal.aborted && left.length > 0) throw interruptedError();
  }
  const refusal = [...failures].find(
    ([remote, error]) => isDeviceRefused(error) && !hasLeftGroup(repository, remote),
  );
  if (refusal !== undefined) throw refusal[1];
  if (best === null) throw noSourceError([...failures.values()]);
  checkSomethingArrived(replica, best.refusedCommits);
  if (isNew) await noteAllChecked(replica.ports).catch(rethrowIfBug);
  return { ...best, received };
}

/** Returns the error of a source that fails. Throws `interrupted`. */
async function pullFrom(
  context: Context,
  repository: Repository,
  source: CopySource,
  onReceived: (count: number) => void,
): Promise<ExchangeResult | WnError> {
  const { history } = repository.replica;
  const held = history.commitCount();
  const rest = await afterStartingPoint(context, repository, source);
  onReceived(history.commitCount() - held);
  const { remote, error, opened = null, openedStorage } = rest;
  if (error !== undefined) return error;
  const settings = { opened, openedStorage };
  const result = await exchangeWithRemotes(
    context,
    repository,
    [remote],
    'pull',
    'fetched',
    settings,
  );
  const [end] = result.ends;
  assert(end !== undefined, `the exchange with ${remote.name} returned no result`);
  onReceived(end.received);
  const { totalFailure } = result.verdict;
  if (totalFailure?.code === 'interrupted') throw totalFailure;
  return totalFailure ?? result;
}

/**
 * The first source. If that is one of several anchors, dials them side by side, and returns the first
 * that answers, or all with their errors.
 */
async function nextSources(
  context: Context,
  { replica, location }: Repository,
  left: readonly CopySource[],
): Promise<readonly CopySource[]> {
  const anchors = left.filter(({ remote }) => isWnUrl(remote.url));
  if (anchors.length < 2 || anchors[0] !== left[0]) return left.slice(0, 1);
  const remotes = anchors.map(({ remote }) => remote);
  const first = await dialNearest(context, replica, remotes, (remote, signal) =>
    endpointOf(remote, location.root).openSession(context, replica, { signal }),
  );
  if ('connection' in first) return [{ remote: first.attempt.remote, opened: first.connection }];
  return first.failures.map(({ attempt: { remote }, error }) => ({ remote, error }));
}

/** Begins a runner's copy at the source's starting point. Returns the source for the rest. */
async function afterStartingPoint(
  context: Context,
  { replica, location }: Repository,
  source: CopySource,
): Promise<CopySource> {
  const { remote, error, opened, openedStorage, memory } = source;
  if (error !== undefined || !isRunner(replica) || replica.history.commitCount() > 0) return source;
  if (openedStorage !== undefined && memory !== undefined)
    await beginAtStartingPoint(context, replica, remote, { openedStorage, memory });
  if (!isWnUrl(remote.url)) return source;
  const connection =
    opened ??
    (await endpointOf(remote, location.root).openSession(context, replica, {}).catch(rethrowIfBug));
  if (connection instanceof WnError) return { remote, error: connection };
  await beginAtStartingPoint(context, replica, remote, { connection });
  return { remote };
}

/** A source that has answered, if only with a refusal, says more than those that are away. */
function noSourceError(errors: readonly WnError[]): WnError {
  const answer =
    errors.find(({ code }) => code !== 'unreachable' || errors.length === 1) ??
    errors.find(isLastingLoginFailure);
  if (answer !== undefined) return answer;
  const reasons = [...new Set(errors.map(({ message }) => message))].join('; ');
  const viaNewAddress = corrected('join', ({ args }) => ({
    ...(args.length === 0 && { args: ['TICKET'] }),
    flags: { via: 'ADDRESS' },
  }));
  return new WnError('unreachable', `none of the ticket’s addresses works: ${reasons}`, {
    safe: 'nothing was changed',
    hint: say`try again later; if the workspace has moved, name its new address: ${viaNewAddress}`,
    details: errors[0]?.details ?? {},
  });
}
