/** Options for opening a storage as the user of this environment, who can't be asked. */
import { tmpdir } from 'node:os';
import type { StorageOptions } from '../../../src/node/storage/openFileStorage.js';
import { splitWords } from '../../../src/core/text/shellWords.js';

export function storageOptions(
  env: Readonly<Record<string, string>>,
  sshCommand = 'ssh',
): StorageOptions {
  const ssh = { words: splitWords(sshCommand), user: { canAsk: false }, keepSeconds: 0, env };
  return { env, folder: tmpdir(), user: { canAsk: false }, cache: null, ssh };
}
