/**
 * An earlier release and today's program share a workspace. They take turns with a claim, write with
 * tokens and strongly, and sync through anchors of either program and through a storage. After each
 * step, both must show the same files.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess, eventually } from '../../../support/anchor.js';
import { Device, discard, scratch } from '../../../support/device.js';
import { runRunnersAtOnce } from '../runners.js';
import type { BuiltRelease } from './promises.js';

type Program = 'old' | 'new';

/** The seed chooses one. Without anchors, the founder decides, and the others reach its folder. */
export const SETUPS: readonly {
  readonly founder: Program;
  readonly anchors: readonly Program[];
}[] = [
  { founder: 'new', anchors: ['old'] },
  { founder: 'old', anchors: ['new'] },
  { founder: 'new', anchors: ['old', 'new', 'old'] },
  { founder: 'old', anchors: [] },
];

const TASK = 'tasks/1.md';
const SCHEMA = `types:
  task:
    match: tasks/*.md
    fields:
      turns: {type: counter}
      labels: {type: set}
`;

export async function shareWithRelease(seed: number, release: BuiltRelease): Promise<void> {
  await share(SETUPS[seed % SETUPS.length]!, release);
  await runRunnersAtOnce(seed, 15, release.launcher);
}

async function share(setup: (typeof SETUPS)[number], { launcher }: BuiltRelease): Promise<void> {
  const launchers = { old: launcher, new: [] };
  const top = scratch();
  const anchors: AnchorProcess[] = [];
  try {
    const desk = new Device(join(top, 'desk'), 'desk').startedBy(launchers[setup.founder]);
    desk.write('wn.yaml', SCHEMA);
    desk.write(TASK, '---\nstatus: todo\nturns: 0\nlabels: []\n---\nFix it.\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit', '-m', 'import']);
    for (const [at, program] of setup.anchors.entries()) {
      const root = join(top, `anchor-${at}`);
      const anchor = await AnchorProcess.start(root, { launcher: launchers[program] });
      anchors.push(anchor);
      await desk.json(['anchors', 'add', anchor.address, '--timeout', '30s']);
    }
    const agent = async (program: Program): Promise<Device> => {
      const device = desk.in(join(top, program)).startedBy(launchers[program]);
      const cloner = desk.startedBy(launchers[program]);
      await cloner.json(['clone', '.', device.root, '--as', program, '--act', 'write,strong']);
      return device;
    };
    const [old, fresh] = [await agent('old'), await agent('new')];
    await takeTurns(old, fresh);
    await writeStrongly(old, fresh);
    await arriveLate(old, fresh);
    await syncThroughStorage(old, fresh, join(top, 'storage'));
  } finally {
    for (const anchor of anchors) await anchor.stop('SIGKILL');
    discard(top);
  }
}

async function takeTurns(old: Device, fresh: Device): Promise<void> {
  const turns = [old, fresh, old, fresh];
  for (const [turn, device] of turns.entries()) {
    await device.json(['sync']);
    const token = await claim(device);
    await device.json(['set', TASK, `status=turn${turn}`, 'turns++', `labels+=l${turn}`, ...token]);
    append(device, `Turn ${turn}.`);
    await device.json(['commit', '-m', `turn ${turn}`, ...token]);
    await device.json(['release', TASK]);
    await syncAndCompare(device, device === old ? fresh : old);
  }
  assert.equal(
    read(old),
    '---\nstatus: turn3\nturns: 4\nlabels: [l0, l1, l2, l3]\n---\nFix it.\nTurn 0.\nTurn 1.\nTurn 2.\nTurn 3.\n',
  );
  for (const device of [old, fresh]) assert.deepEqual(await conflictKinds(device), []);
}

async function writeStrongly(old: Device, fresh: Device): Promise<void> {
  await fresh.json(['set', TASK, 'build=1', '--strong']);
  await syncAndCompare(fresh, old);
  await old.json(['set', TASK, 'build=2', '--strong', '--expect', `${TASK}#build=1`]);
  await syncAndCompare(old, fresh);
  assert.match(read(fresh), /^build: 2$/m);
}

/** An old program that lists no late work still folds it and its undoing like the new one. */
async function arriveLate(old: Device, fresh: Device): Promise<void> {
  await claim(fresh, '3s');
  append(fresh, 'Too late.');
  await fresh.json(['commit', '-m', 'late']);
  await eventually('the lease ends', async () => (await old.run(['claim', TASK])).status === 0);
  await old.json(['release', TASK]);
  await syncAndCompare(fresh, old);
  assert.match(read(old), /Too late/);
  assert.deepEqual([await conflictKinds(old), await conflictKinds(fresh)], [['late'], ['late']]);
  await fresh.json(['conflicts', TASK, '--resolve', 'theirs']);
  await syncAndCompare(fresh, old);
  assert.doesNotMatch(read(old), /Too late/);
}

async function syncThroughStorage(old: Device, fresh: Device, folder: string): Promise<void> {
  for (const device of [old, fresh]) await device.json(['remote', 'add', 'box', `file:${folder}`]);
  await claim(fresh);
  for (const [from, to] of [[fresh, old] as const, [old, fresh] as const]) {
    append(from, `Through the storage, from the ${from === old ? 'old' : 'new'} program.`);
    await from.json(['commit', '-m', 'stored']);
    await syncAndCompare(from, to, ['box']);
  }
}

async function syncAndCompare(a: Device, b: Device, remotes: readonly string[] = []) {
  for (const device of [a, b, a]) await device.json(['sync', ...remotes]);
  assert.equal(read(a), read(b));
  const viewOf = async (device: Device) =>
    (await device.json(['fsck', '--full'])).result?.['viewHash'];
  assert.equal(await viewOf(a), await viewOf(b));
}

/** Returns the flag with the token. */
async function claim(device: Device, lease = '10m'): Promise<readonly string[]> {
  const { result } = await device.json(['claim', TASK, '--for', lease]);
  return ['--token', String(result?.['token'])];
}

async function conflictKinds(device: Device): Promise<readonly string[]> {
  const { result } = await device.json(['conflicts']);
  return (result?.['items'] as { readonly kind: string }[]).map(({ kind }) => kind);
}

function read(device: Device): string {
  return readFileSync(join(device.root, TASK), 'utf8');
}

function append(device: Device, line: string): void {
  device.write(TASK, `${read(device)}${line}\n`);
}
