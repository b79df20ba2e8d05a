/**
 * `npm run bench:growth` runs each everyday command in a small workspace, and in one that is ten times
 * as large in one respect. It fails if CPU time or memory grow faster than the command's work.
 * Arguments select the respects: `npm run bench:growth -- files devices`.
 */
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { InProcessDevice } from '../test/support/inProcessDevice.js';
import { addBuilds } from './earlierBuilds.js';
import { growHistory, makeCopies, wnIn, type Copy } from './longHistory.js';
import { medianSample, run, type Sample } from './measure.js';
import { exitIfMissing } from './needs.js';
import { PLAN, planText } from './plan.js';
import { writeSection } from './results.js';

type Copies = readonly [desk: Copy, lap: Copy];

interface Dimension {
  readonly unit: string;
  readonly small: number;
  /** Adds `count` of the unit to the workspace. */
  readonly grow: (copies: Copies, count: number) => void | Promise<void>;
  /** The commands whose work grows with the unit. The cost of the others must stay flat. */
  readonly linear: readonly string[];
}

const FACTOR = 10;
const ROUNDS = 3;
/** The limits for the ratio of two costs. They leave room for noise and for V8's lazy collector. */
const RATIO_MAX = { flat: 2, linear: 1.2 * FACTOR };
const TASK = 'task.md';
/** A file that is committed before the workspace grows. */
const NOTE = 'note.md';
/** Only the first task is open. */
const taskText = (n: number): string =>
  `---\nstatus: ${n === 0 ? 'todo' : 'done'}\n---\n# Task ${n}\n\nPlan the review.\n`;

/** In the order in which they run in each round, after an edit of the plan. `start` is a time before the growth. */
const COMMANDS: Readonly<Record<string, (round: number, start: string) => readonly string[]>> = {
  status: () => ['status'],
  diff: () => ['diff'],
  commit: () => ['commit', '-m', 'edit'],
  sync: () => ['sync'],
  log: () => ['log', '--limit', '20'],
  'log --each FILE': () => ['log', '--each', '--limit', '20', PLAN],
  show: () => ['show', PLAN],
  'show --at': () => ['show', PLAN, '--at', '@~1'],
  'show NOTE --at START': (_, start) => ['show', NOTE, '--at', start],
  'diff NOTE --from START': (_, start) => ['diff', NOTE, '--from', start],
  undo: () => ['undo'],
  'list ready': () => ['list', 'ready'],
  'list owner=ann': () => ['list', 'owner=ann'],
  new: (round) => ['new', `new-${round}.md`],
  set: (round) => ['set', TASK, `round=${round}`],
  claim: () => ['claim', TASK],
  release: () => ['release', TASK],
  clone: () => ['clone', '.', '../clone'],
};

const AFTER_REBOOT = 'status, after a reboot';
/** A device that missed all the growth comes back with an edit of the plan. */
const [RETURN, AFTER_RETURN] = ['sync, after months', 'commit, after that sync'];

const DIMENSIONS: Readonly<Record<string, Dimension>> = {
  files: {
    unit: 'files',
    small: 500,
    grow([desk], count) {
      mkdirSync(join(desk.root, 'tasks'));
      for (let n = 0; n < count; n++) writeFileSync(join(desk.root, `tasks/${n}.md`), taskText(n));
    },
    // These look at each file. The log shows the commit that added them all, and a release
    // warns of uncommitted work.
    linear: ['status', 'diff', 'commit', 'list owner=ann', 'log', 'release', 'clone'],
  },
  commits: {
    unit: 'commits',
    small: 2_000,
    grow: ([desk], count) => runBatch(desk, count, (n) => `set old.md n=${n}`),
    linear: ['clone'],
  },
  entries: {
    unit: 'strong entries',
    small: 500,
    grow: ([desk], count) => runBatch(desk, count, (n) => `set old.md n=${n} --strong`),
    linear: ['clone'],
  },
  devices: {
    unit: 'devices',
    small: 5,
    async grow([desk], count) {
      const folder = join(desk.root, '..');
      for (let n = 0; n < count; n++) {
        const device = new InProcessDevice(join(folder, `device-${n}`), `device-${n}`);
        await device.in(folder).json(['join', join(folder, 'ticket'), device.root]);
        device.write(`of-${n}.md`, taskText(n));
        await device.json(['sync', '-m', 'new']);
      }
    },
    linear: ['sync', 'clone'],
  },
  runners: {
    unit: 'CI builds',
    small: 30,
    grow: ([desk], count) => addBuilds(desk, join(desk.root, '../ticket'), count),
    // An exchange compares the heads of all logs, and each build has a log.
    linear: ['sync', 'claim', 'release', 'clone'],
  },
  size: {
    unit: 'kB in the file',
    small: 80,
    grow([desk], kilobytes) {
      const line = (n: number): string => `Sentence ${n} is long enough to wrap.`.padEnd(49) + '\n';
      const lines = Array.from({ length: 20 * kilobytes }, (_, n) => line(n));
      writeFileSync(join(desk.root, PLAN), planText() + lines.join(''));
    },
    linear: ['status', 'diff', 'commit', 'sync', 'show', 'show --at', 'undo', 'clone'],
  },
  history: {
    unit: 'edits of the file',
    small: 400,
    grow: (copies, count) => growHistory(copies, PLAN, count),
    linear: ['clone'],
  },
};

