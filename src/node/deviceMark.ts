/** Ties the commands in a repository's settings to a user, where the machine's name doesn't last. */
import { toHex, utf8 } from '../core/bytes.js';
import { tryOr } from '../core/errors.js';
import { sha256 } from '../core/model/crypto.js';
import type { Environment } from '../core/ports.js';
import { inodeMark } from './disk/copyIdentity.js';
import { deviceHomeFolder, deviceKeyFiles, isHomeTemporary } from './home.js';

/**
 * A hash over the inode of `data` and the user's key file. It stays when a new container mounts both,
 * and differs for a copied folder. Somebody who prepares a disk can't compute it. Null without a key,
 * and for a temporary home, which may have its key from the repository itself.
 */
export function deviceMark(env: Environment, data: string): string | null {
  return tryOr(null, () => {
    if (isHomeTemporary(env)) return null;
    const [, key] = deviceKeyFiles(deviceHomeFolder(env)).at(-1)!;
    return toHex(sha256(Buffer.concat([utf8(`wn/device-mark/1\0${inodeMark(data)}\0`), key])));
  });
}
