/**
 * Asks voters elsewhere, for a repository that doesn't vote. Before a call returns, it fetches the
 * new entries and verifies their certificates. `contacts.ts` lists whom to ask, and `askMembers.ts`
 * asks them until one answers.
 *
 * In both directions, commits go first: those that a request rests on are stored before the request
 * counts, and fetched before its entry is taken.
 */
import { wn } from '../../core/hints/commandLine.js';
import type {
  CallOptions,
  Decider,
  GroupStatus,
  RefreshOptions,
  ClaimWaiter,
  QueuePlace,
  WaitForEntryOptions,
} from '../../consensus/driver/decider.js';
import { unknownOutcomeError } from '../../consensus/driver/waiters.js';
import { basisOfRecords } from '../../consensus/ledger/recordBases.js';
import { FORKED_LEDGER_HINT, isRefusedRecordsError } from '../../consensus/ledger/stagedAppend.js';
import { isMajority } from '../../consensus/strong/configuration.js';
import { lastEntryChanging } from '../../consensus/strong/fresh.js';
import type {
  Attestation,
  FreshnessInquiry,
  MemberId,
  SignedRequest,
} from '../../consensus/strong/types.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { hasCode, WnError, rethrowIfBug } from '../../core/errors.js';
import { GROUP_POLL_INTERVAL_MS } from '../../core/limits.js';
import { parseSignedRequest } from '../../consensus/strong/request.js';
import { isDeviceRefused, sleep } from '../../core/retry.js';
import { timeLimitClock } from '../../core/terminal.js';
import { missingCommits } from '../../repo/history/api.js';
import { withMemberHint } from '../../repo/rights/api.js';
import { isFoundersFolder } from '../../repo/strong/api.js';
import { endpointOrNull, storageRemotesOf } from '../remotes/endpoint.js';
import { formerAnchorRemotes } from '../remotes/learnedRemotes.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { hasUnlistedStandIn, recordBatchAfter } from '../workspace/ledger.js';
import { askUntilAnswered, IF_SILENT } from './askMembers.js';
import type { CommitCarrier } from './commitCarrier.js';
import {
  dialersForGroup,
  type Contact,
  type ContactOptions,
  type DialerTiers,
} from './contacts.js';
import { RENEWAL_BY_RECOVERY_TEXT, renewalByRecovery } from './voterRenewal.js';
import type { LedgerCopy, RecordSource } from './ledgerCopy.js';
import {
  isOnlyGroupMember,
  LOST_VOTE_TEXT,
  lacksMajorityWithout,
  membersWithoutVoteRight,
} from './membership.js';
import {
  arePlainRenewals,
  commitsToHandIn,
  mayReferToChunks,
  refersToChunks,
} from './requests/basisHere.js';
import { CLOCK_SKEW_REFUSAL, GROUP_RECOVERED_REFUSAL } from './requests/refusals.js';
import { checkHoldsCapability, holdsAnyCapability } from './requests/rights.js';
import { noteVoterAnswer } from './preferredVoter.js';
import { cannotDecideError, isSshRemote } from './sshVoter.js';
import type { Remote } from '../../repo/config/api.js';
import { semaphore } from '../../core/pool.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Urgency } from '../remotes/exchangeContext.js';

/** Most former anchors are switched off, and the caller has already waited for its whole time-out. */
const FORMER_ANCHOR_MS = 2_000;

export interface RemoteDeciderOptions extends Pick<ContactOptions, 'visited' | 'connectFolder'> {
  readonly carrier: CommitCarrier;
}

/** A contact's answer: its ledger has the result up to `index`. */
interface Reached {
  readonly index: number;
  readonly source: RecordSource;
}

export class RemoteDecider implements Decider {
  /** The contact that answered the last request. */
  lastDecider: Remote | null = null;

  constructor(
    private readonly context: Context,
    private readonly copy: LedgerCopy,
    private readonly options: RemoteDeciderOptions,
  ) {}

