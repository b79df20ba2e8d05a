/** Devices and anchors heal damaged logs and chunks in ordinary syncs, and say so once. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { inWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';

const PHOTO = createHash('shake256', { outputLength: 400_000 }).update('photo').digest();
const HOUR_MS = 3_600_000;
const [LOG, PACK] = [/\.segz?$/, /blobs.\w+.\w+$/];

function largest({ folder }: SimMachine, kind: RegExp): string {
  const names = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => kind.test(name)).map((name) => join(folder, name));
  return files.sort((a, b) => fs.statSync(b).size - fs.statSync(a).size)[0]!;
}

/** Flips a bit in the largest file of a kind: in its middle, or `fromEnd` bytes before its end. */
function damage(machine: SimMachine, kind: RegExp, fromEnd?: number): void {
  const file = largest(machine, kind);
  const bytes = fs.readFileSync(file);
  bytes[fromEnd === undefined ? bytes.length >> 1 : bytes.length - fromEnd]! ^= 1;
  fs.writeFileSync(file, bytes);
}

async function found(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  ann.write('note.md', 'One.\n'.repeat(500));
  ann.write('photo.bin', PHOTO);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  return ann;
}

async function withBen(world: SimWorld) {
  const [ann, ben] = [await found(world), world.machine('ben')];
  const ticket = join(ann.folder, '../ticket');
  await ann.ok('invite', '--act', 'write', '--via', ann.folder, '--out', ticket);
  await ben.ok('join', ticket, '.');
  await ben.ok('sync');
  return { ann, ben };
}

async function withAnchors(world: SimWorld, count: number) {
  const ann = await found(world);
  const anchors = [];
  for (let at = 1; at <= count; at++) {
    const machine = world.machine(`a${at}`);
    const server = await machine.serveAnchor();
    await ann.ok('anchors', 'add', server.address);
    anchors.push({ machine, server });
  }
  await ann.ok('sync');
  await world.advance(3_000);
  return { ann, anchors };
}

