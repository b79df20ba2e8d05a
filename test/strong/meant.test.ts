/** A strong commit decides what its author meant, whatever has synced since the edit. */
import assert from 'node:assert/strict';
import { changeSamePlace } from '../../src/tree/text/samePlace.js';
import { shareFolder, type Way } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';

const counter = (build: number): string => `---\nbuild: ${build}\n---\n`;

async function devices(
  world: SimWorld,
  files: Record<string, string>,
  way: Way = 'anchor',
): Promise<readonly [SimMachine, SimMachine]> {
  const [desk, ben] = [world.machine('desk'), world.machine('ben')];
  for (const [path, text] of Object.entries(files)) desk.write(path, text);
  await shareFolder(world, way, [ben]);
  return [desk, ben];
}

const cron = (machine: SimMachine): Promise<unknown> => machine.run('schedule', 'run', '--commit');

describe('a strong commit without a path', () => {
  const FILES = { 'count.md': counter(1), 'diary.md': 'Monday\n' };

  for (const saver of ['a schedule', 'wn up']) {
    for (const isSaved of [false, true]) {
      it(`leaves a note that ${saver} has saved, for ${isSaved ? 'a saved' : 'a new'} edit`, () =>
        inWorld(async (world) => {
          const [desk, ben] = await devices(world, FILES);
          if (saver === 'wn up') desk.start('up', '--foreground', '--listen', '127.0.0.1:5000');
          const save = (): Promise<unknown> =>
            saver === 'wn up' ? world.advance(4_000) : cron(desk);
          desk.write('diary.md', 'Tuesday\n');
          await save();
          desk.write('count.md', counter(2));
          if (isSaved) await save();
          const { bound, undecided } = await desk.ok('commit', '--strong');
          assert.deepEqual(bound, [{ path: 'count.md', fields: ['build'] }]);
          assert.deepEqual(undecided, ['diary.md']);
          desk.write('diary.md', 'Wednesday\n');
          await desk.ok('sync', '--commit');
          await ben.ok('sync');
          assert.equal(ben.read('diary.md'), 'Wednesday\n');
        }));
    }
  }

  for (const isTogether of [true, false]) {
    it(`asks for paths if a note was saved ${isTogether ? 'with' : 'after'} a counter`, () =>
      inWorld(async (world) => {
        const [desk] = await devices(world, FILES);
        desk.write('count.md', counter(2));
        if (!isTogether) await cron(desk);
        desk.write('diary.md', 'Tuesday\n');
        await cron(desk);
        const { exit, failure } = await desk.run('commit', '--strong');
        assert.equal(exit, 2);
        assert.match(failure?.hint ?? '', /wn commit --strong count\.md$/);
        const { bound } = await desk.ok('commit', '--strong', 'count.md');
        assert.deepEqual(bound, [{ path: 'count.md', fields: ['build'] }]);
      }));
  }

  for (const sync of ['schedule run --commit', 'sync --commit']) {
    it(`loses a race that isn’t the last save of wn ${sync}`, () =>
      inWorld(async (world) => {
        const [desk, ben] = await devices(world, FILES);
        for (const each of [desk, ben]) each.write('count.md', counter(2));
        await desk.ok('commit', '--strong');
        await ben.run(...sync.split(' '));
        ben.write('diary.md', 'Tuesday\n');
        await ben.run(...sync.split(' '));
        assert.equal((await ben.run('commit', '--strong')).exit, 14);
      }));
  }
});

