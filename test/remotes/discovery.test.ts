import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { showRelayLocation } from '../../src/app/remotes/connect/address.js';
import {
  allowedDht,
  askAboutInternet,
  knownRelays,
} from '../../src/app/remotes/connect/discovery.js';
import type { Context } from '../../src/app/workspace/context.js';
import { writeDeviceSetting } from '../../src/node/deviceSettings.js';
import { DhtAccess } from '../../src/node/dht/access.js';
import type { Config } from '../../src/repo/config/configFiles.js';
import { discard, scratch } from '../support/device.js';

// These contexts have no network, so a yes leads to no packet.
describe('the user’s yes to the public DHT', () => {
  let home: string;
  let questions: number;
  beforeEach(() => ([home, questions] = [scratch(), 0]));
  afterEach(() => discard(home));

  /** A null `answer` means that there is no terminal. */
  const contextOf = (answer: boolean | null, env = {}): Context =>
    ({
      cwd: home,
      shared: {},
      env: { WN_HOME: home, ...env },
      interactive: answer !== null,
      stderr: { write: async () => undefined },
      prompter: { confirm: async () => (questions++, answer) },
    }) as unknown as Context;

  for (const answer of [true, false]) {
    it(`is asked once if the answer is ${answer ? 'yes' : 'no'}`, async () => {
      await askAboutInternet(contextOf(answer));
      await askAboutInternet(contextOf(!answer));
      assert.equal(questions, 1);
      assert.equal(allowedDht(contextOf(null))?.name, answer ? 'the public DHT' : undefined);
    });
  }

  it('is no without a terminal, until somebody can be asked', async () => {
    await askAboutInternet(contextOf(null));
    assert.equal(allowedDht(contextOf(null)), null);
    await askAboutInternet(contextOf(false));
    assert.equal(questions, 1);
  });

  it('is not in a damaged file, nor in any other value than true', () => {
    for (const text of ['', 'null', 'true', '[true]', '{"discovery.internet": "no"}']) {
      writeFileSync(join(home, 'settings.json'), text);
      assert.equal(allowedDht(contextOf(null)), null, text);
    }
    writeFileSync(join(home, 'settings.json'), '{"discovery.internet": true,}');
    assert.throws(() => allowedDht(contextOf(null)), /settings\.json isn’t valid JSON/);
  });

  it('can’t be replaced by an object that only looks like it', () => {
    const forged = { name: 'the public DHT', id: '', mayMapPort: true } as unknown as DhtAccess;
    assert.throws(() => DhtAccess.privateNodeOf(forged), TypeError);
  });

  it('is not needed for WN_DHT, which replaces the public DHT even after a yes', async () => {
    const context = contextOf(true, { WN_DHT: 'nas.example:5100' });
    await askAboutInternet(context);
    assert.equal(questions, 0);
    for (const stored of [null, true, false]) {
      await writeDeviceSetting(context.env, 'discovery.internet', stored);
      const access = allowedDht(context)!;
      assert.deepEqual(DhtAccess.privateNodeOf(access), { host: 'nas.example', port: 5100 });
      assert.equal(access.mayMapPort, stored !== false);
    }
  });

  it('never stands in for a WN_DHT that is no address', async () => {
    await writeDeviceSetting({ WN_HOME: home }, 'discovery.internet', true);
    for (const WN_DHT of ['nas', 'nas:0', 'nas:70000', '[::1]:5100', '1.2.3.4@nas:5100', ' ']) {
      assert.throws(() => allowedDht(contextOf(null, { WN_DHT })), { code: 'usage' }, WN_DHT);
    }
  });

  it('is not needed for relays that the user has named, each of which counts once', async () => {
    const context = contextOf(null, { WN_DHT: 'nas.example:5100' });
    await writeDeviceSetting(context.env, 'discovery.relay', 'wn+relays://nas.example:5100');
    const device = 'z6MkwbBtbGPVmaMqbsR93cYTo23KwBGqvKypTZZU5WC6wmet';
    const urls = [`wn+relay://other.example:1/${device}`, 'me@desk:notes', 'wn://broken'];
    const config = { remotes: urls.map((url) => ({ name: url, url })) } as unknown as Config;
    assert.deepEqual(knownRelays(context, config).map(showRelayLocation), [
      'wn+relays://nas.example:5100',
      'wn+relay://other.example:1',
    ]);
  });
});
