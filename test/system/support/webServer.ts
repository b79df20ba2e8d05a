/** A host with Debian's nginx, whose site `wn` delivers. It has a reader, and something that kills `wn`. */
import assert from 'node:assert/strict';
import { spawnSync, type ChildProcess } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Host } from './hosts.js';

const WAIT_MS = 120_000;

export function whyNoNginx(): string | null {
  return fs.existsSync('/usr/sbin/nginx') ? null : 'no nginx here: install nginx';
}

export const isRefused = (version: number): boolean => version % 10 === 4;
export const isTagged = (version: number): boolean => version % 10 !== 7;

/** Each file has the version. Null for a file that this version lacks. */
export function siteFiles(version: number): Record<string, string | null> {
  const mistake = isRefused(version) ? `no_such_directive_${version} on;\n` : '';
  return {
    'conf/a.conf': `map $host $a { default ${version}; }\n`,
    'conf/b.conf': `map $host $b { default ${version}; }\n${mistake}`,
    'conf/server.conf': `server {\n  listen 127.0.0.1:80;\n  access_log off;\n  root /srv/live/html;\n  location = /conf { return 200 "${version} $a $b"; }\n}\n`,
    'html/version': `${version}\n`,
    'html/odd': version % 2 === 1 ? `${version}\n` : null,
  };
}

/** Prints each new answer of nginx, and each new content of the folder behind the link. */
const READER = `
const fs = require('node:fs'), http = require('node:http');
const seen = new Set();
const say = (line) => seen.has(line) || (seen.add(line), console.log(line));
const get = (path) => new Promise((done) => {
  http.get({ host: '127.0.0.1', path, agent: false }, async (response) => {
    const body = (await response.toArray().catch(() => null))?.join('').trim();
    if (body !== undefined) say('http ' + (response.statusCode === 200 ? body : 'failed'));
    done();
  }).on('error', done);
});
(async () => {
  for (;;) {
    const folder = fs.realpathSync('/srv/live');
    const paths = ['conf', 'html'].flatMap((sub) => fs.readdirSync(folder + '/' + sub).map((name) => sub + '/' + name));
    say('files ' + JSON.stringify(paths.map((path) => [path, fs.readFileSync(folder + '/' + path, 'utf8')])));
    await get('/conf');
    await get('/version');
    await new Promise((done) => setTimeout(done, 30));
  }
})();`;

/** The lines that the reader prints for a version. */
function wholeStateOf(version: number): readonly string[] {
  const files = Object.entries(siteFiles(version)).filter(([, text]) => text !== null);
  return [
    `files ${JSON.stringify(files.sort())}`,
    `http ${version} ${version} ${version}`,
    `http ${version}`,
  ];
}

export class WebServer {
  private readonly seen: string[] = [];
  private reader: ChildProcess | null = null;
  private watcher: fs.FSWatcher | null = null;
  private upEnded: Promise<void> | null = null;
  private isStopped = false;
  private kills = 0;

  constructor(
    readonly host: Host,
    private seed: number,
  ) {}

  /** With Debian's own main file. The host has its own folders for all that nginx writes. */
  async startNginx(): Promise<void> {
    const { host } = this;
    for (const path of ['srv', 'usr/local/sbin', 'var/log/nginx', 'var/lib/nginx']) host.own(path);
    const etc = host.own('etc/nginx');
    for (const name of ['conf.d', 'sites-enabled']) fs.mkdirSync(join(etc, name));
    fs.copyFileSync('/etc/nginx/mime.types', join(etc, 'mime.types'));
    const main = fs.readFileSync('/etc/nginx/nginx.conf', 'utf8');
    fs.writeFileSync(join(etc, 'nginx.conf'), main.replace('processes auto', 'processes 1'));
    await host.run('nginx');
  }

  async startReader(): Promise<void> {
    fs.writeFileSync(join(this.host.home, 'reader.cjs'), READER);
    const { child } = await this.host.start('node reader.cjs', /^http /m);
    let rest = '';
    child.stdout!.on('data', (chunk: Buffer) => {
      const lines = (rest + chunk.toString()).split('\n');
      rest = lines.pop()!;
      this.seen.push(...lines);
    });
    this.reader = child;
  }

  /** Starts `wn up` again after each kill, as its service would. */
  keepUp(): void {
    const up = 'cd site && exec wn up --foreground --listen 127.0.0.1:5000';
    this.upEnded = (async () => {
      while (!this.isStopped) await this.host.attempt(up);
    })();
  }

