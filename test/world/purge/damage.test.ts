/** A purge reaches a copy that has damaged commits, or begins in one. Neither blocks the other. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { filesBelow } from '../../support/findSecrets.js';
import { noise } from '../../support/noise.js';
import { combinations } from '../../support/seed.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const SECRET = 'hunter2';
const filesWith = (folder: string, word: string): string[] =>
  filesBelow(folder).flatMap(([name, bytes]) => (Buffer.from(bytes).includes(word) ? name : []));

function flip({ folder }: SimMachine, word: string, kind = /logs\//): void {
  const file = join(
    folder,
    filesWith(folder, word).find((name) => kind.test(name))!,
  );
  const bytes = fs.readFileSync(file);
  bytes[bytes.indexOf(word)]! ^= 1;
  fs.writeFileSync(file, bytes);
}

const ROUTES = ['folder', 'storage', 'anchor'] as const;
type Route = (typeof ROUTES)[number];

async function setUp(world: SimWorld, route: Route) {
  const [ann, ben, host] = [world.machine('ann'), world.machine('ben'), world.machine('host')];
  ann.write('keys.md', `password ${SECRET}\n`);
  ann.write('party.md', 'bring lanterns\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  ann.write('other.md', 'bring candles\n');
  await ann.ok('commit', '-m', 'other');
  let via = route === 'folder' ? ann.folder : `file:${host.folder}`;
  if (route === 'storage') await ann.ok('remote', 'add', 'box', via);
  if (route === 'anchor') {
    await ann.ok('anchors', 'add', (await host.serveAnchor()).address);
    via = (await ann.ok('remote', 'list')).items[0].url;
  }
  const ticket = join(ann.folder, '../ticket');
  await ann.ok('invite', '--act', 'write', '--via', via, '--out', ticket);
  if (route !== 'folder') await ann.ok('sync');
  await ben.ok('join', ticket, '.');
  await ben.ok('sync');
  if (route === 'folder') await ann.ok('remote', 'add', 'ben', ben.folder);
  await ann.ok('sync');
  return { ann, ben, host };
}

async function assertWholeAndErased(machine: SimMachine): Promise<void> {
  await machine.ok('fsck', '--full');
  assert.deepEqual(filesWith(machine.folder, SECRET), []);
  assert.equal(machine.read('party.md'), 'bring lanterns\n');
  assert.deepEqual((await machine.ok('purge', '--status')).left, []);
}

describe('damage and a purge', () => {
  const DAMAGES = [
    ['lanterns', true],
    ['lanterns', false],
    ['candles', false],
    ['candles', true],
  ] as const;
  for (const [route, [word, hasIndex]] of combinations(ROUTES, DAMAGES)) {
    const where = `${word === 'candles' ? 'another' : 'the purged'} commit${hasIndex ? '' : ', without an index'}`;
    it(`end with one sync through a ${route}: ${where}`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await setUp(world, route);
        if (route === 'folder') await ann.ok('remote', 'remove', 'ben');
        flip(ben, word);
        if (!hasIndex) fs.rmSync(join(ben.folder, '.wn/index'), { recursive: true });
        await ann.ok('purge', 'keys.md', '--yes');
        await ben.ok('sync');
        await assertWholeAndErased(ben);
      }));
  }

  for (const route of ROUTES) {
    it(`end with the purge if its own copy is damaged, and a ${route} has the commit`, () =>
      inWorld(async (world) => {
        const { ann } = await setUp(world, route);
        flip(ann, 'lanterns');
        await ann.ok('purge', 'keys.md', '--yes');
        await assertWholeAndErased(ann);
      }));
  }

  it('end on a damaged anchor', () =>
    inWorld(async (world) => {
      const { ann, ben, host } = await setUp(world, 'anchor');
      flip(host, 'lanterns');
      await ann.run('purge', 'keys.md', '--yes');
      await world.advance(3_000);
      await ann.ok('sync');
      await world.advance(3_000);
      assert.deepEqual(filesWith(host.folder, SECRET), []);
      await ben.ok('sync');
      await assertWholeAndErased(ben);
    }));

  it('say that the erasure waits for a commit that no copy has, and finish without it', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 'folder');
      ben.write('mine.md', 'only here\n');
      await ben.ok('commit', '-m', 'unsent');
      flip(ben, 'only here');
      await ann.run('purge', 'keys.md', '--yes');
      await ben.run('sync');
      assert(!fs.existsSync(join(ben.folder, 'keys.md')));
      assert.match((await ben.run('purge', '--status')).result.left[0], /--accept-loss$/);
      await ann.run('sync');
      const { devices, remotes } = (await ann.run('purge', '--status')).result;
      assert.deepEqual(
        [...devices, ...remotes].filter(({ erased }) => erased),
        [],
      );
      await ben.ok('fsck', '--repair', '--accept-loss');
      await ben.ok('sync', '-m', 'again');
      await assertWholeAndErased(ben);
      assert.equal(ben.read('mine.md'), 'only here\n');
    }));

  for (const [harm, next] of [
    ['flipped', 'index is lost'],
    ['flipped', 'index is rebuilt'],
    ['flipped', 'loss is accepted'],
    ['cut short', 'loss is accepted'],
  ])
    it(`keep the files of a last commit that is ${harm}, after the ${next}`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await setUp(world, 'folder');
        ben.write('mine.md', 'only here\n');
        ben.write('other.md', 'bring matches\n');
        await ben.ok('commit', '-m', 'unsent');
        const log = filesWith(ben.folder, 'only here').find((name) => name.includes('logs/'))!;
        const file = join(ben.folder, log);
        if (harm === 'flipped') flip(ben, 'only here');
        else fs.truncateSync(file, fs.readFileSync(file).indexOf('only here'));
        await ann.run('purge', 'keys.md', '--yes');
        if (next === 'index is lost') fs.rmSync(join(ben.folder, '.wn/index'), { recursive: true });
        if (next === 'index is rebuilt') await ben.run('reindex');
        assert.equal((await ben.run('sync', '-m', 'first')).exit, 16);
        assert.equal(ben.read('other.md'), 'bring matches\n');
        await ben.ok('fsck', '--repair', '--accept-loss');
        await ben.run('sync', '-m', 'again');
        await assertWholeAndErased(ben);
        assert.equal(ben.read('mine.md'), 'only here\n');
        const files = filesWith(ben.folder, 'bring matches');
        assert.notDeepEqual(
          files.filter((name) => !name.includes('.wn/')),
          [],
        );
      }));

  it('keep the files of a last commit that is cut short, after the index is lost', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 'folder');
      ben.write('mine.md', 'only here\n');
      await ben.ok('commit', '-m', 'unsent');
      const log = filesWith(ben.folder, 'only here').find((name) => name.includes('logs/'))!;
      const file = join(ben.folder, log);
      fs.truncateSync(file, fs.readFileSync(file).indexOf('only here'));
      await ann.run('purge', 'keys.md', '--yes');
      fs.rmSync(join(ben.folder, '.wn/index'), { recursive: true });
      await ben.ok('sync', '-m', 'again');
      await assertWholeAndErased(ben);
      assert.equal(ben.read('mine.md'), 'only here\n');
    }));

  it('end with a sync if the purge had arrived before the index was lost', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 'folder');
      await ann.ok('remote', 'remove', 'ben');
      await ann.ok('purge', 'keys.md', '--yes');
      await ben.ok('sync');
      // As after a kill between accepting the order and erasing.
      for (const name of ['index', 'purges/logs', 'purges/files'])
        fs.rmSync(join(ben.folder, '.wn', name), { recursive: true });
      flip(ben, 'candles');
      await ben.ok('sync');
      await assertWholeAndErased(ben);
    }));

  it('name the way out if nobody can heal the copy that purges', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 'anchor');
      ann.write('mine.md', 'only here\n');
      await ann.ok('commit', '-m', 'unsent');
      flip(ann, 'only here');
      assert.match((await ann.run('purge', 'keys.md', '--yes')).failure!.hint!, /--accept-loss$/);
      await ann.ok('fsck', '--repair', '--accept-loss');
      await ann.ok('purge', 'keys.md', '--yes');
      await ben.ok('sync');
      for (const machine of [ann, ben]) await assertWholeAndErased(machine);
    }));

  it('keep what a remote has of a lost log, if only its last commit was unsent', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 'storage');
      ann.write('mine.md', 'only here\n');
      await ann.ok('commit', '-m', 'unsent');
      ann.remove(filesWith(ann.folder, 'only here').find((name) => name.includes('logs/'))!);
      assert.match((await ann.run('purge', 'keys.md', '--yes')).failure!.hint!, /--accept-loss$/);
      await ann.ok('fsck', '--repair', '--accept-loss');
      await ann.ok('sync', '-m', 'again');
      await ann.ok('purge', 'keys.md', '--yes');
      await ben.ok('sync');
      assert.equal(ben.read('mine.md'), 'only here\n');
      for (const machine of [ann, ben]) await assertWholeAndErased(machine);
    }));

  it('miss no chunk of a purged file', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 'anchor');
      ann.write('scan.bin', Buffer.concat([noise(300_000, 1), Buffer.from('passport')]));
      await ann.ok('sync', '-m', 'scan');
      ann.write('scan.bin', noise(300_000, 2));
      await ann.ok('sync', '-m', 'scan');
      await ben.ok('sync');
      flip(ben, 'passport', /blobs\//);
      await ann.ok('purge', 'scan.bin', '--yes');
      await ben.ok('sync');
      await ben.ok('fsck', '--full');
      await ben.ok('status', '--check');
    }));
});

describe('a purge that meets a damaged tree state', () => {
  const loseTreeState = ({ folder }: SimMachine): void => {
    for (const name of ['state', 'journal'])
      fs.rmSync(join(folder, '.wn/tree', name), { force: true });
  };

  for (const route of ROUTES) {
    it(`removes the file in a pull through a ${route}`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await setUp(world, route);
        if (route === 'folder') await ann.ok('remote', 'remove', 'ben');
        await ann.ok('purge', 'keys.md', '--yes');
        loseTreeState(ben);
        await ben.ok('pull');
        await assertWholeAndErased(ben);
      }));
  }

  it('removes the file if it comes in a bundle', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 'folder');
      await ann.ok('remote', 'remove', 'ben');
      await ann.ok('purge', 'keys.md', '--yes');
      await ann.ok('bundle', '../bundle');
      loseTreeState(ben);
      await ben.ok('unbundle', '../bundle');
      await assertWholeAndErased(ben);
    }));

  it('removes the file if a peer calls', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 'folder');
      loseTreeState(ben);
      await ann.ok('purge', 'keys.md', '--yes');
      await assertWholeAndErased(ben);
    }));

  it('removes the file under wn up', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 'anchor');
      const up = ben.start('up', '--foreground', '--listen', '127.0.0.1:5000');
      await world.advance(5_000);
      loseTreeState(ben);
      await ann.ok('purge', 'keys.md', '--yes');
      await world.advance(5_000);
      assert.equal((await up.stop()).exit, 0, up.output);
      await assertWholeAndErased(ben);
    }));

  for (const isEdited of [false, true]) {
    it(`takes ${isEdited ? 'an edited' : 'the'} file out of the copy that decides`, () =>
      inWorld(async (world) => {
        const { ann } = await setUp(world, 'folder');
        ann.write('scans/passport.bin', Buffer.concat([noise(300_000, 1), Buffer.from(SECRET)]));
        await ann.ok('commit', '-m', 'scan');
        const [cat, ticket] = [world.machine('cat'), join(world.root, 'for-cat')];
        const rights = 'write,delete,strong,purge';
        await ann.ok('invite', '--act', rights, '--via', ann.folder, '--out', ticket);
        await cat.ok('join', ticket, '.');
        await cat.ok('sync');
        if (isEdited) ann.write('keys.md', `password ${SECRET}\nmine\n`);
        loseTreeState(ann);
        const { exit } = await cat.run('purge', 'keys.md', 'scans', '--yes');
        assert.equal(exit, isEdited ? 3 : 0);
        const { left } = (await ann.run('purge', '--status')).result;
        assert.equal(left.length, isEdited ? 1 : 0);
        for (const text of left) {
          const file = text.split(': ').at(-1);
          assert.match(fs.readFileSync(file, 'utf8'), /mine/);
          fs.rmSync(file);
        }
        await assertWholeAndErased(ann);
      }));
  }

  /** Kills a pull once it has finished this step of the purge, and before it has removed the file. */
  async function killPullAfter(machine: SimMachine, step: string): Promise<void> {
    const pull = machine.start('pull');
    await machine.world.until(() => fs.existsSync(join(machine.folder, '.wn/purges', step)));
    await pull.kill();
    assert.match(machine.read('keys.md'), new RegExp(SECRET));
  }

  const DAMAGES = Object.entries({
    'is lost': loseTreeState,
    'has a flipped bit': (machine: SimMachine) => flip(machine, 'keys.md', /tree\/(state|journal)/),
    'is lost with the index': (machine: SimMachine) => {
      loseTreeState(machine);
      fs.rmSync(join(machine.folder, '.wn/index'), { recursive: true });
    },
  });
  for (const [step, [what, damage]] of combinations(['orders', 'logs'], DAMAGES)) {
    it(`removes the file if the state ${what} once the purge has written its ${step}`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await setUp(world, 'anchor');
        await ann.ok('purge', 'keys.md', '--yes');
        await killPullAfter(ben, step);
        damage(ben);
        await ben.ok('sync', '-m', 'after');
        await ann.ok('sync');
        for (const machine of [ann, ben]) await assertWholeAndErased(machine);
        assert.deepEqual(filesWith(ben.folder, 'keys.md'), []);
      }));
  }

  it('sets an edit aside that was made after the order, and writes the kept file', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 'anchor');
      const text = (line: string): string => `# Keys\n\nOf the shed.\n${line}\nOf the car.\n`;
      ann.write('keys.md', text(SECRET));
      await ann.ok('sync', '-m', 'more');
      await ben.ok('sync');
      ann.write('keys.md', text('ask Ann'));
      await ann.ok('purge', 'keys.md', '--keep', '--yes');
      await killPullAfter(ben, 'logs');
      loseTreeState(ben);
      ben.write('keys.md', `${text(SECRET)}mine\n`);
      await ben.run('sync', '-m', 'after');
      await ann.ok('sync');
      await assertWholeAndErased(ann);
      assert.equal(ben.read('keys.md'), text('ask Ann'));
      const [aside, ...others] = filesWith(ben.folder, SECRET);
      assert.match(aside!, /purges\/edits\//);
      assert.deepEqual(others, []);
    }));

  for (const route of ['folder', 'anchor'] as const) {
    it(`removes the file if a commit is damaged, too, through a ${route}`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await setUp(world, route);
        if (route === 'folder') await ann.ok('remote', 'remove', 'ben');
        await ann.ok('purge', 'keys.md', '--yes');
        loseTreeState(ben);
        flip(ben, 'lanterns');
        await ben.ok('sync');
        await assertWholeAndErased(ben);
      }));
  }
});
