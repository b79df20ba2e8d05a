/** A nightly export meets an edit of one row of an older export. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const PATH = 'sales.csv';
/** With this padding a version is so large that a new copy leaves it to the remote. */
const LARGE = 'x'.repeat(400);

/** The odd rows stay the same each day. */
function exported(day: number, padding = ''): string {
  const row = (id: number) => `${id},${padding},${id % 2 ? id : id + day * 1_000_003},ok${id}\n`;
  const rows = Array.from({ length: padding === '' ? 5_200 : 2_600 }, (_, at) => row(at + 1));
  return `id,name,amount,note\n${rows.join('')}`;
}

const withNote = (text: string, id = 75) => text.replace(`,ok${id}\n`, ',call back\n');
const withAmount = (text: string) => text.replace(/^(76,x*),\d+/m, '$1,0');

function assertShows(machine: SimMachine, text: string, encoding: BufferEncoding = 'utf8'): void {
  const shown = fs.readFileSync(join(machine.folder, PATH), encoding);
  const sample = (all: string) => all.replaceAll('x', '').match(/^(?:2|75|76|77),.*/gm);
  assert.deepEqual([machine.name, sample(shown)], [machine.name, sample(text)]);
  assert.ok(shown === text);
}

async function commit(machine: SimMachine, content: string | Uint8Array): Promise<void> {
  machine.world.jump(1_000);
  machine.write(PATH, content);
  await machine.ok('commit', '-m', 'save');
}

async function syncAll(...machines: SimMachine[]): Promise<void> {
  for (const machine of machines) await machine.ok('sync');
}

const conflictsOf = async (machine: SimMachine) => (await machine.ok('sync')).conflicts;

async function member(desk: SimMachine, name: string, act = 'write'): Promise<SimMachine> {
  const [machine, ticket] = [desk.world.machine(name), join(desk.root, `${name}.ticket`)];
  await desk.ok('invite', '--act', act, '--via', desk.remotes[0]!.url, '--out', ticket);
  await desk.ok('sync');
  await machine.ok('join', ticket, '.');
  // The members of a storage exchange its keys.
  if (desk.remotes[0]!.url.startsWith('file:')) await syncAll(desk, machine);
  return machine;
}

/** Desk and Ben have the versions, the second of which is stored whole. */
async function setUp(world: SimWorld, versions: (string | Uint8Array)[], kind = 'storage') {
  const [desk, nas] = [world.machine('desk'), join(world.root, 'nas')];
  await desk.ok('init', '--no-recovery-key');
  for (const version of versions) await commit(desk, version);
  if (kind === 'storage') await desk.ok('remote', 'add', 'origin', `file:${nas}`);
  else await desk.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
  return { desk, nas, ben: await member(desk, 'ben') };
}

