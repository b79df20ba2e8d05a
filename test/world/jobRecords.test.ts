/** A successful job whose outputs can't enter the shared folder keeps them in its record. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { setThresholds } from '../support/assignable.mjs';
import { needs } from '../support/needs.js';
import { startSimFleet } from './fleet.js';
import { filesOn } from './folders/devices.js';
import { inWorld } from './load.js';
import { binaryWith, secretsIn } from './purge/secrets.js';
import type { SimWorld } from './world.js';

const AT = ['--at', 'HEAD', '--output', 'dist'];
const BUILD = [...AT, '--wait', '--', 'build', '0', 'clean'];
const IGNORED = { '.gitignore': 'dist\n' };
const KEY =
  '-----BEGIN OPENSSH PRIVATE KEY-----\n' +
  'b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQ\n'.repeat(3);

async function withSources(world: SimWorld, sources: Record<string, string | Buffer>) {
  const fleet = await startSimFleet(world, 1, 1, {});
  const { ann } = fleet;
  for (const [path, content] of Object.entries(sources)) ann.write(path, content);
  await ann.ok('commit', ...Object.keys(sources), '--force');
  await ann.ok('sync');
  let count = 0;
  const folderWith = async (job: string, machine = ann): Promise<string> => {
    const folder = join(world.root, `out${count++}`);
    await machine.ok('job', 'output', job, '--to', folder);
    return folder;
  };
  return {
    ...fleet,
    folderWith,
    outputOf: async (job: string) => filesOn({ folder: await folderWith(job) }),
    /** What a job with `--after` reads at these paths. Null if one is missing. */
    readAfter: async (job: string, ...paths: string[]): Promise<string | null> => {
      const name = `read${count++}`;
      const flags = ['--name', name, '--at', 'HEAD', '--after', job, '--wait'];
      const { exit } = await ann.run('job', 'submit', ...flags, '--', 'cat', ...paths);
      return exit === 0 ? ann.text('job', 'logs', name) : null;
    },
    build: (name: string, ...more: string[]) =>
      ann.run('job', 'submit', '--name', name, ...more, ...BUILD),
  };
}

