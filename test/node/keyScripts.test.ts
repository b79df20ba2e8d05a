/** The scripts of a key that may only sync, run in a home folder of their own. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { installScript, RENEW } from '../../src/node/ssh/keyScripts.js';
import { keyToServe } from '../../src/node/ssh/ownKeys.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { needs } from '../support/needs.js';

describe('the scripts of a key that may only sync', () => {
  let home: string;
  before(function () {
    needs(this, 'a POSIX shell');
  });
  beforeEach(() => {
    home = join(tempFolder(), 'my home');
    script('good/wn', 'echo good "$@"');
    script('good/node', 'echo v26.0.0');
  });
  afterEach(() => removeFolder(dirname(home)));

  function script(path: string, text: string): void {
    fs.mkdirSync(dirname(join(home, path)), { recursive: true });
    fs.writeFileSync(join(home, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  function run(line: string, variables = {}, input = ''): string {
    const env = { HOME: home, PATH: '/usr/bin:/bin', ...variables };
    const { stdout, stderr } = spawnSync('/bin/sh', ['-c', line], {
      cwd: home,
      env,
      input,
      encoding: 'utf8',
    });
    return (stdout + stderr).trim();
  }
  const keyFor = (path: string, words = ['wn']) =>
    keyToServe(
      { folder: '', general: '' },
      { user: null, host: 'server', port: null },
      { words, path },
    );
  const install = (path: string, args = 'ssh-ed25519 AAAA'): string =>
    run(`sh -s ${args}`, {}, installScript(keyFor(path)));
  const commandOf = (path: string, words?: string[]): string =>
    /"(.*)"/.exec(keyFor(path, words).options)![1]!;

  for (const [where, path, setUp] of [
    ['is in the PATH', 'bin', 'mv copy bin'],
    ['is named by a link', '~/link', 'mv copy bin; ln -s bin link'],
    ['has a linked folder of programs', 'all', 'mkdir all; mv copy all; ln -s all/copy bin'],
    ['has a linked wn', 'copy', 'mkdir bin; ln -s copy/wn step; ln -s ../step bin/wn'],
    ['has a linked node', 'copy', 'mkdir bin; ln -s ~/copy/node bin/node'],
  ] as const) {
    it(`run no program from a copy that ${where}`, () => {
      for (const name of ['wn', 'node', 'sh', 'env', 'sed', 'readlink'])
        script(`copy/${name}`, ': > ~/ran');
      run(setUp);
      assert.equal(install(path), 'added the key');
      const PATH = `${home}/bin:bin:${home}/good:/usr/bin:/bin`;
      for (const SSH_ORIGINAL_COMMAND of ['wn serve', 'sh -c x'])
        assert.match(run(commandOf(path), { PATH, SSH_ORIGINAL_COMMAND }), /^good serve --stdio /);
      assert.equal(fs.existsSync(join(home, 'ran')), false);
    });
  }

  it('refuse a named or uploaded program in the copy', () => {
    script('.wn-program/wn.cjs', '');
    install('good');
    assert.match(run(commandOf('good', ['~/good/wn'])), /doesn’t run .*good\/wn/);
    assert.match(run(commandOf('.wn-program')), /doesn’t run .*wn\.cjs/);
  });

  it('add no key that could write the home folder or .ssh', () => {
    run(
      'mkdir -p .ssh/in dots; ln -s .ssh link; : > dots/keys; ln -s ../dots/keys .ssh/authorized_keys',
    );
    for (const path of ['~', '..', '.ssh', '~/.ssh/in', 'link', 'dots'])
      assert.match(install(path), /can’t be restricted/, path);
    assert.equal(run('cat dots/keys'), '');
  });

  it('keep the key file of 0.6.0, and renew only its line', () => {
    assert.equal(keyFor('notes').file, '037977aa966e.key');
    const lines = (shell: string): string =>
      `# a \\ b\r\n\nrestrict,command="${shell} ~/.ssh/wn-start wn serve --stdio 'notes'" ssh-ed25519 AAAA\nssh-rsa BBBB`;
    run('mkdir .ssh; cat > .ssh/authorized_keys', {}, lines('sh'));
    for (const path of ['notes', 'notes', 'removed'])
      assert.equal(install(path, RENEW), 'renewed the launcher');
    assert.equal(run('cat .ssh/authorized_keys'), lines('/bin/sh'));
  });
});
