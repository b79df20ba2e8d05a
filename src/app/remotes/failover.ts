/** Learned remotes are ways to one service: if one of them answers, the others may be away. */
import { whenAborted } from '../../core/listeners.js';
import type { Connection } from '../../node/net/connection.js';
import type { DialOptions } from '../../node/net/tcp.js';
import type { Config, Remote } from '../../repo/config/api.js';
import { onFirstFrame, overrideChannel } from '../../core/channels.js';
import { givenUpError } from '../../core/firstConnection.js';
import { WnError, orNull } from '../../core/errors.js';
import { isLastingLoginFailure } from '../../core/retry.js';
import type { Repository } from '../workspace/repository.js';
import { isWnUrl, parseAddressOfKind } from './connect/address.js';
import { loadRemoteState, type RemoteStatus } from './remotes.js';
import { hasLeftGroup, isDeviceRefused, lacksRightThere } from './refusals.js';
import type { Clock } from '../../core/ports.js';
import type { RemoteResultState, RemoteStanding } from './exchangeVerdict.js';

/** After an exchange with one anchor, the others have this long to answer. */
export const GRACE_MS = 800;

/** `partly` means that the connection worked, but commits were refused or couldn't be read. */
const REFUSAL_CODES: ReadonlySet<WnError['code']> = new Set(['invalid', 'damage', 'partly']);

/**
 * True if a remote has answered with a refusal or with wrong data. The user has to know, whichever
 * other remote works. A login that never worked doesn't count: a ticket may name a storage whose
 * password this device isn't meant to have.
 */
function isRefusal(error: WnError, wasEverReached: boolean): boolean {
  const { code, details } = error;
  if (REFUSAL_CODES.has(code) || isDeviceRefused(error)) return true;
  if (details['refusal'] === 'version') return true;
  const isLogin = isLastingLoginFailure(error) || (code === 'denied' && !lacksRightThere(error));
  return isLogin && wasEverReached;
}

export function stateOfError(error: WnError, wasEverReached: boolean): RemoteResultState {
  return { is: isRefusal(error, wasEverReached) ? 'refused' : 'away', error };
}

/** The stored record of a remote that has failed or isn't up to date, for `judgeExchange`. */
export function standingOfRecord({
  name,
  lastOkAt,
  refusedAt,
  failure,
}: RemoteStatus): RemoteStanding {
  const is = refusedAt !== undefined || failure?.refusal === true ? 'refused' : 'away';
  const error = new WnError(failure?.code ?? 'partly', failure?.message ?? 'not up to date');
  return { name, state: { is, error }, wasEverReached: lastOkAt !== null };
}

/** Reads what `judgeExchange` must know about a remote that has failed. */
export async function standingAfterFailure(
  here: Repository,
  remotes: readonly Remote[],
  name: string,
  error: WnError,
): Promise<RemoteStanding> {
  const { storage, clock } = here.replica.ports;
  const remote = remotes.find((each) => each.name === name);
  const last = await loadRemoteState(storage, name);
  const hasLeft = error.code === 'denied' && remote !== undefined && hasLeftGroup(here, remote);
  return {
    name,
    state: hasLeft ? { is: 'away', error } : stateOfError(error, last !== null),
    wasEverReached: last !== null,
    ...(last && { sinceLastSyncMs: clock.wallMs() - Date.parse(last.lastOkAt) }),
  };
}

/**
 * Keeps a silent anchor from holding up a command that another one has served. The anchors pass commits
 * on to each other, so the silent one misses nothing. Any other remote would, and so gets its full time.
 */
export class Failover {
  private readonly served = new AbortController();

  constructor(
    private readonly clock: Clock,
    private readonly replica: { readonly config: Pick<Config, 'knownAnchors'> },
  ) {}

  noteSuccess(remote: Remote): void {
    if (this.isAnchor(remote)) this.served.abort();
  }

  /** Aborted once another remote has done the work of `remote`. */
  spareSignal(remote: Remote): AbortSignal | undefined {
    return this.isAnchor(remote) ? this.served.signal : undefined;
  }

  /** A ticket may name an anchor by another address than the ledger does. */
  private isAnchor({ learned, url }: Remote): boolean {
    const deviceOf = (address: string): string | undefined =>
      orNull(() => parseAddressOfKind('wn', address, '/'))?.device;
    const device = learned === true && isWnUrl(url) ? deviceOf(url) : undefined;
    const { knownAnchors = [] } = this.replica.config;
    return device !== undefined && knownAnchors.some((anchor) => deviceOf(anchor) === device);
  }

  /** Gives up only before the first answer. A session that has begun may take its time. */
  async dial(
    remote: Remote,
    { wasSilent, ...options }: DialOptions & { readonly wasSilent: () => boolean },
    open: (options: DialOptions) => Promise<Connection>,
  ): Promise<Connection> {
    if (!this.isAnchor(remote)) return open(options);
    const late = new AbortController();
    let cancel = (): void => undefined;
    // A command with several exchanges waits only once.
    const graceMs = (): number => (wasSilent() ? 0 : GRACE_MS);
    const startGrace = (): void => void (cancel = this.clock.after(graceMs(), () => late.abort()));
    const stopWatching = whenAborted(this.served.signal, startGrace);
    const endGrace = (): void => {
      stopWatching();
      cancel();
    };
    try {
      const signal = options.signal ? AbortSignal.any([late.signal, options.signal]) : late.signal;
      const connection = await open({ ...options, signal });
      const close = (): Promise<void> => connection.channel.close().finally(endGrace);
      return {
        channel: overrideChannel(onFirstFrame(connection.channel, endGrace), { close }),
        fault: async () => (late.signal.aborted ? givenUpError() : connection.fault()),
        gone: () => connection.gone(),
      };
    } catch (error) {
      endGrace();
      throw error;
    }
  }
}
