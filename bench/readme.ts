/**
 * `npm run bench:readme` measures the figures that the README quotes, and writes them to
 * `docs/reference/figures.md`. With arguments, it only prints those rows:
 * `npm run bench:readme -- save ssh`. Needs root, nftables, Git and sshd. A save is measured beside the
 * last release, or beside the `bin/wn.js` that `EARLIER_WN` names.
 */
import { firstCommitRows, manyFilesStatusRows } from './manyFiles.js';
import { measureSection } from './results.js';
import { freshLoginRows } from './smallSyncs.js';
import { earlierSaveRows } from './upRows.js';

const GIT_METHOD =
  '`wn` and Git alternate, and the times are medians of whole commands. The first commit and the clone are single runs, with their peak memory. SSH goes over loopback.';
const SAVE_METHOD =
  'For a save, two network namespaces, one behind a router, take turns to change one line of a note. The time is the median of 41 saves, and the memory is one device’s afterwards.';

await measureSection('bench:readme', `${GIT_METHOD} ${SAVE_METHOD}`, {
  save: earlierSaveRows,
  status: manyFilesStatusRows,
  commit: firstCommitRows,
  ssh: freshLoginRows,
});
