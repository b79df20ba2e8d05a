/** Keys for SSH servers and clients in tests. */
import ssh2 from 'ssh2';

export function newSshKey(): { readonly private: string; readonly public: string } {
  return ssh2.utils.generateKeyPairSync('ed25519');
}
