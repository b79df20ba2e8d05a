/** Old versions of large files stay where devices rely on them, and reach remotes that were away. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { noise } from '../../support/noise.js';
import { inWorld } from '../load.js';
import { MB, outputOf } from '../room/support.js';
import type { SimMachine, SimWorld } from '../world.js';

const FIRST = noise(1_200_000, 1);

async function found(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  ann.write('a.md', 'a\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  return ann;
}

/** Returns the commit of the first version. */
async function commitTwoVersions(ann: SimMachine, path = 'plan.pdf'): Promise<string> {
  ann.write(path, FIRST);
  const { commit } = await ann.ok('commit', '-m', 'first');
  ann.write(path, noise(1_200_000, 2));
  await ann.ok('commit', '-m', 'second');
  return commit;
}

async function assertRestores(ann: SimMachine, commit: string): Promise<void> {
  await ann.ok('restore', 'plan.pdf', '--at', commit);
  assert(fs.readFileSync(join(ann.folder, 'plan.pdf')).equals(FIRST));
}

/** The table of the chunks’ pack takes some bytes, too. */
async function freesFirstVersion(ann: SimMachine): Promise<void> {
  const { freed } = (await ann.ok('gc', '--old-versions', '0')).oldVersions;
  assert(freed >= FIRST.length && freed < FIRST.length + 1_000, `${freed} bytes were freed`);
}

async function lacksOf(ann: SimMachine): Promise<string[]> {
  const { findings } = await ann.ok('status');
  return [...findings].flatMap(({ kind, message }) =>
    kind === 'incomplete_remote' ? message : [],
  );
}

describe('a remote that was away while wn gc dropped a version', () => {
  async function setUp(world: SimWorld, kind: 'storage' | 'anchor', path?: string) {
    const ann = await found(world);
    const nas = join(ann.folder, '../nas');
    await ann.ok('remote', 'add', 'nas', `file:${nas}`);
    if (kind === 'storage') await ann.ok('remote', 'add', 'usb', `file:${nas}-usb`);
    else await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
    await ann.ok('sync');
    const commit = await commitTwoVersions(ann, path);
    await ann.ok('sync', 'nas');
    return { ann, nas, commit };
  }

  for (const kind of ['storage', 'anchor'] as const) {
    it(`gets it with the next sync, as ${kind}`, () =>
      inWorld(async (world) => {
        const { ann, nas, commit } = await setUp(world, kind);
        await ann.ok('gc', '--old-versions', '0');
        await ann.ok('sync');
        assert.deepEqual(await lacksOf(ann), []);
        fs.rmSync(nas, { recursive: true });
        await ann.ok('remote', 'remove', 'nas');
        await freesFirstVersion(ann);
        await assertRestores(ann, commit);
      }));
  }

  it('gets it from wn up', () =>
    inWorld(async (world) => {
      const { ann, nas, commit } = await setUp(world, 'anchor');
      await ann.ok('gc', '--old-versions', '0');
      const up = ann.start('up', '--foreground', '--listen', '127.0.0.1:6000');
      await world.advance(10_000);
      await up.kill();
      await ann.ok('remote', 'remove', 'nas');
      await freesFirstVersion(ann);
      fs.rmSync(nas, { recursive: true });
      await assertRestores(ann, commit);
    }));

  it('is a finding until the remote with the version is back', () =>
    inWorld(async (world) => {
      const { ann, nas } = await setUp(world, 'storage');
      await ann.ok('gc', '--old-versions', '0');
      fs.renameSync(nas, `${nas}-away`);
      assert.match((await ann.ok('sync', 'usb')).note, /usb lacks 1 old version/);
      assert.match((await lacksOf(ann)).join(), /^usb lacks 1 old version/);
      assert.match((await ann.run('doctor')).text, /usb lacks 1 old version/);
      await ann.run('remote', 'remove', 'nas');
      assert.match((await ann.run('doctor')).text, /which no other remote has/);
      fs.renameSync(`${nas}-away`, nas);
      await ann.ok('remote', 'add', 'nas', `file:${nas}`);
      await ann.ok('sync', 'usb');
      assert.deepEqual(await lacksOf(ann), []);
    }));

  it('stays a finding if no remote has the version, and the warning’s commands end that', () =>
    inWorld(async (world) => {
      const { ann, nas } = await setUp(world, 'storage');
      await ann.ok('gc', '--old-versions', '0');
      const { notices } = await ann.run('remote', 'remove', 'nas', '-q');
      assert.match(notices, /lacks 1 old version.*wn remote add nas \S+ && wn pull --old-versions/);
      for (const _ of [1, 2]) await ann.ok('sync');
      assert.equal((await lacksOf(ann)).length, 1);
      await ann.ok('remote', 'add', 'nas', `file:${nas}`);
      await ann.ok('pull', '--old-versions');
      await ann.ok('sync');
      assert.deepEqual(await lacksOf(ann), []);
    }));

  it('is a finding if the version is in a folder that this copy leaves out', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world, 'storage', 'videos/plan.pdf');
      await ann.ok('config', 'receive.without', 'videos');
      await ann.ok('gc', '--old-versions', '0');
      await ann.ok('sync');
      assert.match((await lacksOf(ann)).join(), /^usb lacks large files in videos/);
    }));

  it('is named before its address is replaced', () =>
    inWorld(async (world) => {
      const { ann, nas } = await setUp(world, 'storage');
      await ann.ok('gc', '--old-versions', '0');
      for (const verb of ['add', 'set-url'])
        assert.match(
          (await ann.ok('remote', verb, 'nas', `file:${nas}-${verb}`)).warning,
          /lacks 1/,
        );
    }));
});

