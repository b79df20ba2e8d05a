/**
 * Compare-and-set operations of three anchors, beside an etcd cluster of three members (Debian's
 * package). Both use the same machine and disk. Each operation of ours is signed by its author, and
 * certified by a majority before it is answered.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Etcd } from './etcd.js';
import { StrongGroup } from './group.js';
import { median, row, type Row } from './measure.js';
import { ETCD_PROGRAMS, library } from './needs.js';

export const ETCD_NEEDS = [...ETCD_PROGRAMS, library('etcd3')];

const MEMBERS = 3;
const SWAPS = 1_000;
/** V8 optimises a function only after thousands of calls. etcd needs less time. */
const [WARM_UP_CLIENTS, WARM_UP_MS] = [2, 20_000];

/** The common interface of our group and etcd. */
export interface Swapping {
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

/** Such as `etcd 3.4.23`. Throws if etcd isn't installed. */
export function etcdName(): string {
  const text = execFileSync('etcd', ['--version'], { encoding: 'utf8' });
  return `etcd ${/[\d.]+/.exec(text)?.[0] ?? ''}`;
}

/** Starts both groups for `measure`, and stops them afterwards. */
export async function withBothGroups(
  folder: string,
  measure: (ours: Swapping, peer: Swapping) => Promise<Row[]>,
): Promise<Row[]> {
  mkdirSync(join(folder, 'etcd'));
  const peer = await Etcd.start(join(folder, 'etcd'), MEMBERS);
  try {
    const ours = await StrongGroup.start(folder, MEMBERS);
    return await measure(ours, peer).finally(() => ours.stop());
  } finally {
    peer.stop();
  }
}

export function strongCommitRows(folder: string): Promise<Row[]> {
  const peerName = etcdName();
  return withBothGroups(folder, async (ours, peer) => {
    const what = 'one strong commit, three anchors';
    const fresh = await oneClientRow(`${what} that have just started`, peerName, ours, peer);
    await ours.perSecond(WARM_UP_CLIENTS, WARM_UP_MS, 1);
    await peer.perSecond(WARM_UP_CLIENTS, WARM_UP_MS / 4, 1);
    return [
      fresh,
      await oneClientRow(`the same, after ${WARM_UP_MS / 1_000} s of work`, peerName, ours, peer),
    ];
  });
}

async function oneClientRow(
  measure: string,
  peerName: string,
  ours: Swapping,
  peer: Swapping,
): Promise<Row> {
  const [a, b]: [number[], number[]] = [[], []];
  for (let n = 0; n < SWAPS; n++) {
    a.push(await timed(() => ours.swap()));
    b.push(await timed(() => peer.swap()));
  }
  const [mine, theirs] = [median(a), median(b)];
  return row(
    measure,
    `${mine.toFixed(2)} ms`,
    `${peerName} ${theirs.toFixed(2)} ms`,
    mine / theirs,
  );
}

async function timed(work: () => Promise<void>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}
