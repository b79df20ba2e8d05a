/**
 * Asks voters elsewhere, for a repository that doesn't vote. Fetches and verifies the ledger before
 * it reports a result. `contacts.ts` lists whom to ask, `askMembers.ts` asks them until one answers.
 */
import type {
  CallOptions,
  DeciderConnection,
  GroupStatus,
} from '../../consensus/driver/decider.js';
import { unknownOutcome } from '../../consensus/driver/waiters.js';
import { isMajority } from '../../consensus/strong/configuration.js';
import { lastEntryOn } from '../../consensus/strong/fresh.js';
import type { Settled } from '../../consensus/ledger/ledgerIndex.js';
import { IF_FORKED, isRefusedRecords } from '../../consensus/ledger/step.js';
import { requestId } from '../../consensus/strong/request.js';
import type {
  Attestation,
  Inquiry,
  MemberId,
  SignedRequest,
} from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import { isDeviceRefused } from '../../core/retry.js';
import type { Context } from '../workspace/context.js';
import { storagesOf } from '../remotes/endpoint.js';
import type { GroupAccess, ReadOptions } from './access.js';
import { decidesAlone } from './local.js';
import { askAnyone } from './askMembers.js';
import { contactsOf, type ContactOptions } from './contacts.js';
import type { PooledConnection } from './pooledConnection.js';
import type { LedgerCopy } from './ledgerCopy.js';
import { dialAll, type Dialer } from './connectMembers.js';
import { needsRecovery, rightlessMembers } from './membership.js';
import { CLOCK_SKEW, GROUP_RECOVERED } from './requests/refusals.js';
import { checkRight, hasRight } from './requests/rights.js';

export interface RemoteOptions extends Pick<ContactOptions, 'visited' | 'groupOf'> {
  /** The number of hops that a question may take to reach a voter. */
  readonly hops: number;
  readonly pool: PooledConnection | undefined;
}

export class RemoteAccess implements GroupAccess {
  constructor(
    private readonly context: Context,
    private readonly copy: LedgerCopy,
    private readonly options: RemoteOptions,
  ) {}

  /** Doesn't check this device's right: the request may be older, or made by another device. */
  async submit(requests: readonly SignedRequest[], timeoutMs: number): Promise<readonly Settled[]> {
    this.options.pool?.noteRequest();
    await this.ask(timeoutMs, async (end, leftMs) => {
      const index = await end
        .submit(requests, this.within(leftMs))
        .catch((error: unknown) => this.explained(error, end, leftMs));
      await this.copy.takeFrom(end, index, leftMs).catch(asUnknown);
    });
    const ledger = await this.copy.open();
    return requests.map(({ bytes }) => {
      const index = ledger.find(requestId(bytes));
      if (index === null) throw unproven();
      return ledger.settled(index);
    });
  }

  /**
   * Explains a refusal. The request may have been for a group that was recovered meanwhile, or made
   * with an outdated time. The ledger tells, so this fetches it.
   */
  private async explained(
    error: unknown,
    end: DeciderConnection,
    timeoutMs: number,
  ): Promise<never> {
    if (!isDeviceRefused(error)) throw error;
    const asked = (await this.copy.open()).state.group.id;
    try {
      await this.copy.takeFrom(end, await end.refresh(this.within(timeoutMs)), timeoutMs);
    } catch {
      throw error;
    }
    const isSame = (await this.copy.open()).state.group.id === asked;
    if (isSame && error.code === 'denied') throw error;
    const { code, text, hint } = isSame ? CLOCK_SKEW : GROUP_RECOVERED;
    throw new WnError(code, text, { hint });
  }

  async read(timeoutMs: number, { withoutRight = false }: ReadOptions = {}): Promise<number> {
    if (!withoutRight) checkRight(this.copy.repository.replica);
    return this.ask(timeoutMs, async (end, leftMs) => {
      const index = await end.refresh(this.within(leftMs));
      await this.copy.takeFrom(end, index, leftMs);
      return index;
    });
  }

  async status(timeoutMs: number): Promise<GroupStatus> {
    checkRight(this.copy.repository.replica);
    return this.ask(timeoutMs, (end, leftMs) => end.status(this.within(leftMs)));
  }

  async attest(inquiry: Inquiry, timeoutMs: number): Promise<readonly Attestation[]> {
    return this.attestWith([], inquiry, timeoutMs);
  }

