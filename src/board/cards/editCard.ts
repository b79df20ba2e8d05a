/**
 * Changes cards. An edit names the version that its author saw, and is merged with everything that
 * came since. Nothing is overwritten: if two people changed the same place, it becomes a conflict.
 */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { WnError } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import { createWorknode, type ChangeCommitter } from '../../tree/commit/edit.js';
import { editBody, unpackKnownBase } from '../../tree/commit/editBody.js';
import { setFields } from '../../tree/commit/setFields.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import { resolveConflicts } from '../../tree/conflicts/resolve.js';
import { parseValue, type Assignment } from '../../tree/fields/assignments.js';
import { isValidFieldKey } from '../../tree/fields/field.js';
import { firstStrongOnlyField, whyWriteIgnored } from '../../tree/fields/owned.js';
import { undo } from '../../tree/history/undo.js';
import { joinPath, parentPath } from '../../tree/paths/names.js';
import { notUndonePartResult } from '../../app/results/committed.js';
import { resolveRevision } from '../../app/results/revision.js';
import { schemaOrEmpty } from '../../app/results/worknode.js';
import { StrongCommitter } from '../../app/strong/strongCommit.js';
import type { BoardSession } from './session.js';
import type { Repository } from '../../app/workspace/repository.js';
import { loadBoard, type CardCache } from './board.js';
import { affectsOnlyCard, cardFileById, conflictKey } from './card.js';
import { STATUS_FIELD } from './fieldInfo.js';
import type { CardEdit, Json, NewCard, ResolveConflictRequest } from './types.js';

export async function editCard(session: BoardSession, id: string, edit: CardEdit): Promise<void> {
  const { repository, group, live } = session;
  if (await live.read(() => needsGroup(repository, id, edit))) {
    // Runs outside `live.commit`, so that other requests needn't wait for the consensus group.
    const options = { expect: [], token: undefined, timeoutMs: STRONG_TIMEOUT_MS };
    await change(repository, id, edit, new StrongCommitter(group, options));
  } else await live.commit(() => change(repository, id, edit, repository.own));
}

/** True if the edit sets a field that only the consensus group may change. */
function needsGroup(repository: Repository, id: string, edit: CardEdit): boolean {
  if ('body' in edit) return false;
  const { node, path } = cardFileById(repository, id);
  const names = Object.keys(edit.set);
  const { strong } = repository.replica.view.record(node);
  const isOwned = names.some((name) => whyWriteIgnored(strong, [[name]]) !== null);
  return isOwned || firstStrongOnlyField(schemaOrEmpty(repository.work), path, names) !== null;
}

async function change(
  repository: Repository,
  id: string,
  edit: CardEdit,
  by: ChangeCommitter<CommitOutcome>,
): Promise<void> {
  const entry = cardFileById(repository, id);
  const { replica, work } = repository;
  const base = unpackKnownBase(replica, entry.node, Buffer.from(edit.version, 'base64url'));
  if ('body' in edit) {
    await editBody(work, { entry, base, body: edit.body, message: null }, by);
    return;
  }
  const assignments = toAssignments(edit.set);
  const options = { path: entry.path, assignments, message: null, seen: base.fields };
  await setFields(work, options, by);
}

/** Converts the JSON values of an edit to assignments like those of `wn set`. */
function toAssignments(set: Readonly<Record<string, Json>>): readonly Assignment[] {
  return Object.entries(set).map(([key, value]) => {
    if (!isValidFieldKey(key) || key.trim() !== key) {
      throw new WnError('invalid', `a field can’t be called ${JSON.stringify(key)}`, {
        hint: 'nothing was changed; choose another name',
      });
    }
    return { key, operator: '=', text: toFieldText(value) };
  });
}

/** Writes a value as YAML. Quotes a string only if YAML would misread it, such as `"7"`. */
function toFieldText(value: Json): string {
  if (value === null) return '';
  const isPlain = typeof value === 'string' && value !== '' && parseValue(value) === value;
  return isPlain ? value : JSON.stringify(value);
}

const NAME_CHARS_MAX = 60;

/** Makes a file with the title as its first heading. Returns its id. */
export async function createCard(
  repository: Repository,
  { title, folder, set = {} }: NewCard,
  nowMs: number,
  cardCache: CardCache,
): Promise<string> {
  const { replica, work, own } = repository;
  const path = freePath(repository, folder ?? usualFolder(repository, nowMs, cardCache), title);
  const assignments = toAssignments(set).map(({ key, text }) => `${key}=${text}`);
  const body = `# ${title.replace(/\s+/g, ' ').trim()}\n`;
  const made = { path, folder: false, type: null, assignments, body, message: null };
  await createWorknode(work, made, own);
  const entry = replica.view.entry(path);
  return entry === null ? '' : showId(entry.node);
}

/** The folder with most cards. */
function usualFolder(repository: Repository, nowMs: number, cardCache: CardCache): string {
  const counts = new Map<string, number>();
  for (const { cards } of loadBoard(repository, STATUS_FIELD, [], nowMs, cardCache).columns) {
    for (const { path } of cards) {
      counts.set(parentPath(path), (counts.get(parentPath(path)) ?? 0) + 1);
    }
  }
  const [most] = [...counts].sort(([, a], [, b]) => b - a);
  return most?.[0] ?? 'tasks';
}

/** An unused path for a title, such as `tasks/rotate-the-keys.md`. Adds a number if needed. */
function freePath({ replica, work }: Repository, folder: string, title: string): string {
  const words = title.toLowerCase().match(/[\p{L}\p{M}\p{N}]+/gu) ?? ['card'];
  const name = [...words.join('-')].slice(0, NAME_CHARS_MAX).join('').replace(/-$/, '');
  for (let number = 1; ; number++) {
    const path = joinPath(folder, `${name}${number === 1 ? '' : `-${number}`}.md`);
    if (replica.view.entry(path) === null && work.dir.stat(path) === null) return path;
  }
}

/**
 * Undoes a change of the card `id`. Returns the parts that stay, because somebody changed them
 * since. Throws `invalid` for a change that also affects other files.
 */
export async function undoCardChange(
  repository: Repository,
  id: string,
  commit: string,
  nowMs: number,
): Promise<readonly string[]> {
  const { replica, own } = repository;
  const { node } = cardFileById(repository, id);
  const found = await resolveRevision(replica, commit, nowMs);
  if (found.commit === null) {
    throw new WnError('invalid', 'a decision of the consensus group can’t be undone here', {
      hint: `nothing was changed; to see how: wn undo ${commit.slice(0, 10)}`,
    });
  }
  if (!affectsOnlyCard(replica, found.commit, node)) {
    throw new WnError('invalid', 'this change affects other files, so the board doesn’t undo it', {
      hint: `nothing was changed; to undo it in all files: wn undo ${commit.slice(0, 10)}`,
    });
  }
  const { notUndone } = await undo(own, found.commit);
  return notUndone.map((part) => {
    const { path, field, why } = notUndonePartResult(part);
    return `${path}${field === undefined ? '' : ` (${field})`}: ${why}`;
  });
}

export async function resolveConflict(
  repository: Repository,
  id: string,
  { key, keep }: ResolveConflictRequest,
): Promise<void> {
  const { work, own } = repository;
  const { path } = cardFileById(repository, id);
  const options = {
    path,
    matches: (found: Parameters<typeof conflictKey>[0]) => conflictKey(found) === key,
  };
  await resolveConflicts(work, { ...options, choice: { take: keep } }, own);
}
