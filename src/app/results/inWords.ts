/** Lists as a sentence has them. */
import { firstFew } from '../../core/text/firstFew.js';

/** `a, b and c`, or `a, b, c, d, e and 495 more`. */
export function namesInProse(names: readonly string[], max = 5): string {
  if (names.length < 2 || names.length > max) return firstFew(names, max);
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
