/**
 * Finds the paths that are private although their mode alone doesn't say so: a umask explains only an
 * ordinary file's mode, and an access list may shut an account out. Only a new path is asked, or one
 * that `--force` names, because a service elsewhere may read a committed one.
 */
import { orNull } from '../../core/errors.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { GOOGLE_KEY } from '../../core/text/secretPatterns.js';
import { secretAllowance, type CopySettings } from './allowedSecrets.js';
import { secretsIn, versionOnDisk } from './fileSecrets.js';
import { SecretCheck } from './secretCheck.js';

export type RestrictedTest = (path: string, stat: FileStat) => boolean;

/** Make a new one for each commit, since it remembers Git's rules. */
export function restrictedTest(dir: WorkDir, copy: CopySettings): RestrictedTest {
  // Without settings, because a secret that is allowed into the history is still a secret.
  const check = new SecretCheck({ dir, settings: { config: { settings: {} } }, committed: null });
  const looksLikeSecret: RestrictedTest = (path, { size }) => {
    // A site's translations have lines such as `password: Passwort`, too. So those count only where the user keeps secrets.
    const isPrivate = secretAllowance(copy, path) !== null;
    const found = secretsIn(versionOnDisk(dir, path, { size, isPrivate }));
    return (
      found.some(({ kind }) => kind !== GOOGLE_KEY) || check.encryptedByGit(path, false) !== null
    );
  };
  return (path, stat) => {
    const restriction = orNull(() => dir.restrictionOf?.(path, stat)) ?? null;
    if (restriction !== 'umask') return restriction !== null;
    return stat.kind === 'file' && (orNull(() => looksLikeSecret(path, stat)) ?? true);
  };
}