  /** Doesn't check this device's right: the request may be older, or made by another device. */
  submit(requests: readonly SignedRequest[], options: CallOptions): Promise<number> {
    const urgency = arePlainRenewals(requests) ? 'renewal' : undefined;
    return this.ask(options, async (member, limits, unwanted) => {
      const submit = (isEarly: boolean): Promise<Reached> =>
        this.callWithEntries(
          member,
          limits,
          () => member.submit(requests, { ...limits, isEarly }),
          urgency,
        );
      const { index, source } = await this.submitWithCommits(
        member,
        requests,
        { ...limits, unwanted },
        submit,
      ).catch((error: unknown) => this.explainRefusal(error, requests, member, limits));
      await this.copy.fetchUpTo(source, index, limits).catch(asUnknownOutcome);
      this.lastDecider = member.remote;
      // A copy takes only chunks that it knows a use for, so these can't go before their entry.
      if (requests.some(refersToChunks))
        await this.options.carrier.send(member.remote, limits.timeoutMs).catch(rethrowIfBug);
      return index;
    });
  }

  async refresh(options: RefreshOptions): Promise<number> {
    if (options.withoutRight !== true) checkHoldsCapability(this.copy.repository.replica);
    return this.ask(options, (member, limits) => this.catchUpWith(member, limits));
  }

  /** Sleeps a moment instead if the contact hangs up. */
  waitForEntry(after: number, options: WaitForEntryOptions): Promise<void> {
    const { timeoutMs, signal } = options;
    return this.ask(
      { ...options, timeoutMs: STRONG_TIMEOUT_MS },
      async (member, { hops }, unwanted) => {
        const waiting = member.waitForEntry(after, { timeoutMs, hops, signal });
        if ((await waiting.catch(rethrowIfBug)) === undefined) return;
        await sleep(
          this.context.clock,
          Math.min(timeoutMs, GROUP_POLL_INTERVAL_MS),
          AbortSignal.any([signal, unwanted]),
        );
      },
    );
  }

  /** Only a contact without a leader makes it ask another. */
  waitInQueue(waiter: ClaimWaiter, options: WaitForEntryOptions): Promise<QueuePlace | null> {
    return this.ask({ ...options, timeoutMs: STRONG_TIMEOUT_MS }, (member, { hops }) =>
      member.waitInQueue(waiter, { ...options, hops }).catch((error: unknown) => {
        if (rethrowIfBug(error).code === 'no_quorum') throw error;
        return null;
      }),
    );
  }

  async records(after: number): Promise<readonly Uint8Array[]> {
    return recordBatchAfter(await this.copy.open(), after);
  }

  async status(options: CallOptions): Promise<GroupStatus> {
    checkHoldsCapability(this.copy.repository.replica);
    return this.ask(options, (member, limits) => member.status(limits));
  }

  /**
   * Asks until a majority has signed, since a voter signs only for itself. `own` has the signature
   * of this repository's voter, if one runs.
   */
  async attest(
    inquiry: FreshnessInquiry,
    options: CallOptions,
    own: readonly Attestation[] = [],
  ): Promise<readonly Attestation[]> {
    const signatures = new Map<MemberId, Attestation>();
    const isMajorityWith = async (added: readonly Attestation[]): Promise<boolean> => {
      const { configuration, nodes } = (await this.copy.open()).state;
      for (const one of added) signatures.set(one.member, one);
      // The ledger may have grown since an earlier signature, which then attests an old state.
      for (const [member, one] of signatures) {
        const agrees =
          one.configuration === configuration.index &&
          one.last === (lastEntryChanging({ nodes }, inquiry.node) ?? 0);
        if (!agrees) signatures.delete(member);
      }
      return isMajority(configuration, (id) => signatures.has(id));
    };
    if (await isMajorityWith(own)) return [...signatures.values()];
    checkHoldsCapability(this.copy.repository.replica);
    await this.ask(options, async (member, limits) => {
      // A running voter holds the ledger's lock, and gets new entries from its group.
      if (own.length === 0) await this.catchUpWith(member, limits);
      if (!(await isMajorityWith(await member.attest(inquiry, limits)))) throw tooFewSignatures();
    });
    return [...signatures.values()];
  }

