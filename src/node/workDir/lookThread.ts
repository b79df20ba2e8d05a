/** The whole program of a thread that looks ahead (`lookahead`). */
import { workerData } from 'node:worker_threads';
import { Looker, STATE, type SharedScanBuffers } from './lookShared.js';

/** Number of files that a thread takes at a time. */
const BLOCK = 64;

const { root, files, states, rest } = workerData as SharedScanBuffers;
const looker = new Looker(root, files);

for (let end = rest[0] ?? 0; end > 0;) {
  end = Atomics.sub(rest, 0, BLOCK);
  for (let number = end - 1; number >= Math.max(0, end - BLOCK); number--) {
    if (Atomics.load(states, number) !== STATE.open) continue;
    const state = looker.isUntouched(number) ? STATE.untouched : STATE.touched;
    Atomics.store(states, number, state);
  }
}
