/** The earlier `wn` that a benchmark runs beside today's. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildRelease, isInHistory, LAST_RELEASE } from '../test/support/release.js';

export function whyNoEarlierProgram(): string | null {
  const given = process.env['EARLIER_WN'];
  if (given !== undefined) return existsSync(given) ? null : `no ${given} here: correct EARLIER_WN`;
  return isInHistory(LAST_RELEASE)
    ? null
    : 'this clone lacks the last release: run git fetch --unshallow --tags';
}

/** The `bin/wn.js` that `EARLIER_WN` names. Without that variable, builds the last release. */
export function earlierProgram(): string {
  const given = process.env['EARLIER_WN'];
  if (given !== undefined) return given;
  const folder = mkdtempSync(join(tmpdir(), 'wn-release-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  buildRelease(LAST_RELEASE, folder);
  return join(folder, 'bin/wn.js');
}
