/**
 * Conformance suite for WorkDir. `user` edits the same files like another program. Permissions
 * aren't tested, since the superuser has them all.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { WnError } from '../../src/core/errors.js';
import type { FileStat, FileWrite, PackedFileStats, Path, WorkDir } from '../../src/core/ports.js';
import { packEntry } from '../../src/tree/snapshot/entry.js';
import { PackedEntries } from '../../src/tree/snapshot/packedEntries.js';
import { assertCode, bytes, HOSTILE_PATHS, text, throws } from './expect.js';
import { needs } from '../support/needs.js';

/** The user's access to the working directory. */
export interface User {
  mkdir(path: Path): void;
  /** Writes into the existing file, so its inode and hard links stay. */
  overwrite(path: Path, content: string): void;
  /** Opens a file like an editor that keeps it open. Returns a function that writes to it later. */
  hold(path: Path): (content: string) => void;
  symlink(path: Path, target: string): void;
  move(from: Path, to: Path): void;
  chmod(path: Path, executable: boolean): void;
}

export interface WorkDirFixture {
  readonly workdir: WorkDir;
  readonly user: User;
  /** Returns the content that the repository's storage has at a `saveAs` path. */
  saved(path: Path): string | null;
  /** A file outside the root, for symlinks. */
  readonly outside: { readonly target: string; read(): string | null };
  dispose(): void;
}

/** Packs files with their stamps into shared memory, as callers do. */
export function pack(files: readonly (readonly [Path, FileStat])[]): PackedFileStats {
  const entries = files.map(([path, stat]) => {
    const type = stat.kind === 'other' ? 'file' : stat.kind;
    const rest = { node: '0'.repeat(32), hash: '', base: null, invalid: false };
    return packEntry({ path, type, stamp: stat, ...rest });
  });
  const all = Buffer.concat(entries);
  return PackedEntries.read(all, 0, all.length, entries.length)?.shared() ?? assert.fail();
}

/** Ends the current turn, so that cached file information is read again. */
const nextTurn = (): Promise<void> => Promise.resolve();

