/** Where `wn init` puts a recovery key, and whether the user has taken it away from there. */
import { accessSync, constants, existsSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { tryOr } from '../../core/errors.js';
import { parseRecoveryKey } from '../../caps/recovery.js';
import { utf8 } from '../../core/bytes.js';
import { RECOVERY_FILE_BYTES_MAX } from '../../core/limits.js';
import { signerFromSeed } from '../../core/model/crypto.js';
import type { Environment, Storage } from '../../core/ports.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { pathInside } from '../../node/disk/nativePaths.js';
import { deviceHomeFolder, isHomeTemporary } from '../../node/home.js';
import { gitFolder, gitWorkTreeRoot, sharedGitFolder } from '../../node/workDir/gitCheckout.js';
import type { Repository } from '../workspace/repository.js';

const PATH = 'recovery-key-path';

/** Beside the workspace, unless `git add .` would publish the key there. */
function defaultRecoveryKeyFile(root: string): string {
  const top = gitWorkTreeRoot(dirname(root));
  const git = top === null ? null : gitFolder(top);
  return join(git === null ? dirname(root) : sharedGitFolder(git), `${basename(root)}.recovery`);
}

/**
 * A free name for a new key at the default place. If that is read-only, as above /srv/app or a home
 * folder, the key goes beside the device's key, which no workspace syncs. Null if that won't last.
 */
export function newRecoveryKeyFile(root: string, env: Environment): string | null {
  const usual = defaultRecoveryKeyFile(root);
  const isUsable =
    pathInside(root, usual) === null &&
    tryOr(false, () => accessSync(dirname(usual), constants.W_OK)) !== false;
  if (!isUsable && isHomeTemporary(env)) return null;
  const stem = join(
    isUsable ? dirname(usual) : deviceHomeFolder(env),
    basename(root) || 'workspace',
  );
  // The key of an earlier workspace of that name may still be needed.
  for (let count = 1; ; count++) {
    const file = `${stem}${count === 1 ? '' : `-${count}`}.recovery`;
    if (!existsSync(file)) return file;
  }
}

export function noteRecoveryKeyFile(storage: Storage, file: string): Promise<void> {
  return storage.replace(PATH, utf8(file), false);
}

/** The key's file, if it is valid, and still where wn wrote it, on the same disk as this copy. Else null. */
export function recoveryKeyLeftHere({ replica, location }: Repository): string | null {
  const valid = replica.authority.recoveryKey;
  if (valid === null) return null;
  const isKey = (file: string, disk?: number): boolean =>
    tryOr(false, () => {
      const stat = statSync(file);
      if (!stat.isFile() || stat.size > RECOVERY_FILE_BYTES_MAX) return false;
      const { seed } = parseRecoveryKey(decodeSettingsFile(readFileSync(file)));
      return signerFromSeed(seed).publicKey === valid && stat.dev === (disk ?? stat.dev);
    });
  const usual = defaultRecoveryKeyFile(location.root);
  if (isKey(usual)) return usual;
  const noted = Buffer.from(replica.ports.storage.readSync(PATH) ?? []).toString('utf8');
  return isKey(noted, statSync(location.root).dev) ? noted : null;
}