  /**
   * Fetches the ledger from everybody within reach. A recovery needs this, because a group without
   * a majority can't say which entries are committed.
   */
  async collect(timeoutMs: number): Promise<void> {
    const contacts = await this.contacts(timeoutMs, { withLearners: true });
    const oneAtATime = semaphore(1);
    const fetches = contacts.flat().map(async (dial) => {
      const late = new AbortController();
      const cancel = timeLimitClock(this.context).after(timeoutMs, () => late.abort());
      const member = await dial(late.signal).finally(cancel).catch(rethrowIfBug);
      if (member instanceof WnError) return;
      try {
        await member.greeted;
        await oneAtATime(() =>
          this.copy.fetchAll(this.commitsFirst(member), { timeoutMs, hops: 0 }),
        );
      } catch (error) {
        if (!(error instanceof WnError) || error.code === 'damage') throw error;
      } finally {
        await member.close();
      }
    });
    await Promise.all(fetches).finally(() => Promise.allSettled(fetches));
  }

  /**
   * Makes a call that returns an index. The questions for the new entries and for the leader leave
   * with it, so that all three take one round trip.
   */
  private async callWithEntries(
    member: Contact,
    limits: CallOptions,
    call: () => Promise<number>,
    urgency?: Urgency,
  ): Promise<Reached> {
    if (member.far === undefined) return { index: await call(), source: this.commitsFirst(member) };
    const { device } = member.far;
    const ledger = await this.copy.open();
    const { voters } = ledger.state.configuration;
    const isOneOfSeveral = voters.length > 1 && voters.some((voter) => voter.device === device);
    const after = ledger.head().index;
    const reached = call();
    const [, records, status] = await Promise.all([
      reached.catch(rethrowIfBug),
      member.records(after, limits).catch(() => []),
      isOneOfSeveral ? member.status({ ...limits, hops: 0 }).catch(() => null) : null,
    ]);
    const index = await reached;
    if (status !== null && device !== null)
      await noteVoterAnswer(this.copy.repository.replica.ports, device, status.leader);
    return { index, source: this.commitsFirst(member, { after, records }, urgency) };
  }

  /** Also sends the commits that the requests rest on, unless the group or this contact has them. */
  private async submitWithCommits(
    { remote, far }: Contact,
    requests: readonly SignedRequest[],
    { timeoutMs, unwanted }: CallOptions & { readonly unwanted: AbortSignal },
    submit: (isEarly: boolean) => Promise<Reached>,
  ): Promise<Reached> {
    const { replica } = this.copy.repository;
    const commits = commitsToHandIn(replica, requests);
    if (commits.size === 0) return submit(false);
    let early: Promise<Reached | WnError> | undefined;
    const pushError = await this.options.carrier
      .deliver(remote, commits, timeoutMs, unwanted, () => {
        // The remote waits only for commits, so chunks must arrive before the request.
        if (far && !mayReferToChunks(replica, commits)) early = submit(true).catch(rethrowIfBug);
      })
      .then(() => null, rethrowIfBug);
    const answer = await early;
    // The request may count although the push has failed at its end.
    if (answer !== undefined && !(answer instanceof WnError)) return answer;
    if (answer !== undefined && answer.code !== 'busy') throw answer;
    if (pushError !== null) throw pushError;
    return submit(false);
  }

  /** A source that fetches the commits which a member's entries rest on, before it returns these. */
  private commitsFirst(
    member: Contact,
    fetched?: { readonly after: number; readonly records: readonly Uint8Array[] },
    urgency?: Urgency,
  ): RecordSource {
    const { carrier } = this.options;
    const { replica } = this.copy.repository;
    return {
      records: async (after, limits) => {
        const isFetched = fetched?.after === after && fetched.records.length > 0;
        const records = isFetched ? fetched.records : await member.records(after, limits);
        const basis = basisOfRecords(records);
        const isHere = (): boolean =>
          missingCommits(replica.history, basis).size === 0 &&
          !hasUnlistedStandIn(replica, records);
        if (await carrier.shared.read(isHere)) return records;
        // If the connection breaks, this throws and the entries stay out. If a whole sync doesn't
        // bring the commits, holding the entries back would stop this copy for good.
        await carrier.fetch(member.remote, isHere, limits.timeoutMs, urgency);
        return records;
      },
    };
  }

