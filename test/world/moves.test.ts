/** Moves the decisions between all kinds of places, while devices draw numbers. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { STRONG_TICK_MS } from '../../src/consensus/limits.js';
import { ALL_ROUNDS, firstSeeds } from '../support/seed.js';
import { inWorld, loadWorld } from './load.js';
import { OPERATOR_FAULTS } from './simulation/plantedFaults.js';
import type { SimMachine, SimWorld } from './world.js';

const KINDS = ['founder', 'anchor', 'three anchors', 'Git host', 'bucket'] as const;
type Kind = (typeof KINDS)[number];
/** `ALL_ROUNDS=1` tries all pairs. */
const USUAL_MOVES = ['three anchors to bucket', 'bucket to Git host', 'Git host to anchor'];

const WITHOUT_EARLIER_ENTRIES = 'a storage’s entries that are uploaded without their move';

const gitHost = (name: string): string => `https://storage/team/${name}-storage.git`;

interface Place {
  readonly address: string;
  readonly anchors: readonly string[];
  readonly switchOff: () => Promise<unknown>;
}

/** Ann administers a workspace. Each draw must give the next number. */
class Team {
  readonly ann: SimMachine;
  private drawn = 0;

  constructor(private readonly world: SimWorld) {
    this.ann = world.machine('ann');
  }

  async found(kind: Kind): Promise<{ readonly old: Place; readonly ben: SimMachine }> {
    this.ann.write('lock.md', 'Counts the builds.\n');
    await this.ann.ok('init', '--no-recovery-key');
    await this.ann.ok('commit', '-m', 'start');
    const old = await this.moveTo(kind, 'old');
    const ben = await this.join('ben', await this.invite('ben', '--via', old.address));
    await this.draw(ben);
    return { old, ben };
  }

  async moveTo(kind: Kind, name: string): Promise<Place> {
    const { ann, world } = this;
    if (kind === 'founder') {
      await ann.ok('anchors', 'add', '.');
      return { address: ann.folder, anchors: [], switchOff: () => Promise.resolve() };
    }
    if (kind === 'Git host' || kind === 'bucket') {
      const address =
        kind === 'bucket' ? `s3://${name}-storage/team?endpoint=https://storage` : gitHost(name);
      await ann.ok('anchors', 'add', address);
      return {
        address,
        anchors: [],
        switchOff: () => Promise.resolve(world.network.moveStorage(`${name}-storage`, null)),
      };
    }
    const anchors: string[] = [];
    const stops: (() => Promise<unknown>)[] = [];
    while (anchors.length < (kind === 'anchor' ? 1 : 3)) {
      const server = await world.machine(`${name}${anchors.length}`).serveAnchor();
      anchors.push((await ann.ok('anchors', 'add', server.address)).address);
      stops.push(() => server.stop());
    }
    const switchOff = async (): Promise<void> => {
      for (const stop of stops) await stop();
    };
    return { address: anchors[0]!, anchors, switchOff };
  }

  async invite(name: string, ...flags: string[]): Promise<string> {
    const ticket = join(this.world.root, `for-${name}`);
    await this.ann.ok('invite', '--act', 'write,strong', '--out', ticket, ...flags);
    return ticket;
  }

  async join(name: string, ticket: string, ...flags: string[]): Promise<SimMachine> {
    await this.world.machine(name).ok('join', ticket, '.', ...flags);
    return this.world.machine(name);
  }

  async draw(machine: SimMachine): Promise<void> {
    await machine.ok('set', 'lock.md', 'build++', '--strong');
    assert.match(machine.read('lock.md'), new RegExp(`^build: ${++this.drawn}$`, 'm'));
  }

  /** Copies the files of the first storage to a new address, as `git push --mirror` does. */
  async mirror(): Promise<string> {
    await this.ann.ok('remote', 'add', 'mirror', gitHost('new'));
    await this.ann.ok('pull', 'mirror');
    await this.ann.ok('remote', 'remove', 'mirror');
    const [old, mirror] = this.world.network.buckets;
    mirror!.files = old!.files;
    return gitHost('new');
  }
}

async function refusal(machine: SimMachine, ...line: string[]): Promise<string> {
  const { exit, failure } = await machine.run(...line);
  assert.equal(exit, 13, failure?.message);
  return `${failure?.message}; ${failure?.hint}`;
}

async function checkMove(world: SimWorld, from: Kind, to: Kind): Promise<void> {
  const team = new Team(world);
  const { old, ben } = await team.found(from);
  const oldTicket = await team.invite('runners', '--via', old.address);
  const { token } = await ben.ok('claim', 'lock.md', '--for', '1h');
  const next = await team.moveTo(to, 'new');
  if (next.anchors.length > 0)
    for (const anchor of old.anchors) await team.ann.ok('anchors', 'remove', anchor);
  const early = await team.join('early', oldTicket, '--as', 'early');
  // A repository has no address that the ledger could pass on.
  if (to === 'founder')
    for (const one of [ben, early]) await one.ok('remote', 'set-url', 'origin', next.address);
  await ben.ok('release', 'lock.md', '--token', String(token));
  await old.switchOff();
  await team.draw(early);
  await team.draw(ben);
  ben.write('after.md', 'Written after the move.\n');
  await ben.ok('sync', '-m', 'after');
  // A voter that doesn't lead hears of a decision one tick later. Until then, a join there exits with 3.
  await world.advance(2 * STRONG_TICK_MS);
  await team.draw(await team.join('late', oldTicket, '--as', 'late', '--via', next.address));
  const cat = await team.join(
    'cat',
    await team.invite('cat', ...(to === 'founder' ? ['--via', next.address] : [])),
  );
  await team.draw(cat);
  assert.equal(cat.read('after.md'), 'Written after the move.\n');
}

