/** What the slow reading costs an idle anchor: a month of hourly slices, on a clock that skips ahead. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkForDamage } from '../src/app/workspace/healing.js';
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
  Object.assign(replica.ports, { clock: Object.create(clock, { wallMs: { value: () => nowMs } }) });
  const shared = new SharedReplica(replica, clock);
  const start = process.cpuUsage();
  let passes = 0;
  for (const endMs = nowMs + SCRUB_PASS_MS; nowMs < endMs; nowMs += SCRUB_INTERVAL_MS)
    if (await checkForDamage(shared, { bytesMax: Infinity })) passes += 1;
  const { user, system } = process.cpuUsage(start);
  assert(
    passes > 0 && !replica.knownDamage.isAny,
    'the month must read everything, and find nothing',
  );
  await repository.close();
  const cpuMs = (user + system) / 1_000;
  const percent = (100 * cpuMs) / SCRUB_PASS_MS;
  assert(percent < CORE_PERCENT_MAX, `the slow reading takes ${percent} % of a core`);
  const ours = `${(cpuMs / 1_000).toFixed(1)} s for ${passes} passes, ${percent.toFixed(5)} % of a core`;
  const limit = `limit ${CORE_PERCENT_MAX} %`;
  return [
    row('CPU of the slow reading of 1 GiB in 30 days', ours, limit, percent / CORE_PERCENT_MAX),
  ];
}

await measureSection(
  'bench:scrub',
  'One process runs the 720 hourly slices that an anchor runs in a month, without the pauses.',
  { month },
);
