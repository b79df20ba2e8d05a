/**
 * Changes cards. An edit names the version that its author saw, and is merged with everything that
 * came since. Nothing is overwritten: if two people changed the same place, it becomes a conflict.
 */
import { posix } from 'node:path';
import { WnError } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import { createWorknode, type ChangeCommitter } from '../../tree/commit/edit.js';
import { editBody } from '../../tree/commit/editBody.js';
import { removeWorknode } from '../../tree/history/removeWorknode.js';
import { setFields } from '../../tree/commit/setFields.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import {
  firstStrongOnlyField,
  whyDeleteIgnored,
  whyWriteIgnored,
} from '../../tree/fields/owned.js';
import { STATUS } from '../../tree/fields/taskRules.js';
import { joinPath, parentPath } from '../../tree/paths/names.js';
import { newTaskFile, placeOfNewTasks } from '../../tree/tasks/newTask.js';
import { bodyText } from '../../tree/text/readFile.js';
import { ORDER_FIELD } from '../common/fields.js';
import type { BoardSession } from './session.js';
import type { Repository } from '../../app/workspace/repository.js';
import { cardFileById } from './card.js';
import { baseOfEdit, loadedFields, toAssignments } from './editBase.js';
import { FieldLinks } from './fieldLinks.js';
import { isTask, readBody, summariseFile, type FileSummary } from './fileSummary.js';
import { decideOnce, strongCommitter } from './strongEdits.js';
import type { CardEdit, DeleteCardResult, NewCard, UndoableResult } from './types.js';
import type { Schema } from '../../tree/fields/schema.js';
import {
  committedVersions,
  secretCheckOf,
  SecretError,
  type EarlierVersions,
} from '../../tree/scan/secretCheck.js';
import { utf8 } from '../../core/bytes.js';
import { say } from '../../core/phrase.js';
import { placeOfSecret } from '../../tree/scan/fileSecrets.js';

/** Null for a decision of the consensus group, and if nothing has changed. */
export function commitIdOrNull({ commit, strong }: CommitOutcome): string | null {
  return commit === null || strong !== undefined ? null : showId(commit.id);
}

/** Returns the commit that an undo takes back, if there is one. */
export async function editCard(
  session: BoardSession,
  id: string,
  typed: CardEdit,
): Promise<string | null> {
  const { repository, live, receipts } = session;
  const edit = await withResolvedLinks(session, id, typed);
  const commitHere = (part: CardEdit): Promise<string | null> =>
    live.commit(
      async () =>
        receipts.find(edit.once)?.commit ??
        commitIdOrNull(await change(session, id, part, receipts.committer(edit.once))),
    );
  if ('body' in edit) {
    return commitHere(edit).catch(async (error: unknown) => {
      if (!(error instanceof SecretError)) throw error;
      throw await live.read(() => withLineOfSecret(error, repository, id, edit.body));
    });
  }
  if (!(await live.read(() => needsGroup(repository, id, edit)))) return commitHere(edit);
  // The group would own the card's place from then on, and be asked for each later drag.
  const { [ORDER_FIELD]: order, ...set } = edit.set;
  const { node } = await live.read(() => cardFileById(repository, id));
  await decideOnce(session, node, edit.once, (by) => change(session, id, { ...edit, set }, by));
  if (order !== undefined) await commitHere({ ...edit, set: { [ORDER_FIELD]: order } });
  return null;
}

/** Counts the lines as the editor shows them, without the front matter. */
function withLineOfSecret(
  error: SecretError,
  repository: Repository,
  id: string,
  body: string,
): WnError {
  const entry = cardFileById(repository, id);
  const { isPrivate } = summariseFile(repository.replica, entry);
  const typed = { path: entry.path, isPrivate, pieces: () => [utf8(body)] };
  const earlier: EarlierVersions = () => committedVersions(repository.replica, entry);
  const secret = secretCheckOf(repository.work).inContent(typed, earlier)?.text;
  const line = secret === undefined ? null : placeOfSecret(typed, secret);
  if (typeof line !== 'number') return error;
  const { message, hint } = error.wording;
  return new WnError('secret', say`${message}, in line ${line}`, { hint, details: error.details });
}

