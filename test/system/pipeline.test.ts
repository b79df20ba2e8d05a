/**
 * Runs the recipes of `docs/guide/ci.md` and `docs/guide/deploying.md` together: jobs release through
 * three anchors to two servers. Each test goes on from the state that the previous one left.
 */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Seeded } from '../sim/random.js';
import { AnchorProcess, eventually, textOf } from '../support/anchor.js';
import { discard, scratch } from '../support/device.js';
import { environment, finished } from '../support/program.js';
import { rounds, SEED } from '../support/seed.js';
import { CiJob, WAIT_MS, WN_LAUNCHER, type CiSystem } from './support/ciJob.js';
import { blockWith, CI_PAGE, guidePage } from './support/ciRecipes.js';
import { guideCommands } from './support/operator.js';

const SETTINGS_PAGE = guidePage('deploying.md');
const SERVERS = ['web1', 'web2'];
const CANARY = 'web0';
/** With five, two jobs that go on to release wait for the lock together. */
const JOBS_PER_ROUND = rounds(6, 5);

/** Stands in for `wn-nginx`. At each reload, it notes the build in the published folder. */
const NGINX_HOOK = `#!/bin/sh -e
[ "$1" = reload ] || exit 0
build=$(sed -n 's/^deployed: //p' counters.md)
echo "$build $([ "$build" = 0 ] || cat site/sha)" >> "$HOME/served"
`;

interface Round {
  /** What happens to a job that holds the lock, and to one that waits for it. */
  readonly holder: readonly [CiSystem, 'passes' | 'fails' | 'cancel' | 'kill'];
  readonly waiter: readonly [CiSystem, 'cancel' | 'kill'];
}

/** The first four have each way in which a holder or a waiter is stopped. */
const ROUNDS: readonly Round[] = [
  { holder: ['GitHub', 'cancel'], waiter: ['GitLab', 'cancel'] },
  { holder: ['GitLab', 'cancel'], waiter: ['GitHub', 'kill'] },
  { holder: ['GitHub', 'kill'], waiter: ['GitHub', 'cancel'] },
  { holder: ['GitLab', 'fails'], waiter: ['GitLab', 'kill'] },
  { holder: ['GitHub', 'passes'], waiter: ['GitHub', 'cancel'] },
];

const settingsLines = (words: string): string =>
  guideCommands(blockWith(SETTINGS_PAGE, words))
    .map(({ line }) => line)
    .join('\n');

/** Fails if the page no longer has the text to replace. */
function adapted(script: string, ...changes: readonly [RegExp, string][]): string {
  for (const [pattern] of changes) assert.match(script, pattern);
  return changes.reduce((text, [pattern, by]) => text.replace(pattern, by), script);
}

const ascending = (builds: readonly number[]): number[] => builds.toSorted((a, b) => a - b);