  private async catchUpWith(member: Contact, limits: CallOptions): Promise<number> {
    const refresh = (): Promise<number> => member.refresh(limits);
    const { index, source } = await this.callWithEntries(member, limits, refresh);
    await this.copy.fetchUpTo(source, index, limits);
    return index;
  }

  /**
   * A request may be refused only because this ledger is out of date: the group was recovered, or
   * its time has moved on. So this fetches the ledger, after which the same command can succeed.
   */
  private async explainRefusal(
    error: unknown,
    requests: readonly SignedRequest[],
    member: Contact,
    limits: CallOptions,
  ): Promise<never> {
    if (!isDeviceRefused(error)) throw error;
    // The sync that has sent the request's commits may have brought the recovery already.
    const groups = requests.flatMap((signed) => parseSignedRequest(signed).request?.group ?? []);
    const areForThisGroup = async (): Promise<boolean> => {
      const { id } = (await this.copy.open()).state.group;
      return groups.every((group) => group === id);
    };
    const fault = await this.catchUpWith(member, limits).then(() => null, rethrowIfBug);
    if (fault !== null && isDeviceRefused(fault)) throw error;
    if (error.code === 'denied' && (await areForThisGroup())) {
      // If a recovery has dropped this ledger's last entries, only a sync can replace them.
      await this.options.carrier.exchange(member.remote, 'pull', limits.timeoutMs);
      await this.copy.showFetched();
    }
    const isSameGroup = await areForThisGroup();
    if (isSameGroup && (error.code === 'denied' || fault !== null)) throw error;
    const { code, text, hint } = isSameGroup ? CLOCK_SKEW_REFUSAL : GROUP_RECOVERED_REFUSAL;
    throw new WnError(code, text, { hint });
  }

