/**
 * A workspace on several simulated devices. The first creates it, the others join with tickets like
 * `wn join`. Any two can sync over a perfect or a bad connection. Everything follows from one seed.
 * `user.ts` has the users, `agreement.ts` the checks.
 */
import { parseRights } from '../../src/caps/acts.js';
import { verifyChain } from '../../src/caps/attenuate.js';
import { encodeCap } from '../../src/caps/cap.js';
import { createTicket, redeemTicket, type Ticket } from '../../src/caps/ticket.js';
import { createEmptyReplica, createWorkspace } from '../../src/repo/create.js';
import { runSync, type SyncReport } from '../../src/sync/driver.js';
import { syncStores } from '../../src/sync/inProcess.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import { SimLine } from '../sim/channel.js';
import { SimClock } from '../sim/clock.js';
import { Seeded, SimRng } from '../sim/random.js';
import { Device } from './device.js';
import type { RenameCounts } from './renames.js';

/** Clocks differ by less than half the limit on future timestamps, so no commit has to wait. */
const CLOCK_OFF_MAX_MS = 30_000;
const NAMES = ['ann', 'bea', 'cid', 'dan', 'eva'] as const;

export class World {
  readonly random: Seeded;
  readonly clock: SimClock;
  readonly devices: Device[] = [];
  /** Counted after `watchRenames`. */
  readonly renames: RenameCounts = { folders: 0, files: 0, refused: 0, interrupted: 0 };
  private readonly rng: SimRng;

  private constructor(readonly seed: number) {
    this.random = new Seeded(seed);
    this.clock = new SimClock();
    this.rng = new SimRng(this.random.fork());
  }

  /** Creates a workspace on `count` devices that all hold the same. */
  static async begin(seed: number, count: number): Promise<World> {
    const world = new World(seed);
    const first = world.addDevice();
    const birth = { name: 'sim', deviceName: first.name, recovery: null };
    first.run(await createWorkspace(first.ports, first.signer, birth));
    const ticket = await world.invite(first);
    for (let index = 1; index < count; index++) await world.join(world.addDevice(), ticket, first);
    return world;
  }

  get first(): Device {
    return this.device(0);
  }

  device(index: number): Device {
    const device = this.devices[index];
    if (device === undefined) throw new Error(`no device ${index}`);
    return device;
  }

  /** Returns the clock of a machine, which is slightly wrong. */
  machineClock(): SimClock {
    return this.clock.machine(this.random.int(-CLOCK_OFF_MAX_MS, CLOCK_OFF_MAX_MS));
  }

  /** Lets some time pass on all devices, sometimes less than a file system can measure. */
  passTime(): void {
    const ms = this.random.chance(0.2) ? this.random.int(0, 5) : this.random.int(5, 2_000);
    for (const device of this.devices) device.clock.jump(ms);
  }

  addDevice(): Device {
    const name = NAMES[this.devices.length] ?? `device ${this.devices.length}`;
    const clock = this.machineClock();
    const device = new Device({ name, random: this.random.fork(), clock });
    this.devices.push(device);
    return device;
  }

  /** Adds a device that another one admits with some rights. */
  async admit(by: Device, act: number): Promise<Device> {
    const device = this.addDevice();
    await this.join(device, await this.invite(by, act), by);
    return device;
  }

  async admitWith(ticket: Ticket, from: Device, isRunner: boolean): Promise<Device> {
    const device = this.addDevice();
    await this.join(device, ticket, from, isRunner);
    return device;
  }

  async invite(by: Device, wished = parseRights('write')): Promise<Ticket> {
    const { replica, work } = by;
    const own = replica.authority.actingCap(replica.device, by.clock.wallMs());
    const chain = own === null ? null : verifyChain(own, replica.authority);
    if (own === null || chain?.ok !== true) throw new Error(`${by.name} may not invite`);
    const { scope, fields } = own.cap;
    const act = wished & own.cap.act;
    const terms = { name: 'sim', addresses: [], act, scope, nbf: null, exp: null, fields };
    const ticket = createTicket(chain.chain, terms, by.signer, this.rng);
    const cap = ticket.caps.at(-1);
    await work.change(null, (draft) => {
      if (cap?.sig != null) draft.add({ op: 'grant', cap: encodeCap(cap.cap), sig: cap.sig });
    });
    return ticket;
  }

  private async join(
    device: Device,
    ticket: Ticket,
    from: Device,
    isRunner = false,
  ): Promise<void> {
    const { publicKey } = device.signer;
    const caps = redeemTicket(ticket, publicKey, device.clock.wallMs(), this.rng, isRunner);
    const config = {
      workspace: ticket.ws,
      name: 'sim',
      device: publicKey,
      remotes: [],
      settings: {},
    };
    device.run(await createEmptyReplica(device.ports, config, { deviceName: device.name, caps }));
    await this.sync(device, from);
  }

  /** Syncs in both directions. Throws any failure. */
  async exchange(near: ReplicaStore, far: ReplicaStore, clock: SimClock): Promise<void> {
    const reports = await syncStores(near, far, 'sync', { clock, rng: this.rng });
    for (const report of [reports.near, reports.far]) throwFailure(report);
  }

  /** Syncs two devices and updates the files on both. */
  async sync(near: Device, far: Device): Promise<void> {
    await this.exchange(new ReplicaStore(near.replica), new ReplicaStore(far.replica), near.clock);
    await near.work.updateFiles();
    await far.work.updateFiles();
  }

  /** Syncs over a slow line that may be cut at each piece, with the given probability. */
  async syncBadly(near: Device, far: Device, cutChance: number): Promise<boolean> {
    const { clock, random, rng } = this;
    const devices = [near.replica.device, far.replica.device] as const;
    const line = new SimLine({ clock, random: random.fork(), cutChance, devices });
    const ends: SyncReport[] = [];
    const run = async (
      device: Device,
      channel: SimLine['a'],
      mode: 'sync' | 'answer',
    ): Promise<void> => {
      ends.push(await runSync(new ReplicaStore(device.replica), channel, { clock, rng }, { mode }));
    };
    const both = Promise.all([run(near, line.a, 'sync'), run(far, line.b, 'answer')]);
    await clock.runUntil(() => ends.length === 2);
    await both;
    for (const report of ends) {
      throwFailure(report.error?.code === 'unreachable' ? { ...report, error: null } : report);
    }
    await near.work.updateFiles();
    await far.work.updateFiles();
    return ends.every((report) => report.ok);
  }
}

function throwFailure({ error, rejected }: SyncReport): void {
  if (error !== null) throw error;
  if (rejected.length > 0) throw new Error(`rejected: ${JSON.stringify(rejected)}`);
}
