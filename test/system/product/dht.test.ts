import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { discard, scratch, type Device } from '../../support/device.js';
import {
  deviceAt,
  startPrivateDht,
  startServer,
  type RunningServer,
} from '../support/privateDht.js';

describe('a private DHT', () => {
  let folder: string;
  let dht: RunningServer;
  const device = (name: string): Device =>
    deviceAt(folder, name, null, { WN_DHT: dht.ready['dht']! });

  before(async () => {
    folder = scratch();
    dht = await startPrivateDht(folder, null);
  });

  after(async () => {
    await dht.stop();
    discard(folder);
  });

  it('leads to an anchor by an address without a host, for joining and for claims', async () => {
    const [ann, ben, box] = [device('ann'), device('ben'), device('box')];
    ann.write('a.md', 'one\n');
    await ann.json(['init']);
    await ann.json(['commit', '-m', 'start']);
    box.write('anchor/anchor.json', '{}');
    const line = ['anchor', '--root', 'anchor', '--listen', '127.0.0.1:0', '--dht'];
    const anchor = await startServer(box, line);
    try {
      const { result } = await ann.json(['anchors', 'add', anchor.ready['dht']!]);
      const address = String(result!['address']);
      assert.match(address, /^wn:\/\/z\w{47}\/\w+$/);
      const ticket = join(folder, 'ticket');
      await ann.json(['invite', '--act', 'write,strong', '--via', address, '--out', ticket]);
      await ann.json(['sync']);
      await ben.json(['join', ticket, 'notes']);
      const copy = ben.in(join(ben.root, 'notes'));
      assert.equal(readFileSync(join(copy.root, 'a.md'), 'utf8'), 'one\n');
      await copy.json(['claim', 'a.md']);
      assert.match((await ann.run(['claim', 'a.md'])).stderr, /claimed/);

      const withoutYes = await ann.with({ WN_DHT: '' }).run(['sync']);
      assert.match(withoutYes.stdout + withoutYes.stderr, /may not use the DHT/);
    } finally {
      await anchor.stop();
    }
    assert.match((await ann.run(['sync'])).stderr, /no answer through the DHT at 127\.0\.0\.1/);
  });

  it('is refused without a yes, with a bad WN_DHT, and on a port that is taken', async () => {
    const box = device('other');
    const line = ['anchor', '--root', 'anchor', '--listen', '127.0.0.1:0', '--dht'];
    assert.match(await box.with({ WN_DHT: '' }).refuses(line, 2, 'usage'), /needs your yes/);
    assert.match(await box.with({ WN_DHT: '[::1]:1' }).refuses(line, 2, 'usage'), /IPv4/);
    const taken = createSocket('udp4').bind(0, '127.0.0.1');
    await once(taken, 'listening');
    const relay = ['relay', '--dht', '--listen', `127.0.0.1:${taken.address().port}`];
    const refusal = await box.refuses(relay, 2, 'usage').finally(() => taken.close());
    assert.match(refusal, /EADDRINUSE/);
  });
});
