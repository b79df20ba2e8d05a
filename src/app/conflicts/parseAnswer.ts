/** Reads the word after `--resolve`, for every kind of conflict. */
import { WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import type { DeviceId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { conflictsForChoice, type ConflictChoice } from '../../tree/conflicts/resolve.js';
import type { Schema } from '../../tree/fields/schema.js';
import { authorText, deviceAndMember, deviceLabel } from '../results/authorship.js';
import { inItsLine } from '../results/conflict.js';
import type {
  ConflictRequest,
  ConflictVersions,
  SourceConflict,
  ParsedAnswer,
} from './conflictSource.js';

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
 * A word that is no keyword is a new value. But a person at a terminal more often repeats what the screen
 * has shown, or mistypes. There it means a disputed value, or else an author, or else a word of the
 * screen. For any other word, wn asks first, and throws `conflict` if the user says no.
 */
export async function parseAnswer(
  request: ConflictRequest,
  listed: readonly SourceConflict[],
  word: string,
): Promise<ParsedAnswer> {
  const { context, repository, path, flags } = request;
  const typed = { take: 'value', text: word } as const;
  if (flags.literal) return typed;
  const fitting = takingValues(listed);
  const keyword = keywordOf(word, fitting, repository.work.schema());
  if (keyword !== null || !context.interactive) return keyword ?? typed;
  const hint = say`to see the choices: ${wn('conflicts', [workspacePath(path)])}`;
  const meant =
    disputedValue(fitting, typed) ??
    namedAuthor(repository.replica, listed, word, hint) ??
    namedSide(listed, word);
  if (meant !== null) return meant;
  const where = placeOfValue(request, listed);
  // The source says why these conflicts take no value.
  if (where === null) return typed;
  const text = `"${word}" is none of the choices. Write it ${where}`;
  if (await context.prompter.confirm(context, { text, flag: '--literal' })) return typed;
  throw new WnError('conflict', 'nothing was changed', { hint });
}

function takingValues(listed: readonly SourceConflict[]): readonly ConflictVersions[] {
  const results = listed.map(({ result }) => result);
  return conflictsForChoice({ take: 'value' }, results);
}

/**
 * For fields, `ours` and `both` are values, as in `audience: both`. So are `kept` and `lost` if a side
 * or the schema has that word, as in `deal: lost`.
 */
function keywordOf(
  word: string,
  conflicts: readonly ConflictVersions[],
  schema: Schema,
): ConflictChoice | null {
  if (word === 'mine' || word === 'theirs') return { take: word };
  const areFields = conflicts.every(({ kind }) => kind === 'field' || kind === 'type');
  const hasWord = ({ path, field, kept, lost }: ConflictVersions): boolean => {
    const allowed = schema.fieldOf(path, null, field ?? '')?.values ?? [];
    return [kept, ...lost.map(({ value }) => value), ...allowed].includes(word);
  };
  if (word === 'kept' || word === 'lost')
    return areFields && conflicts.length === 1 && conflicts.every(hasWord) ? null : { take: word };
  if (areFields) return null;
  if (word === 'ours') return { take: 'mine' };
  return word === 'both' ? { take: word } : null;
}

/** Such as `into line 2 of app.conf`. Null unless exactly one conflict takes a value. */
export function placeOfValue(
  { repository }: ConflictRequest,
  listed: readonly SourceConflict[],
): string | null {
  const [conflict, second] = takingValues(listed);
  if (conflict === undefined || second !== undefined) return null;
  const path = repository.pathFromCurrentFolder(conflict.path);
  switch (conflict.kind) {
    case 'text':
      return `into line ${conflict.place?.line} of ${path}`;
    case 'field':
    case 'type':
      return `into the field ${conflict.field} of ${path}`;
    case 'name':
      return `as the name of the other ${path}`;
    default:
      return null;
  }
}

function disputedValue(
  conflicts: readonly ConflictVersions[],
  typed: ValueChoice,
): ConflictChoice | null {
  for (const conflict of conflicts) {
    const take = labelOfValue(conflict, typed.text.trim());
    if (take === null) continue;
    // The screen shows a version in its whole line, so the typed text may be more than the version.
    return conflict.kind === 'text' && conflicts.length === 1 ? { take } : typed;
  }
  return null;
}

function labelOfValue(
  { kind, kept, lost, place }: ConflictVersions,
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
  listed: readonly SourceConflict[],
  text: string,
  hint: UserText,
): ParsedAnswer | null {
  const isAuthor = (device: DeviceId): boolean => {
    const author = deviceAndMember(replica, device);
    const names = [deviceLabel(replica, device), author.member, authorText(author)];
    return text !== '' && names.some((name) => name?.toLowerCase() === text.toLowerCase());
  };
  const sides = listed.filter(({ result }) => result.kind !== 'late').map(({ authors }) => authors);
  if (sides.some(({ shown, hidden }) => shown.some(isAuthor) && hidden.some(isAuthor))) {
    throw new WnError('usage', `both versions are by ${text}`, {
      safe: 'nothing was changed',
      hint,
    });
  }
  const isNamed = sides.some(({ shown, hidden }) => [...shown, ...hidden].some(isAuthor));
  return isNamed ? { take: 'author', text, isAuthor } : null;
}

function namedSide(listed: readonly SourceConflict[], text: string): ConflictChoice | null {
  const isWaiting = listed.every(({ result }) => result.isWaiting);
  const words = isWaiting ? [SIDE_WORDS, WAITING_WORDS] : [SIDE_WORDS];
  const take = LABELS.find((label) => words.some((each) => each[label].test(text)));
  return take === undefined ? null : { take };
}
