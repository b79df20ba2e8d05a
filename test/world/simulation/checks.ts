/** What must hold during and after a simulated run. */
import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join, sep } from 'node:path';
import type { Json } from '../../commands/machine.js';
import type { SimMachine, SimWorld } from '../world.js';
import { FIELDS } from './cluster.js';
import { fieldOf, type Promises } from './workload.js';

/** The errors that partitions, crashes and wrong clocks may cause. */
const EXPECTED_ERRORS = new Set(
  'busy clock conflict fenced no_quorum partly unknown_outcome unreachable'.split(' '),
);

export function checkNoUnexpectedError(world: SimWorld): void {
  for (const { machine, argv, answer } of world.commands) {
    const failure = answer?.failure;
    if (failure === undefined || EXPECTED_ERRORS.has(failure.code)) continue;
    const cause = failure.cause instanceof Error ? `\n${failure.cause.stack}` : '';
    assert.fail(
      `${machine.name}$ wn ${argv.join(' ')}: ${failure.code}: ${failure.message}${cause}`,
    );
  }
}

/** The commands under one claim, and the attempts of one job, never run at the same time. */
export function checkOneOwner({ kernel }: SimWorld): void {
  const previous = new Map<string | undefined, (typeof kernel.children)[number]>();
  for (const run of kernel.children) {
    const label = run.argv.at(-1);
    const before = previous.get(label);
    const overlaps = before !== undefined && (before.endMs ?? Infinity) > run.startMs;
    assert.ok(!overlaps, `${before?.machine} and ${run.machine} work on ${label} at the same time`);
    previous.set(label, run);
  }
}

export function filesOf(machine: SimMachine): Record<string, string> {
  const paths = readdirSync(machine.folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => !path.startsWith('.wn') && statSync(join(machine.folder, path)).isFile())
    .sort();
  return Object.fromEntries(paths.map((path) => [path.replaceAll(sep, '/'), machine.read(path)]));
}

export async function checkCopiesAgree(devices: readonly SimMachine[]): Promise<void> {
  let first: object | undefined;
  for (const device of devices) {
    const { viewHash } = await device.ok('fsck', '--full');
    const state = { files: filesOf(device), viewHash };
    assert.deepEqual(state, (first ??= state), `the copy of ${device.name} differs`);
  }
}

/** Every change that `wn` reported is there once, and no change that it refused. */
export async function checkPromises(device: SimMachine, promises: Promises): Promise<void> {
  for (const [line, path] of promises.lines) {
    const times = device.read(path).split(line).length - 1;
    assert.equal(times, 1, `${path} has ${line.trim()} ${times} times`);
  }

  const count = Number(fieldOf(device, 'count'));
  const done = promises.increments.filter((fate) => fate === 'done').length;
  const possible = promises.increments.filter((fate) => fate !== 'refused').length;
  assert.ok(done <= count && count <= possible, `count is ${count}, not ${done} to ${possible}`);

  const { items } = await device.ok('log', FIELDS, '--limit', '0');
  const written = (items as Json[]).map(({ wrote }) => JSON.stringify(wrote ?? null));
  for (const [value, fate] of promises.strongWrites) {
    const times = written.filter((text) => new RegExp(`${value}\\b`).test(text)).length;
    const allowed = { done: [1], refused: [0], unknown: [0, 1] }[fate];
    assert.ok(
      allowed.includes(times),
      `the strong commit of ${value} was ${fate}, and counts ${times} times`,
    );
  }
}

/** Every submitted job has ended, and one that succeeded really ran to its end. */
export async function checkJobs(device: SimMachine, promises: Promises): Promise<void> {
  const { items } = await device.ok('job', 'list', '--limit', '0');
  const states = new Map(
    (items as Json[]).map(({ job, state }) => [job as string, state as string]),
  );
  for (const [name, fate] of promises.jobs) {
    const state = states.get(name);
    if (state === undefined && fate !== 'done') continue;
    assert.ok(state === 'succeeded' || state === 'quarantined', `the job ${name} is ${state}`);
    const runs = device.world.kernel.children.filter(({ argv }) => argv.at(-1) === name);
    const hasFinished = runs.some(({ endMs, signal }) => endMs !== null && signal === null);
    assert.ok(
      state !== 'succeeded' || hasFinished,
      `the job ${name} succeeded without a whole run`,
    );
  }
}