export function describeWorkDir(name: string, make: () => WorkDirFixture, isReal = false): void {
  const diskNeeds: typeof needs = isReal ? needs : () => undefined;
  describe(`WorkDir: ${name}`, () => {
    let fixture: WorkDirFixture;
    let workdir: WorkDir;
    let user: User;

    beforeEach(() => {
      fixture = make();
      ({ workdir, user } = fixture);
    });
    afterEach(() => fixture.dispose());

    const names = (path: Path): string[] | null =>
      workdir
        .list(path)
        ?.map(({ name: each, kind }) => `${kind} ${each}`)
        .sort() ?? null;

    it('has an empty root at first', () => {
      assert.deepEqual(workdir.list(''), []);
      assert.equal(workdir.stat('')?.kind, 'folder');
      for (const path of ['a', 'a/b', 'a/b/c']) {
        assert.equal(workdir.stat(path), null);
        assert.equal(workdir.list(path), null);
        assert.equal(workdir.read(path), null);
        assert.equal(workdir.readLink(path), null);
        workdir.remove(path);
        assert.equal(workdir.removeFolder(path), true);
      }
    });

    it('reads a file in pieces, or only its start', () => {
      const content = 'seven b'.repeat(100_000);
      user.overwrite('long', content);
      const pieces = Array.from(workdir.readPieces('long'), (piece) => text(piece));
      assert(pieces.length > 1);
      assert.equal(pieces.join(''), content);
      assert.equal(text(workdir.read('long', 5)), 'seven');
      assert.equal(text(workdir.read('long', 3, 9)), 'ven');
      assert.equal(text(workdir.read('long', 3, content.length + 1)), '');
      user.mkdir('folder');
      for (const path of ['none', 'folder'])
        throws(() => [...workdir.readPieces(path)], 'not_found');
    });

    it('leaves a file as it was if writing is stopped between two pieces', async () => {
      user.overwrite('film', 'old');
      const write = (afterPiece: FileWrite['afterPiece']) =>
        workdir.writeAll([
          {
            path: 'film',
            over: workdir.stat('film'),
            content: () => [bytes('a'), bytes('bc')],
            afterPiece,
          },
        ]);
      const stop = new WnError('interrupted', 'interrupted');
      assert.deepEqual(await write(() => Promise.reject(stop)), { made: [null], failure: stop });
      assert.equal(text(workdir.read('film')), 'old');
      const written: number[] = [];
      await write(async (count) => void written.push(count));
      assert.deepEqual(written, [1, 3]);
      assert.equal(text(workdir.read('film')), 'abc');
    });

    it('vouches ahead for nothing but files that are as they were', function () {
      diskNeeds(this, 'symlinks');
      for (const name of ['edited', 'gone', 'kept']) user.overwrite(name, 'content');
      user.symlink('link', 'kept');
      user.mkdir('notes');
      const stat = (path: Path): FileStat => workdir.stat(path) ?? assert.fail(path);
      const files = ['edited', 'gone', 'kept', 'link', 'notes'].map(
        (path) => [path, stat(path)] as const,
      );
      // Looking ahead may be skipped for fewer files.
      const more = Array.from({ length: 100 }, (_, at) => `x${at}`);
      const packed = pack([...files, ...more.map((path) => [path, stat('kept')] as const)]);
      user.overwrite('edited', 'other content');
      user.move('gone', 'elsewhere');
      const ahead = workdir.lookAhead(packed);
      const vouched = [0, 1, 2, 3, 4, 5].filter(
        (number) => ahead?.nextTouched(number, number + 1) === number + 1,
      );
      assert.deepEqual(
        vouched.filter((number) => number !== 2 && number !== 3),
        [],
      );
      ahead?.stop();
    });

    it('lists and reads what the user made', function () {
      diskNeeds(this, 'symlinks', 'names that Windows forbids');
      user.mkdir('d/empty');
      user.overwrite('d/f', 'content');
      user.overwrite('é 漢字 $&;"', 'x');
      user.symlink('link', 'd/f');
      assert.deepEqual(names(''), ['file é 漢字 $&;"', 'folder d', 'symlink link']);
      assert.deepEqual(names('d'), ['file f', 'folder empty']);
      assert.deepEqual(names('d/empty'), []);
      assert.equal(names('d/f'), null);
      assert.equal(text(workdir.read('d/f')), 'content');
      assert.equal(workdir.read('d'), null);
      assert.equal(workdir.read('d/f/g'), null);
      assert.equal(workdir.readLink('d/f'), null);
      assert.equal(workdir.readLink('link'), 'd/f');
    });

    it('tells by stat what changed', function () {
      diskNeeds(this, 'file modes');
      user.overwrite('f', 'one');
      const first = workdir.stat('f');
      assert(first !== null);
      assert.deepEqual([first.kind, first.size, first.executable], ['file', 3, false]);
      assert(first.mtimeMs > 0 && first.ctimeMs > 0 && first.birthtimeMs <= first.ctimeMs);
      user.overwrite('f', 'three');
      const second = workdir.stat('f');
      assert.deepEqual([second?.size, second?.ino], [5, first.ino], 'the same file');
      user.chmod('f', true);
      assert.equal(workdir.stat('f')?.executable, true);
      user.move('f', 'g');
      assert.deepEqual([workdir.stat('g')?.ino, workdir.stat('f')], [first.ino, null]);
      assert.equal(workdir.stat('g')?.birthtimeMs, first.birthtimeMs);
    });

    it('writes new files, folders on the way too', function () {
      diskNeeds(this, 'file modes');
      const stat = workdir.write('a/b/c', bytes('text'));
      assert.deepEqual(stat, workdir.stat('a/b/c'));
      assert.deepEqual([stat.kind, stat.size, stat.executable], ['file', 4, false]);
      assert.equal(text(workdir.read('a/b/c')), 'text');
      assert.deepEqual(names('a/b'), ['file c'], 'nothing temporary is left');
      assert.equal(
        workdir.write('tool', bytes('#!/bin/sh\n'), { executable: true }).executable,
        true,
      );
      assert.equal(workdir.write('empty', bytes('')).size, 0);
      const large = Uint8Array.from(Buffer.alloc(3_000_001, 'no power of two'));
      assert.equal(workdir.write('large', large).size, large.byteLength);
      assert.equal(Buffer.compare(workdir.read('large') ?? bytes(''), large), 0);
    });

    it('writes in pieces, and leaves the old file where they fail', () => {
      workdir.write('a', [bytes('one '), bytes('two')]);
      assert.deepEqual(text(workdir.read('a') ?? bytes('')), 'one two');
      const failing = function* (): Generator<Uint8Array> {
        yield bytes('half');
        throw new WnError('damage', 'no more');
      };
      assert.throws(() => workdir.write('a', failing()), /no more/);
      assert.deepEqual(text(workdir.read('a') ?? bytes('')), 'one two');
      assert.deepEqual(workdir.list('')?.length, 1, 'something else is left');
    });

    it('replaces a file by another, keeping its executable bit', function () {
      diskNeeds(this, 'file modes');
      const first = workdir.write('f', bytes('old'), { executable: true });
      const second = workdir.write('f', bytes('newer'));
      assert.notEqual(second.ino, first.ino);
      assert.equal(second.executable, true, 'as it was');
      assert.equal(text(workdir.read('f')), 'newer');
      assert.equal(workdir.write('f', bytes('x'), { executable: false }).executable, false);
    });

    it('replaces a symlink, not what it leads to', function () {
      diskNeeds(this, 'symlinks');
      user.symlink('f', fixture.outside.target);
      const before = fixture.outside.read();
      assert.equal(workdir.write('f', bytes('new'), { saveAs: 'saved/f' }).kind, 'file');
      assert.equal(fixture.outside.read(), before);
      assert.equal(fixture.saved('saved/f'), null, 'only a file is saved');
    });

    it('keeps the file that it replaces, later writes to it included', function () {
      diskNeeds(this, 'replacing an open file');
      user.overwrite('f', 'old');
      const editor = user.hold('f');
      workdir.write('f', bytes('new'), { saveAs: 'tree/saved/1' });
      assert.equal(fixture.saved('tree/saved/1'), 'old');
      editor('late');
      assert.equal(fixture.saved('tree/saved/1'), 'late', 'what an editor still writes is kept');
      assert.equal(text(workdir.read('f')), 'new');
      workdir.write('g', bytes('first'), { saveAs: 'tree/saved/2' });
      assert.equal(fixture.saved('tree/saved/2'), null, 'there was nothing to keep');
      throws(() => workdir.write('f', bytes('x'), { saveAs: 'tree/saved/1' }), 'exists');
      assert.equal(fixture.saved('tree/saved/1'), 'late');
      assert.equal(text(workdir.read('f')), 'new', 'nothing is written that could not be saved');
      throws(() => workdir.write('f', bytes('x'), { saveAs: '../out' }), 'invalid');
    });

    const over = (path: Path): Pick<FileWrite, 'path' | 'over'> => ({
      path,
      over: workdir.stat(path),
    });

    it('writes over nothing that somebody wrote meanwhile', async () => {
      user.overwrite('old', 'before');
      for (const path of ['old', 'new']) {
        const theUsers = `${path}: the user’s`;
        const content = function* (): Generator<Uint8Array> {
          yield bytes('ours, first half');
          user.overwrite(path, theUsers);
          yield bytes('second half');
        };
        throws(() => workdir.write(path, content()), 'busy', path);
        assert.equal(text(workdir.read(path)), theUsers);
        user.overwrite(path, 'again');
        const beside = { ...over('beside'), content: () => [bytes(path)] };
        const saveAs = `saved/${path}`;
        const { made } = await workdir.writeAll([beside, { ...over(path), content, saveAs }]);
        assert.deepEqual(made, [workdir.stat('beside'), null]);
        assert.equal(text(workdir.read(path)), theUsers);
        assert.equal(fixture.saved(saveAs), null, 'nothing went');
        const planned = over(path);
        user.overwrite(path, 'since it was looked at');
        const again = await workdir.writeAll([{ ...planned, content }]);
        assert.deepEqual(again, { made: [null], failure: null });
        assert.equal(text(workdir.read(path)), 'since it was looked at');
      }
      assert.deepEqual(names(''), ['file beside', 'file new', 'file old']);
    });

    it('writes many files at once, each as one alone', async function () {
      diskNeeds(this, 'file modes');
      user.overwrite('old/7', 'before');
      const files = Array.from({ length: 150 }, (_, at) => ({
        ...over(at % 2 === 0 ? `even/${at}` : `old/${at}`),
        content: () => [bytes(`${at}`), bytes(' whole')],
        executable: at % 3 === 0,
        saveAs: `saved/${at}`,
      }));
      const { made, failure } = await workdir.writeAll(files);
      assert.equal(failure, null);
      assert.deepEqual(
        made,
        files.map(({ path }) => workdir.stat(path)),
      );
      for (const { path, executable, content } of files) {
        assert.equal(text(workdir.read(path)), content().map(text).join(''));
        assert.equal(workdir.stat(path)?.executable, executable, path);
      }
      assert.equal(fixture.saved('saved/7'), 'before');
      assert.equal(fixture.saved('saved/8'), null);
      user.mkdir('taken');
      const content = (): readonly Uint8Array[] => [bytes('x')];
      const stopped = await workdir.writeAll([
        { ...over('before'), content },
        { ...over('taken'), content },
        { ...over('taken'), over: null, content },
      ]);
      assert.deepEqual(stopped.made, [workdir.stat('before'), null, null]);
      assertCode(stopped.failure, 'exists', 'a folder is there, as was known');
      assert.deepEqual(await workdir.writeAll([]), { made: [], failure: null });
    });

    it('removes files and symlinks, saving files', function () {
      diskNeeds(this, 'symlinks');
      user.overwrite('d/f', 'kept');
      user.symlink('d/link', fixture.outside.target);
      workdir.remove('d/f', { saveAs: 'saved/f' });
      workdir.remove('d/link', { saveAs: 'saved/link' });
      assert.deepEqual(names('d'), []);
      assert.equal(fixture.saved('saved/f'), 'kept');
      assert.equal(fixture.saved('saved/link'), null);
      assert.notEqual(fixture.outside.read(), null);
      throws(() => workdir.remove('d'), 'invalid', 'a folder');
    });

    it('removes only empty folders', function () {
      diskNeeds(this, 'symlinks');
      user.overwrite('d/e/f', 'x');
      assert.equal(workdir.removeFolder('d/e'), false);
      assert.equal(workdir.removeFolder('d'), false);
      workdir.remove('d/e/f');
      assert.equal(workdir.removeFolder('d/e'), true);
      assert.equal(workdir.stat('d/e'), null);
      throws(
        () => {
          user.overwrite('d/g', 'x');
          workdir.removeFolder('d/g');
        },
        'invalid',
        'a file',
      );
      user.symlink('link', 'd');
      throws(() => workdir.removeFolder('link'), 'invalid', 'a symlink to a folder');
    });

    it('makes folders, and no folder where something else is', () => {
      workdir.makeFolder('a/b');
      workdir.makeFolder('a/b');
      assert.deepEqual(names('a'), ['folder b']);
      user.overwrite('f', 'x');
      throws(() => workdir.makeFolder('f'), 'exists');
      throws(() => workdir.makeFolder('f/g'), 'exists');
      throws(() => workdir.write('f/g', bytes('x')), 'exists');
      throws(() => workdir.write('a/b', bytes('x')), 'exists', 'a folder is not replaced');
      assert.equal(text(workdir.read('f')), 'x');
      assert.deepEqual(names('a/b'), []);
    });

    it('closes and opens files and folders, and keeps a private file private', function () {
      diskNeeds(this, 'file modes');
      workdir.makeFolder('a/keys', { isPrivate: true });
      assert.deepEqual(
        [workdir.stat('a')?.isPrivate, workdir.stat('a/keys')?.isPrivate],
        [false, true],
      );
      assert.equal(workdir.setPrivate('a/keys', false).isPrivate, false);
      assert.equal(workdir.write('f', bytes('x')).isPrivate, false);
      assert.equal(workdir.setPrivate('f', true).isPrivate, true);
      assert.equal(workdir.write('f', bytes('y'), { executable: true }).isPrivate, true);
      user.symlink('link', 'f');
      assert.equal(workdir.stat('link')?.isPrivate, undefined);
      throws(() => workdir.setPrivate('link', false), 'not_found');
      throws(() => workdir.setPrivate('nothing', true), 'not_found');
    });

    it('sets the executable bit of files alone', function () {
      diskNeeds(this, 'file modes');
      user.overwrite('f', 'x');
      assert.equal(workdir.setExecutable('f', true).executable, true);
      assert.equal(workdir.setExecutable('f', false).executable, false);
      user.symlink('link', 'f');
      throws(() => workdir.setExecutable('link', true), 'not_found');
      throws(() => workdir.setExecutable('nothing', true), 'not_found');
      assert.equal(workdir.stat('f')?.executable, false);
    });

    it('makes symlinks, and replaces nothing by them', function () {
      diskNeeds(this, 'symlinks');
      assert.equal(workdir.symlink('a/link', '../target of any kind').kind, 'symlink');
      assert.equal(workdir.readLink('a/link'), '../target of any kind');
      user.overwrite('f', 'x');
      for (const path of ['a/link', 'f', 'a'])
        throws(() => workdir.symlink(path, 'x'), 'exists', path);
    });

    it('renames without replacing anything', () => {
      const { ino } = workdir.write('a', bytes('a'));
      assert.equal(workdir.rename('a', 'd/b').ino, ino);
      assert.deepEqual([workdir.stat('a'), text(workdir.read('d/b'))], [null, 'a']);
      user.overwrite('taken', 'theirs');
      user.mkdir('empty');
      for (const to of ['taken', 'empty', 'd'])
        throws(() => workdir.rename('d/b', to), 'exists', to);
      throws(() => workdir.rename('nothing', 'x'), 'not_found');
      throws(() => workdir.rename('d/b', 'taken/x'), 'exists');
      assert.equal(text(workdir.read('taken')), 'theirs');
      workdir.rename('d', 'moved');
      assert.deepEqual(names('moved'), ['file b'], 'folders too');
    });

    it('changes the case of a name', () => {
      const { ino } = workdir.write('readme', bytes('x'));
      assert.equal(workdir.rename('readme', 'README').ino, ino);
      assert.deepEqual(names(''), ['file README']);
    });

    it('takes two spellings for one name where its traits say so', () => {
      const { caseInsensitive, normalises } = workdir.traits;
      user.overwrite('Name', 'x');
      user.overwrite('\u00e9', 'x');
      assert.equal(workdir.stat('nAME') !== null, caseInsensitive);
      assert.equal(workdir.stat('e\u0301') !== null, normalises);
      const { ino } = workdir.write('other', bytes('x'));
      if (caseInsensitive) throws(() => workdir.rename('other', 'name'), 'exists');
      else assert.equal(workdir.rename('other', 'name').ino, ino);
      assert.equal(text(workdir.read('Name')), 'x');
    });

    it('follows no symlink on the way', async function () {
      diskNeeds(this, 'symlinks');
      user.mkdir('real');
      user.overwrite('real/f', 'inside');
      user.symlink('link', 'real');
      user.mkdir('d');
      user.symlink('d/out', '..');
      for (const path of ['link/f', 'd/out/real/f', 'link/new', 'link/a/b']) {
        throws(() => workdir.stat(path), 'unreadable', `stat ${path}`);
        throws(() => workdir.list(path), 'unreadable', `list ${path}`);
        throws(() => workdir.read(path), 'unreadable', `read ${path}`);
        throws(() => workdir.readLink(path), 'unreadable', `readLink ${path}`);
        throws(() => workdir.write(path, bytes('x')), 'unreadable', `write ${path}`);
        throws(() => workdir.setExecutable(path, true), 'unreadable', `setExecutable ${path}`);
        throws(() => workdir.symlink(path, 'x'), 'unreadable', `symlink ${path}`);
        throws(() => workdir.makeFolder(path), 'unreadable', `makeFolder ${path}`);
        throws(() => workdir.rename(path, 'x'), 'unreadable', `rename ${path}`);
        throws(() => workdir.rename('real/f', path), 'unreadable', `rename to ${path}`);
        throws(() => workdir.remove(path), 'unreadable', `remove ${path}`);
        throws(() => workdir.removeFolder(path), 'unreadable', `removeFolder ${path}`);
        await nextTurn();
      }
      assert.equal(workdir.list('link'), null, 'a symlink is no folder');
      assert.equal(workdir.read('link'), null);
      assert.equal(workdir.stat('link')?.kind, 'symlink');
      assert.deepEqual(names('real'), ['file f']);
      assert.equal(text(workdir.read('real/f')), 'inside');
    });

    it('sees a folder that was swapped for a symlink', async function () {
      diskNeeds(this, 'symlinks');
      user.overwrite('elsewhere/f', 'untouched');
      const steps: Record<string, (path: Path) => unknown> = {
        stat: (path) => workdir.stat(path),
        list: (path) => workdir.list(path),
        read: (path) => workdir.read(path),
        write: (path) => workdir.write(path, bytes('x')),
        setExecutable: (path) => workdir.setExecutable(path, true),
        rename: (path) => workdir.rename(path, 'stolen'),
        remove: (path) => workdir.remove(path),
      };
      for (const [step, run] of Object.entries(steps)) {
        user.overwrite(`${step}/f`, 'inside');
        await nextTurn();
        assert.equal(workdir.stat(`${step}/f`)?.size, 6);
        user.move(step, `${step}-moved`);
        user.symlink(step, 'elsewhere');
        // Reads may use information cached in this turn; changes may not.
        if (['stat', 'list', 'read'].includes(step)) await nextTurn();
        throws(() => run(`${step}/f`), 'unreadable', step);
      }
      assert.equal(text(workdir.read('elsewhere/f')), 'untouched');
      assert.equal(workdir.stat('elsewhere/f')?.executable, false);
    });

    it('refuses paths that lead elsewhere', () => {
      user.overwrite('good', 'x');
      for (const path of HOSTILE_PATHS) {
        const what = JSON.stringify(path);
        throws(() => workdir.stat(path), 'invalid', `stat ${what}`);
        throws(() => workdir.list(path), 'invalid', `list ${what}`);
        throws(() => workdir.read(path), 'invalid', `read ${what}`);
        throws(() => workdir.readLink(path), 'invalid', `readLink ${what}`);
        throws(() => workdir.write(path, bytes('x')), 'invalid', `write ${what}`);
        throws(() => workdir.setExecutable(path, true), 'invalid', `setExecutable ${what}`);
        throws(() => workdir.symlink(path, 'x'), 'invalid', `symlink ${what}`);
        throws(() => workdir.makeFolder(path), 'invalid', `makeFolder ${what}`);
        throws(() => workdir.rename(path, 'x'), 'invalid', `rename ${what}`);
        throws(() => workdir.rename('good', path), 'invalid', `rename to ${what}`);
        throws(() => workdir.remove(path), 'invalid', `remove ${what}`);
        throws(() => workdir.removeFolder(path), 'invalid', `removeFolder ${what}`);
      }
      throws(() => workdir.write('', bytes('x')), 'invalid', 'the root is no file');
      throws(() => workdir.removeFolder(''), 'invalid', 'the root stays');
      assert.deepEqual(names(''), ['file good']);
    });

    it('behaves like a map of paths to contents', async function () {
      diskNeeds(this, 'symlinks');
      await fc.assert(
        fc.property(fc.array(operation, { maxLength: 20 }), (operations) => {
          clear(workdir, '');
          const model = new Map<Path, string>();
          for (const run of operations) run(workdir, model);
          const found = new Map<Path, string>();
          collect(workdir, '', found);
          assert.deepEqual(Object.fromEntries(found), Object.fromEntries([...model].sort()));
        }),
        { numRuns: 20 },
      );
    });
  });
}

