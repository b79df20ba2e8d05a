import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import HyperDht, { type Address, type KeyPair, type SecretStream } from 'hyperdht';
import { parseDevice, parseId } from '../../../src/core/model/ids.js';
import { findDirectAddress } from '../../../src/node/dht/announcement.js';
import type { DhtDevice } from '../../../src/node/dht/dht.js';
import { callingKeyPair, listeningKeyOf } from '../../../src/node/dht/keys.js';
import { showDhtAddress } from '../../../src/app/remotes/connect/address.js';
import { discard, scratch, type Device } from '../../support/device.js';
import { assertMemoryBelow } from '../../support/measured.js';
import { rounds } from '../../support/seed.js';
import {
  deviceAt,
  startPrivateDht,
  startServer,
  type RunningServer,
} from '../support/privateDht.js';
import { until } from '../support/twoHomes.js';

/** The library's request that begins a connection. */
const PEER_HANDSHAKE = 0;

describe('a device that listens in a DHT', () => {
  let folder: string;
  let servers: RunningServer[];
  let desk: Device;
  let target: DhtDevice & { readonly workspace: string };
  let stranger: HyperDht;
  let address: Address;

  const call = (keyPair: KeyPair): SecretStream =>
    stranger
      .connect(listeningKeyOf(target), { keyPair, relayAddresses: [address] })
      .on('error', () => undefined);
  const residentBytes = (): number =>
    1024 *
    Number(
      /VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${servers[1]!.child.pid}/status`, 'utf8'))![1],
    );

  before(async () => {
    folder = scratch();
    servers = [await startPrivateDht(folder, null)];
    const dht = servers[0]!.ready['dht']!;
    desk = deviceAt(folder, 'desk', null, { WN_DHT: dht });
    const { result } = await desk.json(['init', '--no-recovery-key']);
    const device = parseDevice(String((await desk.json(['id'])).result!['device']));
    target = { device, workspace: parseId(String(result!['workspace'])) };
    servers.push(await startServer(desk, ['up', '--foreground', '--listen', '127.0.0.1:0']));
    stranger = new HyperDht({
      bootstrap: [dht],
      host: '127.0.0.1',
      ephemeral: true,
      maxPingDelay: 1,
    });
    let found: Address | null = null;
    while (found === null) found = await findDirectAddress(stranger, listeningKeyOf(target));
    address = found;
  });

  after(async () => {
    await stranger.destroy({ force: true });
    await Promise.all(servers.map((server) => server.stop()));
    discard(folder);
  });

  it('has a key there that is neither its own nor that of another workspace', () => {
    const keys = [target.workspace, 'ab'.repeat(32), null].map((workspace) =>
      listeningKeyOf({ ...target, workspace }).toString('hex'),
    );
    assert.equal(new Set([...keys, target.device]).size, 4);
  });

  it('doesn’t answer somebody who knows only its key there and its address', async () => {
    const unknown = call(HyperDht.keyPair());
    let isAnswered = false;
    void unknown.opened.then((isOpen) => (isAnswered = isOpen));
    // The device answers in order, so two later calls show that the first has had its chance.
    for (let count = 0; count < 2; count++) {
      const member = call(callingKeyPair(target));
      member.resume();
      await once(member, 'data');
      member.destroy();
    }
    assert.equal(isAnswered, false);
    unknown.destroy();
  });

  it('keeps at most 64 silent callers who know the workspace', async () => {
    const streams = Array.from({ length: 70 }, () => call(callingKeyPair(target)));
    let closed = 0;
    for (const stream of streams) stream.once('close', () => (closed += 1)).resume();
    // Before the time for a login is over.
    await until('the oldest to be dropped', () => closed >= 6, 8_000);
    for (const stream of streams) stream.destroy();
  });

  it('keeps no state for a flood of first messages, and serves members afterwards', async () => {
    const before = residentBytes();
    const { io } = stranger as unknown as { io: FloodIo };
    const key = HyperDht.hash(listeningKeyOf(target));
    for (let batch = 0; batch < 100 * rounds(10); batch++) {
      for (let count = 0; count < 100; count++) {
        // No flags, the mode "from a client", and 1,000 bytes in place of Noise.
        const value = Buffer.concat([Buffer.from([0, 0, 0xfd, 0xe8, 3]), randomBytes(1_000)]);
        const request = io.createRequest(address, null, false, PEER_HANDSHAKE, key, value);
        request.send(true);
        request.destroy();
      }
      await stranger.ping(address).catch(() => undefined);
    }
    const grown = residentBytes() - before;
    // Without a limit, each message would keep over 2 KB.
    assertMemoryBelow(grown, 50e6, `grew by ${grown} bytes`);
    // The flood came from this host, whose share is used up for ten seconds.
    const clone = ['clone', showDhtAddress(target.device, target.workspace), '../copy'];
    let status: number | null = null;
    for (let tries = 0; tries < 5 && status !== 0; tries++) ({ status } = await desk.run(clone));
    assert.equal(status, 0);
  });
});

/** The library's own encoder, without its limit on requests in flight. */
interface FloodIo {
  createRequest(
    ...request: [Address, null, false, command: number, target: Buffer, value: Buffer]
  ): { send(force: boolean): void; destroy(): void };
}
