/** One folder of files that both `wn` and Git track, and the timing of a command beside its peer. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { median, run, untilQuiet, type Row } from './measure.js';
import { smallFilePath, writeSmallFiles } from './trees.js';

const WN = join(import.meta.dirname, '../bin/wn.js');
const WARM = { WN_KEEP_WARM: '600' };
const ROUNDS = 7;
const WARM_UP_ROUNDS = 2;
const WAIT_MS_MAX = 60_000;
/** Both programs read a file again while its time stamp is about as new as their last scan. */
const AGE_MS = 1_100;
/** Longer than the pause after which the warm process checks a large workspace in the background. */
const QUIET_MS = 400;

export interface Comparison {
  readonly measure: string;
  readonly words: readonly string[];
  readonly peer: string;
  /** Runs the peer, and returns its milliseconds. */
  readonly peerMs: () => number;
  /** Changes one file before each round. Both programs then commit that change. */
  readonly edits?: boolean;
  /** Starts the peer only after the warm process has finished its work in the background. */
  readonly awaitsQuiet?: boolean;
}

interface Pair {
  readonly ours: number;
  readonly theirs: number;
}

export class Desk {
  readonly root: string;
  /** Outside the folder, so that `wn` doesn't take that for a Git checkout. */
  readonly gitFolder: string;
  private edits = 0;

  constructor(
    top: string,
    private readonly env: Readonly<Record<string, string>>,
  ) {
    [this.root, this.gitFolder] = [join(top, 'desk'), join(top, 'desk.git')];
  }

  /** Writes the files, and lets each program commit them. */
  async fill(files: number): Promise<void> {
    writeSmallFiles(this.root, files);
    await sleep(AGE_MS);
    this.wn('init', '--no-recovery-key');
    this.wn('commit', '-m', 'all');
    this.git(`git init -q && echo .wn > "$GIT_DIR/info/exclude"`);
    // The threshold makes Git write one pack, as `git gc` would later, instead of a file for each.
    this.git('git -c core.bigFileThreshold=1 add . && git commit -qm all && sync -f .');
  }

  /** Runs cold. */
  wn(...words: readonly string[]): void {
    this.wnWith({}, words);
  }

  /** Runs a line of Git commands, and returns its milliseconds. */
  git(line: string): number {
    const env = { ...this.env, GIT_DIR: this.gitFolder, GIT_WORK_TREE: this.root };
    return run(['sh', '-c', line], { cwd: this.root, env }).wallMs;
  }

  /** Changes a setting for the cold command only, if `coldSetting` is given. */
  async compare(comparison: Comparison, coldSetting?: readonly [string, string]): Promise<Row> {
    if (coldSetting !== undefined) this.wn('config', ...coldSetting);
    const cold = await this.timeRounds(comparison, null);
    if (coldSetting !== undefined) this.wn('config', coldSetting[0], '--unset');
    const warm = await this.timeWarmRounds(comparison);
    const warmMs = median(warm.map(({ ours }) => ours));
    const coldMs = median(cold.map(({ ours }) => ours));
    const peerMs = median([...warm, ...cold].map(({ theirs }) => theirs));
    return {
      measure: comparison.measure,
      ours: `${warmMs.toFixed(0)} ms warm, ${coldMs.toFixed(0)} ms cold`,
      peer: `${comparison.peer} ${peerMs.toFixed(0)} ms`,
      ratio: `${(warmMs / peerMs).toFixed(2)} ×, ${(coldMs / peerMs).toFixed(2)} ×`,
    };
  }

  /** Fails unless the warm process runs the command, so that no cold time is called warm. */
  private async timeWarmRounds(comparison: Comparison): Promise<Pair[]> {
    try {
      const pid = await this.findWarmProcess(comparison);
      const pairs = await this.timeRounds(comparison, pid);
      if ((await this.findWarmProcess(comparison)) !== pid)
        throw new Error('the warm process has ended during the rounds');
      return pairs;
    } finally {
      this.wn('down');
    }
  }

  /** Runs rounds until a warm process answers. A command runs cold while that starts, or is slow. */
  private async findWarmProcess({ words, peerMs, edits }: Comparison): Promise<number> {
    for (const endMs = performance.now() + WAIT_MS_MAX; ; await setImmediate()) {
      if (edits === true) this.edit();
      const { stderr } = this.wnWith({ ...WARM, WN_LOG: 'debug' }, words);
      peerMs();
      const pid = /ran in process (\d+)/.exec(stderr)?.[1];
      if (pid !== undefined) return Number(pid);
      if (performance.now() > endMs) throw new Error(`no warm process answers: ${stderr}`);
    }
  }

  /** Our command runs cold if `pid` is null. */
  private async timeRounds(comparison: Comparison, pid: number | null): Promise<Pair[]> {
    const { words, peerMs, edits, awaitsQuiet } = comparison;
    const pairs: Pair[] = [];
    while (pairs.length < WARM_UP_ROUNDS + ROUNDS) {
      if (edits === true) this.edit();
      const ours = this.wnWith(pid === null ? {} : WARM, words).wallMs;
      if (pid !== null && awaitsQuiet === true) await untilQuiet([pid], QUIET_MS, WAIT_MS_MAX);
      pairs.push({ ours, theirs: peerMs() });
      // This process must read the logs of sshd and the anchor, or they stop at a full pipe.
      await setImmediate();
    }
    return pairs.slice(WARM_UP_ROUNDS);
  }

  private edit(): void {
    appendFileSync(join(this.root, smallFilePath(this.edits++)), 'An edit.\n');
  }

  private wnWith(env: Desk['env'], words: readonly string[]): ReturnType<typeof run> {
    return run([process.execPath, WN, ...words], { cwd: this.root, env: { ...this.env, ...env } });
  }
}
