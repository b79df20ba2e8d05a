/**
 * Exchanges commits with one remote: collects its mail, runs sessions until one succeeds or the
 * retries end, and leaves mail if the device is offline. `exchangeAll.ts` does this for several
 * remotes, and writes the files here.
 */
import { say } from '../../core/phrase.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import {
  backOffMs,
  isDeadLogin,
  isTransient,
  mayBeOverloaded,
  retry,
  sleep,
  type RetryPolicy,
} from '../../core/retry.js';
import { canAskNow } from '../../core/terminal.js';
import type { Remote } from '../../repo/config/api.js';
import type { SyncReport } from '../../sync/driver.js';
import { isDeviceUnavailableError } from '../../sync/relay/client.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { countWithNoun } from '../results/counted.js';
import { logDebug } from '../workspace/debugLog.js';
import { interruptedError } from '../workspace/failure.js';
import { forkOrRollbackWarning } from './advice.js';
import {
  checkLoginPause,
  EXCHANGE_BACK_OFF,
  OVERLOAD_RETRY_MS,
  recordRefusedLogin,
} from './connect/logins.js';
import { decidingRemoteOf } from './decidingStorage.js';
import { noteEarlyCommits } from './earlyCommits.js';
import { endpointOf, type Endpoint } from './endpoint.js';
import {
  NOTHING_EXCHANGED,
  sumRemoteOutcomes,
  type ExchangeContext,
  type RemoteOutcome,
} from './exchangeContext.js';
import { savePeerFileTrouble } from './fileTrouble.js';
import { leaveMailIfOffline, collectMailBeforeSession, NO_MAIL } from './mailbox.js';
import { explainDenial, isRefusedByRemote } from './refusals.js';
import {
  loadRemoteState,
  loadSyncFailure,
  saveRelayPeerVector,
  saveRefusedByRemote,
  saveRemoteState,
  saveSyncFailure,
} from './remotes.js';
import { updateSeedingState } from './seedingState.js';
import { exchangeAndRepairForks } from './forkRounds.js';
import { isUnknownMemberError } from '../../sync/session/hello.js';
import { forgetUploadTo } from './openUploads.js';
import { causeOfNoRoom, noteDeclinedChunks, noteRefusedCommits, noteRoom } from './noRoom.js';
import { withPeerErasure } from './peerErasure.js';
import { endOfOutcome, errorToRecord, type ExchangeEnd } from './exchangeEnd.js';
import { gapsIn, judgeExchange, type ExchangeNeed } from './exchangeVerdict.js';

export const EXCHANGE_RETRY_POLICY: RetryPolicy = {
  backOff: EXCHANGE_BACK_OFF,
  retryIf: isTransient,
  retriesMax: 64,
};

/** Pauses while a remote waits for this copy's chunks from another session. */
const AWAITED_BACK_OFF = { firstMs: 250, maxMs: 5_000 };

/**
 * Exchanges with one remote. Returns a `WnError` in the outcome instead of throwing it, so that one
 * failed remote doesn't abort the exchanges with the others.
 */
export async function exchangeOne(
  exchange: ExchangeContext,
  remote: Remote,
  mode: SyncMode,
): Promise<RemoteOutcome> {
  const attempts = await exchangeWithRetries(exchange, remote, mode);
  const outcome = { ...attempts, gaps: exchange.gaps.get(remote.name) };
  const { state } = await endOfOutcome(exchange.here, [remote], outcome);
  const failure = errorToRecord(state);
  const { storage } = exchange.here.replica.ports;
  // A pull doesn't fail for commits that wait there, but must not erase the record of them.
  if (mode === 'pull' && !failure && outcome.peerHoldsBack) return outcome;
  // A pull doesn't show whether the remote has room by now.
  if (mode === 'pull' && !failure && (await loadSyncFailure(storage, remote.name))?.noRoom)
    return outcome;
  // Another remote can make up for one that only lacks a decision.
  const isRefusal = state.is === 'refused' || gapsIn(state).some(({ kind }) => kind !== 'decision');
  await saveSyncFailure(exchange.here.replica, remote.name, failure, isRefusal);
  return outcome;
}

