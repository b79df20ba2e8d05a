/**
 * Keeps what the user types as a draft, so that other people's changes never replace it. The draft
 * records the card's version from when the typing began, so that the server can merge both.
 */
import type { Card } from '../../api.js';
import { type TextDraft, storeDraft, useStoredDraft } from '../data/drafts.js';

export interface TextDraftControl {
  readonly text: string;
  readonly draft: TextDraft | null;
  /** True if the text has changed since the typing began, maybe by the same user, as by an undo. */
  readonly isOutdated: boolean;
  readonly type: (text: string) => void;
  readonly drop: () => void;
}

export function useTextDraft(card: Card, part: string, current: string): TextDraftControl {
  const draft = useStoredDraft(card.id, part);
  return {
    text: draft?.text ?? current,
    draft,
    isOutdated: draft !== null && draft.from !== current,
    type: (text) =>
      storeDraft(card.id, part, {
        version: card.version,
        from: current,
        title: card.title,
        ...draft,
        text,
      }),
    drop: () => storeDraft(card.id, part, null),
  };
}

/** Props for a one-line input. Enter or blur passes the draft to `finish`; Escape discards it. */
export function singleLineInputProps(typed: TextDraftControl, finish: (draft: TextDraft) => void) {
  return {
    dir: 'auto' as const,
    value: typed.text,
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      typed.type(currentTarget.value),
    onBlur: () => {
      if (typed.draft === null) return;
      finish(typed.draft);
      typed.drop();
    },
    onKeyDown: (event: KeyboardEvent & { readonly currentTarget: HTMLElement }) => {
      if (event.key === 'Enter') {
        event.preventDefault();
        event.currentTarget.blur();
      }
      if (event.key !== 'Escape' || typed.draft === null) return;
      event.stopPropagation();
      typed.drop();
    },
  };
}
