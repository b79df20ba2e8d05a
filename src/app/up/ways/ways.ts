/**
 * Opens the ways of a workspace, and tries them side by side. The direct ways get a head start over
 * relays. If a relay is faster all the same, they go on, and may replace its connection later.
 */
import { orNull, rethrowIfBug, WnError } from '../../../core/errors.js';
import { showDevice, type DeviceId } from '../../../core/model/ids.js';
import { say, type UserText } from '../../../core/phrase.js';
import { backOffMs, sleep, waitAtMost, type BackOff } from '../../../core/retry.js';
import { USE_A_RELAY } from '../../../node/dht/dhtErrors.js';
import type { Connection } from '../../../node/net/connection.js';
import type { WayName } from '../../live/followSessions.js';
import { parseAddressOfKind } from '../../remotes/connect/address.js';
import { NO_INTERNET_HINT } from '../../remotes/connect/discovery.js';
import { readConfiguredRemotes } from '../../remotes/remotes.js';
import { logDebug } from '../../workspace/debugLog.js';
import { InternetWays } from './internetWays.js';
import { openLanWays } from './lanWays.js';
import type { DialledConnection, Way, WayHost } from './way.js';
import { closeConnection, firstConnection } from '../../../core/firstConnection.js';

const RELAY_DELAY_MS = 2_000;
const RELAY_AGAIN_MS = 4_000;
/** The pauses between tries for a direct connection, while a relay carries the traffic. */
const TRY_DIRECT: BackOff = { firstMs: 4_000, maxMs: 300_000 };

interface WaysResult {
  readonly dialled: DialledConnection | null;
  readonly failures: readonly WayFailure[];
}

export async function openWays(host: WayHost): Promise<Ways> {
  const fixed = [remoteWay(host), ...(await openLanWays(host))];
  const internet = new InternetWays(host);
  await internet.start();
  return new Ways(host, fixed, internet);
}

/** The `wn://` addresses that the user has given as remotes. */
function remoteWay({ context, live, seed }: WayHost): Way {
  return {
    name: 'address',
    async dial(device, signal) {
      let failure = new WnError('unreachable', 'wn knows no address of it', {
        details: { reason: 'not_found' },
      });
      for (const { url } of await readConfiguredRemotes(live.repository.replica)) {
        const address = orNull(() => parseAddressOfKind('wn', url, context.cwd));
        if (address?.device !== device) continue;
        const dialled = await context.network.dial(address, seed, { signal }).catch(rethrowIfBug);
        if (!(dialled instanceof WnError)) return dialled;
        failure = dialled;
      }
      throw failure;
    },
    // The devices of remotes are dialled in any case, so no search needs this way.
    knows: () => false,
    close: () => Promise.resolve(),
  };
}

/** All ways of a workspace. */
export class Ways {
  constructor(
    private readonly host: WayHost,
    /** The ways that no setting turns on or off. */
    private readonly fixed: readonly Way[],
    private readonly internet: Pick<InternetWays, 'ways' | 'close'>,
  ) {}

  /**
   * Throws `unreachable`, with a message that `wn status` shows as the reason. Its cause is the error
   * at the device's `wn://` address.
   */
  async dial(device: DeviceId, signal: AbortSignal): Promise<DialledConnection> {
    const { live } = this.host;
    const stopRelays = new AbortController();
    const direct = this.dialBy('direct', device, signal);
    const relayed = this.dialRelays(device, direct, AbortSignal.any([signal, stopRelays.signal]));
    const first = await Promise.race([direct, relayed]);
    const dialled = first.dialled ?? (await direct).dialled ?? (await relayed).dialled;
    if (dialled === null) {
      const failures = [...(await direct).failures, ...(await relayed).failures];
      const { code, message, details } = whyNotReached(failures);
      const cause = failures.find(({ way }) => way === 'address')?.error;
      throw new WnError(code, message, { details, cause });
    }
    const failed = (bug: unknown): void => live.fail(bug);
    if (dialled.way !== 'relay') {
      stopRelays.abort();
      relayed.then((late) => late.dialled?.connection.channel.close()).catch(failed);
      return dialled;
    }
    const gone = new AbortController();
    void dialled.connection.gone().then(() => gone.abort());
    const better = direct
      .then((late) => late.dialled ?? this.findDirect(device, gone.signal))
      .catch((bug: unknown) => (failed(bug), null));
    return { ...dialled, better };
  }

  /** Tries the direct ways with growing pauses. Returns null once `signal` is aborted. */
  async findDirect(device: DeviceId, signal: AbortSignal): Promise<DialledConnection | null> {
    const { clock, rng } = this.host.context;
    for (let tries = 1; ; tries++) {
      await sleep(clock, backOffMs(TRY_DIRECT, tries, rng), signal);
      if (signal.aborted || this.host.live.signal.aborted) return null;
      // A punch that has begun goes on, because the next one through random ports must wait 20 s.
      const { dialled } = await this.dialBy('direct', device, this.host.live.signal);
      if (dialled !== null) return dialled;
    }
  }

