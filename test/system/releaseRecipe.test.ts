/** Runs “Release and roll back” of `docs/guide/ci.md` against real nginx. Each test goes on from the last. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import * as fs from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { AnchorProcess, eventually } from '../support/anchor.js';
import { discard, scratch } from '../support/device.js';
import { environment, finished } from '../support/program.js';
import { skip } from '../support/skip.js';
import { WAIT_MS, WN_LAUNCHER } from './support/ciJob.js';
import { blockWith, CI_PAGE, guidePage } from './support/ciRecipes.js';
import { guideCommands } from './support/operator.js';
import { whyNoNginx } from './support/webServer.js';

const SERVERS = ['canary', 'web1', 'web2'];
const TEMP_PATHS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  .map((kind) => `${kind}_temp_path tmp;`)
  .join(' ');
const mainFile = (include: string): string =>
  `pid pid; events {} http { access_log off; ${TEMP_PATHS} include ${include}; }`;
/** Sockets in the server's home stand in for ports. While `broken` exists, each reload fails. */
const NGINX = `#!/bin/sh
cd; [ "$1" = -s ] && [ -e broken ] && exit 1
[ "$1" = -t ] && cd check
exec /usr/sbin/nginx -e stderr -p "$PWD" -c "$HOME/nginx.conf" "$@"`;

