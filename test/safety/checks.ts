/** Removes one safety check at a time, and runs the test that must notice it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { sourceWithFault, type PlantedFault } from '../world/load.js';
import { DISK_SYNCS } from './diskSyncs.js';
import { MAJORITIES } from './majorities.js';
import { RIGHTS } from './rights.js';
import { SIGNATURES } from './signatures.js';

const ROOT = join(import.meta.dirname, '../..');

/**
 * For each test file below `test`, without its ending: the checks that it guards. A colon and part
 * of a title may follow the file's name. A check is replaced by `true` unless its row says otherwise.
 */
export type ChecksByTest = Readonly<
  Record<string, readonly (readonly [file: string, check: string | RegExp, replacement?: string])[]>
>;

interface SafetyCheck extends PlantedFault {
  readonly test: string;
}

export const SAFETY_CHECKS: readonly SafetyCheck[] = [SIGNATURES, RIGHTS, MAJORITIES, DISK_SYNCS]
  .flatMap((table) => Object.entries(table))
  .flatMap(([test, rows]) =>
    rows.map(([file, pattern, replacement = 'true']) => ({ test, file, pattern, replacement })),
  );

export function testFileOf({ test }: SafetyCheck): string {
  return join(ROOT, `test/${test.split(': ')[0]}.test.ts`);
}

/** Returns a line that names the test that has failed. Throws if none has. */
export function findRemovedCheck(check: SafetyCheck): string {
  const [file, title = ''] = check.test.split(': ');
  const mocha = ['node_modules/mocha/bin/mocha.js', '--bail', '--exit', '--reporter', 'tap'];
  const { stdout, stderr } = spawnSync(
    process.execPath,
    [...mocha, '--grep', title, testFileOf(check)],
    {
      cwd: ROOT,
      env: { ...process.env, PLANTED: JSON.stringify(sourceWithFault(check)) },
      encoding: 'utf8',
    },
  );
  const what = `src/${check.file} without ${String(check.pattern)}`;
  const failed = /^not ok \d+ (.*)/m.exec(stdout)?.[1];
  assert.ok(failed !== undefined, `no test of ${check.test} fails for ${what}\n${stderr}`.trim());
  return `${what}\n   fails in ${file}: ${failed}`;
}
