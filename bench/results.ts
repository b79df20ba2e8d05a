/** Reports a benchmark's rows with version and machine: in `docs/reference/figures.md`, or printed. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { table, type Row } from './measure.js';
import { exitIfMissing, whatIsMissing, type Need } from './needs.js';

const FILE = join(import.meta.dirname, '../docs/reference/figures.md');

interface Measurement {
  /** Gets an empty folder, which is removed afterwards. */
  (folder: string): Row[] | Promise<Row[]>;
  readonly needs?: readonly Need[];
}

export function needing(needs: readonly Need[], measurement: Measurement): Measurement {
  return Object.assign((folder: string) => measurement(folder), { needs });
}

/**
 * Runs the measurements that the script's arguments name, and prints their table. Without arguments,
 * runs all, and passes the table to `writeSection` unless one fails. Then ends the process.
 */
export async function measureSection(
  script: string,
  preface: string,
  measurements: Readonly<Record<string, Measurement>>,
): Promise<never> {
  const [chosen, all] = [process.argv.slice(2), Object.keys(measurements)];
  if (!chosen.every((name) => all.includes(name))) throw new Error(`choose from: ${all.join(' ')}`);
  exitIfMissing();
  // A missing or failing peer must not cost the other rows.
  const possible = (chosen.length === 0 ? all : chosen).filter((name) => {
    const missing = whatIsMissing(measurements[name]!.needs ?? []);
    if (missing.length === 0) return true;
    console.error(`${name} is left out: ${missing.join('; ')}`);
    process.exitCode = 1;
    return false;
  });
  const rows: Row[] = [];
  for (const name of possible) {
    const folder = mkdtempSync(join(tmpdir(), 'wn-bench-'));
    try {
      const made = await measurements[name]!(folder);
      for (const { measure, ours, peer, ratio } of made)
        console.error(`${measure}: ${ours}; ${peer}; ${ratio}`);
      rows.push(...made);
    } catch (error) {
      console.error(`${name} failed:`, error);
      process.exitCode = 1;
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
  if (chosen.length === 0 && process.exitCode === undefined) writeSection(script, preface, rows);
  else if (rows.length > 0) console.log(`\n${table(rows)}`);
  // A failed measurement may have left a server or a watch, which would keep this process alive.
  process.exit();
}

/**
 * Prints this script's section. If the page has a heading for the script, also replaces that
 * section, and leaves the others unchanged. `rows` may also be a finished table.
 */
export function writeSection(script: string, preface: string, rows: readonly Row[] | string): void {
  const body = typeof rows === 'string' ? rows : table(rows);
  const heading = `## npm run ${script}`;
  const section = `${heading}\n\nVersion ${version()}, ${today()}, ${machine()}. ${preface}\n\n${body}`;
  const [head = '', ...others] = readFileSync(FILE, 'utf8')
    .split(/\n(?=## )/)
    .map((part) => part.trimEnd());
  const at = others.findIndex((other) => other.split('\n', 1)[0] === heading);
  console.log(`\n${section}`);
  if (at === -1) return;
  others[at] = section;
  writeFileSync(FILE, [head, ...others].map((part) => `${part.trimEnd()}\n`).join('\n'));
}

function version(): string {
  const text = readFileSync(join(import.meta.dirname, '../package.json'), 'utf8');
  return (JSON.parse(text) as { version: string }).version;
}

function today(): string {
  return new Date().toISOString().slice(0, 10);
}

function machine(): string {
  const git = execFileSync('git', ['--version'], { encoding: 'utf8' }).trim();
  const memory = Math.round(totalmem() / 2 ** 30);
  // The benchmark itself causes a load of up to three. Anything above that comes from other
  // programs.
  const load = `load average ${Math.round(loadavg()[1] ?? 0)}`;
  return `${cpus().length} × ${cpus()[0]?.model ?? ''}, ${memory} GiB, Node ${process.version}, ${git}, ${load}`;
}