export interface JudgedExchange extends ExchangeEnd {
  /** Null if the remote has done what the caller needs. */
  readonly shortfall: WnError | null;
}

/** Exchanges with one remote, and judges the result. Unlike `exchangeWithRemotes`, writes no files. */
export async function exchangeWithOne(
  exchange: ExchangeContext,
  remote: Remote,
  mode: SyncMode,
  need: ExchangeNeed,
): Promise<JudgedExchange> {
  const remotes = [remote];
  const end = await endOfOutcome(exchange.here, remotes, await exchangeOne(exchange, remote, mode));
  const { shortfalls } = judgeExchange([end], { remotes }, need, {});
  return { ...end, shortfall: shortfalls[0]?.error ?? null };
}

async function exchangeWithRetries(
  exchange: ExchangeContext,
  remote: Remote,
  mode: SyncMode,
): Promise<RemoteOutcome> {
  const { context, here, settings } = exchange;
  const { clock, rng, storage } = here.replica.ports;
  const { name } = remote;
  let total: RemoteOutcome = { name, ...NOTHING_EXCHANGED };
  try {
    const endpoint = endpointOf(remote, here.location.root);
    const mail =
      settings.onlyChunks === true || settings.isDryRun === true
        ? NO_MAIL
        : await collectMailBeforeSession(exchange, endpoint, mode).catch(rethrowIfBug);
    const { added: mailed, rejected } = mail instanceof WnError ? NO_MAIL : mail;
    total = { ...total, received: mailed, rejected };
    // If the relay didn't answer, a session would wait for it in vain, too. So that failure counts
    // as the first attempt.
    let relayError = mail instanceof WnError ? mail : null;
    const attempt = async (): Promise<WnError | null> => {
      const outcome = relayError
        ? failed(name, relayError)
        : await trySession(exchange, endpoint, mode);
      relayError = null;
      total = sumRemoteOutcomes(total, outcome);
      logDebug(context, 'exchange', () => `${mode} with ${name}: ${describe(outcome)}`);
      return outcome.error;
    };
    if (settings.backOffAfterRefusedLogin === true && !canAskNow(context))
      await checkLoginPause(storage, clock, name);
    await retry({ clock, rng }, retryPolicy(exchange, remote), async () => {
      const error = await attempt();
      if (error !== null) throw error;
    }).catch(rethrowIfBug);
    await recordRefusedLogin(storage, clock, name, total.error);
    const mailbox = await leaveMailIfOffline(exchange, endpoint, mode, total.error).catch(
      async (error: unknown) =>
        Promise.reject(await withFullCause(exchange, endpoint, rethrowIfBug(error))),
    );
    if (mailbox) await noteRoom(here.replica, name);
    // The device may have come online and emptied its mailbox just before our mail arrived.
    if (mailbox && (await attempt()) === null) return total;
    if (mailbox) await noteEarlyCommits(exchange, name, mode, null);
    const isDoneByMail = mailbox || (mailed > 0 && isDeviceUnavailableError(total.error));
    return isDoneByMail ? { ...total, error: null, mailbox } : total;
  } catch (error) {
    return { ...total, error: rethrowIfBug(error) };
  }
}

function retryPolicy(
  { context, settings, failover }: ExchangeContext,
  remote: Remote,
): RetryPolicy {
  const { name } = remote;
  const { retryMs = 0, connectMs } = settings;
  const { signal } = context.interruption;
  const spare = failover.spareSignal(remote);
  // A caller with its own limit for connecting is in a hurry.
  const retryIf = connectMs === undefined ? mayBeOverloaded : isDeadLogin;
  return {
    ...EXCHANGE_RETRY_POLICY,
    forMs: retryMs,
    ...(retryMs === 0 && { retryIf, forMs: OVERLOAD_RETRY_MS }),
    signal: spare ? AbortSignal.any([signal, spare]) : signal,
    onRetry: ({ message }, delayMs) =>
      logDebug(context, 'retry', () => `${name} in ${Math.round(delayMs)} ms, after: ${message}`),
  };
}

