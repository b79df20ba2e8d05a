/** A new anchor belongs to whoever has seen its output. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { decodeTicket } from '../../../src/caps/ticket.js';
import { inWorld } from '../load.js';
import type { SimMachine } from '../world.js';

const ROOT = ['--root', 'root'];

const secretIn = (address: string): string => /^wn:\/\/\w{48}(\w*)/.exec(address)![1]!;

async function found(machine: SimMachine): Promise<SimMachine> {
  machine.write('t.md', 'A task.\n');
  await machine.ok('init', '--no-recovery-key');
  await machine.ok('commit');
  return machine;
}

async function assertRefused(machine: SimMachine, address: string): Promise<void> {
  const { exit, failure } = await machine.run('anchors', 'add', address);
  assert.equal(exit, 12, failure?.message);
}

function filesWith(text: string, folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => {
    const file = join(folder, name);
    return statSync(file).isFile() && readFileSync(file).includes(text);
  });
}

describe('a new anchor', () => {
  it('refuses a stranger who knows its key or guesses, and takes the printed address', () =>
    inWorld(async (world) => {
      const [ann, eve] = [await found(world.machine('ann')), await found(world.machine('eve'))];
      const host = world.machine('a1');
      const { address, publicAddress } = await host.serveAnchor();
      assert.match(address, /^wn:\/\/[A-Za-z0-9]{74}@a1:5000$/);
      await assertRefused(eve, publicAddress);
      await assertRefused(eve, address.replace(secretIn(address), '0'.repeat(26)));
      assert.equal((await eve.run('anchors', 'add', address.replace(/.@/, '@'))).exit, 2);
      assert.deepEqual((await host.ok('anchor', 'owner', ...ROOT)).owners, []);
      await ann.ok('anchors', 'add', address);
      const { owners } = await host.ok('anchor', 'owner', ...ROOT);
      assert.deepEqual(owners, [(await ann.ok('id')).device]);
    }));

  it('keeps its secret across restarts, and spends it on the first owner', () =>
    inWorld(async (world) => {
      const [ann, eve] = [await found(world.machine('ann')), await found(world.machine('eve'))];
      const host = world.machine('a1');
      const first = await host.serveAnchor();
      await first.command.kill();
      const second = await host.serveAnchor();
      assert.equal(second.address, first.address);
      assert.equal(host.read('root/address'), `${first.address}\n`);
      await ann.ok('anchors', 'add', first.address);
      await assertRefused(eve, first.address);
      await second.stop();
      assert.equal((await host.serveAnchor()).address, first.publicAddress);
      await ann.ok('anchors', 'add', first.address);
      host.remove('root/owner');
      await assertRefused(eve, first.address);
    }));

  it('spends its secret on an owner that its operator names', () =>
    inWorld(async (world) => {
      const [ann, eve] = [await found(world.machine('ann')), await found(world.machine('eve'))];
      const { device } = await ann.ok('id');
      const [a1, a2] = [world.machine('a1'), world.machine('a2')];
      const [named, listed] = [await a1.serveAnchor(), await a2.serveAnchor()];
      await a1.ok('anchor', 'owner', device, ...ROOT);
      await listed.stop();
      a2.write('root/anchor.json', JSON.stringify({ owners: [device] }));
      const again = await a2.serveAnchor();
      assert.equal(again.address, listed.publicAddress);
      for (const { address, publicAddress } of [named, listed]) {
        await assertRefused(eve, address);
        await ann.ok('anchors', 'add', publicAddress);
      }
      await again.stop();
      a2.remove('root/anchor.json');
      await a2.serveAnchor();
      await assertRefused(eve, listed.address);
    }));

  it('makes a new secret if its file is empty', () =>
    inWorld(async (world) => {
      const host = world.machine('a1');
      await (await host.serveAnchor()).stop();
      host.write('root/secret', '');
      const { address } = await host.serveAnchor();
      assert.equal(secretIn(address).length, 26);
      await (await found(world.machine('ann'))).ok('anchors', 'add', address);
    }));

  it('has an address that works in each command, and none of them stores the secret', () =>
    inWorld(async (world) => {
      const [ann, host] = [await found(world.machine('ann')), world.machine('a1')];
      const { address } = await host.serveAnchor();
      const secret = secretIn(address);
      const run = async (machine: SimMachine, ...argv: string[]) => {
        const result = await machine.ok(...argv);
        assert.ok(!JSON.stringify(result).includes(secret), argv.join(' '));
        return result;
      };
      const { ticket: forAnchor } = await run(ann, 'invite', '--act', 'read');
      const { workspace } = await run(host, 'anchor', 'allow', forAnchor, ...ROOT);
      const whole = `${address}/${workspace}`;
      await run(ann, 'remote', 'add', 'far', whole);
      await run(ann, 'remote', 'set-url', 'far', address);
      await run(ann, 'sync');
      const { ticket } = await run(ann, 'invite', '--via', address);
      assert.ok(!decodeTicket(ticket, 0).addresses.join().includes(secret));
      await run(world.machine('ben'), 'join', ticket, '.', '--via', whole);
      await run(ann, 'clone', whole, '../second');
      await run(ann, 'anchors', 'add', address, '--keep-founder');
      await run(ann, 'anchors', 'status');
      await run(host, 'anchor', 'list', ...ROOT);
      assert.deepEqual(filesWith(secret, world.root), [join('a1', 'root', 'address')]);
      await run(ann, 'anchors', 'remove', address);
    }));

  it('is added by the name of a remote that has got its printed address', () =>
    inWorld(async (world) => {
      const ann = await found(world.machine('ann'));
      const [one, two] = [
        await world.machine('a1').serveAnchor(),
        await world.machine('a2').serveAnchor(),
      ];
      await ann.ok('remote', 'add', 'one', one.address);
      await ann.ok('remote', 'add', 'two', two.publicAddress);
      await ann.ok('remote', 'set-url', 'two', two.address);
      assert.deepEqual(filesWith(secretIn(one.address), ann.folder), []);
      for (const name of ['one', 'two']) await ann.ok('anchors', 'add', name);
    }));
});
