/** Shows the notices of a result as lines of its text. */
import { noticesIn } from '../../app/findings/presentNotices.js';
import type { Notices } from '../../app/results/notices.js';
import { adviceText } from '../../core/errors.js';
import type { TextOutput } from '../output.js';

const LINES_MAX = 10;

export function renderNotices(result: Notices, out: TextOutput): void {
  // A disk that is away is both left out and unwritten, for one reason.
  const leftOut = new Set(
    out.isQuiet ? result.refused?.map(({ path, why }) => path + out.printed(why)) : [],
  );
  const unwritten =
    result.unwritten?.filter(({ path, why }) => !leftOut.has(path + out.printed(why))) ?? [];
  const shown = noticesIn(
    { ...result, unwritten },
    ({ place, quiet }) => !place && (!out.isQuiet || quiet === 'failure'),
  );
  for (const { row, value } of shown) {
    const { mark = '!', more } = row;
    const sentences = row.sentences(value);
    for (const sentence of more ? sentences.slice(0, LINES_MAX) : sentences) {
      if (mark === '') out.prose(adviceText(sentence));
      else out.prose`${out.style.yellow(mark)} ${adviceText(sentence)}`;
      for (const line of sentence.details ?? []) out.line`  ${line}`;
    }
    if (more && sentences.length > LINES_MAX) out.line`… and ${more(sentences.length - LINES_MAX)}`;
  }
}
