/**
 * `npm run bench:up` measures `wn up` beside Syncthing and beside an earlier `wn`. Arguments select
 * rows: `npm run bench:up -- small earlier`. The large workspaces take minutes to make, so they stay
 * in `wn-bench-up` in the temporary folder. Remove it to start afresh.
 */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { measureSection } from './results.js';
import { earlierSaveRows, IDLE_METHOD, idleRows, SAVE_METHOD, saveRows } from './upRows.js';

const KEPT = join(tmpdir(), 'wn-bench-up');

await measureSection('bench:up', `${SAVE_METHOD} ${IDLE_METHOD}`, {
  small: (folder) => saveRows('small', folder),
  many: () => saveRows('many', KEPT),
  long: () => saveRows('long', KEPT),
  earlier: earlierSaveRows,
  idle: idleRows,
});
