import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';

import { discard, PRODUCT_TEST_MS, scratch, twoDevices } from '../support/device.js';
import { environment, finished, ROOT, type Finished } from '../support/program.js';

const DIST = join(ROOT, 'dist');
const STANDALONE = join(DIST, 'standalone/wn.cjs');

describe('the package', () => {
  it('has no dependencies, and its code asks Node.js for none', () => {
    const manifest = JSON.parse(fs.readFileSync(join(ROOT, 'package.json'), 'utf8')) as object;
    const lists = Object.keys(manifest).filter((key) => /dependencies$/i.test(key));
    assert.deepEqual(lists, ['devDependencies']);
    const required = fs
      .readdirSync(DIST)
      .filter((name) => name.endsWith('.cjs'))
      .map((name) => fs.readFileSync(join(DIST, name), 'latin1'))
      // Ajv has calls in strings, for code that it would generate.
      .flatMap((code) => [...code.matchAll(/(?<!['`.\w])(?:require|\$load)\(\s*"([^"]+)"/g)])
      .map(([, name = '']) => name);
    assert.ok(required.includes('node:fs'));
    const isOwn = (name: string) => name.startsWith('./') && fs.existsSync(join(DIST, name));
    assert.deepEqual(
      required.filter((name) => !isBuiltin(name) && !isOwn(name)),
      [],
    );
  });

  it('takes its locks without fcntl64, which Alpine lacks', () => {
    for (const system of ['linux-x64', 'linux-arm64']) {
      const addon = fs.readFileSync(join(DIST, 'native', system, 'fs-native-extensions.node'));
      assert.deepEqual([addon.includes('fcntl'), addon.includes('fcntl64')], [true, false], system);
    }
  });
});

describe('the standalone file', function () {
  this.timeout(PRODUCT_TEST_MS);
  let [top, program] = ['', ''];
  before(() => {
    top = scratch();
    // Without an extension, and as an ES module.
    fs.writeFileSync(join(top, 'package.json'), '{"type":"module"}');
    fs.copyFileSync(STANDALONE, (program = join(top, 'wn')));
  });
  after(() => discard(top));

  function node(args: readonly string[], more: Record<string, string> = {}): Promise<Finished> {
    const env = environment({ HOME: top, WN_HOME: join(top, 'home-b'), ...more });
    const child = spawn(process.execPath, args, { env, cwd: top });
    child.stdin.end();
    return finished(child);
  }

  async function wn(...line: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await node([program, '-C', join(top, 'b'), ...line]);
    assert.equal(status, 0, stderr);
    return stdout;
  }

  it('has at most 5 MB, with the licences in plain text', () => {
    const text = fs.readFileSync(STANDALONE, 'latin1');
    assert.ok(text.length <= 5_000_000, `${text.length} bytes`);
    for (const name of ['@oclif/core', 'chalk', 'diamond-types-node', 'isomorphic-git', 'ssh2'])
      assert.ok(new RegExp(`^// ${name} \\d`, 'm').test(text), name);
  });

  it('can be started several times at once, merges, and runs a script', async () => {
    const [a, b] = await twoDevices(top);
    const versions = await Promise.all([wn('--version'), wn('--version'), wn('--version')]);
    for (const version of versions) assert.match(version, /^wn \d/);
    a.write('a.md', '---\nstatus: todo\n---\nONE\n\ntwo\n\nthree\n');
    await a.json(['commit']);
    b.write('a.md', '---\nstatus: todo\n---\none\n\ntwo\n\nTHREE\n');
    await wn('sync', '-m', 'three');
    assert.match(fs.readFileSync(join(b.root, 'a.md'), 'utf8'), /ONE\n\ntwo\n\nTHREE/);

    const own = join(top, 'own');
    await wn('init', own, '--no-recovery-key');
    fs.writeFileSync(join(own, 'sum.js'), 'export default () => 6 * 7;\n');
    for (const line of ['job submit --name sum sum.js', 'worker --once']) {
      const { status, stderr } = await node([program, '-C', own, ...line.split(' ')]);
      assert.equal(status, 0, stderr);
    }
    assert.match(fs.readFileSync(join(own, 'jobs/sum.md'), 'utf8'), /^result: 42$/m);
  });

  it('says so if it is incomplete, or finds no folder', async () => {
    const cut = join(top, 'cut.cjs');
    fs.writeFileSync(cut, fs.readFileSync(STANDALONE).subarray(0, -1000));
    const incomplete = await node([cut, '--version'], { WN_UNPACK_DIR: join(top, 'unpacked') });
    assert.equal(incomplete.status, 1);
    assert.match(incomplete.stderr, /^wn: .*cut\.cjs is incomplete or damaged\nhint: .*\n$/);

    const homeless = await node([STANDALONE, '--version'], { WN_UNPACK_DIR: join(top, 'no/such') });
    assert.equal(homeless.status, 1);
    assert.match(
      homeless.stderr,
      /^wn: found no folder .*\n.*such: no such .*\nhint: .*WN_UNPACK_DIR/,
    );
    const named = await node([STANDALONE, '--version'], { WN_UNPACK_DIR: join(top, 'unpacked') });
    assert.match(named.stdout, /^wn \d/, named.stderr);
  });

  it('answers an old Node.js with one sentence, as the package does', async () => {
    const pretend = join(top, 'old.cjs');
    const code = "Object.defineProperty(process.versions, 'node', { value: process.env.OLD });";
    fs.writeFileSync(pretend, code);
    for (const [file, OLD] of [
      [STANDALONE, '20.20.2'],
      [join(ROOT, 'bin/wn.js'), '25.9.0'],
    ] as const) {
      const { status, stdout, stderr } = await node(['-r', pretend, file, 'status'], { OLD });
      const sentence = `wn needs Node.js 26 or newer, but ${process.execPath} is version ${OLD}; install a newer Node.js.\n`;
      assert.deepEqual([status, stdout, stderr], [1, '', sentence]);
    }
  });
});
