/** "Erased" is said of a copy only once none of its files has the secret. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { DATA_FILES } from '../../../src/repo/dataFiles.js';
import { inWorld, loadWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { binaryWith, BUCKET, invite, secretsIn } from './secrets.js';

async function startPair(world: SimWorld): Promise<[SimMachine, SimMachine]> {
  const ann = world.machine('ann');
  ann.write('conf/db.conf', 'password=SECRET-word\nport=1\n');
  ann.write('web/db.conf', 'port=1\n');
  ann.write('a.md', 'a\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '--force', '-m', 'import');
  await ann.ok('remote', 'add', 'bucket', BUCKET);
  await ann.ok('sync');
  const ben = await invite(ann, 'ben');
  await ben.ok('sync');
  return [ann, ben];
}

async function stateOfBen(ann: SimMachine, ben: SimMachine) {
  for (const each of [ben, ben, ann]) await each.run('sync');
  return (await ann.ok('purge', '--status')).devices[0];
}

describe('what a purge leaves in a copy', () => {
  for (const since of ['nothing', 'a rename', 'a delete']) {
    it(`is named until the user deletes it: an edit that was put aside, and then ${since}`, () =>
      inWorld(async (world) => {
        const [ann, ben] = await startPair(world);
        await ben.ok('config', 'receive.localEdits', 'aside');
        for (const [machine, port] of [
          [ben, 2],
          [ann, 3],
        ] as const) {
          machine.write('conf/db.conf', `password=SECRET-word\nport=${port}\n`);
          machine.write('web/db.conf', `port=${port}\n`);
        }
        await ann.ok('commit', '--force', '-m', 'ports');
        await ann.ok('sync');
        await ben.ok('pull');
        if (since === 'a rename') await ann.ok('mv', 'conf', 'etc');
        if (since === 'a delete') {
          rmSync(join(ann.folder, 'conf/db.conf'));
          await ann.ok('commit', '-m', 'remove');
        }
        for (const each of [ann, ben]) await each.ok('sync');
        await ann.ok('purge', since === 'a rename' ? 'etc/db.conf' : 'conf/db.conf', '--yes');

        const partly = await stateOfBen(ann, ben);
        assert.equal(partly.erased, false);
        assert.match(partly.note, /run there: wn purge --status/);
        const { left } = await ben.ok('purge', '--status');
        assert.equal(left.length, 1, 'the edit of the other db.conf is no leftover');
        const file = left[0].split(': ').at(-1);
        assert.match(file, /aside.*conf.db\.conf$/);
        rmSync(file);
        const { erased, note } = await stateOfBen(ann, ben);
        assert.deepEqual([erased, note], [true, undefined]);
        assert.deepEqual(secretsIn(world), []);
      }));
  }

  for (const [when, hasSecondCopy] of [
    ['before', false],
    ['after', false],
    ['before', true],
  ] as const) {
    it(`is named until the user deletes it: .wn-former from ${when} the purge${hasSecondCopy ? ', beside a clean copy of that device' : ''}`, () =>
      inWorld(async (world) => {
        const [ann, ben] = await startPair(world);
        const [ticket, usb] = [join(world.root, 'again'), join(world.root, 'usb')];
        await ann.ok('invite', '--act', 'write', '--out', ticket);
        await ann.ok('sync');
        if (when === 'before') await ben.ok('join', ticket, '.', '--fresh');
        if (hasSecondCopy) await ben.ok('clone', '.', usb);
        await ann.ok('purge', 'conf/db.conf', '--yes');
        if (when === 'after') await ben.ok('join', ticket, '.', '--fresh');
        await ben.run('sync');
        if (hasSecondCopy) await ben.run('-C', usb, 'sync');
        assert.equal((await stateOfBen(ann, ben)).erased, false);
        assert.match((await ben.ok('purge', '--status')).left.join(), /\.wn-former$/);
        rmSync(join(ben.folder, '.wn-former'), { recursive: true });
        assert.equal((await stateOfBen(ann, ben)).erased, true);
      }));
  }

  it('is named until the hook has got it: the path of a purged file', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      await ben.ok('config', 'hooks.arrived', 'false');
      ann.write('SECRET-name.md', 'text\n');
      await ann.ok('sync', '-m', 'add');
      await ben.run('sync');
      await ann.ok('purge', 'SECRET-name.md', '--yes');
      assert.match((await stateOfBen(ann, ben)).note, /run there: wn purge --status/);
      assert.match((await ben.ok('purge', '--status')).left.join(), /hooks\.arrived failed/);
      await ben.ok('config', 'hooks.arrived', 'true');
      assert.equal((await stateOfBen(ann, ben)).erased, true);
      assert.deepEqual(secretsIn(world, /SECRET-name/), []);
    }));

  it('is reported by the sync that brings the purge, although a hook runs last', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      await ben.ok('config', 'hooks.arrived', 'true');
      await ann.ok('purge', 'conf/db.conf', '--yes');
      for (const each of [ben, ann]) await each.ok('sync');
      assert.equal((await ann.ok('purge', '--status')).devices[0].erased, true);
    }));

  for (const command of [['sync'], ['schedule', 'run']]) {
    it(`is named by wn ${command.join(' ')} -q once, and by wn status until it is gone: an edit`, () =>
      inWorld(async (world) => {
        const [ann, ben] = await startPair(world);
        ben.write('conf/db.conf', 'password=SECRET-word\nport=2\n');
        await ann.ok('purge', 'conf/db.conf', '--keep', '--yes');
        const warnings = async () => (await ben.run(...command, '-q')).notices;
        const [, file] = /has purged a file that you had changed.*: (.*)/.exec(await warnings())!;
        assert.doesNotMatch(await warnings(), /has purged/);
        assert.match(await ben.text('status'), /your edits of 1 purged file are in /);
        rmSync(file!);
        assert.doesNotMatch(await ben.text('status'), /purged/);
        for (const each of [ben, ann]) await each.ok('sync');
        assert.equal((await ann.ok('purge', '--status')).devices[0].erased, true);
      }));
  }

  it('counts again after its report: a late edit that has reached it', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      const cat = await invite(ann, 'cat');
      cat.write('conf/db.conf', 'password=SECRET-late\nport=1\n');
      await cat.ok('commit', '--force', '-m', 'late');
      await ann.ok('purge', 'conf/db.conf', '--yes');
      assert.equal((await stateOfBen(ann, ben)).erased, true);
      for (const each of [cat, ben]) await each.ok('sync');
      for (const verb of ['pull', 'sync']) {
        await ann.ok(verb);
        const [{ erased, note }] = (await ann.ok('purge', '--status')).devices;
        assert.deepEqual([erased, /came late/.test(note)], [false, true], `after wn ${verb}`);
      }
      await ann.ok('sync');
      assert.equal((await stateOfBen(ann, ben)).erased, true);
      assert.deepEqual(secretsIn(world, /SECRET-late/, ben.folder), []);
    }));

  it('has no chunk of a commit that was refused, and nothing that a kill has left', () =>
    inWorld(async (world) => {
      const [ann] = await startPair(world);
      await ann.ok('set', 'a.md', 'owner=ann', '--strong');
      ann.write('dump.bin', binaryWith('SECRET-first', 200_000));
      const expect = ['--expect', 'a.md#owner=ben'];
      assert.equal((await ann.run('commit', '--strong', '--force', ...expect)).exit, 14);
      ann.write('dump.bin', binaryWith('SECRET-second', 200_000));
      await ann.ok('commit', '--force', '-m', 'dump');
      for (const path of ['dry-run/logs/a', 'hooks/preview/a', 'strong/.wn-tmp-1'])
        ann.write(`.wn/${path}`, 'SECRET-second');
      await ann.ok('purge', 'dump.bin', '--yes');
      assert.deepEqual(secretsIn(world, /SECRET-(first|second)/), []);
    }));

  it('is in doubt after the report of an earlier version', async () => {
    const pattern = 'draft.beginSaltWith(markedSalt(REPORT_MARKS[report]));';
    const file = 'app/workspace/afterPurge.ts';
    const world = (await loadWorld({ file, pattern, replacement: '' }))();
    try {
      const [ann, ben] = await startPair(world);
      await ann.ok('purge', 'conf/db.conf', '--yes');
      assert.equal((await stateOfBen(ann, ben)).erased, false);
      assert.match(await ann.text('purge', '--status'), /ben: .* may still have the files/);
    } finally {
      await world.dispose();
    }
  });

  it('has no note with a name that the file had earlier', () =>
    inWorld(async (world) => {
      const [ann] = await startPair(world);
      ann.write('SECRET-name.md', 'text\n');
      await ann.ok('commit', '--force', '-m', 'add');
      await ann.ok('mv', 'SECRET-name.md', 'plain.md');
      const notes = DATA_FILES.filter(({ purge }) => purge === 'remove by name')
        .flatMap(({ patterns }) => patterns)
        .map((pattern) => `.wn/${pattern.replace(/\*|(?<=\/)$/, 'x')}`);
      for (const path of notes) ann.write(path, `not JSON: ${JSON.stringify('SECRET-name.md')}`);
      await ann.ok('purge', 'plain.md', '--yes');
      assert.deepEqual(secretsIn(world, /SECRET-name/), []);
    }));

  it('is decided for each file that can hold content', () => {
    const kept = DATA_FILES.filter(({ holds, purge }) => holds === 'content' && purge === 'keep');
    assert.deepEqual(kept, []);
  });
});
