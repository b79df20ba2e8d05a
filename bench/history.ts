/** The cost of an edit in a file with a long history, beside the same edit in a new file. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Repository } from '../src/app/workspace/repository.js';
import { growHistory, makeCopies, openCopy, passCommits, wnIn, type Copy } from './longHistory.js';
import { median, row, type Row } from './measure.js';
import { PLAN, withEditNumber } from './plan.js';

type Copies = readonly [Copy, Copy];
/** Times in ms, by what was measured. */
type Times = Map<string, number[]>;

const COMMITS = 10_000;
const ROUNDS = { running: 60, fresh: 7 };

export async function historyRows(folder: string): Promise<Row[]> {
  const [young, old] = [makeCopies(join(folder, 'new')), makeCopies(join(folder, 'old'))];
  await growHistory(old, PLAN, COMMITS);
  const [ofNew, ofOld] = [await timesOf(young), await timesOf(old)];
  return [...ofOld].map(([what, times]) => {
    const [a, b] = [median(times), median(ofNew.get(what) ?? [])];
    return row(
      `10,000 commits to a file: ${what}`,
      `${a.toFixed(1)} ms`,
      `new file ${b.toFixed(1)} ms`,
      a / b,
    );
  });
}

export async function timesOf(copies: Copies): Promise<Times> {
  const times: Times = new Map();
  const note = (what: string, ms: number): void =>
    void times.set(what, [...(times.get(what) ?? []), ms]);
  let number = COMMITS;
  const edit = (side: 0 | 1): void => {
    const file = join(copies[side].root, PLAN);
    writeFileSync(file, withEditNumber(readFileSync(file, 'utf8'), (number += 2) + side));
  };
  const [desk, lap] = copies;
  for (let round = 0; round < ROUNDS.fresh; round += 1) {
    edit(0);
    note('`wn commit`, CPU', wnIn(desk, 'commit', '-m', 'edit').cpuMs);
    edit(1);
    note('`wn sync` with a merge, CPU', wnIn(lap, 'sync', '-m', 'edit').cpuMs);
  }
  const both = [await openCopy(desk), await openCopy(lap)] as const;
  await passCommits(both[1], both[0]);
  const timed = async (what: string, work: () => Promise<unknown>) => {
    const started = performance.now();
    await work();
    note(`${what} in a running process`, performance.now() - started);
  };
  const commit = ({ own }: Repository) => own.commit({ message: null });
  for (let round = 0; round < ROUNDS.running; round += 1) {
    const [side, other] = round % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const);
    edit(side);
    await timed('commit', () => commit(both[side]));
    await timed('receive and write', () => passCommits(both[side], both[other]));
    edit(0);
    edit(1);
    for (const repository of both) await commit(repository);
    await timed('receive, merge and write', () => passCommits(both[side], both[other]));
    await passCommits(both[other], both[side]);
  }
  for (const repository of both) await repository.close();
  return times;
}