  /**
   * Kills `wn` during about every fourth delivery, but never in two in a row. The moment is random,
   * from the first write into the new folder until after the reload.
   */
  killAtRandom(): void {
    const drafts = new Set<string>();
    let spares = false;
    this.watcher = fs.watch(join(this.host.own('srv'), 'live.states'), (_, name) => {
      if (name?.endsWith('.new') !== true || drafts.has(name)) return;
      drafts.add(name);
      // A run of cron may end before a delayed kill, so the first one comes at once.
      if (this.kills === 0) {
        this.kills = this.killWn();
        spares = this.kills > 0;
        return;
      }
      const kills = !spares && this.random() < 1 / 3;
      spares = kills;
      if (kills)
        setTimeout(() => this.watcher && (this.kills += this.killWn()), this.random() ** 2 * 150);
    });
  }

  /** Returns the number of killed processes. */
  stopKilling(): number {
    this.watcher?.close();
    this.watcher = null;
    return this.kills;
  }

  /** Waits until nginx has loaded this version, and serves its files, also to the reader. */
  async serves(version: number): Promise<void> {
    const expected = `${version} ${version} ${version}${version}\n`;
    const ask = `exec 3<>/dev/tcp/127.0.0.1/80; printf 'GET /conf\\r\\n' >&3; cat <&3; cat /srv/live/html/version`;
    const published = join(this.host.own('srv'), 'live/html/version');
    await this.waitFor(`to serve ${version}`, async () => {
      if (!fs.existsSync(published) || fs.readFileSync(published, 'utf8') !== `${version}\n`)
        return false;
      if (this.reader !== null && !wholeStateOf(version).every((line) => this.seen.includes(line)))
        return false;
      return (await this.host.attempt(ask)).stdout === expected;
    });
  }

  /** Waits until the check has refused this version. */
  refuses(version: number): Promise<void> {
    const log = join(this.host.home, 'site/.wn/hooks/check.log');
    const hasRefused = () => fs.readFileSync(log, 'utf8').includes(`no_such_directive_${version}"`);
    return this.waitFor(`to refuse ${version}`, () => Promise.resolve(hasRefused()));
  }

  assertOnlyWholeStates(): void {
    const { name } = this.host;
    assert.equal(
      this.reader?.exitCode,
      null,
      `the reader on ${name} failed: ${this.seen.slice(-20).join('\n')}`,
    );
    assert.ok(this.seen.length >= 5, `the reader on ${name} saw only: ${this.seen.join('\n')}`);
    for (const line of this.seen) {
      const version = Number(/\d+/.exec(line)?.[0]);
      assert.ok(
        wholeStateOf(version).includes(line),
        `a reader on ${name} saw a mixed state: ${line}`,
      );
      assert.ok(isTagged(version) && !isRefused(version), `a reader on ${name} saw ${version}`);
    }
  }

  /** Ends cron, its jobs and `wn up`. */
  async stop(): Promise<void> {
    this.stopKilling();
    this.isStopped = true;
    // A job that cron has just started isn't `wn` yet.
    while (this.processes(/\bcron\0-f|schedule[ \0]run/i).filter(kill).length > 0) await sleep(50);
    let hasEnded = this.upEnded === null;
    void this.upEnded?.then(() => (hasEnded = true));
    while (this.killWn() > 0 || !hasEnded) await sleep(50);
  }

  private killWn(): number {
    return this.processes(/^[^\0]*node\0[^\0]*\/wn(\.js)?\0/).filter(kill).length;
  }

  /** Only processes in this host's network, all of which the test has started. */
  private processes(command: RegExp): number[] {
    const { stdout } = spawnSync('ip', ['netns', 'pids', this.host.node.name], {
      encoding: 'utf8',
    });
    return (stdout.match(/\d+/g) ?? []).map(Number).filter((pid) => {
      try {
        return command.test(fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8'));
      } catch {
        return false;
      }
    });
  }

  /** A wait ends quietly once it is cancelled, because another server was faster. */
  private async waitFor(what: string, isDone: () => Promise<boolean>): Promise<void> {
    const { signal } = this.waits;
    for (let waitedMs = 0; !signal.aborted && !(await isDone()); waitedMs += 50) {
      if (waitedMs > WAIT_MS) {
        const { stdout, stderr } = await this.host.attempt('wn -C site status');
        assert.fail(`waited for ${this.host.name} ${what}\n${stdout}${stderr}`);
      }
      await sleep(50);
    }
  }

  private waits = new AbortController();

  cancelWaits(): void {
    this.waits.abort();
    this.waits = new AbortController();
  }

  private random(): number {
    this.seed = (Math.imul(this.seed, 1_664_525) + 1_013_904_223) >>> 0;
    return this.seed / 2 ** 32;
  }
}

function kill(pid: number): boolean {
  try {
    return process.kill(pid, 'SIGKILL');
  } catch {
    return false;
  }
}
