/**
 * `npm run bench:folders` measures a worker's CPU time: what `--at` adds to a job, beside
 * `git worktree add`, and a job without `--at`, beside the last release. That release is built first,
 * unless `EARLIER_WN` names its `bin/wn.js`. Arguments choose `state`, `large` or `plain`.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess } from '../test/support/anchor.js';
import { launcherOf } from '../test/support/release.js';
import { cpuMsOf, peakOf } from '../test/support/usage.js';
import { onWorkerEvent } from '../test/system/support/fleet.js';
import { earlierProgram, whyNoEarlierProgram } from './earlierProgram.js';
import { COLD, median, row, run, untilQuiet, type Row } from './measure.js';
import { measureSection, needing } from './results.js';
import { copyRealTree, writeSmallFiles } from './trees.js';

const WN = join(import.meta.dirname, '../bin/wn.js');
const RUNS = 5;
const PLAIN_JOBS = 40;
/** The two programs differ by less than two rounds of one do, so each goes first in turn. */
const PLAIN_ROUNDS = 12;

/** A desk, an anchor, and one worker with a copy of its own. */
class Shop {
  readonly desk: string;
  private anchor: AnchorProcess | undefined;
  private worker: ReturnType<typeof spawn> | undefined;
  private onEnd: (state: string) => void = () => undefined;

  constructor(
    private readonly top: string,
    private readonly program: string,
  ) {
    mkdirSync((this.desk = join(top, 'desk')), { recursive: true });
  }

  async open(): Promise<void> {
    const launcher = launcherOf(this.program);
    this.anchor = await AnchorProcess.start(join(this.top, 'anchor'), { launcher });
    const ticket = join(this.top, 'ticket');
    this.wn(['init', '--no-recovery-key']);
    this.wn(['commit', '-m', 'import']);
    this.wn(['anchors', 'add', this.anchor.address, '--timeout', '120s']);
    this.wn(['invite', '--act', 'write,strong,execute', '--out', ticket]);
    this.wn(['sync']);
    const env = { ...COLD, WN_HOME: join(this.top, 'host-home') };
    run([process.execPath, this.program, 'join', ticket, 'host'], { cwd: this.top, env });
  }

  wn(words: readonly string[], input?: string): void {
    const env = { WN_HOME: join(this.top, 'desk-home') };
    run([process.execPath, this.program, ...words], {
      cwd: this.desk,
      env,
      ...(input && { input }),
    });
  }

  async restartWorker(): Promise<void> {
    await this.stopWorker();
    const env = { ...process.env, ...COLD, WN_HOME: join(this.top, 'host-home') };
    const words = [this.program, '-C', join(this.top, 'host'), '--json', 'worker'];
    const worker = spawn(process.execPath, words, { env, stdio: ['ignore', 'pipe', 'ignore'] });
    onWorkerEvent(worker.stdout, ({ state }) => state === 'running' || this.onEnd(state));
    this.worker = worker;
    await this.cpuMsOfJobs(1);
  }

  get peakMiB(): number {
    return Math.round(peakOf(this.worker!.pid!) / 2 ** 20);
  }

  /** The worker's time for each of so many jobs. */
  async cpuMsOfJobs(count: number, flags = ''): Promise<number> {
    const pid = this.worker!.pid!;
    await untilQuiet([pid], 300, 120_000);
    const beforeMs = cpuMsOf(pid);
    let left = count;
    const ended = new Promise<void>((resolve, reject) => {
      this.onEnd = (state) => {
        if (state !== 'succeeded') reject(new Error(`a job has ended as ${state}`));
        else if (--left === 0) resolve();
      };
    });
    this.wn(['batch'], `job submit ${flags} -- true\n`.repeat(count));
    this.wn(['sync']);
    await ended;
    await untilQuiet([pid], 300, 120_000);
    return (cpuMsOf(pid) - beforeMs) / count;
  }

  async close(): Promise<void> {
    await this.stopWorker();
    await this.anchor?.stop('SIGTERM');
  }

  private async stopWorker(): Promise<void> {
    if (this.worker?.kill() === true) await once(this.worker, 'exit');
  }
}

async function stateRows(
  folder: string,
  what: string,
  fill: (to: string) => unknown,
): Promise<Row[]> {
  const [shop, repository] = [new Shop(folder, WN), join(folder, 'git')];
  for (const to of [shop.desk, repository]) fill(to);
  const who = ['-c', 'user.name=bench', '-c', 'user.email=bench@localhost', '-c', 'gc.auto=0'];
  for (const line of ['init -q', 'add -f .', 'commit -qm import', 'repack -qad'])
    execFileSync('git', [...who, ...line.split(' ')], { cwd: repository });
  const rounds: (readonly number[])[] = [];
  try {
    await shop.open();
    for (let round = 0; round < RUNS; round++) {
      await shop.restartWorker();
      const plainMs = await shop.cpuMsOfJobs(1);
      const addedMs = async (): Promise<number> =>
        (await shop.cpuMsOfJobs(1, '--at HEAD')) - plainMs;
      const [firstMs, furtherMs] = [await addedMs(), await addedMs()];
      appendFileSync(join(shop.desk, 'changed.txt'), `${round}\n`);
      shop.wn(['sync', '-m', 'next']);
      const tree = join(folder, `tree-${round}`);
      const gitMs = run(['git', 'worktree', 'add', '-q', '--detach', tree], {
        cwd: repository,
      }).cpuMs;
      rmSync(tree, { recursive: true });
      rounds.push([gitMs, firstMs, furtherMs, await addedMs()]);
    }
    const [gitMs = 0, ...ours] = [0, 1, 2, 3].map((at) => median(rounds.map((each) => each[at]!)));
    return [
      `\`--at\` with ${what}: a worker’s first job, at most ${shop.peakMiB} MiB`,
      'a further job',
      'a job after a commit',
    ].map((measure, at) =>
      row(
        measure,
        `${ours[at]} ms`,
        `\`git worktree add\` ${gitMs.toFixed(0)} ms`,
        ours[at]! / gitMs,
      ),
    );
  } finally {
    await shop.close();
  }
}

async function plainRows(folder: string): Promise<Row[]> {
  const shops = [WN, earlierProgram()].map(
    (program, at) => new Shop(join(folder, `${at}`), program),
  );
  const times = shops.map((): number[] => []);
  try {
    for (const shop of shops) {
      writeSmallFiles(shop.desk, 5_000);
      await shop.open();
      await shop.restartWorker();
    }
    for (let round = 0; round < PLAIN_ROUNDS; round++)
      for (const at of round % 2 === 0 ? [0, 1] : [1, 0])
        times[at]!.push(await shops[at]!.cpuMsOfJobs(PLAIN_JOBS));
    const [ours = 0, peer = 0] = times.map(median);
    const shown = `the last release ${peer.toFixed(1)} ms`;
    return [row('a job without `--at`', `${ours.toFixed(1)} ms`, shown, ours / peer)];
  } finally {
    for (const shop of shops) await shop.close();
  }
}

await measureSection(
  'bench:folders',
  `CPU time of the worker; medians of ${RUNS}, or of ${PLAIN_ROUNDS} without \`--at\`. Ours includes removing the folder.`,
  {
    state: (folder) => stateRows(folder, '5,000 source files', (to) => copyRealTree(to, 5_000)),
    large: (folder) => stateRows(folder, '50,000 small files', (to) => writeSmallFiles(to, 50_000)),
    plain: needing([whyNoEarlierProgram], plainRows),
  },
);
