import assert from 'node:assert/strict';
import type { WayName } from '../../src/app/live/followSessions.js';
import type { Way, WayHost } from '../../src/app/up/ways/way.js';
import { Ways } from '../../src/app/up/ways/ways.js';
import { WnError } from '../../src/core/errors.js';
import { sleep } from '../../src/core/retry.js';
import { dialError, silentDhtError } from '../../src/node/dht/dhtErrors.js';
import { RequestLimit } from '../../src/node/dht/requestLimit.js';
import type { Connection } from '../../src/node/net/connection.js';
import { SimClock } from '../sim/clock.js';

const DEVICE = 'ab'.repeat(32);
const failure = (reason: string): WnError =>
  new WnError('unreachable', `failed with ${reason}`, { details: { reason } });

/** Lets time pass until `work` has ended. */
async function finish<T>(clock: SimClock, work: Promise<T>): Promise<T> {
  let hasEnded = false;
  void Promise.allSettled([work]).then(() => (hasEnded = true));
  await clock.runUntil(() => hasEnded);
  return work;
}

/** The duration of a dial, and its error if it fails. The last one repeats. */
type Dials = readonly (readonly [ms: number, error?: WnError])[];

/** Ways that don't notice when a dial is given up, as a login that is under way doesn't. */
function waysOf(dialsByWay: Partial<Record<WayName, Dials>>) {
  const clock = new SimClock();
  const events: string[] = [];
  const ways = Object.entries(dialsByWay).map(([name, dials]): Way => {
    let count = 0;
    return {
      name: name as WayName,
      delayMs: name === 'dht' ? 300 : 0,
      async dial() {
        const [ms, error] = dials[Math.min(count++, dials.length - 1)]!;
        events.push(`${name} dials at ${Math.round(clock.monotonicMs())}`);
        await sleep(clock, ms);
        if (error !== undefined) throw error;
        let onGone = (): void => undefined;
        const gone = new Promise<void>((resolve) => (onGone = resolve));
        const close = async (): Promise<void> => (events.push(`${name} closes`), onGone());
        return { channel: { close }, gone: () => gone } as unknown as Connection;
      },
      close: async () => undefined,
    };
  });
  const { signal } = new AbortController();
  const context = { clock, env: {}, rng: { bytes: () => Uint8Array.of(0) } };
  const host = { context, live: { signal, fail: assert.ifError } } as unknown as WayHost;
  const ordered = new Ways(host, ways, { ways: [], close: async () => undefined });
  return { clock, events, dial: () => finish(clock, ordered.dial(DEVICE, signal)) };
}

describe('the ways to a device', () => {
  it('leave later ways alone if an earlier one is quick', async () => {
    const { clock, events, dial } = waysOf({ lan: [[50]], dht: [[50]], relay: [[50]] });
    assert.equal((await dial()).way, 'lan');
    await clock.advance(60_000);
    assert.deepEqual(events, ['lan dials at 0']);
  });

  it('begin a way at once when those before it have failed', async () => {
    const no = failure('no_connection');
    const { events, dial } = waysOf({ lan: [[10, no]], dht: [[10, no]], relay: [[10]] });
    assert.equal((await dial()).way, 'relay');
    assert.deepEqual(events, ['lan dials at 0', 'dht dials at 10', 'relay dials at 20']);
  });

  it('close connections that come too late', async () => {
    const { clock, events, dial } = waysOf({ lan: [[4_000]], dht: [[2_000]], relay: [[1_000]] });
    assert.equal((await dial()).way, 'dht');
    await clock.advance(60_000);
    assert.deepEqual(events.slice(3), ['relay closes', 'lan closes']);
  });

  it('let a slow punch go on while the relay carries the traffic', async () => {
    const { clock, dial } = waysOf({ dht: [[15_000]], relay: [[10]] });
    const { way, better } = await dial();
    assert.deepEqual([way, (await finish(clock, better!))?.way], ['relay', 'dht']);
    assert.equal(Math.round(clock.monotonicMs()), 15_000);
  });

  it('try the relay again while a punch hangs', async () => {
    const { clock, dial } = waysOf({
      dht: [[40_000]],
      relay: [[10, failure('unavailable')], [10]],
    });
    assert.equal((await dial()).way, 'relay');
    assert.ok(clock.monotonicMs() < 7_000);
  });

  it('try the direct ways again, until the relay’s connection ends', async () => {
    const no = [10, failure('no_path')] as const;
    const lucky = waysOf({ dht: [no, no, no, [10]], relay: [[10]] });
    assert.equal((await finish(lucky.clock, (await lucky.dial()).better!))?.way, 'dht');

    const { clock, events, dial } = waysOf({ dht: [no], relay: [[10]] });
    const { connection, better } = await dial();
    await clock.advance(3_600_000);
    assert.ok(events.length < 35, `${events.length} dials in an hour`);
    await connection.channel.close();
    assert.equal(await finish(clock, better!), null);
  });

  const nobody: Dials = [[1, failure('no_connection')]];
  const absent: Dials = [[1, failure('unavailable')]];
  const noUdp: Dials = [[1, silentDhtError('the DHT')]];
  const random: Dials = [[1, dialError('the DHT', 'HOLEPUNCH_DOUBLE_RANDOMIZED_NATS')]];
  const reasons: readonly (readonly [Partial<Record<WayName, Dials>>, RegExp])[] = [
    [{ lan: nobody }, /^not found in the local network; .* wn config discovery.internet true$/],
    [{ lan: nobody, dht: noUdp, relay: nobody }, /offline, or its network blocks UDP/],
    [{ lan: nobody, dht: noUdp, relay: absent }, /^no answer$/],
    [{ lan: nobody, dht: random, relay: absent }, /it is online, but both routers/],
    [{ lan: nobody, dht: random }, /it is online, .* wn config discovery.relay/],
    [{ lan: nobody, relay: nobody }, /^the relay can’t be used/],
    [{ address: [[1, failure('host_key')]], lan: nobody }, /host_key/],
  ];
  for (const [dials, message] of reasons) {
    it(`give the reason ${message.source}`, () =>
      assert.rejects(waysOf(dials).dial(), { message }));
  }
});

describe('the limit on first messages in the DHT', () => {
  it('leaves room for other hosts, and begins again after ten seconds', async () => {
    const clock = new SimClock();
    const limit = new RequestLimit(clock, { all: 3, perHost: 2 });
    const admitted = [...'aaabc'].map((host) => limit.admit(host));
    assert.deepEqual(admitted, [true, true, false, true, false]);
    await clock.advance(10_000);
    assert.equal(limit.admit('a'), true);
  });
});
