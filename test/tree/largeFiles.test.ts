/** A commit reads a large file once, unless a write during the reading could go unseen. */
import assert from 'node:assert/strict';
import { chunkOf } from '../../src/repo/blobs/chunkLists.js';
import { matchesFingerprint } from '../../src/repo/blobs/packs.js';
import { chunkBoundaries } from '../../src/core/model/chunker.js';
import { World } from '../simulation/world.js';
import { noise } from '../support/noise.js';

const SIZE = 9_000_000;
const FILM = noise(SIZE, 1);

function withText(content: Buffer, text: string, at: number): Buffer {
  const copy = Buffer.from(content);
  copy.write(text, at, 'latin1');
  return copy;
}

/** Commits `first`, and puts `edited` into its place. */
async function editedFilm(edited: Buffer, first = FILM) {
  const world = await World.begin(1, 1);
  const { files, work, replica } = world.first;
  files.overwrite('film', first);
  world.passTime();
  await work.commit({ message: null, force: true });
  files.overwrite('film', edited);
  const { dir } = work;
  const readPieces = dir.readPieces.bind(dir);
  const disk = { readings: 0, afterReading: (): void => undefined };
  dir.readPieces = function* (path) {
    yield* readPieces(path);
    disk.readings += 1;
    disk.afterReading();
  };
  const ref = () => replica.view.blobOf(replica.view.entry('film')!.node)!;
  const commit = async (): Promise<string[]> =>
    (await work.commit({ message: null })).refused.map(({ why }) => why);
  const holds = (content: Buffer): boolean => content.equals(replica.blobs.load(ref())!);
  return { world, files, dir, replica, disk, ref, commit, holds };
}

/** The check for secrets reads all of a database first, and only the start of other binary files. */
const searchesOf = (kind: string): number => (kind === 'a database' ? 1 : 0);

