/** Joins the two versions of a place in a text, for `--resolve both`. */
import { isDataFile } from '../../crdt/merge/data/mergeData.js';
import { isWaitingChange } from '../../crdt/text/clashes.js';
import { isProse } from '../text/content.js';
import { bodyText } from '../text/readFile.js';
import type { ClashSides } from './textClashes.js';

/**
 * The text that replaces the place. The version that lost comes first on every device, so two
 * people who both decide this way make the same edit. Null if the place is a value of a data file
 * or of front matter, where two values would be invalid or mean a third.
 */
export function bothVersions(
  path: string,
  text: string,
  { clash, kept }: ClashSides,
): string | null {
  const { range, lost } = clash;
  if (isWaitingChange(clash)) return lost;
  if (clash.keptOnly !== undefined) return kept;
  if (lost === '' || kept === '') return lost + kept;
  const [start] = range;
  if (isDataFile(path) || start < text.length - bodyText(path, text).length) return null;
  if (/\s$/.test(lost)) return lost + kept;
  const isInLine = start > 0 && text[start - 1] !== '\n';
  return `${lost}${isInLine && isProse(path) ? ' ' : '\n'}${kept}`;
}
