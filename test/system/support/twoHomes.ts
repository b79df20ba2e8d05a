/** Two devices in the lab that pair by words and run `wn up`, with a relay that is also their DHT. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { PeerState } from '../../../src/app/live/upState.js';
import { discard, scratch, type Device } from '../../support/device.js';
import { Lab, type LabHost, type RouterKind } from './lab.js';
import { deviceAt, startPrivateDht, startServer, type RunningServer } from './privateDht.js';

export interface HomesOptions {
  readonly routers: readonly [desk: RouterKind, lap: RouterKind];
  /** The protocol by which the desk's router opens ports. */
  readonly mapping?: 'upnp' | 'natpmp';
  /** Puts the laptop into the desk's home. */
  readonly isOneHome?: boolean;
  /** Gives the devices neither a DHT nor a relay. */
  readonly isWithoutYes?: boolean;
}

const PATIENCE_MS = 60_000;

export class TwoHomes {
  readonly folder = scratch();
  readonly lab: Lab;
  readonly lapHost: LabHost;
  desk!: Device;
  lap!: Device;
  server: RunningServer | null = null;
  /** The `wn up` of the desk, and that of the laptop. */
  processes: readonly RunningServer[] = [];
  private saves = 0;

  private constructor(private readonly options: HomesOptions) {
    this.lab = new Lab(...options.routers);
    this.lapHost = options.isOneHome === true ? this.lab.a2 : this.lab.b;
  }

  /** Removes the lab and its processes afterwards. A failure shows the logs, and keeps the files. */
  static async use(options: HomesOptions, run: (homes: TwoHomes) => Promise<void>): Promise<void> {
    const homes = new TwoHomes(options);
    try {
      await run(homes);
    } catch (error) {
      const logs = homes.processes.map((each) => each.log().slice(-3_000)).join('\n---\n');
      const what = `${JSON.stringify(options)} in ${homes.folder}: ${String(error)}`;
      throw new Error(`${what}\n${logs}`, { cause: error });
    } finally {
      homes.lab.close();
    }
    discard(homes.folder);
  }

  /** Starts the server, pairs the devices by words, and starts `wn up` on both. */
  async start(): Promise<void> {
    const { lab, folder, options } = this;
    if (options.mapping !== undefined) await lab.offerPortMapping('a', options.mapping);
    if (options.isWithoutYes !== true) this.server = await startPrivateDht(folder, lab.internet);
    const env = { WN_LOG: 'debug', WN_DHT: this.server?.ready['dht'] ?? '' };
    const desk = (this.desk = deviceAt(folder, 'desk', lab.a, env));
    const joiner = deviceAt(folder, 'lap', this.lapHost, env);
    desk.write('notes.md', 'Buy milk.\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit', '-m', 'start']);
    const pairing = await startServer(desk, ['pair', '--act', 'write,strong']);
    await joiner.json(['join', pairing.ready['words']!, 'notes']);
    await until('the end of wn pair', () => pairing.child.exitCode !== null);
    this.lap = joiner.in(join(joiner.root, 'notes'));
    this.processes = await Promise.all([desk, this.lap].map(startUp));
  }

  async restartLap(): Promise<void> {
    await this.processes[1]!.stop();
    this.processes = [this.processes[0]!, await startUp(this.lap)];
  }

  /** Saves a file on each side. Returns the milliseconds until both have arrived. */
  async saveOnBothSides(withinMs = PATIENCE_MS): Promise<number> {
    const startMs = performance.now();
    const sides = [
      [this.desk, this.lap],
      [this.lap, this.desk],
    ] as const;
    const arrivals = sides.map(([from, to]) => {
      const name = `save-${++this.saves}.md`;
      const text = `Saved on ${from.name} as ${name}.\n`;
      from.write(name, text);
      const file = join(to.root, name);
      const hasArrived = () => existsSync(file) && readFileSync(file, 'utf8') === text;
      return until(`${name} on ${to.name}`, hasArrived, withinMs);
    });
    await Promise.all(arrivals);
    return performance.now() - startMs;
  }

  /** Waits until both devices are connected by one of these ways. */
  async untilConnected(...ways: readonly string[]): Promise<void> {
    const isConnected = (device: Device): boolean => {
      const peer = peerOf(device);
      return peer?.connected === true && ways.includes(peer.way ?? '');
    };
    await until(`a connection by ${ways.join(' or ')}`, () =>
      [this.desk, this.lap].every(isConnected),
    );
  }
}

const startUp = (device: Device) => startServer(device, ['up', '--foreground']);

/** What a device's `wn up` knows about the other device. */
export function peerOf({ root }: Device): PeerState | undefined {
  return JSON.parse(readFileSync(join(root, '.wn/up.json'), 'utf8')).peers[0];
}

export async function until(
  what: string,
  holds: () => boolean,
  withinMs = PATIENCE_MS,
): Promise<void> {
  for (const endMs = performance.now() + withinMs; !holds(); await sleep(20)) {
    assert.ok(performance.now() < endMs, `waited ${withinMs} ms for ${what}`);
  }
}
