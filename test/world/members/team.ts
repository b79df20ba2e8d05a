/** A workspace with an anchor, a copy that SSH reaches and a storage. Ann has made it. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Json } from '../../commands/machine.js';
import type { SimMachine, SimWorld } from '../world.js';

export const SERVER = 'server:server';
const BUCKET = 's3://tasks/team?endpoint=https://storage';

export type Access = 'write' | 'read' | 'none';

export class Team {
  readonly ann: SimMachine;
  /** By the remote's name. */
  readonly places = new Map<string, string>();
  #files = 0;

  private constructor(readonly world: SimWorld) {
    this.ann = world.machine('ann');
  }

  static async found(world: SimWorld): Promise<Team> {
    const team = new Team(world);
    const { ann, places } = team;
    world.network.openLan(world.clock);
    team.host('server');
    ann.write('plan.md', 'A plan.\n');
    await ann.ok('init', '--recovery-key', join(world.root, 'ann.recovery'));
    await ann.ok('commit');
    await ann.ok('clone', '.', SERVER);
    await ann.ok('remote', 'add', 'bucket', BUCKET);
    await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
    await ann.ok('sync');
    const { url } = ann.remotes.find((remote) => remote.url.startsWith('wn://'))!;
    places.set('at-anchor', url).set('by-ssh', SERVER).set('in-storage', BUCKET);
    return team;
  }

  get anchor(): string {
    return this.places.get('at-anchor')!;
  }

  /** Lets SSH reach a machine. */
  host(name: string): SimMachine {
    const machine = this.world.machine(name);
    this.world.network.sshHosts.set(name, machine);
    return machine;
  }

  /** Runs a command that makes a ticket or an invitation, and lets the machine `name` join with it. */
  async admit(name: string, by: SimMachine, ...argv: string[]): Promise<SimMachine> {
    const [machine, file] = [this.world.machine(name), this.newFile()];
    await by.ok(...argv, '--via', this.anchor, '--out', file);
    await machine.ok('join', file, '.');
    return machine;
  }

  /** With `answer`, a person runs `wn pair` at a terminal. Returns what that has printed. */
  async pair(name: string, by: SimMachine, flags: string[], answer?: string): Promise<string> {
    const file = this.newFile();
    const terminal =
      answer === undefined ? {} : { terminal: { hasStdout: true, answers: [answer] } };
    const pairing = by.startWith({ cwd: by.folder, env: {}, ...terminal }, [
      'pair',
      '--out',
      file,
      ...flags,
    ]);
    await this.world.until(() => pairing.output.includes('wn join') || !pairing.isRunning);
    assert.ok(pairing.isRunning, pairing.output);
    await this.world.machine(name).ok('join', file, '.');
    assert.equal((await pairing.wait()).exit, 0, pairing.output);
    return pairing.output;
  }

  /** A browser can't sync by itself. So a machine joins with the secret in its address, and gets the same right. */
  async signIn(name: string, by: SimMachine, ...flags: string[]): Promise<SimMachine> {
    const { text, failure } = await by.run('board', '--at', 'https://a1', '--json', ...flags);
    assert.ifError(failure);
    const ticket = new URL(JSON.parse(text.split('\n')[0]!).address).searchParams.get('key')!;
    await by.ok('sync');
    await this.world.machine(name).ok('join', ticket, '.', '--via', this.anchor);
    return this.world.machine(name);
  }

  newFile(): string {
    return join(this.world.root, `secret-${++this.#files}`);
  }

  /** Gives a copy each place as a remote, and makes its device known at the anchor. */
  async connect(machine: SimMachine): Promise<void> {
    for (const [name, url] of this.places) await machine.ok('remote', 'add', name, url);
    await machine.ok('sync', 'at-anchor');
  }

  async keyOf(machine: SimMachine): Promise<string> {
    const { items } = await machine.ok('device', 'list');
    return items.find(({ self }: Json) => self).device;
  }

  /** What each machine's key can do at one place, found by a note in each direction. */
  async tryAt(place: string, machines: readonly SimMachine[]): Promise<Map<SimMachine, Access>> {
    const { ann } = this;
    const [news, noteOf] = [`news-${place}.md`, ({ name }: SimMachine) => `${name}-${place}.md`];
    ann.write(news, 'News.\n');
    await ann.ok('sync', '-m', 'news');
    for (const machine of machines) {
      machine.write(noteOf(machine), 'A note.\n');
      if ((await machine.run('commit')).exit !== 0) machine.remove(noteOf(machine));
      await machine.run('sync', place);
    }
    await ann.run('sync');
    const accessOf = (one: SimMachine): Access =>
      ann.has(noteOf(one)) ? 'write' : one.has(news) ? 'read' : 'none';
    for (const one of machines)
      assert.ok(
        one.has(news) || !ann.has(noteOf(one)),
        `${one.name} writes ${place}, but can’t read`,
      );
    return new Map(machines.map((one) => [one, accessOf(one)]));
  }
}

/** What the result of `wn member list` says about a key. */
export function listedAccess({ items, otherRights }: Json, key: string): Access {
  const acts = [
    ...items.filter(({ devices }: Json) => devices.some(({ device }: Json) => device === key)),
    ...otherRights.filter(({ device }: Json) => device === key),
  ].flatMap(({ act }) => act);
  return acts.includes('write') ? 'write' : acts.includes('read') ? 'read' : 'none';
}
