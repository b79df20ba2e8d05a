/** Connections through an HTTP proxy from the environment, and the errors when it refuses. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { httpProxy, type HttpProxy } from '../../support/httpproxy.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { freePort } from '../support/freePort.js';
import { daemon, portOf, serveThrough, startRelay, type Daemon } from './relayed.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

const PASSWORD = 'p@ss:word/geheim';
const LOGIN = `user:${PASSWORD}`;

describe('an HTTP proxy', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let relay: Daemon;
  let relayed: Daemon;
  let listening: Daemon;
  let desk: Device;
  let proxy: HttpProxy;
  let proxyUrl: string;
  /** A port that can be reached only through the proxy. */
  let behind: number | undefined;

  before(async () => {
    folder = scratch();
    relay = await startRelay(join(folder, 'home-relay'));
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    fs.mkdirSync(desk.root);
    desk.write('a.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit']);
    relayed = await serveThrough(desk, relay.address);
    const line = ['-C', desk.root, 'serve', '--listen', '127.0.0.1:0'];
    listening = await daemon(line, desk.home);
    proxy = await httpProxy({ login: LOGIN, leadsTo: () => behind });
    proxyUrl = `http://user:${encodeURIComponent(PASSWORD)}@127.0.0.1:${proxy.port}`;
  });
  after(() => {
    for (const { child } of [relayed, listening, relay]) child.kill('SIGKILL');
    proxy.close();
    discard(folder);
  });

  let copies = 0;
  /** Clones a copy, and returns the targets that the proxy was asked for. */
  async function clone(address: string, env: Record<string, string>): Promise<readonly string[]> {
    const before = proxy.asked.length;
    const copy = join(folder, `copy-${++copies}`);
    await desk.with(env).in(folder).json(['clone', address, copy]);
    assert.equal(fs.readFileSync(join(copy, 'a.md'), 'utf8'), 'one\n');
    return [...new Set(proxy.asked.slice(before))];
  }
  const refusal = (env: Record<string, string>): Promise<string> =>
    desk
      .with(env)
      .in(folder)
      .refuses(['clone', relayed.address, join(folder, 'no')], 15, 'unreachable');

  for (const [what, name, address] of [
    ['a plain line to a relay', 'http_proxy', () => relayed.address],
    ['a WebSocket', 'HTTP_PROXY', () => relayed.address.replace('wn+relay:', 'wn+relay+ws:')],
  ] as const) {
    it(`is used for ${what}, by ${name}, with name and password`, async () => {
      const asked = await clone(address(), { [name]: proxyUrl });
      assert.deepEqual(asked, [`127.0.0.1:${portOf(address())}`]);
    });
  }

  for (const name of ['https_proxy', 'ALL_PROXY']) {
    it(`is used for a device that can't be reached directly, by ${name}`, async () => {
      const port = await freePort();
      behind = portOf(listening.address);
      const address = listening.address.replace(`:${behind}/`, `:${port}/`);
      const asked = await clone(address, { [name]: proxyUrl }).finally(() => (behind = undefined));
      assert.deepEqual(asked, [`127.0.0.1:${port}`]);
    });
  }

  it("isn't asked for a device that can be reached directly, whatever it is", async () => {
    assert.deepEqual(await clone(listening.address, { HTTPS_PROXY: proxyUrl }), []);
    await clone(listening.address, { ALL_PROXY: 'socks5://proxy.example:1080' });
  });

  it('that refuses a device is told beside the direct way', async () => {
    const forbidding = await httpProxy({ status: 403 });
    const address = listening.address.replace(/:\d+\//, `:${await freePort()}/`);
    const text = await desk
      .with({ HTTPS_PROXY: `http://127.0.0.1:${forbidding.port}` })
      .in(folder)
      .refuses(['clone', address, join(folder, 'no')], 15, 'unreachable');
    forbidding.close();
    assert.match(text, /ECONNREFUSED; .* through the proxy 127\.0\.0\.1:\d+: it answers 403/);
  });

  it('may be named without a scheme', async () => {
    const open = await httpProxy();
    try {
      await clone(relayed.address, { HTTP_PROXY: `127.0.0.1:${open.port}` });
      assert.equal(open.asked.length, 1);
    } finally {
      open.close();
    }
  });

  it('is left out for what NO_PROXY names', async () => {
    const asked = await clone(relayed.address, { HTTP_PROXY: proxyUrl, no_proxy: '127.0.0.1' });
    assert.deepEqual(asked, []);
  });

  it('is told of by its host, and never by its password, when it refuses or is not there', async () => {
    const wrong = `http://user:falsch@127.0.0.1:${proxy.port}`;
    const text = await refusal({ HTTP_PROXY: wrong });
    assert.match(
      text,
      new RegExp(`through the proxy 127\\.0\\.0\\.1:${proxy.port}: it answers 407`),
    );
    assert.match(text, /NO_PROXY=127\.0\.0\.1/);
    assert.doesNotMatch(text, /falsch|user/);
    const forbidding = await httpProxy({ status: 403 });
    const forbidden = await refusal({ HTTP_PROXY: `http://127.0.0.1:${forbidding.port}` });
    forbidding.close();
    assert.match(forbidden, /it answers 403 Forbidden/);
    const dead = proxyUrl.replace(/\d+$/, String(await freePort()));
    const gone = await refusal({ HTTP_PROXY: dead });
    assert.match(gone, /through the proxy 127\.0\.0\.1:\d+: ECONNREFUSED/);
    assert.ok(!gone.includes(PASSWORD) && !gone.includes(encodeURIComponent(PASSWORD)), gone);
  });

  it('of another kind, or with an address that cannot be read, is refused', async () => {
    const text = await refusal({ ALL_PROXY: 'socks5://user:falsch@proxy.example:1080' });
    assert.match(text, /support this kind of proxy: socks5 at proxy\.example:1080/);
    const unreadable = await refusal({ HTTP_PROXY: 'http://user:fal sch@[proxy' });
    assert.match(unreadable, /a proxy with an invalid address/);
    assert.doesNotMatch(text + unreadable, /fal ?sch/);
  });
});
