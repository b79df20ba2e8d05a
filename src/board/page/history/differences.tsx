/** Shows which lines a change has added and removed, and marks the words that differ. */
import type { TextDifferences } from '../../api.js';
import { useQuery } from '../data/query.js';

export function Differences({
  commit,
  file,
  title,
}: {
  commit: string;
  file: string;
  title: string | null;
}) {
  const { data, refusal } = useQuery<TextDifferences>(
    `changes/${commit}/files/${file}`,
    () => false,
  );
  if (data === undefined) return <p class="soft">{refusal?.message}</p>;
  return (
    <div class="differences">
      {title !== null && <p class="soft">{title}</p>}
      {data.hunks.map((lines, hunk) => (
        <div class="hunk">
          {lines.map((line, at) => (
            <Line line={line} parts={data.words[hunk]![at]!} />
          ))}
        </div>
      ))}
      {data.hunks.length === 0 && <p class="soft">The text is the same as before.</p>}
      {data.isCut && (
        <p class="soft">
          There are more changes, which <code>wn show {commit.slice(0, 10)}</code> shows.
        </p>
      )}
    </div>
  );
}

function Line({ line, parts }: { line: string; parts: readonly string[] }) {
  if (line.startsWith(' ')) return line === ' ' ? null : <div dir="auto">{parts}</div>;
  const Tag = line.startsWith('+') ? 'ins' : 'del';
  return (
    <Tag dir="auto">{parts.map((part, at) => (at % 2 === 1 ? <mark>{part}</mark> : part))}</Tag>
  );
}
