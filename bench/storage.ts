/**
 * The cost of syncing through a storage, beside `git` and `rclone` with the same work. Real servers on
 * this machine answer, and a proxy counts requests and bytes, so the machine's load doesn't matter.
 */
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { CacheFile } from '../src/core/ports.js';
import { openFileStorage, type StorageAddress } from '../src/node/storage/openFileStorage.js';
import { parseAssignment } from '../src/tree/fields/assignments.js';
import { setFields } from '../src/tree/commit/setFields.js';
import { syncFiles } from '../test/simulation/storage.js';
import { World } from '../test/simulation/world.js';
import { gitServer, whyNoGitServer } from '../test/support/gitserver.js';
import { s3Server, whyNoS3Server } from '../test/system/support/s3server.js';
import { storageOptions } from '../test/system/support/storageoptions.js';
import { countingProxy } from './countingProxy.js';
import { costOfDay, NAMES, note, type Cost, type Way } from './dayOfWork.js';
import { row, type Row } from './measure.js';
import { program } from './needs.js';
import { measureSection, needing } from './results.js';
import { byGit, byRclone } from './storagePeers.js';

const CLONED_COMMITS = 100_000;
const CLONED_SYNCS = 50;
const WN = join(import.meta.dirname, '../bin/wn.js');

type Env = Readonly<Record<string, string>>;
const execute = promisify(execFile);

async function byWn(address: StorageAddress, env: Env): Promise<Omit<Way, 'size'>> {
  const world = await World.begin(1, NAMES.length);
  const caches = world.devices.map((): CacheFile => {
    let kept: Uint8Array | null = null;
    return {
      load: () => Promise.resolve(kept),
      save: (bytes) => Promise.resolve(void (kept = bytes)),
    };
  });
  for (const { files, name } of world.devices) files.save(`${name}.md`, Buffer.from(note(0)));
  return {
    async edit(at, edited) {
      const { work, name } = world.device(at);
      const assignments = [parseAssignment(`edited=${edited}`)];
      await setFields(work, { path: `${name}.md`, assignments, message: null }, work);
    },
    async sync(at) {
      world.passTime();
      const cache = caches[at] ?? null;
      const storage = openFileStorage(address, { ...storageOptions(env), cache });
      const outcome = await syncFiles(world.device(at), storage);
      await storage.close();
      if (outcome === null || outcome.error !== null) throw new Error('a sync failed');
    },
  };
}

/** Through a Git repository. */
async function gitRows(folder: string): Promise<Row[]> {
  const server = await gitServer(join(folder, 'git'));
  const proxy = await countingProxy(server.url);
  const cost = async (name: string, start: (url: string) => Promise<Omit<Way, 'size'>>) => {
    server.create(name);
    const size = (): Promise<number> => Promise.resolve(packedSize(join(folder, 'git', name)));
    return costOfDay({ ...(await start(`${proxy.url}/${name}`)), size }, proxy);
  };
  try {
    const ours = await cost('wn.git', (url) => byWn({ kind: 'git-https', url }, { HOME: folder }));
    const theirs = await cost('git.git', (url) => byGit(url, folder));
    return rowsOf('a Git repository', ours, '`git pull && git push`', theirs);
  } finally {
    await proxy.close();
    await server.close();
  }
}

/** The size of a repository after its host has tidied it. */
function packedSize(repository: string): number {
  execFileSync('git', ['gc', '--quiet', '--prune=now'], { cwd: repository });
  const packs = join(repository, 'objects/pack');
  return readdirSync(packs).reduce((sum, name) => sum + statSync(join(packs, name)).size, 0);
}

/** Through a bucket. */
async function bucketRows(folder: string): Promise<Row[]> {
  const server = await s3Server(join(folder, 's3'));
  const proxy = await countingProxy(server.endpoint);
  const env = { ...server.env, AWS_ENDPOINT_URL: proxy.url };
  const place = { kind: 's3', bucket: server.bucket, endpoint: null, region: null } as const;
  try {
    const size = async (): Promise<number> => {
      const storage = openFileStorage({ ...place, folder: 'day' }, storageOptions(server.env));
      const files = await storage.list('');
      await storage.close();
      return files.reduce((sum, file) => sum + file.size, 0);
    };
    const way = await byWn({ ...place, folder: 'day' }, env);
    const ours = await costOfDay({ ...way, size }, proxy);
    const theirs = await costOfDay(await byRclone(proxy.url, server.env, folder), proxy);
    const before = proxy.traffic();
    const address = `s3://${server.bucket}/long`;
    const user = { ...server.env, WN_HOME: join(folder, 'long-home') };
    fill(address, join(folder, 'long'), user);
    const words = [WN, 'clone', address, join(folder, 'clone')];
    await execute(process.execPath, words, { env: { ...user, AWS_ENDPOINT_URL: proxy.url } });
    const requests = `${proxy.traffic().requests - before.requests}`;
    const measure = 'a bucket: requests of a first clone of 100,000 commits';
    return [
      ...rowsOf('a bucket', ours, '`rclone bisync`', theirs),
      { measure, ours: requests, peer: '', ratio: '' },
    ];
  } finally {
    await proxy.close();
    await server.stop();
  }
}

/** Stores a long history, as many syncs leave it. */
function fill(address: string, folder: string, env: Env): void {
  const wn = (words: readonly string[], input = ''): void => {
    execFileSync(process.execPath, [WN, ...words], { cwd: folder, env, input });
  };
  mkdirSync(folder);
  writeFileSync(join(folder, 'a.md'), note(0));
  wn(['init', '--no-recovery-key']);
  wn(['commit', '-m', 'a']);
  wn(['remote', 'add', 'origin', address]);
  for (let done = 0; done < CLONED_COMMITS; done += CLONED_COMMITS / CLONED_SYNCS) {
    const lines = Array.from(
      { length: CLONED_COMMITS / CLONED_SYNCS },
      (_, at) => `set a.md edited=${done + at + 1}\n`,
    );
    wn(['batch'], lines.join(''));
    wn(['sync']);
  }
}

function rowsOf(place: string, cost: Cost, peer: string, theirs: Cost): Row[] {
  const kilobytes = (bytes: number): string => `${Math.round(bytes / 1000)} kB`;
  const compare = (what: string, of: (cost: Cost) => number, show = kilobytes): Row => {
    const [a, b] = [of(cost), of(theirs)];
    const compared = row(`${place}: ${what}`, show(a), `${peer} ${show(b)}`, a / b);
    return { ...compared, ...(show === kilobytes && b < 1_000 && { ratio: '' }) };
  };
  return [
    compare('requests', ({ requests }) => requests, String),
    compare('sent', ({ up }) => up),
    compare('received', ({ down }) => down),
    compare('growth of what is stored', ({ growth }) => growth),
  ];
}

await measureSection(
  'bench:storage',
  'A day with 200 one-field commits on 3 devices, and a sync every 5 minutes on each. Bytes are those of HTTP without TLS. Repositories are measured after `git gc`; `rclone` keeps no history.',
  {
    git: needing([whyNoGitServer], gitRows),
    bucket: needing([whyNoS3Server, program('rclone', 'rclone')], bucketRows),
  },
);
