/** A card on the board: its title, and the few fields that people look for. */
import type { CardSummary, Json } from '../../api.js';
import { urlWithPageState, followLink } from '../data/address.js';
import { cardTitleByPath } from '../data/knownCards.js';
import { Icon } from '../parts/icons.js';
import { Avatar } from '../parts/person.js';
import { showShortDate } from '../parts/time.js';
import { showAuthor, showValue } from '../data/format.js';

const OWNER = ['assignee', 'owner', 'assigned_to', 'assigned'];
const PRIORITY = ['priority', 'prio'];
const DUE = ['due', 'deadline'];
const LABELS = ['labels', 'tags'];
const LABELS_MAX = 3;

interface Props {
  readonly card: CardSummary;
  /** The field that groups the columns. The tile omits it, since its column shows the value. */
  readonly by: string;
  readonly isOpen: boolean;
  /** True while the user drags this card. */
  readonly isLifted: boolean;
  readonly onDrag: ((event: PointerEvent) => void) | undefined;
  readonly onMenu: ((opener: HTMLElement) => void) | undefined;
}

export function CardTile({ card, by, isOpen, isLifted, onDrag, onMenu }: Props) {
  const field = (names: readonly string[]): Json => {
    const name = names.find((other) => other !== by && card.fields[other] != null);
    return name === undefined ? null : card.fields[name]!;
  };
  const owner = field(OWNER);
  const labels = [field(LABELS) ?? []].flat().slice(0, LABELS_MAX);
  const name = owner === null ? null : showValue(owner);
  return (
    <article
      class={`tile${isOpen ? ' is-open' : ''}${isLifted ? ' is-lifted' : ''}`}
      onPointerDown={onDrag}
      onKeyDown={(event) => {
        if (event.key === 'm') onMenu?.(event.currentTarget.querySelector('button')!);
      }}
    >
      <div class="tile-head">
        <a
          class="tile-title"
          dir="auto"
          href={urlWithPageState({ card: card.id })}
          draggable={false}
          aria-current={isOpen}
          onClick={(event) => followLink(event, { card: card.id })}
        >
          {card.title}
        </a>
        {name !== null && <Avatar name={name} />}
      </div>
      <div class="tile-facts">
        {card.conflict && (
          <span class="fact is-warning">
            <Icon name="conflict" /> Conflict
          </span>
        )}
        {card.blocked && <Blocked by={card.fields.blocked_by ?? null} />}
        {field(PRIORITY) !== null && <span class="fact">{showValue(field(PRIORITY))}</span>}
        {field(DUE) !== null && (
          <span class="fact">
            <Icon name="date" /> {showShortDate(showValue(field(DUE)), Date.now())}
          </span>
        )}
        {labels.map((label) => (
          <span class="label" dir="auto">
            {showValue(label)}
          </span>
        ))}
        {card.claimedBy && (
          <span class="fact" title={`Claimed by ${showAuthor(card.claimedBy)}`}>
            <Icon name="claim" />
            {showAuthor(card.claimedBy) === name ? (
              <span class="hidden">Claimed</span>
            ) : (
              showAuthor(card.claimedBy)
            )}
          </span>
        )}
      </div>
      {onMenu && (
        <button
          type="button"
          class="icon-only tile-menu"
          aria-haspopup="menu"
          aria-label={`Move “${card.title}” to`}
          title="Move to"
          onClick={(event) => onMenu(event.currentTarget)}
        >
          <Icon name="move" />
        </button>
      )}
    </article>
  );
}

function Blocked({ by }: { by: Json }) {
  const [first, ...others] = [by ?? []].flat().map((path) => showValue(path));
  const words = first === undefined ? 'Blocked' : `Waits for ${cardTitleByPath(first)}`;
  return (
    <span class="fact is-blocked" dir="auto">
      <Icon name="blocked" />
      <span class="cut">{words}</span>
      {others.length > 0 && ` +${others.length}`}
    </span>
  );
}