  has(name: WayName): boolean {
    return this.all.some((way) => way.name === name);
  }

  /** False if the device can be reached only once it announces itself, or calls. */
  mayReach(device: DeviceId): boolean {
    return this.all.some((way) => way.knows?.(device) ?? true);
  }

  setMembers(members: readonly DeviceId[]): void {
    for (const way of this.fixed) way.setMembers?.(members);
  }

  networkChanged(): void {
    for (const way of this.all) way.networkChanged?.();
  }

  async close(): Promise<void> {
    await Promise.all([this.internet.close(), ...this.fixed.map((way) => way.close())]);
  }

  private get all(): readonly Way[] {
    return [...this.fixed, ...this.internet.ways];
  }

  /** Tries again as long as `direct` runs: a punch can take 40 s, and the device may just start. */
  private async dialRelays(
    device: DeviceId,
    direct: Promise<WaysResult>,
    signal: AbortSignal,
  ): Promise<WaysResult> {
    const { clock } = this.host.context;
    let isLast = false;
    const ended = Promise.allSettled([direct]).then(() => (isLast = true));
    await waitAtMost(clock, RELAY_DELAY_MS, ended);
    for (;;) {
      const result = await this.dialBy('relay', device, signal);
      if (result.dialled !== null || result.failures.length === 0) return result;
      await waitAtMost(clock, RELAY_AGAIN_MS, ended);
      if (isLast) return result;
    }
  }

  private async dialBy(
    group: 'direct' | 'relay',
    device: DeviceId,
    signal: AbortSignal,
  ): Promise<WaysResult> {
    const attempts = this.all
      .filter(({ name }) => (name === 'relay') === (group === 'relay'))
      .map((way) => ({
        way: way.name,
        delayMs: way.delayMs ?? 0,
        dial: (unwanted: AbortSignal) => this.dialAndLog(way, device, unwanted),
      }));
    const first = await firstConnection(this.host.context.clock, attempts, closeConnection, signal);
    if ('connection' in first) {
      return { dialled: { connection: first.connection, way: first.attempt.way }, failures: [] };
    }
    const failures = first.failures.map(({ attempt, error }) => ({ way: attempt.way, error }));
    return { dialled: null, failures };
  }

  private async dialAndLog(way: Way, device: DeviceId, signal: AbortSignal): Promise<Connection> {
    const { context } = this.host;
    const sinceMs = context.clock.monotonicMs();
    const result = await way.dial(device, signal).catch(rethrowIfBug);
    logDebug(context, 'connection', () => {
      const failure = signal.aborted ? 'given up' : result instanceof WnError && result.message;
      const ms = Math.round(context.clock.monotonicMs() - sinceMs);
      return `to ${showDevice(device)} by ${way.name}: ${failure || 'connected'}, ${ms} ms`;
    });
    if (result instanceof WnError) throw result;
    return result;
  }
}

interface WayFailure {
  readonly way: WayName;
  readonly error: WnError;
}

/** Reasons that mean that the way itself works, and the device isn't there. */
const ABSENT: ReadonlySet<unknown> = new Set(['not_found', 'unavailable']);

/**
 * Picks the one reason to show for a device that no way has reached. The message says what to do
 * too, because `wn status` shows no hint for a device.
 */
export function whyNotReached(failures: readonly WayFailure[]): WnError {
  const far = failures.filter(({ way }) => way === 'dht' || way === 'relay');
  const reasonOf = ({ error }: WayFailure): unknown => error.details['reason'];
  const hasRelay = far.some(({ way }) => way === 'relay');
  const withRemedy = ({ error }: WayFailure): WnError =>
    unreachable(hasRelay ? error.message : say`${error.message}; ${USE_A_RELAY}`);
  // The device is known to be online, which says more than any silence.
  const blocked = far.find((failure) => reasonOf(failure) === 'no_path');
  if (blocked !== undefined) return withRemedy(blocked);
  if (far.some((failure) => ABSENT.has(reasonOf(failure)))) return unreachable('no answer');
  const forbidden = failures.find((failure) => reasonOf(failure) === 'no_consent');
  if (forbidden !== undefined) return forbidden.error;
  const [broken] = far;
  if (broken?.way === 'dht') return withRemedy(broken);
  if (broken !== undefined) return unreachable(`the relay can’t be used: ${broken.error.message}`);
  const given = failures.find((each) => each.way === 'address' && !ABSENT.has(reasonOf(each)));
  if (given !== undefined) return given.error;
  const hasSearched = failures.some(({ way }) => way === 'lan');
  const where = hasSearched ? 'not found in the local network' : 'no address is known';
  return unreachable(say`${where}; ${NO_INTERNET_HINT}`);
}

function unreachable(message: UserText): WnError {
  return new WnError('unreachable', message, { details: { reason: 'no_connection' } });
}
