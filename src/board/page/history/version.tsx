/** A file as it was after a change. */
import type { Card, EarlierVersion } from '../../api.js';
import { RenderedText } from '../markdown/markdown.js';
import { fieldLabel, showValue } from '../data/format.js';
import { useQuery } from '../data/query.js';

export function Version({ card, commit }: { card: Card; commit: string }) {
  const path = `cards/${card.id}/versions/${commit}`;
  const { data, refusal } = useQuery<EarlierVersion>(path, () => false);
  if (data === undefined) return <p class="soft">{refusal?.message}</p>;
  if (data.body === null) return <p class="soft">The file was deleted then, or wasn’t text.</p>;
  return (
    <div class="version" role="group" aria-label="Version">
      {data.fields.map(({ name, value }) => (
        <p class="small">
          <bdi class="soft">{fieldLabel(name)}</bdi> <bdi>{showValue(value)}</bdi>
        </p>
      ))}
      <RenderedText card={card} text={data.body} />
    </div>
  );
}
