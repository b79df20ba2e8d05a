/** Shows conflicts, each with a button for either side to keep: one at a time, or all in a list. */
import type {
  CardConflict,
  ConflictList,
  Json,
  ResolveConflictRequest,
  UndoableResult,
} from '../../api.js';
import { notifyUndoable, postAndRefresh } from '../data/actions.js';
import { linkTo } from '../data/address.js';
import { ORDER_FIELD } from '../../common/fields.js';
import { notifyWarnings } from '../data/notices.js';
import { concernsFiles, useQuery } from '../data/query.js';
import { askFirst } from '../data/questions.js';
import { showTimeAgo } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';
import { showAuthor, fieldLabel, pluralWithCount, showValue } from '../data/format.js';
import { FolderQuestions } from './folderQuestions.js';
import { useTrouble } from '../parts/troubleBar.js';

export function ConflictsView({ isLocked }: { isLocked: boolean }) {
  const { data, refusal } = useQuery<ConflictList>('conflicts', concernsFiles);
  const questions = useTrouble()?.questions ?? [];
  if (data === undefined) return <main class="page">{refusal?.message}</main>;
  const { items, total } = data;
  return (
    <main class="page">
      {questions.length > 0 && <FolderQuestions questions={questions} />}
      {total > 0 && <h1>{pluralWithCount(total, 'open conflict')}</h1>}
      {total + questions.length === 0 && <h1>No open conflicts</h1>}
      {items.map(({ id, path, isThere, conflict }) => (
        <section key={`${id} ${conflict.key}`} class="listed-conflict">
          <h2 dir="auto">{isThere ? <a {...linkTo({ card: id })}>{path}</a> : path}</h2>
          <ConflictChoice file={id} conflict={conflict} isLocked={isLocked} />
        </section>
      ))}
      {total > items.length && <p class="soft">The others show once you have resolved these.</p>}
    </main>
  );
}

interface ChoiceProps {
  /** The id of the file or folder. */
  readonly file: string;
  readonly conflict: CardConflict;
  readonly isLocked: boolean;
}

async function resolve(
  file: string,
  { key, files = 1 }: CardConflict,
  keep: ResolveConflictRequest['keep'],
): Promise<void> {
  const count = pluralWithCount(files, 'file');
  const question = {
    title: `Decide about a change to ${count}?`,
    paragraphs: ['The late change also touched other files than this one.'],
    action: 'Continue',
  };
  if (files > 1 && !(await askFirst(question))) return;
  const resolved = await postAndRefresh<UndoableResult>(
    `conflicts/${file}`,
    { key, keep },
    { cards: [file] },
  );
  if (resolved === null) return;
  notifyUndoable('Conflict resolved.', resolved.commit);
  notifyWarnings(resolved);
}

export function ConflictChoice({ file, conflict, isLocked }: ChoiceProps) {
  const nowMs = useNow();
  const keepButton = (keep: ResolveConflictRequest['keep'], label: string) => (
    <button type="button" disabled={isLocked} onClick={() => void resolve(file, conflict, keep)}>
      {label}
    </button>
  );
  return (
    <div class="conflict">
      <h3>{question(conflict)}</h3>
      {conflict.isRace && (
        <p>Your choice changes only the file on this device. A strong commit then sends it.</p>
      )}
      <div class="sides">
        {conflict.sides.map(({ keep, value, by, time }, index) => (
          <div class="side">
            <p class="side-value" dir="auto">
              {sideText(conflict, value)}
            </p>
            <p class="soft">
              {by === null ? 'Somebody' : showAuthor(by)}
              {time !== null && `, ${showTimeAgo(time, nowMs)}`}
              {index === 0 && ' · shows now'}
            </p>
            {keepButton(keep, buttonLabel(conflict, value, index === 0))}
          </div>
        ))}
      </div>
      {conflict.kind === 'body' && !conflict.isRace && (
        <p class="answers">{keepButton('both', 'Keep both, as two files')}</p>
      )}
      {conflict.canJoin && <p class="answers">{keepButton('join', 'Join them into one file')}</p>}
    </div>
  );
}

function question({ kind, about }: CardConflict): string {
  if (kind === 'late')
    return `This change arrived after somebody else had taken over ${about}. Should it stay?`;
  if (kind === 'delete' || kind === 'edit')
    return 'One device deleted this file while another edited it.';
  if (kind === 'replace')
    return 'One device edited this file while another replaced its content. Should the edit stay?';
  if (kind === 'name') return 'Two files got this name at the same time. Which one stays?';
  if (kind === 'move') return 'It was moved to two places at the same time. Where should it be?';
  const subject =
    about === ORDER_FIELD ? 'Place in the column' : kind === 'body' ? 'Content' : fieldLabel(about);
  return `${subject}: two changes at the same time. Which one stays?`;
}

/** Quotes the value, if it is short enough for a button. */
function buttonLabel(conflict: CardConflict, value: Json, isShown: boolean): string {
  if (conflict.kind === 'late' || conflict.kind === 'replace')
    return isShown ? 'Keep the change' : 'Undo the change';
  if (conflict.kind === 'delete' || conflict.kind === 'edit')
    return value === 'deleted' ? 'Delete the file' : 'Keep the file';
  const text = sideText(conflict, value);
  if (conflict.about !== ORDER_FIELD && text.length < 24 && !text.includes('\n'))
    return `Keep “${text}”`;
  return isShown ? 'Keep this' : 'Keep this instead';
}

function sideText({ kind, about }: CardConflict, value: Json): string {
  if (kind === 'delete' || kind === 'edit') return value === 'deleted' ? 'Deleted' : 'Edited';
  if (kind === 'replace') return value === 'keep' ? 'With the edit' : 'Without the edit';
  if (about === ORDER_FIELD) return 'Arranged by hand';
  if (kind === 'body' && typeof value === 'object' && value !== null && 'size' in value)
    return `A version of ${pluralWithCount(Number(value['size']), 'byte')}`;
  if (kind === 'late' && value === null) return 'Began without this change';
  return showValue(value) || 'no text';
}
