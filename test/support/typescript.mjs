/** Like `scripts/typescript.mjs`, with the sources as tests need them. `.mocharc.json` names this file. */
import { readFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';
import { withAssignableThresholds } from './assignable.mjs';

/** A file with a planted fault; see `sourceWithFault` in `test/world/load.ts`. */
const PLANTED = JSON.parse(process.env.PLANTED ?? 'null');

export function sourceForTests(file) {
  const written = file === PLANTED?.path ? PLANTED.contents : readFileSync(file, 'utf8');
  return withAssignableThresholds(file, written);
}

if (isMainThread)
  (await import('../../scripts/typescriptHooks.mjs')).registerTypeScript(sourceForTests);