function runBatch({ root, home }: Copy, count: number, lineOf: (n: number) => string): void {
  const lines = ['new old.md', ...Array.from({ length: count }, (_, n) => lineOf(n))];
  const wn = [process.execPath, join(import.meta.dirname, '../bin/wn.js'), 'batch'];
  run(wn, { cwd: root, env: { WN_HOME: home }, input: `${lines.join('\n')}\n` });
}

function commitLine(copy: Copy, path: string, line: string): Sample {
  appendFileSync(join(copy.root, path), `${line}\n`);
  return wnIn(copy, 'commit', '-m', 'edit');
}

function statusAfterReboot(copy: Copy): Sample {
  writeFileSync(join(copy.root, '.wn/index/boot'), 'an earlier boot');
  return wnIn(copy, 'status');
}

function isLinear({ linear }: Dimension, name: string): boolean {
  return name === RETURN || linear.includes(name.split(',')[0]!);
}

/** The median cost of each command. The least would hide what only an earlier round makes slow. */
async function costsWith(dimension: Dimension, count: number): Promise<Map<string, Sample>> {
  const folder = mkdtempSync(join(tmpdir(), 'wn-bench-'));
  try {
    const copies = makeCopies(folder, 'write,strong');
    const [desk, lap] = copies;
    writeFileSync(join(desk.root, TASK), taskText(0));
    commitLine(desk, NOTE, 'The first version.');
    const away = { root: join(folder, 'away'), home: join(folder, 'away-home') };
    wnIn({ ...away, root: folder }, 'join', 'ticket', away.root);
    commitLine(away, PLAN, '- written offline.');
    const start = new Date().toISOString();
    await dimension.grow(copies, count);
    appendFileSync(join(desk.root, NOTE), 'The second version.\n');
    wnIn(desk, 'commit', '--force', '-m', 'grown');
    wnIn(lap, 'sync');
    const samples = new Map(Object.keys(COMMANDS).map((name) => [name, [] as Sample[]]));
    for (let round = 0; round < ROUNDS; round++) {
      appendFileSync(join(lap.root, PLAN), `- added in round ${round}.\n`);
      for (const [name, words] of Object.entries(COMMANDS)) {
        // A clone takes long enough for one run to do.
        if (name !== 'clone' || round === 0)
          samples.get(name)!.push(wnIn(lap, ...words(round, start)));
      }
    }
    const inRounds = (measure: () => Sample): Sample[] => Array.from({ length: ROUNDS }, measure);
    samples.set(
      AFTER_REBOOT,
      inRounds(() => statusAfterReboot(lap)),
    );
    samples.set(RETURN, [wnIn(away, 'sync')]);
    samples.set(
      AFTER_RETURN,
      inRounds(() => commitLine(desk, PLAN, '- added later.')),
    );
    return new Map([...samples].map(([name, all]) => [name, medianSample(all)]));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

exitIfMissing();
const chosen = process.argv.slice(2).filter((name) => name in DIMENSIONS);
const names = [...Object.keys(COMMANDS), AFTER_REBOOT, RETURN, AFTER_RETURN];
const columns = [['command', '---', ...names.map((name) => name.replace(/^[^,]+/, '`$&`'))]];
for (const [key, dimension] of Object.entries(DIMENSIONS)) {
  if (chosen.length > 0 && !chosen.includes(key)) continue;
  const { unit, small } = dimension;
  const [few, many] = [
    await costsWith(dimension, small),
    await costsWith(dimension, FACTOR * small),
  ];
  const cells = names.map((name) => {
    const [a, b] = [few.get(name)!, many.get(name)!];
    const both = (of: (sample: Sample) => number): string =>
      `${of(a).toFixed(0)} → ${of(b).toFixed(0)}`;
    const cell = `${both(({ cpuMs }) => cpuMs)} ms, ${both(({ rssMiB }) => rssMiB)} MiB`;
    const ratio = Math.max(b.cpuMs / a.cpuMs, b.rssMiB / a.rssMiB);
    if (ratio <= RATIO_MAX[isLinear(dimension, name) ? 'linear' : 'flat']) return cell;
    console.error(`wn ${name} grows too fast with the ${unit}: ${cell}`);
    process.exitCode = 1;
    return `**${cell}**`;
  });
  console.error(`${unit}: ${names.map((name, at) => `${name} ${cells[at]!}`).join('; ')}`);
  const counts = [small, FACTOR * small].map((count) => count.toLocaleString('en'));
  columns.push([`${counts.join(' → ')} ${unit}`, '---', ...cells]);
}
const table = columns[0]!
  .map((_, line) => `| ${columns.map((column) => column[line]).join(' | ')} |\n`)
  .join('');
console.log(table);
if (chosen.length === 0) {
  const preface = `CPU time and peak memory of whole commands, the median of ${ROUNDS} runs (one for \`clone\`, and for the device that syncs after it has missed all the growth). Each round begins with one new line in the file. The remote is a folder, so \`sync\`, \`claim\` and \`release\` include the work of both sides. A bold cell grows faster than the command's work.`;
  writeSection('bench:growth', preface, table);
}
