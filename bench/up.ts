/**
 * `npm run bench:up` measures `wn up` beside Syncthing and beside an earlier `wn`. Arguments select
 * rows: `npm run bench:up -- small earlier`. The large workspaces take minutes to make, so they stay
 * in `wn-bench-up` in the temporary folder. Remove it to start afresh.
 */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { measureSection, needing } from './results.js';
import {
  EARLIER_NEEDS,
  earlierSaveRows,
  IDLE_METHOD,
  idleRows,
  SAVE_METHOD,
  saveRows,
  SYNCTHING_NEEDS,
} from './upRows.js';

const KEPT = join(tmpdir(), 'wn-bench-up');

await measureSection('bench:up', `${SAVE_METHOD} ${IDLE_METHOD}`, {
  small: needing(SYNCTHING_NEEDS, (folder) => saveRows('small', folder)),
  many: needing(SYNCTHING_NEEDS, () => saveRows('many', KEPT)),
  long: needing(SYNCTHING_NEEDS, () => saveRows('long', KEPT)),
  earlier: needing(EARLIER_NEEDS, earlierSaveRows),
  idle: needing(SYNCTHING_NEEDS, idleRows),
});
