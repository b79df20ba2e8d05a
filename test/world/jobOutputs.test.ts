/** A pipeline follows its jobs, and gets their own files. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { startSimFleet } from './fleet.js';
import { filesOn } from './folders/devices.js';
import { inWorld } from './load.js';
import { binaryWith, secretsIn } from './purge/secrets.js';
import type { SimWorld } from './world.js';

const BUILD = ['--at', 'HEAD', '--output', 'dist', '--wait', '--', 'build', '0', 'clean'];

async function withSources(world: SimWorld, sources: Record<string, string | Buffer>) {
  const fleet = await startSimFleet(world, 1, 1, {});
  for (const [path, content] of Object.entries(sources)) fleet.ann.write(path, content);
  await fleet.ann.ok('commit', ...Object.keys(sources), '--force');
  await fleet.ann.ok('sync');
  return { ...fleet, out: join(world.root, 'out') };
}

describe('a failed job’s outputs', () => {
  it('are in no folder, lack secrets, and go with a purge of the job or of a file', () =>
    inWorld(async (world) => {
      const key =
        '-----BEGIN OPENSSH PRIVATE KEY-----\n' +
        'b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQ\n'.repeat(3);
      const dump = binaryWith('dump', 300_000);
      const { ann, out } = await withSources(world, {
        'src/report': 'SECRET-report\n',
        'src/key': key,
        'src/dump': dump,
      });
      for (const name of ['one', 'two'])
        assert.equal((await ann.run('job', 'submit', '--name', name, ...BUILD, 'fail')).exit, 1);
      for (const machine of [ann, world.machine('w0')])
        assert.deepEqual(
          Object.keys(filesOn(machine)).filter((path) => /^dist|\.(out|left)$/.test(path)),
          [],
        );
      assert.equal((await ann.run('job', 'output', 'one', '--to', out)).exit, 1);
      const { exit, result } = await ann.run('job', 'output', 'one', '--failed', '--to', out);
      assert.deepEqual(
        [exit, result.paths, result.omitted[0].path],
        [3, ['dist/dump', 'dist/report'], 'dist/key'],
      );
      assert.deepEqual(fs.readFileSync(join(out, 'dist/dump')), dump);
      assert.equal(
        (await ann.run('job', 'output', 'one', '--failed', '--to', out)).failure?.code,
        'exists',
      );
      fs.rmSync(out, { recursive: true });

      await ann.ok('purge', 'jobs/one.md', '--yes');
      await ann.ok('purge', 'src/report', 'dist/report', '--yes');
      await world.advance(10_000);
      assert.deepEqual(secretsIn(world), []);
      const { failure } = await ann.run('job', 'output', 'two', '--failed', '--to', out);
      assert.match(failure!.message, /a purge has erased/);
    }));

  it('go with a purge that keeps the present version of one of their files', () =>
    inWorld(async (world) => {
      const { ann } = await withSources(world, { 'src/report': 'SECRET-report\n' });
      await ann.run('job', 'submit', '--name', 'one', ...BUILD, 'fail');
      for (const path of ['src/report', 'dist/report']) ann.write(path, 'Harmless.\n');
      await ann.ok('commit');
      await ann.ok('purge', 'src/report', 'dist/report', '--keep', '--yes');
      await world.advance(10_000);
      assert.deepEqual(secretsIn(world), []);
      assert.equal(ann.read('dist/report'), 'Harmless.\n');
    }));
});

describe('a build', () => {
  it('replaces a file by a folder, and removes the folders that it has emptied', () =>
    inWorld(async (world) => {
      const { ann } = await withSources(world, {
        'src/docs': 'A file.\n',
        'src/old/page': 'Old.\n',
        'dist/CNAME': 'a.org\n',
      });
      await ann.ok('job', 'submit', '--name', 'one', ...BUILD);
      for (const path of ['src/docs', 'src/old']) ann.remove(path);
      ann.write('src/docs/index', 'A folder.\n');
      await ann.ok('commit');
      await ann.ok('job', 'submit', '--name', 'two', ...BUILD);
      assert.deepEqual(fs.readdirSync(join(ann.folder, 'dist'), { recursive: true }).toSorted(), [
        'CNAME',
        'docs',
        'docs/index',
      ]);
      assert.match(
        await ann.text('job', 'logs', 'two'),
        /dist\/CNAME stays in the workspace, because no job has written it/,
      );
      const { exit } = await ann.run(
        'job',
        'submit',
        '--at',
        'HEAD',
        '--after',
        'two',
        '--wait',
        '--',
        'cat',
        'dist/CNAME',
      );
      assert.equal(exit, 1);
    }));

  it('isn’t released from the shared folder once another pipeline has built there', () =>
    inWorld(async (world) => {
      const { ann, out } = await withSources(world, { 'src/app': 'good\n' });
      const ci = world.machine('ci');
      await ci.ok('join', join(world.root, 'ticket'), '.');
      await ci.ok('job', 'submit', '--name', 'mine', ...BUILD);
      ann.write('src/app', 'broken\n');
      await ann.ok('sync', '-m', 'a bad change');
      await ann.ok('job', 'submit', '--name', 'other', ...BUILD);
      await ci.ok('sync');
      const deploy = (dir: string) =>
        ci.run('deploy', dir, '--to', 'site', '--build', '1', '--wait', '0');
      const { exit, failure } = await deploy('dist');
      assert.deepEqual(
        [exit, failure?.message],
        [14, 'other has built dist since this copy’s job mine did'],
      );
      await ci.ok('job', 'output', 'mine', '--to', out);
      assert.equal((await deploy(join(out, 'dist'))).exit, 0);
      assert.equal(await ci.text('show', 'live:site/app'), 'good\n');
    }));
});

describe('wn job wait', () => {
  it('waits for all jobs, and ends with the first failure', () =>
    inWorld(async (world) => {
      const { ann } = await withSources(world, { 'a.txt': 'A\n' });
      await ann.ok('job', 'submit', '--name', 'good', '--', 'echo', 'hello');
      await ann.ok('job', 'submit', '--name', 'bad', '--', 'cat', 'b.txt');
      const { exit, result } = await ann.run('job', 'wait', 'bad', 'good');
      assert.deepEqual(
        [exit, result.items.map(({ state }) => state)],
        [1, ['failed', 'succeeded']],
      );
      assert.equal(await ann.text('job', 'wait', 'good'), 'jobs/good.md: succeeded\n');
      assert.equal((await ann.run('job', 'wait', 'good', 'typo')).failure?.code, 'not_found');
      ann.write('b.txt', 'B\n');
      await ann.ok('sync', '-m', 'b');
      assert.equal((await ann.ok('job', 'retry', 'bad', '--wait')).state, 'succeeded');
    }));
});

async function withSecondCopy(world: SimWorld, sources: Record<string, string>) {
  const fleet = await withSources(world, sources);
  const ci = world.machine('ci');
  await ci.ok('join', join(world.root, 'ticket'), '.');
  return { ...fleet, ci };
}

describe('an earlier pipeline', () => {
  it('releases into the output while a later build waits, and its retry leaves the later build there', () =>
    inWorld(async (world) => {
      const { ann, ci, out } = await withSecondCopy(world, { 'src/app': '1\n', 'src/old': 'A\n' });
      const build = async (name: string, ...more: string[]) => {
        await ann.ok('sync', '-m', name);
        await ann.ok('job', 'submit', '--name', name, ...more);
      };
      await ci.ok('job', 'submit', '--name', 'one', ...BUILD);
      await ci.ok('job', 'output', 'one', '--to', out);
      ann.write('src/app', '2\n');
      ann.write('src/new', 'B\n');
      ann.remove('src/old');
      await build('two', ...BUILD);
      ann.write('src/app', '3\n');
      await build('three', ...BUILD.filter((word) => word !== '--wait'));

      assert.equal((await ci.ok('job', 'retry', 'one', '--wait')).attempt, 2);
      await ci.ok('job', 'output', 'one', '--to', `${out}2`);
      assert.deepEqual(filesOn({ folder: `${out}2` }), { 'dist/app': '1\n', 'dist/old': 'A\n' });
      assert.notEqual(ci.read('dist/app'), '1\n');
      await ci.ok('deploy', join(out, 'dist'), '--to', 'dist', '--build', '1', '--wait', '0');
      await ann.ok('job', 'wait', 'three');
      assert.deepEqual([ann.read('dist/app'), ann.read('dist/new')], ['3\n', 'B\n']);
      assert.equal(await ci.text('show', 'live:dist/app'), '1\n');
      await build('four', ...BUILD);
      assert.deepEqual(fs.readdirSync(join(ann.folder, 'dist')), ['app', 'new']);
      await ann.ok('job', 'retry', 'four', '--wait');

      const late = ['--at', 'live', ...BUILD.slice(2)];
      await ci.ok('job', 'submit', '--name', 'late', ...late);
      assert.match(
        await ci.text('job', 'logs', 'late'),
        /\w+ has built a (later|concurrent) state/,
      );
    }));
});

describe('a build that is gone', () => {
  it('is never passed off as whole after a purge', () =>
    inWorld(async (world) => {
      const { ann, out } = await withSources(world, { 'src/a': 'A\n', 'src/b': 'B\n' });
      await ann.ok('job', 'submit', '--name', 'one', ...BUILD);
      for (const [path, paths, purged] of [
        ['dist/a', ['dist/b'], 1],
        ['dist', [], 2],
      ] as const) {
        await ann.ok('purge', path, '--yes');
        const { exit, result } = await ann.run('job', 'output', 'one', '--to', out + purged);
        assert.deepEqual([exit, result.paths, result.purged], [3, paths, purged]);
      }
      const after = ['--at', 'HEAD', '--after', 'one', '--wait', '--', 'true'];
      const { failure } = await ann.run('job', 'submit', ...after);
      assert.match(failure!.message, /a purge has erased output files of one/);
    }));

  it('is refused in --after once its key was cleared away', () =>
    inWorld(async (world) => {
      const { ann } = await withSources(world, {
        'src/a': 'A\n',
        'wn.yaml': 'jobs: { keep: 20s }\n',
      });
      const after = (name: string, ...more: string[]) =>
        ann.run('job', 'submit', '--at', 'HEAD', '--after', name, ...more, '--wait', '--', 'true');
      await ann.ok('job', 'submit', '--key', 'build', ...BUILD);
      await ann.ok('job', 'submit', '--key', 'lint', '--wait', '--', 'true');
      await after('build', '--key', 'test');
      await world.advance(60_000);
      await ann.ok('sync');
      for (const name of ['build', 'test'])
        assert.match((await after(name)).failure!.message, /cleared away, so no job can get/);
      assert.equal((await after('build', '--key', 'test')).result.cleared, true);
      assert.equal((await after('lint')).exit, 0);
    }));
});

describe('a stale copy', () => {
  it('asks the group for a result, and says if it can’t', () =>
    inWorld(async (world) => {
      const { ann, ci, anchors, out } = await withSecondCopy(world, { 'src/a': 'A\n' });
      await ann.ok('job', 'submit', '--name', 'build', ...BUILD);
      await ci.ok('job', 'output', 'build', '--to', out);
      await ann.ok('job', 'submit', '--name', 'test', '--wait', '--', 'cat', 'src/a');
      await ci.ok('job', 'wait', 'test');
      ann.remove('src/a');
      await ann.ok('sync', '-m', 'remove');
      await ann.run('job', 'retry', 'test', '--wait');
      assert.equal((await ci.run('job', 'wait', 'test')).exit, 1);

      await anchors[0]!.command.stop();
      assert.equal((await ci.run('job', 'wait', 'build')).exit, 13);
      const offline = ci.start('job', 'output', 'build', '--to', `${out}2`);
      assert.equal((await offline.wait()).exit, 0);
      assert.match(offline.output, /may have a newer result than this copy knows/);
    }));
});

describe('a job that can’t go on', () => {
  it('ends wn job wait, and hides no other result', () =>
    inWorld(async (world) => {
      const { ann } = await withSources(world, { 'a.txt': 'A\n' });
      await ann.ok('job', 'submit', '--name', 'first', '--', 'exit', '5');
      await ann.ok('job', 'submit', '--name', 'next', '--after', 'first', '--', 'true');
      const { exit, result } = await ann.run('job', 'wait', 'first', 'next');
      assert.deepEqual(
        [exit, result.items.map(({ state }) => state)],
        [5, ['failed', 'cancelled']],
      );
      for (const name of ['first', 'next']) {
        await ann.ok('mv', `jobs/${name}.md`, `jobs/${name}-2.md`);
        const { failure } = await ann.run('job', 'wait', `${name}-2`);
        assert.match(failure!.message, /can’t go on: workers refuse it: it was made as/);
      }
    }));
});
