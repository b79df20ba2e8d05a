/** Marks a draft that no blur has saved, because the page was reloaded or closed during the typing. */
import type { TextDraftControl } from './useTextDraft.js';

/** Put it right after the input. The style sheet hides it while that input has the focus. */
export function UnsavedHint({ typed, save }: { typed: TextDraftControl; save: () => void }) {
  const { draft } = typed;
  if (draft === null || draft.text === draft.from) return null;
  return (
    <p class="hint unsaved">
      Not saved yet.{' '}
      <button type="button" class="link" onClick={save}>
        Save
      </button>
      {' · '}
      <button type="button" class="link" onClick={typed.drop}>
        Discard
      </button>
    </p>
  );
}
