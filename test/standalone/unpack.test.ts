import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliCompressSync, zstdCompressSync } from 'node:zlib';

import { fromBase85, toBase85 } from '../../src/standalone/base85.js';
import {
  findPrivateFolder,
  makePrivateFolder,
  unpackPlaces,
} from '../../src/standalone/privateFolder.js';
import {
  markAsUsed,
  missingFiles,
  OWN_COPY,
  readPackedFiles,
  unpack,
} from '../../src/standalone/unpack.js';
import { removeFolder, smallDisk, tempFolder } from '../conform/tempdir.js';
import { needs } from '../support/needs.js';
import { skip } from '../support/skip.js';

const NOBODY = 65534;
const DAY_S = 86_400;

describe('the folder of the standalone file', () => {
  const name = `wn-${process.geteuid?.()}`;
  let top: string;
  beforeEach(function () {
    top = tempFolder();
    needs(this, 'file modes');
  });
  afterEach(() => removeFolder(top));

  function folder(path: string, mode: number): string {
    fs.mkdirSync(join(top, path));
    fs.chmodSync(join(top, path), mode);
    return join(top, path);
  }

  it('is in the cache, or else in a temporary folder, or only where WN_UNPACK_DIR says', () => {
    const parents = (env: NodeJS.ProcessEnv) => unpackPlaces(env).map(({ parent }) => parent);
    const env = { XDG_CACHE_HOME: '/c', HOME: '/h', TMPDIR: '/t' };
    assert.deepEqual(parents(env), ['/c', '/h/.cache', '/t', '/tmp', '/var/tmp']);
    assert.deepEqual(parents({ HOME: '', XDG_CACHE_HOME: 'relative' }), ['/tmp', '/var/tmp']);
    assert.deepEqual(parents({ ...env, WN_UNPACK_DIR: '/u' }), ['/u']);
  });

  it('is made for this user alone, but not in a home that is missing', () => {
    const made = makePrivateFolder({ parent: join(top, '.cache'), isShared: false });
    assert.equal(made, join(top, '.cache/wn'));
    assert.equal(fs.statSync(made).mode & 0o777, 0o700);
    const parent = join(top, 'missing/.cache');
    assert.throws(() => makePrivateFolder({ parent, isShared: false }), { code: 'ENOENT' });
  });

  for (const mode of [0o777, 0o770]) {
    it(`is not below a folder with the mode ${mode.toString(8)}, unless the user names it`, () => {
      const open = folder('open', mode);
      fs.symlinkSync(folder('open/inner', 0o700), join(top, 'link'));
      const place = { parent: join(top, 'link'), isShared: true };
      assert.throws(() => makePrivateFolder(place), { message: `other users can change ${open}` });
      assert.equal(makePrivateFolder({ ...place, isTrusted: true }), join(open, 'inner', name));
    });
  }

  const planted: Record<string, (context: Mocha.Context, path: string) => unknown> = {
    'an open folder': (_, path) => folder(path, 0o777),
    'a symbolic link': (_, path) => fs.symlinkSync(folder('target', 0o700), join(top, path)),
    'a file': (_, path) => fs.writeFileSync(join(top, path), ''),
    'a folder of another user': (context, path) => {
      if (process.geteuid?.() !== 0) skip(context, 'only the superuser can give a folder away');
      fs.chownSync(folder(path, 0o755), NOBODY, NOBODY);
    },
  };
  for (const [what, plant] of Object.entries(planted)) {
    it(`gets another name, and keeps it, if ${what} has its name in a shared folder`, function () {
      const place = { parent: folder('tmp', 0o1777), isShared: true };
      plant(this, `tmp/${name}`);
      assert.equal(findPrivateFolder(place), undefined);
      const made = makePrivateFolder(place);
      assert.ok(made.startsWith(join(place.parent, `${name}-`)), made);
      assert.equal(findPrivateFolder(place), made);
    });
  }

  it('is not made in the home of another user, as under sudo', function () {
    if (process.geteuid?.() !== 0) skip(this, 'only the superuser can give a folder away');
    const home = folder('home', 0o755);
    fs.chownSync(home, NOBODY, NOBODY);
    const place = { parent: join(home, '.cache'), isShared: false };
    assert.throws(() => makePrivateFolder(place), { message: `other users can change ${home}` });
    assert.deepEqual(fs.readdirSync(home), []);
  });
});

