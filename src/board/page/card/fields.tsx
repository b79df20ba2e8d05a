/** Shows a card's fields as form controls. Saves typed text on Enter or blur, a picked value at once. */
import { useId, useReducer, useRef } from 'preact/hooks';

import type { Card, FieldInfo, Json } from '../../api.js';
import type { TextDraft } from '../data/drafts.js';
import { queueCardEdit } from '../data/edits.js';
import { fieldLabel, showValue } from '../data/format.js';
import { notify } from '../data/notices.js';
import { ListFieldControl, type FieldControlProps } from './items.js';
import { UnsavedHint } from './unsavedHint.js';
import { singleLineInputProps, useTextDraft, type TextDraftControl } from './useTextDraft.js';
import { Markdown } from '../markdown/markdown.js';

export function Fields({ card, isLocked }: { card: Card; isLocked: boolean }) {
  const shown = card.form.filter(({ name }) => name !== 'title');
  if (shown.length === 0) return null;
  return (
    <div class="fields">
      {shown.map((field) => (
        <Field key={field.name} card={card} field={field} isLocked={isLocked} />
      ))}
    </div>
  );
}

function Field({ card, field, isLocked }: { card: Card; field: FieldInfo; isLocked: boolean }) {
  const id = useId();
  const [, resetControl] = useReducer<number, void>((count) => count + 1, 0);
  const value = card.fields[field.name] ?? null;
  const change = (next: Json, version = card.version): void => {
    const [set, before] = [{ [field.name]: next }, { [field.name]: value }];
    const text = next === null ? '' : showValue(next);
    const result = `${fieldLabel(field.name)} ${text === '' ? 'removed' : `set to ${text}`}.`;
    const reverse = { set: before, seen: set };
    const edit = { version, set };
    if (!queueCardEdit({ card: card.id, title: card.title, edit, result, reverse })) resetControl();
  };
  const links = value === null ? null : showValue(value).match(/\[\[[^[\]\n]+\]\]/g);
  const broken = card.links?.filter((link) => link.field === field.name && link.path === null);
  const Control = controlFor(field, value);
  return (
    <div class="field">
      <label for={id} id={`${id}-label`} dir="auto">
        {fieldLabel(field.name)}
      </label>
      <Control {...{ id, card, field, value, isLocked, change }} />
      {broken?.map(({ item }) => (
        <p class="hint">Broken link: no file is called “{showValue(item)}”.</p>
      ))}
      {links !== null && (
        <div class="field-links">
          <Markdown file={card.id} text={links.join(' · ')} title={card.title} />
        </div>
      )}
    </div>
  );
}

function controlFor({ kind, values }: FieldInfo, value: Json) {
  if (kind === 'set' || kind === 'refs') return ListFieldControl;
  if (values !== null) return Choice;
  if (kind === 'boolean' || typeof value === 'boolean') return Checkbox;
  if (kind === 'counter') return Counter;
  if (kind === 'date' && (value === null || /^\d{4}-\d\d-\d\d$/.test(showValue(value))))
    return DateInput;
  return typeof value === 'object' && value !== null ? Structure : Text;
}

/**
 * Props for a control that changes its value with each key, as a date or a list does. A value that
 * was picked is saved at once, and one that was typed on Enter or blur.
 */
function usePickerProps(typed: TextDraftControl, save: (text: string, version?: string) => void) {
  const isTyping = useRef(false);
  const props = singleLineInputProps(typed, ({ text, from, version }) => {
    if (text !== from) save(text, version);
  });
  return {
    ...props,
    onPointerDown: () => (isTyping.current = false),
    onKeyDown: (event: Parameters<typeof props.onKeyDown>[0]) => {
      // These keys open the picker.
      isTyping.current = event.key !== ' ' && !event.altKey;
      props.onKeyDown(event);
    },
    onBlur: () => {
      props.onBlur();
      isTyping.current = false;
    },
    onInput: (event: Parameters<typeof props.onInput>[0]) => {
      if (isTyping.current) return props.onInput(event);
      save(event.currentTarget.value);
      typed.drop();
    },
  };
}

