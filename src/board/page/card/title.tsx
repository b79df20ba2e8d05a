/** A card's title, to be edited in place: its field `title`, or the first heading of its text. */
import { useLayoutEffect, useRef } from 'preact/hooks';

import type { Card, CardEdit } from '../../api.js';
import type { TextDraft } from '../data/drafts.js';
import { queueCardEdit } from '../data/edits.js';
import { UnsavedHint } from './unsavedHint.js';
import { singleLineInputProps, useTextDraft } from './useTextDraft.js';

export function Title({ card }: { card: Card }) {
  // A note without a heading is called by its file's name.
  const isStored = card.isTask || typeof card.fields.title === 'string' || headingLine(card) >= 0;
  const isLocked = !card.mayEdit || !isStored || card.broken === true;
  const typed = useTextDraft(card, 'title', card.title);
  const element = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    // Resizes the text area to fit its text.
    const area = element.current;
    if (area === null) return;
    area.style.height = 'auto';
    area.style.height = `${area.scrollHeight}px`;
  }, [typed.text]);

  const finish = ({ text, from, version }: TextDraft): void => {
    const title = text.replace(/\s+/g, ' ').trim();
    if (title === '' || title === from) return;
    queueCardEdit({
      card: card.id,
      title,
      edit: withTitle(card, title, version),
      result: 'Title changed.',
    });
  };
  const props = singleLineInputProps(typed, finish);
  return (
    <>
      <h2 class={isLocked ? undefined : 'hidden'} dir="auto">
        {card.title}
      </h2>
      {!isLocked && (
        <>
          <textarea ref={element} class="title" rows={1} aria-label="Title" {...props} />
          <UnsavedHint typed={typed} save={props.onBlur} />
        </>
      )}
    </>
  );
}

function headingLine({ body, title }: Card): number {
  const lines = body?.split('\n') ?? [];
  const first = lines.findIndex((line) => line.trim() !== '');
  const line = lines[first] ?? '';
  return /^\s*#{1,6}\s/.test(line) && line.includes(title) ? first : -1;
}

function withTitle(card: Card, next: string, version: string): CardEdit {
  const { body, fields, title } = card;
  const hasField = typeof fields.title === 'string' && fields.title.trim() !== '';
  const lines = body?.split('\n') ?? [];
  const heading = headingLine(card);
  if (hasField || heading < 0) return { version, set: { title: next } };
  lines[heading] = lines[heading]!.replace(title, () => next);
  // The text is that of now, which may be newer than the one in which the typing began.
  return { version: card.version, body: lines.join('\n') };
}
