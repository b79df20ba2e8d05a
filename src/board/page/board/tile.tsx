/** A card on the board: its title, and the few fields that people look for. */
import type { CardSummary } from '../../api.js';
import { linkTo } from '../data/address.js';
import {
  DUE_FIELDS,
  LABEL_FIELDS,
  OWNER_FIELDS,
  PRIORITY_FIELDS,
  valuesOf,
} from '../../common/fields.js';
import { DraftMark } from '../parts/draftMark.js';
import { Icon } from '../parts/icons.js';
import { Avatar } from '../parts/person.js';
import { daysUntil, showShortDate } from '../parts/time.js';
import { hueOf, pluralWithCount, showAuthor, showValue } from '../data/format.js';

const LABELS_MAX = 3;
const OWNERS_MAX = 2;

interface Props {
  readonly card: CardSummary;
  /** The field that groups the columns. The tile omits it, since its column shows the value. */
  readonly by: string;
  readonly isOpen: boolean;
  /** True while the user drags this card. */
  readonly isLifted: boolean;
  /** Where a dragged card would land next to this one. */
  readonly dropMark: 'above' | 'below' | null;
  readonly onDrag: ((event: PointerEvent) => void) | undefined;
  readonly onMenu: ((opener: HTMLElement) => void) | undefined;
}

export function CardTile({ card, by, isOpen, isLifted, dropMark, onDrag, onMenu }: Props) {
  const textsOf = (names: readonly string[]): readonly string[] => {
    const lists = names.map((name) => valuesOf(card, name).map(showValue));
    return lists.find((list, at) => list.length > (names[at] === by ? 1 : 0)) ?? [];
  };
  const owners = textsOf(OWNER_FIELDS);
  const [priority] = textsOf(PRIORITY_FIELDS);
  const [due] = textsOf(DUE_FIELDS);
  const labels = textsOf(LABEL_FIELDS);
  const claimer = card.claimedBy && showAuthor(card.claimedBy);
  const states = [
    isOpen && 'is-open',
    isLifted && 'is-lifted',
    card.done && 'is-done',
    dropMark && `drop-${dropMark}`,
  ];
  return (
    <article
      class={['tile', ...states.filter(Boolean)].join(' ')}
      onPointerDown={onDrag}
      onKeyDown={(event) => {
        if (event.key === 'm') onMenu?.(event.currentTarget.querySelector('button')!);
      }}
    >
      <div class="tile-head">
        <a
          class="tile-title"
          dir="auto"
          draggable={false}
          aria-current={isOpen}
          {...linkTo({ card: card.id })}
        >
          {card.title}
        </a>
        {owners.slice(0, OWNERS_MAX).map((name) => (
          <Avatar name={name} />
        ))}
        <More hidden={owners.slice(OWNERS_MAX)} noun="owner" />
      </div>
      <div class="tile-facts">
        {(card.conflict || card.broken) && (
          <span class="fact is-warning">
            <Icon name="conflict" /> {card.conflict ? 'Conflict' : 'Broken front matter'}
          </span>
        )}
        {card.links?.some(({ path }) => path === null) && (
          <span class="fact is-warning">
            <Icon name="conflict" /> Broken link
          </span>
        )}
        {priority !== undefined && (
          <span class={`fact is-${card.urgency ?? 'medium'}`} title="Priority">
            {card.urgency && <Icon name={card.urgency} />}
            <span class="cut">{priority}</span>
          </span>
        )}
        {due !== undefined && <Due date={due} isDone={card.done === true} />}
        {claimer !== undefined && (
          <span class="fact" title={`Claimed by ${claimer}`}>
            <Icon name="claim" />
            {owners.includes(claimer) ? 'Claimed' : claimer}
          </span>
        )}
        {card.blocked && <Blocked card={card} />}
        <DraftMark card={card.id} />
      </div>
      <div class="tile-facts">
        {labels.slice(0, LABELS_MAX).map((label) => (
          <span class="label is-coloured cut" style={{ '--hue': hueOf(label) }} dir="auto">
            {label}
          </span>
        ))}
        <More hidden={labels.slice(LABELS_MAX)} noun="label" />
      </div>
      {onMenu && (
        <button
          type="button"
          class="icon-only tile-menu"
          aria-haspopup="menu"
          aria-label={`Move “${card.title}” to`}
          title="Move or delete"
          onClick={(event) => onMenu(event.currentTarget)}
        >
          <Icon name="more" />
        </button>
      )}
    </article>
  );
}

function More({ hidden, noun }: { hidden: readonly string[]; noun: string }) {
  if (hidden.length === 0) return null;
  return (
    <span
      class="more"
      title={`${pluralWithCount(hidden.length, `more ${noun}`)}: ${hidden.join(', ')}`}
    >
      +{hidden.length}
    </span>
  );
}

function Due({ date, isDone }: { date: string; isDone: boolean }) {
  const days = isDone ? NaN : daysUntil(date, Date.now());
  const text = ['Today', 'Tomorrow'][days] ?? showShortDate(date, Date.now());
  return (
    <span
      class={days < 0 ? 'fact is-overdue' : days <= 1 ? 'fact is-warning' : 'fact'}
      title={`Due ${date}`}
    >
      <Icon name="date" />
      <span class="cut">{days < 0 ? `Overdue · ${text}` : text}</span>
    </span>
  );
}

function Blocked({ card }: { card: CardSummary }) {
  const [first, ...others] = card.waitsFor ?? [];
  const words = first === undefined ? 'Blocked' : `Waits for ${first}`;
  return (
    <span class="fact is-blocked" dir="auto">
      <Icon name="blocked" />
      <span class="cut">{words}</span>
      {others.length > 0 && ` +${others.length}`}
    </span>
  );
}
