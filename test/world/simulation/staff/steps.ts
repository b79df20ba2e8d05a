/** What the people of a run do. To add a kind of step, give it a method and a line in `step`. */
import assert from 'node:assert/strict';
import type { Seeded } from '../../../sim/random.js';
import { pickWeighted } from '../workload.js';
import { Administration, orderOf, type Order } from './administration.js';
import { admitGuest, guestWaysOf } from './guests.js';
import { rankOf, type Device, type Member, type Role, type StaffModel } from './model.js';
import type { Office } from './office.js';
import { checkNothingLeaked } from './properties.js';
import { tryOldKeys } from './oldKeys.js';

const DAY_MS = 86_400_000;
const THEFT_GAP_MS = 1_500;
const STORAGE_CLOCK_STEP_MS = 1_000;

export class Staff {
  readonly #model: StaffModel;
  readonly #random: Seeded;
  readonly #administration: Administration;

  constructor(private readonly office: Office) {
    this.#model = office.model;
    this.#random = office.world.random.fork();
    this.#administration = new Administration(office);
  }

  /** Ann founds the workspace. Ben and Cy join as members, or with tickets before it moves over. */
  async setUp(): Promise<void> {
    const { office } = this;
    const { movesOver, hasPeer, owners } = office.shape;
    const ann = office.addDevice(office.machine('ann'), newMember('ann', 'owner'));
    const [ben, cy] = [newMember('ben', 'writer'), newMember('cy', 'writer')];
    this.#model.members.push(ann.member!);
    await office.open(ann);
    if (movesOver) await this.#moveOver(ann, ben, cy);
    else {
      await office.insist(ann.machine, 'member', 'init', '--yes');
      for (const member of [ben, cy]) await this.#hire(member, ann);
    }
    if (hasPeer) await office.serve(this.#model.devicesOf(ben)[0]!);
    for (const member of [ben, cy].slice(0, owners - 1)) await this.#setRole(member, 'owner');
    if (owners === 1) await this.#setRole(ben, 'admin');
    if (office.shape.hasServer) await office.cloneToServer(this.#deviceOf(ben));
    // So that the few steps of a run have a guest to end.
    await this.#inviteGuest();
  }

  async step(): Promise<void> {
    const [model, random] = [this.#model, this.#random];
    const people = this.#changeable.filter(({ kind }) => kind === 'person');
    const [person, member] = [people, this.#changeable].map((all) => random.shuffle(all).at(0));
    const temporary = model.members.some((one) => one.isTemporary && one.state === 'active');
    const expired = model.members.find(({ state }) => state === 'expired');
    const ci = model.members.find(({ kind, state }) => kind === 'ci' && state === 'active');
    const junior = people.find(
      ({ role, state }) => state === 'active' && rankOf(role) < rankOf('admin'),
    );
    const isActive = person?.state === 'active';
    if (random.chance(0.15)) await this.office.reindex(random.pick(model.present));
    if (random.chance(0.35)) this.#partition();
    else if (random.bool()) this.office.heal();
    await pickWeighted(random, [
      [people.length < 2 ? 12 : 2, () => this.#hireSomebody()],
      [isActive ? 4 : 0, () => this.#changeRole(person!)],
      [member ? 5 : 0, () => this.#remove(member!)],
      [isActive ? 1 : 0, async () => void (await this.#addDevice(person!))],
      [isActive ? 2 : 0, () => this.#steal(person!)],
      [3, () => this.#inviteGuest()],
      [ci ? 8 : 2, () => (ci ? this.#replaceSecret(ci) : this.#hireCi())],
      [junior ? 4 : 0, () => this.#limit(junior!)],
      [temporary ? 10 : 0, () => this.#beginNextDay()],
      [expired ? 5 : 0, () => this.#renew(expired!)],
      [model.owners.length > 1 ? 4 : 0, () => this.#quarrel()],
      [member ? 1 : 0, () => this.#overstep(member!)],
      [2, () => this.#work(random.pick(model.present))],
    ]);
  }

  /** A device that decides can't go without a move of the decisions, which `operator.ts` tries. */
  get #changeable(): Member[] {
    const deciding = this.office.hub.device?.member;
    return this.#model.members.filter((one) => one.state !== 'removed' && one !== deciding);
  }

  #deviceOf(member: Member): Device {
    return this.#random.pick(this.#model.devicesOf(member));
  }

  /** A device of an admin or owner who may manage this role. */
  #manager(role: Role): Device {
    const least = rankOf(role) < rankOf('admin') ? 'admin' : 'owner';
    const able = this.#model.present.filter(
      ({ member }) => member !== null && rankOf(member.role) >= rankOf(least),
    );
    return this.#random.pick(able);
  }

  #secretFlags(file: string): string[] {
    return ['--via', this.office.hub.url, '--out', file];
  }

  #partition(): void {
    const { office } = this;
    const hosts = office.remotes.map(({ host }) => host);
    const name = this.#random.pick([...this.#model.present.map((one) => one.machine.name), 'a1']);
    if (name === 'a1' && office.shape.decider !== 'anchors') return;
    const from = this.#random.bool() ? hosts : [this.#random.pick(hosts)];
    for (const host of from) if (host !== name) office.cut(name, host);
    office.count('partition');
  }

  /** Writes a note, and mostly passes it on by one of the paths. */
  async #work(device: Device): Promise<void> {
    const { office } = this;
    const note = await office.write(device);
    if (note !== null) office.count(note.fate === 'void' ? 'note without a right' : 'note');
    if (this.#random.chance(0.15)) return;
    if (office.shape.hasBundles && this.#random.chance(0.25)) {
      if (await office.carryBundle(device, this.#random.pick(this.#model.present)))
        office.count('bundle');
    } else {
      const verb = this.#random.chance(0.25) ? 'push' : 'sync';
      await office.sync(device, this.#random.pick(office.remotes), { verb });
    }
  }

  /** Gives an ending something to lose: work of those who go, at a remote that the manager has. */
  async #workBefore(by: Device, leaving: readonly Device[]): Promise<void> {
    if (leaving.length > 0) await this.#work(this.#random.pick(leaving));
    for (const remote of this.office.remotes)
      if (remote.device !== by) await this.office.nameOf(by, remote);
  }

  /** Gives those who have gone something to steal, and lets them try. */
  async #workAfter(by: Device, gone: readonly Device[]): Promise<void> {
    if (this.#model.mayRead(by)) await this.#work(by);
    if (gone.length === 0) return;
    // This colleague may not have heard of the end yet.
    if (this.#random.chance(0.3)) await this.#work(this.#random.pick(this.#model.present));
    const device = this.#random.pick(gone);
    if (this.#model.mayRead(device)) await this.#work(device);
    else await tryOldKeys(this.office, device, this.#random);
  }

  async #moveOver(ann: Device, ben: Member, cy: Member): Promise<void> {
    const { office } = this;
    for (const [name, member] of Object.entries({ ben, 'ben-lap': ben, cy })) {
      const ticket = office.newFile('ticket');
      const rights = ['--act', 'write,strong', '--expires', '0'];
      await ann.machine.ok('invite', ...rights, ...this.#secretFlags(ticket));
      ann.secrets.push(ticket);
      const device = office.addDevice(await office.join(name, ticket), member);
      device.secrets.push(ticket);
      await office.sync(device, office.hub, { insists: true });
    }
    await this.#work(this.#random.pick(this.#model.present));
    await office.insist(ann.machine, 'member', 'init', '--person', 'ben=ben,ben-lap', '--yes');
    this.#model.members.push(ben, cy);
    office.count('moving over');
  }

  async #hireSomebody(): Promise<void> {
    const role = this.#random.pick<Role>(['reader', 'writer', 'writer', 'admin']);
    const member = newMember(this.office.newName('p'), role);
    member.isTemporary = role !== 'admin' && this.#random.bool();
    await this.#hire(member, this.#manager(role));
  }

  #hireCi(): Promise<void> {
    const member = { ...newMember(this.office.newName('ci'), 'writer'), kind: 'ci' } as const;
    return this.#hire(member, this.#manager('writer'));
  }

  async #hire(member: Member, by: Device): Promise<void> {
    const file = this.office.newFile('invitation');
    const flags = [
      ...(member.kind === 'ci' ? ['--ci'] : []),
      ...(member.isTemporary ? ['--expires', '12h'] : []),
      ...this.#secretFlags(file),
    ];
    const order = orderOf(by, { verb: 'add', member, role: member.role }, ...flags);
    if ((await this.#administration.run(order)) !== 'done') return;
    await this.#join(member.name, member, file);
    this.office.count(member.kind === 'ci' ? 'new CI system' : 'hire');
  }

  async #join(name: string, member: Member, file: string): Promise<Device> {
    const { office } = this;
    const flags = member.kind === 'ci' ? ['--as', name] : [];
    const device = office.addDevice(await office.join(name, file, ...flags), member);
    device.secrets.push(file);
    if (member.kind === 'ci') {
      // Nobody knows a runner before its first commit, so it wouldn't get a storage's next key.
      await office.write(device);
      await office.sync(device, office.hub, { insists: true });
    }
    if (member.kind === 'ci' || !this.#random.chance(0.15)) return device;
    const second = office.machine(office.newName('second'));
    const { exit } = await second.run('join', file, '.');
    assert.ok(exit !== 0 && !second.has('start.md'), 'property 1: an invitation works twice');
    office.count('invitation used twice');
    return device;
  }

  /** Returns the file of an invitation or a CI secret, or null after a partition. */
  async #invite(by: Device, member: Member): Promise<string | null> {
    const file = this.office.newFile('invitation');
    const argv = ['member', 'invite', member.name, ...this.#secretFlags(file)];
    const order: Order = { by, command: { verb: 'devices', member }, argv };
    return (await this.#administration.run(order)) === 'done' ? file : null;
  }

  async #addDevice(member: Member, by = this.#deviceOf(member)): Promise<Device | null> {
    const file = await this.#invite(by, member);
    if (file === null) return null;
    const device = await this.#join(this.office.newName(`${member.name}-lap`), member, file);
    this.office.count('further device');
    return device;
  }

  async #inviteGuest(): Promise<void> {
    const { office } = this;
    const way = this.#random.pick(guestWaysOf(office));
    await this.#work(await admitGuest(office, this.#manager('writer'), way));
    office.count(`guest by ${way}`);
  }

  /** Owners are demoted to writers, since a former admin's guests would outlast a smaller step. */
  async #changeRole(member: Member): Promise<void> {
    const next: Record<Role, Role[]> = {
      reader: ['writer'],
      writer: member.isTemporary ? ['reader'] : ['reader', 'reader', 'admin', 'owner'],
      admin: ['reader', 'writer', 'owner'],
      owner: ['writer'],
    };
    await this.#setRole(member, this.#random.pick(next[member.role]));
  }

  async #setRole(member: Member, role: Role): Promise<void> {
    const isDemotion = rankOf(role) < rankOf(member.role);
    const senior = isDemotion ? member.role : role;
    const step = isDemotion ? 'demotion' : 'promotion';
    if (!isDemotion) await this.#waitAfterVoidNotes(member);
    await this.#change(step, senior, (by) => orderOf(by, { verb: 'set', member, role }));
  }

  async #remove(member: Member): Promise<void> {
    if (member.state === 'active' && member.kind === 'person' && this.#random.chance(0.3)) {
      const by = this.#deviceOf(member);
      const spare = await this.#invite(by, member);
      if (spare !== null) by.secrets.push(spare);
    }
    const step = member.role === 'owner' ? 'removal of an owner' : 'removal';
    await this.#change(step, member.role, (by) => orderOf(by, { verb: 'remove', member }));
  }

  /** One manager gives the order, or one owner after the other until it has a majority. */
  async #change(step: string, role: Role, orderBy: (by: Device) => Order): Promise<void> {
    const model = this.#model;
    const owners = this.#random.shuffle(model.owners).map((owner) => this.#deviceOf(owner));
    for (const by of role === 'owner' ? owners : [this.#manager(role)]) {
      const order = orderBy(by);
      const concerned = model.withGuests(model.devicesOf(order.command.member));
      const ends = step !== 'promotion' && model.verdictOn(by, order.command) === 'done';
      if (ends) await this.#workBefore(by, concerned);
      const verdict = await this.#administration.run(order, () => this.#workAfter(by, concerned));
      if (verdict === 'vote') continue;
      if (verdict !== 'done') return;
      this.office.count(step);
      if (ends) await this.#workAfter(by, concerned);
      return;
    }
  }

  /** Any device tries a change, whether its role allows that or not. */
  async #overstep(member: Member): Promise<void> {
    const by = this.#random.shuffle(this.#model.present).find((one) => one.member !== member);
    const order = by && orderOf(by, { verb: 'remove', member });
    if (order && this.#model.verdictOn(by, order.command) === 'refused')
      await this.#administration.run(order);
  }

  /** Two owners act against each other at the same moment. A third has agreed with both. */
  async #quarrel(): Promise<void> {
    const [model, random] = [this.#model, this.#random];
    const deciding = this.office.hub.device?.member;
    const [a, b, ...others] = random
      .shuffle(model.owners)
      .sort((x, y) => +(x === deciding) - +(y === deciding)) as [Member, Member, ...Member[]];
    if (b === deciding) return;
    this.office.heal();
    const against = (by: Member, member: Member): Order =>
      orderOf(
        this.#deviceOf(by),
        random.bool() ? { verb: 'remove', member } : { verb: 'set', member, role: 'writer' },
      );
    const orders = [against(a, b), against(b, a)];
    for (const order of orders) {
      for (const by of others.map((other) => this.#deviceOf(other)))
        if (model.verdictOn(by, order.command) === 'vote')
          await this.#administration.run({ ...order, by });
    }
    const owners = model.owners.length;
    await this.#administration.runAtOnce(orders);
    this.office.count(`owners at once, ${model.owners.length < owners ? 'one wins' : 'a tie'}`);
    const winner = orders.find(({ by }) => by.member?.role === 'owner' && model.mayRead(by))!;
    const losers = model.shutOut.filter(({ member }) => member === winner.command.member);
    await this.#workAfter(winner.by, losers);
  }

  /** The thief writes, and may add a device. Then the member or a manager shuts the laptop out. */
  async #steal(member: Member): Promise<void> {
    const { office } = this;
    const [model, random] = [this.#model, this.#random];
    const own = this.#deviceOf(member);
    const laptop = await this.#addDevice(member, own);
    if (laptop === null) return;
    const by = member.role === 'owner' || random.bool() ? own : this.#manager(member.role);
    const givesTime = random.bool();
    await office.world.advance(THEFT_GAP_MS);
    const since = ['--since', new Date(office.world.clock.wallMs()).toISOString()];
    await office.world.advance(THEFT_GAP_MS);
    const added = random.chance(0.4) ? await this.#addDevice(member, laptop) : null;
    const removes = added === null ? [laptop] : [laptop, added];
    await this.#workBefore(by, removes);
    const stolen = model.notes.filter(({ author }) => removes.includes(author));
    const flags = givesTime ? since : ['--with-invited'];
    const argv = ['device', 'revoke', laptop.machine.name, ...flags];
    // A copy can't revoke a device of which it has never heard.
    await office.sync(by, office.hub, { insists: true });
    const order: Order = { by, command: { verb: 'devices', member }, argv, removes };
    if ((await this.#administration.run(order)) !== 'done') return;
    if (givesTime) for (const note of stolen) note.fate = 'void';
    office.count(givesTime ? 'stolen laptop, with --since' : 'stolen laptop');
    await this.#workAfter(by, removes);
  }

  async #replaceSecret(member: Member): Promise<void> {
    const [by, removes] = [this.#manager('writer'), this.#model.devicesOf(member)];
    const file = await this.#invite(by, member);
    if (file === null) return;
    await this.#join(this.office.newName('job'), member, file);
    await this.#workBefore(by, removes);
    const argv = ['member', 'set', member.name, '--end-old-secrets'];
    const order: Order = { by, command: { verb: 'devices', member }, argv, removes };
    this.office.heal();
    await this.#administration.run(order);
    this.office.count('replaced CI secret');
    await this.#workAfter(by, removes);
  }

  async #setEnd(member: Member, duration: string): Promise<boolean> {
    const argv = ['member', 'set', member.name, '--expires', duration, '--yes'];
    const order: Order = {
      by: this.#manager('writer'),
      command: { verb: 'devices', member },
      argv,
    };
    return (await this.#administration.run(order)) === 'done';
  }

  async #limit(member: Member): Promise<void> {
    if (!(await this.#setEnd(member, '12h'))) return;
    member.isTemporary = true;
    this.office.count('end given to a membership');
    if (this.#random.chance(0.7)) await this.#beginNextDay();
  }

  async #beginNextDay(): Promise<void> {
    const { office } = this;
    const model = this.#model;
    const ending = model.members.filter((one) => one.isTemporary && one.state === 'active');
    const devices = ending.flatMap((member) => model.devicesOf(member));
    const by = this.#manager('writer');
    if (devices.length > 0) await this.#work(this.#random.pick(devices));
    await office.sync(by, office.hub, { insists: true });
    office.jumpAllClocks(DAY_MS);
    for (const member of ending) member.state = 'expired';
    model.risk(devices, ({ places }) => places.has(office.hub.name));
    for (const device of devices) by.hasEnded.add(device);
    office.count('expiry');
    await this.#workAfter(by, devices);
    if (this.#random.chance(0.6)) await this.#renew(ending[0]!);
  }

  async #renew(member: Member): Promise<void> {
    checkNothingLeaked(this.office, this.#model.devicesOf(member));
    await this.#waitAfterVoidNotes(member);
    if (!(await this.#setEnd(member, '0'))) return;
    this.#model.renew(member);
    this.office.count('renewal after an expiry');
  }

  /** A bucket tells the time in whole seconds, so a new right also covers the notes of its second. */
  async #waitAfterVoidNotes(member: Member): Promise<void> {
    const { shape, world } = this.office;
    const hasAny = this.#model.notes.some(
      ({ author, fate }) => author.member === member && fate === 'void',
    );
    if (hasAny && shape.decider === 'bucket') await world.advance(STORAGE_CLOCK_STEP_MS);
  }
}

function newMember(name: string, role: Role): Member {
  return { name, kind: 'person', role, state: 'active', isTemporary: false };
}
