/** The machines of a run with staff, the paths between them, and the work that everybody does. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Answer } from '../../../commands/machine.js';
import type { SimMachine, SimWorld } from '../../world.js';
import type { RunRecord } from '../record.js';
import { StaffModel, type Device, type Member, type Note } from './model.js';

export interface OfficeShape {
  /** With `device`, Ann's `wn serve` decides. */
  readonly decider: 'device' | 'anchor' | 'anchors' | 'bucket';
  /** A bucket that only carries commits. */
  readonly hasBucket: boolean;
  /** Ben runs `wn serve`, even after his removal. */
  readonly hasPeer: boolean;
  /** An admin or owner makes a copy on a server that SSH reaches. */
  readonly hasServer: boolean;
  readonly hasBundles: boolean;
  /** The history begins with classic tickets, and `wn member init` comes later. */
  readonly movesOver: boolean;
  /** The number of owners at first. */
  readonly owners: number;
}

/** A remote of all devices. */
export interface StaffRemote {
  readonly name: string;
  /** For `network.cut`. */
  readonly host: string;
  readonly url: string;
  /** Set if a person's device serves. */
  readonly device?: Device;
}

/** By kind of step, how often it took effect. */
export type StepCounts = Map<string, number>;

export const BUCKET_URL = 's3://bucket/work';
export const SERVER_URL = 'server:server';
export const ANCHORS = ['a1', 'a2', 'a3'];
const TRIES_MAX = 6;
const RETRY_MS = 1_000;

export class Office {
  readonly model = new StaffModel();
  /** The first one decides, or is one of the anchors that do. */
  readonly remotes: StaffRemote[] = [];
  readonly recoveryKey: string;
  /** True once a cut has parted two anchors. Anchors pass commits on without the decisions. */
  mayAnchorLag = false;
  readonly #machines = new Set<SimMachine>();
  readonly #cuts = new Set<string>();
  #names = 0;

  constructor(
    readonly world: SimWorld,
    readonly shape: OfficeShape,
    readonly record: RunRecord,
    private readonly counts: StepCounts,
  ) {
    this.recoveryKey = join(world.root, 'recovery');
  }

  get hub(): StaffRemote {
    return this.remotes[0]!;
  }

  get isPartitioned(): boolean {
    return this.#cuts.size > 0;
  }

  count(step: string): void {
    this.counts.set(step, (this.counts.get(step) ?? 0) + 1);
    this.record.note(`(${step})`);
  }

  newName(prefix: string): string {
    return `${prefix}${++this.#names}`;
  }

  newFile(prefix: string): string {
    return join(this.world.root, this.newName(prefix));
  }

  machine(name: string): SimMachine {
    const machine = this.world.machine(name);
    this.#machines.add(machine);
    return machine;
  }

  addDevice(machine: SimMachine, member: Member | null, more: Partial<Device> = {}): Device {
    const device = { machine, member, secrets: [], hasEnded: new Set<Device>(), isRemoved: false };
    this.model.devices.push(Object.assign(device, more));
    return device;
  }

  /** Makes the workspace, and starts what decides. */
  async open(founder: Device): Promise<void> {
    const { machine: ann } = founder;
    const { decider, hasBucket } = this.shape;
    ann.write('start.md', 'Start.\n');
    const { workspace } = await ann.ok('init', '--recovery-key', this.recoveryKey);
    await ann.ok('commit', '-m', 'import');
    if (decider === 'device') await this.serve(founder);
    for (const name of { anchor: ['a1'], anchors: ANCHORS }[decider as string] ?? []) {
      const { address } = await this.machine(name).serveAnchor();
      await ann.ok('anchors', 'add', address);
      this.remotes.push({ name, host: name, url: `${address}/${workspace}` });
    }
    if (decider !== 'bucket' && !hasBucket) return;
    this.remotes.push({ name: 'bucket', host: this.world.network.storageHost, url: BUCKET_URL });
    await ann.ok('remote', 'add', 'bucket', BUCKET_URL);
    await (decider === 'bucket' ? ann.ok('anchors', 'add', 'bucket') : ann.ok('sync', 'bucket'));
  }

  async serve(device: Device): Promise<void> {
    const { name } = device.machine;
    const { address } = await device.machine.serve('serve', '--listen', `${name}:5000`);
    this.remotes.push({ name, host: name, url: address, device });
  }

  async cloneToServer(by: Device): Promise<void> {
    this.world.network.sshHosts.set('server', this.machine('server'));
    await this.sync(by, this.hub, { insists: true });
    const { result } = await this.insist(by.machine, 'clone', '.', SERVER_URL);
    assert.match(result.note, /is now the member/, 'property 1: the server is no member');
    await this.sync(by, this.hub, { insists: true });
    // As the command's note says: the server gets a storage's decisions only from there.
    if (this.shape.decider === 'bucket') await this.insist(this.machine('server'), 'sync');
    this.remotes.push({ name: 'server', host: 'server', url: SERVER_URL });
  }