describe('tree, with a large file', () => {
  it('reads an edited file once, and cuts it where a new one would be cut', async () => {
    const parts = [
      withText(FILM, 'abc', 9).subarray(0, 3e6),
      noise(700_000, 2),
      FILM.subarray(4e6),
    ];
    const edited = Buffer.concat([...parts, Buffer.from('more')]);
    const { world, replica, disk, ref, commit, holds } = await editedFilm(edited);
    world.passTime();
    assert.deepEqual(await commit(), []);
    assert.equal(disk.readings, 1);
    assert.ok(holds(edited));
    assert.deepEqual(
      replica.blobs.chunksOf(ref()),
      [...chunkBoundaries(edited)].map(([from, to]) => chunkOf(edited.subarray(from, to)).hash),
    );
  });

  it('doesn’t read a file that it has just written, but sees an edit in the same tick', async () => {
    const world = await World.begin(1, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    ann.files.save('film', FILM);
    await ann.work.commit({ message: null, force: true });
    bea.clock.jump(100_500 - (bea.clock.wallMs() % 1_000));
    await world.sync(bea, ann);
    const readPieces = bea.work.dir.readPieces.bind(bea.work.dir);
    bea.work.dir.readPieces = () => assert.fail('the file was read');
    assert.deepEqual((await bea.work.status()).changes, []);
    bea.work.dir.readPieces = readPieces;
    bea.files.overwrite('film', withText(FILM, 'abc', 9));
    assert.equal((await bea.work.status()).changes.length, 1);
  });

  it('recognises old and new chunks by their fingerprints, and no changed one', async () => {
    // New content, because a chunk that is stored as a delta gets no fingerprint.
    const edited = Buffer.concat([noise(1e6, 2), FILM.subarray(1e6)]);
    const { world, replica, ref, commit } = await editedFilm(edited);
    world.passTime();
    assert.deepEqual(await commit(), []);
    const chunks = replica.blobs.chunksOf(ref())!;
    for (const hash of [...chunks.slice(0, 2), ...chunks.slice(-2)]) {
      const bytes = Buffer.from(replica.blobs.read(hash)!);
      assert.ok(matchesFingerprint(replica.tables, hash, bytes));
      bytes[bytes.length - 1]! ^= 1;
      assert.ok(!matchesFingerprint(replica.tables, hash, bytes));
    }
  });

  it('takes a file with only a new time for unchanged', async () => {
    const { world } = await editedFilm(FILM);
    world.passTime();
    assert.equal((await world.first.work.commit({ message: null })).commit, null);
  });

  for (const kind of ['a database', 'an open file', 'a file of this tick'] as const) {
    it(`reads ${kind} twice`, async () => {
      const edited = withText(FILM, kind === 'a database' ? 'SQLite format 3\0' : 'abc', 0);
      const { world, dir, disk, commit, holds } = await editedFilm(edited);
      if (kind === 'an open file') dir.openForWriting = (paths) => new Set(paths);
      if (kind !== 'a file of this tick') world.passTime();
      assert.deepEqual(await commit(), []);
      assert.equal(disk.readings - searchesOf(kind), 2);
      assert.ok(holds(edited));
    });
  }

  for (const isSeen of [true, false]) {
    it(`refuses a file that changes after the reading, ${isSeen ? 'with' : 'without'} a new time`, async () => {
      const { world, files, dir, disk, commit, holds } = await editedFilm(withText(FILM, 'abc', 9));
      world.passTime();
      const [stat, before] = [dir.stat.bind(dir), dir.stat('film')];
      const later = withText(FILM, 'xyz', 9);
      disk.afterReading = () => files.overwrite('film', later);
      if (!isSeen) dir.stat = (path) => (path === 'film' ? before : stat(path));
      assert.deepEqual(await commit(), ['changed while it was read; commit again']);
      assert.ok(holds(FILM));
      [dir.stat, disk.afterReading] = [stat, () => undefined];
      assert.deepEqual(await commit(), []);
      assert.ok(holds(later));
    });
  }
});

/** Saves `content` as a new file. `disk.amid` runs after the first piece of each reading. */
async function newFilm(content = FILM) {
  const world = await World.begin(1, 1);
  const { files, work, replica } = world.first;
  files.overwrite('film', content);
  const { dir } = work;
  const disk = { readings: 0, amid: (): void => undefined };
  // Reads each piece when it is due, as from a real disk.
  dir.readPieces = function* (path) {
    disk.readings += 1;
    for (let at = 0; at < content.length; at += 1e6) {
      yield dir.read(path, 1e6, at)!;
      if (at === 0) disk.amid();
    }
  };
  const commit = async (): Promise<string[]> =>
    (await work.commit({ message: null, force: true })).refused.map(({ why }) => why);
  const ref = () => replica.view.blobOf(replica.view.entry('film')!.node)!;
  const holds = (bytes: Buffer): boolean => bytes.equals(replica.blobs.load(ref())!);
  return { world, files, work, dir, replica, disk, commit, ref, holds };
}

describe('tree, with a new large file', () => {
  for (const [size, readings] of [
    [8 * 2 ** 20 - 1, 2],
    [8 * 2 ** 20, 1],
  ] as const) {
    it(`reads ${size} bytes ${readings === 1 ? 'once' : 'twice'}`, async () => {
      const content = FILM.subarray(0, size);
      const { world, work, disk, commit, holds } = await newFilm(content);
      world.passTime();
      assert.deepEqual(await commit(), []);
      assert.deepEqual((await work.status()).changes, []);
      assert.equal(disk.readings, readings);
      assert.ok(holds(content));
    });
  }

  it('gives each chunk a fingerprint', async () => {
    const { replica, commit, ref } = await newFilm();
    assert.deepEqual(await commit(), []);
    for (const hash of replica.blobs.chunksOf(ref())!)
      assert.ok(matchesFingerprint(replica.tables, hash, replica.blobs.read(hash)!));
  });

  it('asks only once whether programs have several such files open', async () => {
    const { world, files, dir, disk, commit } = await newFilm();
    files.overwrite('other', noise(SIZE, 2));
    world.passTime();
    const questions: string[] = [];
    dir.openForWriting = (paths) => (questions.push(paths.join()), new Set(['other']));
    assert.deepEqual(await commit(), []);
    assert.deepEqual(
      [questions.filter((paths) => paths !== ''), disk.readings],
      [['film,other'], 3],
    );
  });

  const WRITERS = ['any program', 'a program that sets the time back'];
  /** The file's stat doesn't show their writes. */
  const HIDDEN = ['a database', 'an open program', 'a program in this tick', 'a hidden program'];
  for (const writer of [...WRITERS, ...HIDDEN]) {
    it(`doesn’t commit a file that ${writer} changes during the reading`, async () => {
      const first = writer === 'a database' ? withText(FILM, 'SQLite format 3\0', 0) : FILM;
      const later = withText(withText(first, 'abc', 99), 'abc', SIZE - 9);
      const { world, files, dir, replica, disk, commit, holds } = await newFilm(first);
      if (writer !== 'a program in this tick') world.passTime();
      if (writer === 'an open program') dir.openForWriting = (paths) => new Set(paths);
      if (writer === 'a hidden program') Object.assign(dir, { hidesWriters: true });
      const [stat, before] = [dir.stat.bind(dir), dir.stat('film')!];
      const shown = HIDDEN.includes(writer) ? before : { mtimeMs: before.mtimeMs };
      if (writer !== 'any program')
        dir.stat = (path) => (path === 'film' ? { ...stat(path)!, ...shown } : stat(path));
      const stored = 1 + searchesOf(writer);
      disk.amid = () => void (disk.readings === stored && files.overwrite('film', later));
      assert.deepEqual(await commit(), ['changed while it was read; commit again']);
      assert.equal(replica.view.entry('film'), null);
      dir.stat = stat;
      assert.deepEqual(await commit(), []);
      assert.ok(holds(later));
    });
  }
});
