/**
 * `npm run bench:far` measures commands with a delay between all parties, beside `git push` by SSH,
 * `etcdctl` with TLS, and `cat` by SSH. Needs Git, sshd, `etcd` and `etcdctl`.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { AnchorProcess, eventually } from '../test/support/anchor.js';
import { Authority } from '../test/support/authority.js';
import { Device } from '../test/support/device.js';
import { environment } from '../test/support/program.js';
import { freePort } from '../test/system/support/freePort.js';
import { startServer } from '../test/system/support/privateDht.js';
import { Sshd, whyNoSshd } from '../test/system/support/sshd.js';
import { DelayProxy } from './delayProxy.js';
import { COLD, median, row, type Row } from './measure.js';
import { ETCD_PROGRAMS } from './needs.js';
import { measureSection, needing } from './results.js';

const ROUNDS = 5;
const ROUND_TRIPS_MS = [50, 150];
const LARGE = { megabytes: 200, roundTripMs: 100 };
/** `wn up` makes its links within this time. */
const CONNECT_MS = 3_000;

/** Servers in one folder, each behind the proxy. */
class Site {
  readonly proxy = new DelayProxy();
  private readonly stops: (() => Promise<unknown>)[] = [];
  private readonly env: NodeJS.ProcessEnv;

  constructor(readonly folder: string) {
    this.env = environment({ HOME: folder, ETCDCTL_API: '3' });
  }

  shell(script: string): Promise<unknown> {
    return promisify(execFile)('sh', ['-ec', script], { cwd: this.folder, env: this.env });
  }

  /** Afterwards, Git and `eval $GIT_SSH_COMMAND` reach 127.0.0.1 through the proxy. */
  async startSshd(): Promise<void> {
    const sshd = await Sshd.start(join(this.folder, 'sshd'));
    this.stops.push(() => sshd.stop());
    const [port, known] = [await this.proxy.forward(sshd.port), join(this.folder, 'known_hosts')];
    writeFileSync(known, `[127.0.0.1]:${port} ${sshd.hostKey}\n`);
    this.env['GIT_SSH_COMMAND'] = `${sshd.command(known)} -p ${port}`;
  }

  async workspace(name: string, anchors: number): Promise<Device> {
    // Otherwise `wn up` would answer `status`, whose time stands for the program's start.
    const env = { HOME: this.folder, ...COLD };
    const device = new Device(join(this.folder, name), name, this.folder, env);
    device.write('a.md', '# A\n');
    await device.json(['init', '--no-recovery-key']);
    await device.json(['commit']);
    for (let n = 0; n < anchors; n++) {
      const [root, port] = [join(this.folder, `${name}-anchor-${n}`), await freePort()];
      const address = `127.0.0.1:${await this.proxy.forward(port)}`;
      mkdirSync(root);
      writeFileSync(join(root, 'anchor.json'), JSON.stringify({ address }));
      const anchor = await AnchorProcess.start(root, { listen: `127.0.0.1:${port}` });
      this.stops.push(() => anchor.stop('SIGKILL'));
      const url = anchor.address.replace(/@.*/, `@${address}`);
      await device.json(['anchors', 'add', url, '--timeout', '60s']);
    }
    await device.json(['sync']);
    return device;
  }

  async startUp(device: Device): Promise<void> {
    this.own((await startServer(device, ['up', '--foreground', '--listen', '127.0.0.1:0'])).child);
    await sleep(CONNECT_MS);
  }

  /** Starts three members. Returns the command for one write. */
  async startEtcd(): Promise<string> {
    const authority = new Authority();
    const files = { ca: authority.cert, ...authority.issue({ names: ['127.0.0.1'] }) };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text);
    const urls = async () => {
      const port = await freePort();
      const far = `https://127.0.0.1:${await this.proxy.forward(port)}`;
      return { own: `https://127.0.0.1:${port}`, far };
    };
    const members = [];
    for (const name of ['m0', 'm1', 'm2'])
      members.push({ name, peer: await urls(), client: await urls() });
    const cluster = members.map(({ name, peer }) => `${name}=${peer.far}`).join();
    for (const { name, peer, client } of members) {
      const args = [
        ...['--name', name, '--initial-cluster', cluster],
        ...['--peer-cert-file', 'cert', '--peer-key-file', 'key', '--peer-trusted-ca-file', 'ca'],
        ...['--listen-peer-urls', peer.own, '--initial-advertise-peer-urls', peer.far],
        ...['--listen-client-urls', client.own, '--advertise-client-urls', client.far],
        ...['--cert-file', 'cert', '--key-file', 'key'],
      ];
      this.own(spawn('etcd', args, { cwd: this.folder, env: this.env, stdio: 'ignore' }));
    }
    const put = `etcdctl --cacert ca --endpoints ${members.map(({ client }) => client.far).join()} put a 1`;
    await eventually('etcd has a leader', () => this.shell(put).catch(() => null), 30_000);
    return put;
  }

  async close(): Promise<void> {
    await Promise.all(this.stops.map((stop) => stop()));
    this.proxy.close();
  }

  private own(child: ChildProcess): void {
    const exited = once(child, 'exit');
    this.stops.push(() => (child.kill('SIGKILL'), exited));
  }
}

