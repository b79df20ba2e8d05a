/** Keys for SSH servers and clients in tests. */
import ssh2 from 'ssh2';

/** ssh2 drops a leading zero of the public key, and so can't read one in 256 of its own keys. */
export function newSshKey(): { readonly private: string; readonly public: string } {
  const pair = ssh2.utils.generateKeyPairSync('ed25519');
  return ssh2.utils.parseKey(pair.private) instanceof Error ? newSshKey() : pair;
}
