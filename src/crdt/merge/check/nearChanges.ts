/** Shortens the texts of a merge to the parts near its changes, so that a check costs little. */
import { mapVersions, type ThreeWay } from '../common/merged.js';
import type { LineComparison } from '../outline/comparison.js';

/** This many characters stay before and after each change. */
const CONTEXT_CHARS = 128;
/** A shorter part stays, because it shows which of the changed words are common ones. */
const HIDDEN_CHARS_MIN = 512;

const NAMES = ['base', 'earlier', 'later', 'result'] as const;
type MergedTexts = Record<(typeof NAMES)[number], string>;

/** In all four texts, a word of its own replaces each long part that no side has changed. */
export function nearChanges(comparison: LineComparison, result: string): MergedTexts {
  const texts = { ...comparison.texts, result };
  const near = { base: '', earlier: '', later: '', result: '' };
  const done = { base: 0, earlier: 0, later: 0, result: 0 };
  for (const { ends, length } of partsToHide(comparison)) {
    const found = result.indexOf(texts.base.slice(ends.base - length, ends.base), done.result);
    // The merge has moved or changed this part. More searches in vain would take quadratic time.
    if (found < 0) break;
    for (const name of NAMES) {
      const end = name === 'result' ? found + length : ends[name];
      near[name] += `${texts[name].slice(done[name], end - length)} \0${ends.base} `;
      done[name] = end;
    }
  }
  for (const name of NAMES) near[name] += texts[name].slice(done[name]);
  return near;
}

interface SharedPart {
  readonly ends: ThreeWay<number>;
  readonly length: number;
}

function* partsToHide({ versions, regions }: LineComparison): Iterable<SharedPart> {
  for (let next = 0; next <= regions.length; next += 1) {
    const ends = mapVersions(
      versions,
      (version, name) => version.slice(0, regions[next]?.[name][0]).length - CONTEXT_CHARS,
    );
    const start = versions.base.slice(0, regions[next - 1]?.base[1] ?? 0).length + CONTEXT_CHARS;
    if (ends.base - start >= HIDDEN_CHARS_MIN) yield { ends, length: ends.base - start };
  }
}