async function timeMs(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}

/** One row for each delay. Both functions return milliseconds. */
async function compare(
  { proxy }: Site,
  [what, ours]: readonly [string, () => Promise<number>],
  [peer, theirs]: readonly [string, () => Promise<number>],
): Promise<Row[]> {
  const rows: Row[] = [];
  for (const ms of ROUND_TRIPS_MS) {
    proxy.roundTripMs = ms;
    const pairs = [];
    for (let n = 0; n < ROUNDS; n++) pairs.push({ a: await ours(), b: await theirs() });
    const [a, b] = [median(pairs.map(({ a }) => a)), median(pairs.map(({ b }) => b))];
    rows.push(row(`${ms} ms: ${what}`, `${a.toFixed(0)} ms`, `${peer} ${b.toFixed(0)} ms`, a / b));
  }
  proxy.roundTripMs = 0;
  return rows;
}

async function syncRows(site: Site): Promise<Row[]> {
  await site.startSshd();
  const desk = await site.workspace('desk', 1);
  await site.shell('git init -q --bare there; git init -q here');
  let edits = 0;
  const sync = async (): Promise<number> => {
    await desk.json(['set', 'a.md', `edits=${++edits}`]);
    return timeMs(() => desk.json(['sync']));
  };
  const push = async (): Promise<number> => {
    const commit = 'git -c user.name=bench -c user.email=bench@localhost commit -qm edit';
    await site.shell(`cd here; echo ${edits} >a.md; git add a.md; ${commit}`);
    return timeMs(() => site.shell('git -C here push -q "127.0.0.1:$HOME/there" HEAD'));
  };
  return compare(site, ['`wn sync` of one commit, one anchor', sync], ['git push', push]);
}

async function strongRows(site: Site): Promise<Row[]> {
  const desk = await site.workspace('desk', 3);
  const command = await site.startEtcd();
  let edits = 0;
  const commit = async (): Promise<number> =>
    (await timeMs(() =>
      desk.json(['set', 'a.md', `edits=${++edits}`, '--strong', '--timeout', '60s']),
    )) - (await timeMs(() => desk.json(['status'])));
  const put = async (): Promise<number> =>
    (await timeMs(() => site.shell(command))) - (await timeMs(() => site.shell('etcdctl version')));
  const what = 'strong commit, three anchors, less the start';
  const cold = await compare(site, [what, commit], ['etcdctl put', put]);
  await site.startUp(desk);
  const up = await compare(site, [`${what}, while \`wn up\` runs`, commit], ['etcdctl put', put]);
  return [...cold, ...up];
}

async function largeRows(site: Site): Promise<Row[]> {
  const { megabytes, roundTripMs } = LARGE;
  await site.startSshd();
  const desk = await site.workspace('desk', 1);
  const lap = new Device(site.folder, 'lap', site.folder, desk.env);
  await desk.json(['invite', '--act', 'read', '--out', '../ticket']);
  await lap.json(['join', 'ticket', 'lap']);
  desk.write('film', randomBytes(megabytes * 1e6));
  await desk.json(['commit', '--force']);
  site.proxy.roundTripMs = roundTripMs;
  const rate = async (work: () => Promise<unknown>) => (megabytes * 1e3) / (await timeMs(work));
  const up = await rate(() => desk.json(['push']));
  const cat = await rate(() =>
    site.shell('eval "$GIT_SSH_COMMAND" 127.0.0.1 cat "$HOME/desk/film" >copy; sync copy'),
  );
  const down = await rate(() => lap.in(join(site.folder, 'lap')).json(['pull']));
  return Object.entries({ '`wn push` to': up, '`wn pull` from': down }).map(([what, ours]) =>
    row(
      `${roundTripMs} ms: ${what} an anchor, ${megabytes} MB`,
      `${ours.toFixed(1)} MB/s`,
      `\`cat\` by SSH ${cat.toFixed(1)} MB/s`,
      ours / cat,
    ),
  );
}

function atSite(measure: (site: Site) => Promise<Row[]>): (folder: string) => Promise<Row[]> {
  return (folder) => {
    const site = new Site(folder);
    return measure(site).finally(() => site.close());
  };
}

await measureSection(
  'bench:far',
  `A proxy on loopback adds the round trip between all parties, without loss or TCP's slow start. Times are medians of ${ROUNDS}, alternating with the peer; rates are single runs. Without \`wn up\`, each command logs in. etcd has three members and TLS. The strong commit is \`wn set --strong\`, and the start is the time of \`wn status\` or \`etcdctl version\`.`,
  {
    sync: needing([whyNoSshd], atSite(syncRows)),
    strong: needing(ETCD_PROGRAMS, atSite(strongRows)),
    large: needing([whyNoSshd], atSite(largeRows)),
  },
);