describe('a merge whose base is an old version', () => {
  const [day1, day2] = [exported(1, LARGE), exported(2, LARGE)];

  /** Web joins after day 2, and Ben then sends his edit of day 1. */
  async function lateCopy(world: SimWorld, kind?: string) {
    const { desk, ben, nas } = await setUp(world, [exported(0), day1], kind);
    await commit(desk, day2);
    await commit(ben, withNote(day1));
    return { desk, ben, nas, web: await member(desk, 'web') };
  }

  it('fetches the base from an anchor, and sends the merge', () =>
    inWorld(async (world) => {
      const { desk, ben, web } = await lateCopy(world, 'anchor');
      await ben.ok('push');
      assert.equal(await conflictsOf(web), 0);
      assertShows(web, withNote(day2));
      await desk.ok('pull');
      assertShows(desk, withNote(day2));
    }));

  it('fetches the base under wn up', () =>
    inWorld(async (world) => {
      const { ben, web } = await lateCopy(world, 'anchor');
      assert.match(await web.text('stats'), /not here: 1 old version/);
      const up = web.start('up', '--foreground', '--listen', '127.0.0.1:6000');
      await world.advance(3_000);
      await ben.ok('push');
      await world.advance(3_000);
      assertShows(web, withNote(day2));
      await up.kill();
    }));

  /** The edit reaches Web in a bundle. Of its remotes, only one without old versions answers. */
  async function waiting(world: SimWorld) {
    const { ben, web, nas } = await lateCopy(world);
    const bundle = join(world.root, 'edit.bundle');
    await ben.ok('bundle', bundle, '--for', 'origin');
    fs.renameSync(nas, `${nas}-away`);
    await web.ok('remote', 'add', 'usb', `file:${nas}-usb`);
    assert.equal((await web.partly('unbundle', bundle)).unwritten[0].path, PATH);
    const { unwritten } = await web.partly('sync', 'usb');
    assert.match(unwritten[0].why, /needs an old version that isn’t here.*: wn sync$/);
    assert.match((await web.run('status')).text, /needs an old version/);
    assertShows(web, day2);
    return { web, nas };
  }

  it('keeps the file until the remote with the base is back', () =>
    inWorld(async (world) => {
      const { web, nas } = await waiting(world);
      fs.renameSync(`${nas}-away`, nas);
      assert.equal(await conflictsOf(web), 0);
      assertShows(web, withNote(day2));
    }));

  it('is a conflict of whole files if no remote has the base', () =>
    inWorld(async (world) => {
      const { web } = await waiting(world);
      await web.run('remote', 'remove', 'origin');
      const { result } = await web.run('sync');
      assert.deepEqual([result.conflicts, result.unwritten], [1, []]);
      assertShows(web, day2);
      await web.ok('conflicts', PATH, '--resolve', 'lost');
      assertShows(web, withNote(day1));
    }));

  it('keeps the base through wn gc until the edit is sent, and its conflict is decided', () =>
    inWorld(async (world) => {
      const { desk, ben } = await setUp(world, [exported(0), day1]);
      const freed = async () => (await ben.ok('gc', '--old-versions', '0')).oldVersions.freed;
      await commit(ben, withAmount(day1));
      assert.equal(await freed(), 0);
      await commit(desk, day2);
      await desk.ok('sync');
      assert.equal(await conflictsOf(ben), 1);
      const before = await freed();
      await ben.ok('conflicts', PATH, '--resolve', 'kept');
      await ben.ok('sync');
      assert.equal(before, 0);
      assert.ok((await freed()) > 0);
    }));
});

