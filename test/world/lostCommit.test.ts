/**
 * A log has lost its end, and the index is gone too, as after a power cut on a disk that ignores
 * flushes. Only the files still have the work of the last commit.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { filesBelow } from '../support/findSecrets.js';
import { noise } from '../support/noise.js';
import { inWorld } from './load.js';

const PHOTO = Buffer.from(noise(2_000, 2));
const PLAN = 'Monday\n\nTuesday\n\nWednesday\n';

async function setUp(world) {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  await ann.ok('init', '--no-recovery-key');
  ann.write('plan.md', PLAN);
  ann.write('photo.bin', noise(2_000, 1));
  for (const name of ['list', 'old', 'draft']) ann.write(`${name}.md`, `The ${name} one.\n`);
  await ann.ok('commit', '-m', 'start');
  await ann.ok('invite', '--via', ann.folder, '--out', join(world.root, 'ticket'));
  await ben.ok('join', join(world.root, 'ticket'), '.');
  ben.write('list.md', 'The list one.\n\nAn afterthought.\n');
  await ben.ok('sync', '-m', 'first');
  return { ann, ben };
}

function loseLastCommit({ folder }) {
  for (const [name, bytes] of filesBelow(join(folder, '.wn/logs'))) {
    const at = Buffer.from(bytes).indexOf('to be lost');
    if (at >= 0) fs.truncateSync(join(folder, '.wn/logs', name), at);
  }
  fs.rmSync(join(folder, '.wn/index'), { recursive: true });
}

function filesOf({ folder }) {
  const names = fs.globSync('**/*.*', { cwd: folder }).sort();
  return new Map(names.map((name) => [name, fs.readFileSync(join(folder, name))]));
}

const BEFORE_THE_LOSS = {
  'a small commit': () => {},
  'a large commit': () => {},
  'a new snapshot of the tree state': ({ ben }) => ben.ok('gc'),
  'a pull that changes the same file': async ({ ann, ben }) => {
    ann.write('plan.md', PLAN.replace('Monday', 'Monday: swim'));
    await ann.ok('commit', '-m', 'swim');
    await ben.ok('pull');
  },
  'new times of the files': async ({ ben }) => {
    for (const name of filesOf(ben).keys()) {
      const path = join(ben.folder, name);
      fs.writeFileSync(path, fs.readFileSync(path));
    }
    await ben.world.advance(5_000);
    await ben.ok('status');
    await ben.ok('commit', '-m', 'nothing');
  },
  'a push and a new snapshot': async ({ ben }) => {
    await ben.ok('push');
    await ben.ok('gc');
  },
};

/** A snapshot doesn't show whether a missing file was removed here, or has yet to be written. */
const WITH_SNAPSHOT = new Set([
  'a large commit',
  'a new snapshot of the tree state',
  'a push and a new snapshot',
]);

describe('a last commit that is lost together with the index', () => {
  for (const [what, happen] of Object.entries(BEFORE_THE_LOSS))
    it(`keeps its work after ${what}`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await setUp(world);
        ben.write('mine.md', 'Only here.\n');
        ben.write('plan.md', `${PLAN}\nThursday\n`);
        ben.write('photo.bin', PHOTO);
        ben.write('list.md', 'The list one.\n');
        fs.rmSync(join(ben.folder, 'old.md'));
        fs.renameSync(join(ben.folder, 'draft.md'), join(ben.folder, 'final.md'));
        const moreFiles = what === 'a large commit' ? 80 : 0;
        for (let at = 0; at < moreFiles; at++) ben.write(`notes/${at}.md`, `Note ${at}.\n`);
        await ben.ok('commit', '-m', 'to be lost');
        await happen({ ann, ben });
        const before = filesOf(ben);
        loseLastCommit(ben);

        const { exit, notices } = await ben.run('sync', '-m', 'again');
        assert.equal(exit, 0);
        await ann.ok('status');
        const after = filesOf(ben);
        assert.deepEqual(filesOf(ann), after);
        for (const machine of [ben, ann]) await machine.ok('fsck', '--full');
        if (!WITH_SNAPSHOT.has(what)) return assert.deepEqual(after, before);

        assert.match(notices, /lost its last commits.*may come back/s);
        for (const [name, bytes] of before)
          if (name !== 'photo.bin' && name !== 'list.md') assert.deepEqual(after.get(name), bytes);
        const more = [...after.keys()].filter((name) => !before.has(name));
        assert.deepEqual(
          more.filter((name) => !/^(photo|old|draft)\b/.test(name)),
          [],
        );
        // Nothing shows which version a binary file came from, so both may be kept.
        assert([...after.values()].some((bytes) => PHOTO.equals(bytes)));
      }));
});