function failed(name: string, error: WnError): RemoteOutcome {
  return { name, ...NOTHING_EXCHANGED, error };
}

function describe({ sent, received, bytes, ms, error }: RemoteOutcome): string {
  const counts = `sent ${countWithNoun(sent, 'commit')}, received ${received}, ${bytes} bytes, ${ms} ms`;
  return error === null ? counts : `${counts}; failed: ${error.message}`;
}

async function trySession(
  exchange: ExchangeContext,
  endpoint: Endpoint,
  mode: SyncMode,
  round = 1,
): Promise<RemoteOutcome> {
  const { name } = endpoint.remote;
  try {
    if (exchange.context.interruption.signal.aborted) throw interruptedError();
    const report = await runSession(exchange, endpoint, mode);
    const { sent, sentRanges, received, bytes, error, rejected, rejectedByPeer } = report;
    const warning = forkOrRollbackWarning(report);
    if (warning !== null) exchange.warnings.push(say`${name}: ${warning}`);
    const outcome: RemoteOutcome = {
      ...{ name, sent, sentRanges, received, bytes, ms: Math.round(report.ms) },
      holds: report.peerHave,
      strongIndex: report.peerStrongIndex ?? 0,
      files: report.peerFiles,
      declined: report.peerDeclined,
      peerHoldsBack: report.peerHoldsBack,
      omitsFolders: report.peerOmitsFolders,
      hadVoidEntries: report.peerHadVoidEntries,
      ...{ error, mailbox: false, rejected, rejectedByPeer },
    };
    await noteRoomThere(exchange, name, mode, report);
    if (error !== null || (await haveChunksArrived(exchange, report, round))) return outcome;
    return sumRemoteOutcomes(outcome, await trySession(exchange, endpoint, mode, round + 1));
  } catch (error) {
    return failed(name, rethrowIfBug(error));
  }
}

/** Files that don't fit are a gap and no error, because decisions and purges must still get through. */
async function noteRoomThere(
  { here, shared, gaps, settings }: ExchangeContext,
  remote: string,
  mode: SyncMode,
  { ok, peerRoom, isPartial }: SyncReport,
): Promise<void> {
  if (!ok) return;
  const isWhole = !(isPartial || settings.onlyChunks || settings.isDryRun);
  if (peerRoom === undefined) return noteRoom(here.replica, remote, isWhole && mode !== 'pull');
  // A pull hears only of the files that it lacks, which says nothing about this copy's own.
  const { storage } = here.replica.ports;
  if (mode === 'pull' && (await loadSyncFailure(storage, remote))?.noRoom) return;
  const room = { ...peerRoom, isHeldHere: peerRoom.isHeldHere && mode !== 'pull' };
  const error = await shared.read(() => noteDeclinedChunks(here, remote, room));
  const others = (gaps.get(remote) ?? []).filter(({ kind }) => kind !== 'room');
  if (error)
    gaps.set(remote, [...others, { kind: 'room', remote, message: error.wording.message }]);
}

/** Adds the files to an error that comes from a full remote or mailbox. Returns others unchanged. */
async function withFullCause(
  { here, shared }: ExchangeContext,
  { remote: { name }, storage }: Endpoint,
  error: WnError,
  peerHave: SyncReport['peerHave'] = null,
): Promise<WnError> {
  const cause = causeOfNoRoom(error, storage !== null);
  if (cause === null) return error;
  const have = peerHave ?? (await loadRemoteState(here.replica.ports.storage, name))?.have ?? [];
  return shared.read(() => noteRefusedCommits(here, name, error, cause, have));
}

