/**
 * Paces SSH logins. Logins that may prompt the user run one at a time. After a refused login,
 * unattended syncs wait before they try again, because many hosts block a client for hours after
 * five failures in ten minutes.
 */
import { WnError } from '../../../core/errors.js';
import type { Clock, SecureChannel, Storage } from '../../../core/ports.js';
import { backOffMs, type BackOff } from '../../../core/retry.js';
import { onFirstFrame } from '../../../core/channels.js';
import { LOGIN_REFUSED_REASON } from '../../../node/ssh/remoteCommand.js';
import { readJsonCache, writeJsonCache, remoteStatePath } from '../../../sync/remoteFiles.js';

const REFUSED_LOGIN_BACK_OFF: BackOff = { firstMs: 60_000, maxMs: 3_600_000 };

interface RefusedLogins {
  /** The number of consecutive refusals. */
  readonly count: number;
  readonly lastMs: number;
  readonly message: string;
}

export function isRefusedLogin(error: WnError | null): error is WnError {
  return error?.details['reason'] === LOGIN_REFUSED_REASON;
}

/** The pause after so many consecutive refusals, in milliseconds. */
export function loginPauseMs(refusals: number): number {
  return backOffMs(REFUSED_LOGIN_BACK_OFF, refusals, null);
}

/** Throws the host's last error if it is too early for another login. */
export async function checkLoginPause(
  storage: Storage,
  clock: Clock,
  remote: string,
): Promise<void> {
  const refusals = await readJsonCache<RefusedLogins>(storage, remoteStatePath(remote, 'logins'));
  if (refusals === null) return;
  const leftMs = refusals.lastMs + loginPauseMs(refusals.count) - clock.wallMs();
  // Ignores an impossible pause, which comes from a clock that was set back.
  if (leftMs <= 0 || leftMs > REFUSED_LOGIN_BACK_OFF.maxMs) return;
  const minutes = Math.ceil(leftMs / 60_000);
  throw new WnError('unreachable', refusals.message, {
    hint: `wn waits ${minutes} min before it tries again, so that the host doesn’t block this machine; to try now: wn sync ${remote}`,
    details: { reason: LOGIN_REFUSED_REASON },
  });
}

/** Stores a refused login. `saveRemoteState` removes the record after a successful exchange. */
export async function recordRefusedLogin(
  storage: Storage,
  clock: Clock,
  remote: string,
  error: WnError | null,
): Promise<void> {
  if (!isRefusedLogin(error)) return;
  const file = remoteStatePath(remote, 'logins');
  const count = ((await readJsonCache<RefusedLogins>(storage, file))?.count ?? 0) + 1;
  await writeJsonCache(storage, file, { count, lastMs: clock.wallMs(), message: error.message });
}

/** Lets the next background sync log in at once. */
export async function endLoginPause(storage: Storage, remote: string): Promise<void> {
  await storage.remove(remoteStatePath(remote, 'logins'));
}

/** Runs logins that may prompt the user one at a time, because there is only one terminal. */
export class LoginQueue {
  private last: Promise<void> = Promise.resolve();

  /**
   * Runs `work`. If it `mayPrompt`, first waits for the login before it. A login is complete when
   * the first frame arrives on the channel that `watchLogin` wraps, or when its work ends.
   */
  async run<T>(
    mayPrompt: boolean,
    work: (watchLogin: (channel: SecureChannel) => SecureChannel) => Promise<T>,
  ): Promise<T> {
    if (!mayPrompt) return work((channel) => channel);
    const before = this.last;
    let release: () => void = () => undefined;
    this.last = new Promise((resolve) => (release = resolve));
    await before;
    try {
      return await work((channel) => onFirstFrame(channel, release));
    } finally {
      release();
    }
  }
}
