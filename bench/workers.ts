/**
 * `npm run bench:workers` measures what `docs/guide/workers.md` rests on: the CPU time of a job with
 * one and eight workers, the throughput of fleets, the limit of a shared engine, and sleeping jobs.
 * Arguments select its parts.
 */
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { chooseEngine } from '../src/jobs/engineServer/chooseEngine.js';
import type { Engine } from '../src/jobs/engine/engine.js';
import { nodeClock } from '../src/node/clock.js';
import { memoryContext } from '../test/cli/memory.js';
import { startWn } from '../test/support/program.js';
import { cpuMsOf, familyOf, rssOf } from '../test/support/usage.js';
import { median, type Row } from './measure.js';
import { exitIfMissing } from './needs.js';
import { writeSection } from './results.js';
import { SCRIPT, startWorkers, type WorkersOptions, type WorkersPeer } from './wnWorkers.js';

const JOBS = 1_000;
/** The jobs that each worker runs before its CPU time counts, because V8 compiles meanwhile. */
const WARM_UP = 300;
const FLEET_WARM_UP = 2_000;
const ENDED = 10_000;
const SLEEPING = 1_000;
const SLOTS = 50;
const MEMORY = '/dev/shm';
/**
 * The jobs that each worker of a fleet runs, one after the other. The time includes the seconds
 * that the first round takes to start, so fewer rounds give a lower figure.
 */
const ROUNDS = 10;

exitIfMissing();
const folder = mkdtempSync(join(tmpdir(), 'wn-bench-workers-'));
const rows: Row[] = [];
const row = (measure: string, ours: string, peer = '-', ratio?: number): void => {
  rows.push({ measure, ours, peer, ratio: ratio === undefined ? '-' : `${ratio.toFixed(2)} ×` });
  console.log(Object.values(rows.at(-1)!).join(' | '));
};
const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0);
const mb = (pids: readonly number[]): string => `${Math.round(sum(pids.map(rssOf)) / 1e6)} MB`;

/** The CPU time for each job, until the desk has the results. */
async function cpuPerJob(
  peer: WorkersPeer,
  jobs: number,
): Promise<readonly [ms: number, text: string]> {
  const parts = (): readonly number[] =>
    [[peer.anchor.pid], peer.pids().flat(), [process.pid]].map((pids) => sum(pids.map(cpuMsOf)));
  const before = parts();
  await peer.run(jobs);
  await peer.sync();
  const each = parts().map((ms, at) => (ms - before[at]!) / jobs);
  const [anchor, workers, desk] = each.map((ms) => ms.toFixed(1));
  return [
    sum(each),
    `${sum(each).toFixed(1)} ms (anchor ${anchor}, workers ${workers}, desk ${desk})`,
  ];
}

async function cpu(): Promise<void> {
  let alone: readonly number[] | undefined;
  for (const workers of [1, 8]) {
    const peer = await startWorkers({ workers, slots: 4 });
    const figures = [await cpuPerJob(peer, WARM_UP * workers), await cpuPerJob(peer, JOBS)];
    const who = workers === 1 ? '1 worker' : `${workers} workers`;
    for (const [at, what] of [
      `the first ${WARM_UP} jobs of each`,
      `the next ${JOBS} jobs`,
    ].entries()) {
      const [ms, text] = figures[at]!;
      row(
        `CPU for a job, ${who} with 4 slots, ${what}`,
        text,
        alone && '1 worker',
        alone && ms / alone[at]!,
      );
    }
    row(
      `memory afterwards, ${who}`,
      `a worker ${mb(peer.pids()[0]!)}, the anchor ${mb([peer.anchor.pid])}`,
    );
    alone ??= figures.map(([ms]) => ms);
    await peer.end();
  }
}