  /** Adds others' signatures to `own` until a majority has signed. A voter only signs for itself. */
  async attestWith(
    own: readonly Attestation[],
    inquiry: Inquiry,
    timeoutMs: number,
  ): Promise<readonly Attestation[]> {
    const words = new Map<MemberId, Attestation>();
    const isEnough = async (given: readonly Attestation[]): Promise<boolean> => {
      const { configuration, nodes } = (await this.copy.open()).state;
      for (const one of given) words.set(one.member, one);
      for (const [member, one] of words) {
        const agrees =
          one.configuration === configuration.index &&
          one.last === (lastEntryOn({ nodes }, inquiry.node) ?? 0);
        if (!agrees) words.delete(member);
      }
      return isMajority(configuration, (id) => words.has(id));
    };
    if (await isEnough(own)) return [...words.values()];
    checkRight(this.copy.repository.replica);
    await this.ask(timeoutMs, async (end, leftMs) => {
      // A voter, which has signed itself, receives the ledger from its group.
      if (own.length === 0)
        await this.copy.takeFrom(end, await end.refresh(this.within(leftMs)), leftMs);
      if (!(await isEnough(await end.attest(inquiry, this.within(leftMs))))) throw unattested();
    });
    return [...words.values()];
  }

  /**
   * Fetches the ledger from everybody within reach. Recovery uses this, because a group without a
   * majority can't tell which entries are committed.
   */
  async collect(timeoutMs: number): Promise<void> {
    const { clock } = this.context;
    for await (const one of dialAll(clock, await this.ends(1, timeoutMs, true), timeoutMs)) {
      if ('error' in one) continue;
      try {
        await this.copy.takeAll(one.end, timeoutMs);
      } catch (error) {
        if (!(error instanceof WnError) || error.code === 'damage') throw error;
      } finally {
        await one.end.close();
      }
    }
  }

  private within(timeoutMs: number): CallOptions {
    return { timeoutMs, hops: this.options.hops - 1 };
  }

  private async ask<T>(
    timeoutMs: number,
    ask: (end: DeciderConnection, leftMs: number) => Promise<T>,
  ): Promise<T> {
    const { clock, rng } = this.context;
    const { repository } = this.copy;
    const ends = (): Promise<readonly (readonly Dialer[])[]> =>
      this.ends(this.options.hops, timeoutMs);
    try {
      const storages = storagesOf(repository).map(({ name }) => name);
      return await askAnyone({
        clock,
        rng,
        timeoutMs,
        ends,
        ask,
        storages,
        pool: this.options.pool,
      });
    } catch (error) {
      const { replica } = repository;
      if (!(error instanceof WnError)) throw error;
      // This device refuses a voter without a right, and may be refused by it.
      const isRefused = error.code === 'denied' && hasRight(replica);
      if (error.code !== 'no_quorum' && !isRefused) throw error;
      const ledger = await this.copy.open();
      const { configuration } = ledger.state;
      const gone = rightlessMembers(replica, configuration);
      if (needsRecovery(configuration, gone)) throw ofRetired(error);
      if (isRefused) throw error;
      // A lone voter has nobody to ask. If this happens, this folder is a copy and the original
      // decides.
      throw decidesAlone(replica, ledger) ? ofCopy(error) : error;
    }
  }

  private async ends(
    hops: number,
    timeoutMs: number,
    forRecords = false,
  ): Promise<readonly (readonly Dialer[])[]> {
    if (hops === 0) return [];
    const { context, options, copy } = this;
    const asking = { ...options, context, here: copy.repository, hops: hops - 1, timeoutMs };
    return contactsOf(asking, await copy.open(), forRecords);
  }
}

/**
 * The request was decided, but its outcome didn't arrive. So this mustn't report that nothing was
 * done.
 */
function asUnknown(error: unknown): never {
  if (!(error instanceof WnError) || error.code === 'damage') throw error;
  throw isRefusedRecords(error) ? unproven(error) : unknownOutcome(error);
}

function ofCopy(cause: WnError): WnError {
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

function ofRetired(cause: WnError): WnError {
  return new WnError(
    'no_quorum',
    'most voters have no valid right any more, and no majority answers',
    {
      hint: 'nothing was changed; if they are gone for good, let this device decide: wn anchors recover',
      cause,
    },
  );
}

function unattested(): WnError {
  return new WnError('no_quorum', 'no majority has signed that this is the latest commit');
}

function unproven(cause?: WnError): WnError {
  return new WnError('unknown_outcome', 'the group has answered, but its ledger lacks the answer', {
    hint: `to find out, run: wn commit --resume; ${IF_FORKED}`,
    ...(cause !== undefined && { cause }),
  });
}
