/** The scripts that find and install `wn` on a host, run in a home folder of their own. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { LAUNCHER_SCRIPT, restoreHostPath } from '../../src/node/ssh/hostLauncher.js';
import { commandLine, serveCommandLine } from '../../src/node/ssh/remoteCommand.js';
import { uploadScript } from '../../src/node/ssh/uploadScript.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { needs } from '../support/needs.js';

describe('wn on a host', () => {
  let home: string;
  before(function () {
    needs(this, 'a POSIX shell');
  });
  beforeEach(() => {
    home = join(tempFolder(), 'my home');
    fs.mkdirSync(join(home, 'path'), { recursive: true });
    for (const tool of ['sh', 'sed']) {
      const file = [`/bin/${tool}`, `/usr/bin/${tool}`].find(fs.existsSync)!;
      fs.symlinkSync(file, join(home, 'path', tool));
    }
  });
  afterEach(() => removeFolder(dirname(home)));

  function script(path: string, text: string): string {
    fs.mkdirSync(dirname(join(home, path)), { recursive: true });
    fs.writeFileSync(join(home, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    return join(home, path);
  }
  const node = (folder: string, version: string): string =>
    script(`${folder}/node`, `[ "$1" = -v ] && echo ${version} || echo ${version} "$@"`);
  const wn = (folder: string): string => script(`${folder}/wn`, `exec node ${folder} "$@"`);

  function launch(words = ['wn'], args: string[] = [], shell = 'none'): string {
    // The folders outside of the home may have the tester's own Node.js.
    const line = commandLine({ words, isLaunched: true }, args).replace(
      /( \/[\w./*]+)+; do/,
      '; do',
    );
    const env = { HOME: home, PATH: join(home, 'path'), SHELL: shell };
    const { stdout, stderr } = spawnSync('/bin/sh', ['-c', line], { env, encoding: 'utf8' });
    return (stdout + stderr).replaceAll(home, '~').trim();
  }

  it('gets the plain command that forced commands and wrappers know', () => {
    const line = serveCommandLine({ words: ['wn'], isLaunched: false, path: 'notes' });
    assert.equal(line, "wn serve --stdio 'notes'");
  });

  it('is found by a script that fish and csh pass on unchanged', () => {
    assert.doesNotMatch(LAUNCHER_SCRIPT, /[\n\\!']/);
  });

  it('is found with the Node.js of a version manager', () => {
    script('.wn-program/wn.cjs', '');
    for (const folder of [
      '.nvm/versions/node/v26.9.0/bin',
      'Library/Application Support/fnm/node-versions/v26.9.0/installation/bin',
      '.volta/tools/image/node/26.9.0/bin',
      '.asdf/installs/nodejs/26.9.0/bin',
      '.local/share/mise/installs/node/26/bin',
    ]) {
      const file = node(folder, 'v26.9.0');
      assert.equal(launch(['wn'], ["it's $a *"]), "v26.9.0 ~/.wn-program/wn.cjs it's $a *", folder);
      fs.rmSync(file);
    }
  });

  it('says what is missing, and passes over an old Node.js', () => {
    assert.equal(launch(), 'wn needs Node.js 26 or newer, but found none');
    for (const old of ['v8.17.0', 'v20.2.0', 'v20.18.3', 'v22.12.0', 'v25.9.0']) {
      node('path', old);
      assert.equal(launch(), `wn needs Node.js 26 or newer, but found only ${old}`);
    }
    for (const version of ['v26.0.0', 'v26.15.1', 'v30.0.0']) {
      node('.nvm/versions/node/v2/bin', version);
      assert.equal(launch(), 'wn is not installed', version);
    }
  });

  it('shows why a Node.js doesn’t start', () => {
    script('path/node', 'echo "libatomic.so.1: cannot open shared object file" >&2; exit 127');
    assert.match(
      launch(),
      /but found none, and ~\/path\/node does not start: libatomic\.so\.1: cannot/,
    );
    fs.chmodSync(join(home, 'path/node'), 0o644);
    assert.match(launch(), /does not start: .*Permission denied/);
  });

  it('learns the host’s own PATH', () => {
    node('.nvm/versions/node/a/bin', 'v26.9.0');
    script('path/wn', 'echo "$WN_HOST_PATH"');
    assert.equal(launch(), '~/path');
    const env = { PATH: '/nvm:/bin', WN_HOST_PATH: '/bin' };
    restoreHostPath(env);
    assert.deepEqual(env, { PATH: '/bin' });
  });

  it('is the one that was installed last, unless the user names one', () => {
    const [a, b] = ['.nvm/versions/node/a/bin', '.nvm/versions/node/b/bin'];
    node(a, 'v26.9.0');
    fs.utimesSync(wn(a), 1000, 1000);
    fs.utimesSync(wn(b), 2000, 2000);
    assert.equal(launch(), `v26.9.0 ${b}`);
    node('own', 'v28.0.0');
    assert.equal(launch([wn('own')], ['-C', 'notes']), 'v28.0.0 own -C notes');
  });

  it('is found in the PATH of the login shell', () => {
    node('apps', 'v28.0.0');
    wn('apps');
    const shell = script('shell', 'echo Welcome; echo "PATH=/none:$HOME/apps"');
    assert.equal(launch(['wn'], [], shell), 'v28.0.0 apps');
    const csh = script('tcsh', '[ "$*" = -l ] && read c && [ $c = env ] && echo "PATH=$HOME/apps"');
    assert.equal(launch(['wn'], [], csh), 'v28.0.0 apps');
  });

  it('is replaced only by a whole program that starts, in a folder of the user alone', () => {
    const folder = join(home, '.wn-program');
    const run = (input: string): string =>
      spawnSync(process.execPath, ['-'], { input, env: { HOME: home }, encoding: 'utf8' }).stdout;
    const upload = (program: string): string => uploadScript(Buffer.from(program));
    fs.mkdirSync(folder);
    fs.chmodSync(folder, 0o777);
    assert.deepEqual(JSON.parse(run(upload('1'))), { ok: true, result: { path: `${folder}/wn` } });
    for (const name of ['.', 'wn', 'wn.cjs'])
      assert.equal(fs.statSync(join(folder, name)).mode & 0o777, 0o700, name);
    assert.equal(run(upload('2').slice(0, -10)), '');
    assert.match(run(upload('2').replace('"sha256":"', '$&0')), /arrived damaged/);
    assert.match(run(upload('process.exit(1)')), /does not start/);
    assert.deepEqual(fs.readdirSync(folder).sort(), ['wn', 'wn.cjs']);
    assert.equal(fs.readFileSync(join(folder, 'wn.cjs'), 'utf8'), '1');
  });
});
