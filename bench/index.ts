/**
 * `npm run bench:index` compares the CPU time of commands with the last release that used LMDB, and
 * fails if one costs over a fifth more. It builds that release, unless `RELEASE_WN` names its
 * `bin/wn.js`. Arguments select a size: `npm run bench:index -- usual`.
 */
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildRelease } from '../test/support/release.js';
import { paired, row, run, type Row } from './measure.js';
import { measureSection } from './results.js';

const RELEASE_WITH_LMDB = 'e164762a';
const RATIO_MAX = 1.2;
const BODY = 'Plan the review of the budget with the client.\n'.repeat(17);
/** Short commands run this often in a row, because CPU time is reported in hundredths of a second. */
const REPEATS = 3;

/** A workspace of one program, with a commit for every fifth file, and its clone. */
class Workspace {
  private edits = 0;

  constructor(
    private readonly program: string,
    private readonly folder: string,
    private readonly files: number,
  ) {
    mkdirSync(join(folder, 'desk/tasks'), { recursive: true });
    for (let at = 0; at < files; at++) {
      const fields = `status: ${at % 10 === 0 ? 'todo' : 'done'}\nowner: u${at % 9}`;
      writeFileSync(join(folder, `desk/tasks/${at}.md`), `---\n${fields}\n---\n# ${at}\n\n${BODY}`);
    }
    this.cpuMs('desk', 'init --no-recovery-key');
    this.cpuMs('desk', 'commit -m import');
    this.batch();
    this.clone();
  }

  cpuMs(copy: string, line: string, input = ''): number {
    const options = { cwd: join(this.folder, copy), env: { WN_HOME: join(this.folder, 'home') } };
    return run([process.execPath, this.program, ...line.split(' ')], { ...options, input }).cpuMs;
  }

  /** Changes one file before each run. */
  afterEdit(copy: string, line: string): number {
    const file = `${copy}/tasks/${(++this.edits * 37) % this.files}.md`;
    appendFileSync(join(this.folder, file), `Edit ${this.edits}.\n`);
    return this.cpuMs(copy, line);
  }

  batch(): number {
    const rank = ++this.edits;
    const line = (_: unknown, at: number): string => `set tasks/${at}.md rank=${rank}\n`;
    return this.cpuMs('desk', 'batch', Array.from({ length: this.files / 5 }, line).join(''));
  }

  clone(): number {
    rmSync(join(this.folder, 'lap'), { recursive: true, force: true });
    return this.cpuMs('desk', 'clone . ../lap');
  }
}

function repeated(measure: (workspace: Workspace) => number): typeof measure {
  return (workspace) =>
    Array.from({ length: REPEATS }, () => measure(workspace)).reduce((a, b) => a + b) / REPEATS;
}

const COMMANDS: readonly [name: string, rounds: number, (workspace: Workspace) => number][] = [
  ['status', 7, repeated((each) => each.cpuMs('desk', 'status'))],
  ['commit', 3, repeated((each) => each.afterEdit('desk', 'commit -m edit'))],
  ['sync', 3, repeated((each) => each.afterEdit('lap', 'sync -m edit'))],
  ['log', 3, repeated((each) => each.cpuMs('desk', 'log -n 100'))],
  ['list', 3, (each) => each.cpuMs('desk', 'list ready')],
  ['clone', 3, (each) => each.clone()],
  ['reindex', 3, (each) => each.cpuMs('desk', 'reindex')],
  ['batch', 1, (each) => each.batch()],
];

function releaseProgram(folder: string): string {
  return process.env['RELEASE_WN'] ?? buildRelease(RELEASE_WITH_LMDB, folder).at(-1)!;
}

function rows(folder: string, files: number): Row[] {
  const ours = new Workspace(join(import.meta.dirname, '../bin/wn.js'), join(folder, 'new'), files);
  const theirs = new Workspace(releaseProgram(join(folder, 'release')), join(folder, 'old'), files);
  return COMMANDS.map(([name, rounds, measure]) => {
    const { a, b, ratio } = paired(
      rounds,
      () => measure(ours),
      () => measure(theirs),
    );
    if (ratio > RATIO_MAX) process.exitCode = 1;
    const what = `\`wn ${name}\`, ${files.toLocaleString('en')} files`;
    return row(what, `${a.toFixed(0)} ms`, `with LMDB ${b.toFixed(0)} ms`, ratio);
  });
}

await measureSection(
  'bench:index',
  `CPU time, beside that of commit \`${RELEASE_WITH_LMDB}\`, whose index was LMDB's. The programs alternate in one run, and times are medians. \`wn batch\` makes a commit for every fifth file, and is a single run.`,
  { usual: (folder) => rows(folder, 500), large: (folder) => rows(folder, 5_000) },
);