async function withResolvedLinks(
  { live, repository, catalog }: BoardSession,
  id: string,
  edit: CardEdit,
): Promise<CardEdit> {
  if ('body' in edit) return edit;
  const { replica, work } = repository;
  const files = await catalog.current();
  return live.read(() => {
    const entry = cardFileById(repository, id);
    const seen = loadedFields(replica, entry.node, edit.version);
    const links = new FieldLinks(replica, work.schemaInForce());
    return links.resolve(edit, summariseFile(replica, entry), seen, files);
  });
}

/** Only the group can delete a file that it has written. No undo takes that back, so it asks first. */
export async function deleteCard(
  session: BoardSession,
  id: string,
  isConfirmed: boolean,
): Promise<DeleteCardResult> {
  const { repository, live } = session;
  const { replica, own } = repository;
  const remove = async (by: ChangeCommitter<CommitOutcome>): Promise<CommitOutcome> => {
    const { path } = cardFileById(repository, id);
    return removeWorknode(own, { path, force: false, message: null }, by);
  };
  const outcome = await live.commit(async () => {
    const { united } = cardFileById(repository, id);
    const isOwned = united.some(
      (node) => whyDeleteIgnored(replica.view.record(node).strong) !== null,
    );
    return isOwned ? null : remove(own);
  });
  if (outcome !== null) return { commit: commitIdOrNull(outcome) };
  if (!isConfirmed) return { commit: null, needsConfirmation: true };
  await remove(strongCommitter(session));
  return { commit: null };
}

/** True if the edit sets a field that only the consensus group may change. */
function needsGroup(
  repository: Repository,
  id: string,
  edit: Extract<CardEdit, { set: unknown }>,
): boolean {
  const { node, path } = cardFileById(repository, id);
  const names = Object.keys(edit.set);
  const { strong } = repository.replica.view.record(node);
  const isOwned = names.some((name) => whyWriteIgnored(strong, [[name]]) !== null);
  return isOwned || firstStrongOnlyField(repository.work.schemaInForce(), path, names) !== null;
}

async function change(
  session: BoardSession,
  id: string,
  edit: CardEdit,
  by: ChangeCommitter<CommitOutcome>,
): Promise<CommitOutcome> {
  const entry = cardFileById(session.repository, id);
  const { replica, work } = session.repository;
  const base = baseOfEdit(session, entry, edit);
  if ('body' in edit) {
    const { body } = edit;
    // Until it is saved, front matter that somebody has typed shows as a part of the text.
    const isWholeFile = base.isOnUnsent && bodyText(entry.path, body) !== body;
    return editBody(work, { entry, base, body, isWholeFile, message: null }, by);
  }
  if (readBody(replica, entry).isBroken) {
    const message = `${entry.path} can’t show fields, because its front matter is broken`;
    throw new WnError('invalid', message, {
      safe: 'nothing was changed',
      hint: 'open the file, and correct its text',
    });
  }
  const assignments = toAssignments(edit.set);
  const options = { path: entry.path, assignments, message: null, seen: base.fields };
  return setFields(work, { ...options, keepsConflicts: base.isOnUnsent }, by);
}

const NAME_CHARS_MAX = 60;

export interface CreatedCard extends UndoableResult {
  readonly id: string;
}

