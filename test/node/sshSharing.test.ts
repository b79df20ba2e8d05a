/** Which logins are shared, and whether only their owner can use them. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { HostSettings } from '../../src/node/ssh/hostSettings.js';
import { ownSharedLogin, usersSharedLogin } from '../../src/node/ssh/sshSharing.js';
import { skip } from '../support/skip.js';

describe('a shared login', () => {
  let folder: string;

  before(function () {
    if (process.platform === 'win32') skip(this, 'OpenSSH shares no logins here');
  });
  beforeEach(() => {
    folder = mkdtempSync('/tmp/wn-s-');
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const env = (more: Record<string, string> = {}) => ({
    HOME: folder,
    XDG_RUNTIME_DIR: folder,
    ...more,
  });
  const host = (lines = '') => new HostSettings(`${lines}\nhostname desk.example\nport 22\n`);
  const socketOf = ({
    words = ['ssh'],
    name = 'desk',
    keepSeconds = 30,
    more = {},
    lines = '',
  } = {}) =>
    ownSharedLogin(
      { words, env: env(more), keepSeconds },
      { user: null, host: name, port: null },
      host(lines),
    )?.socket;

  it('has its socket in a folder of its owner, by what it was made with', () => {
    const path = socketOf();
    assert.match(path ?? '', new RegExp(`^${folder}/wn/[0-9a-f]{32}$`));
    assert.equal(statSync(join(folder, 'wn')).mode & 0o777, 0o700);
    assert.equal(socketOf({ keepSeconds: 60 }), path);
    assert.notEqual(socketOf({ name: 'work-account' }), path);
    assert.notEqual(socketOf({ lines: 'user other' }), path);
    assert.notEqual(socketOf({ lines: 'proxycommand tunnel other' }), path);
    assert.notEqual(socketOf({ words: ['ssh', '-i', 'deploy'] }), path);
    assert.notEqual(socketOf({ more: { SSH_AUTH_SOCK: '/agent' } }), path);
  });

  it('can’t be found by another command if none may stay open', () => {
    assert.notEqual(socketOf({ keepSeconds: 0 }), socketOf({ keepSeconds: 0 }));
  });

  it('is none where the user’s command has settled that', () => {
    assert.equal(socketOf({ words: ['ssh', '-S', 'none'] }), undefined);
    assert.equal(socketOf({ words: ['ssh', '-oControlMaster=no'] }), undefined);
    assert.ok(socketOf({ words: ['ssh', '-F', 'work.conf'] }));
    assert.ok(socketOf({ words: ['ssh', '-m', 'hmac-sha2-256'] }));
  });

  it('is the user’s own where the settings of the host name a socket', () => {
    assert.equal(usersSharedLogin(host('controlmaster auto')), null);
    const persists = (lines: string) =>
      usersSharedLogin(host(`controlpath /s\n${lines}`))?.persists;
    assert.equal(persists('controlmaster auto\ncontrolpersist 14400'), true);
    assert.equal(persists('controlmaster auto\ncontrolpersist no'), false);
    assert.equal(persists('controlmaster false\ncontrolpersist yes'), false);
  });

  it('is none where others could put a socket in its place, or the path is too long', () => {
    mkdirSync(join(folder, 'wn'));
    chmodSync(join(folder, 'wn'), 0o777);
    assert.equal(socketOf(), undefined);
    rmSync(join(folder, 'wn'), { recursive: true });
    mkdirSync(join(folder, 'elsewhere'), { mode: 0o700 });
    symlinkSync(join(folder, 'elsewhere'), join(folder, 'wn'));
    assert.equal(socketOf(), undefined);
    const long = join(folder, 'l'.repeat(60));
    mkdirSync(long);
    assert.equal(socketOf({ more: { XDG_RUNTIME_DIR: long } }), undefined);
    assert.equal(socketOf({ more: { XDG_RUNTIME_DIR: '/dev/null' } }), undefined);
  });
});