describe('the recipe for releases, with nginx', function () {
  this.timeout(4 * WAIT_MS);
  let top: string;
  let anchor: AnchorProcess;
  let reader: NodeJS.Timeout;
  const children: ChildProcess[] = [];
  const endings: Promise<unknown>[] = [];
  const followers = new Map<string, ReturnType<typeof start>>();
  const answers = new Set<string>();

  function write(path: string, content: string): void {
    fs.mkdirSync(join(top, path, '..'), { recursive: true });
    fs.writeFileSync(join(top, path), content, { mode: 0o755 });
  }

  function start(host: string, script: string) {
    const HOME = join(top, host);
    const env = environment({ HOME, PATH: `${top}/bin:${process.env['PATH']}` });
    const child = spawn('sh', ['-ec', script], { cwd: HOME, env });
    const ended = finished(child);
    children.push(child);
    endings.push(ended);
    return { child, ended };
  }

  async function run(host: string, script: string, exit = 0): Promise<void> {
    const { status, stdout, stderr } = await start(host, script).ended;
    assert.equal(status, exit, `${host}$ ${script}\n${stdout}${stderr}`);
  }

  const follow = (server: string) =>
    followers.set(server, start(server, 'cd site; exec wn sync --follow'));

  /** The build of the settings, and that of the page. */
  const ask = (server: string): Promise<string> =>
    new Promise((resolve, reject) => {
      get({ socketPath: join(top, server, 'site.sock'), agent: false }, (response) =>
        resolve(text(response).then((page) => `${String(response.headers['build'])} ${page}`)),
      ).on('error', reject);
    });

  /** An old worker of nginx may answer for a moment after a reload. */
  async function serve(build: number, servers = SERVERS): Promise<void> {
    for (const server of servers) {
      const expected = `${build} ${build}`;
      for (let left = 600; left > 0 && (await ask(server)) !== expected; left--) await sleep(100);
      assert.equal(await ask(server), expected, server);
      const files = fs.readdirSync(join(top, server, 'srv/live/site/html')).sort();
      assert.deepEqual(files, [`${build}.js`, 'index.html']);
    }
  }

  function writeBuild(folder: string, build: number, key = '$uri'): void {
    const server = `server { listen unix:site.sock; add_header Build ${build}; }`;
    write(`${folder}/conf/site.conf`, `limit_req_zone ${key} zone=z:1m rate=1r/s; ${server}`);
    for (const name of ['index.html', `${build}.js`]) write(`${folder}/html/${name}`, `${build}`);
  }

  function release(build: number, exit = 0, key?: string): Promise<void> {
    writeBuild(`job${build}/dist`, build, key);
    write(`job${build}/release.sh`, blockWith(CI_PAGE, 'rsync'));
    write(`job${build}/rollback.sh`, blockWith(CI_PAGE, '--expect'));
    const variables = `export BUILD=${build} WN_TICKET="$(cat ../desk/ci.ticket)"`;
    return run(`job${build}`, `${variables}\n${blockWith(CI_PAGE, '../release.sh')}`, exit);
  }

  const rollBack = (build: number, exit = 0, wait = '5m'): Promise<void> =>
    run(
      `job${build}`,
      `cd state; BUILD=${build}\n${blockWith(CI_PAGE, '--expect').replace('5m', wait)}`,
      exit,
    );

  before(async function () {
    const why = whyNoNginx();
    if (why !== null) skip(this, why);
    fs.mkdirSync(join((top = scratch()), 'anchor'));
    anchor = await AnchorProcess.start(join(top, 'anchor'));
    write('bin/wn', WN_LAUNCHER);
    write('bin/nginx', NGINX);
    write('desk/site/check.conf', mainFile('site/conf/*.conf'));
    writeBuild('desk/site/site', 0);
    const setUp = blockWith(CI_PAGE, 'wn anchors add')
      .replace(/^wn remote add .*\n/m, '')
      .replace('add origin', `add ${anchor.address}`)
      .replace('--ci', '--ci --act write,strong,execute');
    const invite = 'wn member add web --ci --role reader --yes --out ../ticket';
    await run('desk', `cd site\n${setUp}wn tag live; wn tag canary; ${invite}; wn sync`);
    const onServer = guideCommands(blockWith(guidePage('deploying.md'), 'hooks.arrived'))
      .map(({ line }) => line.replace(/^wn schedule .*/, 'wn sync'))
      .join('\n')
      .replace(/ (?=\/etc\/nginx|\/srv)/g, ' $HOME')
      .replace(/PWD\/(conf|html)/g, 'PWD/site/$1')
      .replace('listen 127.0.0.1:8099', 'listen unix:state.sock')
      .replace('127.0.0.1:8099', '--unix-socket $HOME/state.sock localhost');
    const user = process.getuid?.() === 0 ? 'user root;' : '';
    await Promise.all(
      SERVERS.map(async (server) => {
        write(`${server}/nginx.conf`, user + mainFile('etc/nginx/conf.d/*.conf'));
        await run(server, 'mkdir -p check srv etc/nginx/conf.d; cp ../desk/ticket .');
        start(server, 'exec nginx -g "daemon off;"');
        await eventually('nginx runs', () => fs.existsSync(join(top, server, 'pid')), WAIT_MS);
        await run(server, server === 'canary' ? onServer.replace('=live', '=canary') : onServer);
        follow(server);
      }),
    );
    // A reload may close a connection before its request.
    const note = async (server: string) => answers.add(await ask(server));
    reader = setInterval(() => void Promise.allSettled(SERVERS.map(note)), 50);
  });

  after(async () => {
    clearInterval(reader);
    for (const child of children) child.kill();
    await Promise.all([...endings, anchor?.stop('SIGKILL')]);
    if (top !== undefined) discard(top);
  });

  it('ships exactly the newer build of two jobs at once', async () => {
    await Promise.all([release(1), release(2)]);
    await serve(2);
  });

  it('keeps a harmful release away when its job and its rollback are repeated', async () => {
    await release(3);
    await release(3);
    await rollBack(2, 14);
    await serve(3);
    followers.get('web2')!.child.kill();
    await followers.get('web2')!.ended;
    await rollBack(3, 4, '2s');
    await serve(2, ['web1']);
    follow('web2');
    await rollBack(3);
    await serve(2);
  });

  it('goes back by only one release when a server is broken', async () => {
    write('web2/broken', '');
    await release(4, 3);
    await serve(2, ['canary', 'web1']);
    fs.rmSync(join(top, 'web2/broken'));
    await run('web2', 'wn -C site sync');
  });

  it('leaves the good release live when the canary’s nginx rejects a reload', async () => {
    // A zone's new key passes `nginx -t`, but a running nginx refuses it.
    await release(5, 1, '$host');
    await rollBack(5);
    await serve(2);
  });

  it('has never served a mix of two builds', () => {
    assert.ok(answers.has('2 2') && answers.has('3 3'));
    for (const answer of answers) assert.match(answer, /^([0-4]) \1$/);
  });
});
