/** Files as Kubernetes leaves them for a pod with an `fsGroup`. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { WnError } from '../../../src/core/errors.js';
import { resolveSecretHeaders } from '../../../src/jobs/worker/secrets.js';
import { loadOrCreateDeviceKey } from '../../../src/node/home.js';
import { usersOfGroup } from '../../../src/node/system/linuxGroups.js';
import { rejects } from '../../conform/expect.js';
import { AnchorProcess } from '../../support/anchor.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { skip } from '../../support/skip.js';

/** No account has these ids. */
const [POD_USER, FS_GROUP] = [48_301, 48_302];
/** Several accounts of every system are in this group. */
const NOGROUP = 65_534;
const KEY = 'device_ed25519';

function applyFsGroup(volume: string, gid = FS_GROUP, rights = 'rw'): void {
  const script = `chgrp -hR ${gid} . && chmod -R ug+${rights} . && find . -type d -exec chmod ug+x,g+s {} +`;
  execFileSync('sh', ['-c', script], { cwd: volume });
}

const modeOf = (path: string): number => fs.statSync(path).mode & 0o777;

async function asPodUser<T>(groups: number[], work: () => T | Promise<T>): Promise<T> {
  const before = process.getgroups!();
  process.setgroups!(groups);
  process.seteuid!(POD_USER);
  try {
    return await work();
  } finally {
    process.seteuid!(0);
    process.setgroups!(before);
  }
}

describe('a volume with the group of a pod', function () {
  this.timeout(PRODUCT_TEST_MS);
  const { KUBERNETES_SERVICE_HOST } = process.env;
  let folder: string;
  let home: string;

  before(function () {
    if (process.getuid?.() !== 0) skip(this, 'only the superuser can give files to any group');
    if (usersOfGroup(FS_GROUP) === null) skip(this, 'this machine has a directory service');
  });
  beforeEach(() => {
    // `TMPDIR` may be closed to the pod's user.
    folder = fs.mkdtempSync('/tmp/wn-volume-');
    home = join(folder, 'home');
    delete process.env['KUBERNETES_SERVICE_HOST'];
  });
  afterEach(() => {
    discard(folder);
    delete process.env['KUBERNETES_SERVICE_HOST'];
    if (KUBERNETES_SERVICE_HOST !== undefined)
      Object.assign(process.env, { KUBERNETES_SERVICE_HOST });
  });

  it('lets an anchor vote again, and a worker run a job', async () => {
    let anchor = await AnchorProcess.start(join(folder, 'anchor'));
    try {
      const worker = new Device(join(folder, 'work'), 'worker');
      worker.write('a.md', 'one\n');
      await worker.json(['init', '--no-recovery-key']);
      await worker.json(['anchors', 'add', anchor.address, '--timeout', '60s']);
      await worker.json(['job', 'submit', '--name', 'a', '--', 'true']);
      await anchor.stop('SIGTERM');
      applyFsGroup(folder);
      anchor = await anchor.again();
      const { status, stderr } = await worker.run(['worker', '--once', '--timeout', '60s']);
      assert.equal(status, 0, stderr);
      assert.match(fs.readFileSync(join(worker.root, 'jobs/a.md'), 'utf8'), /^state: succeeded$/m);
      const closed = [join(anchor.root, 'device', KEY), join(worker.root, '.wn')];
      assert.deepEqual(closed.map(modeOf), [0o600, 0o700]);
    } finally {
      await anchor.stop('SIGTERM');
    }
  });

  it('keeps its key refused while others can read it', async () => {
    await loadOrCreateDeviceKey(home);
    applyFsGroup(folder);
    fs.chmodSync(join(home, KEY), 0o664);
    await rejects(loadOrCreateDeviceKey(home), 'unsafe_mode', 'everybody');
    fs.chmodSync(join(home, KEY), 0o660);
    applyFsGroup(folder, NOGROUP);
    await rejects(loadOrCreateDeviceKey(home), 'unsafe_mode', 'the users of the group');
    assert.equal(modeOf(join(home, KEY)), 0o660);
  });

  describe('that is a secret', () => {
    let publicKey: Uint8Array;
    const mount = (mode: number, gid = FS_GROUP): void => {
      for (const name of [KEY, 'secrets.yaml']) fs.chmodSync(join(home, name), mode);
      applyFsGroup(home, gid, 'r');
    };
    const read = async (from = home): Promise<unknown> => [
      (await loadOrCreateDeviceKey(from)).publicKey,
      resolveSecretHeaders({ key: 'A' }, new URL('https://a.example/'), { WN_HOME: from }),
    ];
    const expected = (): unknown => [publicKey, [{ header: 'key', value: 'b' }]];

    beforeEach(async () => {
      const data = join(home, '..data');
      ({ publicKey } = await loadOrCreateDeviceKey(data));
      const secrets = 'A: {value: b, for: [https://a.example/]}';
      fs.writeFileSync(join(data, 'secrets.yaml'), secrets, { mode: 0o600 });
      // Loads all modules, since the checkout may be closed to the pod's user.
      await read(data);
      for (const name of [KEY, 'secrets.yaml']) fs.symlinkSync(`..data/${name}`, join(home, name));
      for (const each of [folder, home, data]) fs.chmodSync(each, 0o755);
    });

    it('gives its key and secrets, once it has the mode that the hint names', async () => {
      mount(0o644);
      await assert.rejects(asPodUser([FS_GROUP], read), ({ hint = '' }: WnError) =>
        hint.includes('defaultMode: 0400, and give the pod an fsGroup'),
      );
      mount(0o400);
      assert.deepEqual(await asPodUser([FS_GROUP], read), expected());
    });

    it('may have a group of the image’s accounts only in a pod', async () => {
      mount(0o400, NOGROUP);
      await rejects(asPodUser([NOGROUP], read), 'unsafe_mode');
      process.env['KUBERNETES_SERVICE_HOST'] = 'cluster.invalid';
      assert.deepEqual(await asPodUser([NOGROUP], read), expected());
    });
  });
});

describe('the users of a group', () => {
  it('are those of the system’s files, and unknown with a directory service', () => {
    const etc = scratch();
    const write = (name: string, text: string): void => fs.writeFileSync(join(etc, name), text);
    try {
      write('passwd', 'ann:x:1:7::/:\nben:x:2:2::/:\ncat:x:3:3::/:\n');
      write('group', 'team:x:7:ben\nother:x:70:cat\n');
      assert.deepEqual([usersOfGroup(7, etc), usersOfGroup(8, etc)], [[1, 2], []]);
      write('nsswitch.conf', 'group: files [SUCCESS=merge] compat # ldap\nhosts: dns\n');
      assert.deepEqual(usersOfGroup(7, etc), [1, 2]);
      write('group', '+:::\n');
      assert.equal(usersOfGroup(8, etc), null);
      write('group', '');
      write('nsswitch.conf', 'passwd: files sss\n');
      assert.equal(usersOfGroup(8, etc), null);
    } finally {
      discard(etc);
    }
  });
});