describe('a move of the decisions', function () {
  for (const [from, to] of KINDS.flatMap((one) => KINDS.map((other) => [one, other] as const))) {
    if (!ALL_ROUNDS && !USUAL_MOVES.includes(`${from} to ${to}`)) continue;
    it(`lets members, old tickets and new devices go on: ${from} to ${to}`, () =>
      inWorld((world) => checkMove(world, from, to)));
  }

  it('follows a storage to its new address, once the user has said that it is no mirror', () =>
    inWorld(async (world) => {
      const team = new Team(world);
      const { old, ben } = await team.found('Git host');
      const address = await team.mirror();
      await old.switchOff();
      const said = await refusal(team.ann, 'anchors', 'add', address);
      assert.match(said, /wn remote set-url anchor ADDRESS.*wn anchors add anchor$/);
      assert.doesNotMatch(said, /recover/);
      await team.ann.ok('remote', 'set-url', 'anchor', address);
      await team.ann.ok('anchors', 'add', 'anchor');
      await team.draw(team.ann);
      await ben.ok('remote', 'set-url', 'origin', address);
      await team.draw(ben);
      await team.draw(await team.join('cat', await team.invite('cat')));
    }));

  it('is refused at a new address that lacks a decision, which a recovery then keeps', () =>
    inWorld(async (world) => {
      const team = new Team(world);
      const { old, ben } = await team.found('Git host');
      await team.ann.ok('remote', 'set-url', 'anchor', await team.mirror());
      await team.draw(ben);
      await old.switchOff();
      await team.ann.ok('remote', 'add', 'ben', ben.folder);
      assert.match(await refusal(team.ann, 'anchors', 'add', 'anchor'), /has lost decisions/);
      await team.ann.ok('anchors', 'recover', '--skip', '0');
      await team.draw(team.ann);
    }));

  it('by a recovery takes the decisions in any storage, and names the places that it can’t ask', () =>
    inWorld(async (world) => {
      const team = new Team(world);
      const { old } = await team.found('Git host');
      await team.ann.ok('remote', 'add', 'copy', await team.mirror());
      await old.switchOff();
      const { dropped, group, predecessor } = await team.ann.ok('anchors', 'recover', '--dry-run');
      assert.deepEqual([dropped.length, dropped[0].place, group], [1, 'anchor', predecessor]);
      await team.ann.ok('anchors', 'recover', '--skip', '0');
      await team.draw(team.ann);
    }));

  for (const killedAfterMs of firstSeeds([150, 80, 250])) {
    it(`from an anchor goes on after a kill at ${killedAfterMs} ms`, () =>
      inWorld(async (world) => {
        const team = new Team(world);
        const { ben } = await team.found('anchor');
        const move = team.ann.start('anchors', 'add', gitHost('new'));
        await world.advance(killedAfterMs);
        assert.ok(move.isRunning);
        await move.kill();
        await world.advance(15_000);
        await team.moveTo('Git host', 'new');
        assert.equal((await ben.ok('anchors', 'status')).members[0].address, gitHost('new'));
        await team.draw(ben);
      }));
  }

  for (const line of [['sync'], ['claim', 'lock.md']]) {
    it(`lets wn ${line[0]} ask an anchor that was removed and came back, once the others are gone`, () =>
      inWorld(async (world) => {
        const team = new Team(world);
        const { ann } = team;
        const { old, ben } = await team.found('anchor');
        const interim = await team.moveTo('anchor', 'interim');
        await ann.ok('anchors', 'remove', old.address);
        await ben.ok('sync');
        await ben.ok('sync');
        assert.deepEqual(
          ben.remotes.map(({ url }) => url),
          [interim.address],
        );
        await ann.ok('anchors', 'add', old.address);
        await ann.ok('anchors', 'remove', interim.address);
        await interim.switchOff();
        await ben.ok(...line);
        await team.draw(ben);
      }));
  }

  it('reaches a new device if the storage got it without the earlier entries, as from version 0.1', async () => {
    const world = (await loadWorld(OPERATOR_FAULTS[WITHOUT_EARLIER_ENTRIES]))();
    await checkMove(world, 'Git host', 'anchor').finally(() => world.dispose());
  });

  it('follows the only anchor to its new address', () =>
    inWorld(async (world) => {
      const team = new Team(world);
      const { old, ben } = await team.found('anchor');
      await old.switchOff();
      const host = world.machine('old0');
      const { address } = await host.serve(
        'anchor',
        '--root',
        join(host.folder, 'root'),
        '--listen',
        'old0:6000',
      );
      assert.doesNotMatch(await refusal(ben, 'claim', 'lock.md'), /recover/);
      assert.equal((await team.ann.ok('anchors', 'add', address)).voters, 1);
      await ben.ok('remote', 'set-url', 'origin', address);
      await team.draw(ben);
      await team.draw(await team.join('cat', await team.invite('cat')));
    }));
});
