/** `wn gc` beside commands that have stored chunks which nothing refers to yet. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inWorld } from './load.js';
import { assertCopiesAgree, binaryWith, BUCKET, invite } from './purge/secrets.js';
import type { SimMachine, SimWorld } from './world.js';

async function startAnn(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  ann.write('a.md', 'a\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  return ann;
}

/** Sweeps again and again, from the moment at which the command has stored chunks. */
async function sweepDuring(machine: SimMachine, ...argv: string[]): Promise<void> {
  const packs = join(machine.folder, '.wn/blobs/packs');
  const count = () => (existsSync(packs) ? readdirSync(packs).length : 0);
  const [before, command] = [count(), machine.start(...argv)];
  await machine.world.until(() => count() > before || !command.isRunning);
  assert.ok(command.isRunning, `wn ${argv[0]} ended before the first sweep`);
  while (command.isRunning) {
    await machine.ok('gc', '--lock-timeout', '1m');
    // Lets the command have the lock, too.
    await machine.world.advance(25);
  }
  assert.equal((await command.wait()).exit, 0, command.output);
}

const bytesAt = ({ folder }: SimMachine, path: string) => readFileSync(join(folder, path));

describe('wn gc', () => {
  it('frees temporary files and the copies that kills have left', () =>
    inWorld(async (world) => {
      const ann = await startAnn(world);
      const left = ['.wn-tmp-1', 'strong/.wn-tmp-2', 'dry-run/logs/a', 'mending/a'];
      for (const path of left) ann.write(`.wn/${path}`, '12345');
      assert.equal((await ann.ok('gc')).freed, 20);
      for (const path of [...left, 'dry-run'])
        assert.ok(!existsSync(join(ann.folder, '.wn', path)));
    }));

  for (const route of ['an anchor', 'a bucket']) {
    it(`loses nothing beside a strong commit, a commit and a pull over ${route}`, () =>
      inWorld(async (world) => {
        const ann = await startAnn(world);
        if (route === 'a bucket') await ann.ok('remote', 'add', 'bucket', BUCKET);
        const address =
          route === 'a bucket' ? 'bucket' : (await world.machine('a1').serveAnchor()).address;
        await ann.ok('anchors', 'add', address);
        await ann.ok('sync');
        const ben = await invite(ann, 'ben');
        const [strong, plain] = [binaryWith('strong', 400_000), binaryWith('plain', 2_000_000)];
        ann.write('strong.bin', strong);
        await sweepDuring(ann, 'commit', '--strong', '--force');
        ann.write('plain.bin', plain);
        await sweepDuring(ann, 'commit', '--force', '-m', 'plain');
        await ann.ok('sync');
        await sweepDuring(ben, 'sync');
        assert.ok(bytesAt(ben, 'strong.bin').equals(strong));
        assert.ok(bytesAt(ben, 'plain.bin').equals(plain));
        await assertCopiesAgree(ann, ben);
      }));
  }

  it('keeps the chunks of a request whose outcome is unknown, and frees those of a refused one', () =>
    inWorld(async (world) => {
      const ann = await startAnn(world);
      const { address } = await world.machine('a1').serveAnchor();
      await ann.ok('anchors', 'add', address);
      await ann.ok('set', 'a.md', 'owner=ann', '--strong');
      ann.write('refused.bin', binaryWith('refused', 200_000));
      const refused = await ann.run('commit', '--strong', '--force', '--expect', 'a.md#owner=ben');
      assert.equal(refused.exit, 14);
      assert.ok((await ann.ok('gc')).freed >= 200_000);

      const content = binaryWith('waiting', 200_000);
      ann.write('refused.bin', content);
      const command = ann.start('commit', '--strong', '--force');
      const pending = join(ann.folder, '.wn/strong/pending');
      await world.until(
        () => existsSync(pending) && readdirSync(pending).some((name) => !name.startsWith('.')),
      );
      await command.kill();
      assert.equal((await ann.ok('gc')).freed, 0);
      await ann.ok('commit', '--resume');
      await ann.ok('sync');
      assert.ok(bytesAt(await invite(ann, 'ben'), 'refused.bin').equals(content));
    }));
});
