/**
 * Pauses after refused logins, longer each time, for runs without a user. Many hosts block a client
 * for hours after five failures in ten minutes.
 */
import { WnError } from '../../../core/errors.js';
import type { Clock, Storage } from '../../../core/ports.js';
import { backOffMs, type BackOff } from '../../../core/retry.js';
import { REFUSED_LOGIN } from '../../../node/ssh/remoteCommand.js';
import { recall, remember, remoteFile } from '../../../sync/remoteFiles.js';

const REFUSED_LOGIN_BACK_OFF: BackOff = { firstMs: 60_000, maxMs: 3_600_000 };

interface Refusals {
  /** The number of consecutive refusals. */
  readonly count: number;
  readonly lastMs: number;
  readonly message: string;
}

export function isRefusedLogin(error: WnError | null): error is WnError {
  return error?.details['reason'] === REFUSED_LOGIN;
}

/** The pause after so many consecutive refusals, in milliseconds. */
export function pauseAfter(refusals: number): number {
  return backOffMs(REFUSED_LOGIN_BACK_OFF, refusals, null);
}

/** Throws the host's last error if it is too early for another login. */
export async function checkPause(storage: Storage, clock: Clock, remote: string): Promise<void> {
  const refusals = await recall<Refusals>(storage, remoteFile(remote, 'logins'));
  if (refusals === null) return;
  const leftMs = refusals.lastMs + pauseAfter(refusals.count) - clock.wallMs();
  // Ignores an impossible pause, which comes from a clock that was set back.
  if (leftMs <= 0 || leftMs > REFUSED_LOGIN_BACK_OFF.maxMs) return;
  const minutes = Math.ceil(leftMs / 60_000);
  throw new WnError('unreachable', refusals.message, {
    hint: `wn waits ${minutes} min before it tries again, so that the host doesn’t block this machine; to try now: wn sync ${remote}`,
    details: { reason: REFUSED_LOGIN },
  });
}

/** Stores a refused login. `rememberRemote` removes the record after a successful exchange. */
export async function noteLogin(
  storage: Storage,
  clock: Clock,
  remote: string,
  error: WnError | null,
): Promise<void> {
  if (!isRefusedLogin(error)) return;
  const file = remoteFile(remote, 'logins');
  const count = ((await recall<Refusals>(storage, file))?.count ?? 0) + 1;
  await remember(storage, file, { count, lastMs: clock.wallMs(), message: error.message });
}
