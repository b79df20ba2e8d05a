import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { WnError } from '../../../src/core/errors.js';
import type { CacheFile, FileStorage } from '../../../src/core/ports.js';
import { openFileStorage } from '../../../src/node/storage/openFileStorage.js';
import { bytes, rejects, text } from '../../conform/expect.js';
import { describeFileStorage } from '../../conform/filestorage.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import {
  GIT_LOGIN,
  gitServer,
  gitUser,
  whyNoGitServer,
  type GitServer,
} from '../../support/gitserver.js';
import { httpProxy } from '../../support/httpproxy.js';
import { skip } from '../../support/skip.js';
import { storageOptions } from '../support/storageoptions.js';

function open(
  url: string,
  env: Record<string, string>,
  cache: CacheFile | null = null,
): FileStorage {
  return openFileStorage({ kind: 'git-https', url }, { ...storageOptions(env), cache });
}

function memoryCache(): CacheFile {
  let kept: Uint8Array | null = null;
  return {
    load: () => Promise.resolve(kept),
    save(bytes) {
      kept = bytes;
      return Promise.resolve();
    },
  };
}

describe('Git by HTTP', () => {
  let folder: string;
  let server: GitServer;
  let address: string;
  let env: Record<string, string>;
  let instead: ((request: IncomingMessage, response: ServerResponse) => boolean) | null;

  before(function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
  });
  beforeEach(async () => {
    folder = tempFolder();
    instead = null;
    server = await gitServer(join(folder, 'server'), {
      login: GIT_LOGIN,
      instead: (request, response) => instead?.(request, response) ?? false,
    });
    address = server.create('notes.git');
    env = gitUser(folder, server.url);
  });
  afterEach(async () => {
    await server.close();
    removeFolder(folder);
  });

  const git = (...args: string[]): string =>
    execFileSync('git', ['-C', join(folder, 'server/notes.git'), ...args], { encoding: 'utf8' });

  const failure = async (promise: Promise<unknown>): Promise<WnError> => {
    const error = await promise.then(
      () => assert.fail('it succeeded'),
      (error: unknown) => error,
    );
    assert(error instanceof WnError, String(error));
    assert.doesNotMatch(
      `${error.message} ${error.hint} ${JSON.stringify(error.details)}`,
      /s3cret/,
    );
    return error;
  };

  describeFileStorage('a Git repository by HTTP', async () => ({
    storage: open(address, env),
    open: async () => open(address, env),
    dispose: () => Promise.resolve(),
  }));

  it('makes one request if nothing changed, one more to fetch, and one to push', async () => {
    const [ann, ben] = [memoryCache(), memoryCache()].map((cache) => ({
      cache,
      read: new Set<string>(),
    }));
    const visit = async (
      { cache, read }: { cache: CacheFile; read: Set<string> },
      put: string | null,
    ): Promise<string[]> => {
      server.requests.length = 0;
      const storage = open(address, env, cache);
      for (const { name } of await storage.list('w')) {
        if (!read.has(name)) await storage.get(name);
        read.add(name);
      }
      if (put !== null) read.add(put);
      if (put !== null) await storage.put([[put, bytes(put)]]);
      await storage.close();
      return server.requests.map((line) => line.replace(/^(\w+) .*?(refs|pack)\b.*/, '$1 $2'));
    };
    await visit(ann!, 'w/a/1');
    await visit(ben!, 'w/b/1');
    await visit(ann!, null);
    assert.deepEqual(await visit(ann!, null), ['GET refs']);
    assert.deepEqual(await visit(ann!, 'w/a/2'), ['GET refs', 'POST pack']);
    assert.deepEqual(await visit(ben!, 'w/b/2'), ['GET refs', 'POST pack', 'POST pack']);
  });

  it('leaves a sound repository, whose deleted files take no space', async () => {
    const storage = open(address, env);
    for (let index = 10; index < 40; index++) {
      await storage.put([[`w/a/${index}`, bytes(`segment ${index}`)]]);
    }
    git('repack', '-adfq');
    const other = open(address, env);
    assert.equal((await other.list('w')).length, 30);
    assert.equal(text(await other.get('w/a/39')), 'segment 39');
    const old = (await storage.list('w')).map(({ name }) => name);
    await storage.delete(old);
    await storage.put([['w/a/merged', bytes('all')]]);
    git('fsck', '--strict');
    assert.equal(git('log', '--oneline', 'wn/w/a').trim().split('\n').length, 1);
    assert.equal(git('ls-tree', '--name-only', 'wn/w/a').trim(), 'merged');
    assert.deepEqual(
      (await other.list('w')).map(({ name }) => name),
      ['w/a/merged'],
    );
  });

  it("doesn't send others a large file again once small ones are merged", async () => {
    const sockets = new Set<Socket>();
    instead = ({ socket }) => {
      sockets.add(socket);
      return false;
    };
    const [ann, ben] = [memoryCache(), memoryCache()];
    const put = async (name: string, content: Uint8Array, spent: string[] = []): Promise<void> => {
      const storage = open(address, env, ann);
      await storage.list('w');
      await storage.delete(spent);
      await storage.put([[`w/a/${name}`, content]]);
      await storage.close();
    };
    const fetched = async (): Promise<number> => {
      sockets.clear();
      const storage = open(address, env, ben);
      await storage.list('w');
      await storage.close();
      return [...sockets].reduce((sum, { bytesWritten }) => sum + bytesWritten, 0);
    };
    await put('large', randomBytes(1_000_000));
    for (const name of ['1', '2', '3']) await put(name, bytes(name));
    assert((await fetched()) > 1_000_000);
    await put('merged', bytes('1 2 3'));
    await put('4', bytes('4'), ['w/a/1', 'w/a/2', 'w/a/3']);
    assert((await fetched()) < 10_000);
    git('reflog', 'expire', '--expire=now', '--all');
    git('gc', '--quiet', '--prune=now');
    assert.doesNotMatch(git('rev-list', '--objects', '--all'), / [123]$/m);
    await put('5', bytes('5'));
    assert((await fetched()) < 10_000);
  });

  it('fetches more than it holds in memory, through a temporary file', async () => {
    git('config', 'pack.window', '0');
    const files = ['1', '2', '3', '4'].map(
      (name) => [`w/a/${name}`, randomBytes(5_000_000)] as const,
    );
    await open(address, env).put(files);
    const { TMPDIR: before } = process.env;
    const scratch = join(folder, 'tmp');
    mkdirSync(scratch);
    process.env['TMPDIR'] = scratch;
    // The file has no name, so that a kill leaves nothing behind.
    const openFiles = (): number =>
      readdirSync('/proc/self/fd')
        .map((fd) => `/proc/self/fd/${fd}`)
        .filter((link) => existsSync(link) && readlinkSync(link).startsWith(scratch)).length;
    try {
      const storage = open(address, env);
      await storage.list('w');
      assert.equal(openFiles(), 1);
      for (const [name, content] of files) {
        assert(content.equals((await storage.get(name)) ?? Buffer.of()), name);
      }
      await storage.close();
      assert.deepEqual([openFiles(), readdirSync(scratch)], [0, []]);
    } finally {
      if (before === undefined) delete process.env['TMPDIR'];
      else process.env['TMPDIR'] = before;
    }
  });

  it('deletes files where nobody may replace commits', async () => {
    git('config', 'receive.denyNonFastForwards', 'true');
    const storage = open(address, env);
    await storage.put([['w/a/1', bytes('1')]]);
    await storage.delete(['w/a/1']);
    await storage.put([['w/a/2', bytes('2')]]);
    assert.equal(git('ls-tree', '--name-only', 'wn/w/a').trim(), '2');
  });

  const branches = (): string[] =>
    git('for-each-ref', '--format=%(refname:short)').split('\n').filter(Boolean);
  const files = (...names: string[]) => names.map((name) => [name, bytes(name)] as const);
  const pushes = (): number => server.requests.filter((line) => /^POST.*receive/.test(line)).length;

  it('makes several branches in one push, and deletes several in one push', async () => {
    const storage = open(address, env);
    await storage.put(files('w/a/1', 'w/b/1', 'w/c/1'));
    assert.deepEqual([branches(), pushes()], [['wn/w/a', 'wn/w/b', 'wn/w/c'], 1]);
    await storage.delete(['w/a/1', 'w/b/1'], 'now');
    assert.deepEqual([branches(), pushes()], [['wn/w/c'], 2]);
    git('fsck', '--strict');
  });

  it('empties a branch that it may not delete, and deletes it once it may', async () => {
    await open(address, env).put(files('w/a/1', 'w/b/1', 'w/default/1'));
    git('symbolic-ref', 'HEAD', 'refs/heads/wn/w/default');
    git('config', 'receive.denyDeletes', 'true');
    await open(address, env).delete(['w/a/1', 'w/default/1'], 'now');
    const storage = open(address, env);
    const left = (await storage.list('w')).map(({ name }) => name);
    assert.deepEqual([left, branches().length], [['w/b/1', 'w/default/1'], 3]);
    git('config', 'receive.denyDeletes', 'false');
    await storage.delete(['w/b/1'], 'now');
    assert.deepEqual(branches(), ['wn/w/default']);
  });

  it('spares a file that was replaced after the listing', async () => {
    const [ann, ben] = [open(address, env), open(address, env)];
    await ann.put(files('w/a/keys'));
    await ben.list('w');
    await ann.put([['w/a/keys', bytes('new')]]);
    await ben.put(files('w/b/1'));
    await ben.delete(['w/a/keys'], 'now');
    assert.equal(text(await ben.get('w/a/keys')), 'new');
  });

  it('fetches again if a branch is deleted between the listing and the fetch', async () => {
    await open(address, env).put(files('w/a/1', 'w/b/1'));
    instead = ({ method }) => {
      if (method === 'POST') git('update-ref', '-d', 'refs/heads/wn/w/a');
      return false;
    };
    const listed = (await open(address, env).list('w')).map(({ name }) => name);
    assert.deepEqual(listed, ['w/b/1']);
  });

  it('keeps to the branches with its prefix', async () => {
    await open(address, env).put(files('w/a/1'));
    const place = { kind: 'git-https', url: address, branchPrefix: 'claude/wn' } as const;
    const storage = openFileStorage(place, { ...storageOptions(env), cache: null });
    assert.deepEqual(await storage.list(''), []);
    await storage.put(files('w/b/1'));
    assert.deepEqual(branches(), ['claude/wn/w/b', 'wn/w/a']);
  });

  it('goes on after a push whose answer was lost', async () => {
    const storage = open(address, env);
    await storage.put([['w/a/1', bytes('1')]]);
    instead = (request, response) => {
      if (request.url?.endsWith('git-receive-pack') === true) {
        // Git sends the head before it takes the push. A cut then would leave the push running.
        response.write = () => true;
        response.end = () => response.destroy();
      }
      return false;
    };
    const lost = await failure(storage.put([['w/a/2', bytes('2')]]));
    assert.equal(lost.code, 'unreachable');
    assert.equal(git('ls-tree', '--name-only', 'wn/w/a').trim(), '1\n2');
    instead = null;
    await storage.put([['w/a/2', bytes('2')]]);
    await storage.put([['w/a/3', bytes('3')]]);
    assert.equal(git('ls-tree', '--name-only', 'wn/w/a').trim(), '1\n2\n3');
  });

  it('waits as long as the host asks, unless that is long', async () => {
    let refusals = 2;
    let seconds = 1;
    instead = (_request, response) => {
      if (refusals === 0) return false;
      refusals--;
      response.writeHead(429, { 'Retry-After': seconds }).end();
      return true;
    };
    const storage = open(address, env);
    assert.deepEqual(await storage.list('w'), []);
    refusals = 1;
    seconds = 1_800;
    const error = await failure(storage.list('w'));
    assert.equal(error.code, 'unreachable');
    assert.match(error.message, /wait 30 min/);
    const { length } = server.requests;
    assert.match((await failure(storage.list('w'))).message, /wait 30 min/);
    assert.equal(server.requests.length, length);
  });

  it('shows the host’s reason for a refusal', async () => {
    instead = (_request, response) =>
      Boolean(response.writeHead(403, { 'Content-Type': 'text/plain' }).end('Use\u001b\nSSO.\n'));
    assert.match((await failure(open(address, env).list('w'))).message, /: Use SSO\.$/);
  });

  it('fetches only the files that a broken download lacks', async () => {
    const files = [1, 2, 3].map((n) => [`w/a/${n}`, randomBytes(500_000)] as const);
    await open(address, env).put(files);
    const downloads = join(folder, 'downloads');
    const fetch = async (): Promise<FileStorage> => {
      const options = { ...storageOptions(env), downloads };
      const storage = openFileStorage({ kind: 'git-https', url: address }, options);
      await storage.list('w');
      return storage;
    };
    await (await fetch()).close();
    truncateSync(join(downloads, readdirSync(downloads)[0]!), 1_200_000);
    const again = await fetch();
    for (const [name, content] of files) assert.ok(content.equals((await again.get(name))!));
    assert.ok(again.activity!() < 600_000, `${again.activity!()} bytes`);
    await again.close(true);
    assert.ok(!existsSync(downloads));
  });

  it('says what is wrong with a login or an address, and tells no password', async () => {
    env = gitUser(folder, server.url, 'ann:s3cret-old');
    const refused = await failure(open(address, env).list('w'));
    assert.equal(refused.code, 'denied');
    assert.match(refused.hint ?? '', /git ls-remote/);
    const strange = { ...env, HOME: folder };
    assert.equal((await failure(open(address, strange).list('w'))).code, 'denied');
    env = gitUser(folder, server.url);
    const missing = await failure(open(address.replace('notes', 'note'), env).list('w'));
    assert.equal(missing.code, 'not_found');
    instead = (_request, response) => response.writeHead(403).end() === response;
    assert.equal((await failure(open(address, env).list('w'))).code, 'denied');
    instead = (_request, response) => response.writeHead(200).end('<html>') === response;
    assert.equal((await failure(open(address, env).list('w'))).code, 'invalid');
  });

  it("finds a login in Git's file where there is no program git", async () => {
    const storage = open(address, { ...env, PATH: folder });
    await storage.put([['w/a/1', bytes('1')]]);
    const file = join(env['HOME']!, '.git-credentials');
    writeFileSync(file, `not a URL\n${readFileSync(file, 'utf8').replace(/:(?=\d+$)/m, '%3a')}`);
    assert.equal((await open(address, { ...env, PATH: folder }).list('w')).length, 1);
  });

  it('follows a repository that was renamed, but to no other host', async () => {
    let target = address;
    instead = ({ url = '' }, response) => {
      if (!url.startsWith('/old.git')) return false;
      response.writeHead(301, { Location: url.replace(/^\/old.git/, target) }).end();
      return true;
    };
    const old = address.replace('notes', 'old');
    await open(old, env).put([['w/a/1', bytes('1')]]);
    target = 'http://localhost:1/notes.git';
    await rejects(open(old, env).list('w'), 'unreachable');
  });

  it('uses the proxy that the environment names', async () => {
    const proxy = await httpProxy();
    try {
      const storage = open(address, { ...env, http_proxy: `http://127.0.0.1:${proxy.port}` });
      await storage.list('w');
      await storage.close();
      assert.deepEqual(proxy.asked, [new URL(address).host]);
    } finally {
      proxy.close();
    }
  });
});
