/** What the slow reading costs an idle anchor: its slices, on a clock that skips ahead. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkForDamage } from '../src/app/workspace/healing.js';
import { UpkeepBudget } from '../src/repo/upkeep/budget.js';
import { SCRUB_INTERVAL_MS, SCRUB_PASS_MS } from '../src/repo/upkeep/scrub.js';
import { SharedReplica } from '../src/sync/shared.js';
import { makeCopies, openCopy, wnIn } from './longHistory.js';
import { row, type Row } from './measure.js';
import { measureSection } from './results.js';

const FILES = 16;
const FILE_BYTES = 64 * 1024 ** 2;
const CORE_PERCENT_MAX = 1;

async function month(folder: string): Promise<Row[]> {
  const [desk] = makeCopies(folder);
  for (let at = 0; at < FILES; at++) {
    writeFileSync(join(desk.root, 'video.bin'), randomBytes(FILE_BYTES));
    wnIn(desk, 'commit', '--force', '-m', 'video');
  }
  rmSync(join(desk.root, 'video.bin'));
  const repository = await openCopy(desk);
  const { replica } = repository;
  const { clock } = replica.ports;
  let nowMs = clock.wallMs();
  const later = Object.create(clock, { wallMs: { value: () => nowMs } }) as typeof clock;
  Object.assign(replica.ports, { clock: later });
  const shared = new SharedReplica(replica, clock);
  const cpuMsOf = async (slices: number, everyMs: number): Promise<number> => {
    const start = process.cpuUsage();
    for (let slice = 0; slice < slices; slice++) {
      nowMs += everyMs;
      await checkForDamage(shared, { budget: new UpkeepBudget('server') });
    }
    const { user, system } = process.cpuUsage(start);
    return (user + system) / 1_000;
  };
  // The first of these ends the pass that has begun.
  await cpuMsOf(2, SCRUB_PASS_MS);
  const rows = [
    share('all of 1 GiB once in 28 days', await cpuMsOf(1, SCRUB_PASS_MS), SCRUB_PASS_MS),
    share('a day of hourly slices', await cpuMsOf(24, SCRUB_INTERVAL_MS), 24 * SCRUB_INTERVAL_MS),
  ];
  assert(!replica.knownDamage.isAny, 'the slow reading has found damage');
  await repository.close();
  return rows;
}

function share(what: string, cpuMs: number, withinMs: number): Row {
  const percent = (100 * cpuMs) / withinMs;
  assert(percent < CORE_PERCENT_MAX, `${what} takes ${percent} % of a core`);
  const ours = `${(cpuMs / 1_000).toFixed(1)} s, ${percent.toFixed(4)} % of a core`;
  return row(`CPU: ${what}`, ours, `limit ${CORE_PERCENT_MAX} %`, percent / CORE_PERCENT_MAX);
}

await measureSection(
  'bench:scrub',
  'One process runs the slow reading of an idle anchor on a copy with 1 GiB, without the pauses.',
  { month },
);
