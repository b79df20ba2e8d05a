/** Names the lines that a restore takes back in files with conflicts, besides those conflicts. */
import {
  differingPart,
  type BeyondConflicts,
  type TakenBackLines,
} from '../../tree/conflicts/beyondConflicts.js';
import { countWithNoun } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';

const FILES_NAMED_MAX = 10;
const LINES_NAMED_MAX = 10;
const LINE_CHARS_MAX = 60;

export function conflictWarnings(
  files: readonly BeyondConflicts[],
  shown: (path: string) => string,
): readonly string[] {
  const named = files.slice(0, FILES_NAMED_MAX).map(({ path, changes }) => {
    const lines = firstFew(changes.flatMap(lineNames), LINES_NAMED_MAX);
    return `${shown(path)} has a conflict, and this does more than choose a version: it takes back ${lines}`;
  });
  const rest = files.slice(FILES_NAMED_MAX).map(({ path }) => shown(path));
  if (rest.length === 0) return named;
  const more = countWithNoun(rest.length, 'more file');
  return [...named, `the same is true of ${more}: ${firstFew(rest)}`];
}

function lineNames(change: TakenBackLines): readonly string[] {
  const [merged, restored] = [linesOf(change.merged), linesOf(change.restored)];
  if (merged.length > 0) return merged.map((line, at) => quoted(line, restored[at]));
  if (restored.length > 0) return restored.map((line) => `the removal of ${quoted(line)}`);
  return ['a change of blank lines'];
}

function linesOf(text: string): readonly string[] {
  return text.split('\n').flatMap((line) => line.trim() || []);
}

/** Of a long line, such as a paragraph, shows the part around its first difference from `old`. */
function quoted(line: string, old = ''): string {
  const { start } = differingPart({ merged: line, restored: old });
  const from = Math.max(0, Math.min(start - LINE_CHARS_MAX / 3, line.length - LINE_CHARS_MAX));
  const to = from + LINE_CHARS_MAX;
  return `"${from > 0 ? '…' : ''}${line.slice(from, to).toWellFormed()}${to < line.length ? '…' : ''}"`;
}
