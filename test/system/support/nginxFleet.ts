/** An anchor, a desk, and three servers with real nginx, set up as the guides say. Needs no root. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import * as fs from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { AnchorProcess, eventually } from '../../support/anchor.js';
import { discard, scratch } from '../../support/device.js';
import { environment, finished, ROOT, type Finished } from '../../support/program.js';
import { WAIT_MS, WN_LAUNCHER } from './ciJob.js';
import { blockWith, CI_PAGE, guidePage } from './ciRecipes.js';
import { guideCommands } from './operator.js';

const SERVERS = ['canary', 'web1', 'web2'];
const ANSWERS_IN_A_ROW = 5;
const TEMP_PATHS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  .map((kind) => `${kind}_temp_path tmp;`)
  .join(' ');
/** Sockets in the server's home stand in for ports. While `broken` exists, each reload fails. */
const NGINX = `#!/bin/sh
cd
case " $* " in
  *' -s '*) [ ! -e broken ] || exit 1 ;;
  *' -T '*) cd check ;;
esac
exec /usr/sbin/nginx -e stderr -p "$PWD" "$@"`;

export class NginxFleet {
  /** All that a server has answered to a reader who never stops: the settings' build, and the page's. */
  readonly answers = new Set<string>();
  readonly #top = scratch();
  readonly #started: ReturnType<NginxFleet['start']>[] = [];
  #anchor: AnchorProcess | undefined;
  #reader: NodeJS.Timeout | undefined;

  /** Afterwards the servers have build 0, which the desk has tagged by hand. */
  async setUp(): Promise<void> {
    fs.mkdirSync(this.path('anchor'));
    this.#anchor = await AnchorProcess.start(this.path('anchor'));
    this.write('bin/wn', WN_LAUNCHER);
    this.write('bin/nginx', NGINX);
    this.writeBuild('desk/site/site', 0);
    const setUp = blockWith(CI_PAGE, 'wn anchors add')
      .replace(/^wn remote add .*\n/m, '')
      .replace('add origin', `add ${this.#anchor.address}`)
      .replace('--ci', '--ci --act write,strong,execute');
    const invite = 'wn member add web --ci --role reader --yes --out ../ticket';
    await this.run('desk', `cd site\n${setUp}wn tag live; wn tag canary; ${invite}; wn sync`);
    await Promise.all(SERVERS.map((server) => this.#setUpServer(server)));
    // A reload may close a connection before its request.
    const note = async (server: string) => this.answers.add(await this.#ask(server));
    this.#reader = setInterval(() => void Promise.allSettled(SERVERS.map(note)), 50);
  }

  async tearDown(): Promise<void> {
    clearInterval(this.#reader);
    for (const { child } of this.#started) child.kill();
    await Promise.all([...this.#started.map(({ ended }) => ended), this.#anchor?.stop('SIGKILL')]);
    discard(this.#top);
  }

  path(path: string): string {
    return join(this.#top, path);
  }

  write(path: string, content: string): void {
    fs.mkdirSync(this.path(`${path}/..`), { recursive: true });
    fs.writeFileSync(this.path(path), content, { mode: 0o755 });
  }

  /** Another `key` passes `nginx -t`, but a running nginx refuses it. */
  writeBuild(folder: string, build: number, key = '$uri'): void {
    const server = `server { listen unix:site.sock; add_header Build ${build}; }`;
    this.write(`${folder}/conf/site.conf`, `limit_req_zone ${key} zone=z:1m rate=1r/s; ${server}`);
    for (const name of ['index.html', `${build}.js`])
      this.write(`${folder}/html/${name}`, `${build}`);
  }

  start(host: string, script: string): { child: ChildProcess; ended: Promise<Finished> } {
    const HOME = this.path(host);
    fs.mkdirSync(HOME, { recursive: true });
    const env = environment({
      HOME,
      PATH: `${this.path('bin')}:${process.env['PATH']}`,
      WN_NGINX_CONF: `${HOME}/etc/nginx.conf`,
      WN_NGINX_RUN: `${HOME}/run`,
    });
    const child = spawn('sh', ['-ec', script], { cwd: HOME, env });
    this.#started.push({ child, ended: finished(child) });
    return this.#started.at(-1)!;
  }

  async run(host: string, script: string, exit = 0): Promise<Finished> {
    const ending = await this.start(host, script).ended;
    assert.equal(ending.status, exit, `${host}$ ${script}\n${ending.stdout}${ending.stderr}`);
    return ending;
  }

  follow(server: string): void {
    this.start(server, 'cd site; exec wn sync --follow');
  }

  /** After a reload, old and new workers of nginx both answer for a moment, so one answer proves little. */
  async serves(build: number, servers = SERVERS): Promise<void> {
    const expected = {
      answers: Array(ANSWERS_IN_A_ROW).fill(`${build} ${build}`),
      files: [`${build}.js`, 'index.html'],
    };
    for (const server of servers) {
      const look = async () => {
        const answers = [];
        while (answers.length < ANSWERS_IN_A_ROW)
          answers.push(await this.#ask(server).catch(String));
        return { answers, files: fs.readdirSync(this.path(`${server}/srv/live/site/html`)).sort() };
      };
      let seen = await look();
      for (let left = 600; left > 0 && !isDeepStrictEqual(seen, expected); left--)
        seen = await sleep(100).then(look);
      assert.deepEqual(seen, expected, server);
    }
  }

  async #setUpServer(server: string): Promise<void> {
    const user = process.getuid?.() === 0 ? 'user root;' : '';
    const http = `access_log off; ${TEMP_PATHS} include ${this.path(server)}/etc/conf.d/*.conf;`;
    this.write(`${server}/etc/nginx.conf`, `${user} pid pid; events {} http { ${http} }`);
    await this.run(server, 'mkdir -p check srv etc/conf.d; cp ../desk/ticket .');
    this.start(server, 'exec nginx -c "$WN_NGINX_CONF" -g "daemon off;"');
    await eventually('nginx runs', () => fs.existsSync(this.path(`${server}/pid`)), WAIT_MS);
    const lines = guideCommands(blockWith(guidePage('deploying.md'), 'hooks.arrived'))
      .map(({ line }) => line.replace(/^install .*/, '').replace(/^wn schedule .*/, 'wn sync'))
      .join('\n')
      .replace(/\/usr\/local\/sbin\/(wn-nginx \w+)/g, `${ROOT}/deploy/nginx/$1 site`)
      .replace(' /srv', ' $HOME/srv');
    await this.run(server, server === 'canary' ? lines.replace('=live', '=canary') : lines);
    this.follow(server);
  }

  #ask(server: string): Promise<string> {
    return new Promise((resolve, reject) => {
      get({ socketPath: this.path(`${server}/site.sock`), agent: false }, (response) =>
        resolve(text(response).then((page) => `${String(response.headers['build'])} ${page}`)),
      ).on('error', reject);
    });
  }
}
