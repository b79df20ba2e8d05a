/**
 * Decides through a storage. Every device computes outcomes by itself, so the storage only has to
 * say which entries come next. A device reads the slots to their end, evaluates its requests, and
 * creates the next slot. If another device was first, it reads and tries again. After silence it
 * reads, too: the ledger then shows whether the request has counted.
 */
import { say } from '../../../core/phrase.js';
import {
  DeciderWrapper,
  type CallOptions,
  type Decider,
  type GroupStatus,
  type RefreshOptions,
  type SubmitOptions,
  type ClaimWaiter,
  type QueuePlace,
  type WaitForEntryOptions,
} from '../../../consensus/driver/decider.js';
import { recordsOfRun, runForStorage, type Appender } from '../../../consensus/ledger/appender.js';
import type { Ledger } from '../../../consensus/ledger/ledger.js';
import {
  isRefusedRecordsError,
  type CertifiedRun,
} from '../../../consensus/ledger/stagedAppend.js';
import { STRONG_TIMEOUT_MS } from '../../../consensus/limits.js';
import { basisOfEntryData } from '../../../consensus/strong/basis.js';
import { sameConfiguration, STORAGE_DEVICE } from '../../../consensus/strong/configuration.js';
import { provesRight } from '../../../consensus/strong/deviceProof.js';
import { whyInadmissible } from '../../../consensus/strong/evaluate.js';
import { requestId } from '../../../consensus/strong/request.js';
import type {
  Attestation,
  FreshnessInquiry,
  SignedRequest,
} from '../../../consensus/strong/types.js';
import { toHex } from '../../../core/bytes.js';
import { WnError, rethrowIfBug, joinHints, safeAndNext } from '../../../core/errors.js';
import { showWallTime } from '../../../core/model/hlc.js';
import {
  backOffMs,
  isLastingLoginFailure,
  isRetryable,
  randomBelow,
  requestedPauseMs,
  sleep,
} from '../../../core/retry.js';
import { timeLimitClock } from '../../../core/terminal.js';
import { elsewhere, wn } from '../../../core/hints/commandLine.js';
import type { Remote } from '../../../repo/config/api.js';
import { commitDeviceIntroduction } from '../../../repo/introduction.js';
import { loadStorageState } from '../../../sync/storage/memory.js';
import { slotWriterName } from '../../../sync/storage/names.js';
import type { SlotOptions, SlotOutcome } from '../../../sync/storage/slots.js';
import {
  decidingRemoteOf,
  isBrokenSlotLog,
  newAddressHint,
  secondAddressCommand,
  slotLogError,
  storageAddressOf,
  type StorageRemote,
} from '../../remotes/decidingStorage.js';
import type { Context } from '../../workspace/context.js';
import { logDebug } from '../../workspace/debugLog.js';
import type { Repository } from '../../workspace/repository.js';
import { expiryRequests } from '../requests/requests.js';
import { checkRequestsNotRevoked, entitledSigner } from '../requests/rights.js';
import { checkRequestsNotStopped } from '../void/stopRequests.js';
import { refusalFor } from '../requests/refusals.js';
import { expiredClaims, watchLeases } from './storageLeases.js';
import { StoragePace } from './storagePace.js';
import type { Urgency } from '../../remotes/exchangeContext.js';
import {
  arePlainRenewals,
  hasAction,
  hasChunksToHandIn,
  refersToChunks,
} from '../requests/basisHere.js';

const DAY_MS = 86_400_000;
/**
 * If the storage tells no time, a device's clock may be this far from the last entry's time. The
 * bound keeps a clock that is wrong by a year from ending claims.
 */
export const WALL_TIME_STEP_MAX_MS = 180 * DAY_MS;
/** The most bytes of requests in one slot. */
const SLOT_REQUEST_BYTES_MAX = 1024 * 1024;

