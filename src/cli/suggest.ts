/**
 * Finds the word that the user probably meant, by edit distance (Damerau, optimal string
 * alignment).
 */

function distance(a: string, b: string): number {
  const rows: number[][] = [Array.from({ length: b.length + 1 }, (_, column) => column)];
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const same = a[i - 1] === b[j - 1] ? 0 : 1;
      const swapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row.push(
        Math.min(
          at(rows, i - 1, j) + 1,
          (row[j - 1] ?? 0) + 1,
          at(rows, i - 1, j - 1) + same,
          swapped ? at(rows, i - 2, j - 2) + 1 : Infinity,
        ),
      );
    }
    rows.push(row);
  }
  return at(rows, a.length, b.length);
}

function at(rows: readonly (readonly number[])[], i: number, j: number): number {
  return rows[i]?.[j] ?? Infinity;
}

const WORD_CHARS_MAX = 64;

/** The nearest word, if at most a third of it differs. */
export function nearestWord(word: string, words: readonly string[]): string | undefined {
  if (word.length > WORD_CHARS_MAX) return undefined;
  let best: string | undefined;
  let bestDistance = Infinity;
  for (const candidate of words) {
    const candidateDistance = distance(word, candidate);
    const isTie =
      candidateDistance === bestDistance && likelihood(word, candidate) > likelihood(word, best!);
    if (candidateDistance < bestDistance || isTie) {
      [best, bestDistance] = [candidate, candidateDistance];
    }
  }
  if (best === undefined) return undefined;
  return bestDistance <= Math.max(1, Math.floor(best.length / 3)) ? best : undefined;
}

/**
 * Ranks equally near words. People swap or drop a letter more often than they hit a wrong key, so
 * `staus` means `status`, not `stats`. An extra letter comes last.
 */
function likelihood(typed: string, candidate: string): number {
  if (candidate.length !== typed.length) return candidate.length > typed.length ? 2 : 0;
  const letters = (word: string): string => Array.from(word).sort().join('');
  return letters(candidate) === letters(typed) ? 3 : 1;
}
