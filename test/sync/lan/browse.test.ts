/** Tests searches in the local network: their duration, and the announcements used. */
import assert from 'node:assert/strict';
import {
  LAN_EXTRA_PEERS_COUNTED_MAX,
  LAN_SEARCH_MS_MAX,
  LAN_QUIET_MS,
  LAN_ANNOUNCEMENTS_PER_SEARCH_MAX,
  LAN_PEERS_MAX,
} from '../../../src/core/limits.js';
import type { LocalNetwork, ReceivedAnnouncement } from '../../../src/core/lanPorts.js';
import { createAnnouncement, deriveLanKey } from '../../../src/sync/lan/announcement.js';
import {
  LanSearchCollector,
  searchLan,
  type LanSearchResult,
  type LanSearchOptions,
} from '../../../src/sync/lan/browse.js';
import { SimClock } from '../../sim/clock.js';
import { SimLan } from '../../sim/lan.js';
import { SimRng } from '../../sim/random.js';
import { signerNamed } from '../workspace.js';

const rng = new SimRng(1);
const KEY = deriveLanKey(Buffer.from('genesis'));
const devices = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => signerNamed(`device ${i}`).publicKey);

function sighting(
  device: string,
  port = 4_000,
  host = '192.0.2.9',
  key = KEY,
): ReceivedAnnouncement {
  return { ...createAnnouncement(key, device, port, rng), host };
}

describe('a look around', () => {
  const [own, desk, lap] = devices(3) as [string, string, string];
  let clock: SimClock;
  let lan: SimLan;
  beforeEach(() => {
    clock = new SimClock();
    lan = new SimLan(clock);
  });

  const at = (host: string): LocalNetwork => lan.at(host);
  const announce = (device: string, host: string): Promise<() => Promise<void>> =>
    at(host).announce(() => createAnnouncement(KEY, device, 4_000, rng));

  /** Runs a search. Returns its result and duration. */
  async function look(
    looking: Partial<LanSearchOptions> = {},
    signal?: AbortSignal,
  ): Promise<LanSearchResult & { readonly ms: number }> {
    const all = { key: KEY, members: [desk, lap], wanted: null, waitsFullTime: false, ...looking };
    const startMs = clock.monotonicMs();
    let around: LanSearchResult | null = null;
    void searchLan(at('192.0.2.1'), clock, all, signal).then((found) => (around = found));
    await clock.runUntil(() => around !== null);
    return { ...(around as unknown as LanSearchResult), ms: clock.monotonicMs() - startMs };
  }

  it('ends at once when every member was seen', async () => {
    await announce(desk, '192.0.2.2');
    await announce(lap, '192.0.2.3');
    const { neighbours, ms } = await look();
    assert.deepEqual(neighbours, [
      { device: desk, endpoints: [{ host: '192.0.2.2', port: 4_000 }] },
      { device: lap, endpoints: [{ host: '192.0.2.3', port: 4_000 }] },
    ]);
    assert.ok(ms < 100, `${ms} ms`);
  });

  it('waits for those who are late as long as it is not quiet, and 5 s for the first', async () => {
    await announce(desk, '192.0.2.2');
    const one = await look();
    assert.ok(one.ms >= LAN_QUIET_MS && one.ms < LAN_QUIET_MS + 100, `${one.ms} ms`);
    clock.after(LAN_QUIET_MS - 10, () => void announce(lap, '192.0.2.3'));
    assert.equal((await look()).neighbours.length, 2);
    lan = new SimLan(clock);
    const none = await look();
    assert.deepEqual([none.neighbours, none.ms], [[], LAN_SEARCH_MS_MAX]);
  });

  it('ends after 5 s however many come', async () => {
    let coming = true;
    const more = (): void => {
      lan.say(sighting(desk));
      if (coming) clock.after(LAN_QUIET_MS / 2, more);
    };
    clock.after(1, more);
    assert.equal((await look()).ms, LAN_SEARCH_MS_MAX);
    coming = false;
  });

  it('for one member ends with it, and takes no other; a patient one goes on', async () => {
    await announce(lap, '192.0.2.3');
    await announce(desk, '192.0.2.2');
    const found = await look({ wanted: desk });
    assert.deepEqual(
      found.neighbours.map(({ device }) => device),
      [desk],
    );
    assert.ok(found.ms < 100);
    const patient = await look({ wanted: desk, waitsFullTime: true });
    assert.ok(patient.ms >= LAN_QUIET_MS);
  });

  it('ends when the command is told to stop, and by the failure to look', async () => {
    const stop = new AbortController();
    clock.after(50, () => stop.abort());
    assert.equal((await look({}, stop.signal)).ms, 50);
    const broken: LocalNetwork = {
      announce: () => Promise.reject(new Error('none')),
      browse: () => Promise.reject(new Error('none')),
    };
    const looking = { key: KEY, members: [], wanted: null, waitsFullTime: false };
    await assert.rejects(searchLan(broken, clock, looking), /none/);
    await clock.runUntilIdle();
    assert.equal(clock.monotonicMs(), 50, 'no timer is left');
  });

  it('keeps nothing of strangers, and counts members that are not known', () => {
    const seen = new LanSearchCollector({
      key: KEY,
      members: [desk],
      wanted: null,
      waitsFullTime: false,
    });
    const other = deriveLanKey(Buffer.from('another'));
    assert.equal(seen.handleSighting(sighting(desk, 4_000, '192.0.2.9', other)), false);
    assert.equal(seen.handleSighting(sighting(own)), false);
    const { neighbours, unknown, left, flooded } = seen.result;
    assert.deepEqual([neighbours, unknown, left, flooded], [[], 1, 0, false]);
  });
});

