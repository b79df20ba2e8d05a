/** A card's body: rendered as Markdown, with an editor for its source. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

import type { Card } from '../../api.js';
import { storeDraft } from '../data/drafts.js';
import { queueCardEdit } from '../data/edits.js';
import { notify } from '../data/notices.js';
import { Markdown } from '../parts/markdown.js';
import { useTextDraft } from './useTextDraft.js';

export function CardText({ card, isLocked }: { card: Card; isLocked: boolean }) {
  const body = card.body ?? '';
  const typed = useTextDraft(card, 'body', body);
  const [isOpen, setOpen] = useState(false);
  const [isPreview, setPreview] = useState(false);
  const [showsOthers, setShowsOthers] = useState(false);

  if (card.body === null) return <p class="empty">This file isn’t text.</p>;
  // Shows the editor whenever there is a draft, as from an earlier visit or a refused save.
  if (!isOpen && typed.draft === null) {
    return (
      <section class="text" aria-label="Text">
        {body.trim() === '' ? (
          <p class="empty">No text</p>
        ) : (
          <RenderedText card={card} text={body} />
        )}
        {!isLocked && (
          <button type="button" onClick={() => setOpen(true)}>
            Edit text
          </button>
        )}
      </section>
    );
  }

  const close = (): void => {
    typed.drop();
    setOpen(false);
    setPreview(false);
    setShowsOthers(false);
  };
  const submit = (): void => {
    const { draft } = typed;
    if (draft !== null && draft.text !== draft.from) {
      const edit = { version: draft.version, body: draft.text };
      queueCardEdit({ card: card.id, title: card.title, edit, from: draft.from });
    }
    close();
  };
  const discard = (): void => {
    const { draft } = typed;
    close();
    if (draft === null) return;
    const run = (): void => storeDraft(card.id, 'body', draft);
    notify({ text: 'Your changes to the text are gone.', action: { label: 'Bring back', run } });
  };
  return (
    <section class="text" aria-label="Text">
      {typed.isOutdated && (
        <div class="hint" role="status">
          Somebody changed this text meanwhile. Saving merges both.{' '}
          <button type="button" class="link" onClick={() => setShowsOthers(!showsOthers)}>
            {showsOthers ? 'Hide their text' : 'Show their text'}
          </button>
          {showsOthers && <RenderedText card={card} text={body} />}
        </div>
      )}
      {isPreview ? (
        <RenderedText card={card} text={typed.text} />
      ) : (
        <Area text={typed.text} type={typed.type} submit={submit} />
      )}
      <div class="actions">
        <button type="button" class="primary" title="Ctrl+Enter" onClick={submit}>
          Save
        </button>
        <button type="button" aria-pressed={isPreview} onClick={() => setPreview(!isPreview)}>
          Preview
        </button>
        <button type="button" onClick={discard}>
          {typed.draft === null ? 'Close' : 'Discard'}
        </button>
      </div>
    </section>
  );
}

function RenderedText({ card, text }: { card: Card; text: string }) {
  if (!card.path.endsWith('.md')) return <pre tabIndex={0}>{text}</pre>;
  return <Markdown text={text} title={card.title} />;
}

interface AreaProps {
  readonly text: string;
  readonly type: (text: string) => void;
  readonly submit: () => void;
}

function Area({ text, type, submit }: AreaProps) {
  const element = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => element.current!.focus(), []);
  useLayoutEffect(() => {
    // Grows the text area to fit its text.
    const { style, scrollHeight } = element.current!;
    if (element.current!.clientHeight < scrollHeight) style.height = `${scrollHeight + 2}px`;
  }, [text]);
  return (
    <textarea
      ref={element}
      aria-label="Text"
      dir="auto"
      value={text}
      onInput={({ currentTarget }) => type(currentTarget.value)}
      onKeyDown={(event) => {
        if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) submit();
        // Keeps Escape from reaching the panel, which would close the card.
        if (event.key === 'Escape') event.stopPropagation();
      }}
    />
  );
}