export const FAILURE_BACK_OFF = { firstMs: 100, maxMs: 2_000 };
/** A lost race means that others get on, so it may go on for this many time-outs. */
export const RACE_TIMEOUTS_MAX = 12;
/** A listing can miss files that are being packed, so one bad listing proves nothing. */
const BAD_LISTINGS_MAX = 3;

/** A waiter whose voters are away asks every second, which a storage must not feel. */
const LOOK_FOR_MOVE_EVERY_MS = 120_000;
/** Devices have just failed to answer, so that look gives them only this share of the time-out. */
const LOOK_AT_DEVICES_SHARE = 0.2;

/** Makes the entries to append after the ledger's last one. Null if there are none. */
type RunMaker = (ledger: Ledger, now: () => Promise<Clocked>) => Promise<CertifiedRun | null>;
type Clocked = Pick<Appender, 'timeMs' | 'isStorageTime'>;

/** What this decider needs of `LedgerCopy`. */
interface LedgerAccess {
  readonly repository: Repository;
  open(): Promise<Ledger>;
  write<T>(work: () => Promise<T>): Promise<T>;
}

/** What it needs of `CommitCarrier`. */
interface SlotCarrier {
  sources(): Promise<readonly Remote[]>;
  exchangeSlots(
    remote: Remote,
    next: SlotOptions['next'],
    requestMs: number,
    urgency?: Urgency,
  ): Promise<SlotOutcome | null>;
}

export class StorageDecider extends DeciderWrapper {
  private readonly pace: StoragePace;
  private lookedMs = -Infinity;

  constructor(
    private readonly context: Context,
    private readonly copy: LedgerAccess,
    private readonly carrier: SlotCarrier,
    next: Decider,
  ) {
    super(next);
    this.pace = new StoragePace(copy.repository);
  }

  override submit(requests: readonly SignedRequest[], options: SubmitOptions): Promise<number> {
    return this.decideOrPass(requests, options, () => this.next.submit(requests, options));
  }

  override async refresh(options: RefreshOptions): Promise<number> {
    const pass = (): Promise<number> => this.next.refresh(options);
    if (options.isPoll !== true) return this.decideOrPass([], options, pass);
    const remote = this.remote();
    if (remote === null) return pass();
    const ledger = await this.copy.open();
    if (!(await this.pace.isPollDue(remote, ledger))) return ledger.head().index;
    const timeoutMs = Math.max(options.timeoutMs, STRONG_TIMEOUT_MS);
    return this.decideOrPass([], { ...options, timeoutMs }, pass);
  }

  /** A storage can't wake anybody. So this sleeps until the next reading is due. */
  override async waitForEntry(after: number, options: WaitForEntryOptions): Promise<void> {
    if (this.remote() === null) return this.next.waitForEntry(after, options);
    const ms = await this.pace.waiterPauseMs(await this.copy.open());
    await sleep(this.context.clock, Math.min(options.timeoutMs, ms), options.signal);
  }

  /** A storage runs no program that could keep a queue. */
  override async waitInQueue(
    waiter: ClaimWaiter,
    options: WaitForEntryOptions,
  ): Promise<QueuePlace | null> {
    return this.remote() === null ? this.next.waitInQueue(waiter, options) : null;
  }

  override async status(options: CallOptions): Promise<GroupStatus> {
    if (this.remote() !== null) await this.refresh(options);
    const remote = this.remote();
    if (remote === null) return this.next.status(options);
    const { group, term, index } = (await this.copy.open()).state;
    const member = { device: STORAGE_DEVICE, address: remote.url } as const;
    const members = [{ ...member, role: 'voter', state: 'leads' } as const];
    return { group: group.id, term, leader: STORAGE_DEVICE, commit: index, members };
  }

