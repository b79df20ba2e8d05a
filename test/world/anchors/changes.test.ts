/** Changes of the voting anchors. If one is impossible, the error names a way that works. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Json } from '../../commands/machine.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { copyFolder } from '../../conform/tempdir.js';

type Anchor = Awaited<ReturnType<SimMachine['serveAnchor']>>;

const PATIENCE = ['--timeout', '60s'];
const ELECTIONS_MAX = 20;

/** Ann's workspace with three tasks, and the anchors that vote on it. */
async function group(world: SimWorld, count: number, ...flags: readonly string[]) {
  const ann = world.machine('ann');
  for (const task of [1, 2, 3]) ann.write(`${task}.md`, '---\nstatus: todo\n---\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  const anchors: Anchor[] = [];
  for (let at = 0; at < count; at++) {
    anchors.push(await world.machine(`a${at}`).serveAnchor());
    await add(ann, anchors[at]!, ...flags);
  }
  return { ann, anchors };
}

const add = (ann: SimMachine, { address }: Anchor, ...flags: readonly string[]): Promise<Json> =>
  ann.ok('anchors', 'add', address, ...PATIENCE, ...flags);

const membersOf = async (ann: SimMachine): Promise<Json[]> =>
  (await ann.ok('anchors', 'status')).members;

/** Starts the anchor again with the same data, at another port. */
async function move({ command }: Anchor): Promise<Anchor> {
  const { machine } = command;
  await command.stop();
  const root = join(machine.folder, 'root');
  return machine.serve('anchor', '--root', root, '--listen', `${machine.name}:6000`);
}

describe('changes of the anchors that vote', () => {
  it('keep the last one until another votes, and agents that knew neither follow', () =>
    inWorld(async (world) => {
      const { ann } = await group(world, 0);
      for (const name of ['first', 'second'])
        await ann.ok('clone', '.', `../${name}`, '--as', name, '--act', 'read,write,strong');
      const claim = (agent: string, path: string) =>
        ann.run('-C', `../${agent}`, 'claim', path, ...PATIENCE);
      await add(ann, await world.machine('old').serveAnchor());
      assert.equal((await claim('first', '1.md')).result.ownerName, 'first');
      const { exit, failure } = await ann.run('anchors', 'remove', 'anchor', ...PATIENCE);
      assert.equal(exit, 14);
      assert.match(`${failure?.message}\n${failure?.hint}`, /only voter\n.*wn anchors add/);
      await add(ann, await world.machine('new').serveAnchor());
      await ann.ok('anchors', 'remove', 'anchor', ...PATIENCE);
      assert.equal((await claim('first', '2.md')).exit, 0);
      assert.equal((await claim('second', '3.md')).exit, 0);
      assert.equal((await claim('second', '1.md')).failure?.code, 'conflict');
    }));

  it('follow one that has moved, but only while the others could decide without it', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await group(world, 3);
      const [away, , last] = anchors as [Anchor, Anchor, Anchor];
      const moved = await move(last);
      await away.stop();
      const { failure } = await ann.run('anchors', 'add', moved.address, ...PATIENCE);
      assert.equal(failure?.code, 'no_quorum');
      assert.match(`${failure.message}\n${failure.hint}`, /too few.*\n.*run this again/);
      await ann.ok('claim', '1.md', ...PATIENCE);
      await away.command.machine.serveAnchor();
      assert.equal((await add(ann, moved)).voters, 3);
      const addresses = (await membersOf(ann)).map(({ address }) => String(address));
      assert.ok(addresses.some((address) => address.startsWith(moved.publicAddress)));
      assert.ok(!addresses.some((address) => address.startsWith(last.publicAddress)));
      await ann.ok('claim', '2.md', ...PATIENCE);
    }));

  it('let one begin again that runs from a copy of its data', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await group(world, 3);
      const { machine } = anchors[2]!.command;
      await anchors[2]!.stop();
      const copy = join(machine.folder, 'copy');
      copyFolder(join(machine.folder, 'root'), copy);
      const again = await machine.serve('anchor', '--root', copy, '--listen', 'a2:5000');
      const warnings = () => again.command.output.match(/"cannot_vote".*wn anchors status/g) ?? [];
      await world.until(() => warnings().length > 0);
      const advice = /(did:key:\w+), then wn anchors add/;
      const [, device = ''] = advice.exec(await ann.text('anchors', 'status')) ?? [];
      const { failure } = await ann.run('anchors', 'add', again.address, ...PATIENCE);
      assert.equal(failure?.code, 'conflict');
      assert.ok(failure.hint?.includes(`wn anchors remove ${device}, then`), failure.hint);
      await ann.ok('anchors', 'remove', device, ...PATIENCE);
      assert.equal((await add(ann, again)).voters, 3);
      assert.equal(warnings().length, 1);
      await ann.ok('claim', '1.md', ...PATIENCE);
    }));

  it('let a follower vote again that did not hear of its removal', () =>
    inWorld(async (world) => {
      const { ann } = await group(world, 3);
      const follower = (await membersOf(ann)).find(({ state }) => state === 'follower');
      await ann.ok('anchors', 'remove', follower.device, ...PATIENCE);
      assert.equal((await ann.ok('anchors', 'add', follower.address, ...PATIENCE)).voters, 3);
    }));
});

describe('an anchor that has moved, and votes beside the founder', () => {
  for (const count of [1, 2]) {
    it(`leaves the founder in its group of ${count + 1}`, () =>
      inWorld(async (world) => {
        const { ann, anchors } = await group(world, count, '--keep-founder');
        const { voters, founderLeft } = await add(ann, await move(anchors[0]!));
        assert.deepEqual([voters, founderLeft], [count + 1, false]);
        await ann.ok('claim', '1.md', ...PATIENCE);
      }));
  }

  it('is called at its new address while it leads', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await group(world, 2, '--keep-founder');
      const [first, second] = anchors as [Anchor, Anchor];
      const moved = await move(first);
      // The group knows it by its old address.
      const leads = ({ address, state }: Json): boolean =>
        state === 'leader' && address.startsWith(first.publicAddress);
      let other = second;
      for (let elections = 0; !(await membersOf(ann)).some(leads); elections++) {
        assert.ok(elections < ELECTIONS_MAX, 'the moved anchor never leads');
        await other.stop();
        other = await other.command.machine.serveAnchor();
        await world.advance(3_000);
      }
      assert.equal((await add(ann, moved)).voters, 3);
    }));
});
