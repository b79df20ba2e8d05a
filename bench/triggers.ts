/**
 * `npm run bench:triggers` measures how soon a trigger's run starts (`start`), and what 10,000 earlier
 * runs add to the commands that read a trigger (`runs`).
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { OpenWorkspace } from '../src/library/api.js';
import { AnchorProcess } from '../test/support/anchor.js';
import { onWorkerEvent } from '../test/system/support/fleet.js';
import { COLD, median, row, run, type Row } from './measure.js';
import { measureSection } from './results.js';

const { openWorkspace } = createRequire(import.meta.url)('../dist/library.cjs') as {
  readonly openWorkspace: OpenWorkspace;
};
const WN = join(import.meta.dirname, '../bin/wn.js');
const ROUNDS = 15;
const [FEW_RUNS, MANY_RUNS] = [10, Number(process.env['RUNS'] ?? 10_000)];

class Copy {
  readonly env: Record<string, string>;

  constructor(readonly root: string) {
    this.env = { ...COLD, WN_HOME: `${root}-home` };
    mkdirSync(root, { recursive: true });
  }

  wn(...words: string[]): number {
    return run([process.execPath, WN, ...words], { cwd: this.root, env: this.env }).wallMs;
  }

  edit(text: number): void {
    writeFileSync(join(this.root, 'app.c'), `${text}\n`);
  }

  begin(): void {
    this.edit(0);
    this.wn('init', '--no-recovery-key');
    this.wn('commit', '-m', 'start');
  }

  /** `ended` resolves at the end of the next run. */
  startWorker() {
    const env = { ...process.env, ...this.env };
    const child = spawn(process.execPath, [WN, '--json', 'worker'], {
      cwd: this.root,
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    let next = Promise.withResolvers<void>();
    onWorkerEvent(child.stdout, ({ state }) => state === 'running' || next.resolve());
    return {
      ended: () => (next = Promise.withResolvers<void>()).promise,
      stop: () => (child.kill(), once(child, 'exit')),
    };
  }
}

async function startRows(folder: string): Promise<Row[]> {
  const [desk, host] = [new Copy(join(folder, 'desk')), new Copy(join(folder, 'host'))];
  const [ticket, started] = [join(folder, 'ticket'), join(folder, 'started')];
  const anchor = await AnchorProcess.start(join(folder, 'anchor'));
  desk.begin();
  desk.wn('anchors', 'add', anchor.address, '--timeout', '120s');
  desk.wn('invite', '--act', 'write,strong,execute', '--out', ticket);
  desk.wn(
    'job',
    'submit',
    '--name',
    'ci',
    '--on',
    'app.c',
    '--',
    'sh',
    '-c',
    'date +%s%3N > "$0"',
    started,
  );
  desk.wn('sync');
  host.wn('join', ticket, '.');
  const worker = host.startWorker();
  const [delays, syncs]: [number[], number[]] = [[], []];
  try {
    await worker.ended();
    for (let round = 1; round <= ROUNDS; round++) {
      await setTimeout(2_000);
      desk.edit(round);
      const [ended, typedMs] = [worker.ended(), Date.now()];
      syncs.push(desk.wn('sync', '-m', 'edit'));
      await ended;
      delays.push(Number(readFileSync(started, 'utf8')) - typedMs);
    }
  } finally {
    await worker.stop();
    await anchor.stop('SIGTERM');
  }
  const [delayMs, syncMs] = [median(delays), Math.round(median(syncs))];
  const ours = `${delayMs} ms, at most ${Math.max(...delays)} ms`;
  return [
    row(
      'from typing `wn sync -m` to the start of the run',
      ours,
      `the sync takes ${syncMs} ms`,
      delayMs / syncMs,
    ),
  ];
}

/** One device decides alone here, because that makes the runs fastest. */
async function withRuns(root: string, count: number): Promise<Copy> {
  const copy = new Copy(root);
  copy.begin();
  copy.wn('job', 'submit', '--name', 'ci', '--on', 'app.c', '--', 'cat', 'app.c');
  const worker = copy.startWorker();
  await worker.ended();
  const workspace = await openWorkspace(root, { env: copy.env });
  for (let number = 2; number <= count; number++) {
    copy.edit(number);
    const ended = worker.ended();
    await workspace.commit({ message: `edit ${number}`, paths: ['app.c'] });
    await ended;
    // The worker clears old runs away once a minute. Both logs then end with the same kinds of commits.
    if (number === count - FEW_RUNS) await setTimeout(75_000);
  }
  await workspace.close();
  await worker.stop();
  return copy;
}

async function runsRows(folder: string): Promise<Row[]> {
  const copies = [
    await withRuns(join(folder, 'few'), FEW_RUNS),
    await withRuns(join(folder, 'many'), MANY_RUNS),
  ];
  // The check then has to go through all its steps.
  for (const copy of copies) {
    copy.edit(-1);
    copy.wn('commit', '-m', 'due');
  }
  return ['job show ci', 'status', 'log -n 20'].map((line) => {
    const rounds = Array.from({ length: ROUNDS }, () =>
      copies.map((copy) => copy.wn(...line.split(' '))),
    );
    const [few = 0, many = 0] = [0, 1].map((at) =>
      Math.round(median(rounds.map((each) => each[at]!))),
    );
    return row(
      `\`wn ${line}\` after ${MANY_RUNS} runs`,
      `${many} ms`,
      `${few} ms after ${FEW_RUNS}`,
      many / few,
    );
  });
}

await measureSection('bench:triggers', `Medians of ${ROUNDS} cold commands.`, {
  start: startRows,
  runs: runsRows,
});
