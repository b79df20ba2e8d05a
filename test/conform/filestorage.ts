/** Conformance suite for FileStorage. Adapters test credentials and limits of their services. */
import assert from 'node:assert/strict';
import type { FileStorage } from '../../src/core/ports.js';
import { bytes, HOSTILE_PATHS, rejects, text } from './expect.js';

export interface FileStorageFixture {
  readonly storage: FileStorage;
  /** Opens the same storage again, as another device would. */
  open(): Promise<FileStorage>;
  dispose(): Promise<void>;
}

const LARGE = Uint8Array.from(Buffer.alloc(3_000_000, 'no power of two'));

export function describeFileStorage(name: string, make: () => Promise<FileStorageFixture>): void {
  describe(`FileStorage: ${name}`, () => {
    let fixture: FileStorageFixture;
    let storage: FileStorage;
    let other: FileStorage;

    beforeEach(async () => {
      fixture = await make();
      storage = fixture.storage;
      other = await fixture.open();
    });
    afterEach(async () => {
      await other.close();
      await fixture.dispose();
    });

    const names = async (of: FileStorage, prefix: string): Promise<string[]> =>
      (await of.list(prefix)).map(({ name }) => name);

    it('has nothing at first', async () => {
      assert.deepEqual(await storage.list('w'), []);
      assert.equal(await storage.get('w/a/1'), null);
      await storage.delete(['w/a/1']);
      await storage.delete([]);
      await storage.put([]);
      assert.deepEqual(await storage.list('w/a'), []);
    });

    it('lets one of two devices create a name, if it has conditional writes', async () => {
      if (storage.conditional === undefined) return;
      for (const each of [storage, other]) await each.list('w');
      const first = await storage.conditional.create([
        ['w/log-1/2', bytes('first')],
        ['w/log-1/1', bytes('pack')],
      ]);
      assert.equal(await other.conditional?.create([['w/log-1/2', bytes('late')]]), null);
      assert.deepEqual(first, await other.list('w'));
      assert.deepEqual(await names(other, 'w'), ['w/log-1/1', 'w/log-1/2']);
      assert.equal(text(await other.get('w/log-1/2')), 'first');
      const timeMs = await other.conditional?.timeMs();
      assert.ok(timeMs == null || Math.abs(timeMs - Date.now()) < 60_000);
    });

    it('shows others whole files, with any bytes and names of full length', async () => {
      const long = `${'w'.repeat(80)}/${'d'.repeat(80)}/${'0'.repeat(80)}`;
      const every = Uint8Array.from({ length: 256 }, (_, index) => index);
      await storage.put([
        ['w/a/1', every],
        ['w/a/empty', new Uint8Array()],
        ['w/a/large', LARGE],
        [long, bytes('long')],
      ]);
      assert.deepEqual(Buffer.from((await other.get('w/a/1')) ?? []), Buffer.from(every));
      assert.equal(text(await other.get('w/a/empty')), '');
      assert(Buffer.from((await other.get('w/a/large')) ?? []).equals(LARGE));
      assert.equal(text(await other.get(long)), 'long');
      const sizes = (await other.list('w')).map(({ name, size }) => `${name} ${size}`);
      assert.deepEqual(sizes, ['w/a/1 256', 'w/a/empty 0', `w/a/large ${LARGE.byteLength}`]);
    });

    it('lists a folder, not names that begin alike, sorted', async () => {
      const all = ['w/b/1', 'w/a/2', 'w/a/10', 'w/a/1', 'w-2/a/1', 'w/a.b/1', 'w/ab/1'];
      await storage.put(all.map((name) => [name, bytes(name)] as const));
      const sorted = ['w/a.b/1', 'w/a/1', 'w/a/10', 'w/a/2', 'w/ab/1', 'w/b/1'];
      assert.deepEqual(await names(other, 'w'), sorted);
      assert.deepEqual(await names(other, 'w/a'), ['w/a/1', 'w/a/10', 'w/a/2']);
      assert.deepEqual(await names(other, 'w-2'), ['w-2/a/1']);
      assert.deepEqual(await names(other, ''), ['w-2/a/1', ...sorted]);
    });

    it('replaces a file, with another tag', async () => {
      await storage.put([['w/a/1', bytes('old')]]);
      const [old] = await storage.list('w');
      const [same] = await other.list('w');
      assert.deepEqual(same, old);
      const tags = await storage.put([['w/a/1', bytes('new')]]);
      const [now] = await other.list('w');
      if (tags.size > 0) assert.deepEqual([...tags], [['w/a/1', now?.tag]]);
      assert.notEqual(now?.tag, old?.tag);
      assert.equal(text(await other.get('w/a/1')), 'new');
    });

    it('keeps a file that a clone has written since the last listing', async () => {
      await storage.put([['w/a/1', bytes('image')]], 'new');
      for (const each of [storage, other]) await each.list('w');
      await storage.put([['w/a/2', bytes('first')]], 'new');
      await rejects(other.put([['w/a/2', bytes('clone')]], 'new'), 'exists');
      await other.put([['w/a/3', bytes('clone')]], 'new');
      assert.deepEqual(await names(storage, 'w'), ['w/a/1', 'w/a/2', 'w/a/3']);
      assert.equal(text(await storage.get('w/a/2')), 'first');
    });

    it('lets the last of two writes in one call win', async () => {
      await storage.put([
        ['w/a/1', bytes('one')],
        ['w/a/1', bytes('two')],
      ]);
      assert.equal(text(await other.get('w/a/1')), 'two');
    });

    it('deletes files, and only these', async () => {
      await storage.put(['1', '2', '3'].map((name) => [`w/a/${name}`, bytes(name)] as const));
      await storage.delete(['w/a/1', 'w/a/missing', 'w/a/3']);
      await storage.put([['w/a/4', bytes('4')]]);
      assert.deepEqual(await names(storage, 'w'), ['w/a/2', 'w/a/4']);
      assert.deepEqual(await names(other, 'w'), ['w/a/2', 'w/a/4']);
      assert.equal(await other.get('w/a/1'), null);
    });

    it('deletes the files of another device, which then goes on writing', async () => {
      await other.put(['w/a/1', 'w/b/1', 'w/b/2'].map((name) => [name, bytes(name)] as const));
      await storage.list('w');
      await storage.delete(['w/a/1', 'w/b/1'], 'now');
      await other.put([['w/a/2', bytes('2')]]);
      await other.put([['w/b/3', bytes('3')]]);
      assert.deepEqual(await names(storage, 'w'), ['w/a/2', 'w/b/2', 'w/b/3']);
      assert.equal(text(await storage.get('w/b/2')), 'w/b/2');
    });

    it('keeps a file that arrives in a folder while another device empties it', async () => {
      await other.put([['w/a/1', bytes('1')]]);
      await storage.list('w');
      await other.put([['w/a/2', bytes('2')]]);
      await storage.delete(['w/a/1'], 'now');
      assert.equal(text(await storage.get('w/a/2')), '2');
      // The same, truly at once.
      await storage.list('w');
      await Promise.all([
        storage.delete(['w/a/1', 'w/a/2'], 'now'),
        other.put([['w/a/3', bytes('3')]]),
      ]);
      assert((await names(storage, 'w')).includes('w/a/3'));
    });

    it('takes files of several devices at once', async () => {
      const devices = ['a', 'b', 'c', 'd'];
      const writers = [storage, other, await fixture.open(), await fixture.open()];
      for (const round of ['1', '2']) {
        await Promise.all(
          writers.map((writer, index) =>
            writer.put([[`w/${devices[index]}/${round}`, bytes(round)]]),
          ),
        );
      }
      const expected = devices.flatMap((device) => [`w/${device}/1`, `w/${device}/2`]);
      for (const each of writers) assert.deepEqual(await names(each, 'w'), expected);
      await Promise.all(writers.slice(2).map((writer) => writer.close()));
    });

    it('refuses names that lead elsewhere, or that some services refuse', async () => {
      const bad = ['', '-x', 'w/-x', 'W/a', 'w/a/b c', 'w/a/ä', 'w\\a', 'a/b/c/d', 'w'.repeat(81)];
      for (const name of [...HOSTILE_PATHS, ...bad]) {
        const what = JSON.stringify(name);
        if (name !== '') await rejects(storage.list(name), 'invalid', what);
        await rejects(storage.get(name), 'invalid', what);
        await rejects(storage.put([[name, bytes('x')]]), 'invalid', what);
        await rejects(storage.delete([name]), 'invalid', what);
      }
    });
  });
}
