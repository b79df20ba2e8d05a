/** Types the commands of `docs/guide/anchors.md` on seven hosts, with real sshd and cron. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { discard, scratch } from '../support/device.js';
import { ROOT } from '../support/program.js';
import { skip } from '../support/skip.js';
import { createHosts, whyNoHosts, type Host } from './support/hosts.js';
import { Network } from './support/namespaces.js';

const PAGE = fs.readFileSync(join(ROOT, 'docs/guide/anchors.md'), 'utf8');
const [SET_UP = '', REPLACE = ''] = PAGE.split('## Replace an anchor');
const ANCHORS = ['a1', 'a2', 'a3'];
const CRON_WAIT_MS = 120_000;

function commandsIn(text: string): { host: string; line: string }[] {
  return [...text.matchAll(/^(\w+)\$ +(.*)$/gm)].map(([, host = '', line = '']) => ({
    host,
    line,
  }));
}

/** A person at the hosts' terminals, who copies the keys that anchors print. */
class Operator {
  private readonly lastCd = new Map<string, string>();
  /** The anchors that were started on each host, newest first. */
  private readonly anchors = new Map<string, { child: ChildProcess; match: string }[]>();

  constructor(private readonly hosts: ReadonlyMap<string, Host>) {}

  async follow(text: string): Promise<void> {
    for (const { host, line } of commandsIn(text)) if (host !== 'ci') await this.type(host, line);
  }

  async killAndWipe(name: string): Promise<void> {
    const { child } = this.anchors.get(name)![0]!;
    child.kill('SIGKILL');
    await once(child, 'exit');
    fs.rmSync(join(this.hosts.get(name)!.home, 'anchor'), { recursive: true });
  }

  private async type(name: string, line: string): Promise<void> {
    const host = this.hosts.get(name)!;
    if (line.startsWith('cd ')) this.lastCd.set(name, line);
    else if (line.endsWith('&')) {
      const started = await host.start(line.slice(0, -1), /(?<=listening: wn:\/\/)\w+(?=@)/);
      this.anchors.set(name, [started, ...(this.anchors.get(name) ?? [])]);
    } else {
      const withKey = line.replace(
        /(OLD-)?KEY(?=@(\w+))/,
        (_, old, at) => this.anchors.get(at)![old ? 1 : 0]!.match,
      );
      await host.run(`${this.lastCd.get(name) ?? 'cd'}; ${withKey}`);
    }
  }
}

describe('the guide to SSH, anchors, cron and CI', function () {
  this.timeout(900_000);
  let top: string;
  let network: Network;
  let hosts: ReadonlyMap<string, Host>;
  const fileAt = (host: string, path: string): string => join(hosts.get(host)!.home, path);

  before(function () {
    const why = whyNoHosts();
    if (why !== null) skip(this, why);
    [top, network] = [scratch(), new Network()];
    hosts = createHosts(network, top, ['desk', 'lap', 'server', 'ci', ...ANCHORS]);
  });

  after(() => {
    network?.close();
    if (top) discard(top);
  });

  /** Each job has a new home, and the ticket from before any anchor was replaced. */
  async function runJob(): Promise<{ build: number; folder: string }> {
    const HOME = fs.mkdtempSync(fileAt('ci', 'job-'));
    const WN_TICKET = fs.readFileSync(fileAt('desk', 'ci.ticket'), 'utf8');
    const lines = commandsIn(SET_UP).flatMap(({ host, line }) => (host === 'ci' ? [line] : []));
    const script = [...lines, 'echo "$BUILD"'].join('\n');
    const output = await hosts.get('ci')!.run(script, { HOME, WN_TICKET, CI: 'true' });
    return { build: Number(output.trim().split('\n').at(-1)), folder: join(HOME, 'state') };
  }

  async function untilCronHasSynced(files: readonly string[]): Promise<void> {
    const missing = (): string[] =>
      ['desk', 'lap', 'server']
        .flatMap((host) => files.map((file) => fileAt(host, `notes/${file}`)))
        .filter((path) => !fs.existsSync(path));
    const endMs = Date.now() + CRON_WAIT_MS;
    while (missing().length > 0 && Date.now() < endMs) await sleep(250);
    assert.deepEqual(missing(), []);
  }

  it('loses no commit and draws no number twice while each anchor is replaced', async () => {
    assert.doesNotMatch(PAGE, /\$ +wn remote/);
    fs.cpSync(join(ROOT, 'docs'), fileAt('desk', 'notes'), { recursive: true });
    await hosts.get('server')!.startSshd();
    const operator = new Operator(hosts);
    await operator.follow(SET_UP);
    for (const device of ['desk', 'lap']) hosts.get(device)!.startCron();

    const jobs = [await runJob()];
    const notes = ['todo.md'];
    const allFiles = (): string[] => [...notes, ...jobs.map(({ build }) => `build-${build}.txt`)];
    for (const anchor of ANCHORS) {
      await operator.killAndWipe(anchor);
      for (const device of ['desk', 'lap']) {
        notes.push(`${device}-without-${anchor}.md`);
        fs.writeFileSync(fileAt(device, `notes/${notes.at(-1)}`), `${anchor} is away.\n`);
      }
      jobs.push(...(await Promise.all([runJob(), runJob()])));
      await untilCronHasSynced(allFiles());
      const [job] = await Promise.all([
        runJob(),
        operator.follow(REPLACE.replaceAll('a1', anchor)),
      ]);
      jobs.push(job);
    }
    // This runner knows only the anchors, and none of the first three is left.
    jobs.push(await runJob());
    await untilCronHasSynced(allFiles());

    const builds = jobs.map(({ build }) => build).sort((a, b) => a - b);
    assert.deepEqual(builds, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
    const copies = [fileAt('lap', 'notes'), fileAt('server', 'notes'), jobs.at(-1)!.folder];
    for (const copy of copies) await hosts.get('desk')!.run(`diff -r -x .wn notes '${copy}'`);
  });
});
