/** The bar above all views, which stays as long as a conflict is open or something doesn't sync. */
import type { Trouble, TroubleItem } from '../../api.js';
import { linkTo } from '../data/address.js';
import { asSentence, pluralWithCount } from '../data/format.js';
import { useQuery } from '../data/query.js';
import { Icon } from './icons.js';

export function useTrouble(): Trouble | undefined {
  return useQuery<Trouble>('trouble', (event) => 'cards' in event || 'trouble' in event).data;
}

export function TroubleBar() {
  const data = useTrouble();
  const [first] = data?.items ?? [];
  if (data === undefined || first === undefined) return null;
  const { items, total, conflicts, questions } = data;
  return (
    <div class="trouble" role="region" aria-label="Trouble">
      <Icon name="conflict" />
      {total === 1 ? (
        <p>
          <TroubleText item={first} />
        </p>
      ) : (
        <details>
          <summary dir="auto">
            {first.text}, and {total - 1} more
          </summary>
          <ul>
            {items.map((item) => (
              <li key={item.text}>
                <TroubleText item={item} />
              </li>
            ))}
            {total > items.length && <li>… and {total - items.length} more</li>}
          </ul>
        </details>
      )}
      {conflicts + questions.length > 0 && (
        <a class="resolve" {...linkTo({ view: 'conflicts', card: '' })}>
          {conflicts > 0
            ? `Resolve ${pluralWithCount(conflicts, 'conflict')}`
            : `Answer ${pluralWithCount(questions.length, 'question')}`}
        </a>
      )}
    </div>
  );
}

function TroubleText({ item: { text, card } }: { item: TroubleItem }) {
  if (card === undefined) return <span dir="auto">{asSentence(text)}</span>;
  return (
    <a dir="auto" {...linkTo({ card })}>
      {text}
    </a>
  );
}