  cut(a: string, b: string): void {
    this.record.note(`cut ${a} from ${b}`);
    this.world.network.cut(a, b);
    this.#cuts.add(`${a} ${b}`);
    this.mayAnchorLag ||= [a, b].every((name) => ANCHORS.includes(name));
  }

  heal(): void {
    if (this.isPartitioned) this.record.note('heal the network');
    this.world.network.heal();
    this.#cuts.clear();
  }

  jumpAllClocks(ms: number): void {
    for (const { clock } of [this.world, ...this.#machines]) clock.jump(ms);
  }

  /** The remotes that a device has, that have a right, and that no cut keeps from it. */
  reachableFrom({ machine }: Device): StaffRemote[] {
    return this.remotes.filter(
      ({ host, url, device }) =>
        (device === undefined || this.model.mayRead(device)) &&
        machine.remotes.some((one) => one.url === url) &&
        !this.#cuts.has(`${machine.name} ${host}`) &&
        !this.#cuts.has(`${host} ${machine.name}`),
    );
  }

  /** Heals the network after a failure, and tries again. */
  async insist(machine: SimMachine, ...argv: readonly string[]): Promise<Answer> {
    for (let tries = 1; ; tries++) {
      const answer = await machine.run(...argv);
      if (answer.exit === 0) return answer;
      const what = `${machine.name}$ wn ${argv.join(' ')}: ${answer.failure?.message}`;
      assert.ok(tries < TRIES_MAX, `property 1: a device with a right is refused: ${what}`);
      this.heal();
      await this.world.advance(tries * RETRY_MS);
      if (answer.failure?.message.includes('without a newer key')) await this.#passKeysOn(machine);
    }
  }

  /** Follows the hint. A former member may have sealed a file only for the devices that it knew. */
  async #passKeysOn(to: SimMachine): Promise<void> {
    const bucket = this.remotes.find(({ url }) => url === BUCKET_URL)!;
    for (const device of this.model.present)
      if (device.machine !== to) await this.sync(device, bucket);
    this.count('key that a member gets only after another’s sync');
  }

  /** A new machine uses a ticket or an invitation that must work. */
  async join(name: string, secret: string, ...flags: readonly string[]): Promise<SimMachine> {
    const machine = this.machine(name);
    await this.insist(machine, 'join', secret, '.', ...flags);
    return machine;
  }

  /** The device's name for a remote, which it adds at the first use. */
  async nameOf({ machine }: Pick<Device, 'machine'>, { name, url }: StaffRemote): Promise<string> {
    const known = machine.remotes.find((one) => one.url === url);
    if (known === undefined) await machine.ok('remote', 'add', `to-${name}`, url);
    return known?.name ?? `to-${name}`;
  }

  async sync(
    device: Device,
    remote: StaffRemote,
    { insists = false, verb = 'sync' } = {},
  ): Promise<boolean> {
    if (remote.device === device) return true;
    const { machine } = device;
    const argv = [verb, await this.nameOf(device, remote)];
    const { exit } = await (insists ? this.insist(machine, ...argv) : machine.run(...argv));
    if (exit !== 0) return false;
    const readers = remote.url === BUCKET_URL ? this.model.devicesKnownTo(device) : [];
    for (const { places, sealedFor } of this.model.notesIn(device)) {
      places.add(remote.name);
      for (const reader of readers) sealedFor.add(reader);
    }
    return true;
  }

  /** Commits a new file. Returns null if the copy refuses, as it does once it knows better. */
  async write(author: Device, ...flags: readonly string[]): Promise<Note | null> {
    const { model } = this;
    const { machine } = author;
    const path = `${this.newName('note-')}.md`;
    const hiddenFrom = model.endsKnownTo(author);
    const fate = model.mayWrite(author) ? 'stays' : 'void';
    machine.write(path, `This is ${path}\n`);
    const { exit } = await machine.run('commit', '-m', 'a note', ...flags);
    if (exit !== 0 && machine.has(path)) machine.remove(path);
    // A strong commit that has failed may still be decided.
    if (exit !== 0 && flags.length === 0) return null;
    const note: Note = { path, author, hiddenFrom, places: new Set(), sealedFor: new Set(), fate };
    model.notes.push(note);
    return exit === 0 ? note : null;
  }

  /** The copy must then reach the same verdicts from its logs alone. A server would hold its index. */
  async reindex(device: Device): Promise<void> {
    if (this.remotes.some((remote) => remote.device === device)) return;
    const { machine } = device;
    const before = await machine.observe();
    await machine.stopObserving();
    const { viewHash } = await machine.ok('reindex');
    assert.equal(
      viewHash,
      before.viewHash,
      `property 1: wn reindex changes ${machine.name}’s view`,
    );
    this.count('wn reindex');
  }

  async carryBundle(from: Device, to: Device): Promise<boolean> {
    const file = this.newFile('bundle');
    if ((await from.machine.run('bundle', file)).exit !== 0) return false;
    await to.machine.run('unbundle', file);
    return true;
  }
}
