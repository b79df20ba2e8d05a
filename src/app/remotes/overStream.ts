/** Exchanges commits with a `wn` on another machine, over any connection that leads to it. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { SSH_LOGIN_MS } from '../../core/limits.js';
import { waitAtMost } from '../../core/retry.js';
import type { Connection } from '../../node/net/connection.js';
import type { Remote } from '../../repo/config/api.js';
import { lastDeviceAtRemote, checkpointsOfRemote } from '../../sync/checkpointStore.js';
import { runSync, type SyncReport } from '../../sync/driver.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { isAnchorRemovedError, isPeerFailure } from '../../sync/session/refusal.js';
import { heldBackWarning } from '../results/clocks.js';
import type { ExchangeContext, OpenedConnection } from './exchangeContext.js';
import { gapOfLag } from './gaps.js';
import { hasOnlyAnchorRights } from './anchorRights.js';
import { noteReportedTo, reportsOfCopy } from './sessionReports.js';
import { aboutThisSide, savePeerProgram } from '../../sync/about.js';

export async function exchangeOverStream(
  exchange: ExchangeContext,
  remote: Remote,
  mode: SyncMode,
  connect: () => Promise<Connection>,
): Promise<SyncReport> {
  const { context, here, shared } = exchange;
  const { idleMs, sharesUploads = false, urgency, isDryRun = false } = exchange.settings;
  const { isOnlyForReports = false } = exchange.settings;
  const { clock, rng, storage } = here.replica.ports;
  const checkpoints = checkpointsOfRemote(storage, remote.name);
  const store = exchange.store(checkpoints);
  const connection: OpenedConnection = exchange.takeDialled(remote) ?? (await connect());
  const { channel, hello } = connection;
  const reports = isDryRun ? undefined : reportsOfCopy(here, true);
  const report = await shared.read(() =>
    runSync(
      store,
      shared.channel(channel),
      { clock, rng },
      {
        mode,
        sharesUploads,
        sharesCommits: exchange.settings.sharesCommits,
        ...exchange.sessionOptions.get(remote.name),
        wantsBlobs: urgency !== 'renewal' && !isDryRun && !isOnlyForReports,
        isDryRun,
        onSent: exchange.noteSent,
        about: () => aboutThisSide(clock),
        reports,
        ...(!isOnlyForReports && { awaitsFiles: () => exchange.settings.earlyUpdater?.schedule() }),
        likely: lastDeviceAtRemote(storage, remote.name),
        ...(hello !== undefined && { hello }),
        // A jump host may be slow, or the server may wait for a second check.
        admissionMs: idleMs ?? SSH_LOGIN_MS,
        ...(idleMs !== undefined && { idleMs }),
        withoutStrongLog: exchange.settings.withoutStrongLog === true,
        signal: context.interruption.signal,
        spare: exchange.failover.spareSignal(remote),
      },
    ),
  );
  const removal = mode === 'sync' ? await askIfRemoved(exchange, remote, report, connect) : null;
  if (removal !== null)
    return { ...report, ok: false, error: removal, sent: 0, sentRanges: new Map() };
  noteHeldBack(exchange, remote.name, report);
  if (reports && report.peer !== null) noteReportedTo(here, remote.name, reports);
  await Promise.all([checkpoints.save(), savePeerProgram(storage, report)]);
  // Waits until the remote has updated its files, so that they are current when the command ends.
  if (report.ok && report.sent + report.blobsSent > 0) {
    await (idleMs === undefined ? connection.gone() : waitAtMost(clock, idleMs, connection.gone()));
  }
  const isUnexplained = report.error?.code === 'unreachable' && !isPeerFailure(report.error);
  const fault = isUnexplained ? await connection.fault() : null;
  // A link that breaks in the middle knows only the socket's error. The session's says how to go on.
  const saysLess = fault?.hint === undefined && report.peer !== null;
  return fault === null || saysLess ? report : { ...report, error: fault };
}

/**
 * In a sync, a removed anchor drops the commits from here, so that the session can go on and show
 * the other anchors. It reports them as held back. Only a push gets its reason.
 */
async function askIfRemoved(
  exchange: ExchangeContext,
  remote: Remote,
  report: SyncReport,
  connect: () => Promise<Connection>,
): Promise<WnError | null> {
  const { replica } = exchange.here;
  if (!report.ok || report.heldBack === 0 || lacksDecisions(exchange, report)) return null;
  if (report.peer === null || !hasOnlyAnchorRights(replica, report.peer)) return null;
  const push = await exchangeOverStream(exchange, remote, 'push', connect).catch(rethrowIfBug);
  return !(push instanceof WnError) && isAnchorRemovedError(push.error) ? push.error : null;
}

function lacksDecisions({ here }: ExchangeContext, { peerStrongIndex }: SyncReport): boolean {
  return (peerStrongIndex ?? Infinity) < here.replica.strong.index;
}

/** Notes the commits from here that the remote has stored, but doesn't apply yet. */
export function noteHeldBack(exchange: ExchangeContext, remote: string, report: SyncReport): void {
  const { here, warnings, gaps } = exchange;
  const { heldBack, rejectedByPeer } = report;
  const { strong, ports } = here.replica;
  if (heldBack === 0 || rejectedByPeer.length > 0) return;
  const message = heldBackWarning(remote, heldBack, ports.clock.wallMs());
  // If a storage decides, commits usually wait there until the remote has fetched its entries.
  if (strong.storage !== null) return void warnings.push(message);
  const lags = lacksDecisions(exchange, report);
  gaps.set(remote, [lags ? gapOfLag(remote, heldBack) : { kind: 'clock', remote, message }]);
}
