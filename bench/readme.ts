/**
 * `npm run bench:readme` measures the figures that the README quotes, and writes them to
 * `docs/reference/figures.md`. With arguments, it only prints those rows:
 * `npm run bench:readme -- save ssh`. Needs root, nftables, Syncthing, Git and sshd.
 */
import { firstCommitRows, manyFilesStatusRows } from './manyFiles.js';
import { measureSection } from './results.js';
import { freshLoginRows } from './smallSyncs.js';
import { SAVE_METHOD, saveRows } from './upRows.js';

const GIT_METHOD =
  '`wn` and Git alternate, and the times are medians of whole commands. The first commit and the clone are single runs, with their peak memory. SSH goes over loopback.';

await measureSection('bench:readme', `${GIT_METHOD} ${SAVE_METHOD}`, {
  save: (folder) => saveRows('small', folder),
  status: manyFilesStatusRows,
  commit: firstCommitRows,
  ssh: freshLoginRows,
});
