/**
 * Reads the word after `--resolve` for a person at a terminal. Such a person repeats what the screen
 * has shown, or mistypes a choice, more often than they mean a new text.
 */
import { WnError } from '../../core/errors.js';
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { isWaitingChange } from '../../crdt/text/clashes.js';
import type { Replica } from '../../repo/replica.js';
import { rivalWrites, type AuthorChoice } from '../../tree/conflicts/authorsSide.js';
import type { Conflict } from '../../tree/conflicts/conflicts.js';
import { conflictsForChoice, type ConflictChoice } from '../../tree/conflicts/resolve.js';
import {
  authorOfLog,
  authorText,
  authorship,
  deviceNameOrShortKey,
} from '../results/authorship.js';
import {
  conflictFieldName,
  conflictResult,
  inItsLine,
  type ConflictResult,
} from '../results/conflict.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

type ValueChoice = Extract<ConflictChoice, { take: 'value' }>;
type SideWords = Readonly<Record<'kept' | 'lost', RegExp>>;

/** What `cli/render/conflictScreen.ts` calls the two sides. */
const SIDE_WORDS: SideWords = {
  kept: /^((the )?first|(in the )?file)$/i,
  lost: /^(the )?other( version)?$/i,
};
const WAITING_WORDS: SideWords = { kept: /^drop$/i, lost: /^(take|waiting)$/i };
const LABELS = ['kept', 'lost'] as const;

/**
 * `typed` is none of the choices. It means a disputed value, or else an author, or else a word of the
 * screen. Asks before it takes the word as a new value, and throws `conflict` if the user says no.
 */
export async function choiceAtTerminal(
  context: Context,
  repository: Repository,
  { path, conflicts }: { readonly path: string; readonly conflicts: readonly Conflict[] },
  typed: ValueChoice,
): Promise<ConflictChoice | AuthorChoice> {
  const { replica } = repository;

  const hint = say`to see the choices: ${wn('conflicts', [workspacePath(path)])}`;
  const fitting = conflictsForChoice(typed, conflicts);
  const meant =
    disputedValue(replica, fitting, typed) ??
    namedAuthor(replica, conflicts, typed.text, hint) ??
    namedSide(conflicts, typed.text);
  if (meant !== null) return meant;
  const [only, second] = fitting;
  const where = only === undefined || second !== undefined ? null : placeOfValue(repository, only);
  // `resolveConflicts` says why these conflicts take no value.
  if (where === null) return typed;
  const text = `"${typed.text}" is none of the choices. Write it ${where}`;
  if (await context.prompter.confirm(context, { text, flag: '--literal' })) return typed;
  throw new WnError('conflict', 'nothing was changed', { hint });
}

/** Such as `into line 2 of app.conf`. Null if the conflict takes no value. */
export function placeOfValue(repository: Repository, conflict: Conflict): string | null {
  const path = repository.pathFromCurrentFolder(conflict.path);
  switch (conflict.kind) {
    case 'text':
      return `into line ${conflict.place.line} of ${path}`;
    case 'field':
    case 'type':
      return `into the field ${conflictFieldName(conflict)} of ${path}`;
    case 'name':
      return `as the name of the other ${path}`;
    default:
      return null;
  }
}

function disputedValue(
  replica: Replica,
  conflicts: readonly Conflict[],
  typed: ValueChoice,
): ConflictChoice | null {
  for (const conflict of conflicts) {
    const take = labelOfValue(conflictResult(replica, conflict), typed.text.trim());
    if (take === null) continue;
    // The screen shows a version in its whole line, so the typed text may be more than the version.
    return conflict.kind === 'text' && conflicts.length === 1 ? { take } : typed;
  }
  return null;
}

function labelOfValue(
  { kind, kept, lost, place }: ConflictResult,
  text: string,
): 'kept' | 'lost' | null {
  if (kind !== 'text' && kind !== 'field' && kind !== 'type') return null;
  const isTyped = (value: unknown): boolean =>
    [value, inItsLine(place, value)].some(
      (form) => (typeof form === 'string' ? form.trim() : JSON.stringify(form)) === text,
    );
  if (isTyped(kept)) return 'kept';
  return lost.some(({ value }) => isTyped(value)) ? 'lost' : null;
}

/** Throws `usage` if the name doesn't tell the versions apart. */
function namedAuthor(
  replica: Replica,
  conflicts: readonly Conflict[],
  text: string,
  hint: UserText,
): AuthorChoice | null {
  const hasWritten = (at: Stamp): boolean => {
    const { by, byName } = authorship(replica, at);
    const author = authorOfLog(replica, stampLog(at));
    const names = [deviceNameOrShortKey(by, byName), author.member, authorText(author)];
    return text !== '' && names.some((name) => name?.toLowerCase() === text.toLowerCase());
  };
  const sides = conflicts
    .filter(({ kind }) => kind !== 'late')
    .map((conflict) => rivalWrites(replica, conflict));
  if (sides.some(({ shown, hidden }) => shown.some(hasWritten) && hidden.some(hasWritten))) {
    throw new WnError('usage', `both versions are by ${text}`, {
      safe: 'nothing was changed',
      hint,
    });
  }
  const isAuthor = sides.some(({ shown, hidden }) => [...shown, ...hidden].some(hasWritten));
  return isAuthor ? { take: 'author', text, hasWritten } : null;
}

function namedSide(conflicts: readonly Conflict[], text: string): ConflictChoice | null {
  const isWaiting = conflicts.every(
    (conflict) => conflict.kind === 'text' && isWaitingChange(conflict.place.clash),
  );
  const words = isWaiting ? [SIDE_WORDS, WAITING_WORDS] : [SIDE_WORDS];
  const take = LABELS.find((label) => words.some((each) => each[label].test(text)));
  return take === undefined ? null : { take };
}
