/** Scheduled runs and autosaves between the steps of strong work. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { encodeCheckedJson } from '../../src/core/encoding/checkedJson.js';
import { openDiskStorage } from '../../src/node/disk/storage.js';
import { TreeState } from '../../src/tree/snapshot/state.js';
import { shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';

const rota = (monday: string, friday: string): string =>
  `# Rota\n\n- Monday: ${monday}\n- Tuesday: free\n- Wednesday: free\n- Friday: ${friday}\n`;

function withPair(test: (ann: SimMachine, ben: SimMachine, world: SimWorld) => Promise<void>) {
  return inWorld(async (world) => {
    const [ann, ben] = [world.machine('desk'), world.machine('ben')];
    for (const name of ['proxy.conf', 'old.conf']) ann.write(name, `${name} 8080\n`);
    await shareFolder(world, 'folder', [ben]);
    ann.write('rota.md', rota('free', 'free'));
    await ann.ok('commit', '--strong');
    await ben.ok('sync');
    await test(ann, ben, world);
  });
}

/** Each returns what it has printed. */
const RUNS: Record<string, (who: SimMachine) => Promise<string>> = {
  'a scheduled run': (who) => printed(who, 'schedule', 'run', '--quiet', '--commit'),
  'a sync without a terminal': (who) => printed(who, 'sync', '-m', 'work'),
  async 'wn up'(who) {
    const up = await who.serve('up', '--foreground', '--listen', '127.0.0.1:5000');
    await who.world.advance(10_000);
    await up.command.stop();
    return up.command.output;
  },
};

async function printed(who: SimMachine, ...argv: string[]): Promise<string> {
  const { text, notices, failure } = await who.run(...argv);
  return `${text}${notices}${failure?.message ?? ''}`;
}

async function loseRace(ann: SimMachine, ben: SimMachine): Promise<void> {
  ann.write('rota.md', rota('ann', 'ann'));
  await ann.ok('commit', '--strong');
  ben.write('rota.md', rota('free', 'ben'));
  assert.equal((await ben.run('commit', '--strong', '-m', 'move')).exit, 14);
}

for (const [name, run] of Object.entries(RUNS))
  describe(`strong work and ${name}`, () => {
    it('still asks about a save from an old buffer', () =>
      withPair(async (ann, ben) => {
        ann.write('rota.md', rota('ann', 'free'));
        await ann.ok('commit', '--strong');
        await ben.ok('sync');
        ben.write('rota.md', rota('free', 'ben'));
        await run(ben);
        const { exit, failure } = await ben.run('commit', '--strong', 'rota.md');
        assert.deepEqual([exit, failure!.code], [3, 'stale_save']);
        assert.match(failure!.message, /Monday: ann/);
      }));

    it('sends no part of a commit that has lost, and all else', () =>
      withPair(async (ann, ben) => {
        ben.write('proxy.conf', 'proxy.conf 7070\n');
        ben.write('new.yaml', 'port: 7070\n');
        ben.remove('old.conf');
        await loseRace(ann, ben);
        ben.write('other.md', 'Unrelated.\n');
        await run(ben);
        const atAnn = () => [ann.read('proxy.conf'), ann.has('new.yaml'), ann.has('old.conf')];
        assert.deepEqual(atAnn(), ['proxy.conf 8080\n', false, true]);
        assert.ok(ann.has('other.md'));
        const { exit, result } = await ben.run('status', '--check');
        assert.deepEqual(
          [exit, result.needStrong.map(({ path }) => path).sort()],
          [4, ['new.yaml', 'old.conf', 'proxy.conf', 'rota.md']],
        );
        await ben.ok('conflicts', 'rota.md', '--resolve', 'mine');
        await run(ben);
        assert.deepEqual(atAnn(), ['proxy.conf 8080\n', false, true]);
        await ben.ok('restore', 'rota.md', '--discard');
        await run(ben);
        assert.deepEqual(atAnn(), ['proxy.conf 8080\n', false, true]);
        await ben.ok('commit', '--drop', 'proxy.conf');
        await run(ben);
        assert.deepEqual(atAnn(), ['proxy.conf 7070\n', true, false]);
      }));
  });

