import assert from 'node:assert/strict';
import { skip } from '../../support/skip.js';
import { QUICK_ROWS, runRouterRow } from '../soak/routers.js';
import { whyNoLab } from '../support/lab.js';
import { peerOf, TwoHomes, until } from '../support/twoHomes.js';

/** The home's network, multicast and loopback. tcpdump appends the port to an address. */
const STAYS_AT_HOME = /^(192\.168\.1\.|224\.0\.0\.|127\.|ff02:|::1\b)/;
const DNS = /\.53$/;

/** Pairs in one home, and has each device look for the other in vain. */
async function runWithoutYes(): Promise<void> {
  const options = { routers: ['usual', 'usual'], isOneHome: true, isWithoutYes: true } as const;
  await TwoHomes.use(options, async (homes) => {
    const { lab } = homes;
    const captures = await Promise.all([lab.a, lab.a2].map((host) => lab.capture(host)));
    await homes.start();
    await homes.saveOnBothSides();
    await homes.untilConnected('lan');
    await homes.processes[1]!.stop();
    await until('the reason', () =>
      /not found in the local network/.test(peerOf(homes.desk)?.error ?? ''),
    );
    const destinations = (await Promise.all(captures.map((stop) => stop()))).flat();
    assert.ok(destinations.includes('224.0.0.251.5353'), 'the capture has seen the search');
    const toRouter = (to: string): boolean => to.startsWith('192.168.1.1.');
    const unwanted = destinations.filter(
      (to) => !STAYS_AT_HOME.test(to) || DNS.test(to) || toRouter(to),
    );
    assert.deepEqual(unwanted, []);
  });
}

describe('two devices behind routers', function () {
  const runs: Record<string, () => Promise<unknown>> = {
    'send no packet beyond their home without the user’s yes': runWithoutYes,
  };
  for (const [name, row] of Object.entries(QUICK_ROWS)) {
    runs[`pair and sync with ${name}`] = () => runRouterRow(row);
  }
  const started = new Map<string, Promise<unknown>>();

  // The labs mostly wait, so they all run at once.
  before(function () {
    const why = whyNoLab('tcpdump', 'miniupnpd');
    if (why !== null) skip(this, why);
    for (const [name, run] of Object.entries(runs)) started.set(name, run());
    for (const run of started.values()) run.catch(() => undefined);
  });

  after(() => Promise.allSettled(started.values()));

  for (const name of Object.keys(runs)) it(name, () => started.get(name));
});
