/** 20 processes of `wn up` in one local network, each on a host of its own, without an anchor. */
import { randomBytes } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, textOf } from '../../test/support/anchor.js';
import { Device } from '../../test/support/device.js';
import { InProcessDevice } from '../../test/support/inProcessDevice.js';
import { Network } from '../../test/system/support/namespaces.js';
import { startServer, type RunningServer } from '../../test/system/support/privateDht.js';
import { median, row, type Row } from '../measure.js';
import { amount } from './figures.js';

const DEVICES = 20;
const NOTES = { 'one line': 60, '10 KB': 10_000, '200 KB': 200_000 };
const SAVES = 5;
const PAUSE_MS = 1_500;
/** Offers that may wait leave within this time. */
const AFTER_SAVES_MS = 6_000;
const QUIET_BYTES_PER_SECOND = 500;

interface Spread {
  /** What the network has carried, divided by the numbers of saves and of receivers. */
  readonly bytes: number;
  /** The median. */
  readonly ms: number;
}

export async function measureLan(folder: string): Promise<Row[]> {
  const pair = await spreadNotes(join(folder, 'pair'), 2);
  const all = await spreadNotes(join(folder, 'all'), DEVICES);
  return Object.keys(NOTES).map((note, at) =>
    row(
      `20: bytes for each receiver of a save of ${note}`,
      `${amount(all[at]!.bytes / 1_000, 'KB')}; at all after ${amount(all[at]!.ms, 'ms')}`,
      `between two devices: ${amount(pair[at]!.bytes / 1_000, 'KB')}`,
      all[at]!.bytes / pair[at]!.bytes,
    ),
  );
}

/** Returns a result for each size of note. */
async function spreadNotes(folder: string, count: number): Promise<Spread[]> {
  const network = new Network();
  try {
    const hosts = Array.from({ length: count }, (_, at) => network.node(`h${at}`));
    network.bridge(hosts);
    const devices = await joinAll(folder, count);
    const servers: RunningServer[] = [];
    for (const [at, { root, name }] of devices.entries()) {
      const env = { HOME: folder, WN_SERVICE: 'none' };
      const device = new Device(root, name, folder, env, hosts[at]!.launcher);
      servers.push(await startServer(device, ['up', '--foreground']));
    }
    const carried = (): number =>
      servers.reduce((sum, { child }) => sum + bytesSent(child.pid!), 0);
    await save(devices, 0, 'Connected.\n');
    await eventually('a quiet network', async () => {
      const before = carried();
      await sleep(5_000);
      return carried() - before < 5 * count * QUIET_BYTES_PER_SECOND;
    });
    const spreads: Spread[] = [];
    for (const size of Object.values(NOTES)) {
      const before = carried();
      const times: number[] = [];
      while (times.length < SAVES) {
        times.push(await save(devices, (7 * times.length) % count, randomText(size)));
        await sleep(times.length < SAVES ? PAUSE_MS : AFTER_SAVES_MS);
      }
      spreads.push({ bytes: (carried() - before) / SAVES / (count - 1), ms: median(times) });
    }
    return spreads;
  } finally {
    network.close();
  }
}

async function joinAll(folder: string, count: number): Promise<readonly Device[]> {
  const devices = Array.from(
    { length: count },
    (_, at) => new InProcessDevice(join(folder, `d${at}`), `d${at}`, folder),
  );
  const [first, ticket] = [devices[0]!, join(folder, 'ticket')];
  first.write('start.md', 'The first note.\n');
  await first.json(['init', '--no-recovery-key']);
  await first.json(['commit']);
  await first.json(['invite', '--act', 'write', '--via', first.root, '--out', ticket]);
  for (const device of devices.slice(1)) {
    await device.in(folder).json(['join', ticket, device.root]);
    // Otherwise the device would write into the first one's folder, past the network.
    await device.json(['remote', 'remove', 'origin']);
  }
  return devices;
}

let saves = 0;

/** Saves a new note on one device. Returns the time until all have it. */
async function save(devices: readonly Device[], writer: number, text: string): Promise<number> {
  const [name, { root }] = [`note-${++saves}.md`, devices[writer]!];
  writeFileSync(`${root}.draft`, text);
  const startMs = performance.now();
  renameSync(`${root}.draft`, join(root, name));
  await eventually(`${name} on all devices`, () =>
    devices.every((device) => textOf(join(device.root, name)) === text),
  );
  return performance.now() - startMs;
}

/** Lines that no compression makes much smaller. */
function randomText(bytes: number): string {
  const letters = randomBytes(bytes).toString('base64').slice(0, bytes);
  return `${letters.match(/.{1,79}/g)!.join('\n')}\n`;
}

/** What the host of a process has sent on its cable, with all headers. */
function bytesSent(pid: number): number {
  const [, counts = ''] = /w\d+:(.*)/.exec(readFileSync(`/proc/${pid}/net/dev`, 'utf8')) ?? [];
  return Number(counts.trim().split(/\s+/)[8]);
}