for (const [place, listBytes] of [
  ['its text', Infinity],
  ['its blob', 0],
] as const) {
  describe(`a record with the list in ${place}`, () => {
    before(() =>
      setThresholds(new Map([['jobs/builds/outputRecord.ts LIST_TEXT_BYTES_MAX', listBytes]])),
    );
    after(() => setThresholds(new Map()));

    it('has a build that a later one has overtaken, for its test and for a release', () =>
      inWorld(async (world) => {
        const sources = { 'src/app': '1\n', 'src/old': 'A\n', 'src/empty': '' };
        const { ann, submit, build, outputOf, readAfter } = await withSources(world, sources);
        await submit('slow', ...AT, '--', 'build', '20', 'clean');
        ann.write('src/app', '2\n');
        ann.write('src/new', 'B\n');
        ann.remove('src/old');
        await ann.ok('sync', '-m', 'two');
        assert.equal((await build('fast')).exit, 0);
        const waiting = ann.start('job', 'wait', 'slow');
        assert.equal((await waiting.wait()).exit, 0);
        assert.match(
          waiting.output,
          /aren’t in this folder, because fast has built a later state; to get them: wn job output slow --to \.\.\/slow$/m,
        );
        const first = { 'dist/app': '1\n', 'dist/old': 'A\n', 'dist/empty': '' };
        assert.deepEqual(await outputOf('slow'), first);
        assert.equal(await readAfter('slow', 'dist/app', 'dist/old'), '1\nA\n');
        // The newest files have the later build, which must not mix into this one.
        const mixed = ['--at', '@', '--after', 'slow', '--wait', '--', 'cat', 'dist/new'];
        assert.equal((await ann.run('job', 'submit', ...mixed)).exit, 1);
        assert.deepEqual(fs.readdirSync(join(ann.folder, 'dist')), ['app', 'empty', 'new']);
        // This copy has submitted `fast` last.
        await ann.ok('deploy', 'dist', '--to', 'site', '--build', '2', '--wait', '0');
        assert.equal(await ann.text('show', 'live:site/app'), '2\n');
      }));

    it('has an ignored output with its links, also through a second job and in a new copy', function () {
      needs(this, 'symlinks');
      return inWorld(async (world) => {
        const large = binaryWith('large', 1_500_000);
        const sources = { ...IGNORED, 'src/lib/cli': 'cli\n', 'src/large': large };
        const { ann, build, folderWith, readAfter } = await withSources(world, sources);
        fs.mkdirSync(join(ann.folder, 'src/.bin'));
        fs.symlinkSync('../lib/cli', join(ann.folder, 'src/.bin/cli'));
        await ann.ok('sync', '-m', 'link');
        assert.equal((await build('install')).exit, 0);
        await ann.ok(
          'job',
          'submit',
          '--name',
          'pass',
          '--after',
          'install',
          ...AT,
          '--wait',
          '--',
          'true',
        );
        assert.equal(await readAfter('pass', 'dist/.bin/cli'), 'cli\n');
        const late = world.machine('late');
        await late.ok('join', join(world.root, 'ticket'), '.');
        for (const job of ['pass', 'install']) {
          const folder = await folderWith(job, late);
          assert.equal(fs.readlinkSync(join(folder, 'dist/.bin/cli')), '../lib/cli');
          assert.deepEqual(fs.readFileSync(join(folder, 'dist/large')), large);
        }
        for (const machine of [ann, late, world.machine('w0')]) assert.ok(!machine.has('dist'));
      });
    });

    it('goes with a purge of the job or of one of its files, and with no other', () =>
      inWorld(async (world) => {
        const sources = { ...IGNORED, 'src/a': 'SECRET-a\n', 'src/b': 'B\n', other: 'C\n' };
        const { ann, build, outputOf } = await withSources(world, sources);
        for (const name of ['one', 'two']) assert.equal((await build(name)).exit, 0);
        await ann.ok('purge', 'jobs/one.md', 'other', 'src/a', '--yes');
        assert.equal((await ann.run('purge', 'dist/typo', '--yes')).failure?.code, 'not_found');
        assert.equal((await outputOf('two'))['dist/a'], 'SECRET-a\n');
        fs.rmSync(join(world.root, 'out0'), { recursive: true });
        await ann.ok('purge', 'dist/a', '--yes');
        await world.advance(10_000);
        assert.deepEqual(secretsIn(world), []);
        const after = ['--at', 'HEAD', '--after', 'two', '--wait', '--', 'true'];
        for (const words of [
          ['submit', ...after],
          ['output', 'two', '--to', join(world.root, 'out')],
        ])
          assert.match((await ann.run('job', ...words)).failure!.message, /a purge has erased/);
      }));
  });
}

