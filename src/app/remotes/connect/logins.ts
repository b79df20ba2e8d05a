/**
 * Says when a failed login is tried again. A refusal is remembered for later commands: those that
 * can't ask the user wait, so that the host doesn't block this machine.
 */
import { WnError } from '../../../core/errors.js';
import type { Clock, Storage } from '../../../core/ports.js';
import {
  isRefusedLogin,
  mayBeOverloaded,
  retry,
  type BackOff,
  LOGIN_REFUSED_REASON,
  loginPauseMs,
  REFUSED_LOGIN_BACK_OFF,
} from '../../../core/retry.js';
import { wn } from '../../../core/hints/commandLine.js';
import { say } from '../../../core/phrase.js';
import { readJsonCache, writeJsonCache, remoteStatePath } from '../../../sync/remoteFiles.js';
import type { Context } from '../../workspace/context.js';

export const EXCHANGE_BACK_OFF: BackOff = { firstMs: 500, maxMs: 30_000 };
/** A remote that is overloaded gets further attempts for this long, also without `--retry`. */
export const OVERLOAD_RETRY_MS = 60_000;

/** For a call outside an exchange. Repeats it while the server is busy, or a shared login has died. */
export function retryBrokenLogin<T>(
  context: Context,
  call: () => Promise<T>,
  forMs = OVERLOAD_RETRY_MS,
): Promise<T> {
  const { signal } = context.interruption;
  return retry(
    context,
    { backOff: EXCHANGE_BACK_OFF, retryIf: mayBeOverloaded, forMs, signal },
    call,
  );
}

interface RefusedLogins {
  /** The number of consecutive refusals. */
  readonly count: number;
  readonly lastMs: number;
  readonly message: string;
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
    hint: say`wn waits ${minutes} min before it tries again, so that the host doesn’t block this machine; to try now: ${wn('sync', [remote])}`,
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
  if (error === null || !isRefusedLogin(error)) return;
  const file = remoteStatePath(remote, 'logins');
  const count = ((await readJsonCache<RefusedLogins>(storage, file))?.count ?? 0) + 1;
  await writeJsonCache(storage, file, { count, lastMs: clock.wallMs(), message: error.message });
}

/** Lets the next background sync log in at once. */
export async function endLoginPause(storage: Storage, remote: string): Promise<void> {
  await storage.remove(remoteStatePath(remote, 'logins'));
}
