/** A copy skips an old version of a large file only if an anchor or a storage says that it has it. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { noise } from '../../support/noise.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const PATH = 'model.bin';
const version = (number: number, size = 1_100_000) => noise(size, number);

async function found(world: SimWorld, keeper?: 'anchor' | 'storage'): Promise<SimMachine> {
  const desk = world.machine('desk');
  desk.write('a.md', 'a\n');
  await desk.ok('init', '--no-recovery-key');
  await desk.ok('commit', '-m', 'import');
  if (keeper === 'storage') await desk.ok('remote', 'add', 'nas', `file:${world.root}/nas`);
  if (keeper === 'anchor')
    await desk.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
  return desk;
}

async function commit(machine: SimMachine, ...contents: Uint8Array[]): Promise<string[]> {
  const commits: string[] = [];
  for (const content of contents) {
    machine.world.jump(1_000);
    machine.write(PATH, content);
    commits.push((await machine.ok('commit', '-m', 'save')).commit);
  }
  return commits;
}

async function member(desk: SimMachine, name: string, via?: string, ...flags: string[]) {
  const [machine, ticket] = [desk.world.machine(name), join(desk.root, `${name}.ticket`)];
  await desk.ok('invite', '--act', 'write', '--via', via ?? desk.remotes[0]!.url, '--out', ticket);
  if (via === undefined) await desk.ok('sync');
  await machine.ok('join', ticket, '.', ...flags);
  return machine;
}

const lackedBy = async (machine: SimMachine): Promise<number> =>
  (await machine.ok('stats')).largeFiles?.versionsNotHere ?? 0;

const shows = (machine: SimMachine, content: Buffer, path = PATH) =>
  assert(fs.readFileSync(join(machine.folder, path)).equals(content));

async function risksOf(machine: SimMachine): Promise<string> {
  const { result, exit } = await machine.run('doctor');
  const found = result.findings.filter(({ check }) => check === 'history');
  if (found.length > 0) assert.equal(exit, 4);
  return found.map(({ message, repair }) => `${message}: ${repair}`).join('\n');
}

describe('old versions without an anchor or a storage', () => {
  it('come into a new copy, and outlive the first device', () =>
    inWorld(async (world) => {
      const desk = await found(world);
      const [first] = await commit(desk, version(1), version(2));
      const lap = await member(desk, 'lap', desk.folder);
      assert.equal(await risksOf(lap), '');
      fs.rmSync(desk.folder, { recursive: true });
      await lap.ok('restore', PATH, '--at', first!);
      shows(lap, version(1));
    }));

  it('stay out of a runner, and of a copy that follows a tag', () =>
    inWorld(async (world) => {
      const desk = await found(world);
      await commit(desk, version(1), version(2));
      await desk.ok('tag', 'live');
      for (const [name, ...flags] of [
        ['ci', '--as', 'ci'],
        ['web', '--config', 'receive.tag=live'],
      ]) {
        const copy = await member(desk, name!, desk.folder, ...flags);
        assert.deepEqual([await lackedBy(copy), await risksOf(copy)], [1, '']);
      }
    }));

  it('come from a device even if they are older than those that the copy has skipped', () =>
    inWorld(async (world) => {
      const desk = await found(world, 'anchor');
      const ben = await member(desk, 'ben');
      await commit(ben, version(1), version(2));
      await ben.ok('mv', PATH, 'bens.bin');
      await commit(desk, version(3), version(4));
      const lap = await member(desk, 'lap');
      await lap.ok('remote', 'add', 'ben', ben.folder);
      await ben.ok('pull');
      await lap.ok('pull', 'ben');
      assert.equal(await lackedBy(lap), 1);
    }));
});

for (const keeper of ['anchor', 'storage'] as const) {
  describe(`old versions that a keeper has: ${keeper}`, () => {
    it('stay out of a new copy and a returning one, until wn pull --old-versions', () =>
      inWorld(async (world) => {
        const desk = await found(world, keeper);
        const lap = await member(desk, 'lap');
        await desk.ok('sync');
        // The second version is so long that its chunks are in a list.
        const [first] = await commit(desk, version(1), version(2, 11_000_000), version(3));
        const fresh = await member(desk, 'new');
        await lap.ok('sync');
        await lap.ok('reindex');
        await lap.ok('sync');
        shows(lap, version(3));
        assert.deepEqual([await lackedBy(fresh), await lackedBy(lap)], [2, 2]);
        assert.equal((await lap.ok('fsck', '--full')).missing, undefined);
        assert.equal(await risksOf(lap), '');
        await fresh.ok('restore', PATH, '--at', first!);
        shows(fresh, version(1));

        await lap.ok('pull', '--old-versions');
        await commit(desk, version(4), version(5));
        await desk.ok('sync');
        await lap.ok('sync');
        assert.equal(await lackedBy(lap), 0);
      }));
  });
}

describe('old versions of small files', () => {
  for (const keeper of ['anchor', 'storage', undefined] as const) {
    it(`stay out of a runner and a server only if a keeper has them: ${keeper ?? 'none'}`, () =>
      inWorld(async (world) => {
        const desk = await found(world, keeper);
        await commit(desk, version(1, 100_000));
        await desk.ok('tag', 'live');
        await commit(desk, version(2, 100_000), version(3, 100_000));
        const via = keeper ? undefined : desk.folder;
        const ci = await member(desk, 'ci', via, '--as', 'ci');
        const web = await member(desk, 'web', via, '--config', 'receive.tag=live');
        shows(ci, version(3, 100_000));
        shows(web, version(1, 100_000));
        assert.deepEqual([await lackedBy(ci), await lackedBy(web)], keeper ? [2, 1] : [0, 0]);
      }));
  }

  it('come to a server from a device if the anchor lacks them', () =>
    inWorld(async (world) => {
      const desk = await found(world, 'anchor');
      await desk.ok('tag', 'live');
      const web = await member(desk, 'web', undefined, '--config', 'receive.tag=live');
      await commit(desk, version(1, 100_000));
      await desk.ok('sync');
      await commit(desk, version(2, 100_000), version(3, 100_000));
      // This runner has no contents, so the anchor gets only the commits.
      const ci = await member(
        desk,
        'ci',
        desk.folder,
        '--as',
        'ci',
        '--config',
        'receive.without=.wn',
        '--config',
        'receive.materialise=false',
      );
      await ci.ok('remote', 'set-url', 'origin', desk.remotes[0]!.url);
      await ci.run('push');
      await web.run('sync');
      assert.equal(await lackedBy(web), 2);
      await web.ok('remote', 'add', 'desk', desk.folder);
      await web.ok('pull', 'desk');
      assert.equal(await lackedBy(web), 1);
    }));
});

describe('an old version that the keeper lacks', () => {
  it('comes from a device if it exceeds the anchor’s quota, and wn doctor fails until then', () =>
    inWorld(async (world) => {
      const [desk, host] = [await found(world), world.machine('a1')];
      await (await host.serveAnchor()).stop();
      const owners = [(await desk.ok('id')).device];
      host.write('root/anchor.json', JSON.stringify({ owners, quota: '8MB' }));
      await desk.ok('anchors', 'add', (await host.serveAnchor()).address);
      const lap = await member(desk, 'lap');
      await commit(desk, version(1, 11_000_000), version(2), version(3));
      await desk.run('sync');
      assert.match(await risksOf(desk), /^this copy has 1 old version .* none of its remotes/);
      await lap.run('sync');
      shows(lap, version(3));
      assert.equal(await lackedBy(lap), 2);
      assert.match(await risksOf(lap), /^this copy and all its remotes lack 1 old version/);
      await lap.ok('remote', 'add', 'desk', desk.folder);
      await lap.ok('pull', 'desk');
      assert.deepEqual([await lackedBy(lap), await risksOf(lap)], [1, '']);
    }));

  it('comes from a device if the storage got only its commit', () =>
    inWorld(async (world) => {
      const [desk, nas] = [await found(world), `file:${world.root}/nas`];
      await commit(desk, version(1), version(2));
      const ci = await member(desk, 'ci', desk.folder, '--as', 'ci');
      await ci.ok('remote', 'set-url', 'origin', nas);
      await ci.run('push');
      const lap = world.machine('lap');
      const { note } = await desk.ok('clone', nas, lap.folder);
      assert.match(note, /^1 old version of a large file didn’t arrive/);
      await desk.ok('-C', lap.folder, 'remote', 'add', 'desk', desk.folder);
      await desk.ok('-C', lap.folder, 'pull', 'desk');
      assert.equal((await desk.ok('-C', lap.folder, 'stats')).largeFiles.versionsNotHere, 0);
    }));

  it('fails wn doctor once the keeper is gone, and is fetched only on request', () =>
    inWorld(async (world) => {
      const desk = await found(world, 'storage');
      await commit(desk, version(1), version(2));
      const lap = await member(desk, 'lap');
      await lap.ok('remote', 'set-url', 'origin', desk.folder);
      await desk.ok('remote', 'set-url', 'nas', lap.folder);
      for (const each of [lap, desk]) await each.ok('sync');
      assert.equal(await lackedBy(lap), 1);
      assert.match(await risksOf(lap), /^only one other device has 1 .*: wn pull --old-versions$/);
      assert.match(await risksOf(desk), /^this copy has 1 .*run on nas: wn pull --old-versions/);
      await lap.ok('pull', '--old-versions');
      assert.deepEqual([await risksOf(lap), await risksOf(desk)], ['', '']);
    }));
});

describe('a laptop that returns to an anchor', () => {
  it('skips old versions under wn up, but not the chunks that a small version shares with them', () =>
    inWorld(async (world) => {
      const desk = await found(world, 'anchor');
      const lap = await member(desk, 'lap');
      const small = version(1).subarray(0, 900_000);
      const [first] = await commit(desk, small, version(1), version(2), version(3));
      await desk.ok('sync');
      const up = lap.start('up', '--foreground', '--listen', '127.0.0.1:6000');
      await world.advance(5_000);
      await up.kill();
      shows(lap, version(3));
      assert.equal(await lackedBy(lap), 2);
      await lap.ok('remote', 'remove', lap.remotes[0]!.name);
      await lap.ok('restore', PATH, '--at', first!);
      shows(lap, small);
    }));

  it('gets a version that is old in one file and current in another', () =>
    inWorld(async (world) => {
      const desk = await found(world, 'anchor');
      const lap = await member(desk, 'lap');
      desk.write('kept.bin', version(1));
      await commit(desk, version(9), version(1), version(2));
      await desk.ok('sync');
      await lap.ok('sync');
      shows(lap, version(1), 'kept.bin');
      assert.equal(await lackedBy(lap), 1);
    }));

  it('fetches the skipped version that a merge needs', () =>
    inWorld(async (world) => {
      const table = (day: number) =>
        Array.from(
          { length: 2_600 },
          (_, id) => `${id},${'x'.repeat(400)},${id % 2 ? 0 : day},ok${id}\n`,
        ).join('');
      const withNote = (text: string) => Buffer.from(text.replace(',ok75\n', ',call back\n'));
      const save = async (machine: SimMachine, content: string | Buffer) => {
        world.jump(1_000);
        machine.write('sales.csv', content);
        await machine.ok('commit', '-m', 'save');
      };
      const desk = await found(world, 'anchor');
      await save(desk, table(1_000_001));
      const lap = await member(desk, 'lap');
      await save(desk, table(2_000_002));
      const ben = await member(desk, 'ben');
      await save(desk, table(3_000_003));
      await save(ben, withNote(table(2_000_002)));
      for (const each of [desk, ben]) await each.ok('push');
      assert.equal((await lap.ok('sync')).conflicts, 0);
      shows(lap, withNote(table(3_000_003)), 'sales.csv');
    }));
});
