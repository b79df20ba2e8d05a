/**
 * `node --import ./scripts/typescript.mjs bench/repeatedMerges.ts [ROUNDS]`: two devices each add a line to their own section of a note,
 * commit and sync. Compares the CPU time of the last rounds with that of two devices that take turns,
 * and so never merge. Both run the same commands. The earlier rounds run in this process.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeCopies, openCopy, passCommits, wnIn, type Copy } from './longHistory.js';
import { paired } from './measure.js';
import { PLAN } from './plan.js';

const MEASURED_ROUNDS = 9;
const RATIO_MAX = 1.5;
const NOTE = '# Plan\n\n## Desk\n\n- Begin.\n\n## Lap\n\n- Go on.\n\n## End\n';

let lines = 0;

function addLine({ root }: Copy, nextHeading: string): void {
  const [path, end] = [join(root, PLAN), `\n## ${nextHeading}`];
  const line = `- This is line ${(lines += 1)} of the plan.\n`;
  writeFileSync(path, readFileSync(path, 'utf8').replace(end, line + end));
}

/** Returns a function that runs one more round with commands, and gives their CPU time. */
async function prepare(folder: string, rounds: number, takesTurns: boolean): Promise<() => number> {
  const [desk, lap] = makeCopies(folder);
  writeFileSync(join(lap.root, PLAN), NOTE);
  wnIn(lap, 'sync', '-m', 'sections');
  const [one, other] = [await openCopy(desk), await openCopy(lap)];
  await one.own.updateFiles();
  for (let round = 0; round < rounds; round += 1) {
    addLine(desk, 'Lap');
    await one.own.commit({ message: 'desk' });
    if (takesTurns) await passCommits(one, other);
    addLine(lap, 'End');
    await other.own.commit({ message: 'lap' });
    await passCommits(other, one);
    if (!takesTurns) await passCommits(one, other);
  }
  await one.close();
  await other.close();
  const commit = (copy: Copy, nextHeading: string): number => {
    addLine(copy, nextHeading);
    return wnIn(copy, 'commit', '-m', 'line').cpuMs;
  };
  const sync = (): number => wnIn(lap, 'sync').cpuMs;
  return takesTurns
    ? () => commit(desk, 'Lap') + sync() + commit(lap, 'End') + sync()
    : () => commit(desk, 'Lap') + commit(lap, 'End') + sync() + sync();
}

const rounds = Number(process.argv[2] ?? 1_000);
const scratch = mkdtempSync(join(tmpdir(), 'wn-merges-'));
try {
  const { a, b, ratio } = paired(
    MEASURED_ROUNDS,
    await prepare(join(scratch, 'merges'), rounds, false),
    await prepare(join(scratch, 'turns'), rounds, true),
  );
  console.log(
    `after ${rounds} rounds: ${a.toFixed(0)} ms with merges, ${b.toFixed(0)} ms in turns, ${ratio.toFixed(2)} ×`,
  );
  if (ratio > RATIO_MAX) process.exitCode = 1;
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
