/** A claim expires while its holder's large file is on its way. The next holder must hear of that. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { inWorld } from './load.js';
import type { SimCommand, SimMachine, SimWorld } from './world.js';

const VIDEO_BYTES = 2_000_000;
const WARNING =
  /the content of video\.mp4 from ann, an earlier holder, hasn’t arrived.*once ann has run wn sync: wn pull/;

async function setUp(world: SimWorld) {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  for (const name of ['lock.md', 'other.md']) ann.write(name, `# ${name}\n`);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'start');
  await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
  await ann.ok('invite', '--act', 'write,strong', '--out', join(world.root, 'ticket'));
  await ann.ok('sync');
  await ben.ok('join', join(world.root, 'ticket'), '.');
  return { ann, ben };
}

function writeVideo(ann: SimMachine): void {
  ann.write('video.mp4', createHash('shake256', { outputLength: VIDEO_BYTES }).digest());
}

/** Kills Ann's command once the anchor has a part of the video, and lets her lease end. */
async function breakOff(world: SimWorld, command: SimCommand): Promise<void> {
  const { network } = world;
  network.latencyMs = 100;
  await world.until(
    () => network.receivedBytes.get('a1')! > VIDEO_BYTES / 10 || !command.isRunning,
  );
  network.cut('ann', 'a1');
  assert.ok(command.isRunning, command.output);
  await command.kill();
  await world.advance(120_000);
  network.heal();
}

async function breakOffRelease(ann: SimMachine): Promise<void> {
  await ann.ok('claim', 'lock.md', '--for', '12s');
  writeVideo(ann);
  await ann.ok('commit', '-m', 'video');
  await breakOff(ann.world, ann.start('release', 'lock.md'));
}

describe('the next holder after a file was half sent', () => {
  it('is warned after wn release, and gets the file by the hint', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world);
      await breakOffRelease(ann);
      const { exit, notices } = await ben.run('claim', 'lock.md');
      assert.match(notices, WARNING);
      assert.deepEqual([exit, ben.has('video.mp4')], [0, false]);
      await ann.ok('sync');
      await ben.ok('pull');
      assert.ok(ben.has('video.mp4'));
    }));

  it('is warned after wn claim -- COMMAND, also with -q', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world);
      const command = ann.start('claim', 'lock.md', '--for', '12s', '--commit', '--', 'sleep', '2');
      await world.until(() => command.output.includes('token'));
      await world.advance(500);
      writeVideo(ann);
      await breakOff(world, command);
      const { exit, notices } = await ben.run('claim', 'lock.md', '-q');
      assert.match(notices, WARNING);
      assert.equal(exit, 0);
      // The commit names its claim, so it also counts as late work, which keeps a command from starting.
      assert.equal((await ben.ok('conflicts')).items[0].kind, 'late');
    }));

  it('is warned in the library', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world);
      await breakOffRelease(ann);
      const { warnings } = await ben.inLibrary((workspace) => workspace.claim('lock.md'));
      assert.match(warnings.join('\n'), WARNING);
    }));

  it('can release the claim, and gets no further one until the file is there', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world);
      await breakOffRelease(ann);
      await ben.ok('claim', 'lock.md');
      await ben.ok('release', 'lock.md');
      const { failure } = await ben.run('claim', 'lock.md');
      assert.match(String(failure?.message), /the content of video\.mp4 didn’t arrive/);
    }));

  it('hears nothing of it with a claim on another file', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world);
      await breakOffRelease(ann);
      const { exit, notices } = await ben.run('claim', 'other.md');
      assert.deepEqual([exit, notices], [0, '']);
    }));
});
