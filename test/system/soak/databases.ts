/**
 * Two `sqlite3` processes write into the same databases, one for each journal mode, on two devices
 * that run `wn up`. Meanwhile the network is cut and `wn` is killed. Each version in the history must
 * be intact, and each committed row must be in the file or in a version that `wn conflicts` lists.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConflictResult } from '../../../src/app/results/conflict.js';
import { Seeded } from '../../sim/random.js';
import type { Device } from '../../support/device.js';
import { startWn } from '../../support/program.js';
import { startServer } from '../support/privateDht.js';
import { query, SqliteShell } from '../support/sqlite.js';
import { TwoHomes, until } from '../support/twoHomes.js';

const MODES = ['wal', 'delete'] as const;
const ROWS_PER_TRANSACTION = 8;
const RECOVERY_MS_MAX = 120_000;

type Mode = (typeof MODES)[number];

const fileOf = ({ root }: Device, mode: Mode): string => join(root, `${mode}.db`);

/** Returns its figures. */
export async function runDatabases(seed: number, minutes: number): Promise<string> {
  const figures: string[] = [];
  await TwoHomes.use({ routers: ['usual', 'usual'] }, async (homes) => {
    await homes.start();
    const { desk, lap } = homes;
    const schema = 'create table rows(name primary key, filler)';
    for (const mode of MODES) query(fileOf(desk, mode), `pragma journal_mode=${mode}; ${schema}`);
    await untilEqual(homes);
    const random = new Seeded(seed);
    const end = AbortSignal.timeout(minutes * 60_000);
    const rows: Record<Mode, string[]> = { wal: [], delete: [] };
    const [cuts, kills] = await Promise.all([
      cutNetwork(homes, random.fork(), end),
      killProcesses(homes, random.fork(), end),
      ...[desk, lap].map((device) => writeRows(device, rows, random.fork(), end)),
    ]);
    await untilEqual(homes);
    await homes.saveOnBothSides();
    for (const each of homes.processes) await each.stop();
    figures.push(`${cuts} cuts, ${kills} kills`);
    for (const mode of MODES) figures.push(await check(homes, mode, rows[mode]));
  });
  return figures.join('\n');
}

async function writeRows(
  device: Device,
  rows: Record<Mode, string[]>,
  random: Seeded,
  end: AbortSignal,
): Promise<void> {
  const shell = new SqliteShell();
  let count = 0;
  try {
    while (!end.aborted) {
      const mode = random.pick(MODES);
      await shell.open(fileOf(device, mode));
      for (let left = random.int(1, 3); left > 0; left--) {
        const names = Array.from(
          { length: ROWS_PER_TRANSACTION },
          () => `${device.name}-${++count}`,
        );
        const values = names.map((name) => `('${name}', zeroblob(3000))`).join();
        // With so small a cache, SQLite writes pages before the transaction ends.
        await shell.run('pragma cache_size=1; begin;', `insert into rows values ${values};`);
        await sleep(random.int(0, 1_200));
        const commits = random.chance(0.8);
        await shell.run(commits ? 'commit;' : 'rollback;');
        if (commits) rows[mode].push(...names);
        await sleep(random.int(0, 1_000));
      }
      await shell.close();
      await sleep(random.int(0, 4_000));
    }
  } finally {
    await shell.kill();
  }
}

async function cutNetwork({ lab }: TwoHomes, random: Seeded, end: AbortSignal): Promise<number> {
  for (let cuts = 0; ; cuts++) {
    await sleep(random.int(15_000, 35_000));
    if (end.aborted) return cuts;
    const home = random.pick(['a', 'b'] as const);
    lab.setOnline(home, false);
    await sleep(random.int(1_000, 15_000));
    lab.setOnline(home, true);
  }
}

async function killProcesses(homes: TwoHomes, random: Seeded, end: AbortSignal): Promise<number> {
  for (let kills = 0; ; kills++) {
    await sleep(random.int(10_000, 35_000));
    if (end.aborted) return kills;
    const index = kills % 2;
    const { child } = homes.processes[index]!;
    assert.equal(child.exitCode, null, 'wn up has ended by itself');
    child.kill('SIGKILL');
    await once(child, 'close');
    const started = await startServer([homes.desk, homes.lap][index]!, ['up', '--foreground']);
    homes.processes = homes.processes.with(index, started);
  }
}

function untilEqual({ desk, lap }: TwoHomes): Promise<void> {
  const isEqual = (mode: Mode): boolean =>
    existsSync(fileOf(lap, mode)) &&
    readFileSync(fileOf(lap, mode)).equals(readFileSync(fileOf(desk, mode)));
  return until('equal databases', () => MODES.every(isEqual), RECOVERY_MS_MAX);
}

function rowsOfIntact(file: string): readonly string[] {
  const [verdict, ...names] = query(file, 'pragma integrity_check; select name from rows');
  assert.equal(verdict, 'ok', file);
  return names;
}

/** The rows of each version in the history, by commit. */
async function readVersions({ desk, folder }: TwoHomes, path: string) {
  const { result } = await desk.json(['log', path, '--limit', '1000']);
  const { items, next } = result as { items: { commit: string }[]; next: unknown };
  assert.equal(next, null);
  const versions = new Map<string, readonly string[]>();
  for (const { commit } of items) {
    const line = ['-C', desk.root, 'show', path, '--raw', '--at', commit];
    const file = join(folder, `${commit}-${path}`);
    writeFileSync(file, await buffer(startWn(line, { env: { WN_HOME: desk.home } }).stdout));
    versions.set(commit, rowsOfIntact(file));
  }
  return versions;
}

async function check(homes: TwoHomes, mode: Mode, rows: readonly string[]): Promise<string> {
  const path = `${mode}.db`;
  const versions = await readVersions(homes, path);
  const committed = new Set(rows);
  const strays = [...versions.values()].flat().filter((row) => !committed.has(row));
  assert.deepEqual(strays, [], `the history of ${path} has rows that were rolled back`);
  const rowsIn = (conflicts: readonly ConflictResult[]): readonly string[] =>
    conflicts.flatMap(({ lost }) => lost.flatMap(({ commit }) => versions.get(commit ?? '') ?? []));
  const missingIn = (...kept: (readonly string[])[]): readonly string[] => {
    const all = new Set(kept.flat());
    return rows.filter((row) => !all.has(row));
  };
  const filesOf = ({ root }: Device): readonly string[] =>
    readdirSync(root).flatMap((name) => (name.startsWith(mode) ? join(root, name) : []));
  const listed: ConflictResult[] = [];
  for (const device of [homes.desk, homes.lap]) {
    const { result } = await device.json(['conflicts', path]);
    const { items, typedOver = [] } = result as {
      items: ConflictResult[];
      typedOver?: ConflictResult[];
    };
    const missing = missingIn(rowsIn(items), ...filesOf(device).map(rowsOfIntact));
    assert.deepEqual(
      missing,
      [],
      `${device.name} has these rows of ${path} in no file or conflict`,
    );
    listed.push(...items, ...typedOver);
  }
  const inFile = rowsOfIntact(fileOf(homes.desk, mode));
  assert.deepEqual(
    missingIn(inFile, rowsIn(listed)),
    [],
    `no listed version of ${path} has these rows`,
  );
  const copies = filesOf(homes.desk).length - 1;
  return `${path}: ${versions.size} intact versions, ${rows.length} rows, ${inFile.length} of them in the file, ${copies} conflict copies`;
}