describe('old versions that only one remote has', () => {
  const BYTES = 3 * MB;

  /** The disk has room for one of the two old versions. */
  async function onSmallDisk(world: SimWorld) {
    const disk = world.machine('ann').useSmallDisk(40 * MB);
    const ann = await found(world);
    const anchor = await world.machine('a1').serveAnchor();
    await ann.ok('anchors', 'add', anchor.address);
    const commit = await commitTwoVersions(ann);
    for (const seed of [3, 4, 5]) {
      ann.write('plan.pdf', noise(BYTES, seed));
      await ann.ok('sync', '--commit');
    }
    await ann.ok('gc', '--old-versions', '0');
    disk.fill(10 * MB);
    return { ann, disk, anchor, commit };
  }

  async function follow(ann: SimMachine, hint: string): Promise<void> {
    for (const line of hint
      .trim()
      .split(/: wn | && wn /)
      .slice(1))
      await ann.ok(...line.split(' '));
  }

  it('make wn pull --old-versions exit with 3 until this disk has room', () =>
    inWorld(async (world) => {
      const { ann, disk, anchor, commit } = await onSmallDisk(world);
      for (const flags of [[], ['anchor', '-q'], ['--json']]) {
        const said = await outputOf(ann, 3, 'pull', '--old-versions', ...flags);
        assert.match(said, /still lacks \d old versions? .*this disk is too full/);
      }
      await ann.ok('sync');
      disk.empty();
      await ann.ok('pull', '--old-versions');
      await anchor.command.kill();
      await assertRestores(ann, commit);
    }));

  it('make wn restore name this disk if it is full', () =>
    inWorld(async (world) => {
      const { ann, disk, commit } = await onSmallDisk(world);
      disk.empty();
      disk.fill(3 * MB);
      const said = await outputOf(ann, 15, 'restore', 'plan.pdf', '--at', commit);
      assert.match(said, /this disk is too full.*free some space here/s);
    }));

  it('don’t fill this disk when the anchor’s vote ends, and the warning names the disk', () =>
    inWorld(async (world) => {
      const { ann, disk, anchor, commit } = await onSmallDisk(world);
      const before = disk.freeBytes;
      const warning = await outputOf(ann, 0, 'anchors', 'add', '.', '-q');
      assert.match(warning, /last copy .*this disk is too full/);
      assert.ok(before - disk.freeBytes < MB);
      disk.empty();
      await follow(ann, warning);
      await anchor.command.kill();
      await assertRestores(ann, commit);
    }));

  it('are saved by wn anchors remove for an anchor without a vote', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      const anchor = await world.machine('a1').serveAnchor();
      await ann.ok('anchors', 'add', anchor.address);
      const commit = await commitTwoVersions(ann);
      await ann.ok('anchors', 'add', '.');
      assert.match(await outputOf(ann, 0, 'gc', '--old-versions', '0'), /now relies on anchor /);
      assert.equal((await ann.ok('anchors', 'remove', anchor.address)).warning, undefined);
      await anchor.command.kill();
      await assertRestores(ann, commit);
    }));

  it('are named by wn restore and wn pull once that remote is removed', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      const usb = `file:${join(ann.folder, '../usb')}`;
      await ann.ok('remote', 'add', 'usb', usb);
      const commit = await commitTwoVersions(ann);
      await ann.ok('sync');
      await ann.ok('gc', '--old-versions', '0');
      await ann.ok('remote', 'remove', 'usb');
      await ann.ok('remote', 'add', 'nas', `${usb}-nas`);
      await ann.run('sync');
      const restore = ['restore', 'plan.pdf', '--at', commit];
      assert.match(await outputOf(ann, 3, ...restore), /no remote has it.*wn remote add/);
      assert.match(await outputOf(ann, 3, ...restore, '--to', '../out'), /no remote has it/);
      assert.match(await outputOf(ann, 1, ...restore, '--exact'), /no remote has it/);
      assert.match(await outputOf(ann, 3, 'pull', '--old-versions'), /lacks 1 .*no remote has/);
      assert.match(await outputOf(ann, 3, ...restore), /wn pull --old-versions/);
      await ann.ok('remote', 'add', 'usb', usb);
      assert.match(await outputOf(ann, 3, 'pull', 'nas', '--old-versions'), /other remotes/);
      await ann.ok('pull', '--old-versions');
      await assertRestores(ann, commit);
    }));
});

