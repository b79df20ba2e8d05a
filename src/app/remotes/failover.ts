/** Learned remotes are ways to one service: if one of them answers, the others may be away. */
import type { Connection } from '../../node/net/connection.js';
import type { DialOptions } from '../../node/net/tcp.js';
import type { Config, Remote } from '../../repo/config/api.js';
import { onFirstFrame, overrideChannel } from '../../core/channels.js';
import { givenUpError } from '../../core/firstConnection.js';
import { orNull, type WnError } from '../../core/errors.js';
import { isLastingLoginFailure } from '../../core/retry.js';
import type { Repository } from '../workspace/repository.js';
import { isWnUrl, parseAddressOfKind } from './connect/address.js';
import { loadRemoteState } from './remotes.js';
import { hasLeftGroup, isDeviceRefused, lacksRightThere } from './refusals.js';
import type { Clock } from '../../core/ports.js';

/** After an exchange with one anchor, the others have this long to answer. */
export const GRACE_MS = 800;

/** `partly` means that the connection worked, but commits were refused or couldn't be read. */
const REFUSAL_CODES: ReadonlySet<WnError['code']> = new Set(['invalid', 'damage', 'partly']);

interface FailedRemote {
  readonly name: string;
  readonly wasEverReached: boolean;
  /** See `isRefusal`. */
  readonly isRefusal?: boolean;
}

/**
 * True if a remote has answered with a refusal or with wrong data. The user has to know, whichever
 * other remote works. A login that never worked doesn't count: a ticket may name a storage whose
 * password this device isn't meant to have.
 */
export function isRefusal(error: WnError, wasEverReached: boolean): boolean {
  const { code, details } = error;
  if (REFUSAL_CODES.has(code) || isDeviceRefused(error)) return true;
  if (details['refusal'] === 'version') return true;
  const isLogin = isLastingLoginFailure(error) || (code === 'denied' && !lacksRightThere(error));
  return isLogin && wasEverReached;
}

/** Judges a remote's error for `coveringRemote`. */
export async function judgeFailure(
  here: Repository,
  remote: Remote,
  error: WnError,
): Promise<Required<FailedRemote>> {
  const { name } = remote;
  const wasEverReached = (await loadRemoteState(here.replica.ports.storage, name)) !== null;
  const isExcused = error.code === 'denied' && hasLeftGroup(here, remote);
  return { name, wasEverReached, isRefusal: !isExcused && isRefusal(error, wasEverReached) };
}

/**
 * The remote among `working` that makes up for the failure of the remote `name`, if there is one.
 * Any remote does so for an anchor that this copy has never reached, as behind a firewall, and in a
 * copy whose user has chosen none of the learned remotes.
 */
export function coveringRemote(
  { remotes, knownAnchors = [] }: Pick<Config, 'remotes' | 'knownAnchors'>,
  { name, wasEverReached, isRefusal = false }: FailedRemote,
  working: readonly string[],
): string | undefined {
  if (isRefusal || remotes.find((remote) => remote.name === name)?.learned !== true)
    return undefined;
  const equal = remotes.find(
    (other) =>
      working.includes(other.name) && (other.learned === true || knownAnchors.includes(other.url)),
  );
  const isChosen = remotes.some(
    (remote) => remote.learned === true && (remote.addedHere === true || remote.name === 'origin'),
  );
  return equal?.name ?? (wasEverReached && isChosen ? undefined : working[0]);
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

  /** Like `signal`, but also aborted once another try with `remote` is needless. */
  retrySignal(remote: Remote, signal: AbortSignal): AbortSignal {
    return this.isAnchor(remote) ? AbortSignal.any([signal, this.served.signal]) : signal;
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
    const served = this.served.signal;
    if (served.aborted) startGrace();
    served.addEventListener('abort', startGrace);
    const endGrace = (): void => {
      served.removeEventListener('abort', startGrace);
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
