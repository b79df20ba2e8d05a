/**
 * `npm run bench:runners` measures the CI recipe of docs/guide/ci.md beside the same steps with
 * `wn join`, as a workspace grows. Arguments choose rows, such as `anchor-10 anchor-10000 git-1000`.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess } from '../test/support/anchor.js';
import { Device } from '../test/support/device.js';
import { gitServer, whyNoGitServer } from '../test/support/gitserver.js';
import { cpuMsOf } from '../test/support/usage.js';
import { DelayProxy } from './delayProxy.js';
import { addBuilds, COUNTERS, DEPLOY } from './earlierBuilds.js';
import { median, row, type Row } from './measure.js';
import { measureSection, needing } from './results.js';

const INVITE = ['invite', '--act', 'write,strong'];
const LOCK = ['claim', DEPLOY, '--for', '2m', '--wait', '10m'];
const BUILDS_MEASURED = 9;

/** Starts a server in `folder`. */
type Host = (folder: string) => Promise<Server>;

interface Server {
  readonly address: string;
  /** Lets the server decide, at an address that leads to it. */
  add(desk: Device, address: string): Promise<unknown>;
  stop(): Promise<unknown>;
  /** The CPU time that it has used, in seconds. */
  cpu?(): number;
}

const behind = async (proxy: DelayProxy, url: string): Promise<string> => {
  const [, port = ''] = /127\.0\.0\.1:(\d+)/.exec(url) ?? [];
  return url.replace(`:${port}`, `:${await proxy.forward(Number(port))}`);
};

const onGitHost: Host = async (folder) => {
  const server = await gitServer(folder);
  const add: Server['add'] = async (desk, address) => {
    await desk.json(['remote', 'add', 'origin', address]);
    await desk.json(['sync']);
    await desk.json(['anchors', 'add', 'origin']);
  };
  return { address: server.create('state.git'), add, stop: () => server.close() };
};

const onAnchor: Host = async (folder) => {
  const anchor = await AnchorProcess.start(folder);
  return {
    address: anchor.address,
    add: (desk, address) => desk.json(['anchors', 'add', address, '--timeout', '60s']),
    stop: () => anchor.stop('SIGTERM'),
    cpu: () => cpuMsOf(anchor.pid) / 1_000,
  };
};

interface Workspace {
  readonly title: string;
  readonly builds: number;
  readonly fill?: (desk: Device) => void;
}

const WORKSPACES: Readonly<Record<string, Workspace>> = {
  10: { title: 'build 10', builds: 10 },
  1000: { title: 'build 1,000', builds: 1_000 },
  10000: { title: 'build 10,000', builds: 10_000 },
  files: {
    title: '20,000 files',
    builds: 10,
    fill(desk) {
      for (let at = 0; at < 20_000; at++) desk.write(`notes/${at % 100}/${at}.md`, `Note ${at}.\n`);
    },
  },
  photos: {
    title: '500 MB',
    builds: 10,
    fill(desk) {
      for (let at = 0; at < 100; at++) desk.write(`photos/${at}.jpg`, randomBytes(5_000_000));
    },
  },
};

async function buildWithTicket(job: Device, ticket: string): Promise<void> {
  const flags = ['--ticket', ticket];
  const draw = ['set', COUNTERS, 'build++', '--strong', '--get', 'values.build'];
  const { status, stdout, stderr } = await job.run([...draw, ...flags]);
  if (status !== 0) throw new Error(stderr);
  await job.json([...LOCK, ...flags, '--', 'true']);
  await job.json(['new', `builds/${stdout.trim()}.txt`, '--body', 'a commit id', ...flags]);
}

async function buildWithCopy(job: Device, ticket: string): Promise<void> {
  const copy = job.in(join(job.root, 'state'));
  await job.json(['join', ticket, copy.root, '--as', 'ci']);
  await copy.json(['set', COUNTERS, 'build++', '--strong']);
  await copy.json([...LOCK, '--', 'true']);
  copy.write('builds/joined.txt', 'a commit id\n');
  await copy.json(['sync', '-m', 'build']);
}

interface Cost {
  readonly cpu: number;
  readonly traffic: number;
  readonly server: number;
}

type CostOf = (build: typeof buildWithCopy) => Promise<Cost>;

