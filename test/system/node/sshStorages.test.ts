import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { WnError } from '../../../src/core/errors.js';
import type { FileStorage } from '../../../src/core/ports.js';
import { openFileStorage } from '../../../src/node/storage/openFileStorage.js';
import { bytes, rejects } from '../../conform/expect.js';
import { describeFileStorage } from '../../conform/filestorage.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { whyNoGitServer } from '../../support/gitserver.js';
import { skip } from '../../support/skip.js';
import { Sshd, whyNoSshd } from '../support/sshd.js';
import { storageOptions } from '../support/storageoptions.js';

/** Lets this key run nothing but Git's own commands, as a host for Git does. */
const GIT_ONLY = 'ForceCommand git-shell -c "$SSH_ORIGINAL_COMMAND"';

describe('storages by SSH', () => {
  let folder: string;
  let sshd: Sshd | undefined;

  const start = async (line: string): Promise<void> => {
    folder = tempFolder();
    sshd = await Sshd.start(join(folder, 'sshd'), [line]);
  };
  const open = (kind: 'git-ssh' | 'sftp', path: string, keepSeconds = 0): FileStorage => {
    const { port } = sshd!;
    const target = { user: userInfo().username, host: '127.0.0.1', port };
    const env = { PATH: process.env['PATH'] ?? '', HOME: folder };
    const address = { kind, ...target, path, url: sshd!.url(path) };
    const options = storageOptions(env, sshd!.command());
    return openFileStorage(address, { ...options, ssh: { ...options.ssh, keepSeconds } });
  };

  before(function () {
    const why = whyNoSshd();
    if (why !== null) skip(this, why);
  });
  afterEach(async () => {
    await sshd?.stop();
    removeFolder(folder);
  });

  describe('Git', () => {
    before(function () {
      const why = whyNoGitServer();
      if (why !== null) skip(this, why);
    });
    beforeEach(() => start(GIT_ONLY));

    const create = (): string => {
      const path = join(folder, "ann's notes.git");
      execFileSync('git', ['init', '--quiet', '--bare', path]);
      return path;
    };

    describeFileStorage('a Git repository by SSH', async () => {
      const path = create();
      const storage = open('git-ssh', path);
      return {
        storage,
        open: async () => open('git-ssh', path),
        dispose: () => storage.close(),
      };
    });

    it('says what the host says about a missing repository', async () => {
      const error: unknown = await open('git-ssh', '/nowhere.git')
        .list('w')
        .catch((error: unknown) => error);
      assert(error instanceof WnError);
      assert.equal(error.code, 'unreachable');
      assert.match(error.message, /not appear to be a git repository/);
    });
  });

  it('says that a host offers no SFTP, also over a shared login', async () => {
    await start('');
    await assert.rejects(open('sftp', folder).list('w'), /offers no SFTP/);
    await assert.rejects(open('sftp', folder, 1).list('w'), /offers no SFTP/);
  });

  describe('SFTP', () => {
    beforeEach(() => start('Subsystem sftp internal-sftp'));

    describeFileStorage('a folder by SFTP', async () => {
      const path = join(folder, 'nas');
      mkdirSync(path);
      const storage = open('sftp', path);
      return { storage, open: async () => open('sftp', path), dispose: () => storage.close() };
    });

    it("doesn't make a missing folder, which may be on a disk that isn't mounted", async () => {
      const path = join(folder, 'disk');
      const storage = open('sftp', path);
      await rejects(storage.put([['w/a/1', bytes('x')]]), 'unreachable');
      assert(!existsSync(path));
      mkdirSync(path);
      await storage.put([['w/a/1', bytes('x')]]);
      writeFileSync(join(path, 'w/a/.wn-tmp-part'), 'half');
      assert.equal((await storage.list('')).length, 1);
      await storage.close();
    });
  });
});