describe('a damaged device', () => {
  it('gets its file format back with the command that the error names', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      await ann.ok('purge', 'photo.bin', '--yes');
      const before = ann.read('.wn/format');
      for (const damaged of ['', 'wn repnsitory 3\n']) {
        ann.write('.wn/format', damaged);
        assert.match((await ann.run('status')).failure!.hint!, /: wn fsck --repair$/);
        assert.deepEqual((await ann.ok('fsck', '--repair')).mended, ['format']);
        assert.equal(ann.read('.wn/format'), before);
      }
      ann.write('.wn/format', 'wn repository 3\nof a later version\n');
      assert.equal((await ann.run('fsck', '--repair')).failure?.code, 'unknown_format');
    }));

  it('heals in its next sync, and says so once', () =>
    inWorld(async (world) => {
      const { ben } = await withBen(world);
      for (const kind of [LOG, PACK]) damage(ben, kind);
      ben.write('photo.bin', 'Another content.');
      const doctor = await ben.run('doctor');
      assert.equal(doctor.exit, 4);
      assert.match(doctor.text, /destroyed 1 commit in this copy, with changes to note.md, photo/);
      const { note } = await ben.ok('sync', '-m', 'edit');
      assert.match(note, /^healed damage in this copy: 1 commit, 1 chunk of files/);
      assert.equal((await ben.ok('sync')).note, undefined);
      await ben.ok('fsck', '--full');
    }));

  it('heals the commits of a large file while it lacks chunks', () =>
    inWorld(async (world) => {
      const { ann, ben } = await withBen(world);
      for (const version of ['one', 'two']) {
        const hash = createHash('shake256', { outputLength: 1_100_000 });
        ann.write('film.bin', hash.update(version).digest());
        await ann.ok('commit', 'film.bin', '--force', '-m', version);
      }
      await ben.ok('sync');
      ben.remove('film.bin');
      damage(ben, PACK);
      await ben.run('fsck', '--full');
      fs.rmSync(largest(ben, LOG));
      await ben.ok('sync');
      await ben.ok('fsck', '--full');
    }));

  it('gets all its logs back when the other side calls', () =>
    inWorld(async (world) => {
      const { ann, ben } = await withBen(world);
      fs.rmSync(join(ann.folder, '.wn/logs'), { recursive: true });
      ben.write('note.md', `${ben.read('note.md')}Two.\n`);
      assert.match(
        (await ben.ok('sync', '-m', 'edit')).note,
        /^origin: this sync has healed damage there/,
      );
      await ann.ok('fsck', '--full');
    }));

  it('commits nothing after a reboot until the history is back, and then only the new edit', () =>
    inWorld(async (world) => {
      const { ann, ben } = await withBen(world);
      ben.write('unsent.md', 'Unsent.\n');
      await ben.ok('commit', '-m', 'unsent');
      damage(ben, LOG);
      await ben.reboot();
      ben.write('note.md', `${ben.read('note.md')}Two.\n`);
      assert.match((await ben.run('commit')).failure?.hint ?? '', /run wn sync/);
      await ben.ok('sync', '-m', 'edit');
      for (const path of ['note.md', 'unsent.md']) assert.equal(ann.read(path), ben.read(path));
      assert.equal(ann.read('note.md'), `${'One.\n'.repeat(500)}Two.\n`);
      await ben.ok('fsck', '--full');
    }));

  it('heals in a scheduled run after a reboot, and reports that although it is quiet', () =>
    inWorld(async (world) => {
      const { ben } = await withBen(world);
      damage(ben, LOG);
      await ben.reboot();
      const run = ben.start('schedule', 'run', '--quiet', '--commit');
      assert.equal((await run.wait()).exit, 0);
      assert.match(run.output, /^healed damage in this copy/);
    }));

  it('can go on after damage beyond what its index knows', () =>
    inWorld(async (world) => {
      const { ben } = await withBen(world);
      const file = largest(ben, LOG);
      fs.appendFileSync(file, fs.readFileSync(file).subarray(1));
      assert.match((await ben.run('fsck', '--repair')).text, /--accept-loss/);
      await ben.ok('fsck', '--repair', '--accept-loss');
      await ben.ok('sync');
    }));

  for (const place of ['folder', 'anchor', 'storage'] as const)
    it(`gets all its logs back from a ${place}, and commits its edit in the same sync`, () =>
      inWorld(async (world) => {
        const { ann } = place === 'anchor' ? await withAnchors(world, 1) : await withBen(world);
        const drive =
          place === 'storage'
            ? `file:${join(ann.folder, '../drive')}`
            : world.machine('ben').folder;
        if (place !== 'anchor') await ann.ok('remote', 'add', 'other', drive);
        await ann.ok('set', 'note.md', 'k=1', '--strong');
        await ann.ok('sync');
        fs.rmSync(join(ann.folder, '.wn/logs'), { recursive: true });
        ann.write('note.md', `${ann.read('note.md')}Two.\n`);
        await ann.ok('sync', '-m', 'edit');
        assert.match(await ann.text('show', 'HEAD:note.md'), /^k: 1$.*Two\.$/ms);
        await ann.ok('status', '--check');
        await ann.ok('fsck', '--full');
      }));

  it('goes on without the rights of its ticket, which its first commit has, too', () =>
    inWorld(async (world) => {
      const { ann, ben } = await withBen(world);
      for (const text of ['', '{"cAps":[]}']) {
        ben.write('.wn/joining', text);
        ben.write('new.md', `${text}\n`);
        await ben.ok('sync', '-m', 'edit');
        assert.equal(ann.read('new.md'), `${text}\n`);
      }
    }));

  it('heals from a bundle', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      await ann.ok('bundle', '../bundle');
      await ann.ok('rm', 'photo.bin');
      for (const kind of [LOG, PACK]) damage(ann, kind);
      await ann.ok('unbundle', '../bundle');
      await ann.ok('fsck', '--full');
    }));

  for (const whose of ['own', 'foreign', 'foreign, built-on'])
    it(`doubles and removes nothing if a reboot hides that its ${whose} log was cut short`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await withBen(world);
        await ann.ok('remote', 'add', 'ben', ben.folder);
        const victim = whose === 'own' ? ann : ben;
        const file = largest(victim, LOG);
        const { size: before } = fs.statSync(file);
        ann.write('note.md', `${ann.read('note.md')}Two.\n`);
        ann.write('new.md', 'New.\n');
        await ann.ok('sync', '-m', 'two');
        if (whose.endsWith('built-on')) await ben.ok('set', 'new.md', 'k=1');
        fs.truncateSync(file, before + 10);
        await victim.reboot();
        victim.write('note.md', `${victim.read('note.md')}Three.\n`);
        await victim.ok('sync', '-m', 'three');
        for (const one of [ann, ben]) {
          assert.equal(one.read('note.md'), `${'One.\n'.repeat(500)}Two.\nThree.\n`);
          assert.deepEqual(fs.readdirSync(one.folder).sort(), [
            '.wn',
            'new.md',
            'note.md',
            'photo.bin',
          ]);
        }
      }));

  it('heals from a storage', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      await ann.ok('remote', 'add', 'drive', `file:${join(ann.folder, '../drive')}`);
      await ann.ok('sync');
      await ann.ok('rm', 'photo.bin');
      await ann.ok('sync');
      for (const kind of [LOG, PACK]) damage(ann, kind);
      assert.match((await ann.ok('sync')).note, /healed damage in this copy: 1 commit, 1 chunk/);
      await ann.ok('fsck', '--full');
    }));

  it('names the files that no copy has, refuses a backup, and goes on once the loss is accepted', () =>
    inWorld(async (world) => {
      const { ann, ben } = await withBen(world);
      await ann.ok('remote', 'add', 'ben', ben.folder);
      ann.write('unsent.md', 'Unsent.\n');
      await ann.ok('commit', '-m', 'unsent');
      damage(ann, LOG, 80);
      const { exit, failure } = await ann.run('sync');
      assert.equal(exit, 16);
      assert.match(failure?.message ?? '', /with changes to unsent.md$/);
      assert.match(failure?.hint ?? '', /wn fsck --repair --accept-loss$/);
      assert.equal((await ann.run('backup', '../backup')).exit, 16);
      assert.equal((await ann.run('fsck', '--repair')).exit, 16);
      await ann.ok('fsck', '--repair', '--accept-loss');
      await ann.ok('sync', '-m', 'again');
      assert.equal(ben.read('unsent.md'), 'Unsent.\n');
      await ann.ok('fsck', '--full');
    }));

  it('names a lost content, and goes on without it', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      await ann.ok('rm', 'photo.bin');
      const kinds = ['backup', 'bundle'];
      for (const kind of [...kinds, ...kinds]) await ann.ok(kind, `../${kind}`);
      const files = () => fs.readdirSync(world.root).filter((name) => /^b[au]/.test(name));
      const older = () => kinds.map((kind) => fs.readFileSync(join(world.root, kind)));
      const whole = older();
      assert.deepEqual(files().sort(), kinds);
      damage(ann, PACK);
      for (const kind of kinds) {
        const { exit, result } = await ann.run(kind, `../${kind}`);
        assert.deepEqual([exit, result.file], [3, join(world.root, `${kind}.incomplete`)]);
      }
      assert.deepEqual(older(), whole);
      const { exit, result } = await ann.run('fsck', '--repair');
      assert.equal(exit, 16);
      assert.match(result.losses[0], /stored content of photo.bin/);
      await ann.ok('fsck', '--repair', '--accept-loss');
      await ann.ok('fsck', '--full');
    }));
});

