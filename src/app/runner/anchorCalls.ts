/**
 * Reaches the anchors for a job without a copy: those of its ticket, those that they name as the
 * present voters, and one that has replaced an anchor at its address. `askUntilAnswered` fails over.
 */
import { onAbort } from '../../core/listeners.js';
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { leafOf, withExtraCaps } from '../../caps/attenuate.js';
import { encodeCap } from '../../caps/cap.js';
import { capLookupFromChain } from '../../caps/ticket.js';
import { authorizeSession } from '../../caps/verdict.js';
import { STRONG_RPC_IDLE_MS } from '../../consensus/limits.js';
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { orNull, WnError, rethrowIfBug } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { SecureChannel } from '../../core/ports.js';
import { isRetryable, waitAtMost } from '../../core/retry.js';
import { greetForPurpose } from '../../sync/handover.js';
import { shownCaps } from '../../sync/replicaStore.js';
import { isUnknownMemberError, type GreetingStore } from '../../sync/session/hello.js';
import { isPeerTooOld, peerTooOldError } from '../../sync/session/refusal.js';
import { askUntilAnswered } from '../group/askMembers.js';
import { parseAddressOfKind, showWnAddress, type WnAddress } from '../remotes/connect/address.js';
import {
  decodeAnswer,
  encodeCall,
  HOST_FACTS,
  type HostFacts,
  type RunnerAnswer,
  type RunnerCall,
  type RunnerQuestion,
} from '../runnerHost/calls.js';
import { CallChannel } from '../runnerHost/callChannel.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { interruptedError } from '../workspace/failure.js';
import type { Runner } from './identity.js';

/** The JSON of the longest text, with each character escaped. */
const ANSWER_BYTES_MAX = 32 * 1024 * 1024;
/** A host gets this share of a call's time, so that its own error arrives before the time is over. */
const HOST_SHARE = 0.9;
/** These calls may take effect although no answer arrives. */
const CHANGING_CALLS: readonly RunnerCall[] = ['submit', 'store'];

interface AnchorLine {
  readonly device: DeviceId;
  readonly facts: HostFacts;
  readonly channel: CallChannel;
  usedMs: number;
}

interface AnchorContact {
  readonly line: AnchorLine;
  close(): Promise<void>;
}

interface AnchorCallLimits {
  readonly timeoutMs: number;
  /** The time for which the anchor may wait for news, besides the time-out. */
  readonly waitMs?: number;
  readonly signal?: AbortSignal;
  readonly onKeepAlive?: () => void;
}

type AnchorDialer = (signal: AbortSignal) => Promise<AnchorContact>;

export class AnchorCalls {
  /** True if only a copy can tell whether the device at an anchor's address is a member. */
  hasMetUnknownMember = false;
  /** Set by a job that will take turns, which works only among the jobs at one anchor. */
  prefersFirst = false;
  /** The addresses of the ticket at which `wn` listens. */
  readonly given: readonly WnAddress[];
  private voters: readonly WnAddress[] = [];
  /** The connection that has answered last. */
  private kept: AnchorLine | null = null;
  /** The anchor that has failed last. It is asked after the others. */
  private failed: DeviceId | null = null;
  /** Set once a voter has refused the ticket. */
  private refusal: WnError | null = null;

  constructor(
    private readonly context: Context,
    private readonly runner: Runner,
  ) {
    this.given = this.directAddresses(runner.ticket.addresses);
  }

  /** False if no voter has an address at which `wn` listens. */
  get knowsVoters(): boolean {
    return this.voters.length > 0;
  }

  /** Throws `no_quorum` if no anchor answers, and `denied`. */
  async facts(timeoutMs: number): Promise<HostFacts> {
    const { facts } = await this.ask(timeoutMs, (line) => Promise.resolve(line));
    return facts;
  }

