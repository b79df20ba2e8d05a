/** `npm run bench:runners` measures the CI recipe of docs/guide/ci.md, early and after many builds. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess } from '../test/support/anchor.js';
import { Device } from '../test/support/device.js';
import { gitServer } from '../test/support/gitserver.js';
import { addBuilds, COUNTERS, DEPLOY } from './earlierBuilds.js';
import { row, type Row } from './measure.js';
import { measureSection } from './results.js';

const [EARLY, LATE] = [10, Number(process.env['BUILDS'] ?? 3_000)];
const INVITE = ['invite', '--act', 'write,strong'];

/** Starts a server in `folder`, and lets it decide. Returns the function that stops it. */
type Host = (folder: string, desk: Device) => Promise<() => Promise<unknown>>;

const onGitHost: Host = async (folder, desk) => {
  const server = await gitServer(folder);
  await desk.json(['remote', 'add', 'origin', server.create('state.git')]);
  await desk.json(['sync']);
  await desk.json(['anchors', 'add', 'origin']);
  return () => server.close();
};

const onAnchor: Host = async (folder, desk) => {
  const anchor = await AnchorProcess.start(folder);
  await desk.json(['anchors', 'add', anchor.address]);
  return () => anchor.stop('SIGTERM');
};

async function measureBuild(top: string, host: Host, number: number) {
  const at = (name: string): string => join(top, `${number}`, name);
  const env = { HOME: top, PATH: process.env['PATH'] ?? '' };
  const desk = new Device(at('desk'), 'desk').with(env);
  mkdirSync(desk.root, { recursive: true });
  await desk.json(['init', '--no-recovery-key']);
  await desk.json([...INVITE, '--via', desk.root, '--out', at('earlier')]);
  await addBuilds(desk, at('earlier'), number - 1);
  const stop = await host(at('server'), desk);
  try {
    await desk.json([...INVITE, '--out', at('ticket')]);
    await desk.json(['sync']);
    const timed = ['/usr/bin/time', '-a', '-o', at('times'), '-f', '%U %S %M'];
    const runner = new Device(at('state'), 'ci').with(env).startedBy(timed);
    await runner.in(top).json(['join', at('ticket'), runner.root, '--as', 'ci']);
    await runner.json(['set', COUNTERS, 'build++', '--strong']);
    await runner.json(['claim', DEPLOY, '--for', '2m', '--wait', '10m', '--', 'true']);
    runner.write(`builds/${number}.txt`, 'a commit id\n');
    await runner.json(['sync', '-m', `build ${number}`]);
  } finally {
    await stop();
  }
  const lines = readFileSync(at('times'), 'utf8').trim().split('\n');
  const times = lines.map((line) => line.split(' ').map(Number));
  return {
    cpu: times.reduce((sum, [user, system]) => sum + user! + system!, 0),
    memory: Math.max(...times.map(([, , kib]) => kib!)) / 1024,
    stored: parseInt(execFileSync('du', ['-sb', at('server')], { encoding: 'utf8' })) / 2 ** 20,
  };
}

async function compare(folder: string, name: string, host: Host): Promise<Row[]> {
  const early = await measureBuild(folder, host, EARLY);
  const late = await measureBuild(folder, host, LATE);
  const rowOf = (what: keyof typeof early, title: string, unit: string): Row =>
    row(
      `${name}: ${title}`,
      `build ${LATE}: ${late[what].toFixed(1)} ${unit}`,
      `build ${EARLY}: ${early[what].toFixed(1)} ${unit}`,
      late[what] / early[what],
    );
  return [
    rowOf('cpu', 'CPU time', 's'),
    rowOf('memory', 'peak memory', 'MiB'),
    rowOf('stored', 'stored there', 'MiB'),
  ];
}

await measureSection(
  'bench:runners',
  'One run of the four commands of the [CI recipe](../guide/ci.md), on loopback. The earlier builds were made in process, and uploaded at once. The owner has just synced, so the late runner begins at a current [starting point](../design/starting-points.md).',
  {
    git: (folder) => compare(folder, 'a Git host', onGitHost),
    anchor: (folder) => compare(folder, 'an anchor', onAnchor),
  },
);