function Choice({ id, card, field, value, isLocked, change }: FieldControlProps) {
  const values = field.values!;
  const isDeclared = value === null || values.includes(value);
  const typed = useTextDraft(card, field.name, JSON.stringify(value));
  const props = usePickerProps(typed, (text, version) => change(JSON.parse(text) as Json, version));
  return (
    <>
      <select id={id} disabled={isLocked} {...props}>
        <option value="null">–</option>
        {[...values, ...(isDeclared ? [] : [value])].map((other) => (
          <option value={JSON.stringify(other)}>{showValue(other)}</option>
        ))}
      </select>
      <UnsavedHint typed={typed} save={props.onBlur} />
    </>
  );
}

function Checkbox({ id, value, isLocked, change }: FieldControlProps) {
  return (
    <input
      id={id}
      type="checkbox"
      disabled={isLocked}
      checked={value === true}
      onChange={({ currentTarget }) => change(currentTarget.checked)}
    />
  );
}

function DateInput({ id, card, field, value, isLocked, change }: FieldControlProps) {
  const input = useRef<HTMLInputElement>(null);
  const typed = useTextDraft(card, field.name, value === null ? '' : showValue(value));
  const props = usePickerProps(typed, (text, version) => {
    // Half a date has the value '', too, and must not remove the field.
    if (input.current!.validity.valid) change(text || null, version);
    else notify({ text: 'That date isn’t complete, so it wasn’t saved.' });
  });
  return (
    <>
      <input
        ref={input}
        id={id}
        type="date"
        min="1000-01-01"
        max="9999-12-31"
        class={typed.text === '' ? 'is-empty' : undefined}
        disabled={isLocked}
        {...props}
      />
      <UnsavedHint typed={typed} save={props.onBlur} />
    </>
  );
}

function Counter({ id, field, value, isLocked, change }: FieldControlProps) {
  const number = Number(value ?? 0);
  const stepButton = (step: number, sign: string, words: string) => (
    <button
      type="button"
      disabled={isLocked}
      aria-label={`${fieldLabel(field.name)}: ${words}`}
      onClick={() => change(number + step)}
    >
      {sign}
    </button>
  );
  return (
    <div class="counter" role="group" aria-labelledby={`${id}-label`}>
      {stepButton(-1, '−', 'one less')}
      <output id={id}>{number}</output>
      {stepButton(1, '+', 'one more')}
    </div>
  );
}

function Structure({ id, value }: FieldControlProps) {
  return (
    <output id={id} class="structure">
      {showValue(value)}
    </output>
  );
}

/** Parses typed input: as a number if the field is declared as one or held one, else as text. */
function parseInput(text: string, { kind }: FieldInfo, before: Json): Json {
  const typed = text.trim();
  if (typed === '') return null;
  const isNumber = kind === 'number' || typeof before === 'number';
  return isNumber && Number.isFinite(Number(typed)) ? Number(typed) : typed;
}

function Text({ id, card, field, value, isLocked, change }: FieldControlProps) {
  const typed = useTextDraft(card, field.name, value === null ? '' : showValue(value));
  const finish = ({ text, from, version }: TextDraft): void => {
    if (text !== from) change(parseInput(text, field, value), version);
  };
  const props = singleLineInputProps(typed, finish);
  return (
    <div>
      <input
        id={id}
        autocomplete="off"
        readOnly={isLocked}
        placeholder="–"
        inputMode={field.kind === 'number' ? 'decimal' : 'text'}
        {...props}
      />
      <UnsavedHint typed={typed} save={props.onBlur} />
      {typed.isOutdated && (
        <p class="hint" role="status">
          The saved value has changed to “{value === null ? '' : showValue(value)}”.
        </p>
      )}
    </div>
  );
}
