/** A key with a passphrase that is quick to open. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadOrCreateDeviceKey } from '../../src/node/home.js';
import { encryptionWith, formatOpenSshKey } from '../../src/node/opensshKey.js';
import { Seeded, SimRng } from '../sim/random.js';

/**
 * Encrypts the device's key with one round of bcrypt, as `ssh-keygen -p -a 1` does. With the rounds
 * of `wn id --passphrase`, each use of the key would take seconds.
 */
export async function lockKey(home: string, passphrase: string): Promise<void> {
  const key = await loadOrCreateDeviceKey(home);
  const encryption = await encryptionWith(passphrase, new SimRng(new Seeded(1)), 1);
  writeFileSync(join(home, 'device_ed25519'), formatOpenSshKey(key, key.name, 0, encryption));
}