describe('a command in an anchor’s copy', () => {
  async function setUp(world: SimWorld) {
    const [ann, host] = [await found(world), world.machine('a1')];
    const server = await host.serveAnchor();
    await ann.ok('anchors', 'add', server.address);
    await ann.ok('anchors', 'add', (await world.machine('a2').serveAnchor()).address);
    const commit = await commitTwoVersions(ann);
    await ann.ok('sync');
    await world.advance(3_000);
    const root = join(host.folder, 'root');
    const copy = join(
      root,
      fs.readdirSync(root).find((name) => name.length === 52)!,
    );
    const there = (...line: string[]) => host.run('-C', copy, ...line);
    return { ann, host, server, commit, copy, there };
  }

  it('drops no old version, and suggests no way to', () =>
    inWorld(async (world) => {
      const { there } = await setUp(world);
      assert.doesNotMatch((await there('stats')).text, /wn gc/);
      const { exit, result, failure } = await there('gc', '--old-versions', '0');
      assert.deepEqual([exit, result.oldVersions.freed], [3, 0]);
      assert.match(failure!.message, /anchor’s copy/);
      assert.equal((await there('config', 'receive.without', 'videos')).exit, 2);
      assert.equal((await there('config', 'receive.materialise', '--unset')).exit, 2);
    }));

  it('uses the anchor’s key, and writes no files', () =>
    inWorld(async (world) => {
      const { copy, there } = await setUp(world);
      for (const line of [['pull'], ['sync'], ['status', '--check'], ['fsck', '--full'], ['gc']]) {
        const { exit, failure } = await there(...line);
        assert.equal(exit, 0, `${line.join(' ')}: ${failure?.message}`);
      }
      for (const flags of [[], ['--source', 'HEAD']])
        assert.match(
          (await there('restore', 'plan.pdf', ...flags)).failure!.message,
          /no working files/,
        );
      assert.equal((await there('restore', 'plan.pdf', '--to', '../../out')).exit, 0);
      assert.deepEqual(fs.readdirSync(copy), ['.wn']);
    }));

  it('of an earlier version has dropped them: the anchor fetches them again', () =>
    inWorld(async (world) => {
      const { host, server, copy, there } = await setUp(world);
      await server.stop();
      const file = join(copy, '.wn/config');
      const config = JSON.parse(fs.readFileSync(file, 'utf8'));
      fs.writeFileSync(file, JSON.stringify({ ...config, oldVersionsUpToMs: 4e12 }));
      for (const name of ['blobs', 'index', 'index-copy'])
        fs.rmSync(join(copy, '.wn', name), { recursive: true, force: true });
      await host.serveAnchor();
      await world.advance(10_000);
      assert.equal((await there('stats')).result.largeFiles.oldVersions, 1_200_000);
    }));
});