describe('a job’s record', () => {
  for (const [rules, refusal] of [
    ['dist\n', null],
    ['/dist/\n', null],
    ['dist/*\n!dist/.keep\n', null],
    ['dist/**\n', null],
    [
      'dist\n*.local\n',
      /dist\/a\.local can’t be kept: it is ignored by the rule \*\.local in \.gitignore, line 2/,
    ],
    ['*.local\ndist/*\n', /ignored by the rule \*\.local/],
    ['dist\ncache/\n', /dist\/cache\/b can’t be kept: it is ignored by the rule cache\//],
    ['*.local\n', /ignored by the rule \*\.local/],
  ] as const) {
    it(`lifts only the rule for the output itself among ${JSON.stringify(rules)}`, () =>
      inWorld(async (world) => {
        const sources = { 'src/a.local': 'A\n', 'src/cache/b': 'B\n', 'src/dist/c': 'C\n' };
        const { ann, build, outputOf } = await withSources(world, sources);
        ann.write('.gitignore', rules);
        await ann.ok('sync', '-m', 'rules');
        const { exit, failure } = await build('one');
        assert.ok(!ann.has('dist'));
        if (refusal === null) return assert.equal(Object.keys(await outputOf('one')).length, 3);
        assert.equal(exit, 1);
        assert.match(failure!.message, refusal);
        const report = ['one', '--failed', '--to', join(world.root, 'report')];
        const { result } = await ann.run('job', 'output', ...report);
        assert.deepEqual([result.paths.length, result.omitted.length], [2, 1]);
      }));
  }

  it('takes no new secret', () =>
    inWorld(async (world) => {
      const { ann, build } = await withSources(world, { ...IGNORED, 'src/key': KEY });
      await ann.ok('tag', 'old');
      ann.remove('src/key');
      await ann.ok('sync', '-m', 'remove the key');
      const { failure } = await ann.run('job', 'submit', '--at', 'old', ...BUILD.slice(2));
      assert.match(failure!.message, /dist\/key can’t be kept: it looks like a private key/);
      ann.write('src/a', 'A\n');
      await ann.ok('sync', '-m', 'harmless');
      assert.equal((await build('good')).exit, 0);
    }));

  it('takes a link out of the outputs only if it leads to a committed file', function () {
    needs(this, 'symlinks');
    return inWorld(async (world) => {
      const { ann, build, folderWith } = await withSources(world, { 'src/a': 'A\n' });
      fs.symlinkSync('../notes', join(ann.folder, 'src/link'));
      await ann.ok('sync', '-m', 'link');
      assert.match((await build('one')).failure!.message, /dist\/link can’t be kept: it is a link/);
      ann.write('notes', 'N\n');
      await ann.ok('sync', '-m', 'notes');
      assert.equal((await build('two')).exit, 0);
      assert.equal(fs.readlinkSync(join(await folderWith('two'), 'dist/link')), '../notes');
    });
  });

  it('has a build whose output a person has edited meanwhile, until a retry can commit', () =>
    inWorld(async (world) => {
      const sources = { 'src/a': 'built\n', 'src/b': 'B\n' };
      const { ann, submit, outputOf } = await withSources(world, sources);
      await submit('one', ...AT, '--', 'build', '5');
      ann.write('dist/a', 'typed\n');
      await ann.ok('sync', '-m', 'by hand');
      await ann.ok('job', 'wait', 'one');
      assert.deepEqual([ann.read('dist/a'), ann.has('dist/b')], ['typed\n', false]);
      assert.deepEqual(await outputOf('one'), { 'dist/a': 'built\n', 'dist/b': 'B\n' });
      ann.remove('dist');
      await ann.ok('sync', '-m', 'give way');
      await ann.ok('job', 'retry', 'one', '--wait');
      assert.equal(ann.read('dist/a'), 'built\n');
      await ann.ok('deploy', 'dist', '--to', 'site', '--build', '1', '--wait', '0');
    }));

  it('is what wn deploy asks for, in place of a folder with other files', () =>
    inWorld(async (world) => {
      const { ann, build } = await withSources(world, { ...IGNORED, 'src/app': 'tested\n' });
      ann.write('dist/app', 'stale\n');
      await build('one');
      const flags = ['--to', 'site', '--wait', '0', '--build'];
      const { exit, failure } = await ann.run('deploy', 'dist', ...flags, '1');
      assert.deepEqual(
        [exit, failure?.message],
        [14, 'dist lacks the build of this copy’s job one, because dist is ignored'],
      );
      const lines = failure!.hint!.slice(failure!.hint!.indexOf('wn job output')).split(' && ');
      assert.equal(lines.length, 2);
      for (const line of lines) await ann.ok(...line.split(' ').slice(1));
      assert.equal(await ann.text('show', 'live:site/app'), 'tested\n');
      ann.write('dist/app', 'tested\n');
      await ann.ok('deploy', 'dist', ...flags, '2');
    }));
});
