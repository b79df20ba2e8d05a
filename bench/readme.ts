/**
 * `npm run bench:readme` measures the figures that the README quotes, and writes them to
 * `docs/reference/figures.md`. With arguments, it only prints those rows:
 * `npm run bench:readme -- sync save`. A save is measured beside the last release, which is built
 * first unless `EARLIER_WN` names its `bin/wn.js`. The large workspace takes over a minute to make,
 * so it stays in `wn-bench-readme` in the temporary folder. Remove it to start afresh.
 */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { whyNoSshd } from '../test/system/support/sshd.js';
import { largeWorkspaceRows, smallStatusRows, syncRows } from './everyday.js';
import { firstJobRows } from './firstJob.js';
import { realImportRows, taskImportRows } from './manyFiles.js';
import { measureSection, needing } from './results.js';
import { REAL_FILES } from './trees.js';
import { EARLIER_NEEDS, earlierSaveRows } from './upRows.js';

const METHOD = [
  '`wn` and its peer take turns. Times are medians of whole commands, and a ratio is our median divided by the peer’s. Git has no fsmonitor.',
  'Syncs send one edit among 5,000 files over loopback, and Git always pushes by SSH. A warm `wn` keeps its connection. A cold one logs in afresh, except by SSH beside Git’s open login.',
  'First commits and clones are single cold runs, with peak memory. A save crosses a simulated router, and its memory is one device’s afterwards.',
].join('\n\n');

await measureSection('bench:readme', METHOD, {
  sync: needing([whyNoSshd], (folder) => syncRows(folder, 5_000)),
  job: firstJobRows,
  small: (folder) => smallStatusRows(folder, 5_000),
  large: () => largeWorkspaceRows(join(tmpdir(), 'wn-bench-readme'), 100_000),
  source: (folder) => realImportRows(folder, REAL_FILES),
  tasks: (folder) => taskImportRows(folder, 10_000),
  save: needing(EARLIER_NEEDS, earlierSaveRows),
});