describe('unpacking', () => {
  const contents = new Map([
    ['a', Buffer.from('first')],
    ['dist/b', Buffer.alloc(200_000, 'b')],
    [OWN_COPY, Buffer.from('itself')],
  ]);
  const files = [...contents].slice(0, -1).map(([path, { length }]) => [path, length] as const);
  const build = { folder: 'program-new', sha256: '', packedBytes: 0, files };
  let [top, folder] = ['', ''];
  beforeEach(() => (folder = join((top = tempFolder()), build.folder)));
  afterEach(() => removeFolder(top));

  function makeOld(path: string, days: number): void {
    fs.mkdirSync(join(top, path), { recursive: true });
    const then = Date.now() / 1000 - days * DAY_S;
    fs.utimesSync(join(top, path), then, then);
  }

  it('reads back packed bytes of any length, whatever ends their line', () => {
    for (let length = 0; length <= 9; length++) {
      for (const bytes of ['00', 'ff', 'c3016e'].map((hex) => Buffer.alloc(length, hex, 'hex'))) {
        assert.match(toBase85(bytes), /^[!-u]*$/);
        assert.deepEqual(fromBase85(Buffer.from(`${toBase85(bytes)}\r\n`), length), bytes);
      }
    }
    // The example of Ascii85, whose digits these are.
    assert.equal(toBase85(Buffer.from('Man ')), '9jqo^');
  });

  it('takes no packed files that differ from their hash', () => {
    const texts = zstdCompressSync('a');
    const packed = Buffer.concat([texts, brotliCompressSync('b')]);
    const file = join(dirname(folder), 'wn.js');
    fs.writeFileSync(file, `code\n//${toBase85(packed)}`);
    const read = (of: Buffer) =>
      readPackedFiles(file, {
        ...build,
        packedBytes: packed.length,
        secondStreamAt: texts.length,
        sha256: createHash('sha256').update(of).digest('hex'),
      });
    assert.notEqual(read(packed), null);
    assert.equal(read(brotliCompressSync('b')), null);
  });

  it('writes again what a cleaner removed or a crash cut short', () => {
    unpack(folder, build, contents);
    fs.rmSync(join(folder, 'a'));
    fs.truncateSync(join(folder, 'dist/b'), 10);
    assert.deepEqual(missingFiles(folder, build), ['a', 'dist/b']);
    unpack(folder, build, contents);
    for (const [path, bytes] of contents)
      assert.ok(fs.readFileSync(join(folder, path)).equals(bytes));
  });

  it('removes other builds after a week without use, and what a killed start left', () => {
    const ages = { 'program-used': 6, 'program-unused': 8, 'unpacking-killed': 1, other: 99 };
    for (const [path, days] of Object.entries({ ...ages, 'unpacking-now': 0 })) makeOld(path, days);
    unpack(folder, build, contents);
    const kept = ['other', 'program-new', 'program-used', 'unpacking-now'];
    assert.deepEqual(fs.readdirSync(top).sort(), kept);
  });

  it('keeps an old build that a process still uses', () => {
    unpack(folder, build, contents);
    makeOld(build.folder, 30);
    markAsUsed(folder, build);
    unpack(join(top, 'program-newer'), build, contents);
    assert.deepEqual(missingFiles(folder, build), []);
  });

  it('leaves nothing on a full disk, and refuses a disk with noexec', function () {
    const disk = smallDisk();
    if (disk === null) return skip(this, 'mounting is not allowed here');
    try {
      const there = join(disk.folder, build.folder);
      assert.throws(() => unpack(there, build, contents), { code: 'ENOSPC' });
      assert.deepEqual(fs.readdirSync(disk.folder, { recursive: true }), [build.folder]);
      execFileSync('mount', ['-o', 'remount,noexec', disk.folder]);
      assert.throws(() => unpack(there, build, contents), /noexec/);
    } finally {
      disk.unmount();
    }
    return undefined;
  });
});