/** Fills a workspace in `top`, lets a server decide for it, and stops that server after `use`. */
async function withWorkspace<T>(
  top: string,
  host: Host,
  workspace: Workspace,
  use: (costOf: CostOf) => Promise<T>,
): Promise<T> {
  const at = (path: string): string => join(top, path);
  const env = { HOME: top, PATH: process.env['PATH'] ?? '' };
  const desk = new Device(at('desk'), 'desk').with(env);
  for (const folder of ['desk', 'job']) mkdirSync(at(folder), { recursive: true });
  await desk.json(['init', '--no-recovery-key']);
  await desk.json([...INVITE, '--via', desk.root, '--out', at('earlier')]);
  await addBuilds(desk, at('earlier'), workspace.builds - 1, '--ticket');
  if (workspace.fill !== undefined) {
    workspace.fill(desk);
    await desk.json(['commit', '.', '--force', '-m', 'files']);
  }
  const proxy = new DelayProxy();
  const server = await host(at('server'));
  const timed = ['/usr/bin/time', '-a', '-o', at('times'), '-f', '%U %S'];
  const job = new Device(at('job'), 'ci').with(env).startedBy(timed);
  const costOf: CostOf = async (build) => {
    rmSync(at('times'), { force: true });
    const [bytes, serverCpu] = [proxy.bytes, server.cpu?.() ?? 0];
    await build(job, at('ticket'));
    const times = readFileSync(at('times'), 'utf8').trim().split(/\s/);
    return {
      cpu: times.reduce((sum, time) => sum + Number(time), 0),
      traffic: (proxy.bytes - bytes) / 1_000,
      server: (server.cpu?.() ?? 0) - serverCpu,
    };
  };
  try {
    await server.add(desk, await behind(proxy, server.address));
    await desk.json([...INVITE, '--out', at('ticket')]);
    await desk.json(['sync']);
    return await use(costOf);
  } finally {
    await server.stop();
    proxy.close();
  }
}

/** Takes turns with a new workspace, because a machine's speed drifts by more than the difference. */
async function measure(
  title: string,
  host: Host,
  costOf: CostOf,
  costOfNew: CostOf,
): Promise<Row[]> {
  const first = await costOf(buildWithTicket);
  await costOfNew(buildWithTicket);
  const [later, early]: [Cost[], Cost[]] = [[], []];
  while (later.length < BUILDS_MEASURED) {
    early.push(await costOfNew(buildWithTicket));
    later.push(await costOf(buildWithTicket));
  }
  const joined = await costOf(buildWithCopy);
  const rowOf = (
    what: keyof Cost,
    label: string,
    costs: Cost[],
    peer: string,
    peers: Cost[],
  ): Row => {
    const [ours, theirs] = [costs, peers].map((all) => median(all.map((cost) => cost[what])));
    const shown = (value = 0): string =>
      what === 'traffic' ? `${Math.round(value).toLocaleString('en')} kB` : `${value.toFixed(2)} s`;
    return row(`${title}: ${label}`, shown(ours), `${peer}: ${shown(theirs)}`, ours! / theirs!);
  };
  return [
    rowOf('cpu', 'CPU time', later, 'build 10', early),
    rowOf('cpu', 'CPU time', later, 'with wn join', [joined]),
    rowOf('traffic', 'traffic', later, 'with wn join', [joined]),
    host === onAnchor
      ? rowOf('server', 'CPU time of the anchor', later, 'build 10', early)
      : rowOf('cpu', 'CPU time of a ticket’s first job', [first], 'with wn join', [joined]),
  ];
}

const rowsAt = (key: string, name: string, host: Host, sizes: readonly string[]) =>
  sizes.map((size) => {
    const workspace = WORKSPACES[size]!;
    const rows = (top: string): Promise<Row[]> =>
      withWorkspace(join(top, 'grown'), host, workspace, (costOf) =>
        withWorkspace(join(top, 'new'), host, WORKSPACES['10']!, (costOfNew) =>
          measure(`${name}, ${workspace.title}`, host, costOf, costOfNew),
        ),
      );
    return [`${key}-${size}`, needing(host === onGitHost ? [whyNoGitServer] : [], rows)] as const;
  });

await measureSection(
  'bench:runners',
  `The three commands of the [CI recipe](../guide/ci.md), on loopback: the median of ${BUILDS_MEASURED} builds after a first one. They take turns with the builds of a second workspace that begins at build 10. The other peer is one build that joins, draws, locks and syncs. The earlier builds were made in process, as one device, and uploaded at once. That join is the first with its ticket, so the owner has left no [starting point](../design/runners.md#starting-points) yet.`,
  Object.fromEntries([
    ...rowsAt('anchor', 'an anchor', onAnchor, Object.keys(WORKSPACES)),
    ...rowsAt('git', 'a Git host', onGitHost, ['10', '1000', '10000']),
  ]),
);
