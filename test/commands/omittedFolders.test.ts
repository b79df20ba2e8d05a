/** A copy that leaves folders out: what it writes and fetches, and that nobody loses anything. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { noise } from '../support/noise.js';
import { Machine, workspaceOfOne, type Workspace } from './machine.js';

const FILM = noise(1_100_000, 1);
const at = ({ folder }: Machine, path: string): string => join(folder, path);
const has = (machine: Machine, path: string): boolean => fs.existsSync(at(machine, path));
const hasFilm = (machine: Machine, path = 'media/videos/2020/film.mp4'): boolean =>
  has(machine, path) && fs.readFileSync(at(machine, path)).equals(FILM);

function storesFilm(machine: Machine): boolean {
  const blobs = at(machine, '.wn/blobs');
  const names = fs.existsSync(blobs) ? fs.readdirSync(blobs, { recursive: true }) : [];
  const sizes = names.map((name) => fs.statSync(join(blobs, String(name))).size);
  return sizes.reduce((sum, size) => sum + size, 0) > FILM.length / 2;
}

describe('a copy that leaves folders out', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose: Workspace['dispose'];

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({
      'a.md': 'a\n',
      'media/list.md': 'list\n',
      'media/videos/notes.md': 'one\n\ntwo\n',
    }));
    desk.write('media/videos/2020/film.mp4', FILM);
    await desk.ok('commit');
    lap = new Machine(desk.root, 'lap');
  });
  afterEach(() => dispose());

  async function joinLap(flags = ['--without', './media/videos/'], via = desk.folder) {
    const ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'write', '--via', via, '--out', ticket);
    await lap.ok('join', ...flags, ticket, lap.folder);
  }
  const omit = () => lap.run('config', 'receive.without', 'media/videos');
  const bringBack = async () => {
    await lap.ok('config', 'receive.without', '--unset');
    await lap.ok('sync');
  };

  it('neither writes nor fetches them until the setting is gone', async () => {
    await joinLap();
    desk.write('media/videos/new.mp4', noise(1_100_000, 2));
    await desk.ok('commit');
    await lap.ok('sync', '--commit');
    await lap.ok('reindex');
    await lap.ok('pull', '--old-versions');
    await lap.ok('restore', '.', '--at', '@');
    await lap.ok('fsck', '--full');
    assert.deepEqual((await lap.ok('status', '--check')).without, ['media/videos']);
    assert(has(lap, 'media/list.md') && !has(lap, 'media/videos') && !storesFilm(lap));
    await bringBack();
    assert(hasFilm(lap) && hasFilm(desk) && has(lap, 'media/videos/new.mp4'));
    await lap.ok('fsck', '--full');
  });

  it('leaves out smaller blobs too, and has all their versions once the setting is gone', async () => {
    for (const seed of [1, 2]) {
      desk.write('media/videos/still.jpg', noise(600_000, seed + 10));
      await desk.ok('commit');
    }
    await joinLap();
    await lap.ok('reindex');
    await lap.ok('sync');
    await lap.ok('fsck', '--full');
    assert(!storesFilm(lap));
    await bringBack();
    await lap.ok('remote', 'remove', 'origin');
    await lap.ok('backup', join(desk.root, 'backup'));
    await lap.ok('fsck', '--full');
  });

  it('follows moves into them, out of them, and of them', async () => {
    await joinLap();
    await desk.ok('mv', 'a.md', 'media/videos');
    await desk.ok('mv', 'media/videos', 'media/films');
    await lap.ok('sync');
    fs.renameSync(at(lap, 'media'), at(lap, 'stuff'));
    await lap.ok('sync', '--commit');
    assert(!has(lap, 'a.md') && !has(lap, 'stuff/films') && !storesFilm(lap));
    await desk.ok('mv', 'stuff/films/2020', '2020');
    await lap.ok('sync');
    assert(hasFilm(lap, '2020/film.mp4'));
    await lap.ok('mv', '2020', 'stuff/films');
    assert(!has(lap, '2020'));
  });

  it('keeps the ignored files of a folder that moves into one private', async () => {
    desk.write('site/.gitignore', 'keys\n');
    await desk.ok('commit');
    await joinLap();
    lap.write('site/keys', 'mine\n');
    await desk.ok('mv', 'site', 'media/videos');
    await lap.ok('sync');
    await bringBack();
    assert(has(lap, 'media/videos/site/keys') && !has(lap, 'site'));
    assert.deepEqual((await lap.ok('status')).changes, []);
  });

  it('keeps uncommitted work in them, and commits no delete', async () => {
    await joinLap([]);
    lap.write('media/videos/notes.md', 'one\n\ntwo\n\nthree\n');
    lap.write('media/videos/mine.md', 'mine\n');
    fs.rmSync(at(lap, 'media/videos/2020'), { recursive: true });
    assert.match((await omit()).notices, /stays for now/);
    desk.write('media/videos/notes.md', 'zero\n\none\n\ntwo\n');
    await desk.ok('commit');
    await lap.run('pull');
    fs.renameSync(at(lap, 'a.md'), at(lap, 'media/videos/a.md'));
    await lap.run('sync', '--commit');
    assert.deepEqual(fs.readdirSync(at(lap, 'media/videos')), ['a.md', 'mine.md']);
    assert.match((await lap.ok('status')).refused[0].why, /leaves the folder out/);
    assert.equal(desk.read('media/videos/notes.md'), 'zero\n\none\n\ntwo\n\nthree\n');
    assert(hasFilm(desk) && has(desk, 'a.md'));
    await bringBack();
    await lap.ok('sync', '--commit');
    assert(hasFilm(lap) && has(desk, 'media/videos/mine.md'));
  });

  it('doesn’t delete them with the folder above', async () => {
    await joinLap();
    assert.notEqual((await lap.run('rm', 'media')).exit, 0);
    fs.rmSync(at(lap, 'media'), { recursive: true });
    await lap.ok('sync', '--commit');
    assert(hasFilm(desk) && !has(desk, 'media/list.md'));
    await lap.ok('status', '--check');
  });

  it('frees their space only if a storage has them', async () => {
    await desk.ok('config', 'receive.without', 'media');
    assert.equal((await desk.run('gc', '--old-versions', '0')).exit, 3);
    const box = `file:${join(desk.root, 'box')}`;
    await desk.ok('remote', 'add', 'box', box);
    await desk.ok('sync');
    await desk.ok('gc', '--old-versions', '30d');
    await desk.ok('sync');
    await desk.ok('fsck', '--full');
    await joinLap(undefined, box);
    assert(!storesFilm(desk) && !storesFilm(lap));
    await bringBack();
    assert(hasFilm(lap));
  });

  it('says that a backup, a new remote and a clone of it lack their large files', async () => {
    await joinLap();
    assert.equal((await lap.run('backup', join(desk.root, 'backup'))).exit, 3);
    await lap.ok('remote', 'add', 'box', `file:${join(desk.root, 'box')}`);
    assert.equal((await lap.run('sync')).exit, 3);
    const third = join(desk.root, 'third');
    const { exit, failure } = await lap.run('clone', lap.folder, third);
    assert.equal(exit, 3);
    assert.match(failure?.message ?? '', /film.mp4 is not here yet/);
    assert(fs.existsSync(join(third, 'media/videos/notes.md')) && !storesFilm(lap));
  });

  it('removes and writes hundreds of files, and takes odd names', async () => {
    for (let number = 0; number < 270; number++) desk.write(`a, b/${number}.txt`, `${number}\n`);
    await desk.ok('commit');
    await joinLap(['--without', 'a, b', '--without', 'media']);
    await desk.ok('config', 'receive.without', 'a\\, b');
    assert(!has(lap, 'a, b') && !has(lap, 'media') && !has(desk, 'a, b'));
    assert.match((await lap.run('config', 'receive.without', 'typo')).notices, /no folder typo/);
    assert.equal(fs.readdirSync(at(lap, 'a, b')).length, 270);
    for (const bad of ['.', '../x'])
      assert.equal((await lap.run('config', 'receive.without', bad)).exit, 2);
  });
});