function clear(workdir: WorkDir, folder: Path): void {
  for (const { name, kind } of workdir.list(folder) ?? []) {
    const path = folder === '' ? name : `${folder}/${name}`;
    if (kind !== 'folder') workdir.remove(path);
    else {
      clear(workdir, path);
      assert.equal(workdir.removeFolder(path), true);
    }
  }
}

function collect(workdir: WorkDir, folder: Path, found: Map<Path, string>): void {
  const entries = [...(workdir.list(folder) ?? [])].sort((a, b) => (a.name < b.name ? -1 : 1));
  for (const { name, kind } of entries) {
    const path = folder === '' ? name : `${folder}/${name}`;
    if (kind === 'folder') collect(workdir, path, found);
    else found.set(path, text(workdir.read(path)) ?? `→ ${workdir.readLink(path)}`);
  }
}

type Operation = (workdir: WorkDir, model: Map<Path, string>) => void;

const somePath = fc.constantFrom('a', 'b', 'd/c', 'd/e/f');
const someText = fc.string({ maxLength: 8 });

const operation: fc.Arbitrary<Operation> = fc.oneof(
  fc.tuple(somePath, someText).map(([path, content]): Operation => (workdir, model) => {
    assert.equal(workdir.write(path, bytes(content)).size, bytes(content).byteLength);
    model.set(path, content);
  }),
  somePath.map((path): Operation => (workdir, model) => {
    workdir.remove(path);
    model.delete(path);
  }),
  fc.tuple(somePath, somePath).map(([from, to]): Operation => (workdir, model) => {
    const content = model.get(from);
    if (content === undefined || model.has(to)) return;
    workdir.rename(from, to);
    model.delete(from);
    model.set(to, content);
  }),
  somePath.map((path): Operation => (workdir, model) => {
    if (model.has(path)) return;
    workdir.symlink(path, 'somewhere');
    model.set(path, '→ somewhere');
  }),
);
