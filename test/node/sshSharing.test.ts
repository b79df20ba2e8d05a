/** Which logins are shared, and whether only their owner can use them. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { controlMasterOptions } from '../../src/node/ssh/sshSharing.js';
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
  const pathOf = (options: readonly string[]): string | undefined =>
    options.find((option) => option.startsWith('ControlPath='));

  it('has its socket in a folder of its owner, by what it was made with', () => {
    const path = pathOf(controlMasterOptions(['ssh'], env(), 30));
    assert.match(path ?? '', new RegExp(`^ControlPath=${folder}/wn/[0-9a-f]{8}-%C$`));
    assert.equal(statSync(join(folder, 'wn')).mode & 0o777, 0o700);
    assert.equal(pathOf(controlMasterOptions(['ssh'], env(), 60)), path);
    assert.notEqual(pathOf(controlMasterOptions(['ssh'], env(), 30, 'work-account')), path);
    assert.notEqual(pathOf(controlMasterOptions(['ssh', '-i', 'deploy'], env(), 30)), path);
    assert.notEqual(
      pathOf(controlMasterOptions(['ssh'], env({ SSH_AUTH_SOCK: '/agent' }), 30)),
      path,
    );
  });

  it('is none where the user has settled that, or does not want it', () => {
    assert.deepEqual(controlMasterOptions(['ssh'], env(), 0), []);
    assert.deepEqual(controlMasterOptions(['ssh', '-S', 'none'], env(), 30), []);
    assert.deepEqual(controlMasterOptions(['ssh', '-oControlMaster=no'], env(), 30), []);
    assert.deepEqual(controlMasterOptions(['ssh', '-F', 'work.conf'], env(), 30), []);
    assert.notDeepEqual(controlMasterOptions(['ssh', '-F', 'none'], env(), 30), []);
    assert.notDeepEqual(controlMasterOptions(['ssh', '-m', 'hmac-sha2-256'], env(), 30), []);
    mkdirSync(join(folder, '.ssh'));
    writeFileSync(join(folder, '.ssh/config'), 'Host *\n  ControlPath ~/.ssh/%C\n');
    assert.deepEqual(controlMasterOptions(['ssh'], env(), 30), []);
    writeFileSync(join(folder, '.ssh/config'), 'Host desk\n  User me\n');
    assert.notDeepEqual(controlMasterOptions(['ssh'], env(), 30), []);
  });

  it('depends on what the included files say, not on the Include', () => {
    mkdirSync(join(folder, '.ssh/my work'), { recursive: true });
    writeFileSync(join(folder, '.ssh/plain'), 'Host desk\n  User me\nInclude config\n');
    writeFileSync(join(folder, '.ssh/nested'), 'Include my?work/[a-z].conf\n');
    writeFileSync(join(folder, '.ssh/my work/a.conf'), 'Host *\r\n  controlmaster=no\r\n');
    const isShared = (line: string): boolean => {
      writeFileSync(join(folder, '.ssh/config'), `${line}\r\n`);
      return controlMasterOptions(['ssh'], env(), 30).length > 0;
    };
    for (const paths of ['plain', 'missing/*', '~/.ssh/pl*', '*/*.bak', 'plain # nested', '.'])
      assert.equal(isShared(`Include ${paths}`), true, paths);
    for (const paths of [
      '"my work/*"',
      'plain nested',
      '~/.ssh/*/*',
      `${folder}/.ssh/nested`,
      '%h',
    ])
      assert.equal(isShared(`Host *\n  include=${paths}`), false, paths);
  });

  it('is none where others could put a socket in its place, or the path is too long', () => {
    mkdirSync(join(folder, 'wn'));
    chmodSync(join(folder, 'wn'), 0o777);
    assert.deepEqual(controlMasterOptions(['ssh'], env(), 30), []);
    rmSync(join(folder, 'wn'), { recursive: true });
    mkdirSync(join(folder, 'elsewhere'), { mode: 0o700 });
    symlinkSync(join(folder, 'elsewhere'), join(folder, 'wn'));
    assert.deepEqual(controlMasterOptions(['ssh'], env(), 30), []);
    const long = join(folder, 'l'.repeat(60));
    mkdirSync(long);
    assert.deepEqual(controlMasterOptions(['ssh'], env({ XDG_RUNTIME_DIR: long }), 30), []);
    assert.deepEqual(controlMasterOptions(['ssh'], env({ XDG_RUNTIME_DIR: '/dev/null' }), 30), []);
  });
});
