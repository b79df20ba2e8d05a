/** Shows merge results in tests. */
import assert from 'node:assert/strict';
import { mergeData } from './inOrder.js';

/** Merges, and shows each clash in the text as `[later|earlier]`. */
export function mergeOf(path: string) {
  return (base: string, earlier: string, later: string): string => {
    const merged = mergeData(path, base, earlier, later);
    assert.ok(merged !== null, 'not merged');
    return merged.clashes.reduceRight(
      (text, { range: [start, end], lost }) =>
        `${text.slice(0, start)}[${text.slice(start, end)}|${lost}]${text.slice(end)}`,
      merged.text,
    );
  };
}

export function lines(...texts: readonly string[]): string {
  return `${texts.join('\n')}\n`;
}
