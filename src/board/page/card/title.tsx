/** A card's title, to be edited in place: its field `title`, or the first heading of its text. */
import { useLayoutEffect, useRef } from 'preact/hooks';

import type { Card, CardEdit } from '../../api.js';
import { storedDraft, storeDraft, type TextDraft } from '../data/drafts.js';
import { queueCardEdit } from '../data/edits.js';
import { cardWithPendingEdits } from '../data/pending.js';
import { pendingEdits } from '../data/queue.js';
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
    const edit = withTitle(card, title, version);
    queueCardEdit({ card: card.id, title, edit, result: 'Title changed.' });
    if ('body' in edit) updateTextDraft(card, title);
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

function headingLine({ body, title }: Pick<Card, 'body' | 'title'>): number {
  const lines = body?.split('\n') ?? [];
  const first = lines.findIndex((line) => line.trim() !== '');
  const line = lines[first] ?? '';
  return /^\s*#{1,6}\s/.test(line) && line.includes(title) ? first : -1;
}

function withHeading(body: string, title: string, next: string): string {
  const heading = headingLine({ body, title });
  const lines = body.split('\n');
  return lines
    .map((line, at) => (at === heading ? line.replace(title, () => next) : line))
    .join('\n');
}

function withTitle(card: Card, next: string, version: string): CardEdit {
  const { body, fields, title } = card;
  const hasField = typeof fields.title === 'string' && fields.title.trim() !== '';
  if (hasField || headingLine(card) < 0) return { version, set: { title: next } };
  // The text is that of now, which may be newer than the one in which the typing began.
  return { version: card.version, body: withHeading(body!, title, next) };
}

/** Lets the open editor build on the queued heading, so that the user's two edits can't conflict. */
function updateTextDraft(card: Card, title: string): void {
  const draft = storedDraft(card.id, 'body');
  if (draft?.from !== card.body) return;
  const { body, version } = cardWithPendingEdits(card, pendingEdits.get());
  const text = withHeading(draft.text, card.title, title);
  storeDraft(card.id, 'body', { text, from: body!, version, title });
}
