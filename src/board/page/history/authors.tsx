/** A file's lines, each passage with the device that wrote it. */
import type { AuthoredPassage } from '../../api.js';
import { hueOf, showAuthor } from '../data/format.js';
import { concernsFile, useQuery } from '../data/query.js';
import { showDateAndTime, showTimeAgo } from '../parts/time.js';

export function Authors({ file, nowMs }: { file: string; nowMs: number }) {
  const { data, refusal } = useQuery<readonly AuthoredPassage[]>(
    `cards/${file}/authors`,
    concernsFile(file),
  );
  if (data === undefined) return <p class="soft">{refusal?.message ?? 'Loading…'}</p>;
  if (data.length === 0) return <p class="soft">The file is empty.</p>;
  return (
    <ol class="authors" aria-label="Authors">
      {data.map(({ by, time, lines }) => (
        <li style={{ '--hue': hueOf(showAuthor(by)) }}>
          <p class="small">
            <strong>
              <bdi>{showAuthor(by)}</bdi>
            </strong>{' '}
            <time class="soft" dateTime={time} title={showDateAndTime(time)}>
              {showTimeAgo(time, nowMs)}
            </time>
          </p>
          <div dir="auto">{lines.join('\n').trimEnd()}</div>
        </li>
      ))}
    </ol>
  );
}