  override attest(
    inquiry: FreshnessInquiry,
    options: CallOptions,
  ): Promise<readonly Attestation[]> {
    const remote = this.remote();
    if (remote === null) return this.next.attest(inquiry, options);
    throw new WnError(
      'usage',
      `${remote.name} decides, and a storage can’t sign what is the latest`,
      {
        safe: 'nothing was changed',
        hint: 'for a receipt without that proof, leave out --nonce',
      },
    );
  }

  /** False if this clock is too far from the last entry's time. Throws like `refresh`. */
  async takesThisClock(timeoutMs: number): Promise<boolean> {
    let isTaken = true;
    const look: RunMaker = async (ledger, now) => {
      isTaken = isPlausible(await now(), ledger);
      return null;
    };
    await this.append(look, null, timeoutMs);
    return isTaken;
  }

  private remote(renamed?: StorageRemote): Remote | null {
    const { repository } = this.copy;
    const isRenamed = renamed && renamed.inPlaceOf === repository.replica.strong.storage?.address;
    return isRenamed ? renamed : decidingRemoteOf(repository);
  }

  /** The decisions may move to a storage or away from it during the call. */
  private async decideOrPass(
    requests: readonly SignedRequest[],
    { timeoutMs }: CallOptions,
    pass: () => Promise<number>,
  ): Promise<number> {
    for (;;) {
      const isStorage = this.remote() !== null;
      const answer = await (isStorage ? this.decide(requests, timeoutMs) : pass()).catch(
        rethrowIfBug,
      );
      if (typeof answer === 'number') return answer;
      if (answer === null || (!isStorage && this.remote() !== null)) continue;
      // A host may answer for a deleted repository or bucket as it does for a wrong password.
      const mayBeGone = answer.code === 'no_quorum' || (isStorage && answer.code === 'denied');
      const isForked = answer.cause instanceof WnError && isRefusedRecordsError(answer.cause);
      if (!mayBeGone || isForked) throw answer;
      if (!(await this.lookForMove(timeoutMs))) throw await this.withSecondAddressHint(answer);
    }
  }

  /** Another remote that has the slots is a mirror, or the same storage. Only its owner knows. */
  private async withSecondAddressHint(error: WnError): Promise<WnError> {
    const { strong, config, ports } = this.copy.repository.replica;
    const [{ storage }, deciding] = [strong, this.remote()];
    if (storage === null || String(error.details['reason']).startsWith('slots_')) return error;
    for (const { name, url } of config.remotes) {
      if (name === deciding?.name || storageAddressOf(url)?.kind === 'folder') continue;
      const { segments } = await loadStorageState(ports.storage, name);
      if (!segments.some(({ writer }) => writer === slotWriterName(storage.seat))) continue;
      const hint = joinHints(
        error.wording.hint ?? safeAndNext('nothing was changed'),
        say`if ${name} is the same storage and no mirror, an administrator can declare that: ${secondAddressCommand(storage.address, url)}`,
      );
      const { code, message, details, cause } = error;
      return new WnError(code, message, { hint, details, cause });
    }
    return error;
  }

  /** Null if the storage has handed over to voters, which must answer instead. */
  private async decide(
    requests: readonly SignedRequest[],
    timeoutMs: number,
  ): Promise<number | null> {
    const { context, copy } = this;
    const { replica, signer } = copy.repository;
    // Others can name or revoke only a device that they know. A runner may have made no commit yet.
    const introduce = () => commitDeviceIntroduction(replica, signer, context.lockTimeoutMs);
    if (requests.length > 0) await copy.write(introduce).catch(rethrowIfBug);
    const isOpen = (ledger: Ledger) => (signed: SignedRequest) =>
      ledger.find(requestId(signed.bytes)) === null;
    const isDone = (ledger: Ledger): boolean => !requests.some(isOpen(ledger));
    await this.append(
      (ledger, now) => this.runFor(ledger, requests.filter(isOpen(ledger)), now),
      requests.length === 0 ? null : isDone,
      timeoutMs,
      undefined,
      urgencyOf(copy.repository, requests),
    );
    const ledger = await copy.open();
    await watchLeases(replica.ports, ledger);
    const isAnswered = this.remote() !== null || (requests.length > 0 && isDone(ledger));
    return isAnswered ? ledger.head().index : null;
  }