describe('a pending commit', () => {
  async function failOnCondition(ben: SimMachine): Promise<void> {
    ben.write('proxy.conf', 'proxy.conf 7070\n');
    const { exit } = await ben.run('commit', '--strong', '--expect', 'rota.md#open=yes');
    assert.equal(exit, 14);
  }

  it('gets the changes of others under wn up, which sends it at once after a drop', () =>
    withPair(async (ann, ben, world) => {
      ben.write('old.conf', 'old.conf 8080\n\nlevel 1\n\nname a\n');
      await ben.ok('sync', '-m', 'more');
      ben.write('old.conf', 'old.conf 7070\n\nlevel 1\n\nname a\n');
      await failOnCondition(ben);
      const up = await ben.serve('up', '--foreground', '--listen', '127.0.0.1:5000');
      ann.write('old.conf', 'old.conf 8080\n\nlevel 1\n\nname b\n');
      await ann.ok('commit');
      await world.advance(60_000);
      assert.equal(ben.read('old.conf'), 'old.conf 7070\n\nlevel 1\n\nname b\n');
      assert.equal(ann.read('proxy.conf'), 'proxy.conf 8080\n');
      assert.deepEqual((await ben.ok('commit', '--drop', 'proxy.conf')).toSend, [
        'old.conf',
        'proxy.conf',
      ]);
      await world.advance(3_000);
      assert.equal(ann.read('proxy.conf'), 'proxy.conf 7070\n');
      await up.command.stop();
    }));

  it('has one line in wn doctor', () =>
    withPair(async (_, ben) => {
      await failOnCondition(ben);
      assert.equal((await printed(ben, 'doctor')).match(/pending commit/g)?.length, 1);
    }));

  it('is imported from what 0.8.0 has stored', () =>
    withPair(async (ann, ben) => {
      ben.write('proxy.conf', 'proxy.conf 7070\n');
      await loseRace(ann, ben);
      const storage = openDiskStorage(join(ben.folder, '.wn'));
      const { entries } = await TreeState.load(storage, () => true);
      const files = ['proxy.conf', 'rota.md'].map((path) => ({
        path,
        node: entries.get(path)!.node,
      }));
      const edits = [`${files[1]!.node} ${entries.get('rota.md')!.hash}`];
      const commits = [{ message: 'move', under: files, files, expect: [], edits }];
      for (const path of await storage.list('tree/pending')) await storage.remove(path);
      await storage.replace('tree/commits-to-repeat.json', encodeCheckedJson({ commits }));
      storage.close();
      for (const step of [() => ben.ok('status'), () => RUNS['a scheduled run']!(ben)]) {
        await step();
        const [{ commitWith }] = (await ben.ok('status')).pendingCommits;
        assert.equal(commitWith, 'wn commit --strong -m move proxy.conf rota.md');
      }
      assert.equal(ann.read('proxy.conf'), 'proxy.conf 8080\n');
      assert.ok(!ben.has('.wn/tree/commits-to-repeat.json'));
    }));
});

describe('a lost race', () => {
  it('is mailed once, with the files that wait for it', () =>
    withPair(async (ann, ben) => {
      ben.write('proxy.conf', 'proxy.conf 7070\n');
      await loseRace(ann, ben);
      assert.match(await RUNS['a scheduled run']!(ben), /proxy\.conf/);
      assert.equal(await RUNS['a scheduled run']!(ben), '');
    }));

  it('holds later edits of a named file that a run had saved before', () =>
    withPair(async (ann, ben) => {
      ben.write('proxy.conf', 'proxy.conf 7070\n');
      await RUNS['a scheduled run']!(ben);
      ann.write('rota.md', rota('ann', 'ann'));
      await ann.ok('commit', '--strong');
      ben.write('rota.md', rota('free', 'ben'));
      assert.equal((await ben.run('commit', '--strong', 'rota.md', 'proxy.conf')).exit, 14);
      ben.write('proxy.conf', 'proxy.conf 6060\n');
      await RUNS['a scheduled run']!(ben);
      assert.equal(ann.read('proxy.conf'), 'proxy.conf 7070\n');
    }));

  it('shows the lines of the file around a place, while code lacks the winner’s other changes', () =>
    withPair(async (ann, ben) => {
      const code = (a: number, b: number): string => `const a = ${a};\n\nconst b = ${b};\n`;
      ann.write('c.js', code(0, 0));
      await ann.ok('commit', '--strong');
      await ben.ok('sync');
      ann.write('c.js', code(1, 1));
      await ann.ok('commit', '--strong');
      ben.write('c.js', code(2, 0));
      assert.equal((await ben.run('commit', '--strong')).exit, 14);
      assert.equal(ben.read('c.js'), code(2, 0));
      assert.equal((await ben.ok('conflicts')).items[0]!.place!.after, 'const b = 0;');
    }));

  it('still stops the strong commit after the index was rebuilt', () =>
    withPair(async (ann, ben) => {
      await loseRace(ann, ben);
      await ben.ok('reindex');
      assert.equal((await ben.run('commit', '--strong')).exit, 14);
    }));

  it('names a deleted line that --force brings back in an edited form', () =>
    withPair(async (ann, ben) => {
      ann.write('rota.md', rota('free', 'free').replace('- Friday: free\n', ''));
      await ann.ok('commit', '--strong');
      ben.write('rota.md', rota('free', 'ben'));
      assert.equal((await ben.run('commit', '--strong')).exit, 14);
      assert.match(await printed(ben, 'commit', '--strong', '--force'), /restored.*Friday: ben/);
    }));
});
