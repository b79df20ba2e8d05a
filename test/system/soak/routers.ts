/**
 * `npm run soak -- routers`: for each pair of routers, two devices pair by words and exchange saves.
 * Then something goes wrong, and the saves must still arrive. The system tier runs the quick rows,
 * and the soak the slow ones.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { startPrivateDht } from '../support/privateDht.js';
import { peerOf, TwoHomes, until, type HomesOptions } from '../support/twoHomes.js';

export interface RouterRow extends HomesOptions {
  /** The way by which the devices must end up connected. In one home, the local network may be first. */
  readonly way: 'dht' | 'relay';
  /** Runs once they are. Afterwards, saves must arrive within a minute. */
  readonly trouble?: (homes: TwoHomes) => Promise<void> | void;
}

/** Longer than any time-out of a connection, so that one which needs the server has ended. */
const SETTLE_MS = 25_000;

async function stopServer(homes: TwoHomes): Promise<void> {
  await homes.server!.stop();
  // The desk is the only voter, so the laptop's claim has to travel over the same connection.
  await homes.lap.json(['claim', 'notes.md']);
}

export const QUICK_ROWS = {
  'two usual routers, also after the relay and the DHT have stopped': {
    routers: ['usual', 'usual'],
    way: 'dht',
    trouble: stopServer,
  },
  'UDP blocked': { routers: ['noUdp', 'usual'], way: 'relay' },
  'random ports on both, and NAT-PMP on one': {
    routers: ['random', 'random'],
    mapping: 'natpmp',
    way: 'dht',
    trouble: stopServer,
  },
} as const satisfies Record<string, RouterRow>;

export const SLOW_ROWS: Readonly<Record<string, RouterRow>> = {
  'one home, also after it has gone offline': {
    routers: ['usual', 'usual'],
    isOneHome: true,
    way: 'dht',
    trouble: ({ lab }) => lab.setOnline('a', false),
  },
  'a public host and a usual router': { routers: ['open', 'usual'], way: 'dht' },
  'a public host and random ports': { routers: ['random', 'open'], way: 'dht' },
  'a usual router and random ports': { routers: ['usual', 'random'], way: 'dht' },
  'random ports and a usual router': { routers: ['random', 'usual'], way: 'dht' },
  'random ports on both': { routers: ['random', 'random'], way: 'relay' },
  'random ports on both, and UPnP on one': {
    routers: ['random', 'random'],
    mapping: 'upnp',
    way: 'dht',
  },
  'UDP blocked on both': { routers: ['noUdp', 'noUdp'], way: 'relay' },
  'long after the relay and the DHT have stopped': {
    routers: ['usual', 'usual'],
    way: 'dht',
    trouble: (homes) => stopServer(homes).then(() => sleep(SETTLE_MS)),
  },
  'a router changes its address': {
    routers: ['usual', 'usual'],
    way: 'dht',
    trouble: ({ lab }) => lab.changeAddress('a'),
  },
  'both routers change their addresses': {
    routers: ['usual', 'usual'],
    way: 'dht',
    trouble: ({ lab }) => (['a', 'b'] as const).forEach((home) => lab.changeAddress(home)),
  },
  'a router that blocks UDP changes its address': {
    routers: ['noUdp', 'usual'],
    way: 'relay',
    trouble: ({ lab }) => lab.changeAddress('a'),
  },
  'a home is offline for a while': {
    routers: ['usual', 'usual'],
    way: 'dht',
    async trouble({ lab, desk }) {
      lab.setOnline('a', false);
      await until('the reason', () => /offline, or its network/.test(peerOf(desk)?.error ?? ''));
      await sleep(SETTLE_MS);
      lab.setOnline('a', true);
    },
  },
  'the DHT restarts, and then a device': {
    routers: ['usual', 'usual'],
    way: 'dht',
    async trouble(homes) {
      await homes.server!.stop();
      homes.server = await startPrivateDht(homes.folder, homes.lab.internet);
      await homes.restartLap();
    },
  },
};

/** Returns the figures of the row. */
export async function runRouterRow({ way, trouble, ...options }: RouterRow): Promise<string> {
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
  const ways = options.isOneHome === true ? ['lan', way] : [way];
  let text = '';
  await TwoHomes.use(options, async (homes) => {
    await homes.start();
    const startMs = performance.now();
    const firstMs = await homes.saveOnBothSides();
    await homes.untilConnected(...ways);
    text = `first saves ${seconds(firstMs)}, by ${peerOf(homes.desk)?.way} after ${seconds(performance.now() - startMs)}`;
    await trouble?.(homes);
    text += `, next saves ${seconds(await homes.saveOnBothSides())}`;
    await homes.untilConnected(...ways);
    for (const { child } of homes.processes) assert.equal(child.exitCode, null);
  });
  return text;
}

/** Runs the row with this number, from 1. */
