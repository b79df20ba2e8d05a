/** Lists and sizes as a sentence has them. */
import { countWithNoun } from './counted.js';
import { firstFew } from '../../core/text/firstFew.js';

/** `a, b and c`, or `a, b, c, d, e and 495 more`. */
export function namesInProse(names: readonly string[], max = 5): string {
  if (names.length < 2 || names.length > max) return firstFew(names, max);
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** `812 bytes`, `11.8 kB`, `3.1 MB`. */
export function sizeText(bytes: number): string {
  if (bytes < 1_000) return countWithNoun(bytes, 'byte');
  const power = bytes < 999_950 ? 1 : bytes < 999_950_000 ? 2 : 3;
  return `${(bytes / 1_000 ** power).toFixed(1)} ${' kMG'[power]}B`;
}
