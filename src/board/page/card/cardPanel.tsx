/** An open card or note, beside the board or the tree. On a phone it fills the screen. */
import { useEffect, useRef, useState } from 'preact/hooks';

import type { Card, WorkspaceInfo } from '../../api.js';
import { NEW_CARD_PREFIX } from '../../common/editVersion.js';
import { deleteFile } from '../data/actions.js';
import { navigateTo } from '../data/address.js';
import { useStoredDraft } from '../data/drafts.js';
import { openFilePath } from '../data/files.js';
import { cardWithPendingEdits, pendingCards } from '../data/pending.js';
import { useQuery } from '../data/query.js';
import { pendingEdits } from '../data/queue.js';
import { editRefusedText } from '../data/refusals.js';
import { useStore } from '../data/store.js';
import { OfflineLine } from '../device/deviceStatus.js';
import { StorageBar } from '../device/storageBar.js';
import { FileHistory } from '../history/fileHistory.js';
import { Icon, IconButton } from '../parts/icons.js';
import { asSentence } from '../data/format.js';
import {
  Attachments,
  fileTargetProps,
  queueFiles,
  takesFiles,
  type AddFiles,
} from './attachments.js';
import { ClaimButton, OwnClaim } from './claim.js';
import { ConflictChoice } from './conflicts.js';
import { Fields } from './fields.js';
import { CardText, saveTextDraft, TextEditor } from './text.js';
import { Title } from './title.js';

export function CardPanel({ id, info }: { id: string; info: WorkspaceInfo | undefined }) {
  const edits = useStore(pendingEdits);
  const unsent = pendingCards(edits, info?.fields).find((card) => card.id === id);
  const isUnsent = unsent !== undefined && id.startsWith(NEW_CARD_PREFIX);
  const { data: stored, refusal } = useQuery<Card>(
    isUnsent ? null : `cards/${encodeURIComponent(id)}`,
    (event) => 'work' in event || ('cards' in event && event.cards.includes(id)),
  );
  const data = stored ?? (isUnsent ? unsent : undefined);
  useEffect(() => {
    // Another tab has sent the new card, and the server has given it its id.
    if (stored !== undefined && stored.id !== id && id.startsWith(NEW_CARD_PREFIX))
      navigateTo({ card: stored.id }, { replace: true });
  }, [stored]);
  useEffect(() => {
    if (stored?.mayEdit) editRefusedText(id);
  }, [stored?.mayEdit]);
  const [isEditorOpen, setEditorOpen] = useState(false);
  // A draft opens the editor, as one from an earlier visit or from a refused save.
  const isEditing = useStoredDraft(id, 'body') !== null || isEditorOpen;
  // What somebody is typing stays on the screen, even if the file is deleted meanwhile.
  const isGone = refusal?.code === 'not_found' && !isEditing;
  const card = data && !isGone ? cardWithPendingEdits(data, edits) : undefined;
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    panel.current!.focus();
    return () => opener?.focus();
  }, []);
  useEffect(() => openFilePath.set(card?.path ?? ''), [card?.path]);
  const addFiles: AddFiles = (files) => {
    // The links go below the text, so what was typed must be there first.
    saveTextDraft(card!);
    setEditorOpen(false);
    queueFiles(card!, files, info?.fileLimits);
  };
  return (
    <aside
      ref={panel}
      class="panel"
      tabIndex={-1}
      aria-label={card?.title ?? 'Card'}
      onKeyDown={({ key }) => key === 'Escape' && navigateTo({ card: '' })}
      {...(card && takesFiles(card) && fileTargetProps(addFiles))}
    >
      <header class="row">
        <span class="path cut" dir="auto">
          {card?.path}
        </span>
        {card && (
          <CardActions
            card={card}
            info={info}
            openEditor={isEditing ? null : () => setEditorOpen(true)}
          />
        )}
        <IconButton
          icon="close"
          label={card?.isTask === false ? 'Close the file' : 'Close the card'}
          onClick={() => navigateTo({ card: '' })}
        />
      </header>
      <StorageBar />
      <div class="panel-content" tabIndex={card?.mayEdit === false ? 0 : undefined}>
        {refusal && <p class="empty">{asSentence(refusal.message)}</p>}
        {card && (
          <Content
            card={card}
            addFiles={addFiles}
            closeEditor={isEditing ? () => setEditorOpen(false) : null}
          />
        )}
      </div>
      <OfflineLine card={id} />
    </aside>
  );
}

interface CardActionsProps {
  readonly card: Card;
  readonly info: WorkspaceInfo | undefined;
  readonly openEditor: (() => void) | null;
}

function CardActions({ card, info, openEditor }: CardActionsProps) {
  return (
    <>
      {card.isTask && (
        <ClaimButton card={card} mayClaim={card.mayEdit && info?.rights.strong === true} />
      )}
      {!card.mayEdit && <span class="label">Read only</span>}
      {card.mayEdit && card.body !== null && openEditor !== null && (
        <button type="button" class="with-icon" aria-label="Edit text" onClick={openEditor}>
          <Icon name="edit" /> Edit
        </button>
      )}
      {card.mayEdit && (
        <IconButton
          icon="delete"
          label="Delete"
          title="Delete"
          onClick={() => void deleteFile(card)}
        />
      )}
    </>
  );
}

interface ContentProps {
  readonly card: Card;
  readonly addFiles: AddFiles;
  readonly closeEditor: (() => void) | null;
}

function Content({ card, addFiles, closeEditor }: ContentProps) {
  const isLocked = !card.mayEdit;
  return (
    <>
      <Title card={card} />
      <OwnClaim card={card} />
      {card.problem !== null && (
        <p class="hint" role="status">
          <strong>
            {card.body === null
              ? 'The board can’t show this text'
              : 'The front matter has a mistake'}
          </strong>{' '}
          ({card.problem}).
          {card.broken && ' Its fields can’t be changed until you correct the text.'}
        </p>
      )}
      {card.conflicts.length > 0 && (
        <section class="conflicts" aria-label="Conflicts">
          {card.conflicts.map((conflict) => (
            <ConflictChoice
              key={conflict.key}
              file={card.id}
              conflict={conflict}
              isLocked={isLocked}
            />
          ))}
        </section>
      )}
      <Fields card={card} isLocked={isLocked || card.broken === true} />
      <section class="text" aria-label="Text">
        {closeEditor === null ? (
          <CardText card={card} />
        ) : (
          <TextEditor card={card} onClose={closeEditor} />
        )}
        {takesFiles(card) && <Attachments card={card} add={addFiles} />}
      </section>
      <FileHistory card={card} />
    </>
  );
}