  /** A copy that hasn't synced since a move finds it at a remote. True if another place decides now. */
  private async lookForMove(timeoutMs: number): Promise<boolean> {
    const { copy, carrier } = this;
    const nowMs = this.context.clock.monotonicMs();
    if (nowMs - this.lookedMs < LOOK_FOR_MOVE_EVERY_MS) return false;
    this.lookedMs = nowMs;
    const before = (await copy.open()).state.configuration;
    const asked = this.remote()?.url;
    const others = (await carrier.sources()).filter(({ url }) => url !== asked);
    await Promise.all(
      others.map((remote) => {
        const share = storageAddressOf(remote.url) === null ? LOOK_AT_DEVICES_SHARE : 1;
        return carrier.exchangeSlots(remote, undefined, share * timeoutMs).catch(rethrowIfBug);
      }),
    );
    const { configuration } = (await copy.open()).state;
    return !sameConfiguration(before, configuration) || this.remote()?.url !== asked;
  }

  /** The entries for the requests, after those that end expired claims. Throws `denied` or `clock`. */
  private async runFor(
    ledger: Ledger,
    requests: readonly SignedRequest[],
    now: () => Promise<Clocked>,
  ): Promise<CertifiedRun | null> {
    const { replica } = this.copy.repository;
    const { state } = ledger;
    if (requests.length > 0 && requests.every((signed) => hasAction(signed, 'roster')))
      return this.runForRoster(ledger, requests, await now());
    const entitled = entitledSigner(replica, await this.copy.repository.signer(), 'strong');
    if (entitled === null && requests.length > 0) throw refusalFor('right', replica);
    const hasClaims = [...state.nodes.claims()].length > 0;
    if (entitled === null || (requests.length === 0 && !hasClaims)) return null;
    const time = await now();
    if (!isPlausible(time, ledger)) {
      if (requests.length === 0) return null;
      throw clockTooFar(time.timeMs, state.timeMs, this.remote()?.name ?? '');
    }
    // Readers would refuse the whole slot if the right has ended by the storage's time.
    if (!provesRight(state.group, { ...entitled, device: replica.device }, 'strong', time.timeMs)) {
      if (requests.length === 0) return null;
      throw refusalFor('capability', replica);
    }
    for (const signed of requests) {
      // A request that the group would never accept must take no slot.
      const reason = whyInadmissible(state, 'normal', time.timeMs, signed);
      if (reason !== null) throw refusalFor(reason, replica);
    }
    checkRequestsNotRevoked(replica, ledger, requests);
    checkRequestsNotStopped(replica, ledger, requests);
    const expired = await expiredClaims(replica, ledger, time);
    const expiries = expiryRequests(replica, ledger, entitled.signer, expired).filter(
      (signed) => whyInadmissible(state, 'normal', time.timeMs, signed) === null,
    );
    let bytes = 0;
    const fitting = [...expiries, ...requests].filter(
      (signed) => (bytes += signed.bytes.byteLength) <= SLOT_REQUEST_BYTES_MAX,
    );
    return fitting.length === 0 ? null : runForStorage(state, { ...entitled, ...time }, fitting);
  }

  /** Any device may append changes of the roster, but only accepted ones. */
  private async runForRoster(
    ledger: Ledger,
    requests: readonly SignedRequest[],
    time: Clocked,
  ): Promise<CertifiedRun> {
    const { replica, signer } = this.copy.repository;
    if (!isPlausible(time, ledger))
      throw clockTooFar(time.timeMs, ledger.state.timeMs, this.remote()?.name ?? '');
    checkRequestsNotRevoked(replica, ledger, requests);
    const right = { signer: await signer(), cap: replica.ws, caps: [], control: null };
    const run = runForStorage(ledger.state, { ...right, ...time }, requests);
    for (const { outcome } of run.evaluated.map(({ evaluation }) => evaluation))
      if (outcome.outcome === 'rejected') throw refusalFor(outcome.reason, replica);
    return run;
  }

