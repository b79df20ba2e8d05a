/**
 * Submits scripts to workers that get their jobs from three anchors. Meanwhile workers are killed at
 * random points of a job, a worker is stopped for longer than its lease, and the leader is killed.
 * Each job must end once, with each step recorded once, and without a second request where the
 * script forbids it.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { openWorkspace } from '../../../src/library/openWorkspace.js';
import { Seeded } from '../../sim/random.js';
import { eventually } from '../../support/anchor.js';
import type { Device } from '../../support/device.js';
import { startWn } from '../../support/program.js';
import { familyOf, rssOf } from '../../support/usage.js';
import { onWorkerEvent, startFleet } from '../support/fleet.js';
import { pauseUntil } from './moments.js';

const LEASE_MS = 20_000;
/** The longest time from a job's start to the kill of its worker. */
const KILL_MS_MAX = 600;
/** The time that the last jobs may take. */
const LAST_MS_MAX = 300_000;

const STEPS = 8;
const FIRST_PRINT = 4;
const SCRIPT = `export default async function (job, { url, sleeps }) {
  for (let n = 0; n < 2; n++) {
    await job.http.post(url + n).catch(({ name }) => { if (name !== 'Interrupted') throw name; });
    await job.read('note.md');
    await job.sleep(sleeps && n === 0 ? '2s' : '100ms');
    await job.log('half', n);
  }
}
`;

export interface FleetShape {
  readonly seconds: number;
  readonly perSecond: number;
  /** The workers that are killed in that time. */
  readonly kills: number;
}

type Run = ((seed: number) => Promise<string>) & { readonly end: () => Promise<void> };

/** A call is one time of `seconds`. All calls use one workspace. */
export function runFleet(shape: FleetShape): Run {
  let ground: Promise<Run> | null = null;
  const run = async (seed: number): Promise<string> => (await (ground ??= lay(shape)))(seed);
  return Object.assign(run, { end: async () => (await ground)?.end() });
}

class WorkerProcess {
  child: ReturnType<typeof startWn>;
  onStart: () => void = () => undefined;

  constructor(
    private readonly device: Device,
    private readonly onEnd: (job: string) => void,
    private readonly onFault: (text: string) => void,
  ) {
    this.child = this.start();
  }

  async restart(): Promise<void> {
    this.child.kill('SIGKILL');
    await once(this.child, 'close');
    this.child = this.start();
  }

  private start(): ReturnType<typeof startWn> {
    const { root, home } = this.device;
    const line = ['-C', root, '--json', 'worker', '--slots', '4', '--for', `${LEASE_MS}ms`];
    const child = startWn(line, { env: { WN_HOME: home }, timeoutMs: 86_400_000 });
    let said = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text: Buffer) => (said = (said + text.toString()).slice(-2_000)));
    child.on('close', () => child.killed || this.onFault(`a worker ended by itself: ${said}`));
    onWorkerEvent(child.stdout, ({ job, state, reason }) => {
      if (state === 'running') this.onStart();
      else if (state === 'succeeded' || state === 'quarantined') this.onEnd(job);
      else if (state !== 'waiting' && state !== 'lost') this.onFault(`${job}: ${state}, ${reason}`);
    });
    return child;
  }
}

