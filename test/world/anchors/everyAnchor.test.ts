/** Copies and tickets while anchors are away, replaced or moved. Nobody edits a remote. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

type Anchor = Awaited<ReturnType<SimMachine['serveAnchor']>>;

/** Ann's workspace with an anchor on each host, and Ben, who has joined with the file `ticket`. */
async function team(world: SimWorld, ...hosts: readonly string[]) {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  ann.write('t.md', '---\nbuild: 0\n---\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit');
  const anchors: Anchor[] = [];
  for (const host of hosts) anchors.push(await addAnchor(ann, host));
  await ann.ok('invite', '--act', 'write,strong,execute', '--out', '../ticket');
  await ann.ok('sync');
  await ben.ok('join', '../ticket', '.');
  return { ann, ben, anchors };
}

async function addAnchor(ann: SimMachine, host: string): Promise<Anchor> {
  const anchor = await ann.world.machine(host).serveAnchor();
  await ann.ok('anchors', 'add', anchor.address);
  return anchor;
}

async function wipe({ command }: Anchor): Promise<void> {
  await command.kill();
  rmSync(join(command.machine.folder, 'root'), { recursive: true });
}

const deviceOf = ({ publicAddress }: Anchor): string =>
  `did:key:${new URL(publicAddress).username}`;

async function addressesOf(machine: SimMachine): Promise<string[]> {
  const { items } = await machine.ok('remote', 'list');
  return items.map(({ url }: { url: string }) => url.replace(/\/\w+$/, '')).sort();
}

async function drawAsRunner(runner: SimMachine): Promise<number> {
  await runner.ok('join', '../ticket', '.', '--as', 'ci');
  return (await runner.ok('set', 't.md', 'build++', '--strong')).values.build;
}

describe('every anchor serves a copy or a ticket', function () {
  it('goes on while each of three is wiped and replaced at its address', () =>
    inWorld(async (world) => {
      const { ann, ben, anchors } = await team(world, 'a1', 'a2', 'a3');
      const sleeper = world.machine('sleeper');
      await sleeper.ok('join', '../ticket', '.');
      const present: string[] = [];
      for (const [at, old] of anchors.entries()) {
        await wipe(old);
        for (const device of [ann, ben]) await device.ok('schedule', 'run');
        assert.equal(await drawAsRunner(world.machine(`runner${at}`)), at + 1);
        await ann.ok('anchors', 'remove', deviceOf(old));
        present.push((await addAnchor(ann, `a${at + 1}`)).publicAddress);
      }
      // These two know none of the present keys.
      assert.equal(await drawAsRunner(world.machine('late')), 4);
      assert.equal((await sleeper.ok('set', 't.md', 'build++', '--strong')).values.build, 5);
      for (const device of [ann, ben, sleeper]) {
        await device.ok('sync');
        assert.deepEqual(await addressesOf(device), present.sort());
      }
      await ben.ok('sync', 'origin');
    }));

  it('needs one answer, but a remote that the user added or named must answer itself', () =>
    inWorld(async (world) => {
      const { ann, ben, anchors } = await team(world, 'a1', 'a2');
      const { addresses } = await ann.ok('invite', '--via', 'anchor-2');
      assert.match(addresses.join(' '), /^\S+@a2:5000\S+$/);
      world.network.cut('ben', 'a1');
      for (const command of ['push', 'pull', 'sync']) {
        const startMs = world.clock.monotonicMs();
        const { remotes } = await ben.ok(command, '--retry', '5m');
        assert.equal(remotes[0].through ?? remotes[0].coveredBy, 'anchor-2');
        assert.ok(world.clock.monotonicMs() - startMs < 3_000, 'it waited for the silent anchor');
      }
      await ben.ok('status', '--check');
      assert.equal((await ben.run('sync', 'origin', 'anchor-2')).exit, 3);
      await ben.ok('remote', 'add', 'usb', '../unplugged');
      assert.equal((await ben.run('sync')).exit, 3);
      await ben.ok('remote', 'remove', 'usb');
      for (const { command } of anchors) await command.kill();
      assert.equal((await ben.run('sync')).failure?.code, 'unreachable');
      await ben.ok('sync', '--tolerate', '1h');
    }));

  for (const command of ['sync --follow', 'worker', 'up --foreground --listen 127.0.0.1:5000']) {
    it(`takes wn ${command} along to a new address`, () =>
      inWorld(async (world) => {
        const { ann, ben, anchors } = await team(world, 'a1');
        const running = ben.start(...command.split(' '));
        await world.advance(1_000);
        await addAnchor(ann, 'b1');
        await world.advance(2_000);
        await ann.ok('anchors', 'remove', deviceOf(anchors[0]!));
        await wipe(anchors[0]!);
        ann.write('new.md', 'Hello.\n');
        await ann.ok('sync', '--commit');
        await world.advance(5_000);
        assert.equal((await running.stop()).exit, 0, running.output);
        assert.equal(ben.read('new.md'), 'Hello.\n');
      }));
  }

  it('refuses a new key without the right to vote, and finds the group by a new ticket', () =>
    inWorld(async (world) => {
      const { ann, ben, anchors } = await team(world, 'a1');
      const { publicAddress: address } = await addAnchor(ann, 'b1');
      await ann.ok('anchors', 'remove', deviceOf(anchors[0]!));
      await wipe(anchors[0]!);
      await ann.ok('invite', '--out', '../new-ticket');
      await world.machine('a1').ok('join', '../new-ticket', '.');
      await world.machine('a1').serve('serve', '--listen', 'a1:5000');
      const refused = [await ben.run('sync'), await world.machine('ci').run('join', '../ticket')];
      for (const { failure } of refused) assert.match(failure?.message ?? '', /no right to vote/);
      await ben.ok('join', '../new-ticket');
      await ben.ok('sync');
      assert.deepEqual(await addressesOf(ben), [address]);
    }));
});
