/**
 * `npm run bench:strong` compares compare-and-set operations of a group of three anchors with an
 * etcd cluster of three members (Debian's package). Both use the same machine and disk, and the
 * runs alternate. Each operation of ours is signed by its author and certified by a majority before
 * it is answered. Some of the parallel operations share a request, but each is decided separately.
 * Needs `etcd` and `etcdctl`. Writes its section of `bench/RESULTS.md`.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Etcd } from './etcd.js';
import { StrongGroup } from './group.js';
import { median, row, type Row } from './measure.js';
import { writeSection } from './results.js';

const ROUNDS = 5;
const SWAPS_PER_ROUND = 200;
const IN_FLIGHT = 256;
/**
 * Operations in one request: as from eight clients, and as from one client with two parallel
 * requests.
 */
const IN_A_REQUEST = [32, 128];
const WINDOW_MS = 3_000;
const MEMBERS = 3;

/** The common interface of our group and etcd. */
interface Swapping {
  /** Runs a single compare-and-set. */
  swap(): Promise<void>;
  /**
   * Operations per second with `inFlight` parallel ones. Our group puts `together` of them in one
   * request.
   */
  perSecond(inFlight: number, windowMs: number, together: number): Promise<number>;
  /** Milliseconds from killing the leader to the next successful operation. */
  failOver(): Promise<number>;
}

async function timed(work: () => Promise<void>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}

/** The state after V8 has compiled the hot code, as in a server that has run for weeks. */
async function oneClientLater(ours: Swapping, peer: Swapping): Promise<Row> {
  return {
    ...(await oneClient(ours, peer)),
    measure: 'one client, servers at work for a while, p50',
  };
}

async function oneClient(ours: Swapping, peer: Swapping): Promise<Row> {
  const [a, b]: [number[], number[]] = [[], []];
  for (let n = 0; n < ROUNDS * SWAPS_PER_ROUND; n++) {
    a.push(await timed(() => ours.swap()));
    b.push(await timed(() => peer.swap()));
  }
  const [mine, theirs] = [median(a), median(b)];
  const text = (ms: number): string => `${ms.toFixed(2)} ms`;
  return row(
    'compare-and-set, one client, servers just started, p50',
    text(mine),
    `etcd ${text(theirs)}`,
    mine / theirs,
  );
}

async function manyInFlight(ours: Swapping, peer: Swapping): Promise<readonly Row[]> {
  const mine = IN_A_REQUEST.map((together) => ({ together, rates: [] as number[] }));
  const theirs: number[] = [];
  for (let n = 0; n < ROUNDS; n++) {
    for (const { together, rates } of mine) {
      rates.push(await ours.perSecond(IN_FLIGHT, WINDOW_MS, together));
    }
    theirs.push(await peer.perSecond(IN_FLIGHT, WINDOW_MS, 1));
  }
  const text = (rate: number): string => `${rate.toFixed(0)}/s`;
  return mine.map(({ together, rates }) =>
    row(
      `the same, ${IN_FLIGHT} in flight (ours ${together} to a request)`,
      text(median(rates)),
      `etcd ${text(median(theirs))}`,
      median(rates) / median(theirs),
    ),
  );
}

async function failOvers(ours: Swapping, peer: Swapping): Promise<Row> {
  const [a, b]: [number[], number[]] = [[], []];
  for (let n = 0; n < ROUNDS; n++) {
    a.push(await ours.failOver());
    b.push(await peer.failOver());
  }
  const [mine, theirs] = [Math.max(...a), Math.max(...b)];
  const text = (ms: number): string => `${ms.toFixed(0)} ms`;
  return row(`fail-over, longest of ${ROUNDS}`, text(mine), `etcd ${text(theirs)}`, mine / theirs);
}

const folder = mkdtempSync(join(tmpdir(), 'wn-bench-strong-'));
try {
  const version = execFileSync('etcd', ['--version'], { encoding: 'utf8' }).split('\n', 1)[0] ?? '';
  mkdirSync(join(folder, 'etcd'));
  const peer = await Etcd.start(join(folder, 'etcd'), MEMBERS);
  const ours = await StrongGroup.start(folder, MEMBERS);
  try {
    const rows: Row[] = [];
    for (const measure of [oneClient, manyInFlight, oneClientLater, failOvers]) {
      for (const made of [await measure(ours, peer)].flat()) {
        console.log(`${made.measure}: ${made.ours}, ${made.peer}, ${made.ratio}`);
        rows.push(made);
      }
    }
    const preface = `Medians of interleaved runs, three members each on loopback, both with an election time-out of a second; ${version}.`;
    writeSection('bench:strong', preface, rows);
  } finally {
    peer.stop();
    await ours.stop();
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
