/** The prints of a program that was ended before its worker could carry them out as steps. */
import type { Step } from './engine.js';
import { LAST_PRINTS_CHARS_MAX } from './limits.js';

/**
 * The arguments of the steps `log`. Leaves out the middle of a flood, which wouldn't fit into a
 * message, and which the job's output wouldn't keep anyway.
 */
export function lastPrints(steps: readonly Pick<Step, 'call' | 'args'>[]): readonly Step['args'][] {
  const prints = steps.filter(({ call }) => call === 'log').map(({ args }) => args);
  const headEnd = countThatFits(prints);
  const tailStart = prints.length - countThatFits(prints.toReversed());
  return [...prints.slice(0, headEnd), ...prints.slice(Math.max(headEnd, tailStart))];
}

function countThatFits(prints: readonly Step['args'][]): number {
  let chars = 0;
  const count = prints.findIndex(
    (args) => (chars += JSON.stringify(args).length) > LAST_PRINTS_CHARS_MAX / 2,
  );
  return count < 0 ? prints.length : count;
}
