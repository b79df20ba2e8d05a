/** Members beside the features that check rights without the roster: storages, receipts, purges and copies. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const BUCKET = 's3://tasks/team?endpoint=https://storage';
const WEEK_MS = 8 * 86_400_000;

async function begin(world: SimWorld, decider: string): Promise<SimMachine> {
  const ann = world.machine('ann');
  ann.write('n.md', 'Numbers.\n');
  ann.write('secret.txt', 'hunter2\n');
  await ann.ok('init', '--recovery-key', join(world.root, 'ann.recovery'));
  await ann.ok('commit');
  if (decider === BUCKET) {
    await ann.ok('remote', 'add', 'origin', BUCKET);
    await ann.ok('sync');
  }
  await ann.ok('anchors', 'add', decider === BUCKET ? 'origin' : decider);
  await ann.ok('member', 'init', '--yes');
  return ann;
}

async function hire(by: SimMachine, name: string, ...flags: string[]): Promise<SimMachine> {
  const [machine, file] = [by.world.machine(name), join(by.world.root, `for-${name}`)];
  await by.ok('member', 'add', name, '--out', file, ...flags);
  if (!flags.includes('--ci')) await machine.ok('join', file, '.');
  return machine;
}

/** The new owner is alone afterwards. */
async function handOver(from: SimMachine, name: string): Promise<SimMachine> {
  const next = await hire(from, name);
  await from.ok('member', 'set', name, '--role', 'owner');
  await from.ok('member', 'remove', from.name);
  await next.ok('sync');
  return next;
}

const draw = (ci: SimMachine): Promise<unknown> =>
  ci.ok('set', 'n.md', 'build++', '--strong', '--ticket', join(ci.world.root, 'for-ci'));

describe('members', () => {
  it('join, draw numbers and are shut out where a storage decides, and take the decisions back', () =>
    inWorld(async (world) => {
      const ann = await begin(world, BUCKET);
      const ci = await hire(ann, 'ci', '--ci');
      await draw(ci);
      const ben = await handOver(ann, 'ben');
      await world.advance(WEEK_MS);
      const cy = await hire(ben, 'cy', '--role', 'reader');
      for (let n = 0; n < 2; n++) await draw(ci);
      await ben.ok('member', 'remove', 'cy');
      ben.write('later.md', 'Not for former members.\n');
      await ben.ok('sync', '-m', 'later');
      for (const former of [ann, cy]) {
        assert.notEqual((await former.run('sync')).exit, 0);
        assert.equal(former.has('later.md'), false);
      }
      await ben.ok('device', 'rename', 'laptop');
      await ben.ok('purge', 'secret.txt', '--yes');
      assert.match(await ben.text('purge', '--status'), / ben \(laptop\) purged 1 path\n/);
      await ben.ok('sync');
      const dan = world.machine('dan');
      await ben.ok('member', 'add', 'dan', '--out', join(world.root, 'for-dan'));
      const { workspace } = await dan.ok('join', join(world.root, 'for-dan'), '.');
      assert.deepEqual([dan.has('secret.txt'), dan.has('later.md')], [false, true]);
      await dan.ok('set', 'n.md', 'build++', '--strong');
      assert.match(dan.read('n.md'), /build: 4/);
      ci.write('receipt', await dan.text('show', 'n.md', '--strong', '--receipt'));
      await ci.ok('verify', 'receipt', '--workspace', workspace);
      await ben.ok('anchors', 'remove', 'origin');
      await ben.ok('set', 'n.md', 'build++', '--strong');
      await ben.ok('sync');
      await dan.ok('sync');
      assert.match(dan.read('n.md'), /build: 5/);
      assert.match(await dan.text('purge', '--status'), /^device ben \(laptop\): erased$/m);
    }));

  it('go on after a later owner has recovered the group, with an old secret and an old copy', () =>
    inWorld(async (world) => {
      const first = await world.machine('a1').serveAnchor();
      const ann = await begin(world, first.address);
      const ci = await hire(ann, 'ci', '--ci');
      const away = await hire(ann, 'away');
      away.write('away.md', 'Written on a long journey.\n');
      await away.ok('commit');
      const cy = await handOver(await handOver(ann, 'ben'), 'cy');
      await first.stop();
      await world.advance(WEEK_MS);
      await cy.ok('anchors', 'recover');
      world.machine('a1').emptyFolder();
      const second = await world.machine('a1').serveAnchor();
      await cy.ok('anchors', 'add', second.address);
      await draw(ci);
      await away.ok('sync');
      await cy.ok('sync');
      assert.deepEqual([cy.has('away.md'), /build: 1/.test(away.read('n.md'))], [true, true]);
    }));

  it('keep their work and their removals in a backup, a bundle and a rebuilt index', () =>
    inWorld(async (world) => {
      const ann = await begin(world, (await world.machine('a1').serveAnchor()).address);
      const [ben, cy] = [await hire(ann, 'ben'), await hire(ann, 'cy')];
      ben.write('kept.md', 'Delivered.\n');
      await ben.ok('sync', '-m', 'kept');
      await ann.ok('member', 'remove', 'ben');
      ben.write('void.md', 'Too late.\n');
      await ben.ok('commit');
      const [fromBen, fromAnn, backup] = ['b', 'a', 'c'].map((name) =>
        join(world.root, `${name}.file`),
      );
      await ben.ok('bundle', fromBen!);
      await ann.ok('bundle', fromAnn!);
      for (const file of [fromBen, fromAnn]) await cy.run('unbundle', file!);
      await cy.ok('backup', backup!);
      cy.emptyFolder();
      await cy.ok('restore-backup', backup!, '.');
      await cy.ok('reindex');
      await cy.ok('fsck');
      assert.deepEqual([cy.has('kept.md'), cy.has('void.md')], [true, false]);
      await cy.ok('set', 'n.md', 'build++', '--strong');
    }));
});
