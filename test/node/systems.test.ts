/** The rules of macOS and Windows, as far as any system can check them. `soak -- wine` runs more. */
import assert from 'node:assert/strict';
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { mock } from 'node:test';
import { whyNotReached } from '../../src/app/up/ways/ways.js';
import { WnError } from '../../src/core/errors.js';
import { createFileIfAbsent } from '../../src/node/disk/durable.js';
import { toFileError } from '../../src/node/disk/faults.js';
import { nativePackageError } from '../../src/node/disk/nativeCalls.js';
import { SYSTEM } from '../../src/node/system/current.js';
import { pathInside } from '../../src/node/disk/nativePaths.js';
import { listenLocal } from '../../src/node/net/localSocket.js';
import { MACOS, networkMountType } from '../../src/node/system/macos.js';
import { askProgram, lastingId, oncePerBoot } from '../../src/node/system/oncePerBoot.js';
import { WINDOWS } from '../../src/node/system/windows.js';
import { launchOnWindows } from '../../src/node/system/windowsCommand.js';
import { throws } from '../conform/expect.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { needs } from '../support/needs.js';
import os from 'node:os';

const { raw } = String;
const systemError = (code: string): Error => Object.assign(new Error(code), { code });

describe('operating systems', () => {
  let folder: string;
  beforeEach(() => (folder = tempFolder()));
  afterEach(() => removeFolder(folder));

  describe('the ids that a program must print', () => {
    const asked = (answer: string | null) => oncePerBoot(join(folder, 'cache/id'), () => answer);
    const change = (more: (kept: { bootMs: number }) => object): void => {
      const kept = JSON.parse(fs.readFileSync(join(folder, 'cache/id'), 'utf8'));
      fs.writeFileSync(join(folder, 'cache/id'), JSON.stringify({ ...kept, ...more(kept) }));
    };

    it('are asked for once in a boot, and again after a boot and on another machine', () => {
      assert.equal(asked('first'), 'first');
      assert.equal(asked('second'), 'first');
      change(({ bootMs }) => ({ bootMs: bootMs - 20_000 }));
      assert.equal(asked('third'), 'third');
      change(() => ({ host: 'the original of this clone' }));
      assert.equal(asked('fourth'), 'fourth');
    });

    it('are asked for again after a failure, and if the file is damaged', () => {
      assert.equal(asked(null), null);
      assert.equal(asked('first'), 'first');
      for (const damage of ['', 'null', '{"host']) {
        fs.writeFileSync(join(folder, 'cache/id'), damage);
        assert.equal(asked(damage), damage);
      }
    });

    it('include the machine’s id from an earlier boot if a sandbox forbids its program', () => {
      asked('first');
      change(() => ({ bootMs: 0 }));
      assert.equal(asked(null), null);
      assert.equal(
        lastingId(join(folder, 'cache/id'), () => null),
        'first',
      );
    });

    it('are not guessed if the program is slow, only if it is missing', () => {
      throws(() => askProgram(process.execPath, ['-e', 'setTimeout(() => {}, 9000)'], 50), 'busy');
      assert.equal(askProgram(join(folder, 'none'), []), '');
    });
  });

  it('macOS: a mount without the flag "local" is a network drive', () => {
    const listing = [
      '/dev/disk3s1s1 on / (apfs, sealed, local, read-only, journaled)',
      '/dev/disk3s5 on /System/Volumes/Data (apfs, local, journaled, nobrowse)',
      '//ann@nas._smb._tcp.local/a on /Volumes/Bu\u0308ro (old) (smbfs, nodev, mounted by ann)',
      '/dev/disk5s1 on /Volumes/Photos on Disk (msdos, local, nodev, noowners)',
      'nas:/home/ann on /System/Volumes/Data/home/ann (nfs, nodev, automounted)',
    ].join('\n');
    assert.equal(networkMountType('/Volumes/Büro (old)/notes/.wn', listing), 'smbfs');
    assert.equal(networkMountType('/home/ann/notes', listing), 'nfs');
    assert.equal(networkMountType('/System/Volumes/Data/home/ann/notes', listing), 'nfs');
    assert.equal(networkMountType('/home/anna', listing), null);
    assert.equal(networkMountType('/Volumes/Photos on Disk/notes', listing), null);
    assert.equal(networkMountType('/Volumes/notes', ''), null);
  });

  it('macOS: runs each of its programs once, and none for the disk of the system', () => {
    const printed: Record<string, string> = {
      '/usr/sbin/ioreg': '  {\n    "IOPlatformUUID" = "564D-A1"\n  }\n',
      '/usr/sbin/sysctl': '7E1C-B2\n',
      '/sbin/mount': '//ann@nas/a on /Volumes/a (smbfs, nodev)\n',
    };
    const runs = mock.method(childProcess, 'execFileSync', (file: string) => printed[file]).mock;
    mock.method(os, 'homedir', () => folder);
    mock.method(fs, 'statfsSync', (path: string) => ({ type: path === '/Volumes/a' ? 30 : 26 }));
    syncBuiltinESMExports();
    try {
      assert.equal(MACOS.files.networkFileSystem('/Users/ann/notes'), null);
      assert.equal(runs.callCount(), 0);
      for (let command = 0; command < 2; command++) {
        assert.equal(MACOS.machine.id(), '564D-A1');
        assert.equal(MACOS.machine.bootId(), '7E1C-B2');
        assert.equal(MACOS.files.networkFileSystem('/Volumes/a'), 'smbfs');
      }
      assert.equal(runs.callCount(), 3);
    } finally {
      mock.restoreAll();
      syncBuiltinESMExports();
    }
  });

  it('Windows: a file is created on exFAT, where a hard link fails with EISDIR', async () => {
    mock.method(fs, 'linkSync', () => {
      throw systemError('EISDIR');
    });
    syncBuiltinESMExports();
    try {
      assert.equal(await createFileIfAbsent(join(folder, 'new'), Uint8Array.of(1)), true);
      assert.deepEqual(fs.readdirSync(folder), ['new']);
    } finally {
      mock.restoreAll();
      syncBuiltinESMExports();
    }
  });

  it('a file that is only in a cloud is named, though its error has no name', () => {
    for (const code of ['UNKNOWN', 'Unknown system error -11'])
      assert.match(String(toFileError(systemError(code), 'cloud.md')), /can’t use 'cloud.md'/);
  });

  it('macOS: a refused folder and a refused local network lead to the privacy settings', () => {
    const { programs } = SYSTEM;
    const hintFor = (code: string) => (toFileError(systemError(code), 'a.md') as WnError).hint!;
    Object.assign(SYSTEM, { programs: MACOS.programs });
    try {
      assert.match(hintFor('EPERM'), /Privacy & Security/);
      assert.match(hintFor('EACCES'), /owner and mode/);
    } finally {
      Object.assign(SYSTEM, { programs });
    }
    const error = new WnError('unreachable', 'refused', { details: { reason: 'no_consent' } });
    assert.equal(whyNotReached([{ way: 'lan', error }]), error);
  });

  it('a native package that doesn’t load is explained without the loader’s trace', () => {
    const messageFor = (cause: string) => nativePackageError('locks', new Error(cause)).message;
    assert.match(
      messageFor('Cannot find module\nRequire stack:'),
      /^no build of the package locks.*$/,
    );
  });

  it('a folder is known under another name, as /tmp is /private/tmp on macOS', function () {
    needs(this, 'symlinks');
    const root = join(folder, 'private', 'notes');
    fs.mkdirSync(root, { recursive: true });
    fs.symlinkSync(join(folder, 'private'), join(folder, 'tmp'));
    assert.equal(pathInside(root, join(folder, 'tmp/notes/new/a.md')), 'new/a.md');
    assert.equal(pathInside(join(folder, 'tmp/notes'), join(root, 'a.md')), 'a.md');
    assert.equal(pathInside(root, join(folder, 'tmp/notes')), '');
    assert.equal(pathInside(root, join(root, '..a')), '..a');
    assert.equal(pathInside(root, join(folder, 'tmp/notes2/a.md')), null);
  });

  it('a socket with too long a path is refused, not made in another place', async () => {
    await assert.rejects(
      listenLocal(join(folder, 's'.repeat(108)), () => undefined),
      { code: 'usage' },
    );
    assert.deepEqual(fs.readdirSync(folder), []);
  });

  describe('Windows', () => {
    const shim = (last: string) => `SET "_prog=node"\r\n${last} %*\r\n`;
    const files = new Map([
      [raw`C:\notes\ssh.exe`, ''],
      [raw`C:\notes\build.cmd`, ''],
      [raw`C:\Program Files\nodejs\node.exe`, ''],
      [raw`C:\Program Files\nodejs\npm`, ''],
      [raw`C:\Program Files\nodejs\npm.cmd`, '"%NODE_EXE%" "%NPM_CLI_JS%" %*\r\n'],
      [raw`C:\bin\agent.cmd`, shim(raw`title %COMSPEC% & "%_prog%"  "%dp0%\agent\cli.js"`)],
      [raw`C:\bin\tool.cmd`, shim(raw`"%dp0%\tool\tool.exe"  `)],
      [raw`C:\bin\tool\tool.exe`, ''],
      [raw`C:\bin\ssh.exe`, ''],
    ]);
    const disk = { isFile: (at: string) => files.has(at), read: (at: string) => files.get(at)! };
    const place = {
      cwd: raw`C:\notes`,
      env: { Path: raw`.;;"C:\Program Files\nodejs\";C:\bin` },
    };
    const launch = (program: string, ...args: string[]) =>
      launchOnWindows(program, args, place, disk);

    it('finds a program by PATH, never in the current folder', () => {
      assert.deepEqual(launch('ssh', 'a&b'), { file: raw`C:\bin\ssh.exe`, args: ['a&b'] });
      assert.match(launch('build').file, /System32\\build\.exe$/);
      assert.equal(launch('./build').args.at(-1), raw`"C:\notes\build.cmd"`);
    });

    it('gives a batch file each argument as text', () => {
      const { args } = launch('npm', 'test', '', 'a&b', '"|x', 'a b\\', 'c\\"');
      assert.equal(
        args.at(-1),
        raw`""C:\Program Files\nodejs\npm.cmd" test "" "a&b" """|x" "a b\\" "c\\""""`,
      );
    });

    it('refuses what cmd.exe would change', () => {
      throws(() => launch('npm', '%OS%'), 'usage');
      throws(() => launch('npm', 'one\ntwo'), 'usage');
      throws(() => launch('npm', 'x'.repeat(8_200)), 'usage');
    });

    it('starts a command that npm installed without cmd.exe', () => {
      assert.deepEqual(launch('agent', '100%\nsure'), {
        file: raw`C:\Program Files\nodejs\node.exe`,
        args: [raw`C:\bin\agent\cli.js`, '100%\nsure'],
      });
      assert.deepEqual(launch('tool', '%'), { file: raw`C:\bin\tool\tool.exe`, args: ['%'] });
    });

    it('keeps the backslashes of a command', () => {
      assert.deepEqual(
        WINDOWS.programs.splitCommand(raw`"C:\Program Files\ssh.exe" -i C:\k "\\nas\it's\" '\x'`),
        [raw`C:\Program Files\ssh.exe`, '-i', raw`C:\k`, "\\\\nas\\it's\\", raw`\x`],
      );
    });

    it('takes a share for a network drive, and a long path for none', () => {
      assert.equal(WINDOWS.files.networkFileSystem(raw`\\nas\notes`), 'network share');
      assert.equal(WINDOWS.files.networkFileSystem(raw`\\?\C:\notes`), null);
    });
  });
});
