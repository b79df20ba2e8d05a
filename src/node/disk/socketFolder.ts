/** The folder for this user's sockets. */
import { isAbsolute, join } from 'node:path';
import { WnError } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { ensureFolder } from './durable.js';
import { keepsPermissions } from './probes.js';
import { checkOwner, checkPrivateFolder } from './trustedRoot.js';

/**
 * On a disk of this machine. Null if there is none that only this user can write to: `ssh` would
 * trust a socket that somebody else put there.
 */
export function socketFolder({ XDG_RUNTIME_DIR: runtime }: Environment): string | null {
  const isGiven = runtime !== undefined && isAbsolute(runtime);
  const folder = isGiven ? join(runtime, 'wn') : `/tmp/wn-${process.geteuid?.() ?? 0}`;
  try {
    if (isGiven) checkOwner(runtime);
    ensureFolder(folder);
    checkPrivateFolder(folder);
    checkOwner(folder);
    return keepsPermissions(folder) ? folder : null;
  } catch (error) {
    if (error instanceof WnError || (error as NodeJS.ErrnoException).code !== undefined)
      return null;
    throw error;
  }
}
