/**
 * Remembers the hosts on which this device starts `wn` through the launcher, so that only the first
 * connection needs a second attempt. Each host is an empty file in `WN_HOME`.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { crc32c } from '../../core/encoding/crc32c.js';
import { tryOr } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { deviceHomeFolder } from '../home.js';
import type { SshTarget } from './sshArguments.js';

export function needsLauncher(
  env: Environment,
  target: SshTarget,
  words: readonly string[],
): boolean {
  // Throws for a user without a home folder.
  return tryOr(false, () => existsSync(fileOf(env, target, words)));
}

export function noteNeedsLauncher(
  env: Environment,
  target: SshTarget,
  words: readonly string[],
  isNeeded: boolean,
): void {
  try {
    const file = fileOf(env, target, words);
    if (!isNeeded) return rmSync(file, { force: true });
    if (!existsSync(dirname(file))) mkdirSync(dirname(file), { mode: 0o700 });
    writeFileSync(file, '', { mode: 0o600 });
  } catch {
    // With a missing or read-only home, the next connection makes both attempts again.
  }
}

function fileOf(
  env: Environment,
  { user, host, port }: SshTarget,
  words: readonly string[],
): string {
  const name = crc32c(utf8(JSON.stringify([user, host, port, words]))).toString(16);
  return join(deviceHomeFolder(env), 'ssh-hosts', name);
}
