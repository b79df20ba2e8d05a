/** The long runs of the model, for `npm run soak`. They need Spin and a C compiler. */
import assert from 'node:assert/strict';
import { randomHistory } from './generate.js';
import { replayTrace } from './replay.js';
import { CHANGES_IN_TESTS, Spin } from './spin.js';
import { formatTrace } from './trace.js';

async function withSpin<T>(work: (spin: Spin) => T): Promise<Awaited<T>> {
  const spin = new Spin();
  try {
    return await work(spin);
  } finally {
    spin.dispose();
  }
}

function search(flag: string, hashBits: number): Promise<string> {
  return withSpin((spin) => {
    spin.compile(CHANGES_IN_TESTS + 1, ['-O2', flag]);
    const { broken, steps, states } = spin.search(undefined, hashBits);
    assert.equal(broken, null, `property ${broken} fails:\n${formatTrace(spin.play(steps).steps)}`);
    return `all properties hold in ${states} states`;
  });
}

/** Stores a hash of each state instead of the state, which would take many gigabytes. */
export const searchDeeper = (): Promise<string> => search('-DHC4', 26);

/** Marks each state in a small table of bits. As that fills, the search skips more and more states. */
export const searchPartly = (): Promise<string> => search('-DBITSTATE', 22);

export function replayRandomHistory(seed: number): Promise<void> {
  return withSpin((spin) => replayTrace(formatTrace(randomHistory(spin, seed))));
}
