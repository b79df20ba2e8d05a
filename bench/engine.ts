/**
 * `npm run bench:engine` measures the engine of scripts: starts, replayed and live steps a second, and
 * the memory of its process with many scripts that wait.
 */
import { readFileSync } from 'node:fs';
import { RemoteEngine } from '../src/jobs/engine/remote/remoteEngine.js';
import type { Execution, RecordedStep } from '../src/jobs/engine/engine.js';
import { createScratch } from '../src/jobs/node/scratchFile.js';
import { nodeClock } from '../src/node/clock.js';
import { nodeRng } from '../src/node/rng.js';
import { startEngineProcess, type EngineProcess } from '../src/jobs/node/engineProcess.js';
import { median, type Row } from './measure.js';
import { exitIfMissing } from './needs.js';
import { writeSection } from './results.js';

const ROUNDS = 5;
const STEPS = 5_000;
const SCRIPTS = 1_600;
const AT_ONCE = 16;
const WAITING = [100, 500, 1_000];

const SCRIPT = `export default async function (job, { steps }) {
  let sum = 0
  for (let i = 0; i < steps; i++) sum += (await job.run(['make', String(i)])).exit
  return sum
}`;

let engineProcess: EngineProcess | undefined;
const engine = new RemoteEngine([() => Promise.resolve((engineProcess = startEngineProcess()))], {
  clock: nodeClock,
  rng: nodeRng,
  createScratch,
});
let count = 0;

function start(steps: number, records: readonly RecordedStep[] = []): Promise<Execution> {
  const program = { entry: 'job.js', files: { 'job.js': Buffer.from(SCRIPT) }, input: { steps } };
  return engine.start({ program, seed: String(count++), startMs: 0, records });
}

/** Steps a second, one after the other, as a worker without any delay would make them. */
async function live(steps = STEPS): Promise<RecordedStep[]> {
  const execution = await start(steps);
  const records: RecordedStep[] = [];
  for (let turn = execution.first; turn.state === 'waits';) {
    const given = turn.steps.map((step) => ({ ...step, timeMs: 0, result: { exit: 0 } }));
    records.push(...given);
    turn = await execution.next(given);
  }
  return records;
}

async function perSecond(work: () => Promise<number>): Promise<number> {
  const rates: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const startedMs = performance.now();
    const done = await work();
    rates.push((1_000 * done) / (performance.now() - startedMs));
  }
  return Math.round(median(rates));
}

function memoryMb(): number {
  const status = readFileSync(`/proc/${engineProcess!.pid}/status`, 'utf8');
  return Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1_000);
}

function row(measure: string, ours: string): Row {
  return { measure, ours, peer: '-', ratio: '-' };
}

exitIfMissing();
const records = await live();
const rows = [
  row(
    `scripts of three steps a second, ${AT_ONCE} at a time`,
    `${await perSecond(async () => {
      const loop = async (): Promise<void> => {
        for (let i = 0; i < SCRIPTS / AT_ONCE; i++) await live(3);
      };
      await Promise.all(Array.from({ length: AT_ONCE }, loop));
      return SCRIPTS;
    })}/s`,
  ),
  row(
    'steps a second of one script, each answered at once',
    `${await perSecond(async () => (await live()).length)}/s`,
  ),
  row(
    'replayed steps a second',
    `${await perSecond(async () => {
      await (await start(STEPS, records)).close();
      return STEPS;
    })}/s`,
  ),
];
const waiting: Execution[] = [];
for (const target of WAITING) {
  while (waiting.length < target) waiting.push(await start(1));
  rows.push(row(`memory of an engine with ${target} scripts that wait`, `${memoryMb()} MB`));
}
await engine.close();
writeSection(
  'bench:engine',
  `Medians of ${ROUNDS} runs over one pipe, as between a worker and its engine. A script's steps are \`job.run\` with small results.`,
  rows,
);
