/** Our workers, for benchmarks: jobs of three recorded steps, submitted by the built library. */
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { OpenWorkspace } from '../src/library/api.js';
import { startWn } from '../test/support/program.js';
import { Device } from '../test/support/device.js';
import { familyOf } from '../test/support/usage.js';
import type { JobPeer } from './jobPeers.js';

const { openWorkspace } = createRequire(import.meta.url)('../dist/library.cjs') as {
  readonly openWorkspace: OpenWorkspace;
};

export const SCRIPT = `export default async function (job, { until }) {
  if (until) await job.until(until);
  for (let n = 0; n < 3; n++) await job.read('note.md');
  return 3;
}
`;

export interface WorkersPeer extends JobPeer {
  readonly desk: Device;
  readonly submit: (count: number, input?: Readonly<Record<string, unknown>>) => Promise<void>;
  /** Resolves once the workers have reported this state so often, since their start. */
  readonly reported: (state: string, count: number) => Promise<void>;
  /** Submits one job. Returns the milliseconds until it starts, and until it has ended. */
  readonly one: () => Promise<readonly [start: number, end: number]>;
  /** The processes of the workers and their engines. */
  readonly pids: () => readonly number[];
}

export interface WorkersOptions {
  readonly workers?: number;
  readonly slots?: number;
  /** Words for `wn worker`. */
  readonly flags?: readonly string[];
}

export function writeScript(desk: Device): void {
  desk.write('note.md', 'a note\n');
  desk.write('steps.js', SCRIPT);
}

/** Workers in a workspace of one device. `folder` may have the workspace of an earlier call. */
export async function startWorkers(
  folder: string,
  { workers = 1, ...options }: WorkersOptions = {},
): Promise<WorkersPeer> {
  const desk = new Device(join(folder, 'desk'), 'desk');
  if (mkdirSync(desk.root, { recursive: true }) !== undefined) {
    writeScript(desk);
    await desk.json(['init']);
    await desk.json(['commit']);
  }
  return startWorkersOn(desk, Array<Device>(workers).fill(desk), options);
}

/** Starts a worker on each of `devices`. `desk` submits the jobs, and syncs if it is none of them. */
export async function startWorkersOn(
  desk: Device,
  devices: readonly Device[],
  { slots = 50, flags = [] }: WorkersOptions,
): Promise<WorkersPeer> {
  const counts = new Map<string, number>();
  const countOf = (state: string): number => counts.get(state) ?? 0;
  const waiting: (() => void)[] = [];
  const children = devices.map(({ root, home }) => {
    const line = ['-C', root, 'worker', '--slots', String(slots), ...flags];
    const child = startWn(line, { env: { WN_HOME: home }, timeoutMs: 3_600_000 });
    createInterface(child.stdout).on('line', (text) => {
      const [, state = ''] = /: (\w+)/.exec(text) ?? [];
      if (state === 'failed') throw new Error(text);
      counts.set(state, countOf(state) + 1);
      for (const wake of waiting.splice(0)) wake();
    });
    return child;
  });
  await Promise.all(children.map(({ stderr }) => once(stderr, 'data')));
  const workspace = await openWorkspace(desk.root, { env: { WN_HOME: desk.home } });
  const submit = async (jobs: number, input = {}): Promise<void> => {
    const submitted = Array.from({ length: jobs }, () => workspace.submitScript('steps.js', input));
    await Promise.all(submitted);
    if (!devices.includes(desk)) await workspace.sync();
  };
  const reported = async (state: string, count: number): Promise<void> => {
    while (countOf(state) < count) await new Promise<void>((resolve) => waiting.push(resolve));
  };
  const timed = async (jobs: number): Promise<readonly [number, number]> => {
    const startedMs = performance.now();
    const msUntil = (state: string): Promise<number> =>
      reported(state, countOf(state) + jobs).then(() => performance.now() - startedMs);
    const [start, end] = await Promise.all([
      msUntil('running'),
      msUntil('succeeded'),
      submit(jobs),
    ]);
    return [start, end];
  };
  return {
    ...{ desk, submit, reported },
    one: () => timed(1),
    run: async (jobs) => (await timed(jobs))[1],
    pids: () => children.flatMap(({ pid = 0 }) => familyOf(pid)),
    end: async () => {
      await workspace.close();
      for (const child of children) {
        child.kill('SIGTERM');
        await once(child, 'close');
      }
    },
  };
}
