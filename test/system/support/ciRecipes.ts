/** The recipes of `docs/guide/ci.md`, as the shell scripts that a CI system would run. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { ROOT } from '../../support/program.js';

export const guidePage = (name: string): string =>
  readFileSync(join(ROOT, 'docs/guide', name), 'utf8');

/** The one code block of a page that has these words. */
export function blockWith(page: string, words: string): string {
  const blocks = [...page.matchAll(/^```\w*\n(.*?)^```$/gms)].map(([, text = '']) => text);
  const found = blocks.filter((block) => block.includes(words));
  assert.equal(found.length, 1, `the number of blocks with: ${words}`);
  return found[0]!;
}

export const CI_PAGE = guidePage('ci.md');
export const GITHUB_WORKFLOW = blockWith(CI_PAGE, 'runs-on:');

export interface JobValues {
  readonly ticket: string;
  readonly gitServer: string;
  readonly gitToken: string;
  readonly sha: string;
}

export interface JobStep {
  readonly script: string;
  readonly env: Readonly<Record<string, string>>;
}

export function gitHubStep({ ticket, gitServer, gitToken, sha }: JobValues): JobStep {
  const values: JobStep['env'] = {
    '${{ github.token }}': gitToken,
    '${{ secrets.WN_TICKET }}': ticket,
  };
  const job = parse(GITHUB_WORKFLOW).jobs.deploy;
  const [step, ...more] = job.steps.filter(({ run }: { run?: string }) => run !== undefined);
  assert.deepEqual(more, [], 'the workflow has several shell steps');
  const given = Object.entries<string>({ ...job.env, ...step.env });
  const env = Object.fromEntries(given.map(([name, value]) => [name, values[value] ?? value]));
  return { script: step.run, env: { ...env, GITHUB_SERVER_URL: gitServer, GITHUB_SHA: sha } };
}

/** All lines run in one shell. */
export function gitLabStep({ ticket, gitServer, gitToken, sha }: JobValues): JobStep {
  const { before_script: before, script } = parse(blockWith(CI_PAGE, 'before_script:')).deploy;
  return {
    script: [...before, ...script].join('\n'),
    env: {
      WN_TICKET: ticket,
      CI_SERVER_URL: gitServer,
      CI_JOB_TOKEN: gitToken,
      CI_COMMIT_SHA: sha,
    },
  };
}
