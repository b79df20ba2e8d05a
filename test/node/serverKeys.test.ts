/** A client goes on only with a server whose key it trusts. */
import assert from 'node:assert/strict';
import { createHash, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import ssh2 from 'ssh2';
import { dialTls, type TlsClientOptions } from '../../src/node/net/tls.js';
import { formatOpenSshKey, keyPairFromSeed } from '../../src/node/opensshKey.js';
import { startCommand } from '../../src/node/ssh/ssh2Client.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { Authority } from '../support/authority.js';

const HOST = '127.0.0.1';
const PATIENCE_MS = 170_000;

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, HOST), 'listening');
  return (server.address() as AddressInfo).port;
}

describe('the key of a server', () => {
  it('must be certified by a trusted authority, and be among the pinned ones', async () => {
    const authority = new Authority();
    const [own, other] = [authority.issue({ names: [HOST] }), authority.issue({ names: [HOST] })];
    const server = createTlsServer(own, (socket) => socket.on('error', () => undefined));
    const port = await portOf(server);
    const isTrusted = async (options: TlsClientOptions): Promise<boolean> => {
      const dial = async () => {
        const socket = connect(port, HOST);
        await once(socket, 'connect');
        return socket;
      };
      const secured = await dialTls(dial, HOST, PATIENCE_MS, options).catch(() => null);
      secured?.destroy();
      return secured !== null;
    };
    const pinsOf = ({ cert }: typeof own): readonly (string | Buffer)[] => {
      const { publicKey } = new X509Certificate(cert);
      const der = publicKey.export({ type: 'spki', format: 'der' });
      const pem = Buffer.from(publicKey.export({ type: 'spki', format: 'pem' }));
      return [der, pem, `sha256//${createHash('sha256').update(der).digest('base64')}`];
    };
    const authorities = [authority.cert];
    try {
      assert.equal(await isTrusted({ authorities: [new Authority('another').cert] }), false);
      for (const pin of pinsOf(own)) assert.ok(await isTrusted({ authorities, pins: [pin] }));
      assert.equal(await isTrusted({ authorities, pins: pinsOf(other) }), false);
    } finally {
      server.close();
    }
  });

  it('must be in known_hosts before a login by SSH', async () => {
    const keyOf = (byte: number): string =>
      formatOpenSshKey(keyPairFromSeed(new Uint8Array(32).fill(byte)), 'x', 0);
    const sshd = new ssh2.Server({ hostKeys: [keyOf(1)] }, (client) => {
      client.on('error', () => undefined).on('authentication', (login) => login.reject([]));
    });
    const server = createServer((socket) => sshd.injectSocket(socket));
    const [port, home] = [await portOf(server), tempFolder()];
    const lineOf = (byte: number): string => {
      const key = (ssh2.utils.parseKey(keyOf(byte)) as ssh2.ParsedKey).getPublicSSH();
      return `[${HOST}]:${port} ssh-ed25519 ${key.toString('base64')}\n`;
    };
    const refusalWith = (knownHosts: string): Promise<string> => {
      writeFileSync(`${home}/.ssh/known_hosts`, knownHosts);
      const env = { HOME: home, USERPROFILE: home };
      const options = { env, prompts: null, dialOptions: { connectMs: PATIENCE_MS } };
      return startCommand({ user: 'ann', host: HOST, port }, 'true', options).then(
        () => '',
        String,
      );
    };
    mkdirSync(`${home}/.ssh`);
    try {
      assert.doesNotMatch(await refusalWith(lineOf(1)), /known here|has changed|revoked/);
      assert.match(await refusalWith(''), /is not known here/);
      assert.match(await refusalWith(lineOf(2)), /has changed/);
      assert.match(await refusalWith(`@revoked ${lineOf(1)}`), /is revoked/);
    } finally {
      server.close();
      removeFolder(home);
    }
  });
});
