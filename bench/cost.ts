/**
 * `npm run bench:cost` measures the everyday costs of `wn`, each beside its peer, in one run.
 * Arguments select rows: `npm run bench:cost -- start strong`.
 */
import { anchorMemoryRows } from './anchorMemory.js';
import { durableRow } from './inprocess.js';
import { largeFileRows } from './largeFiles.js';
import { manyTasksRows } from './manyFiles.js';
import { moduleMemoryRows } from './moduleMemory.js';
import { measureSection, needing } from './results.js';
import { startRows } from './start.js';
import { ETCD_NEEDS, strongCommitRows } from './strongCommit.js';

await measureSection(
  'bench:cost',
  'Ours and the peer alternate in one run, and times are medians. The rows on large files, the first commit, the clone, `wn fsck` and the rebuild are single runs. Memory is the peak resident size.',
  {
    large: largeFileRows,
    tasks: manyTasksRows,
    start: startRows,
    durable: durableRow,
    strong: needing(ETCD_NEEDS, strongCommitRows),
    anchor: anchorMemoryRows,
    module: moduleMemoryRows,
  },
);
