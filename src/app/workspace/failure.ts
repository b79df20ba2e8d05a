/**
 * Converts thrown values to `WnError`. Errors of the system get a code and a hint. Unknown errors
 * are bugs in wn: they become `internal`, with a hint on how to report them.
 */
import { errorText, joinHints, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { sizeText } from '../../core/text/sizes.js';
import { errnoOf, toFileError } from '../../node/disk/faults.js';
import { diskSpaceAt } from '../../node/disk/room.js';
import type { UserText } from '../../core/phrase.js';

/** Codes that always come from a disk. Others may also come from the network. */
const DISK_CODES: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT', 'EROFS']);
const DENIED: ReadonlySet<string> = new Set(['EACCES', 'EPERM']);

export function toWnError(error: unknown): WnError {
  if (error instanceof WnError) return error;
  if (error instanceof Error) {
    if (error.name === 'AbortError') return interruptedError();
    const { code, syscall, path = 'a file' } = error as NodeJS.ErrnoException;
    if (DISK_CODES.has(errnoOf(error) ?? '')) return toWnError(toFileError(error, path));
    if (code !== undefined && syscall !== undefined) {
      const known = DENIED.has(code) ? 'unreadable' : 'failed';
      return new WnError(known, error.message, { cause: error });
    }
  }
  return new WnError('internal', errorText(error), {
    cause: error,
    hint: 'this is a bug in wn; run the command again with WN_LOG=debug and report what it prints',
  });
}

/** Says how much to free if the disk of `folder` is full: the reserve, in which purges and `gc` work. */
export function withSpaceToFree(error: WnError, folder: string): WnError {
  if (error.code !== 'disk_full' || errnoOf(error.cause) !== 'ENOSPC') return error;
  const { freeBytes, reserveBytes } = diskSpaceAt(folder);
  if (freeBytes >= reserveBytes) return error;
  const enough = `${sizeText(reserveBytes - freeBytes)} is enough for ${commandName('purge')} and ${commandName('gc')}`;
  const { code, wording, details, cause } = error;
  return new WnError(code, wording.message, {
    hint: joinHints(wording.hint, enough),
    details,
    cause,
  });
}

export function interruptedError(hint?: UserText): WnError {
  return new WnError('interrupted', 'interrupted', { hint });
}
