/** Takes calls through a relay. Registers there again whenever the connection is lost. */
import { hasCode, WnError, rethrowIfBug } from '../../../core/errors.js';
import {
  RELAY_IDLE_MS,
  RELAY_SESSIONS_PER_LISTENER_MAX,
  SERVE_DRAIN_MS,
} from '../../../core/limits.js';
import type { DeviceId, WorkspaceId } from '../../../core/model/ids.js';
import type { SecureChannel } from '../../../core/ports.js';
import { backOffMs, every, sleep, waitAtMost, type BackOff } from '../../../core/retry.js';
import type { RelayLocation, RelaySocket } from '../../../node/relay/relaySocket.js';
import { wrapTlsPsk } from '../../../node/relay/tlsPsk.js';
import { acceptSshChannel } from '../../../node/ssh/secureSsh.js';
import {
  joinPipe,
  pingRelay,
  registerAsListener,
  waitForIncomingCall,
} from '../../../sync/relay/client.js';
import { listenerKey, relayHandshakeKey } from '../../../sync/relay/proof.js';
import type { Context } from '../../workspace/context.js';
import { logDebug } from '../../workspace/debugLog.js';
import { showRelayLocation } from './address.js';
import { talkToRelay } from './dialRelay.js';

/** Well below the time after which the relay drops idle listeners. */
const RELAY_PING_MS = 40_000;

export interface RelayListenerOptions {
  readonly relay: RelayLocation;
  /** Together they name the listener at the relay. */
  readonly device: DeviceId;
  readonly workspace: WorkspaceId;
  /** The secret of the key that this side proves to callers. */
  readonly seed: Uint8Array;
  /** The pauses between attempts to register. */
  readonly backOff: BackOff;
  /** Resolves when the caller has left. */
  readonly answer: (channel: SecureChannel) => Promise<void>;
  /** Receives what `answer` throws, unless the caller has only hung up. */
  readonly onError: (error: unknown) => void;
  /** Runs after each registration that `start` makes, since others have left mail meanwhile. */
  readonly collectMail?: () => Promise<unknown>;
  readonly onRegistered?: () => void;
  /** Called when the connection was lost or couldn't be made. */
  readonly onLost?: (error: WnError, retryMs: number) => void;
}

export class RelayListener {
  private readonly calls = new Set<Promise<void>>();
  private readonly closing = new AbortController();
  private running = Promise.resolve();
  private collecting: Promise<unknown> = Promise.resolve();
  private connection: RelaySocket | null = null;
  /** Ends the current registration and the pause after it. */
  private round = new AbortController();

  constructor(
    private readonly context: Context,
    private readonly options: RelayListenerOptions,
  ) {}

  /** Call this before `start` if the first failure should be an error. Throws `unreachable`. */
  async register(): Promise<RelaySocket> {
    const { context } = this;
    const { relay, device, workspace } = this.options;
    logDebug(context, 'connection', () => `registering at the relay ${showRelayLocation(relay)}`);
    const connection = await talkToRelay(
      context.network,
      relay,
      (greeted) => registerAsListener(greeted, listenerKey(device, workspace)),
      { signal: this.round.signal },
    );
    connection.readTimeoutMs = RELAY_IDLE_MS;
    return (this.connection = connection);
  }

  /** Takes calls until `close`. */
  start(): void {
    this.running = this.run(this.closing.signal).catch(this.options.onError);
  }

  /** Gives running calls some time, and waits for mail that is being stored. */
  async close(): Promise<void> {
    this.closing.abort();
    await this.running;
    await waitAtMost(this.context.clock, SERVE_DRAIN_MS, Promise.all(this.calls));
    await this.collecting;
  }

  private async run(signal: AbortSignal): Promise<void> {
    const { clock, rng } = this.context;
    const { backOff, onLost } = this.options;
    const stop = (): void => this.registerAgain();
    signal.addEventListener('abort', stop);
    for (let failures = 0; !signal.aborted;) {
      const { signal: round } = this.round;
      const { error, stayedMs } = await this.receiveCalls();
      // Two copies that displace each other at the relay must slow down, not reconnect at once
      // for ever.
      if (round.aborted || stayedMs > 4 * backOffMs(backOff, failures + 1, null)) failures = 0;
      const retryMs = Math.round(backOffMs(backOff, ++failures, rng));
      if (!round.aborted) onLost?.(error, retryMs);
      await sleep(clock, retryMs, round);
    }
    signal.removeEventListener('abort', stop);
    this.connection?.close();
  }

  /** For a change of network, after which the connection may be dead without any sign of it. */
  registerAgain(): void {
    this.round.abort();
    this.round = new AbortController();
  }

  /** Returns why the registration has ended, and how long it has lasted. */
  private async receiveCalls(): Promise<{ error: WnError; stayedMs: number }> {
    const { clock } = this.context;
    const isNew = this.connection === null;
    const connection = this.connection ?? (await this.register().catch(rethrowIfBug));
    if (connection instanceof WnError) return { error: connection, stayedMs: 0 };
    if (isNew) {
      this.options.onRegistered?.();
      this.collecting = this.collecting.then(this.options.collectMail).catch(this.report);
    }
    const sinceMs = clock.monotonicMs();
    const endPings = every(clock, RELAY_PING_MS, () => pingRelay(connection));
    try {
      for (;;) this.takeCall(await waitForIncomingCall(connection));
    } catch (error) {
      return { error: rethrowIfBug(error), stayedMs: clock.monotonicMs() - sinceMs };
    } finally {
      endPings();
      connection.close();
      this.connection = null;
    }
  }

  /** Lost connections and callers that fail to authenticate aren't worth a report. */
  private readonly report = (error: unknown): void => {
    if (!hasCode(error, 'unreachable')) this.options.onError(error);
  };

  private takeCall(token: Uint8Array): void {
    const { calls } = this;
    if (calls.size >= RELAY_SESSIONS_PER_LISTENER_MAX) return;
    const call = this.answerCall(token).catch(this.report);
    calls.add(call);
    void call.then(() => calls.delete(call));
  }

  private async answerCall(token: Uint8Array): Promise<void> {
    const { relay, device, workspace, seed, answer } = this.options;
    const { stream: pipe } = await talkToRelay(this.context.network, relay, ({ connection }) =>
      joinPipe(connection, token),
    );
    const stream = await wrapTlsPsk(pipe, relayHandshakeKey(device, workspace), false);
    await answer(await acceptSshChannel(stream, { seed }));
  }
}
