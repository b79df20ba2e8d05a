/** A command that moves the workspace to a new format first checks who can follow. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { loadWorld } from '../load.js';
import type { SimWorld as World } from '../world.js';

/** Lets the test change the protocols that the programs of the world offer. */
const OPEN_PROTOCOLS = {
  file: 'sync/session/frames.ts',
  pattern: /(?<=SYNC_VERSIONS: readonly number\[\] = )/,
  replacement: 'globalThis.offeredProtocols = ',
};

async function inWorld(test: (world: World) => Promise<void>): Promise<void> {
  const world = (await loadWorld(OPEN_PROTOCOLS))();
  await test(world).finally(() => world.dispose());
}

/** Meanwhile, all programs offer only the protocols of an earlier release. */
async function withProtocol<T>(newest: number, work: () => Promise<T>): Promise<T> {
  const { offeredProtocols } = globalThis as unknown as { offeredProtocols: number[] };
  const later = offeredProtocols.splice(newest);
  return work().finally(() => offeredProtocols.push(...later));
}

/** The anchor a1 decides. Ann has synced with it and with Ben only by this protocol. */
async function workspaceWith(world: World, protocol: number) {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  const anchor = await world.machine('a1').serveAnchor();
  await withProtocol(protocol, async () => {
    ann.write('a.md', 'One.\n');
    await ann.ok('init');
    await ann.ok('commit', '-m', 'start');
    await ann.ok('anchors', 'add', anchor.address);
    await ann.ok('invite', '--out', join(world.root, 'ticket'));
    await ben.ok('join', join(world.root, 'ticket'), '.');
    await ann.ok('sync');
  });
  return { ann, ben, anchor };
}

describe('a move to a new format', () => {
  const COMMANDS = [
    [7, 'upgrade-format'],
    [7, 'upgrade-format', '--dry-run'],
    [7, 'member', 'init', '--yes'],
    [5, 'purge', 'a.md', '--yes'],
  ] as const;
  for (const [protocol, ...argv] of COMMANDS) {
    it(`by wn ${argv.join(' ')} waits until the anchor is updated`, () =>
      inWorld(async (world) => {
        const { ann } = await workspaceWith(world, protocol);
        await withProtocol(protocol, async () => {
          const before = await ann.ok('log');
          const { failure } = await ann.run(...argv);
          assert.equal(failure?.code, 'unknown_format');
          assert.deepEqual(failure.details['anchors'], ['anchor']);
          assert.deepEqual(await ann.ok('log'), before);
          await ann.ok('sync');
        });
        assert.equal((await ann.ok(...argv)).outdated, undefined);
      }));
  }

  it('remembers an anchor that is away, and goes on with --force', () =>
    inWorld(async (world) => {
      const { ann, anchor } = await workspaceWith(world, 7);
      await anchor.stop();
      assert.equal((await ann.run('upgrade-format')).failure?.code, 'unknown_format');
      const { upgraded, outdated } = await ann.ok('upgrade-format', '--force');
      assert.deepEqual([upgraded, outdated], [true, ['anchor']]);
    }));

  it('names a device that has called with an earlier wn, and goes on', () =>
    inWorld(async (world) => {
      const [ann, ben] = [world.machine('ann'), world.machine('ben')];
      await ann.ok('init');
      const { address } = await ann.serve('serve', '--listen', 'ann:5000');
      await ann.ok('invite', '--via', address, '--out', join(world.root, 'ticket'));
      await withProtocol(7, async () => {
        await ben.ok('join', join(world.root, 'ticket'), '.');
        await ben.ok('sync');
      });
      // The simulated program calls itself by today's version, which an earlier one wouldn't.
      ann.remove('.wn/remotes/programs');
      assert.deepEqual((await ann.ok('member', 'init', '--yes')).outdated, ['ben']);
    }));

  it('says that it stays if the forced command then fails', () =>
    inWorld(async (world) => {
      const { ann } = await workspaceWith(world, 7);
      const { failure } = await withProtocol(7, () =>
        ann.run('member', 'init', '--yes', '--force'),
      );
      assert.match(failure?.hint ?? '', /^the workspace now has format 4, for good/);
      assert.doesNotMatch(`${failure?.message} ${failure?.hint}`, /nothing was changed/);
    }));
});