  /**
   * Reads the slots and appends what `make` returns, until `isDone` or until the storage no longer
   * decides. Without `isDone`, one whole reading suffices. Throws `no_quorum`, or `unknown_outcome`
   * if a slot may have arrived. `renamed` is the storage at an address that the ledger lacks.
   */
  async append(
    make: RunMaker,
    isDone: ((ledger: Ledger) => boolean) | null,
    timeoutMs: number,
    renamed?: StorageRemote,
    urgency?: Urgency,
  ): Promise<void> {
    const { context, copy } = this;
    const [clock, rng] = [timeLimitClock(context), context.rng];
    const startMs = clock.monotonicMs();
    /** The ledger's end when a slot was last sent. While it stays, that slot may still count. */
    let sentAfter = -1;
    const tries = { failures: 0, races: 0, badListings: 0, failingSinceMs: startMs };
    for (let remote = this.remote(renamed); remote !== null; remote = this.remote(renamed)) {
      const [triedMs, sentBefore] = [clock.monotonicMs(), sentAfter];
      const next = this.slotMaker(make, (after) => (sentAfter = after));
      const outcome = await this.carrier
        .exchangeSlots(remote, next, timeoutMs, urgency)
        .catch(rethrowIfBug);
      urgency = afterReading(urgency, outcome);
      const ledger = await copy.open();
      if (isDone?.(ledger) === true) return;
      if (this.wasWithdrawn(remote, outcome)) continue;
      const nowMs = clock.monotonicMs();
      const isRead = !(outcome instanceof WnError) && (outcome?.state ?? 'current') === 'current';
      if (isRead && isDone === null && outcome?.lostRace !== true) return;
      if (isRead && nowMs - startMs < RACE_TIMEOUTS_MAX * timeoutMs) {
        Object.assign(tries, { failures: 0, badListings: 0, failingSinceMs: nowMs });
        // The slower a turn is and the more of them were lost, the more devices are in the race.
        const spreadMs = Math.min(timeoutMs / 2, (nowMs - triedMs) * tries.races++);
        if (outcome?.lostRace === true)
          await sleep(clock, randomBelow(rng, Math.ceil(spreadMs) + 1));
        continue;
      }
      const error =
        outcome instanceof WnError
          ? outcome
          : outcome === null || outcome.state === 'current'
            ? tooBusy(remote.name)
            : slotLogError(remote.name, outcome.state);
      if (hadNoEffect(error)) sentAfter = sentBefore;
      const isUnsure = isDone !== null && sentAfter === ledger.head().index;
      // A slot that was just sent gets one more reading, even if the time is over.
      const pauseMs = requestedPauseMs(error);
      const hasTime =
        nowMs + pauseMs - tries.failingSinceMs < timeoutMs || sentAfter !== sentBefore;
      const isFinal =
        isLastingLoginFailure(error) ||
        (isBrokenSlotLog(error) && ++tries.badListings >= BAD_LISTINGS_MAX);
      if (isRead || isFinal || !hasTime || !isRetryable(error) || isRefusedPush(error, tries))
        throw isUnsure ? unknownOutcome(remote.name, error) : asGroupError(remote.name, error);
      logDebug(context, 'retry', () => `${remote.name} gave no decision: ${error.message}`);
      const delayMs = backOffMs(FAILURE_BACK_OFF, ++tries.failures, rng);
      await sleep(clock, Math.max(delayMs, Math.min(pauseMs, timeoutMs)));
    }
  }

  /** True if nothing was read, because the declaration of this second address is gone. */
  private wasWithdrawn(remote: Remote, outcome: SlotOutcome | WnError | null): boolean {
    return outcome === null && remote.sameAs !== undefined && this.remote()?.url !== remote.url;
  }

