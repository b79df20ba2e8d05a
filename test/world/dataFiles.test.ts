/** What the table of the files in `.wn` says about damage happens, and `wn stats` and `wn fsck` follow it. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { rowOfDataFile, type DamageRule } from '../../src/repo/dataFiles.js';
import { filesBelow } from '../support/findSecrets.js';
import { inWorld } from './load.js';
import { binaryWith, BUCKET, invite } from './purge/secrets.js';
import type { SimMachine, SimWorld } from './world.js';

const HARMS: Record<string, (file: string, bytes: Buffer) => void> = {
  'has a flipped bit': (file, bytes) => {
    // Some files end in zeros that are kept for later writes.
    const middle = Math.max(0, bytes.findLastIndex(Boolean)) >> 1;
    // People may edit the configuration, so a change that leaves it valid counts as their edit.
    bytes[file.endsWith('config') ? 0 : middle]! ^= 1;
    fs.writeFileSync(file, bytes);
  },
  'is gone': (file) => fs.rmSync(file),
};

/** What the user types, by the file's row. Each command must succeed. */
const REMEDIES: Record<Exclude<DamageRule, 'lost'>, string[][]> = {
  harmless: [['sync']],
  fetched: [['sync']],
  rebuilt: [['fsck', '--repair'], ['sync']],
};

/** Ben's copy has chunks, decisions, a purge, two remotes, and an edit that was put aside. */
async function usedCopy(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  for (const name of ['a', 'b', 'gone']) ann.write(`${name}.md`, `---\nn: 0\n---\n${name}\n`);
  ann.write('photo.bin', binaryWith('photo', 60_000));
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  await ann.ok('remote', 'add', 'bucket', BUCKET);
  await ann.ok('sync');
  const ben = await invite(ann, 'ben');
  await ben.ok('remote', 'add', 'ann', ann.folder);
  await ann.ok('set', 'a.md', 'n++', '--strong');
  await ann.ok('purge', 'gone.md', '--yes');
  ben.write('b.md', 'Changed by Ben.\n');
  await ben.ok('sync', '-m', 'edit');
  await ben.ok('sync');
  ben.write('.wn/aside/2026-01-01/b.md', 'An earlier edit.\n');
  return ben;
}

const dataOf = ({ folder }: SimMachine) => filesBelow(join(folder, '.wn'));
const workOf = (machine: SimMachine) => machine.files().map((path) => [path, machine.read(path)]);

describe('the table of the files in .wn', () => {
  for (const [harm, apply] of Object.entries(HARMS)) {
    it(`says what happens if a file ${harm}`, () =>
      inWorld(async (world) => {
        const ben = await usedCopy(world);
        const [work, { viewHash }] = [workOf(ben), await ben.ok('fsck')];
        const [tried, wrong] = [new Set<DamageRule>(), [] as string[]];
        for (const [path] of dataOf(ben).sort(([a], [b]) => (a < b ? -1 : 1))) {
          const [file, { damage }] = [join(ben.folder, '.wn', path), rowOfDataFile(path)!];
          // An earlier repair may have replaced the file.
          const bytes = fs.existsSync(file) ? fs.readFileSync(file) : Buffer.alloc(0);
          if (bytes.length === 0) continue;
          tried.add(damage);
          apply(file, Buffer.from(bytes));
          const commands = damage === 'lost' ? [] : [...REMEDIES[damage], ['fsck', '--full']];
          for (const argv of commands) {
            const { exit, failure, result } = await ben.run(...argv);
            if (exit === 0 && (result.viewHash ?? viewHash) === viewHash) continue;
            wrong.push(`${path} (${damage}): wn ${argv.join(' ')}: ${exit} ${failure?.message}`);
            fs.writeFileSync(file, bytes);
            break;
          }
          if (damage !== 'lost') continue;
          // Nothing brings the file back, but its loss must not cost more.
          assert.notEqual((await ben.run('sync')).failure?.code, 'internal', path);
          fs.writeFileSync(file, bytes);
        }
        assert.deepEqual(wrong, []);
        assert.deepEqual(workOf(ben), work);
        assert.equal(tried.size, 4);
      }));
  }

  it('gives each byte its part in wn stats, and lets wn fsck name a file without a row', () =>
    inWorld(async (world) => {
      const ben = await usedCopy(world);
      assert.equal((await ben.ok('fsck')).unknown, undefined);
      const before = (await ben.ok('stats')).bytes;
      const added = {
        'aside/2026-01-02/a.md': 100,
        'purges/edits/x/a.md': 20,
        'strong/forks/1': 300,
        'hooks/preview/a.md': 4_000,
        'logs/.wn-tmp-1': 500,
        'notes/mine.txt': 60,
      };
      for (const [path, size] of Object.entries(added)) ben.write(`.wn/${path}`, 'x'.repeat(size));

      const { bytes } = await ben.ok('stats');
      const grown = Object.keys(bytes).map((part) => [part, bytes[part] - before[part]]);
      assert.deepEqual(Object.fromEntries(grown), {
        ...{ logs: 0, blobs: 0, index: 0, tree: 0 },
        ...{ strong: 300, aside: 120, other: 4_560 },
      });
      assert.equal(
        Object.values<number>(bytes).reduce((sum, size) => sum + size),
        dataOf(ben).reduce((sum, [, content]) => sum + content.length, 0),
      );
      assert.match(await ben.text('stats'), /bytes +logs \d+, .*strong \d+, aside \d+, other \d+/);
      assert.match(await ben.text('stats', '--prometheus'), /^wn_bytes\{kind="aside"\} 137$/m);

      const { exit, result, text } = await ben.run('fsck', '--repair');
      assert.deepEqual([exit, result.ok, result.unknown], [0, true, ['notes/mine.txt']]);
      assert.match(text, /notes\/mine\.txt is no file of this version/);
      assert.ok(ben.has('.wn/notes/mine.txt'));
    }));
});
