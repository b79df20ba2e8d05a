/** Starting with, without and with the wrong code cache: only the speed may differ. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import { ROOT } from '../support/program.js';
import { has, needs } from '../support/needs.js';

const { CACHE_NAME } = createRequire(ROOT + '/')('./bin/load.js') as { CACHE_NAME: string };

describe('the code cache', () => {
  let folder: string;
  let cacheHome: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'wn-load-'));
    cacheHome = join(folder, 'cache');
    mkdirSync(cacheHome);
    for (const part of ['bin', 'dist', 'package.json', 'oclif.manifest.json']) {
      cpSync(join(ROOT, part), join(folder, part), { recursive: true });
    }
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  function version(argv = ['--version'], env = {}, program = 'bin/wn.js'): string {
    const { stdout, stderr } = spawnSync(process.execPath, [join(folder, program), ...argv], {
      env: { PATH: process.env['PATH'], XDG_CACHE_HOME: cacheHome, TMPDIR: folder, ...env },
      encoding: 'utf8',
    });
    assert.equal(stderr, '');
    return stdout;
  }

  const builtCache = (): string => join(folder, 'dist', CACHE_NAME);

  /** Asks a new process, because V8 refuses a cache under the flags of the test runner. */
  function accepts(cacheFile: string): boolean {
    const code = `const bundle = new (require(process.argv[1]).Bundle)(...process.argv.slice(2));
      bundle.load(0); bundle.cacheMisses === 0`;
    const files = [join(folder, 'bin/load.js'), join(folder, 'dist/wn.cjs'), cacheFile];
    const { stdout } = spawnSync(process.execPath, ['-p', code, ...files], { encoding: 'utf8' });
    return JSON.parse(stdout) as boolean;
  }

  function ownCaches(): string[] {
    return readdirSync(join(cacheHome, 'wn')).map((name) => join(cacheHome, 'wn', name));
  }

  it('of the build is taken by the Node that built it', () => {
    assert.ok(accepts(builtCache()));
    assert.match(version(), /^wn \d/);
    assert.deepEqual(readdirSync(cacheHome), []);
  });

  it('is made again for the user by another Node, once', () => {
    rmSync(builtCache());
    assert.match(version(), /^wn \d/);
    const [own = '', ...others] = ownCaches();
    assert.deepEqual(others, []);
    assert.ok(accepts(own));
    if (has('file modes')) assert.equal(statSync(own).mode & 0o777, 0o600);
    const madeMs = statSync(own).mtimeMs;
    assert.match(version(), /^wn \d/);
    assert.equal(statSync(own).mtimeMs, madeMs, 'not written a second time');
  });

  for (const [title, content] of [
    ['garbage', 'x'.repeat(1_000)],
    ['empty', ''],
    ['cut short', '//[5000,6000]\nxx'],
  ] as const) {
    it(`that is ${title} is passed over, and the user's replaced`, () => {
      writeFileSync(builtCache(), content);
      assert.match(version(), /^wn \d/);
      const [own = ''] = ownCaches();
      writeFileSync(own, content);
      assert.match(version(), /^wn \d/);
      assert.ok(accepts(own));
    });
  }

  it('of the user grows with each new command, and keeps what it had', () => {
    rmSync(builtCache());
    version();
    const [own = ''] = ownCaches();
    const { size } = statSync(own);
    assert.match(version(['completion', 'bash']), /complete/);
    const grown = statSync(own);
    assert.ok(grown.size > size, `${size} bytes became ${grown.size}`);
    version();
    assert.equal(statSync(own).mtimeMs, grown.mtimeMs, 'not written a third time');
  });

  it('of the user is made once for each set of flags and each installation', () => {
    for (const part of ['bin', 'dist', 'package.json', 'oclif.manifest.json'])
      cpSync(join(folder, part), join(folder, 'other', part), { recursive: true });
    const [some, others] = ['--stack-trace-limit=11', '--stack-trace-limit=12'];
    const startAll = (): number[] => {
      version(undefined, { NODE_OPTIONS: some });
      version(undefined, { NODE_OPTIONS: others });
      version(undefined, { NODE_OPTIONS: some }, 'other/bin/wn.js');
      return ownCaches().map((file) => statSync(file).mtimeMs);
    };
    const madeMs = startAll();
    assert.equal(madeMs.length, 3);
    assert.deepEqual(startAll(), madeMs, 'none is written a second time');
  });

  it('of the user is removed after a month, or once there are eight newer ones', () => {
    rmSync(builtCache());
    mkdirSync(join(cacheHome, 'wn'), { mode: 0o700 });
    const leftOf = (...agesInDays: number[]): number[] => {
      for (const file of ownCaches()) rmSync(file);
      for (const days of agesInDays) {
        const [file, seconds] = [join(cacheHome, `wn/${days}.cache`), Date.now() / 1000];
        writeFileSync(file, '');
        utimesSync(file, seconds, seconds - days * 86_400);
      }
      version();
      return ownCaches().flatMap((file) => parseInt(basename(file)) || []);
    };
    assert.deepEqual(leftOf(29, 31), [29]);
    assert.deepEqual(leftOf(1, 2, 3, 4, 5, 6, 7, 8), [1, 2, 3, 4, 5, 6, 7]);
  });

  it('is kept in a private temporary folder if others can write to the cache folder', function () {
    needs(this, 'file modes');
    rmSync(builtCache());
    mkdirSync(join(cacheHome, 'wn'));
    chmodSync(join(cacheHome, 'wn'), 0o777);
    assert.match(version(), /^wn \d/);
    assert.deepEqual(ownCaches(), []);
    const temporary = join(folder, `wn-${process.geteuid!()}`);
    assert.equal(statSync(temporary).mode & 0o777, 0o700);
    assert.ok(accepts(join(temporary, readdirSync(temporary)[0]!)));
  });

  it('is done without where no folder can be made', () => {
    rmSync(builtCache());
    assert.match(version(undefined, { WN_UNPACK_DIR: join(folder, 'package.json') }), /^wn \d/);
    assert.deepEqual(readdirSync(cacheHome), []);
  });
});
