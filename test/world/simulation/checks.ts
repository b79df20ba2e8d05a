/** What must hold during and after a simulated run, besides `properties.ts`. */
import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { basename, join, sep } from 'node:path';
import type { Json } from '../../commands/machine.js';
import { secretsIn } from '../purge/secrets.js';
import type { SimMachine, SimWorld } from '../world.js';
import { NUMBERS, SECRETS } from './cluster.js';
import type { RunRecord } from './record.js';

/** The errors that partitions, crashes, wrong clocks and other people's work may cause. */
const EXPECTED_ERRORS = new Set(
  'busy clock conflict fenced no_quorum partly unknown_outcome unreachable'.split(' '),
);

export function checkNoUnexpectedError(world: SimWorld, record: RunRecord): void {
  for (const { machine, argv, answer, output } of world.commands) {
    assert.doesNotMatch(output, /a bug in wn/);
    const failure = answer?.failure;
    // A killed removal may have done its work.
    if (failure?.code === 'not_found' && argv[1] === 'remove') continue;
    if (failure === undefined || EXPECTED_ERRORS.has(failure.code)) continue;
    // A request may fetch somebody's delete of the task.
    if (failure.code === 'not_found' && argv.some((path) => record.wasDeleted(path))) continue;
    if (failure.code === 'not_found' && SECRETS.includes(argv[1] ?? '')) continue;
    if (failure.code === 'damage' && /cut short/.test(failure.message)) continue;
    const wasDamaged = record.damaged.has(machine) || record.healed.has(machine);
    if (failure.code === 'damage' && (wasDamaged || argv[0] === 'fsck')) continue;
    if (machine.name === record.revoked && failure.code === 'denied') continue;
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

/** All copies have the files of `sample`, and the state that `wn fsck` computes there from the logs. */
export async function checkCopiesAgree(
  devices: readonly SimMachine[],
  sample: SimMachine,
): Promise<void> {
  const expected = {
    files: filesOf(sample),
    viewHash: (await sample.ok('fsck', '--full')).viewHash,
  };
  for (const device of devices) {
    const state = { files: filesOf(device), viewHash: (await device.observe()).viewHash };
    assert.deepEqual(state, expected, `the copies of ${device.name} and ${sample.name} differ`);
  }
}

/** Every write that `wn` reported has arrived, and every number that it gave out counts once. */
export async function checkAllArrived(device: SimMachine, record: RunRecord): Promise<void> {
  const state = await device.observe();
  const held = record.heldBy(state);
  for (const { label, fate } of record.writes.values()) {
    const isDue = fate === 'done' && !record.mayBeVoid(label);
    assert.ok(
      held.has(label) || !isDue,
      `properties 4 and 8: ${label} never reaches ${device.name}`,
    );
  }
  const { number } = state.files.get(NUMBERS)?.fields ?? {};
  const drawn = record.draws.filter((draw) => typeof draw === 'number');
  const possible = record.draws.filter((draw) => draw !== 'refused').length;
  assert.ok(
    Math.max(0, ...drawn) <= number && number <= possible,
    `property 2: the number is ${number} after the draws ${record.draws.join(', ')}`,
  );
}

/** True if all anchors have the same commits and entries, and lack the same chunks. */
export async function anchorsAgree(anchors: readonly SimMachine[]): Promise<boolean> {
  const held = new Set<string>();
  for (const anchor of anchors) held.add(await anchor.observeAnchor());
  return held.size <= 1;
}

/** The old version has outlived the places that its author gave it to. */
export async function checkOldVersion(
  device: SimMachine,
  { oldVersion }: RunRecord,
): Promise<void> {
  if (oldVersion === null) return;
  const { path, commit, content } = oldVersion;
  await device.run('restore', path, '--at', commit);
  assert.ok(device.read(path) === content, `property 9: the old version of ${path} is lost`);
}

/** Every submitted job has ended, and one that succeeded really ran to its end. */
export async function checkJobs(device: SimMachine, record: RunRecord): Promise<void> {
  const { items } = await device.ok('job', 'list', '--limit', '0');
  const states = new Map(
    (items as Json[]).map(({ job, state }) => [job as string, state as string]),
  );
  for (const [name, fate] of record.jobs) {
    const state = states.get(name);
    const mayBeVoid = name.startsWith(`${record.revoked}-`);
    if (mayBeVoid || (state === undefined && fate !== 'done')) continue;
    assert.ok(state === 'succeeded' || state === 'quarantined', `the job ${name} is ${state}`);
    const runs = device.world.kernel.children.filter(({ argv }) => argv.at(-1) === name);
    const hasFinished = runs.some(({ endMs, signal }) => endMs !== null && signal === null);
    assert.ok(
      state !== 'succeeded' || hasFinished,
      `the job ${name} succeeded without a whole run`,
    );
  }
}

/** No byte of a purged file is left on these machines or in the bucket. */
export function checkPurgedAreGone(ann: SimMachine, machines: readonly SimMachine[]): void {
  const names = SECRETS.filter((path) => !ann.has(path)).map((path) => basename(path, '.md'));
  if (names.length === 0 || !ann.has('.wn/purges')) return;
  const places = secretsIn(ann.world, new RegExp(`SECRET-[${names.join('')}]`));
  const isChecked = (place: string): boolean =>
    /^[0-9a-f]{32}\//.test(place) || machines.some(({ name }) => place.startsWith(`${name}/`));
  assert.deepEqual(places.filter(isChecked), [], 'a purged secret is left');
}