/** Waits for the chunks that a session has left to others. False if it must be repeated for them. */
async function haveChunksArrived(
  { context, shared }: ExchangeContext,
  { downloads, uploads, peerAwaitsChunks }: SyncReport,
  round: number,
): Promise<boolean> {
  const { signal } = context.interruption;
  if (peerAwaitsChunks) {
    await sleep(context.clock, backOffMs(AWAITED_BACK_OFF, round, null), signal);
    return false;
  }
  if (uploads?.hasLeftAny && !(await uploads.waitForOthers(signal))) return false;
  if (!downloads?.hasLeftAny) return true;
  await downloads.waitForOthers(signal);
  return shared.read(() => shared.replica.wanted.list(1).length === 0);
}

/**
 * Runs a single session, and stores the remote's state for `wn status`. Throws errors that prevent
 * the session from starting.
 */
export async function runSession(
  exchange: ExchangeContext,
  endpoint: Endpoint,
  mode: SyncMode,
): Promise<SyncReport> {
  const { remote, mailbox, checksRights } = endpoint;
  const { ports } = exchange.here.replica;
  const { onlyChunks = false } = exchange.settings;
  const report = await (onlyChunks
    ? endpoint.exchange(exchange, mode)
    : exchangeWithNewMember(exchange, endpoint, mode));
  if (report.ok && (report.isPartial === true || onlyChunks)) return report;
  const have = report.peerHave ?? [];
  await Promise.all([
    report.ok && saveRemoteState(ports, remote.name, have),
    report.ok &&
      mode !== 'pull' &&
      !report.peerAwaitsChunks &&
      forgetUploadTo(ports.storage, remote.name),
    report.ok &&
      mode !== 'pull' &&
      report.peerRoom?.isHeldHere !== true &&
      updateSeedingState(exchange.here.replica, remote.name, report),
    report.ok &&
      report.peer !== null &&
      savePeerFileTrouble(
        exchange.here.replica,
        { device: report.peer, remote: remote.name },
        report.peerFiles ?? null,
      ),
    checksRights && isRefusedByRemote(report.error) && saveRefusedByRemote(ports, remote.name),
    report.ok && mailbox !== null && saveRelayPeerVector(ports.storage, mailbox.device, have),
  ]);
  const error = explainDenial(exchange.here, remote, report.error);
  if (error === null || mode === 'pull') return { ...report, error };
  return { ...report, error: await withFullCause(exchange, endpoint, error, report.peerHave) };
}

/** If the remote may be a member that this copy hasn't heard of, pulls from it and then tries again. */
async function exchangeWithNewMember(
  exchange: ExchangeContext,
  endpoint: Endpoint,
  mode: SyncMode,
): Promise<SyncReport> {
  const session = (): Promise<SyncReport> =>
    withPeerErasure(exchange, endpoint.remote.name, () =>
      exchangeAndRepairForks(exchange, endpoint, mode),
    );
  const refused = await session();
  if (!isUnknownMemberError(refused.error)) return refused;
  const pulled = await exchangeAndRepairForks(exchange, endpoint, 'pull');
  if (!pulled.ok) return pulled;
  const report = await session();
  const [received, bytes] = [pulled.received + report.received, pulled.bytes + report.bytes];
  return { ...report, received, bytes, blobsReceived: pulled.blobsReceived + report.blobsReceived };
}

/**
 * A copy takes a storage's decisions only from that storage. So a peer's offer is a cue to ask it.
 * A failure is a warning. Does nothing if the storage is one of the user's own remotes that were
 * just `asked`, because its failure is an error then.
 */
export async function confirmOfferedEntries(
  exchange: ExchangeContext,
  asked: readonly Remote[] = [],
): Promise<void> {
  const { strong } = exchange.here.replica;
  const remote = strong.hasUnconfirmed ? decidingRemoteOf(exchange.here) : null;
  strong.hasUnconfirmed = false;
  if (remote === null || asked.some(({ name, learned }) => name === remote.name && !learned))
    return;
  const { error } = await exchangeOne(exchange, remote, 'pull');
  if (error === null) return;
  exchange.warnings.push(
    `new claims and strong commits come only from ${remote.url}, which wasn’t reached: ${error.message}`,
  );
}