  /**
   * Makes a call at one anchor after the other, until one answers. An anchor whose answer `read`
   * refuses with `invalid` counts as failed.
   */
  call<Call extends RunnerCall, Result = RunnerAnswer<Call>>(
    call: Call,
    question: RunnerQuestion<Call>,
    { timeoutMs, waitMs = 0, signal, onKeepAlive }: AnchorCallLimits,
    read: (answer: RunnerAnswer<Call>) => Result = (answer) => answer as Result,
  ): Promise<Result> {
    return this.ask(timeoutMs, async (line, leftMs) => {
      const hostMs = waitMs > 0 ? waitMs : leftMs * HOST_SHARE;
      const stopListening = onAbort(signal, () => void line.channel.close());
      let answer: Result | WnError;
      try {
        await line.channel.send(encodeCall(call, question, hostMs), leftMs);
        const message = await line.channel.receive(leftMs + waitMs, onKeepAlive);
        const decoded = decodeAnswer(call, message);
        answer = decoded instanceof WnError ? decoded : read(decoded);
      } catch (error) {
        const cause = rethrowIfBug(error);
        this.drop(line);
        if (signal?.aborted === true) throw interruptedError();
        if (!CHANGING_CALLS.includes(call)) throw cause;
        throw new WnError('unknown_outcome', `no valid answer came: ${cause.message}`, { cause });
      } finally {
        stopListening();
      }
      if (!(answer instanceof WnError)) return answer;
      if (isRetryable(answer)) this.drop(line);
      else if (answer.code === 'invalid') throw new RefusedInput(answer);
      throw answer;
    }).catch((error: unknown) => {
      throw error instanceof RefusedInput ? error.refusal : error;
    });
  }

  /**
   * Asks for a plan for which the anchor may let the job wait its turn. That wait can use up the time-out,
   * so the other anchors get a new one if this anchor then fails.
   */
  async planInTurn<Call extends 'planFields' | 'planTask', Result>(
    call: Call,
    question: RunnerQuestion<Call>,
    { timeoutMs }: Pick<AnchorCallLimits, 'timeoutMs'>,
    read: (answer: RunnerAnswer<Call>) => Result,
  ): Promise<Result> {
    const limits = { timeoutMs, signal: this.context.interruption.signal };
    let hasWaited = false;
    const onKeepAlive = (): void => void (hasWaited = true);
    return this.call(call, question, { ...limits, onKeepAlive }, read).catch((error: unknown) => {
      if (!hasWaited || rethrowIfBug(error).code !== 'no_quorum') throw error;
      return this.call(call, question, limits, read);
    });
  }

  /** A later call connects again. */
  async close(): Promise<void> {
    const { kept } = this;
    this.kept = null;
    await kept?.channel.close();
  }

  /** The next call asks the other anchors first. */
  turnToNext(): Promise<void> {
    this.failed = this.kept?.device ?? this.failed;
    return this.close();
  }

  private drop(line: AnchorLine): void {
    if (this.kept === line) this.kept = null;
    this.failed = line.device;
  }

  private votes(device: DeviceId): boolean {
    return this.voters.some((voter) => voter.device === device);
  }

  private ask<T>(
    timeoutMs: number,
    call: (line: AnchorLine, leftMs: number) => Promise<T>,
  ): Promise<T> {
    const { context } = this;
    const { clock, rng } = context;
    return askUntilAnswered<T, AnchorContact>({
      ...{ clock, rng, timeoutMs },
      contacts: () => this.dialers(timeoutMs),
      ask: async ({ line }, leftMs) => {
        if (this.kept !== line) await this.close();
        this.kept = line;
        if (line.facts.voters.length > 0) this.voters = this.directAddresses(line.facts.voters);
        return call(line, leftMs).finally(() => (line.usedMs = clock.monotonicMs()));
      },
      onFailure: ({ message }) =>
        logDebug(context, 'retry', () => `an anchor gave no answer: ${message}`),
    });
  }

  /**
   * The open connection and the voters, then the ticket's other addresses. An anchor that has left the
   * group hears of no changes and revocations, so it is asked last, and never after a voter's refusal.
   */
  private async dialers(timeoutMs: number): Promise<readonly (readonly AnchorDialer[])[]> {
    const { kept, voters, failed } = this;
    const contact = (line: AnchorLine): AnchorContact => ({
      line,
      close: () => (this.kept === line ? Promise.resolve() : line.channel.close()),
    });
    const isStale = this.context.clock.monotonicMs() - (kept?.usedMs ?? 0) > STRONG_RPC_IDLE_MS / 2;
    const hasLeft = kept?.facts.isAnchor === true && voters.length > 0 && !this.votes(kept.device);
    if (isStale || hasLeft) await this.close();
    const open = this.kept;
    const all = new Map([...this.given, ...voters].map((at) => [showWnAddress(at), at]));
    const dialling = new Set<Promise<AnchorLine>>();
    const dialers = (isVoter: boolean): readonly AnchorDialer[] =>
      [...all.values()]
        .filter(({ device }) => (voters.length === 0 || this.votes(device)) === isVoter)
        .sort((a, b) => Number(a.device === failed) - Number(b.device === failed))
        .map((at) => async (signal) => {
          if (!isVoter && this.refusal !== null) throw this.refusal;
          return contact(await this.connectInOrder(at, timeoutMs, signal, dialling));
        });
    const reused = open === null ? [] : [() => Promise.resolve(contact(open))];
    return [[...reused, ...dialers(true)], dialers(false)];
  }