describe('a damaged device under wn up', () => {
  for (const fault of ['a flipped bit', 'a flipped bit and a reboot', 'the loss of all logs'])
    it(`heals from a linked device after ${fault}, and goes on syncing`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await withBen(world);
        const up = (one: SimMachine) =>
          one.serve('up', '--foreground', '--listen', '127.0.0.1:5000');
        await ben.ok('remote', 'remove', 'origin');
        await ben.ok('remote', 'add', 'ann', (await up(ann)).address.replace('127.0.0.1', 'ann'));
        if (fault.includes('bit')) damage(ben, LOG);
        else fs.rmSync(join(ben.folder, '.wn/logs'), { recursive: true });
        if (fault.includes('reboot')) await ben.reboot();
        ben.write('saved.md', 'Saved.\n');
        const { command } = await up(ben);
        await world.until(() => command.stderr.includes('healed damage'), 60_000);
        await ann.ok('new', 'later.md');
        await world.until(() => fs.existsSync(join(ben.folder, 'later.md')), 60_000);
        await world.until(() => fs.existsSync(join(ann.folder, 'saved.md')), 60_000);
      }));
});

describe('a damaged anchor', () => {
  it('finds the damage within an hour, and heals in a device’s next sync', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await withAnchors(world, 1);
      const { machine, server } = anchors[0]!;
      for (const kind of [LOG, PACK]) damage(machine, kind);
      await world.advance(HOUR_MS);
      assert.match((await ann.run('doctor')).text, /anchor has damaged data/);
      assert.equal(await world.network.statusPage('a1', '/readyz'), 'data is damaged\n');
      assert.match(await world.network.statusPage('a1', '/metrics'), /^wn_anchor_damaged.* 1$/m);
      await ann.ok('sync');
      await ann.ok('doctor');
      await world.advance(1_000);
      assert.equal(await world.network.statusPage('a1', '/readyz'), 'ready\n');
      assert.match(server.command.stderr, /"damaged"[^]*"healed"/);
    }));

  it('heals from the others after a reboot, and votes again', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await withAnchors(world, 2);
      const { machine, server } = anchors[0]!;
      await server.command.stop();
      damage(machine, /000000000000\.seg$/, 3_000);
      await machine.reboot();
      const again = await machine.serveAnchor();
      await world.advance(35_000);
      await ann.ok('set', 'note.md', 'k=1', '--strong');
      assert.match(again.command.stderr, /"healed"/);
    }));
});
