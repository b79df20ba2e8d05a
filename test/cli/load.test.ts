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
  writeFileSync,
} from 'node:fs';
import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { skip } from '../support/skip.js';
import { ROOT } from '../support/program.js';

interface Loader {
  readonly BUNDLES: Readonly<Record<string, readonly string[]>>;
  cacheName(bundle: string): string;
  commandOf(argv: readonly string[]): string | undefined;
}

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

  function version(): string {
    const { stdout, stderr } = spawnSync(
      process.execPath,
      [join(folder, 'bin/wn.js'), '--version'],
      {
        env: { PATH: process.env['PATH'], XDG_CACHE_HOME: cacheHome },
        encoding: 'utf8',
      },
    );
    assert.equal(stderr, '');
    return stdout;
  }

  const loader = (): Loader => createRequire(join(folder, 'bin/'))('./load.js') as Loader;
  const builtCache = (bundle = 'wn'): string => join(folder, 'dist', loader().cacheName(bundle));

  /** Asks a new process: tests of servers change V8's flags in this one, and it then refuses caches. */
  function accepts(cacheFile: string, bundle = 'wn'): boolean {
    const code = 'require(process.argv[1]).compile(...process.argv.slice(2)).accepted';
    const files = [join(folder, 'bin/load.js'), join(folder, `dist/${bundle}.cjs`), cacheFile];
    const { stdout } = spawnSync(process.execPath, ['-p', code, ...files], { encoding: 'utf8' });
    return JSON.parse(stdout) as boolean;
  }

  function ownCaches(): string[] {
    return readdirSync(join(cacheHome, 'wn')).map((name) => join(cacheHome, 'wn', name));
  }

  it('of the build is taken by the Node that built it', () => {
    for (const bundle of ['wn', ...Object.keys(loader().BUNDLES)]) {
      assert.ok(accepts(builtCache(bundle), bundle), bundle);
    }
    assert.match(version(), /^wn \d/);
    assert.deepEqual(readdirSync(cacheHome), []);
  });

  it('is made again for the user by another Node, once', () => {
    rmSync(builtCache());
    assert.match(version(), /^wn \d/);
    const [own = '', ...others] = ownCaches();
    assert.deepEqual(others, []);
    assert.ok(accepts(own));
    if (process.platform !== 'win32') assert.equal(statSync(own).mode & 0o777, 0o600);
    const madeMs = statSync(own).mtimeMs;
    assert.match(version(), /^wn \d/);
    assert.equal(statSync(own).mtimeMs, madeMs, 'not written a second time');
  });

  for (const [title, content] of [
    ['garbage', 'x'.repeat(1_000)],
    ['empty', ''],
  ] as const) {
    it(`that is ${title} is passed over, and the user's replaced`, () => {
      writeFileSync(builtCache(), content);
      assert.match(version(), /^wn \d/);
      rmSync(builtCache());
      version();
      const [own = ''] = ownCaches();
      writeFileSync(own, content);
      assert.match(version(), /^wn \d/);
      assert.ok(accepts(own));
    });
  }

  it('is chosen by the command, which may stand behind what scripts write first', () => {
    const { commandOf } = loader();
    for (const before of [[], ['--json'], ['-C', 'sync', '-q'], ['--no-color', '-C', '--json']]) {
      assert.equal(commandOf([...before, 'status', 'push']), 'status', before.join(' '));
    }
    assert.equal(commandOf(['--json', 'sync', '--help']), undefined);
    assert.equal(commandOf(['--lock-timeout', '2s', 'sync']), '--lock-timeout');
    assert.equal(commandOf(['--json']), undefined);
  });

  it('comes with a bundle that has the command', () => {
    for (const command of Object.values(loader().BUNDLES).flat()) {
      const { status, stderr } = spawnSync(
        process.execPath,
        [join(ROOT, 'bin/wn.js'), '-C', folder, command, '--no-such-flag'],
        { encoding: 'utf8' },
      );
      assert.equal(status, 2, command);
      assert.match(stderr, /no-such-flag/, command);
    }
  });

  it('of another build is removed when a new one is kept', () => {
    rmSync(builtCache());
    mkdirSync(join(cacheHome, 'wn'), { mode: 0o700 });
    writeFileSync(join(cacheHome, 'wn/old.cache'), 'old');
    version();
    assert.equal(ownCaches().length, 1);
    assert.ok(!ownCaches().includes(join(cacheHome, 'wn/old.cache')));
  });

  it('is neither read from nor written to a folder that others can write to', function () {
    if (process.platform === 'win32') skip(this, 'folders have no such mode here');
    rmSync(builtCache());
    mkdirSync(join(cacheHome, 'wn'));
    chmodSync(join(cacheHome, 'wn'), 0o777);
    assert.match(version(), /^wn \d/);
    assert.deepEqual(ownCaches(), []);
  });

  it('is done without where no folder can be made', () => {
    rmSync(builtCache());
    rmSync(cacheHome, { recursive: true });
    writeFileSync(cacheHome, 'a file');
    assert.match(version(), /^wn \d/);
  });
});