describe('bounds of a look', () => {
  const many = devices(100);
  const looking = { key: KEY, members: many, wanted: null, waitsFullTime: false };

  it('of a hundred peers 32 are used, and the rest is told', () => {
    const look = new LanSearchCollector(looking);
    for (const device of many) look.handleSighting(sighting(device));
    const { neighbours, used, left } = look.result;
    assert.deepEqual(
      [neighbours.length, used, left],
      [LAN_PEERS_MAX, LAN_PEERS_MAX, 100 - LAN_PEERS_MAX],
    );
  });

  it('exactly 32 are all used, and one more is told', () => {
    const look = new LanSearchCollector(looking);
    for (const device of many.slice(0, LAN_PEERS_MAX)) look.handleSighting(sighting(device));
    assert.equal(look.result.left, 0);
    look.handleSighting(sighting(many[LAN_PEERS_MAX] ?? ''));
    assert.equal(look.result.left, 1);
  });

  it('one member that announces itself a hundred times is one, at 32 addresses', () => {
    const look = new LanSearchCollector(looking);
    for (let port = 1; port <= 100; port++) look.handleSighting(sighting(many[0] ?? '', port));
    const { neighbours, used, left } = look.result;
    assert.deepEqual([neighbours.length, used, left], [1, LAN_PEERS_MAX, 68]);
    assert.equal(neighbours[0]?.endpoints.length, LAN_PEERS_MAX);
  });

  it('what is repeated counts once, and costs nothing', () => {
    const look = new LanSearchCollector(looking);
    const told = sighting(many[0] ?? '');
    for (let i = 0; i < 2 * LAN_ANNOUNCEMENTS_PER_SEARCH_MAX; i++) look.handleSighting(told);
    assert.deepEqual([look.result.used, look.result.flooded], [1, false]);
  });

  it('of a flood only so many are examined, and that is told', () => {
    const look = new LanSearchCollector(looking);
    const flood = { instance: 'f'.repeat(32), tag: 'f'.repeat(32), host: '192.0.2.7' };
    for (let i = 1; i < LAN_ANNOUNCEMENTS_PER_SEARCH_MAX; i++)
      look.handleSighting({ ...flood, port: (i % 65_535) + 1 });
    assert.equal(look.result.flooded, false);
    look.handleSighting({ ...flood, port: 1 });
    assert.equal(look.result.flooded, true);
    assert.equal(look.handleSighting(sighting(many[0] ?? '')), false);
  });

  it('what is beyond is counted only so far', () => {
    const one = [many[0] ?? ''];
    const look = new LanSearchCollector({ ...looking, members: one });
    for (let port = 1; port <= LAN_PEERS_MAX + LAN_EXTRA_PEERS_COUNTED_MAX + 5; port++) {
      look.handleSighting(sighting(one[0] ?? '', port));
    }
    assert.equal(look.result.left, LAN_EXTRA_PEERS_COUNTED_MAX);
    const none = new LanSearchCollector({ ...looking, members: [] });
    for (let port = 1; port <= LAN_EXTRA_PEERS_COUNTED_MAX + 5; port++) {
      none.handleSighting(sighting(one[0] ?? '', port));
    }
    assert.equal(none.result.unknown, LAN_EXTRA_PEERS_COUNTED_MAX);
  });
});
