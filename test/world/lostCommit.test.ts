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
  await ann.ok('commit', '-m', 'start');
  await ann.ok('invite', '--via', ann.folder, '--out', join(world.root, 'ticket'));
  await ben.ok('join', join(world.root, 'ticket'), '.');
  ben.write('first.md', 'Hello.\n');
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
    ben.write('mine.md', ben.read('mine.md'));
    await ben.world.advance(5_000);
    await ben.ok('status');
  },
  'a push and a new snapshot': async ({ ben }) => {
    await ben.ok('push');
    await ben.ok('gc');
  },
};

describe('a last commit that is lost together with the index', () => {
  for (const [what, happen] of Object.entries(BEFORE_THE_LOSS))
    it(`keeps its work after ${what}`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await setUp(world);
        ben.write('mine.md', 'Only here.\n');
        ben.write('plan.md', `${PLAN}\nThursday\n`);
        ben.write('photo.bin', PHOTO);
        const moreFiles = what === 'a large commit' ? 80 : 0;
        for (let at = 0; at < moreFiles; at++) ben.write(`notes/${at}.md`, `Note ${at}.\n`);
        await ben.ok('commit', '-m', 'to be lost');
        await happen({ ann, ben });
        const plan = ben.read('plan.md');
        loseLastCommit(ben);

        await ben.ok('sync', '-m', 'again');
        await ann.ok('status');
        for (const machine of [ben, ann]) {
          assert.equal(machine.read('mine.md'), 'Only here.\n');
          assert.equal(machine.read('plan.md'), plan);
          const files = fs.globSync('**/*.*', { cwd: machine.folder });
          // Nothing shows which version a binary file came from, so both may be kept.
          const photos = files.filter((name) => name.startsWith('photo'));
          assert(photos.some((name) => PHOTO.equals(fs.readFileSync(join(machine.folder, name)))));
          assert.equal(files.length - photos.length, 3 + moreFiles);
          await machine.ok('fsck', '--full');
        }
      }));
});
