/** Two devices that meet at a service which keeps files: each as its users type it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import type { FileStorage } from '../../../src/core/ports.js';
import { FolderStorage } from '../../../src/node/storage/folderStorage.js';
import { openFileStorage } from '../../../src/node/storage/openFileStorage.js';
import { Authority } from '../../support/authority.js';
import { GIT_LOGIN, gitServer, gitUser, whyNoGitServer } from '../../support/gitserver.js';
import { s3Server, whyNoS3Server } from '../support/s3server.js';
import { skip } from '../../support/skip.js';
import { Sshd, whyNoSshd } from '../support/sshd.js';
import { storageOptions } from '../support/storageoptions.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';

interface Service {
  readonly address: string;
  readonly env: Readonly<Record<string, string>>;
  /** The files, as whoever runs the service reaches them. */
  readonly files: () => FileStorage;
  stop(): Promise<void>;
}

interface Kind {
  readonly whyNot: () => string | null;
  readonly start: (folder: string) => Promise<Service>;
}

/** A server without a login for the repositories in a folder. */
async function openServer(folder: string): Promise<Pick<Service, 'files' | 'stop'>> {
  const server = await gitServer(folder);
  const address = { kind: 'git-https', url: `${server.url}/notes.git` } as const;
  return {
    files: () => openFileStorage(address, storageOptions({ HOME: folder })),
    stop: () => server.close(),
  };
}

async function bySsh(
  folder: string,
  line: string,
  scheme: string,
  path: string,
): Promise<Omit<Service, 'files'>> {
  const sshd = await Sshd.start(join(folder, 'sshd'), [line]);
  return {
    address: sshd.url(join(folder, path)).replace('ssh:', scheme),
    env: { WN_SSH_COMMAND: sshd.command(), USER: userInfo().username },
    stop: () => sshd.stop(),
  };
}

function folderIn(folder: string, name: string): Pick<Service, 'files'> {
  mkdirSync(join(folder, name));
  return { files: () => new FolderStorage(join(folder, name)) };
}

const KINDS: Readonly<Record<string, Kind>> = {
  'a folder': {
    whyNot: () => null,
    start: (folder) =>
      Promise.resolve({
        ...folderIn(folder, 'drive'),
        address: `file:${folder}/drive`,
        env: {},
        stop: () => Promise.resolve(),
      }),
  },
  'a Git repository by HTTPS': {
    whyNot: whyNoGitServer,
    async start(folder) {
      const authority = new Authority();
      const certificate = authority.issue({ names: ['127.0.0.1'] });
      const terms = { login: GIT_LOGIN, certificate };
      const server = await gitServer(join(folder, 'server'), terms);
      const address = server.create('notes.git');
      const trusted = join(folder, 'ca.pem');
      writeFileSync(trusted, authority.cert);
      const env = { ...gitUser(folder, server.url), NODE_EXTRA_CA_CERTS: trusted };
      const { files, stop } = await openServer(join(folder, 'server'));
      return { address, env, files, stop: async () => void (await stop(), await server.close()) };
    },
  },
  'a Git repository by SSH': {
    whyNot: () => whyNoSshd() ?? whyNoGitServer(),
    async start(folder) {
      execFileSync('git', ['init', '--quiet', '--bare', join(folder, 'notes.git')]);
      const line = 'ForceCommand git-shell -c "$SSH_ORIGINAL_COMMAND"';
      const service = await bySsh(folder, line, 'ssh:', 'notes.git');
      const { files, stop } = await openServer(folder);
      return { ...service, files, stop: async () => void (await stop(), await service.stop()) };
    },
  },
  'a bucket': {
    whyNot: whyNoS3Server,
    async start(folder) {
      const server = await s3Server(join(folder, 'server'));
      const { bucket, env } = server;
      const place = { kind: 's3', bucket, folder: 'team', endpoint: null, region: null } as const;
      return {
        address: `s3://${bucket}/team`,
        env: { ...env },
        files: () => openFileStorage(place, storageOptions(env)),
        stop: () => server.stop(),
      };
    },
  },
  'a folder by SFTP': {
    whyNot: whyNoSshd,
    async start(folder) {
      const files = folderIn(folder, 'nas');
      const service = await bySsh(folder, 'Subsystem sftp internal-sftp', 'sftp:', 'nas');
      return { ...service, ...files };
    },
  },
};