async function lay({ seconds, perSecond, kills }: FleetShape): Promise<Run> {
  const { group, devices } = await startFleet(3, 4, { 'note.md': 'a note\n', 'steps.js': SCRIPT });
  const { desk } = group;
  const workspace = await openWorkspace(desk.root, { env: { WN_HOME: desk.home } });
  const faults: string[] = [];
  const [requests, reported] = [new Set<string>(), new Set<string>()];
  const addOnce = (seen: Set<string>, what: string): void =>
    void (seen.has(what) ? faults.push(`twice: ${what}`) : seen.add(what));
  const server = createServer(({ url = '' }, response) => {
    addOnce(requests, url);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const place = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const workers = devices.map(
    (device) =>
      new WorkerProcess(
        device,
        (job) => addOnce(reported, job),
        (text) => faults.push(text),
      ),
  );
  const [steady, ...mortals] = workers as [WorkerProcess, ...WorkerProcess[]];
  const jobs: string[] = [];
  const figures = { kills: 0, leaders: 0, stops: 0 };
  const memory: number[] = [];

  /** Resolves a random time after the worker has started a job, or after some seconds without. */
  const midJob = async (worker: WorkerProcess, random: Seeded): Promise<void> => {
    await Promise.race([new Promise<void>((resolve) => (worker.onStart = resolve)), pause(5_000)]);
    await pause(random.int(0, KILL_MS_MAX));
  };
  const submit = async (): Promise<void> => {
    const startedMs = performance.now();
    for (let second = 1; second <= seconds; second++) {
      const batch = Array.from({ length: perSecond }, (_, at) => jobs.length + at).map((n) =>
        workspace.submitScript('steps.js', { url: `${place}/${n}/`, sleeps: n % 5 === 0 }),
      );
      jobs.push(...(await Promise.all(batch)).map(({ job }) => job));
      // An anchor may be down. The next sync sends these jobs, too.
      await workspace.sync().catch(() => undefined);
      await pauseUntil(startedMs + 1_000 * second);
    }
  };
  const killWorkers = async (random: Seeded): Promise<void> => {
    const startedMs = performance.now();
    const killOne = async (worker: WorkerProcess, first: number): Promise<void> => {
      for (let n = first; n < kills; n += mortals.length) {
        await pauseUntil(startedMs + (n * 800 * seconds) / kills);
        await midJob(worker, random);
        await worker.restart();
        figures.kills += 1;
      }
    };
    await Promise.all(mortals.map(killOne));
  };
  const stopWorker = async (random: Seeded): Promise<void> => {
    await pause(random.int(0, 500 * seconds));
    await midJob(steady, random);
    steady.child.kill('SIGSTOP');
    await pause(LEASE_MS + 3_000);
    steady.child.kill('SIGCONT');
    figures.stops += 1;
  };
  const killLeader = async (random: Seeded): Promise<void> => {
    await pause(random.int(0, 800 * seconds));
    const leader = await eventually('a leader', async () => {
      for (const anchor of group.anchors) {
        const metrics = await (await fetch(`${anchor.http}/metrics`)).text();
        if (/^wn_group_leads\S* 1$/m.test(metrics)) return anchor;
      }
      return undefined;
    });
    await leader.stop('SIGKILL');
    faults.push(...leader.log('failed').map((line) => JSON.stringify(line)));
    await pause(random.int(0, 5_000));
    await group.restart(leader);
    figures.leaders += 1;
  };

  const run = async (seed: number): Promise<string> => {
    const random = new Seeded(seed);
    await Promise.all([
      submit(),
      ...[killWorkers, stopWorker, killLeader].map((act) => act(random.fork())),
    ]);
    memory.push(familyOf(steady.child.pid ?? 0).reduce((sum, pid) => sum + rssOf(pid), 0));
    assert.deepEqual(faults.splice(0), []);
    const mb = (bytes = 0): string => `${Math.round(bytes / 1e6)} MB`;
    return `${jobs.length} jobs, ${reported.size} reported; ${figures.kills} workers killed, ${figures.stops} stopped, ${figures.leaders} leaders killed; a worker had ${mb(memory[0])} at first, ${mb(memory.at(-1))} now`;
  };

  const check = async (): Promise<void> => {
    const count = async (query: string): Promise<number> =>
      (await workspace.list(`jobs/ ${query}`)).length;
    const allEnded = async (): Promise<boolean> => {
      await pause(1_000);
      await workspace.sync();
      return (await count('state=succeeded')) + (await count('state=quarantined')) === jobs.length;
    };
    await eventually('the end of all jobs', allEnded, LAST_MS_MAX);
    const all = Array.from({ length: STEPS }, (_, at) => at + 1);
    for (const name of jobs) {
      const { result } = await desk.json(['job', 'show', name]);
      const steps = (result?.['steps'] as readonly { readonly step: number }[]).map(
        ({ step }) => step,
      );
      // A job whose workers were killed three times before its next step is quarantined, by design.
      const begun = all.filter((step) => step <= (steps.at(-1) ?? 0));
      // A request is recorded before it begins, and the print before it only with the next outcome.
      const isLastPrint = (step: number): boolean =>
        step === FIRST_PRINT && begun.length === step + 1;
      const recorded = begun.filter((step) => !isLastPrint(step) || steps.includes(step));
      const expected = result?.['state'] === 'quarantined' ? recorded : all;
      assert.deepEqual([result?.['attempt'], steps], [1, expected], JSON.stringify(result));
    }
    console.log(`${await count('state=succeeded')} of ${jobs.length} jobs succeeded`);
    assert.deepEqual(faults, []);
  };

  const end = (): Promise<void> =>
    check().finally(async () => {
      await workspace.close();
      for (const { child } of workers) child.kill('SIGKILL');
      server.closeAllConnections();
      server.close();
      await group.clear();
    });
  return Object.assign(run, { end });
}
