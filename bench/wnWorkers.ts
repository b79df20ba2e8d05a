/** Our workers, for benchmarks: one anchor, a device for each worker, and the built library. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { OpenWorkspace } from '../src/library/api.js';
import { startWn } from '../test/support/program.js';
import { onWorkerEvent, startFleet } from '../test/system/support/fleet.js';
import { eventually, type AnchorProcess } from '../test/support/anchor.js';
import type { Device } from '../test/support/device.js';
import { familyOf } from '../test/support/usage.js';
import type { JobPeer } from './jobPeers.js';

const { openWorkspace } = createRequire(import.meta.url)('../dist/library.cjs') as {
  readonly openWorkspace: OpenWorkspace;
};

/** Three recorded steps. With `url`, one request whose answer may take a while. */
export const SCRIPT = `export default async function (job, { until, url }) {
  if (url) return (await job.http.get(url)).status;
  if (until) await job.until(until);
  for (let n = 0; n < 3; n++) await job.read('note.md');
  return 3;
}
`;

type Input = Readonly<Record<string, unknown>>;

export interface WorkersPeer extends JobPeer {
  readonly anchor: AnchorProcess;
  readonly run: (count: number, input?: Input) => Promise<number>;
  /** Commits jobs at the desk, and syncs. */
  readonly submit: (count: number, input?: Input) => Promise<void>;
  /** Fetches the results to the desk. */
  readonly sync: () => Promise<unknown>;
  /** Resolves once the workers have reported this state so many more times. */
  readonly reported: (state: string, count: number) => Promise<void>;
  /** Submits one job. Returns the milliseconds until it starts, and until it has ended. */
  readonly one: () => Promise<readonly [start: number, end: number]>;
  /** The processes of each worker: its own, and its engine. */
  readonly pids: () => readonly (readonly number[])[];
}

export interface WorkersOptions {
  readonly workers?: number;
  readonly slots?: number;
  /** Words for `wn worker`. */
  readonly flags?: readonly string[];
  /** Runs all workers in so many processes (`workerLoops.cjs`). */
  readonly processes?: number;
  /** Where the workers have their copies. By default beside the anchor's. */
  readonly folder?: string;
}

function startProcesses(
  devices: readonly Device[],
  { slots = 50, flags = [], processes }: WorkersOptions,
): readonly ChildProcessWithoutNullStreams[] {
  const words = ({ root }: Device) => [
    '-C',
    root,
    '--json',
    'worker',
    '--slots',
    `${slots}`,
    ...flags,
  ];
  if (processes === undefined)
    return devices.map((one) =>
      startWn(words(one), { env: { WN_HOME: one.home }, timeoutMs: 3_600_000 }),
    );
  return Array.from({ length: processes }, (_, at) => {
    const own = devices.filter((_, n) => n % processes === at).map((one) => [one.home, words(one)]);
    const program = join(import.meta.dirname, 'workerLoops.cjs');
    return spawn(process.execPath, [program, JSON.stringify(own)]);
  });
}

export async function startWorkers(options: WorkersOptions = {}): Promise<WorkersPeer> {
  const { workers = 1 } = options;
  const files = { 'note.md': 'a note\n', 'steps.js': SCRIPT };
  const { group, devices } = await startFleet(1, workers, files, options.folder);
  // With 1,000 workers, minutes pass without another line.
  if (workers >= 100) console.error(`${workers} devices have joined`);
  const [{ desk }, anchor] = [group, group.anchors[0]!];
  const waiters = new Set<{ readonly state: string; left: number; readonly done: () => void }>();
  const children = startProcesses(devices, options);
  for (const { stdout, stderr } of children) {
    stderr.on(
      'data',
      (text: Buffer) => text.includes('waiting for jobs') || process.stderr.write(text),
    );
    onWorkerEvent(stdout, (event) => {
      if (['failed', 'lost', 'refused'].includes(event.state))
        throw new Error(JSON.stringify(event));
      for (const waiter of waiters) {
        if (waiter.state === event.state && --waiter.left === 0 && waiters.delete(waiter))
          waiter.done();
      }
    });
  }
  // Each worker introduces its device with one session.
  await eventually(
    'all workers',
    () => anchor.log('session').filter(({ received }) => received === 1).length >= workers,
    600_000,
  );
  const workspace = await openWorkspace(desk.root, { env: { WN_HOME: desk.home } });
  await workspace.sync();
  const submit = async (jobs: number, input = {}): Promise<void> => {
    await Promise.all(
      Array.from({ length: jobs }, () => workspace.submitScript('steps.js', input)),
    );
    await workspace.sync();
  };
  const reported = (state: string, left: number): Promise<void> =>
    new Promise((done) => waiters.add({ state, left, done }));
  const timed = async (jobs: number, input?: Input): Promise<readonly [number, number]> => {
    // The results of earlier jobs are no part of this time.
    await workspace.sync();
    const startedMs = performance.now();
    const msUntil = (state: string): Promise<number> =>
      reported(state, jobs).then(() => performance.now() - startedMs);
    const [start, end] = await Promise.all([
      msUntil('running'),
      msUntil('succeeded'),
      submit(jobs, input),
    ]);
    return [start, end];
  };
  return {
    ...{ anchor, submit, reported },
    sync: () => workspace.sync(),
    one: () => timed(1),
    run: async (jobs, input) => (await timed(jobs, input))[1],
    pids: () => children.map(({ pid = 0 }) => familyOf(pid)),
    end: async () => {
      await workspace.close();
      await Promise.all(children.map((child) => (child.kill('SIGKILL'), once(child, 'close'))));
      await group.clear();
    },
  };
}
