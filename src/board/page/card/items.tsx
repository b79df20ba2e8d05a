/** The form control for a list field: its items with remove buttons, and an input to add one. */
import type { Card, FieldInfo, Json } from '../../api.js';
import { linkTo } from '../data/address.js';
import { knownCards, pathOfLink, suggestCards, cardTitleByPath } from '../data/knownCards.js';
import { useStore } from '../data/store.js';
import { LABEL_FIELDS } from '../../common/fields.js';
import { fileNameWithoutMd, hueOf, showValue } from '../data/format.js';
import { IconButton } from '../parts/icons.js';
import { UnsavedHint } from './unsavedHint.js';
import { useTextDraft } from './useTextDraft.js';

const SUGGESTIONS_MAX = 20;

/** Properties of any field's control in the form. */
export interface FieldControlProps {
  readonly id: string;
  readonly card: Card;
  readonly field: FieldInfo;
  readonly value: Json;
  readonly isLocked: boolean;
  readonly change: (value: Json, version?: string) => void;
}

export function ListFieldControl({ id, card, field, value, isLocked, change }: FieldControlProps) {
  const items = (value === null ? [] : [value].flat()) as readonly Json[];
  const typed = useTextDraft(card, `${field.name} +`, '');
  const add = (item: Json): void => {
    typed.drop();
    if (item !== null && !items.includes(item)) change([...items, item]);
  };
  const addTyped = (): void => add(typed.text.trim() || null);
  const isLabel = LABEL_FIELDS.includes(field.name);
  const left = field.values?.filter((item) => !items.includes(item));
  return (
    <div class="items">
      {items.map((item) => (
        <span
          class={isLabel ? 'item is-coloured' : 'item'}
          style={{ '--hue': hueOf(showValue(item)) }}
          dir="auto"
        >
          {field.kind === 'refs' ? (
            <Reference path={pathOfLink(card, field.name, item)} />
          ) : (
            showValue(item)
          )}
          {!isLocked && (
            <IconButton
              icon="close"
              label={`Remove ${showValue(item)}`}
              onClick={() => change(items.filter((other) => other !== item))}
            />
          )}
        </span>
      ))}
      {left !== undefined ? (
        <select
          id={id}
          disabled={isLocked || left.length === 0}
          value=""
          onChange={({ currentTarget }) => add(JSON.parse(currentTarget.value) as Json)}
        >
          <option value="">Add…</option>
          {left.map((item) => (
            <option value={JSON.stringify(item)}>{showValue(item)}</option>
          ))}
        </select>
      ) : (
        <input
          id={id}
          dir="auto"
          autocomplete="off"
          placeholder={
            field.namesTasks ? 'Add a task…' : field.kind === 'refs' ? 'Add a file…' : 'Add…'
          }
          list={`${id}-list`}
          readOnly={isLocked}
          value={typed.text}
          onInput={({ currentTarget }) => typed.type(currentTarget.value)}
          onBlur={addTyped}
          onKeyDown={({ key }) => key === 'Enter' && addTyped()}
        />
      )}
      <UnsavedHint typed={typed} save={addTyped} />
      {field.kind === 'refs' && typed.text !== '' && (
        <datalist id={`${id}-list`}>
          {suggestCards(typed.text, SUGGESTIONS_MAX).map(({ path, title }) => (
            <option value={path}>{title}</option>
          ))}
        </datalist>
      )}
    </div>
  );
}

/** Shows a referenced file: as a link if it is a card on the board, otherwise by its name. */
function Reference({ path }: { path: string }) {
  const card = useStore(knownCards).get(path)?.id;
  if (card === undefined) return <>{fileNameWithoutMd(path)}</>;
  return <a {...linkTo({ card })}>{cardTitleByPath(path)}</a>;
}
