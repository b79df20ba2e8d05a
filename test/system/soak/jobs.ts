/**
 * Submits jobs at a steady rate for minutes, while one of two workers is killed now and then. Each job
 * has to succeed, once. Reports throughput, latency and the memory of the worker that stays.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { openWorkspace } from '../../../src/library/openWorkspace.js';
import { finished, startWn } from '../../support/program.js';
import { discard, scratch } from '../../support/device.js';
import { Seeded } from '../../sim/random.js';
import { rssOf } from '../../support/usage.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { pauseUntil } from './moments.js';

const SCRIPT = `export default async function (job, { pause }) {
  for (let n = 0; n < 3; n++) await job.read('note.md');
  if (pause) await job.sleep(pause);
  return job.read('note.md');
}
`;
/** Every tenth job sleeps. Its time doesn't count as latency. */
const SLEEPS_EVERY = 10;
const SLEEP = '5s';
/** Jobs that are under way when a minute is over may take so long. */
const LAST_MS_MAX = 60_000;

type Worker = ReturnType<typeof startWn>;
type Run = ((seed: number) => Promise<string>) & { readonly end: () => Promise<void> };

/** A call is a time of `seconds` with `perSecond` jobs each. All calls use one workspace. */
export function runJobs(options: { readonly seconds: number; readonly perSecond: number }): Run {
  let ground: Promise<Run> | null = null;
  const run = async (seed: number): Promise<string> => (await (ground ??= lay(options)))(seed);
  return Object.assign(run, { end: async () => (await ground)?.end() });
}

async function lay({ seconds, perSecond }: Parameters<typeof runJobs>[0]): Promise<Run> {
  const folder = scratch();
  const desk = new InProcessDevice(join(folder, 'desk'), 'desk');
  mkdirSync(desk.root);
  desk.write('note.md', 'a note\n');
  desk.write('steps.js', SCRIPT);
  await desk.json(['init']);
  await desk.json(['commit']);
  const workspace = await openWorkspace(desk.root, { env: { WN_HOME: desk.home } });

  /** When a job that hasn't ended was submitted. */
  const open = new Map<string, number>();
  const ended = new Set<string>();
  const latencies: number[] = [];
  const wrong: string[] = [];
  /** The last report on each job, and its worker. */
  const reports = new Map<string, { readonly said: string | undefined; readonly by: Worker }>();
  const heard = (by: Worker, line: string): void => {
    const { result } = JSON.parse(line) as { readonly result: Readonly<Record<string, string>> };
    const { job = '', state } = result;
    reports.set(job, { said: state, by });
    // Another worker runs a lost job again.
    if (state === 'running' || state === 'waiting' || state === 'lost') return;
    if (state !== 'succeeded' || ended.has(job)) wrong.push(line);
    const submittedMs = open.get(job);
    if (submittedMs !== undefined) latencies.push(performance.now() - submittedMs);
    open.delete(job);
    ended.add(job);
  };
  const start = (): Worker => {
    const line = ['-C', desk.root, '--json', 'worker', '--slots', '20'];
    const worker = startWn(line, { env: { WN_HOME: desk.home } });
    createInterface(worker.stdout).on('line', (said) => heard(worker, said));
    return worker;
  };
  const steady = start();
  const memory: number[] = [];
  const figures = { jobs: 0, seconds: 0, kills: 0 };

  const submit = async (isSleeper: boolean): Promise<void> => {
    const submittedMs = performance.now();
    const input = isSleeper ? { pause: SLEEP } : {};
    // On a busy machine, others may have the writer's lock for longer than a program waits.
    const again = (error: {
      readonly code?: string;
    }): ReturnType<typeof workspace.submitScript> => {
      if (error.code !== 'busy') throw error as Error;
      return workspace.submitScript('steps.js', input);
    };
    const { job } = await workspace.submitScript('steps.js', input).catch(again);
    figures.jobs += 1;
    if (!ended.has(job)) open.set(job, isSleeper ? NaN : submittedMs);
  };

  const run = async (seed: number): Promise<string> => {
    const random = new Seeded(seed);
    const startedMs = performance.now();
    const mortal = start();
    const dead = finished(mortal);
    const killMs = random.int(1_000, 1_000 * seconds);
    const timer = setTimeout(() => mortal.kill('SIGKILL'), killMs);
    for (let n = 0; n < seconds * perSecond; n++) {
      const dueMs = startedMs + (1_000 * n) / perSecond;
      await pauseUntil(dueMs);
      await submit(n % SLEEPS_EVERY === 0);
    }
    await dead;
    clearTimeout(timer);
    figures.kills += 1;
    figures.seconds += (performance.now() - startedMs) / 1_000;
    memory.push(rssOf(steady.pid ?? 0));
    assert.deepEqual(wrong, [], 'every job succeeds once');
    return report();
  };

  const report = (): string => {
    const sorted = latencies.filter((ms) => !Number.isNaN(ms)).sort((a, b) => a - b);
    const at = (share: number): string =>
      `${Math.round(sorted[Math.floor(share * sorted.length)] ?? NaN)} ms`;
    const mb = (bytes = 0): string => `${Math.round(bytes / 1e6)} MB`;
    const { jobs, kills } = figures;
    const rate = (jobs / figures.seconds).toFixed(1);
    return `${jobs} jobs (${rate}/s), ${open.size} under way, ${kills} workers killed; p50 ${at(0.5)}, p99 ${at(0.99)}; memory ${mb(memory[0])} at first, ${mb(memory.at(-1))} now`;
  };

  const end = async (): Promise<void> => {
    const untilMs = performance.now() + LAST_MS_MAX;
    while (open.size > 0 && performance.now() < untilMs) {
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    const traced = async (name: string) => {
      const { said, by } = reports.get(name) ?? {};
      return { ...(await workspace.job(name)), said, workerEndedBy: by?.signalCode };
    };
    // A kill between storing a job's end and reporting it costs only that line of the log.
    const lost = (await Promise.all([...open.keys()].map(traced))).filter(
      ({ state, workerEndedBy }) => state !== 'succeeded' || workerEndedBy !== 'SIGKILL',
    );
    await workspace.close();
    steady.kill('SIGTERM');
    await once(steady, 'close');
    const { result } = await desk.json(['list', 'jobs/', 'state=succeeded', '--limit', '1']);
    discard(folder);
    assert.deepEqual(lost, [], 'jobs that were lost');
    assert.deepEqual(wrong, [], 'every job succeeds once');
    assert.equal(result?.['total'], figures.jobs);
  };
  return Object.assign(run, { end });
}
