/** The whole program of a thread that checks files ahead of a scan (`lookAhead.ts`). */
import { workerData } from 'node:worker_threads';
import { UntouchedChecker, STATE, type SharedScanBuffers } from './lookShared.js';

/** Number of files that a thread takes at a time. */
const BLOCK = 64;

const { root, files, states, rest } = workerData as SharedScanBuffers;
const checker = new UntouchedChecker(root, files);

for (let end = rest[0] ?? 0; end > 0;) {
  end = Atomics.sub(rest, 0, BLOCK);
  for (let number = end - 1; number >= Math.max(0, end - BLOCK); number--) {
    if (Atomics.load(states, number) !== STATE.open) continue;
    const state = checker.isUntouched(number) ? STATE.untouched : STATE.touched;
    Atomics.store(states, number, state);
  }
}