/** The CPU time of a job after few and after many others have ended. */
async function ended(): Promise<void> {
  const peer = await startWorkers();
  let early: number | undefined;
  for (let count = 0; count <= ENDED; count += JOBS) {
    const [ms, text] = await cpuPerJob(peer, JOBS);
    if (count === JOBS) row(`CPU for a job, 50 slots, after ${count} have ended`, text);
    if (count === JOBS) early = ms;
    if (count === ENDED) row(`the same after ${count}`, text, `after ${JOBS}`, ms / early!);
  }
  const busy = mb([peer.anchor.pid]);
  await pause(25_000);
  row(`memory of that anchor`, `${busy}, and ${mb([peer.anchor.pid])} after 25 idle seconds`);
  await peer.end();
}

async function withEngine(work: (socket: string, pid: number) => Promise<void>): Promise<void> {
  const socket = join(folder, 'engine.sock');
  const engine = startWn(['engine', '--listen', socket], { timeoutMs: 3_600_000 });
  await once(engine.stdout, 'data');
  await work(socket, engine.pid ?? 0).finally(() => engine.kill('SIGTERM'));
  await once(engine, 'close');
}

/** Each job waits for the answer to one request, and keeps its worker's only slot meanwhile. */
async function fleet(workers: number, waitMs: number, options: WorkersOptions = {}): Promise<void> {
  const server = createServer((_, response) => void setTimeout(() => response.end(), waitMs));
  await once(server.listen({ port: 0, host: '127.0.0.1', backlog: workers }), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const peer = await startWorkers({ workers, slots: 1, ...options });
  const who = `${workers} workers${options.processes ? ` in ${options.processes} processes` : ''}`;
  await peer.run(Math.min(FLEET_WARM_UP, 20 * workers));
  const cpuBefore = cpuMsOf(peer.anchor.pid);
  const started = peer.reported('running', 1).then(() => performance.now());
  const allStarted = peer.reported('running', workers).then(() => performance.now());
  await peer.run(ROUNDS * workers, { url });
  const ms = performance.now() - (await started);
  const load = `${Math.round((100 * (cpuMsOf(peer.anchor.pid) - cpuBefore)) / ms)} % of a core`;
  const rate = (timeMs: number): string => `${((1_000 * ROUNDS * workers) / timeMs).toFixed(1)}/s`;
  const linear = ROUNDS * waitMs;
  row(
    `${who}, jobs that wait ${waitMs / 1_000} s`,
    rate(ms),
    `linear ${rate(linear)}`,
    linear / ms,
  );
  const firstRoundMs = (await allStarted) - (await started);
  row(`until each of these ${workers} has a job`, `${(firstRoundMs / 1_000).toFixed(1)} s`);
  row(`the anchor of these ${workers}`, `${load}, ${mb([peer.anchor.pid])}`);
  const starts: number[] = [];
  for (let n = 0; n < 21; n++) starts.push((await pause(200).then(peer.one))[0]);
  console.error(`each start, in ms: ${starts.map(Math.round).join(' ')}`);
  row(
    `from submitting a job to its start, with ${workers} free`,
    `${median(starts).toFixed(0)} ms (slowest ${Math.max(...starts).toFixed(0)} ms)`,
  );
  const perSecond = (1_000 * JOBS) / (await peer.run(JOBS));
  row(`${who}, ${JOBS} jobs that don't wait`, `${perSecond.toFixed(0)}/s`);
  await peer.end();
  server.close();
}

/**
 * Real workers each have a disk. Here, each sync to the one disk would stop all workers of its process,
 * so their copies are in memory. The anchor's stays on the disk.
 */
function largeFleet(workers: number, waitMs: number): Promise<void> {
  const copies = mkdtempSync(join(existsSync(MEMORY) ? MEMORY : tmpdir(), 'wn-bench-fleet-'));
  return withEngine((socket) =>
    fleet(workers, waitMs, { processes: 2, flags: ['--engine', socket], folder: copies }),
  ).finally(() => rmSync(copies, { recursive: true, force: true }));
}

/** Runs scripts for a time, as a worker would whose steps take no time. Returns their number. */
async function drive(engine: Engine, untilMs: number): Promise<number> {
  const program = { entry: 'a.js', files: { 'a.js': Buffer.from(SCRIPT) }, input: {} };
  let count = 0;
  for (; performance.now() < untilMs; count++) {
    const execution = await engine.start({ program, seed: 'bench', startMs: 0, records: [] });
    let turn = execution.first;
    while (turn.state === 'waits') {
      turn = await execution.next(turn.steps.map((step) => ({ ...step, timeMs: 0, result: null })));
    }
    if (turn.state !== 'done') throw new Error(JSON.stringify(turn));
  }
  return count;
}

/** The scripts a second of one engine, with more and more connections until that stops growing. */
async function limitOf(socket: string): Promise<number> {
  const context = memoryContext({ clock: nodeClock });
  let best = 0;
  for (let connections = 1; ; connections *= 2) {
    const engines = Array.from({ length: connections }, () => chooseEngine(context, socket));
    const startedMs = performance.now();
    const slots = engines.flatMap((engine) => Array<Engine>(SLOTS).fill(engine));
    const done = await Promise.all(slots.map((engine) => drive(engine, startedMs + 8_000)));
    const rate = (1_000 * sum(done)) / (performance.now() - startedMs);
    await Promise.all(engines.map((engine) => engine.close()));
    if (rate < 1.05 * best) return Math.round(Math.max(best, rate));
    best = rate;
  }
}

function engine(): Promise<void> {
  return withEngine(async (socket, pid) => {
    row('limit of one shared engine', `${await limitOf(socket)} jobs/s, ${mb(familyOf(pid))}`);
    const peer = await startWorkers({ slots: 4, flags: ['--engine', socket] });
    await peer.run(JOBS);
    row(`memory of a worker with a shared engine, after ${JOBS} jobs`, mb(peer.pids()[0]!));
    await peer.end();
  });
}

/** How late many sleeping scripts wake up. */
async function sleeping(): Promise<void> {
  const peer = await startWorkers();
  const dueMs = Date.now() + 30_000;
  const until = new Date(dueMs).toISOString();
  await Promise.all([peer.reported('waiting', SLEEPING), peer.submit(SLEEPING, { until })]);
  const lateMs = (state: string, count: number) =>
    peer.reported(state, count).then(() => Date.now() - dueMs);
  const [firstMs, allMs] = await Promise.all([lateMs('running', 1), lateMs('succeeded', SLEEPING)]);
  const late = `the first starts after ${firstMs} ms, all have ended after ${(allMs / 1_000).toFixed(1)} s`;
  row(`${SLEEPING} sleeping scripts, all due at one time`, late);
  await peer.end();
}

const PARTS = {
  cpu,
  ended,
  fleet10: () => fleet(10, 3_000),
  fleet100: () => largeFleet(100, 3_000),
  fleet1000: () => largeFleet(1_000, 15_000),
  engine,
  sleeping,
};
const only = process.argv.slice(2);
try {
  for (const [name, part] of Object.entries(PARTS))
    if (only.length === 0 || only.includes(name)) await part();
} finally {
  rmSync(folder, { recursive: true, force: true });
}
const PREFACE = `One anchor, and a device and a copy for each worker. The desk is the device that submits the jobs and fetches their results. The workers join as runners, so the desk's time includes making starting points. Jobs have three recorded steps, except that those of a fleet wait for one HTTP answer, ${ROUNDS} in a row on each worker's only slot. A fleet first runs some short jobs, so that V8 has compiled its code, and its time counts from the start of its first job to the end of its last. Fleets of 100 and 1,000 are the built \`wn worker\`, started many times in each of two processes, with one shared engine and their copies in memory. Memory is resident, a worker's with its engine.`;
if (only.length === 0) writeSection('bench:workers', PREFACE, rows);
