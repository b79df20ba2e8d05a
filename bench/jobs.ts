/**
 * `npm run bench:jobs` measures durable jobs of three recorded steps: jobs a second with many at once,
 * and the time from submitting one to its result. Peers are BullMQ with a Redis that syncs each write
 * (`appendfsync always`), and the Restate server from npm. All use this machine and disk, one after
 * the other. Needs `redis-server` (Debian's package).
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { median, row, type Row } from './measure.js';
import { JOB_PEER_NEEDS, startBullMq, startRestate, type JobPeer } from './jobPeers.js';
import { exitIfMissing } from './needs.js';
import { writeSection } from './results.js';
import { startWorkers } from './wnWorkers.js';

const JOBS = 1_000;
/** Of each job. */
const STEPS = 3;
const SINGLES = 100;
/** Between single jobs, so that each finds its worker idle. */
const PAUSE_MS = 150;
const ROUNDS = 5;

async function perSecond(peer: JobPeer): Promise<number> {
  const rates: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    rates.push((1_000 * JOBS) / (await peer.run(JOBS)));
  }
  return median(rates);
}

async function singles(peer: JobPeer): Promise<readonly [p50: number, p99: number]> {
  const times: number[] = [];
  for (let n = 0; n < SINGLES; n++) {
    times.push(await peer.run(1));
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
  const sorted = times.sort((a, b) => a - b);
  return [median(sorted), sorted[Math.floor(0.99 * sorted.length)] ?? NaN];
}

const startWn = (): Promise<JobPeer> => startWorkers();

exitIfMissing(...JOB_PEER_NEEDS);
const folder = mkdtempSync(join(tmpdir(), 'wn-bench-jobs-'));
const figures: (readonly [rate: number, p50: number, p99: number])[] = [];
try {
  for (const start of [startWn, startBullMq, startRestate]) {
    const peer = await start(folder);
    await peer.run(20);
    figures.push([await perSecond(peer), ...(await singles(peer))]);
    console.log(start.name, figures.at(-1));
    await peer.end();
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
const [ours, bullMq, restate] = figures;
if (ours === undefined || bullMq === undefined || restate === undefined)
  throw new Error('no figures');
const rate = ([jobs = 0]: readonly number[]): string =>
  `${Math.round(jobs)}/s (${Math.round(STEPS * jobs)} steps/s)`;
const times = ([, p50 = 0, p99 = 0]: readonly number[]): string =>
  `${p50.toFixed(1)} and ${p99.toFixed(1)} ms`;
const rows: readonly Row[] = [
  row(`jobs, ${JOBS} submitted at once`, rate(ours), `BullMQ ${rate(bullMq)}`, ours[0] / bullMq[0]),
  row('the same', rate(ours), `Restate ${rate(restate)}`, ours[0] / restate[0]),
  row('one job, p50 and p99', times(ours), `BullMQ ${times(bullMq)}`, ours[1] / bullMq[1]),
  row('the same', times(ours), `Restate ${times(restate)}`, ours[1] / restate[1]),
];
console.table(rows);
writeSection(
  'bench:jobs',
  'Jobs of three steps, each durable before the next begins. Ours go from a desk through an anchor to one worker with 50 slots, each a device of its own, and count until the worker reports their end.',
  rows,
);
// Restate's server in this process has no end.
process.exit();
