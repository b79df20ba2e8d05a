/** Finds the fields that an uncommitted edit changes, to tell whether it needs a strong commit. */
import { BODY_FIELD_PATH, type FieldPath } from '../../core/model/op.js';
import type { WorkDir } from '../../core/ports.js';
import { decodeText } from '../../core/text/textForm.js';
import { pathKey } from '../../crdt/registry.js';
import { sameHeads } from '../../crdt/text/op.js';
import { isOwned } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { changedFields } from '../fields/fieldOps.js';
import type { Schema } from '../fields/schema.js';
import { unpackBase, type TreeEntry } from '../snapshot/entry.js';
import { baseOfEntry } from './editedBase.js';
import { readForDecoding } from './fileBytes.js';
import { parseSavedFile } from './parseFile.js';
import {
  fileHash,
  renderDocumentAtPath,
  textAt,
  textHeadsOf,
  withCurrentFieldTypes,
} from './renderFile.js';

interface Files {
  readonly replica: Replica;
  readonly dir: WorkDir;
  readonly schema: Schema;
}

/** The fields that an uncommitted change writes. `body` stands for the content. */
export function editedFields(
  files: Files,
  known: TreeEntry,
  { path, change } = { path: known.path, change: 'modified' },
): readonly FieldPath[] {
  const { type, hash } = known;
  const bytes = type === 'file' ? readForDecoding(files.dir, path) : null;
  if (bytes !== null && fileHash(bytes) === hash) return [];
  const saved = bytes && decodeText(bytes);
  const edit = saved?.ok === true ? readSavedEdit(files, known, path, saved.text) : null;
  if (edit === null) return change === 'moved' ? [] : [BODY_FIELD_PATH];
  const paths = changedFields(edit.seen, edit.fields);
  return edit.isTextEdited ? [BODY_FIELD_PATH, ...paths] : paths;
}

/** Reads `saved` as an edit of a tracked file. Null if that file was no text. */
export function readSavedEdit(
  { replica, schema }: Files,
  known: TreeEntry,
  path: string,
  saved: string,
) {
  const base = baseOfEntry(replica, known);
  if (base === null) return null;
  const [{ node }, { heads, fields }] = [known, base];
  const text = textAt(replica, node, heads);
  const types = withCurrentFieldTypes(replica, node, schema);
  const read = parseSavedFile(path, renderDocumentAtPath(text, path, fields), saved, types);
  return { seen: fields, fields: read.fields, isTextEdited: read.docText !== text };
}

/** Whether the uncommitted edit of a file changes something that only a strong commit can change. */
export function editsOwnedField(files: Files, known: TreeEntry): boolean {
  const { strong } = files.replica.view.record(known.node);
  return editedFields(files, known).some((field) => isOwned(strong, field));
}

/**
 * Whether an arrival must stay out of an edited file until its next commit, where each save is
 * committed. No autosave takes an edit of something that the group owns, so arrivals merge into such
 * a file. The exception is another device's decision about the edited text: the user has lost a race.
 */
export function waitsForCommit(files: Files, known: TreeEntry): boolean {
  const { replica } = files;
  const { node, base } = known;
  if (!replica.author.may(['write'], [node])) return false;
  const { strong } = replica.view.record(node);
  if (strong === null || base === null) return true;
  const edited = editedFields(files, known);
  if (!edited.some((field) => isOwned(strong, field))) return true;
  const body = strong.fields.get(pathKey(BODY_FIELD_PATH));
  return (
    edited.includes(BODY_FIELD_PATH) &&
    body?.released === null &&
    body.author !== replica.device &&
    !sameHeads(unpackBase(base).heads, textHeadsOf(replica, node))
  );
}
