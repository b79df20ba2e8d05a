/**
 * `npm run bench:strong` compares three anchors with etcd under load, and when the leader dies. The
 * runs alternate. Some of our parallel operations share a request, but each is decided separately.
 * Needs `etcd` and `etcdctl`.
 */
import { median, row, type Row } from './measure.js';
import { exitIfMissing } from './needs.js';
import { measureSection } from './results.js';
import { ETCD_NEEDS, etcdName, withBothGroups, type Swapping } from './strongCommit.js';

const ROUNDS = 5;
/** Operations in flight, and in one request of ours. Only the first load is the same for etcd. */
const LOADS = [
  { inFlight: 8, together: 1 },
  { inFlight: 256, together: 32 },
];
const WINDOW_MS = 3_000;

async function manyInFlight(ours: Swapping, peer: Swapping): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const { inFlight, together } of LOADS) {
    const [a, b]: [number[], number[]] = [[], []];
    for (let n = 0; n < ROUNDS; n++) {
      a.push(await ours.perSecond(inFlight, WINDOW_MS, together));
      b.push(await peer.perSecond(inFlight, WINDOW_MS, 1));
    }
    const how =
      together === 1
        ? 'one in each request'
        : `our batches of ${together} against etcd's single writes`;
    const [mine, theirs] = [median(a), median(b)];
    rows.push(
      row(
        `compare-and-set, ${inFlight} in flight, ${how}`,
        `${mine.toFixed(0)}/s`,
        `etcd ${theirs.toFixed(0)}/s`,
        mine / theirs,
      ),
    );
  }
  return rows;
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

exitIfMissing(...ETCD_NEEDS);
await measureSection(
  'bench:strong',
  `Medians of interleaved runs, three members each on loopback, both with an election time-out of a second; ${etcdName()}.`,
  {
    all: (folder) =>
      withBothGroups(folder, async (ours, peer) => [
        ...(await manyInFlight(ours, peer)),
        await failOvers(ours, peer),
      ]),
  },
);
