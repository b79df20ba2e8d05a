/**
 * Changes that the server hasn't confirmed yet: what they look like, how cards look with them, and
 * the requests that send them. They are stored, so a later version of the page must still read them.
 */
import type { Card, CardEdit, CardSummary, FieldInfo, Json, NewCard } from '../../api.js';
import {
  decodeEditVersion,
  encodeEditVersion,
  NEW_CARD_PREFIX,
  type EditVersion,
} from '../../common/editVersion.js';
import { ORDER_FIELD } from '../../common/fields.js';
import type { CheckboxTick } from './ticks.js';

/** A change of fields on a card that has no `version`, as in a column. `seen` has the old values. */
export interface CardMove {
  readonly set: Readonly<Record<string, Json>>;
  readonly seen: Readonly<Record<string, Json>>;
}

export interface PendingFile {
  readonly name: string;
  readonly blob: Blob;
}

export interface PendingEdit {
  /** Names the change in the browser's storage and at the server. Keys sort by time. */
  readonly key: string;
  readonly card: string;
  readonly title: string;
  readonly edit: CardEdit | CardMove | PendingFile | { readonly create: NewCard };
  /** For an edit of the body: the text before it. */
  readonly from?: string;
  /** Set if the edit of the body only ticks a box. */
  readonly tick?: CheckboxTick;
  /** The sentence to show once the edit is saved. */
  readonly result?: string;
  /** The edit that takes it back if the consensus group saves it, which leaves no commit to undo. */
  readonly reverse?: CardMove;
  /** The device as which the browser was signed in. */
  readonly device?: string;
  /** Why the server didn't save it. It then waits for the user's decision. */
  readonly refusal?: string;
}

export const EDIT_KEY_PREFIX = 'edit ';
/** More than one, because an edit that is refused or changes nothing leaves no commit. */
const TEXT_KEYS_MAX = 4;

export function timeOfKey(key: string): number {
  return Number(key.split(' ')[1]);
}

/** The key sorts after `last`, even within one millisecond or if the clock was set back. */
export function newEditKey(last: string | undefined, nowMs: number, random: Uint8Array): string {
  const timeMs = Math.max(nowMs, last === undefined ? 0 : timeOfKey(last) + 1);
  const hex = [...random].map((byte) => byte.toString(16).padStart(2, '0')).join('');
  return `${EDIT_KEY_PREFIX}${timeMs} ${hex}`;
}

/** The version that a card shows once `edits`, all of which are its own, are applied to `stored`. */
function versionAfter(stored: string, edits: readonly PendingEdit[]): string {
  const fields: Record<string, Json> = {};
  for (const { edit } of edits) Object.assign(fields, valuesSetBy(edit));
  return encodeEditVersion({
    stored: decodeEditVersion(stored)?.stored ?? stored,
    ...originOfText(edits),
    fields,
    unsent: Object.keys(fields),
  });
}

/** The card shows the text of its last edit, which comes from the version that this edit names. */
function originOfText(edits: readonly PendingEdit[]): Pick<EditVersion, 'texts' | 'textBase'> {
  const last = edits.findLast(({ edit }) => 'body' in edit || 'create' in edit);
  if (last === undefined) return { texts: [] };
  const version = 'version' in last.edit ? last.edit.version : '';
  const before = decodeEditVersion(version);
  return {
    texts: [last.key, ...(before?.texts ?? [])].slice(0, TEXT_KEYS_MAX),
    textBase: before?.textBase ?? before?.stored ?? version,
  };
}

function valuesSetBy(edit: PendingEdit['edit']): Readonly<Record<string, Json>> {
  return 'set' in edit ? edit.set : 'create' in edit ? (edit.create.set ?? {}) : {};
}

/** Turns a move into an edit of the values that its author saw. `earlier` are the card's edits. */
export function moveAsEdit({ set, seen }: CardMove, earlier: readonly PendingEdit[]): CardEdit {
  const unsent = earlier.flatMap(({ edit }) => Object.keys(valuesSetBy(edit)));
  const version = { stored: '', texts: [], fields: seen, unsent: [...new Set(unsent)] };
  return { version: encodeEditVersion(version), set };
}

