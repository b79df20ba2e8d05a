/** The recipes of `docs/guide/ci.md`, as the shell scripts that a CI system would run. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { ROOT } from '../../support/program.js';
import type { Step } from './gitHubJob.js';
import { guideCommands } from './operator.js';

export const guidePage = (name: string): string =>
  readFileSync(join(ROOT, 'docs/guide', name), 'utf8');

/** The one code block of a page that has these words. */
export function blockWith(page: string, words: string): string {
  const blocks = [...page.matchAll(/^```\w*\n(.*?)^```$/gms)].map(([, text = '']) => text);
  const found = blocks.filter((block) => block.includes(words));
  assert.equal(found.length, 1, `the number of blocks with: ${words}`);
  return found[0]!;
}

/** A test has its own folders and anchors, so it leaves out the lines that make the page's. */
const OWN_SET_UP = /^mkdir \S+ && cd |wn:\/\/KEY@/;

/** The page, with each session turned into a script: without prompts and screens. */
export const CI_PAGE = guidePage('ci.md').replace(/(?<=^```console\n).*?(?=^```$)/gms, (session) =>
  guideCommands(session)
    .flatMap(({ line }) => (OWN_SET_UP.test(line) ? [] : `${line}\n`))
    .join(''),
);
export const GITHUB_WORKFLOW = blockWith(CI_PAGE, 'name: deploy');
export const RELEASE_WORKFLOW = blockWith(CI_PAGE, 'name: release');
export const GITHUB_JOB: { env: JobStep['env']; steps: Step[] } =
  parse(GITHUB_WORKFLOW).jobs.deploy;

export interface JobValues {
  readonly ticket: string;
  readonly gitServer: string;
  readonly gitToken: string;
  readonly sha: string;
  /** The number that the CI system gives to a push, and that a rerun keeps. */
  readonly run: number;
}

export interface JobStep {
  readonly script: string;
  readonly env: Readonly<Record<string, string>>;
}

/** The last step, with the ticket that the action passes on. */
export function gitHubStep({ ticket, gitServer, gitToken, sha, run }: JobValues): JobStep {
  const values: JobStep['env'] = {
    '${{ github.token }}': gitToken,
    '${{ secrets.WN_TICKET }}': ticket,
  };
  const [action, step] = GITHUB_JOB.steps.slice(-2) as [Step, Step];
  const given = Object.entries({ ...GITHUB_JOB.env, WN_TICKET: action.with!['ticket']! });
  const env = Object.fromEntries(given.map(([name, value]) => [name, values[value] ?? value]));
  return {
    script: step.run!,
    env: { ...env, GITHUB_SERVER_URL: gitServer, GITHUB_SHA: sha, GITHUB_RUN_NUMBER: `${run}` },
  };
}

/** All lines run in one shell. The installation is left out: `.ci/install` runs that line. */
export function gitLabStep({ ticket, gitServer, gitToken, sha, run }: JobValues): JobStep {
  const { before_script: before, script } = parse(blockWith(CI_PAGE, 'before_script:')).deploy;
  const [install, ...login] = before;
  assert.ok(guidePage('install.md').includes(`\n${install}\n`), `install.md lacks: ${install}`);
  return {
    script: [...login, ...script].join('\n'),
    env: {
      WN_TICKET: ticket,
      CI_SERVER_URL: gitServer,
      CI_JOB_TOKEN: gitToken,
      CI_COMMIT_SHA: sha,
      CI_PIPELINE_IID: `${run}`,
    },
  };
}
