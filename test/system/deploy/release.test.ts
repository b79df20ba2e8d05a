/**
 * Runs “Release and roll back” of `docs/guide/ci.md` against real nginx. Each job has a fresh runner,
 * and each test goes on from the last.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { parse } from 'yaml';
import { eventually } from '../../support/anchor.js';
import { ROOT } from '../../support/program.js';
import { skip } from '../../support/skip.js';
import { WAIT_MS } from '../support/ciJob.js';
import { blockWith, CI_PAGE, RELEASE_WORKFLOW } from '../support/ciRecipes.js';
import { GitHubJob } from '../support/gitHubJob.js';
import { NginxFleet } from '../support/nginxFleet.js';
import { whyNoNginx } from '../support/webServer.js';

const RELEASE = blockWith(CI_PAGE, 'exec wn deploy dist --to site --build "$RUN.$BUILD"');
const UNDO = /^wn deploy --undo .*/m.exec(CI_PAGE)![0].replace(/\d+/, '"$RUN.$BUILD"');

/** Passes once the first server of the tag answers with the build. */
const SMOKE_TEST = `#!/bin/sh
[ "$WN_TAG" = canary ] && server=canary || server=web1
until curl -s --noproxy '*' --unix-socket ../$server/site.sock localhost | grep -qx "$RUN"; do sleep 0.1; done`;

describe('wn deploy, with nginx', function () {
  this.timeout(4 * WAIT_MS);
  let fleet: NginxFleet;
  let runners = 0;

  const job = (run: number, script: string, drawn = run): string =>
    `export RUN=${run} BUILD=${drawn} WN_TICKET="$(cat ../desk/ci.ticket)"\n${script}`;

  function releaseJob(build: number, { test = SMOKE_TEST, key = '$uri', drawn = build } = {}) {
    const runner = `runner${++runners}`;
    fleet.writeBuild(`${runner}/dist`, build, key);
    fleet.write(`${runner}/smoke.sh`, test);
    return [runner, job(build, RELEASE, drawn)] as const;
  }

  const undo = (build: number, exit = 0) => fleet.run(`runner${++runners}`, job(build, UNDO), exit);

  before(async function () {
    const why = whyNoNginx();
    if (why !== null) skip(this, why);
    await (fleet = new NginxFleet()).setUp();
  });

  after(() => fleet?.tearDown());

  it('releases one build after another', async () => {
    await fleet.run(...releaseJob(1));
    await fleet.serves(1);
    const { stdout } = await fleet.run(...releaseJob(2));
    assert.equal(stdout, 'canary and live name build 2.2, and the servers have it\n');
    await fleet.serves(2);
  });

  it('refuses a rerun of an old job, which has drawn a higher number', async () => {
    const { stderr } = await fleet.run(...releaseJob(1, { drawn: 3 }), 14);
    assert.match(stderr, /build 2.2, which is newer than 1.3/);
    await fleet.serves(2);
  });

  it('takes a build back whose test fails in production', async () => {
    await fleet.run(...releaseJob(3, { test: `${SMOKE_TEST}\n[ "$WN_TAG" = canary ]` }), 3);
    await fleet.serves(2);
  });

  it('keeps a build from production if the canary’s nginx rejects it', async () => {
    const { stderr } = await fleet.run(...releaseJob(4, { key: '$host' }), 3);
    assert.doesNotMatch(stderr, /moved live/);
    await fleet.serves(2);
  });

  it('takes a build back if the job is cancelled', async () => {
    const [runner, script] = releaseJob(5, { test: '#!/bin/sh\ntouch testing; exec sleep 600' });
    const { child, ended } = fleet.start(runner, script);
    await eventually(
      'the test runs',
      () => fs.existsSync(fleet.path(`${runner}/testing`)),
      WAIT_MS,
    );
    child.kill('SIGINT');
    const { status, stderr } = await ended;
    assert.notEqual(status, 0);
    assert.match(stderr, /canary names build 2.2, .* live names build 2.2/);
    await fleet.serves(2);
  });

  it('takes a build back if only the job’s shell is killed', async () => {
    // wn looks at its callers ten times a second, and must have seen the shell wait twice.
    const test = '#!/bin/sh\nsleep 3; touch testing; exec sleep 600';
    const [runner, script] = releaseJob(6, { test });
    const { child, ended } = fleet.start(runner, `${script.replace('exec wn', 'wn')}\necho next`);
    await eventually(
      'the test runs',
      () => fs.existsSync(fleet.path(`${runner}/testing`)),
      WAIT_MS,
    );
    child.kill('SIGKILL');
    assert.match((await ended).stderr, /canary names build 2.2, .* live names build 2.2/);
    await fleet.serves(2);
  });

  it('undoes a build on a fresh runner, any number of times, and no other build', async () => {
    await undo(1, 14);
    await fleet.serves(2);
    for (let times = 0; times < 2; times++) {
      await undo(2);
      await fleet.serves(1);
    }
  });

  it('runs the workflow with a canary, an approval and a hot fix', async () => {
    const { jobs } = parse(RELEASE_WORKFLOW);
    const runJob = (name: string, number: number) => {
      const runner = `runner${++runners}`;
      fleet.writeBuild(`${runner}/source`, number);
      fleet.write(`${runner}/build.sh`, '#!/bin/sh\nmv source dist');
      fleet.write(`${runner}/smoke.sh`, SMOKE_TEST);
      const HOME = fleet.path(runner);
      const numbers = { GITHUB_RUN_NUMBER: `${number}`, RUN: `${number}` };
      const ticket = fs.readFileSync(fleet.path('desk/ci.ticket'), 'utf8');
      return new GitHubJob({
        ...{ workspace: HOME, temp: HOME, action: ROOT },
        env: { PATH: process.env['PATH'] ?? '', HOME, TMPDIR: HOME, ...numbers },
        context: { 'secrets.WN_TICKET': ticket, 'inputs.path': 'conf/auth.conf' },
      }).run(jobs[name].steps);
    };
    const setting = (server: string) =>
      fs.readFileSync(fleet.path(`${server}/srv/live/conf/auth.conf`), 'utf8');
    await runJob('canary', 7);
    await fleet.serves(7, ['canary']);
    await fleet.serves(1, ['web1']);
    fleet.write('desk/site/conf/auth.conf', 'deny all');
    fleet.write('desk/site/conf/trial.conf', 'allow all');
    await fleet.run('desk', 'cd site; wn sync -m settings');
    await runJob('hot-fix', 8);
    await runJob('live', 7);
    await fleet.serves(7);
    await runJob('canary', 9);
    for (const server of ['canary', 'web1']) {
      assert.equal(setting(server), 'deny all');
      assert.deepEqual(fs.readdirSync(fleet.path(`${server}/srv/live/conf`)), ['auth.conf']);
    }
  });

  it('has never served a mix of two builds', () => {
    assert.ok(fleet.answers.has('1 1') && fleet.answers.has('2 2'));
    for (const answer of fleet.answers) assert.match(answer, /^([0-35-79]) \1$/);
  });
});
