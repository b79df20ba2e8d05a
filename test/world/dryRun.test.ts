/** A dry run lists what the sync then does, and changes no file and no history. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../commands/machine.js';
import { Shell } from '../scenarios/runner/shell.js';
import { SimulatedHost } from '../scenarios/runner/simulated.js';
import { inWorld } from './load.js';

const SETUPS = {
  'a folder': 'two-devices',
  'an anchor': 'one-anchor',
  'a storage': 'storage-decides',
};

function contentsOf(folder: string): Record<string, string> {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith('lock'))
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => !/\.wn.(index|tree)/.test(path))
    // This is where a dry run leaves what it has seen, for `wn status`.
    .filter((path) => !/\.wn.remotes.[^/]+\.json$/.test(path));
  return Object.fromEntries(files.map((path) => [path, readFileSync(path, 'base64')]));
}

function filesOf(authors: Json[]): string[] {
  return authors.flatMap(({ deviceName, files }) =>
    files.map(({ path, change }: Json) => `${deviceName} ${change} ${path}`),
  );
}

describe('a dry run', () => {
  for (const [kind, setup] of Object.entries(SETUPS)) {
    it(`with ${kind} foretells the sync, and changes nothing`, () =>
      inWorld(async (world) => {
        await new Shell(new SimulatedHost(world)).run({
          before: '',
          line: `@use ${setup}`,
          below: '',
        });
        const [ann, ben] = [world.machine('ann'), world.machine('ben')];
        const isBehind = async (): Promise<boolean> =>
          (await ben.ok('status')).remotes.some(({ behind }: Json) => behind > 0);
        ann.write('both.md', 'One.\n\nTwo.\n');
        ann.write('clash.md', 'Red.\n');
        await ann.ok('sync', '-m', 'start');
        await ben.ok('sync');
        ann.write('both.md', 'One, by Ann.\n\nTwo.\n');
        ann.write('clash.md', 'Green.\n');
        ann.write('photo.bin', Buffer.alloc(100_000, 0).fill('ab\0'));
        await ann.ok('sync', '-m', 'ann');
        ben.write('both.md', 'One.\n\nTwo, by Ben.\n');
        ben.write('clash.md', 'Blue.\n');
        await ben.ok('commit', '-m', 'ben');
        ben.write('draft.md', 'Later.\n');

        const before = contentsOf(ben.folder);
        const dry = await ben.ok('sync', '--dry-run', '-p', '-m', 'draft', '--json');
        assert.deepEqual(filesOf(dry.incoming), [
          'ann modified both.md',
          'ann modified clash.md',
          'ann added photo.bin',
        ]);
        assert.deepEqual(filesOf(dry.outgoing), ['ben modified both.md', 'ben modified clash.md']);
        assert.deepEqual(dry.uncommitted, ['draft.md']);
        assert.match(JSON.stringify(dry.incoming[0].diffs[0]), /\+One, by Ann/);
        assert.deepEqual((await ben.ok('push', '--dry-run')).incoming, []);
        assert.deepEqual((await ben.ok('pull', '--dry-run')).outgoing, []);
        assert.deepEqual(contentsOf(ben.folder), before);
        assert.equal(await isBehind(), true);
        await ann.ok('sync');
        assert.equal(ann.read('clash.md'), 'Green.\n');
        await ben.ok('commit', '-m', 'draft');
        assert.equal(ben.has('photo.bin'), false);

        const real = await ben.ok('sync');
        assert.deepEqual(real.combined, ['both.md', 'clash.md']);
        assert.deepEqual(real.conflicted, [{ path: 'clash.md', kind: 'text', line: 1 }]);
        assert.deepEqual([dry.combined, dry.conflicted], [real.combined, real.conflicted]);
        assert.equal(ben.read('photo.bin').length, 100_000);
        const again = await ben.ok('sync');
        assert.deepEqual([again.combined, again.conflicted], [undefined, undefined]);
        const idle = await ben.ok('sync', '--dry-run');
        assert.deepEqual([idle.incoming, idle.outgoing], [[], []]);
        await ann.ok('sync');
        ann.write('decided.md', 'Yes.\n');
        await ann.ok('commit', '--strong', 'decided.md');
        await ann.ok('sync');
        await ben.ok('fetch');
        assert.equal(await isBehind(), true);
        await ben.ok('sync');
        assert.equal(await isBehind(), false);
        // A remote that had noted the dry run would take this device for a restored one.
        for (const { output } of world.commands) assert.doesNotMatch(output, /fewer commits/);
      }));
  }

  it('lists content that goes only in the history, and its hints erase that', () =>
    inWorld(async (world) => {
      await new Shell(new SimulatedHost(world)).run({
        before: '',
        line: '@use two-devices',
        below: '',
      });
      const [ann, ben] = [world.machine('ann'), world.machine('ben')];
      await ann.ok('remote', 'add', 'lap', ben.folder);
      for (const name of ['back.md', 'grown.md', 'part.md', 'old.md']) ann.write(name, `${name}\n`);
      await ann.ok('sync', '-m', 'start');
      ann.write('priv.txt', 'salary\n');
      ann.write('back.md', 'back.md\nsalary\n');
      await ann.ok('commit', '-m', 'oops');
      await ann.ok('undo');
      const text = await ann.text('sync', '--dry-run', '-p');
      assert.doesNotMatch(text, /No file would go/);
      assert.equal(text.match(/^\+salary$/gm)?.length, 2);
      assert.match(text, /wn purge priv.txt\n/);
      assert.match(text, /wn purge back.md --keep\n/);

      ann.write('dir/scan.bin', Buffer.of(0, 255));
      ann.write('part.md', 'part.md\nsalary\nfine\n');
      ann.write('grown.md', 'grown.md\none\n');
      await ann.ok('commit', '-m', 'more');
      ann.write('part.md', 'part.md\nfine\n');
      ann.write('grown.md', 'grown.md\none\ntwo\n');
      await ann.ok('commit', '-m', 'less');
      await ann.ok('rm', 'dir');
      await ann.ok('rm', 'old.md');
      const { historyOnly } = await ann.ok('push', '--dry-run');
      assert.deepEqual(historyOnly, [
        { path: 'back.md', deleted: false },
        { path: 'dir/scan.bin', deleted: true },
        { path: 'part.md', deleted: false },
        { path: 'priv.txt', deleted: true },
      ]);
      assert.deepEqual((await ann.ok('pull', '--dry-run')).historyOnly, []);

      await ann.ok('purge', ...(historyOnly as Json[]).map(({ path }) => path), '--keep', '--yes');
      assert.deepEqual((await ann.ok('sync', '--dry-run')).historyOnly, []);
      await ann.ok('sync');
      assert.equal(ben.read('part.md'), 'part.md\nfine\n');
      assert.doesNotMatch(await ben.text('log', '-p'), /salary/);
    }));
});
