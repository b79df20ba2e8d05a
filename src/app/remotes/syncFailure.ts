/** Keeps the error of the last exchange with each remote, for `wn status` and `wn doctor`. */
import type { ErrorCode, WnError } from '../../core/errors.js';
import { hlcFromMs, showTime } from '../../core/model/hlc.js';
import type { Replica } from '../../repo/replica.js';
import { remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import { rethrowIfBug } from '../workspace/failure.js';

export interface SyncFailure {
  readonly at: string;
  readonly code: ErrorCode;
  readonly message: string;
  readonly hint?: string;
  /** Present if the remote has answered, and refused this device, its login or its commits. */
  readonly refusal?: true;
}

/** Stores the error of an exchange. With null, removes an earlier one. */
export async function saveSyncFailure(
  { config, ports: { storage, clock } }: Replica,
  remote: string,
  error: WnError | null,
  isRefusal = false,
): Promise<void> {
  // The user has ended the exchange, or another process is doing it.
  if (error?.code === 'interrupted' || error?.code === 'busy') return;
  if (!config.remotes.some(({ name }) => name === remote)) return;
  const path = remoteStatePath(remote, 'failed');
  const failure: SyncFailure | null = error && {
    at: showTime(hlcFromMs(clock.wallMs())),
    code: error.code,
    message: error.message,
    ...(error.hint !== undefined && { hint: error.hint }),
    ...(isRefusal && { refusal: true }),
  };
  // An error of this disk must not hide the result of the exchange.
  await (failure ? writeJsonCache(storage, path, failure) : storage.remove(path)).catch(
    rethrowIfBug,
  );
}
