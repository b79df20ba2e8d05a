/** A file's content: as Markdown, plain text or a picture, and an editor for its text. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

import type { Card } from '../../api.js';
import { storedDraft, storeDraft } from '../data/drafts.js';
import { queueCardEdit } from '../data/edits.js';
import { notify } from '../data/notices.js';
import { RenderedText } from '../markdown/markdown.js';
import { contentUrl, isPicture } from '../data/files.js';
import { withTick, type CheckboxTick } from '../data/ticks.js';
import { useTextDraft } from './useTextDraft.js';

export function CardText({ card }: { card: Card }) {
  const { id, title, body, version } = card;
  if (isPicture(card.path) || body === null) {
    return (
      <>
        {isPicture(card.path) && (
          <img class="picture" src={`${contentUrl(id)}?${card.history[0]?.commit}`} alt={title} />
        )}
        <a class="button" href={contentUrl(id)} download>
          Download
        </a>
      </>
    );
  }
  if (body.replace(/^\s*# .*/, '').trim() === '') return <p class="empty">No text</p>;
  const onTick = (tick: CheckboxTick): void => {
    const edit = { version, body: withTick(body, tick) ?? body };
    queueCardEdit({
      card: id,
      title,
      edit,
      tick,
      result: tick.isChecked ? 'Ticked.' : 'Unticked.',
    });
  };
  return <RenderedText card={card} text={body} onTick={card.mayEdit ? onTick : undefined} />;
}

/** Queues what was typed into the card's editor, if anything. */
export function saveTextDraft({ id, title }: Card): void {
  const draft = storedDraft(id, 'body');
  if (draft === null) return;
  const { text: body, version, from } = draft;
  if (body !== from)
    queueCardEdit({ card: id, title, edit: { version, body }, from, result: 'Text saved.' });
  storeDraft(id, 'body', null);
}

export function TextEditor({ card, onClose }: { card: Card; onClose: () => void }) {
  const body = card.body ?? '';
  const typed = useTextDraft(card, 'body', body);
  const [isPreview, setPreview] = useState(false);
  const [showsOthers, setShowsOthers] = useState(false);

  const close = (): void => {
    typed.drop();
    onClose();
  };
  const submit = (): void => {
    saveTextDraft(card);
    onClose();
  };
  const discard = (): void => {
    const { draft } = typed;
    close();
    if (draft === null) return;
    const run = (): void => storeDraft(card.id, 'body', draft);
    notify({ text: 'Your changes to the text are gone.', action: { label: 'Bring back', run } });
  };
  return (
    <>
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
      {/* Above the buttons, it would move them away from a finger that is tapping Save. */}
      {typed.isOutdated && (
        <div class="hint" role="status">
          The saved text has changed since you began. Saving merges both.{' '}
          <button type="button" class="link" onClick={() => setShowsOthers(!showsOthers)}>
            {showsOthers ? 'Hide the new text' : 'Show the new text'}
          </button>
          {showsOthers && <RenderedText card={card} text={body} />}
        </div>
      )}
    </>
  );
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
