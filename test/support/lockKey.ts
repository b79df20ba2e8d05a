/** A key with a passphrase that is quick to open. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { encryptionWith, formatOpenSshKey, parseOpenSshKey } from '../../src/node/opensshKey.js';
import { Seeded, SimRng } from '../sim/random.js';

/**
 * Encrypts the device's key with one round of bcrypt, as `ssh-keygen -p -a 1` does. With the rounds
 * of `wn id --passphrase`, each use of the key would take seconds.
 */
export async function lockKey(home: string, passphrase: string): Promise<void> {
  const file = join(home, 'device_ed25519');
  const key = await parseOpenSshKey(readFileSync(file, 'utf8'), () => assert.fail('it is locked'));
  const encryption = await encryptionWith(passphrase, new SimRng(new Seeded(1)), 1);
  writeFileSync(file, formatOpenSshKey(key, '', 0, encryption));
}