describe('a rewrite in conflict with a small edit of an older version', () => {
  const [day0, day1, day2] = [exported(0), exported(1), exported(2)];
  const edited = withAmount(day1);

  async function crossed(
    world: SimWorld,
    later: string,
    save = (text: string): string | Uint8Array => text,
  ) {
    const { desk, ben } = await setUp(world, [save(day0), save(day1)]);
    const saves = [() => commit(ben, save(edited)), () => commit(desk, save(day2))];
    for (const each of later === 'edit' ? saves.toReversed() : saves) await each();
    return { desk, ben };
  }

  for (const later of ['edit', 'rewrite']) {
    for (const finder of ['desk', 'ben'] as const) {
      it(`shows if the ${later} is later and ${finder} gets both first, and mine is the own version`, () =>
        inWorld(async (world) => {
          const both = await crossed(world, later);
          const other = both[finder === 'desk' ? 'ben' : 'desk'];
          await other.ok('push');
          for (const machine of [both[finder], other]) {
            assert.equal(await conflictsOf(machine), 1);
            assertShows(machine, day2);
          }
          for (const machine of [both.desk, both.ben])
            await machine.ok('conflicts', PATH, '--resolve', 'mine');
          assertShows(both.desk, day2);
          assert.match(both.ben.read(PATH), /^76,,0,/m);
        }));
    }

    it(`stays decided if another copy has only pulled the conflict, with a later ${later}`, () =>
      inWorld(async (world) => {
        const { desk, ben } = await crossed(world, later);
        for (const command of ['push', 'pull'])
          for (const machine of [desk, ben]) await machine.ok(command);
        await ben.ok('conflicts', PATH, '--resolve', 'mine');
        const chosen = ben.read(PATH);
        await ben.ok('sync');
        assert.equal(await conflictsOf(desk), 0);
        assertShows(desk, chosen);
      }));

    it(`needs no further commits after two copies have shown it, with a later ${later}`, () =>
      inWorld(async (world) => {
        const { desk, ben } = await crossed(world, later);
        for (const command of ['push', 'pull', 'push', 'pull'])
          for (const machine of [desk, ben]) await machine.ok(command);
        for (const machine of [desk, ben]) {
          const { remotes, conflicts } = await machine.ok('sync');
          assert.deepEqual([remotes[0].sent, conflicts], [0, 1]);
          assertShows(machine, day2);
        }
      }));
  }

  it('gives way to the next export, and to an edit of itself', () =>
    inWorld(async (world) => {
      const { desk, ben } = await crossed(world, 'edit');
      await desk.ok('sync');
      await commit(desk, exported(3));
      await syncAll(ben, desk, ben);
      assertShows(ben, exported(3));
      await commit(ben, withNote(exported(3)));
      await ben.ok('sync');
      assert.equal(await conflictsOf(desk), 1);
      assertShows(desk, withNote(exported(3)));
    }));

  for (const versions of [[day1], [day0, day1]]) {
    it(`shows if the edit of version ${versions.length} arrives before the rewrite is committed`, () =>
      inWorld(async (world) => {
        const { desk, ben } = await setUp(world, versions);
        await commit(ben, edited);
        await ben.ok('sync');
        desk.write(PATH, day2);
        await desk.run('pull');
        await desk.ok('sync', '-m', 'day 2');
        assertShows(desk, day2);
        assert.equal(await conflictsOf(ben), 1);
        assertShows(ben, day2);
        await ben.ok('conflicts', PATH, '--resolve', 'mine');
        assert.match(ben.read(PATH), /^76,,0,/m);
      }));
  }

  it('shows in UTF-16, too', () =>
    inWorld(async (world) => {
      const { desk, ben } = await crossed(world, 'edit', (text) =>
        Buffer.from(`\ufeff${text}`, 'utf16le'),
      );
      await syncAll(desk, ben, desk);
      for (const machine of [desk, ben]) assertShows(machine, `\ufeff${day2}`, 'utf16le');
      await ben.ok('conflicts', PATH, '--resolve', 'mine');
      assert.match(fs.readFileSync(join(ben.folder, PATH), 'utf16le'), /^76,,0,/m);
    }));

  it('stays on the disk of a copy that may not write', () =>
    inWorld(async (world) => {
      const { desk, ben } = await crossed(world, 'edit');
      const [web, bundle] = [await member(desk, 'web', 'read'), join(world.root, 'edit.bundle')];
      await ben.ok('bundle', bundle, '--for', 'origin');
      await web.run('unbundle', bundle);
      assert.match((await web.partly('sync')).unwritten[0].why, /in a copy that may write/);
      assertShows(web, day2);
      await syncAll(ben, web);
      assertShows(web, day2);
    }));

  describe('that has had a small edit, too,', () => {
    async function edits(world: SimWorld, older: string) {
      const { desk, ben } = await setUp(world, [day0, day1]);
      await commit(desk, day2);
      await commit(desk, withNote(day2, 77));
      await commit(ben, older);
      await syncAll(desk, ben);
      return { desk, ben };
    }

    it('shows, and mine is the own version', () =>
      inWorld(async (world) => {
        const { desk, ben } = await edits(world, edited);
        assert.equal(await conflictsOf(desk), 1);
        for (const machine of [desk, ben]) assertShows(machine, withNote(day2, 77));
        for (const machine of [desk, ben]) await machine.ok('conflicts', PATH, '--resolve', 'mine');
        assertShows(desk, withNote(day2, 77));
        assert.match(ben.read(PATH), /^76,,0,/m);
      }));

    it('merges with an edit of a row that it hasn’t changed', () =>
      inWorld(async (world) => {
        const { desk, ben } = await edits(world, withNote(day1));
        assert.equal(await conflictsOf(desk), 0);
        for (const machine of [desk, ben]) assertShows(machine, withNote(withNote(day2, 77)));
      }));
  });
});
