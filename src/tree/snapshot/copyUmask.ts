/**
 * The umask under which people work in this copy. It is stored because a commit may run under another,
 * as cron's does, and would then take each new file of mode 640 for a private one.
 */
import { fromUtf8, utf8 } from '../../core/bytes.js';
import { rethrowIfBug } from '../../core/errors.js';
import type { Storage } from '../../core/ports.js';

const UMASK = 'umask';

/** Undefined if it is damaged, or if only earlier versions have worked in this copy. */
export function readCopyUmask(storage: Storage): number | undefined {
  const text = fromUtf8(storage.readSync(UMASK) ?? new Uint8Array());
  return /^[0-7]{3}\n$/.test(text) ? parseInt(text, 8) : undefined;
}

/** A failure to write is no error, because the next commit tries again. */
export async function storeCopyUmask(storage: Storage, umask: number): Promise<void> {
  if (readCopyUmask(storage) === umask) return;
  await storage.replace(UMASK, utf8(`${umask.toString(8).padStart(3, '0')}\n`)).catch(rethrowIfBug);
}

/** Returns the function for `ModeOptions.copyUmask`. It reads the file once in a turn of the event loop. */
export function copyUmaskIn(storage: Storage): () => number | undefined {
  let read: { readonly umask: number | undefined } | null = null;
  return () => {
    if (read === null) void Promise.resolve().then(() => (read = null));
    return (read ??= { umask: readCopyUmask(storage) }).umask;
  };
}