  /**
   * On a busy machine, the first anchor's head start runs out, and any anchor may greet first. So with
   * `prefersFirst`, a connection waits for those begun before it, for as long again as it took itself,
   * but only for a part of the time that is left.
   */
  private async connectInOrder(
    address: WnAddress,
    timeoutMs: number,
    signal: AbortSignal,
    dialling: Set<Promise<AnchorLine>>,
  ): Promise<AnchorLine> {
    const { clock } = this.context;
    const [earlier, sinceMs] = [[...dialling], clock.monotonicMs()];
    const own = this.connect(address, timeoutMs, signal);
    dialling.add(own);
    const line = await own.finally(() => dialling.delete(own));
    if (this.prefersFirst && earlier.length > 0) {
      // If one of them succeeds, `signal` ends the wait.
      const allFailed = new Promise((resolve) => void Promise.any(earlier).catch(resolve));
      const tookMs = clock.monotonicMs() - sinceMs;
      await waitAtMost(clock, Math.min(tookMs, (timeoutMs - tookMs) / 4), allFailed, signal);
    }
    return line;
  }

  private async connect(
    address: WnAddress,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<AnchorLine> {
    const { context, runner } = this;
    const dial = async (device: DeviceId): Promise<SecureChannel> => {
      logDebug(context, 'connection', () => `dialing ${address.host}:${address.port}`);
      const options = { connectMs: timeoutMs, signal };
      return (await context.network.dial({ ...address, device }, runner.seed, options)).channel;
    };
    let { device } = address;
    const opened = await dial(device).catch((error: unknown) => {
      const successor = rethrowIfBug(error).details['answeredBy'];
      if (typeof successor !== 'string') throw error;
      return dial((device = successor));
    });
    const store = this.greetingStore(device !== address.device);
    const greeted = await greetForPurpose('runner', store, opened, context, { timeoutMs }).catch(
      (error: unknown) => {
        const { details, message } = rethrowIfBug(error);
        if (isPeerTooOld(error)) throw peerTooOldError(`the anchor at ${address.host}`);
        // Only a copy can find out whether the roster has that anchor.
        if (!isUnknownMemberError(error as WnError)) {
          if (details['refusal'] === 'denied' && this.votes(device))
            this.refusal = error as WnError;
          throw error;
        }
        this.hasMetUnknownMember = true;
        // With this code, other anchors are asked, but this one isn't asked again.
        throw new WnError('invalid', message, { cause: error });
      },
    );
    const channel = new CallChannel(greeted.channel, context.clock, ANSWER_BYTES_MAX);
    try {
      const facts = HOST_FACTS.decode(await channel.receive(timeoutMs));
      return { device, facts, channel, usedMs: context.clock.monotonicMs() };
    } catch (error) {
      await channel.close();
      throw error;
    }
  }

  /** An address names its anchor's key. A successor has another, so it must show its right to vote. */
  private greetingStore(isSuccessor: boolean): GreetingStore {
    const { ticket, signer, caps } = this.runner;
    const mayVote = (device: DeviceId | null, credential: Uint8Array): boolean => {
      const shown = shownCaps(credential);
      if (device === null || shown === null) return false;
      const view = {
        ...withExtraCaps(capLookupFromChain(caps), shown.all),
        isRevoked: () => false,
      };
      const right = authorizeSession(device, shown.leaf.id, view, this.context.clock.wallMs());
      return right.ok && hasRights(leafOf(right.chain).cap.act, RIGHT_BITS.vote);
    };
    const isOfMember = (credential: Uint8Array): boolean =>
      [...caps, ...(shownCaps(credential)?.all ?? [])].some(
        (one) => 'cap' in one && one.cap.isMember,
      );
    return {
      workspace: ticket.ws,
      device: signer.publicKey,
      credential: () => encodeCanonical(caps.map(({ cap, sig }) => [encodeCap(cap), sig])),
      admit: (device, credential) =>
        !isSuccessor || mayVote(device, credential)
          ? { ok: true }
          : { ok: false, why: 'no right to vote was shown', mayBeMember: isOfMember(credential) },
      checkpoint: () => null,
    };
  }

  private directAddresses(urls: readonly string[]): readonly WnAddress[] {
    return urls.flatMap((url) => orNull(() => parseAddressOfKind('wn', url, '/')) ?? []);
  }
}

/** Carries a host's verdict on the user's input, which no other anchor would judge differently. */
class RefusedInput extends WnError {
  constructor(readonly refusal: WnError) {
    super('usage', refusal.message);
  }
}
