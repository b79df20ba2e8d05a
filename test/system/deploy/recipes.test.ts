/** Takes the recipes for CI from the guide, and runs their shell steps against a Git server. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { gitServer, gitUser, whyNoGitServer } from '../../support/gitserver.js';
import { ROOT } from '../../support/program.js';
import { skip, whyNo } from '../../support/skip.js';
import {
  blockWith,
  CI_PAGE,
  GITHUB_JOB,
  GITHUB_WORKFLOW,
  gitLabStep,
  RELEASE_WORKFLOW,
  type JobValues,
} from '../support/ciRecipes.js';
import { GitHubJob } from '../support/gitHubJob.js';

type Env = Readonly<Record<string, string>>;

const SET_UP = blockWith(CI_PAGE, 'wn anchors add');
const GUARD = blockWith(CI_PAGE, 'WN_TICKET --get fields.deployed');
const TOKEN = 's3cret';

/** Fails if another job deploys at the same time. */
const DEPLOY = `${GUARD}mkdir ../deploying
sleep 0.5
echo "$RUN" >> ../deployed
rmdir ../deploying
`;

async function bash(script: string, cwd: string, env: Env): Promise<void> {
  await promisify(execFile)('bash', ['-eo', 'pipefail', '-c', script], { cwd, env });
}

/** Asks the credential helpers of a job that has run. This makes no connection. */
function offersToken(HOME: string, url: string): boolean {
  const tokens = { GIT_TOKEN: TOKEN, CI_JOB_TOKEN: TOKEN };
  const env = { ...tokens, HOME, PATH: process.env['PATH'], GIT_TERMINAL_PROMPT: '0' };
  const options = { cwd: HOME, env, input: `url=${url}\n\n`, encoding: 'utf8' } as const;
  return spawnSync('git', ['credential', 'fill'], options).stdout.includes(TOKEN);
}

/** The built checkout stands in for the release's tag. */
function runAtGitHub(values: JobValues, workspace: string, env: Env): Promise<void> {
  const job = new GitHubJob({
    workspace,
    temp: fs.mkdtempSync(join(workspace, '../runner-')),
    action: ROOT,
    env: {
      ...env,
      GITHUB_SERVER_URL: values.gitServer,
      GITHUB_SHA: values.sha,
      GITHUB_RUN_NUMBER: `${values.run}`,
    },
    context: { 'github.token': values.gitToken, 'secrets.WN_TICKET': values.ticket },
  });
  return job.run(GITHUB_JOB.steps, GITHUB_JOB.env);
}

function runAtGitLab(values: JobValues, checkout: string, env: Env): Promise<void> {
  const step = gitLabStep(values);
  const PATH = `${checkout}/../bin:${env['PATH']}`;
  return bash(step.script, checkout, { ...env, ...step.env, PATH, CI: 'true' });
}

const RECIPES = [
  ['GitHub Actions', 'x-access-token', runAtGitHub],
  ['GitLab CI', 'gitlab-ci-token', runAtGitLab],
] as const;

describe('the recipes for CI', function () {
  this.timeout(PRODUCT_TEST_MS);

  it('have workflows that pass actionlint', function () {
    const why = whyNo('actionlint', '-version', 'actionlint from conda-forge');
    if (why !== null) skip(this, why);
    for (const input of [GITHUB_WORKFLOW, RELEASE_WORKFLOW]) {
      const linted = spawnSync('actionlint', ['-'], { input, encoding: 'utf8' });
      assert.deepEqual([linted.status, linted.stdout + linted.stderr], [0, '']);
    }
  });

  for (const [name, user, runJob] of RECIPES) {
    it(`give two jobs of ${name} their own number, their turn and shared files, and skip an old rerun`, async function () {
      const why = whyNoGitServer();
      if (why !== null) skip(this, why);
      const top = scratch();
      const folder = (path: string): string => {
        fs.mkdirSync(join(top, path));
        return join(top, path);
      };
      const login = `${user}:${TOKEN}`;
      const server = await gitServer(join(top, 'server'), { login });
      try {
        const checkout = folder('checkout');
        const launcher = `#!/bin/sh\nexec '${process.execPath}' '${ROOT}/bin/wn.js' "$@"\n`;
        fs.writeFileSync(join(folder('bin'), 'wn'), launcher, { mode: 0o755 });
        const PATH = `${top}/bin:${process.env['PATH']}`;
        const [desk, own] = [folder('desk'), { ...gitUser(top, server.url, login), PATH }];
        await bash(SET_UP.replace(/https:\S+/, server.create('app.git')), desk, own);
        const ticket = fs.readFileSync(join(top, 'ci.ticket'), 'utf8').trim();
        fs.writeFileSync(join(checkout, 'deploy.sh'), DEPLOY, { mode: 0o755 });
        fs.writeFileSync(join(checkout, 'build.sh'), '#!/bin/sh\n', { mode: 0o755 });
        const { origin } = new URL(server.url);
        const values = { ticket, gitServer: origin, gitToken: TOKEN, sha: 'c0ffee' };
        const start = (runner: string, run: number): Promise<void> => {
          const HOME = folder(runner);
          const own = { PATH: process.env['PATH'] ?? '', HOME, TMPDIR: HOME };
          return runJob({ ...values, run }, checkout, { ...own, GIT_CONFIG_NOSYSTEM: '1' });
        };
        const jobs = [start('one', 9), start('two', 10)];
        await Promise.allSettled(jobs);
        await Promise.all(jobs);
        assert.ok(offersToken(join(top, 'one'), origin));
        assert.ok(!offersToken(join(top, 'one'), 'https://other.invalid'));
        assert.deepEqual(fs.readdirSync(join(top, 'one')), ['.gitconfig']);
        const deployed = fs.readFileSync(join(top, 'deployed'), 'utf8');
        // Run 9 is skipped if run 10 has asked for the lock first.
        assert.match(deployed, /^(9\n)?10\n$/);
        await start('old rerun', 9);
        assert.equal(fs.readFileSync(join(top, 'deployed'), 'utf8'), deployed);
        await start('newest rerun', 10);
        assert.equal(fs.readFileSync(join(top, 'deployed'), 'utf8'), `${deployed}10\n`);
        await bash('wn sync', desk, own);
        for (const file of [1, 2, 3, 4].map((build) => `builds/${build}.txt`)) {
          assert.equal(fs.readFileSync(join(desk, file), 'utf8'), 'c0ffee\n');
        }
      } finally {
        await server.close();
        discard(top);
      }
    });
  }
});
