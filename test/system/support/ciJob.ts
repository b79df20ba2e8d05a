/**
 * A job of `docs/guide/ci.md` in its own checkout. Its `build.sh` and `test.sh` wait until the test
 * lets them pass, so that the test knows where the job is when it cancels or kills it.
 */
import assert from 'node:assert/strict';
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { eventually, textOf } from '../../support/anchor.js';
import { environment, finished, ROOT, type Finished } from '../../support/program.js';
import { gitHubStep, gitLabStep } from './ciRecipes.js';
import { JOB_LINES, RELEASE_SH, ROLLBACK_SH } from './oldRecipe.js';

export const WAIT_MS = 600_000;

export type CiSystem = 'GitHub' | 'GitLab';
type Stage = 'build' | 'test';

/** Stands in for the installed `wn`. A busy machine needs longer time-outs than the defaults. */
export const WN_LAUNCHER = `#!/bin/sh
command=$1
shift
case $command in
  anchors | deploy | new | renew | set | show | tag) set -- "$@" --timeout 120s ;;
  claim) set -- --timeout 120s "$@"; echo $$ > "$HOME/claim.pid" ;;
esac
exec '${process.execPath}' '${ROOT}/bin/wn.js' "$command" "$@"
`;

const stageScript = (stage: Stage): string => `#!/bin/sh -e
echo "$BUILD $WN_TOKEN" > ${stage}.reached
until [ -s ${stage}.exit ]; do sleep 0.1; [ -f ${stage}.reached ]; done
exit "$(cat ${stage}.exit)"
`;

export class CiJob {
  /** Resolves once all processes of the job have ended. */
  readonly ended: Promise<Finished>;
  private ending: Finished | null = null;
  private readonly shell: ChildProcessWithoutNullStreams;
  build = NaN;

  constructor(
    private readonly checkout: string,
    private readonly system: CiSystem,
    readonly sha: string,
    ticket: string,
  ) {
    for (const folder of ['ci', 'dist']) fs.mkdirSync(join(checkout, folder), { recursive: true });
    for (const [path, script] of Object.entries({
      'ci/wn': WN_LAUNCHER,
      'build.sh': stageScript('build'),
      'test.sh': stageScript('test'),
      'dist/sha': `${sha}\n`,
      'release.sh': RELEASE_SH.replace(
        /^for tag/m,
        'wn show staging:site/sha > ../build.txt; (cd ..; ./test.sh)\n$&',
      ),
      'rollback.sh': ROLLBACK_SH,
    }))
      fs.writeFileSync(join(checkout, path), script, { mode: 0o755 });
    // `release.sh` orders the jobs by their drawn numbers.
    const values = { ticket, sha, run: 1, gitServer: 'https://git.invalid', gitToken: 'unused' };
    const { script, env } = (system === 'GitHub' ? gitHubStep : gitLabStep)(values);
    const PATH = `${checkout}/ci:${process.env['PATH']}`;
    // With anchors, the page needs no credential helper.
    const lines = script.replace(/^git config .*/m, '').replace(/^.*wn claim .*/m, JOB_LINES);
    this.shell = spawn('bash', ['-eo', 'pipefail', '-c', lines], {
      cwd: checkout,
      env: environment({ ...env, PATH, CI: 'true', HOME: checkout, TMPDIR: checkout }),
      detached: true,
    });
    this.ended = finished(this.shell).then((ending) => (this.ending = ending));
  }

  /** Waits until the job has drawn its number, and builds. */
  async builds(): Promise<void> {
    this.build = Number((await this.reaches('build'))[0]);
  }

  /** Waits until the job holds the lock and runs its test. Returns the claim's token. */
  async tests(): Promise<string> {
    return (await this.reaches('test'))[1]!;
  }

  /** Waits until the job's `wn claim` has connected to an anchor. */
  async asksForLock(): Promise<void> {
    await this.until('asks for the lock', () => hasTcpConnection(this.read('claim.pid').trim()));
  }

  /** Lets a script end with this exit code, now or when the job gets there. */
  pass(stage: Stage, exit = 0): void {
    const file = join(this.checkout, `${stage}.exit`);
    // A second write would empty the file for a moment, in which the script may read it.
    if (!fs.existsSync(file)) fs.writeFileSync(file, `${exit}`);
  }

  /** GitHub signals only the step's shell, and GitLab all processes of the job. */
  async cancel(): Promise<void> {
    if (this.system === 'GitHub') this.shell.kill('SIGINT');
    else process.kill(-this.shell.pid!, 'SIGTERM');
    await this.ended;
  }

  async kill(): Promise<void> {
    if (this.shell.exitCode === null && this.shell.signalCode === null)
      process.kill(-this.shell.pid!, 'SIGKILL');
    await this.ended;
  }

  /** The file that `release.sh` has read at the tag, and given to the test. */
  get tested(): string {
    return this.read('build.txt');
  }

  private async reaches(stage: Stage): Promise<string[]> {
    const said = await this.until(`runs ${stage}.sh`, () => this.read(`${stage}.reached`));
    return said.trim().split(' ');
  }

  private until<T>(what: string, check: () => T): Promise<T> {
    const checkAlive = (): T | false => {
      assert.equal(this.ending, null, `job ${this.sha} has ended: ${JSON.stringify(this.ending)}`);
      return check() || false;
    };
    return eventually(`job ${this.sha} ${what}`, checkAlive, WAIT_MS);
  }

  private read(path: string): string {
    return textOf(join(this.checkout, path));
  }
}

function hasTcpConnection(pid: string): boolean {
  if (pid === '') return false;
  try {
    const links = fs.readdirSync(`/proc/${pid}/fd`).map((fd) => `/proc/${pid}/fd/${fd}`);
    const stats = links.flatMap((link) => fs.statSync(link, { throwIfNoEntry: false }) ?? []);
    const inodes = new Set(stats.filter((stat) => stat.isSocket()).map(({ ino }) => ino));
    const sockets = textOf(`/proc/${pid}/net/tcp`).split('\n');
    return sockets.some((line) => inodes.has(Number(line.trim().split(/ +/)[9])));
  } catch {
    // The process is starting, or has ended, which the caller reports.
    return false;
  }
}
