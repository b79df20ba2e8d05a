/** Chooses what this copy says and asks about deliveries in a session, and remembers who has heard it. */
import type { Replica } from '../../repo/replica.js';
import {
  ReportExchange,
  type OwnDelivery,
  type ReportExchangeConfig,
  type WantedReports,
} from '../../sync/reports/exchange.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { isServer, ownDelivery } from '../delivery/ownReport.js';
import type { Repository } from '../workspace/repository.js';

/** How a remote's last session in this process went. A storage has none, since it carries no reports. */
export interface ReportedTo {
  readonly told: OwnDelivery;
  /** The tags of servers that the remote knows, and this copy doesn't. */
  readonly tagsOfStrangers: readonly string[];
}

const reportedTo = new WeakMap<Repository, Map<string, ReportedTo>>();
const wantingAll = new WeakSet<Repository>();

/**
 * For a session of a copy with files. A server asks for nothing, or each of 500 would fetch the reports
 * of all others. Other copies fetch the failures from their remotes, and take what callers have collected.
 */
export function reportsOfCopy(
  repository: Repository,
  isDialler: boolean,
  onPeerFiles?: ReportExchangeConfig['onPeerFiles'],
): ReportExchange {
  const { replica } = repository;
  const usual: WantedReports = isDialler ? 'failures' : 'collected';
  const wantsAll = isDialler && wantingAll.has(repository);
  return new ReportExchange({
    ...{ store: reportStoreOf(replica), clock: replica.ports.clock, isDialler },
    wanted: wantsAll ? 'all' : isServer(repository) ? null : usual,
    ...(replica.ports.isBare !== true && { own: () => ownDelivery(repository) }),
    ...(onPeerFiles && { onPeerFiles }),
  });
}

/** An anchor dials only other anchors. */
export function reportsOfAnchor(replica: Replica, isDialler: boolean): ReportExchange {
  const [store, { clock }] = [reportStoreOf(replica), replica.ports];
  return new ReportExchange({ store, clock, isDialler, wanted: isDialler ? 'all' : 'collected' });
}

/** Makes the sessions that `work` dials fetch the reports of all servers. */
export async function fetchingAllReports<T>(
  repository: Repository,
  work: () => Promise<T>,
): Promise<T> {
  wantingAll.add(repository);
  return work().finally(() => wantingAll.delete(repository));
}

/** By the names of remotes. */
export function remotesReportedTo(repository: Repository): Map<string, ReportedTo> {
  return reportedTo.getOrInsertComputed(repository, () => new Map());
}

/** Call this after each session that has got as far as the greetings. */
export function noteReportedTo(
  repository: Repository,
  remote: string,
  { told, hasBegun, tagsOfStrangers }: ReportExchange,
): void {
  if (hasBegun) remotesReportedTo(repository).set(remote, { told, tagsOfStrangers });
}