  private slotMaker(make: RunMaker, onMade: (after: number) => void): SlotOptions['next'] {
    return async (storageTimeMs) => {
      const ledger = await this.copy.open();
      const run = await make(ledger, async () => {
        const timeMs = await storageTimeMs();
        return { timeMs: timeMs ?? this.context.clock.wallMs(), isStorageTime: timeMs !== null };
      });
      const last = run?.evaluated.at(-1)?.evaluation.state;
      if (run === null || last === undefined) return null;
      const after = last.index - run.evaluated.length;
      onMade(after);
      const withCommits = run.evaluated.some(({ entry }) => basisOfEntryData(entry.data).size > 0);
      const head = toHex(last.entryHash);
      return { records: recordsOfRun(run), after, upTo: last.index, head, withCommits };
    };
  }
}

/** Undefined for requests that hand in work, which must wait for the upload of its files. */
function urgencyOf(
  { replica }: Repository,
  requests: readonly SignedRequest[],
): Urgency | undefined {
  if (requests.some(refersToChunks)) return undefined;
  if (arePlainRenewals(requests)) return 'renewal';
  const mayOvertake = (signed: SignedRequest): boolean =>
    hasAction(signed, 'claim') || (hasAction(signed, 'renew') && !hasChunksToHandIn(replica));
  return requests.every(mayOvertake) ? 'overtakes' : undefined;
}

/** If the slots couldn't be taken, they may rest on a file that a renewal has left out. */
function afterReading(
  urgency: Urgency | undefined,
  outcome: SlotOutcome | WnError | null,
): Urgency | undefined {
  return outcome instanceof WnError || outcome?.state === 'current'
    ? urgency
    : urgency && 'overtakes';
}

function isPlausible({ timeMs, isStorageTime }: Clocked, { state }: Ledger): boolean {
  return isStorageTime || Math.abs(timeMs - state.timeMs) <= WALL_TIME_STEP_MAX_MS;
}

/** True if the storage has refused the slot. */
export function hadNoEffect({ code, details }: WnError): boolean {
  return code === 'denied' || details['reason'] === 'push_refused';
}

/** A Git host also refuses while another push holds the branch's lock, but not for long. */
function isRefusedPush(error: WnError, { failures }: { readonly failures: number }): boolean {
  return error.details['reason'] === 'push_refused' && failures >= BAD_LISTINGS_MAX;
}

function asGroupError(name: string, error: WnError): WnError {
  if (error.code !== 'unreachable' && error.code !== 'not_found') return error;
  return new WnError('no_quorum', `${name} decides, but can’t be reached: ${error.message}`, {
    hint: joinHints(
      error.wording.hint ?? safeAndNext('nothing was changed', 'try again later'),
      'ordinary commits go on',
      newAddressHint(name),
    ),
    details: error.details,
    cause: error,
  });
}

export function unknownOutcome(name: string, cause: WnError): WnError {
  return new WnError('unknown_outcome', `${name} hasn’t confirmed the request: ${cause.message}`, {
    hint: say`the request may still be accepted; to finish it, run: ${wn('commit', { resume: true })}`,
    cause,
  });
}

export function tooBusy(name: string): WnError {
  return new WnError('no_quorum', `other devices were always first at ${name}`, {
    safe: 'nothing was changed',
    hint: 'run the same command again, or wait longer: --timeout 30s',
  });
}

function clockTooFar(hereMs: number, lastMs: number, name: string): WnError {
  const [here, last] = [hereMs, lastMs].map((ms) => showWallTime(ms));
  return new WnError('clock', `this clock says ${here}, but the last decision was at ${last}`, {
    safe: 'nothing was changed',
    hint: say`set the clock; if it is right, an administrator confirms it: ${elsewhere(wn('anchors add', [name]))}`,
  });
}
