/** Where the user's `git` reaches a repository by its settings, `wn` does too, or says why not. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { createHash, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer, request as httpRequest } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import { WnError } from '../../../src/core/errors.js';
import { GitConfig } from '../../../src/node/storage/git/gitConfig.js';
import { GitHttpSettings } from '../../../src/node/storage/git/gitHttpSettings.js';
import { openGitTransport } from '../../../src/node/storage/git/openGitTransport.js';
import { GitStorage } from '../../../src/node/storage/gitStorage.js';
import { bytes, text } from '../../conform/expect.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { Authority } from '../../support/authority.js';
import {
  GIT_LOGIN,
  gitServer,
  whyNoGitServer,
  type GitServer,
  type GitServerTerms,
} from '../../support/gitserver.js';
import { httpProxy } from '../../support/httpproxy.js';
import { skip } from '../../support/skip.js';
import { Sshd, whyNoSshd } from '../support/sshd.js';
import { storageOptions } from '../support/storageoptions.js';

const BASIC = `Basic ${Buffer.from(GIT_LOGIN).toString('base64')}`;
/** Nothing listens there. */
const NOWHERE = 'http://127.0.0.1:1/';

describe('the settings of Git', () => {
  let home: string;
  let folder: string;
  let env: Record<string, string>;
  let cleanUps: (() => unknown)[];
  let files = 0;

  before(function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
  });
  beforeEach(() => {
    home = tempFolder();
    folder = join(home, 'notes');
    fs.mkdirSync(folder);
    env = { PATH: process.env['PATH']!, HOME: home, GIT_CONFIG_NOSYSTEM: '1' };
    cleanUps = [];
  });
  afterEach(async () => {
    for (const cleanUp of cleanUps) await cleanUp();
    removeFolder(home);
  });

  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: folder, env, encoding: 'utf8', stdio: 'pipe' });
  const set = (key: string, value: string): string =>
    git('config', '--global', '--add', key, value);
  const write = (name: string, content: string): string => {
    fs.writeFileSync(join(home, name), content, { mode: 0o700 });
    return join(home, name);
  };
  const answer = (response: ServerResponse, status: number, headers = {}): true => {
    response.writeHead(status, headers).end();
    return true;
  };

  async function serve(terms: GitServerTerms = {}): Promise<GitServer & { address: string }> {
    const server = await gitServer(join(home, 'server'), terms);
    cleanUps.push(() => server.close());
    return { ...server, address: server.create('notes.git') };
  }

  /** Stores a file, and reads it by another connection. */
  async function sync(url: string, content = 'one'): Promise<void> {
    const options = storageOptions(env);
    const ssh = { ...options.ssh, isDefault: true };
    const name = `w/a/${(files += 1)}`;
    for (const isWriter of [true, false]) {
      const storage = new GitStorage(openGitTransport(url, { ...options, ssh, folder }));
      try {
        if (isWriter) await storage.put([[name, bytes(content)]]);
        else assert.equal(text(await storage.get(name)), content);
      } finally {
        await storage.close();
      }
    }
  }

  /** Git shows that the settings are right. */
  async function worksAsInGit(url: string): Promise<void> {
    const unattended = { ...env, GIT_TERMINAL_PROMPT: '0' };
    await promisify(execFile)('git', ['ls-remote', url], { cwd: folder, env: unattended });
    await sync(url);
  }

  /** The message and the hint, which must not show a secret. */
  async function refusal(url: string): Promise<string> {
    const error = await sync(url).then(
      () => assert.fail('it succeeded'),
      (error: unknown) => error,
    );
    assert(error instanceof WnError, String(error));
    const said = `${error.message}; ${error.hint}`;
    assert.doesNotMatch(said + JSON.stringify(error.details), /s3cret|YW5uOn/);
    return said;
  }

  it('match an address as in git config --get-urlmatch', () => {
    const keys = [
      ...['https://a.example', 'https://*.example', 'https://A.example:443/me', 'http://a.example'],
      ...['https://a.example/me/notes.git/', 'https://ann@a.example/me', 'https://a.example:8443'],
      ...['https://a.example/%6De/x', 'https://a.example/m', 'a.example', 'https://*.*.example'],
    ];
    for (const key of keys) set(`http.${key}.proxy`, key);
    set('http.proxy', 'any');
    const paths = ['me/notes.git', 'me/x/y', 'mein', 'm'];
    const hosts = ['a.example', 'ann@a.example', 'b.example', 'c.b.example', 'a.example:8443', 'x'];
    const config = GitConfig.read(folder, NOWHERE, env);
    for (const url of hosts.flatMap((host) => paths.map((path) => `https://${host}/${path}`))) {
      const expected = git('config', '--get-urlmatch', 'http.proxy', url).trim();
      assert.equal(new GitHttpSettings(config, new URL(url)).get('proxy'), expected, url);
    }
  });

  it('rewrite addresses, also to one with a token, and to a folder', async () => {
    const { url } = await serve({ login: GIT_LOGIN });
    set(`url.${NOWHERE}.insteadOf`, 'work:');
    set(`url.${url.replace('//', `//${GIT_LOGIN}@`)}/.insteadOf`, 'work:me/');
    await worksAsInGit('work:me/notes.git');
    assert.match(await refusal('work:me/other.git'), /shows no repository/);
    set(`url.${home}/server/.insteadOf`, NOWHERE);
    await worksAsInGit(`${NOWHERE}notes.git`);
  });

  it('send pushes to another address', async () => {
    const { address, requests } = await serve();
    const pushing = await serve({ login: GIT_LOGIN });
    set(`url.${pushing.address.replace('//', `//${GIT_LOGIN}@`)}.pushInsteadOf`, address);
    await sync(address);
    assert.doesNotMatch(requests.join(), /receive-pack/);
    assert.doesNotMatch(pushing.requests.join(), /upload-pack/);
  });

  it('may lead where wn can’t follow, and the hint undoes that', async () => {
    const { url, address } = await serve();
    set('url.hg::https://ann:s3cret@127.0.0.1:1.insteadOf', url);
    const [, command] = /into hg::….*: (git config .*)/.exec(await refusal(address)) ?? [];
    execFileSync('sh', ['-c', command!], { env });
    await worksAsInGit(address);
    write('.gitconfig', '[broken\n');
    assert.match(await refusal(address), /Git can’t read its settings: .*line 1/);
  });

  it('add headers, also from a checkout and from included files', async () => {
    const seen: string[] = [];
    const { url, address } = await serve({
      login: GIT_LOGIN,
      instead: ({ headers }) => {
        seen.push(['a', 'b', 'c', 'd'].map((name) => headers[`x-${name}`] ?? '').join(''));
        return false;
      },
    });
    for (const header of ['X-A: a', '', 'X-B: b']) set('http.extraHeader', header);
    set(`http.${NOWHERE}.extraHeader`, 'X-D: d');
    set(`includeIf.gitdir:${folder}/.path`, write('work', '[http]\nextraHeader = X-C: c\n'));
    git('init', '-q');
    git('config', `http.${url}/.extraHeader`, `AUTHORIZATION: ${BASIC}`);
    await worksAsInGit(address);
    assert.deepEqual([...new Set(seen)], ['bc']);
    git('config', `http.${url}/.extraHeader`, 'Authorization: Bearer s3cret');
    assert.match(await refusal(address), /refuses the login in Git’s http.extraHeader/);
    git('config', `http.${url}/.extraHeader`, 'X-A: s3cret\r\nX-B: b');
    assert.match(await refusal(address), /is no header/);
  });

  it('may be included for the remote’s address, outside of a checkout', async () => {
    const { url, address } = await serve({ login: GIT_LOGIN });
    const file = write('work', `[http]\nextraHeader = Authorization: ${BASIC}\n`);
    set(`includeIf.hasconfig:remote.*.url:${url}/**.path`, file);
    await sync(address);
  });

  it('never come from files that members can write', async () => {
    const { address } = await serve({ login: GIT_LOGIN });
    git('init', '-q', '--bare');
    git('config', 'credential.helper', `!touch '${home}/ran'; :`);
    assert.match(await refusal(address), /wants a name and a password/);
    assert(!fs.existsSync(join(home, 'ran')));
  });

  it('keep headers and logins from the server that a redirect leads to', async () => {
    const seen: unknown[] = [];
    const other = await serve({
      instead: ({ headers }) => {
        seen.push(headers['x-token'] ?? headers.authorization);
        return false;
      },
    });
    let target = other.url;
    const { url } = await serve({
      instead: ({ url: path = '', headers }, response) => {
        if (headers.authorization !== BASIC) return answer(response, 401);
        const location = path.startsWith('/old') ? path.replace('/old', '/notes') : target + path;
        return answer(response, 302, { location });
      },
    });
    write('.git-credentials', `${url.replace('//', `//${GIT_LOGIN}@`)}\n`);
    set('credential.helper', 'store');
    set('http.extraHeader', 'X-Token: s3cret');
    await sync(`${url}/old.git`);
    assert.deepEqual([...new Set(seen)], [undefined]);
    target = `${url}/login?state=s3cret&next=x#`;
    assert.match(await refusal(`${url}/old.git`), /sends wn to .*\/login /);
    set('http.followRedirects', 'false');
    assert.match(await refusal(`${url}/old.git`), /has moved to .*notes.git/);
  });

  it('store a login only once the repository has answered to it', async () => {
    let status: number | null = null;
    const { address } = await serve({
      login: GIT_LOGIN,
      instead: ({ headers }, response) =>
        status !== null && headers.authorization !== undefined && answer(response, status),
    });
    set('credential.helper', 'store');
    env['GIT_ASKPASS'] = write('ask', '#!/bin/sh\ncase $1 in U*) echo ann;; *) echo s3cret;; esac');
    for (status of [403, 404, 500]) await refusal(address);
    assert(!fs.existsSync(join(home, '.git-credentials')));
    status = null;
    await sync(address);
    assert.match(fs.readFileSync(join(home, '.git-credentials'), 'utf8'), /ann:s3cret@/);
  });

  it('take a login from ~/.netrc, or a token in place of the user', async () => {
    const { address } = await serve({ login: GIT_LOGIN });
    write(
      '.netrc',
      'machine a.example login x password y\nmachine 127.0.0.1\n login ann\n password s3cret\n',
    );
    await worksAsInGit(address);
    write('.netrc', '');
    const byToken = await serve({ login: 's3cret:' });
    // Git 2.39 logs in this way. Git 2.56 asks for a name, so it can't serve as the control.
    await sync(byToken.address.replace('//', '//s3cret@'));
  });

  it('are named if wn lacks them', async () => {
    const { address } = await serve({
      instead: (_request, response) => answer(response, 401, { 'www-authenticate': 'Negotiate' }),
    });
    set('http.cookieFile', '~/.gitcookies');
    assert.match(await refusal(address), /login by Negotiate.*ignores Git’s http.cookieFile/);
    set('http.proxy', 'socks5://ann:s3cret@127.0.0.1:1');
    assert.match(await refusal(address), /socks5.*name an HTTP proxy in Git’s http.proxy/);
  });

  it('say which certificates count, and which to show', async () => {
    const authority = new Authority();
    const certificate = authority.issue({ names: ['127.0.0.1'] });
    let isKnown = false;
    const { url, address } = await serve({
      certificate: {
        ...certificate,
        ca: authority.cert,
        requestCert: true,
        rejectUnauthorized: false,
      },
      instead: ({ socket }: IncomingMessage) => {
        isKnown = (socket as TLSSocket).authorized;
        return false;
      },
    });
    assert.match(await refusal(address), /git config --global http.sslCAInfo FILE/);
    set(`http.${url}.sslCAInfo`, '~/ca.pem');
    assert.match(await refusal(address), /http.sslCAInfo or GIT_SSL_CAINFO names .*ca.pem/);
    write('ca.pem', authority.cert);
    await worksAsInGit(address);
    env['GIT_SSL_CAINFO'] = write('other.pem', new Authority('other').cert);
    assert.match(await refusal(address), /doesn’t trust the issuer/);
    set('http.sslVerify', 'off');
    await worksAsInGit(address);
    assert(!isKnown);
    const own = authority.issue({ names: ['ann.example'] });
    set('http.sslCert', write('own.pem', own.cert));
    assert.match(await refusal(address), /needs both in PEM/);
    set('http.sslKey', write('own.key', own.key));
    const pin = (cert: string): string => {
      const key = new X509Certificate(cert).publicKey.export({ type: 'spki', format: 'der' });
      return `sha256//${createHash('sha256').update(key).digest('base64')}`;
    };
    set('http.pinnedPubkey', pin(own.cert));
    assert.match(await refusal(address), /not the pinned one/);
    set('http.pinnedPubkey', `${pin(own.cert)};${pin(certificate.cert)}`);
    await worksAsInGit(address);
    assert(isKnown);
  });

  it('name a proxy, which may make tunnels or forward requests', async () => {
    const { url, address } = await serve();
    const tunnels = await httpProxy({ login: 'me:pw' });
    cleanUps.push(() => tunnels.close());
    set('http.proxy', `me:pw@127.0.0.1:${tunnels.port}`);
    await sync(address);
    assert.equal(tunnels.asked[0], new URL(url).host);
    const forwarder = createServer((request, response) => {
      const { url: asked = '', method, headers } = request;
      const far = httpRequest(asked.replace(NOWHERE, `${url}/`), { method, headers }, (answered) =>
        answered.pipe(response.writeHead(answered.statusCode!, answered.headers)),
      );
      request.pipe(far);
    }).listen(0, '127.0.0.1');
    cleanUps.push(() => forwarder.close().closeAllConnections());
    await once(forwarder, 'listening');
    set(`http.${NOWHERE}.proxy`, `127.0.0.1:${(forwarder.address() as AddressInfo).port}`);
    await worksAsInGit(`${NOWHERE}notes.git`);
    set('http.proxy', '');
    const { length } = tunnels.asked;
    await worksAsInGit(address);
    assert.equal(tunnels.asked.length, length);
  });

  it('name the command that logs in by SSH', async function () {
    const why = whyNoSshd();
    if (why !== null) skip(this, why);
    const sshd = await Sshd.start(join(home, 'sshd'));
    cleanUps.push(() => sshd.stop());
    git('init', '-q', '--bare', join(home, 'notes.git'));
    const address = sshd.url(join(home, 'notes.git'));
    env['GIT_SSH'] = write('my ssh', `#!/bin/sh\nexec ${sshd.command()} "$@"\n`);
    await worksAsInGit(address);
    env['GIT_SSH'] = 'false';
    const byVariable = ['-o', 'IdentityAgent=none', '-i'];
    set('core.sshCommand', `${sshd.command(undefined, byVariable)} "$HOME/sshd/user"`);
    await worksAsInGit(address);
    env['GIT_SSH_COMMAND'] = sshd.command(undefined, sshd.identity(join(home, 'sshd/host')));
    assert.match(await refusal(address), /Permission denied.*with the command in GIT_SSH_COMMAND/);
    const known = `UserKnownHostsFile ${home}/sshd/known_hosts\nIdentityFile ${home}/sshd/user`;
    const place = `HostName 127.0.0.1\nPort ${sshd.port}\nUser ${userInfo().username}`;
    write('hosts', `Host inner\nProxyJump gate\nHost *\n${place}\n${known}\nIdentityAgent none\n`);
    execFileSync('ssh-keygen', ['-H', '-f', join(home, 'sshd/known_hosts')], { stdio: 'ignore' });
    env['GIT_SSH_COMMAND'] = `ssh -F '${write('ssh_config', `Include ${home}/hosts\n`)}'`;
    await worksAsInGit(`inner:${home}/notes.git`);
  });

  describe('on the host', () => {
    const there = (...args: string[]): string => git('-C', join(home, 'server/notes.git'), ...args);
    const commit = (): string => {
      const tree = there('hash-object', '-w', '-t', 'tree', write('empty', '')).trim();
      const who = ['-c', 'user.name=Ann', '-c', 'user.email=ann@example.com'];
      return there(...who, 'commit-tree', '-m', 'fix', tree).trim();
    };

    it('allow any name for other branches, and a shallow history', async () => {
      const { address } = await serve();
      const id = commit();
      for (const name of ['a\u3000b', 'a\u00a0b', 'a\u2028b', '\ufeffa', 'wn/fix'])
        there('branch', name, id);
      write('server/notes.git/shallow', `${id}\n`);
      await worksAsInGit(address);
      assert.match(there('log', '-1', '--format=%s', 'wn/w/a'), /\[skip ci\]/);
    });

    it('are named if they stop a push', async () => {
      const { url, address } = await serve();
      there('branch', 'wn', commit());
      assert.match(await refusal(address), /rename the branch wn/);
      git('init', '-q', '--bare', '--object-format=sha256', join(home, 'server/long.git'));
      assert.match(await refusal(`${url}/long.git`), /SHA-256/);
    });

    it('may ask for a login only at a push, which then goes out once', async () => {
      const { address, requests } = await serve({
        instead: ({ url = '', headers }, response) =>
          url.includes('receive-pack') && headers.authorization !== BASIC && answer(response, 401),
      });
      write('.netrc', 'machine 127.0.0.1 login ann password s3cret');
      await sync(address);
      requests.length = 0;
      await sync(address, 'x'.repeat(100_000));
      assert.equal(requests.filter((line) => /^POST.*receive-pack/.test(line)).length, 1);
    });
  });
});