  /** Makes `call` to one contact after another, until one answers. */
  private async ask<T>(
    options: CallOptions,
    call: (member: Contact, limits: CallOptions, unwanted: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { context } = this;
    const { timeoutMs, hops } = options;
    const undecided = new Set<Remote>();
    try {
      return await askUntilAnswered({
        clock: timeLimitClock(context),
        rng: context.rng,
        timeoutMs,
        contacts: () => (hops === 0 ? Promise.resolve([]) : this.contacts(timeoutMs)),
        ask: (member, leftMs, unwanted) =>
          call(member, { timeoutMs: leftMs, hops: hops - 1 }, unwanted).catch((error: unknown) => {
            if (hasCode(error, 'no_quorum')) undecided.add(member.remote);
            throw error;
          }),
        storages: storageRemotesOf(this.copy.repository).map(({ name }) => name),
        onFailure: ({ message }) =>
          logDebug(context, 'retry', () => `a contact of the group gave no answer: ${message}`),
      });
    } catch (error) {
      if (!(error instanceof WnError)) throw error;
      if (error.code === 'no_quorum' && hops > 0 && (await this.learnFromFormerAnchors(timeoutMs)))
        return this.ask(options, call);
      const explained = await this.explainSilence(error, [...undecided]);
      throw withMemberHint(explained, this.copy.repository.replica);
    }
  }

  /** Returns true if a former anchor knows of other members than this copy did. */
  private async learnFromFormerAnchors(timeoutMs: number): Promise<boolean> {
    const { copy, options } = this;
    const former = formerAnchorRemotes(copy.repository.replica);
    if (former.length === 0) return false;
    const changedAt = async (): Promise<number> => (await copy.open()).state.configuration.index;
    const [before, idleMs] = [await changedAt(), Math.min(timeoutMs, FORMER_ANCHOR_MS)];
    await Promise.all(former.map((remote) => options.carrier.exchange(remote, 'pull', idleMs)));
    return (await changedAt()) !== before;
  }

  /**
   * Replaces "try again later" by a better hint, if the ledger shows that waiting won't help.
   * `undecided` are the remotes that answered, but reached no voter either.
   */
  private async explainSilence(error: WnError, undecided: readonly Remote[]): Promise<WnError> {
    const { replica } = this.copy.repository;
    // If this device has a right, `denied` may mean that the voter's own right has ended.
    const isRefused = error.code === 'denied' && holdsAnyCapability(replica);
    if (error.code !== 'no_quorum' && !isRefused) return error;
    const ledger = await this.copy.open();
    const { configuration } = ledger.state;
    if (lacksMajorityWithout(configuration, membersWithoutVoteRight(replica, configuration))) {
      return votersWithoutRight(error, renewalByRecovery(this.copy.repository, configuration));
    }
    const { repository } = this.copy;
    const server = isRefused ? undefined : undecided.find((one) => isSshRemote(repository, one));
    const explained = server && cannotDecideError(repository, configuration, server, error);
    if (explained) return explained;
    // The group's only voter never asks remotely. If the ledger names this device as that voter,
    // this folder must be a copy of the voter's folder, without its seat.
    if (isRefused || !isOnlyGroupMember(replica, ledger)) return error;
    if (await isFoundersFolder(replica.ports)) return voteWasLost(error);
    const mayBeSlow = replica.config.remotes
      .map((remote) => endpointOrNull(remote, this.copy.repository.location.root))
      .some((endpoint) => endpoint?.canDecide === true && endpoint.folder === null);
    return onlyOriginalDecides(error, mayBeSlow);
  }

  private async contacts(timeoutMs: number, { withLearners = false } = {}): Promise<DialerTiers> {
    const { context, options, copy } = this;
    const here = copy.repository;
    const [contact, ledger] = [{ ...options, context, here, timeoutMs }, await copy.open()];
    return dialersForGroup(contact, ledger.state.configuration, withLearners);
  }
}

/**
 * The group has decided, but the outcome didn't arrive. The error mustn't say that nothing changed.
 */
function asUnknownOutcome(error: unknown): never {
  if (!(error instanceof WnError) || error.code === 'damage') throw error;
  throw isRefusedRecordsError(error) ? missingOutcomeError(error) : unknownOutcomeError(error);
}

export function missingOutcomeError(cause?: WnError): WnError {
  return new WnError('unknown_outcome', 'the group has answered, but its ledger lacks the answer', {
    hint: say`to finish it, run: ${wn('commit', { resume: true })}; ${FORKED_LEDGER_HINT}`,
    cause,
  });
}

function voteWasLost(cause: WnError): WnError {
  return new WnError('no_quorum', LOST_VOTE_TEXT, {
    safe: 'nothing was changed',
    hint: say`to decide here again: ${wn('anchors recover')}`,
    cause,
  });
}

function onlyOriginalDecides(cause: WnError, mayBeSlow: boolean): WnError {
  const ifSlow = mayBeSlow ? IF_SILENT : '';
  return new WnError(
    'no_quorum',
    `this is a copy, and only the original can decide: ${cause.message}`,
    {
      safe: 'nothing was changed',
      hint: say`add the original as a remote: ${wn('remote add', ['NAME', 'ADDRESS'])}${ifSlow}; only if it is lost for good: ${wn('anchors recover')}`,
      cause,
    },
  );
}

function votersWithoutRight(cause: WnError, renewal: UserText | null): WnError {
  const next =
    renewal === null
      ? say`if they are gone for good, let this device decide: ${wn('anchors recover')}`
      : say`an expired voter can’t decide on its own renewal; ${RENEWAL_BY_RECOVERY_TEXT}: ${renewal}`;
  return new WnError(
    'no_quorum',
    'most voters have no valid right any more, and no majority answers',
    {
      safe: 'nothing was changed',
      hint: next,
      cause,
    },
  );
}

function tooFewSignatures(): WnError {
  return new WnError('no_quorum', 'no majority has signed that this is the latest commit');
}