describe('a race for a number in a text', () => {
  const TEXTS: Record<string, (build: number, note: string) => string> = {
    'a.json': (build, note) => `{\n  "build": ${build},\n  "port": 80,\n  "note": "${note}"\n}\n`,
    'line.json': (build, note) => `{"build":${build},"port":80,"note":"${note}"}`,
    'a.yaml': (build, note) => `build: ${build}\r\nport: 80\r\nnote: ${note}\r\n`,
    'a.toml': (build, note) => `\uFEFFbuild = ${build}\nport = 80\nnote = "${note}"`,
    'a.md': (build, note) => `${counter(build)}The note is ${note}.\n`,
    'b.md': (build, note) => `---\na: 1\n---\nBuild ${build}\n\nThe note is ${note}.\n`,
  };
  /** `D` is the winner's strong commit and `d` its schedule. The loser syncs (`s`), or its schedule (`c`). */
  const ORDERS = ['D', 'Ds', 'Dc', 'cDc', 'dsDs', 'dsDc', 'dsD'];

  for (const [name, text] of Object.entries(TEXTS)) {
    it(`has one winner in ${name}`, () =>
      inWorld(async (world) => {
        const [desk, ben] = await devices(world, { 'plan.md': 'Plan.\n' }, 'folder');
        for (const [round, order] of ORDERS.entries()) {
          const path = `${round}-${name}`;
          const note = (round + name.length) % 3 === 0 ? 'old' : 'new';
          desk.write(path, text(1, 'old'));
          await desk.ok('commit', ...(order.startsWith('D') && round > 0 ? ['--strong'] : []));
          await ben.ok('sync');
          desk.write(path, text(2, 'old'));
          ben.write(path, text(2, note));
          for (const step of order) {
            if (step === 'D') await desk.ok('commit', '--strong', path);
            else if (step === 's') await ben.run('sync');
            else await cron(step === 'd' ? desk : ben);
          }
          const { exit, failure } = await ben.run('commit', '--strong');
          assert.equal(exit, 14, order);
          assert.equal((await ben.run('commit', '--strong')).exit, 14, `${order}, again`);
          const keeps = round % 2 === 1 && !order.startsWith('c');
          const choice = keeps ? /to keep yours: wn ([^;]*)/ : /to take theirs: wn ([^;]*)/;
          await ben.ok(...choice.exec(failure?.hint ?? '')![1]!.split(' '));
          const again = /then: wn (commit --strong.*)$/.exec(failure?.hint ?? '')?.[1];
          if (again !== undefined) await ben.ok(...again.split(' '));
          assert.equal((await ben.ok('commit', '--strong')).commit, null, order);
          if (keeps) assert.equal(desk.read(path), text(2, note), order);
        }
      }));
  }

  it('is none if the decision changes other lines', () =>
    inWorld(async (world) => {
      const text = TEXTS['a.json']!;
      const [desk, ben] = await devices(world, { 'a.json': text(1, 'old') }, 'folder');
      desk.write('a.json', text(2, 'old'));
      ben.write('a.json', text(1, 'new'));
      await desk.ok('commit', '--strong');
      await ben.ok('sync');
      await ben.ok('commit', '--strong');
      assert.equal(desk.read('a.json'), text(2, 'new'));
    }));

  it('includes a line that both add, at any place', () => {
    const base = '{\n  "a": 1,\n  "b": 2,\n  "c": 3\n}\n';
    const first = base.replace('{\n', '{\n  "owner": "ci",\n');
    assert.ok(changeSamePlace(base, first, base.replace('3\n', '3,\n  "owner": "ci"\n')));
    assert.ok(changeSamePlace('a\n', 'a\na\n', 'a\na'));
    assert.ok(!changeSamePlace('a\n', 'a\nann\n', 'a\nben'));
    assert.ok(!changeSamePlace('a\nb\n', 'A\nb\n', 'a\nB\n'));
  });
});

describe('the message of a strong commit', () => {
  for (const way of ['folder', 'serve', 'anchor', 'bucket'] as const) {
    it(`needs no sync by its author, with a ${way} that decides`, () =>
      inWorld(async (world) => {
        const [desk, ben] = await devices(world, { 'count.md': counter(1) }, way);
        if (way === 'bucket') await desk.ok('anchors', 'add', 'origin');
        await ben.ok('sync');
        ben.write('count.md', counter(2));
        await ben.ok('commit', '--strong', '-m', 'for the incident');
        await ben.ok('set', 'count.md', 'build++', '--strong', '-m', 'next build');
        if (way === 'anchor' || way === 'bucket') await desk.ok('sync');
        assert.match(await desk.text('log', 'count.md'), /next build[^]*for the incident/);
      }));
  }
});