/** Makes a file with the title as its first heading, unless `wn.yaml` has a rule for names. */
export async function createCard(
  repository: Repository,
  { title, folder, set = {}, isNote = false }: NewCard,
  files: readonly FileSummary[],
  by: ChangeCommitter<CommitOutcome>,
): Promise<CreatedCard> {
  const { replica, work } = repository;
  const line = title.replace(/\s+/g, ' ').trim();
  const where = folder ?? usualFolder(repository, files);
  const stem = line.replace(/\.md$/i, '');
  const name = [...(isNote ? noteName(stem) : cardName(stem))].slice(0, NAME_CHARS_MAX).join('');
  const { path, body } =
    !isNote && hasRuleForNames(work.schemaInForce(), where)
      ? newTaskFile(replica, work, { title: line, body: '', priority: undefined, blockedBy: [] })
      : {
          path: freePath(repository, joinPath(where, `${name.replace(/[-. ]$/, '')}.md`)),
          body: `# ${line}\n`,
        };
  const values = isNote ? { ...withoutTaskDefaults(work.schemaInForce(), path), ...set } : set;
  const assignments = toAssignments(values).map(({ key, text }) => `${key}=${text}`);
  const made = { path, folder: false, type: null, assignments, body, message: null };
  const outcome = await createWorknode(work, made, by);
  const entry = replica.view.entry(path);
  const id = entry === null ? '' : showId(entry.node);
  return { id, commit: commitIdOrNull(outcome) };
}

/** A default status would turn a new note into a task. */
function withoutTaskDefaults(schema: Schema, path: string): Readonly<Record<string, null>> {
  if (schema.fieldOf(path, null, STATUS) === null) return {};
  return Object.fromEntries([...schema.defaultsOf(path, null).keys()].map((key) => [key, null]));
}

/** True if a task in this folder needs an id or a certain name, as for Backlog.md. */
function hasRuleForNames(schema: Schema, where: string): boolean {
  const { type, folder, prefix } = placeOfNewTasks(schema);
  return folder.replace(/\/$/, '') === where && (prefix !== '' || type?.task.id != null);
}

/** The folder with most cards, of those in which this device may create files. */
function usualFolder({ replica, work }: Repository, files: readonly FileSummary[]): string {
  const schema = work.schemaInForce();
  const cards = files.filter((one) => isTask(schema, one));
  const byFolder = Map.groupBy(cards, ({ entry }) => parentPath(entry.path));
  const { type, folder: declared } = placeOfNewTasks(schema);
  const place = declared.replace(/\/$/, '');
  const folders = [
    ...(hasRuleForNames(schema, place) ? [place] : []),
    ...[...byFolder].sort(([, a], [, b]) => b.length - a.length).map(([folder]) => folder),
    type === undefined ? 'tasks' : place,
  ];
  const mayCreateIn = (folder: string): boolean =>
    replica.author.may(['create'], [replica.view.entry(folder)?.node ?? replica.root]);
  const scope = replica.author.held[0]?.cap.scope.at(-1) ?? replica.root;
  return folders.find(mayCreateIn) ?? replica.view.pathOf(scope) ?? '';
}

/** Such as `rotate-the-keys`. */
function cardName(title: string): string {
  return (title.toLowerCase().match(/[\p{L}\p{M}\p{N}]+/gu) ?? ['card']).join('-');
}

/** The title itself, so that `[[Title]]` finds the note. Leaves out what no name or link can have. */
function noteName(title: string): string {
  return title.replace(/[\p{C}\s\\/:*?"<>|#^[\]]+/gu, ' ').replace(/^[. ]+| $/g, '') || 'Note';
}

/** Adds a number to a name that is taken. */
export function freePath(
  { replica, work }: Repository,
  wanted: string,
  reservedNames?: ReadonlySet<string>,
): string {
  const ending = posix.extname(wanted);
  const stem = wanted.slice(0, wanted.length - ending.length);
  for (let number = 1; ; number++) {
    const path = number === 1 ? wanted : `${stem}-${number}${ending}`;
    if (reservedNames?.has(posix.basename(path))) continue;
    if (replica.view.entry(path) === null && work.dir.stat(path) === null) return path;
  }
}