describe('a pipeline that releases to servers', function () {
  this.timeout(2 * WAIT_MS);
  const random = new Seeded(SEED);
  const played = random.shuffle(ROUNDS.slice(0, rounds(ROUNDS.length, 4)));
  let top: string;
  let ticket: string;
  let serverFault: unknown = null;
  let anchors: AnchorProcess[] = [];
  const shells: ChildProcess[] = [];
  const jobs: CiJob[] = [];
  /** The builds whose jobs have ended with 0, and haven't said that a newer one came first. */
  const released: number[] = [];
  /** Jobs that go on building while newer ones release. */
  const slow: CiJob[] = [];
  const rollbacks: [from: number, to: number][] = [];

  /** Runs a script in a host's home folder, and returns its output. */
  async function run(host: string, script: string, variables = {}): Promise<string> {
    const HOME = join(top, host);
    fs.mkdirSync(HOME, { recursive: true });
    const env = environment({ HOME, PATH: `${top}/bin:${process.env['PATH']}`, ...variables });
    const shell = spawn('bash', ['-eo', 'pipefail', '-c', script], { cwd: HOME, env });
    shells.push(shell);
    const { status, stdout, stderr } = await finished(shell);
    assert.equal(status, 0, `${host}$ ${script}\n${stdout}${stderr}`);
    return stdout;
  }

  const runAsJob = (script: string): Promise<string> => run('ci', script, { WN_TICKET: ticket });

  /** The builds that a server has served, oldest first. */
  function served(server: string): { build: number; sha: string }[] {
    const lines = textOf(join(top, server, 'served')).matchAll(/^(\d+) (.*)\n/gm);
    return [...lines].map(([, build, sha = '']) => ({ build: Number(build), sha }));
  }

  async function allServe(build: number): Promise<void> {
    for (const server of SERVERS) {
      const serves = (): boolean => {
        assert.ifError(serverFault);
        return served(server).at(-1)?.build === build;
      };
      await eventually(`${server} serves build ${build}`, serves, WAIT_MS);
    }
  }

  /** Starts jobs at once, and waits until they all build. */
  async function startJobs(systems: readonly CiSystem[]): Promise<CiJob[]> {
    const started = systems.map((system) => {
      const sha = `commit-${jobs.length}`;
      jobs.push(new CiJob(join(top, sha), system, sha, ticket));
      return jobs.at(-1)!;
    });
    await Promise.all(started.map((job) => job.builds()));
    return started;
  }

  async function succeeds(job: CiJob): Promise<'released' | 'skipped'> {
    job.pass('build');
    job.pass('test');
    const { status, stdout, stderr } = await job.ended;
    assert.equal(status, 0, `build ${job.build}\n${stdout}${stderr}`);
    if (stdout.includes(`is newer than ${job.build}`)) return 'skipped';
    assert.equal(job.tested, `${job.sha}\n`);
    // The job has waited for the servers.
    for (const server of [...SERVERS, CANARY])
      assert.ok(
        served(server).some(({ build }) => build === job.build),
        `${server} lacks build ${job.build}`,
      );
    released.push(job.build);
    return 'released';
  }

  async function endHolder(job: CiJob, token: string, fate: Round['holder'][1]): Promise<void> {
    if (fate === 'passes') return assert.equal(await succeeds(job), 'released');
    if (fate === 'fails') job.pass('test', 7);
    else await job[fate]();
    const { status } = await job.ended;
    assert.ok(fate === 'fails' ? status === 7 : status !== 0, `the holder ended with ${status}`);
    // The dead job's claim expires after a second, instead of the page's two minutes.
    if (fate === 'kill') await run(job.sha, `cd state; wn renew --token ${token} --for 1s`);
  }

  /** One job holds the lock while four ask for it in a random order. The oldest stays behind. */
  async function play(round: Round): Promise<void> {
    const [[oldest], [holder]] = [
      await startJobs([random.pick(['GitHub', 'GitLab'])]),
      await startJobs([round.holder[0]]),
    ];
    slow.push(oldest!);
    holder!.pass('build');
    const systems = Array.from({ length: JOBS_PER_ROUND - 3 }, () =>
      random.pick<CiSystem>(['GitHub', 'GitLab']),
    );
    const [token, waiters] = await Promise.all([
      holder!.tests(),
      startJobs([round.waiter[0], ...systems]),
    ]);
    const [stopped, ...others] = waiters;
    for (const job of random.shuffle(waiters.toSorted((a, b) => a.build - b.build))) {
      job.pass('build');
      job.pass('test');
      await job.asksForLock();
    }
    await stopped![round.waiter[1]]();
    assert.notEqual((await stopped!.ended).status, 0);
    await endHolder(holder!, token, round.holder[1]);
    await Promise.all(others.map(succeeds));
    assert.ok(released.includes(Math.max(...others.map(({ build }) => build))));
  }

  /** Afterwards, lets the slow jobs ask for the lock. A rollback must not let them in. */
  async function rollsBackByOne(rollBack: () => Promise<unknown>): Promise<void> {
    const [to = 0, from = 0] = ascending(released).slice(-2);
    await allServe(from);
    await rollBack();
    rollbacks.push([from, to]);
    await allServe(to);
    for (const outcome of await Promise.all(slow.splice(0).map(succeeds)))
      assert.equal(outcome, 'skipped');
  }

  before(() => {
    fs.mkdirSync(join((top = scratch()), 'bin'));
    for (const [name, script] of Object.entries({
      wn: WN_LAUNCHER,
      'wn-nginx': NGINX_HOOK,
    }))
      fs.writeFileSync(join(top, 'bin', name), script, { mode: 0o755 });
  });

  // The later tests would only wait for what the failed one didn't do.
  let hasFailed = false;
  beforeEach(() => assert.ok(!hasFailed, 'an earlier step has failed'));
  afterEach(function () {
    hasFailed ||= this.currentTest?.state === 'failed';
  });

  after(async () => {
    for (const shell of shells) shell.kill('SIGKILL');
    await Promise.all([...jobs.map((job) => job.kill()), ...anchors.map((a) => a.stop('SIGKILL'))]);
    discard(top);
  });

  it('is set up as the pages say', async () => {
    const roots = ['a1', 'a2', 'a3'].map((name) => join(top, name));
    for (const root of roots) fs.mkdirSync(root);
    anchors = await Promise.all(roots.map((root) => AnchorProcess.start(root)));
    const [rights = ''] = /--act \S+,execute/.exec(CI_PAGE) ?? [];
    const forJobs = adapted(
      blockWith(CI_PAGE, 'wn anchors add'),
      [/^wn remote add .*\n/m, ''],
      [/^wn anchors add .*/m, anchors.map(({ address }) => `wn anchors add ${address}`).join('\n')],
      [/--ci/, `--ci ${rights}`],
    );
    await run('desk', `mkdir site; cd site\n${forJobs}`);
    ticket = fs.readFileSync(join(top, 'desk/ci.ticket'), 'utf8').trim();
    // The workspace exists already, and the servers fetch from its anchors.
    const forServers = adapted(
      settingsLines('--role reader'),
      [/wn init .* && /, ''],
      [/ --via \S+/, ''],
    );
    await run('desk', `${forServers}\nwn tag canary\nwn sync`);
    const onServer = adapted(
      settingsLines('hooks.arrived'),
      [/^install .*/m, ''],
      [/\/usr\/local\/sbin\//g, ''],
      [/ (?=\/srv)/, ' $HOME'],
      [/^wn schedule .*/m, ''],
    );
    for (const server of [...SERVERS, CANARY]) {
      const lines = server === CANARY ? adapted(onServer, [/tag=live/, 'tag=canary']) : onServer;
      await run(server, `mkdir -p srv; cp ../desk/ticket .\n${lines}`);
      const up = 'cd site; exec wn up --foreground --listen 127.0.0.1:0';
      run(server, up).catch((error: unknown) => void (serverFault = error));
    }
    await allServe(0);
  });

  it('releases while jobs are cancelled and killed', async () => {
    for (const round of played.slice(0, -2)) await play(round);
  });

  it('goes back by one release from a desk that has missed them all', () =>
    rollsBackByOne(() => run('desk', 'cd site; wn tag --force live live@{1}; wn sync')));

  it('releases again after that', async () => {
    for (const round of played.slice(-2)) await play(round);
  });

  it('goes back by one release with the last job’s script', () => {
    const { sha, build } = jobs.find((job) => job.build === Math.max(...released))!;
    return rollsBackByOne(() => run(sha, `cd state; BUILD=${build} ../rollback.sh`));
  });

  it('has given no number twice', () => {
    assert.equal(new Set(jobs.map(({ build }) => build)).size, played.length * JOBS_PER_ROUND);
  });

  it('has moved the tag once for each job that said so, and in the order of the builds', async () => {
    const shown = await runAsJob('wn tag --show live --strong --json --ticket env:WN_TICKET');
    const moves: { msg: string | null }[] = JSON.parse(shown).result.moves;
    const builds = moves.flatMap(({ msg }) => /(?<=^build )\d+$/.exec(msg ?? '') ?? []).map(Number);
    assert.deepEqual(builds.toReversed(), ascending(released));
  });

  it('has served only released builds, and an older one only after a rollback', () => {
    const shas = new Map(jobs.map(({ build, sha }) => [build, released.includes(build) && sha]));
    for (const server of SERVERS) {
      const history = served(server);
      for (const { build, sha } of history) assert.equal(sha, build === 0 ? '' : shas.get(build));
      const steps = history.slice(1).map(({ build }, at) => [history[at]!.build, build] as const);
      assert.deepEqual(
        steps.filter(([from, to]) => to < from),
        rollbacks,
      );
    }
  });
});