const MERGED = '# Party\n\n- Ann brings two cakes\n- Ben brings lamps\n';

async function keepInStep(desk: Device, lap: Device, address: string): Promise<void> {
  desk.write('party.md', '# Party\n\n- Ann brings cake\n');
  await desk.json(['init', '--no-recovery-key']);
  await desk.json(['remote', 'add', 'origin', address]);
  await desk.json(['sync', '-m', 'import']);
  const ticket = `${desk.root}.ticket`;
  await desk.json(['invite', '--out', ticket]);
  await lap.in(dirname(lap.root)).json(['join', ticket, lap.root]);
  writeFileSync(join(lap.root, 'party.md'), '# Party\n\n- Ann brings two cakes\n');
  desk.write('party.md', '# Party\n\n- Ann brings cake\n- Ben brings lamps\n');
  for (const device of [lap, desk, lap]) await device.json(['sync', '-m', 'x']);
  for (const { root } of [desk, lap]) {
    assert.equal(readFileSync(join(root, 'party.md'), 'utf8'), MERGED);
  }
}

/** What the owner of a storage can do to two new files of `desk`, and what `lap` says to it. */
async function checkOwner(desk: Device, lap: Device, open: Service['files']): Promise<void> {
  const change = async (
    files: readonly (readonly [string, Uint8Array | null])[],
  ): Promise<void> => {
    const storage = open();
    const gone = files.flatMap(([name, bytes]) => (bytes === null ? name : []));
    await storage.list('');
    await storage.delete(gone);
    // A Git repository deletes with the next push.
    await storage.put(files.flatMap(([name, bytes]) => (bytes === null ? [] : [[name, bytes]])));
    await storage.close();
  };
  const stored = async (): Promise<ReadonlyMap<string, Uint8Array>> => {
    const storage = open();
    const all = new Map<string, Uint8Array>();
    for (const { name } of await storage.list('')) all.set(name, (await storage.get(name))!);
    await storage.close();
    return all;
  };
  const says = async (expected: RegExp | undefined, party: string): Promise<void> => {
    const { result } = await lap.json(['sync']);
    if (expected === undefined) assert.equal(result?.['note'], undefined);
    else assert.match(String(result?.['note']), expected);
    assert.equal(readFileSync(join(lap.root, 'party.md'), 'utf8'), party);
  };
  const before = await stored();
  for (const text of ['one\n', 'two\n']) {
    desk.write('party.md', text);
    await desk.json(['sync', '-m', 'x']);
  }
  const added = [...(await stored())].filter(([name]) => !before.has(name)).sort();
  const [[first, one], [second, two]] = added as [[string, Uint8Array], [string, Uint8Array]];
  assert.equal(added.length, 2);
  const good = [
    [first, one],
    [second, two],
  ] as const;

  await change([
    [first, null],
    [second, two],
  ]);
  await says(/1 file there waits? for others/, MERGED);
  await change(good);
  await says(undefined, 'two\n');
  await change([
    [first, null],
    [second, two],
  ]);
  await says(/1 file there disappeared/, 'two\n');
  await change([
    [first, two],
    [second, one],
  ]);
  await says(/2 files there can’t be opened/, 'two\n');
  const next = second.replace(/\d{8}-\d{8}$/, '00000099-00000099');
  await change([...good, [next, two]]);
  await says(/1 file there can’t be opened/, 'two\n');
  await change([[next, null], ...good]);
  await says(undefined, 'two\n');
}

describe('two devices that meet at', function () {
  this.timeout(PRODUCT_TEST_MS);

  for (const [name, { whyNot, start }] of Object.entries(KINDS)) {
    it(`${name}, whose owner can only withhold, delete, swap and repeat files`, async function () {
      const why = whyNot();
      if (why !== null) skip(this, why);
      const folder = scratch();
      const { address, env, files, stop } = await start(folder);
      try {
        const desk = new Device(join(folder, 'desk'), 'desk', folder, env);
        const lap = new Device(join(folder, 'lap'), 'lap', folder, env);
        await keepInStep(desk, lap, address);
        await checkOwner(desk, lap, files);
      } finally {
        await stop();
        discard(folder);
      }
    });
  }
});