/** A stored queue may have a card's edits all with the same version, to be rebased when they are sent. */
export function upgradedEdit(old: PendingEdit, earlier: readonly PendingEdit[]): PendingEdit {
  const own = earlier.filter(({ card }) => card === old.card);
  const { edit } = old;
  if ('seen' in edit) return { ...old, edit: moveAsEdit(edit, own) };
  const isOld = / 0\.[\de-]+$/.test(old.key) && 'version' in edit;
  if (!isOld || own.length === 0 || decodeEditVersion(edit.version) !== null) return old;
  return { ...old, edit: { ...edit, version: versionAfter(edit.version, own) } };
}

/** The card as it will be when the server has all edits. */
export function cardWithPendingEdits<T extends CardSummary>(
  card: T,
  edits: readonly PendingEdit[],
): T {
  const all = edits.filter((edit) => edit.card === card.id);
  // A card that the server has made has its first values, and maybe newer ones.
  const own = card.id.startsWith(NEW_CARD_PREFIX)
    ? all
    : all.filter(({ edit }) => !('create' in edit));
  if (own.length === 0) return card;
  const fields = { ...card.fields };
  const { version } = card as Partial<Card>;
  let { body, title } = card as Partial<Card> & CardSummary;
  for (const pending of own) {
    const { edit } = pending;
    Object.assign(fields, valuesSetBy(edit));
    if ('body' in edit) body = edit.body;
    if ('body' in edit || 'title' in valuesSetBy(edit)) title = pending.title;
  }
  const order = typeof fields[ORDER_FIELD] === 'string' ? fields[ORDER_FIELD] : card.order;
  return {
    ...card,
    title,
    fields,
    order,
    ...(body !== undefined && { body }),
    ...(version !== undefined && { version: versionAfter(version, own) }),
  };
}

/** About the name that the server will choose. */
export function noteFileName(title: string): string {
  return `${title.replaceAll('/', ' ').replace(/\.md$/i, '')}.md`;
}

/** The cards and notes that the server hasn't made yet, without their later edits. */
export function pendingCards(
  edits: readonly PendingEdit[],
  declared: readonly FieldInfo[] = [],
): readonly Card[] {
  return edits.flatMap(({ key, card, edit }) => {
    if (!('create' in edit)) return [];
    const { title, folder = '', isNote = false, set = {} } = edit.create;
    const name = noteFileName(title);
    return {
      id: card,
      path: folder === '' ? name : `${folder}/${name}`,
      title,
      fields: set,
      order: timeOfKey(key).toString(16).padStart(12, '0'),
      version: '',
      body: `# ${title.replace(/\s+/g, ' ')}\n`,
      isTask: !isNote,
      mayEdit: true,
      problem: null,
      form: isNote ? [] : declared,
      claim: null,
      history: [],
      conflicts: [],
    };
  });
}

export function pendingFilesOf(
  edits: readonly PendingEdit[],
  card: string,
): readonly (PendingFile & { readonly key: string })[] {
  return edits.flatMap(({ key, card: id, edit }) =>
    id === card && 'blob' in edit ? { key, ...edit } : [],
  );
}

/**
 * The oldest change, except that a file whose upload has broken off lets the others pass. Otherwise
 * a video on a weak link would hold back all later text. No change builds on a file.
 */
export function nextToSend(
  unsent: readonly PendingEdit[],
  brokenUploads: ReadonlySet<string>,
): PendingEdit | undefined {
  return unsent.find(({ key }) => !brokenUploads.has(key)) ?? unsent[0];
}

/** The path below `api/`, and the body. The server saves it once, however often it is sent. */
export function requestFor({ key, card, edit }: PendingEdit): readonly [string, object] {
  if ('create' in edit) return ['cards', { ...edit.create, once: key }];
  const path = `cards/${encodeURIComponent(card)}`;
  if (!('blob' in edit)) return [path, { ...edit, once: key }];
  const query = new URLSearchParams({ key, name: edit.name, size: String(edit.blob.size) });
  return [`${path}/files?${query}`, edit.blob];
}

export function isEqualJson(one: Json, other: Json): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}
