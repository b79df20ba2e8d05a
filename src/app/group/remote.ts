/**
 * Asks voters elsewhere, for a repository that doesn't vote. Before a call returns, it fetches the
 * new entries and verifies their certificates. `contacts.ts` lists whom to ask, and `askMembers.ts`
 * asks them until one answers.
 */
import type {
  CallOptions,
  Decider,
  GroupStatus,
  RefreshOptions,
} from '../../consensus/driver/decider.js';
import { unknownOutcomeError } from '../../consensus/driver/waiters.js';
import { FORKED_LEDGER_HINT, isRefusedRecordsError } from '../../consensus/ledger/stagedAppend.js';
import { isMajority } from '../../consensus/strong/configuration.js';
import { lastEntryChanging } from '../../consensus/strong/fresh.js';
import type {
  Attestation,
  FreshnessInquiry,
  MemberId,
  SignedRequest,
} from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import { isDeviceRefused } from '../../core/retry.js';
import { storageRemotesOf } from '../remotes/endpoint.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { recordBatchAfter } from '../workspace/ledger.js';
import { askUntilAnswered } from './askMembers.js';
import { dialStaggered, type DialerTiers } from './connectMembers.js';
import { dialersForGroup, type ContactOptions } from './contacts.js';
import type { LedgerCopy } from './ledgerCopy.js';
import { isOnlyGroupMember, lacksMajorityWithout, membersWithoutVoteRight } from './membership.js';
import type { PooledConnection } from './pooledConnection.js';
import { CLOCK_SKEW_REFUSAL, GROUP_RECOVERED_REFUSAL } from './requests/refusals.js';
import { checkHoldsCapability, holdsAnyCapability } from './requests/rights.js';

export interface RemoteDeciderOptions extends Pick<ContactOptions, 'visited' | 'connectFolder'> {
  readonly pool: PooledConnection | undefined;
}

export class RemoteDecider implements Decider {
  constructor(
    private readonly context: Context,
    private readonly copy: LedgerCopy,
    private readonly options: RemoteDeciderOptions,
  ) {}

  /** Doesn't check this device's right: the request may be older, or made by another device. */
  submit(requests: readonly SignedRequest[], options: CallOptions): Promise<number> {
    this.options.pool?.noteRequest();
    return this.ask(options, async (member, limits) => {
      const index = await member
        .submit(requests, limits)
        .catch((error: unknown) => this.explainRefusal(error, member, limits));
      await this.copy.fetchUpTo(member, index, limits).catch(asUnknownOutcome);
      return index;
    });
  }

  async refresh(options: RefreshOptions): Promise<number> {
    if (options.withoutRight !== true) checkHoldsCapability(this.copy.repository.replica);
    return this.ask(options, (member, limits) => this.catchUpWith(member, limits));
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
    for await (const result of dialStaggered(this.context.clock, contacts, timeoutMs)) {
      if ('error' in result) continue;
      try {
        await this.copy.fetchAll(result.connection, { timeoutMs, hops: 0 });
      } catch (error) {
        if (!(error instanceof WnError) || error.code === 'damage') throw error;
      } finally {
        await result.connection.close();
      }
    }
  }

  private async catchUpWith(member: Decider, limits: CallOptions): Promise<number> {
    const index = await member.refresh(limits);
    await this.copy.fetchUpTo(member, index, limits);
    return index;
  }

  /**
   * A request may be refused only because this ledger is out of date: the group was recovered, or
   * its time has moved on. So this fetches the ledger, after which the same command can succeed.
   */
  private async explainRefusal(
    error: unknown,
    member: Decider,
    limits: CallOptions,
  ): Promise<never> {
    if (!isDeviceRefused(error)) throw error;
    const groupBefore = (await this.copy.open()).state.group.id;
    try {
      await this.catchUpWith(member, limits);
    } catch {
      throw error;
    }
    const isSameGroup = (await this.copy.open()).state.group.id === groupBefore;
    if (isSameGroup && error.code === 'denied') throw error;
    const { code, text, hint } = isSameGroup ? CLOCK_SKEW_REFUSAL : GROUP_RECOVERED_REFUSAL;
    throw new WnError(code, text, { hint });
  }

  /** Makes `call` to one contact after another, until one answers. */
  private async ask<T>(
    { timeoutMs, hops }: CallOptions,
    call: (member: Decider, limits: CallOptions) => Promise<T>,
  ): Promise<T> {
    const { context } = this;
    try {
      return await askUntilAnswered({
        clock: context.clock,
        rng: context.rng,
        timeoutMs,
        contacts: () => (hops === 0 ? Promise.resolve([]) : this.contacts(timeoutMs)),
        ask: (member, leftMs) => call(member, { timeoutMs: leftMs, hops: hops - 1 }),
        storages: storageRemotesOf(this.copy.repository).map(({ name }) => name),
        pool: this.options.pool,
        onFailure: ({ message }) =>
          logDebug(context, 'retry', () => `a contact of the group gave no answer: ${message}`),
      });
    } catch (error) {
      throw error instanceof WnError ? await this.explainSilence(error) : error;
    }
  }

  /** Replaces "try again later" by a better hint, if the ledger shows that waiting won't help. */
  private async explainSilence(error: WnError): Promise<WnError> {
    const { replica } = this.copy.repository;
    // If this device has a right, `denied` may mean that the voter's own right has ended.
    const isRefused = error.code === 'denied' && holdsAnyCapability(replica);
    if (error.code !== 'no_quorum' && !isRefused) return error;
    const ledger = await this.copy.open();
    const { configuration } = ledger.state;
    if (lacksMajorityWithout(configuration, membersWithoutVoteRight(replica, configuration))) {
      return votersWithoutRight(error);
    }
    // The group's only voter never asks remotely. If the ledger names this device as that voter,
    // this folder must be a copy of the voter's folder, without its seat.
    return !isRefused && isOnlyGroupMember(replica, ledger) ? onlyOriginalDecides(error) : error;
  }

  private async contacts(timeoutMs: number, { withLearners = false } = {}): Promise<DialerTiers> {
    const { context, options, copy } = this;
    const here = copy.repository;
    return dialersForGroup(
      { ...options, context, here, timeoutMs },
      await copy.open(),
      withLearners,
    );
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
    hint: `to find out, run: wn commit --resume; ${FORKED_LEDGER_HINT}`,
    ...(cause !== undefined && { cause }),
  });
}

function onlyOriginalDecides(cause: WnError): WnError {
  return new WnError(
    'no_quorum',
    `this is a copy, and only the original can decide: ${cause.message}`,
    {
      hint:
        'nothing was changed; add the original as a remote: wn remote add NAME ADDRESS; only if it is ' +
        'lost for good: wn anchors recover',
      cause,
    },
  );
}

function votersWithoutRight(cause: WnError): WnError {
  return new WnError(
    'no_quorum',
    'most voters have no valid right any more, and no majority answers',
    {
      hint: 'nothing was changed; if they are gone for good, let this device decide: wn anchors recover',
      cause,
    },
  );
}

function tooFewSignatures(): WnError {
  return new WnError('no_quorum', 'no majority has signed that this is the latest commit');
}
