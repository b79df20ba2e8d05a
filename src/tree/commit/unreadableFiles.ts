/**
 * Finds the changed files that other devices couldn't use: a broken `wn.yaml`, an ignore file past a
 * limit, and notes with a field past a limit. A commit leaves them out, so that one such file doesn't
 * stop the others.
 */
import { orNull, rethrowIfBug, type Advice } from '../../core/errors.js';
import { REGISTER_BYTES_MAX } from '../../core/limits.js';
import { bufferOf } from '../../core/bytes.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { SCHEMA_PATH } from '../fields/committedSchema.js';
import { checkFieldEdits } from '../fields/fieldLimits.js';
import type { Schema } from '../fields/schema.js';
import type { Findings } from '../scan/moves.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { readSavedEdit } from '../text/editedFields.js';
import { textOnDisk } from '../text/fileBytes.js';
import { invalidSchemaOnDisk } from '../text/invalid.js';
import { parseSavedFile } from '../text/parseFile.js';
import { supportsFields } from '../text/renderFields.js';
import { renderDocumentAtPath } from '../text/renderFile.js';
import type { WritePlanInput } from '../write/plan.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

type Places = Pick<WritePlanInput, 'replica' | 'dir' | 'state' | 'schema'>;

/** No shorter front matter reaches a limit, even if it has only numbers, which grow when encoded. */
const SHORT_BYTES = REGISTER_BYTES_MAX / 4;

export function unreadableFiles(places: Places, { found, moves }: Findings): readonly HeldPath[] {
  const whyOf = (item: ScannedItem): Advice | null => {
    const { path } = item;
    if (path === SCHEMA_PATH) return whySchemaRefused(places);
    const limit = found.rules.pastLimit.get(path);
    if (limit !== undefined)
      return {
        message: limit,
        repair: say`use fewer or simpler patterns, then run: ${wn('commit')}`,
      };
    if (item.type !== 'file' || !supportsFields(path)) return null;
    const from = item.isAtKnownPath ? undefined : places.state.entries.get(path);
    return whyNoteRefused(places, item, moves.moved.get(path) ?? from);
  };
  return [...found.added, ...found.modified].flatMap((item) => {
    const why = whyOf(item);
    return why === null ? [] : heldPath('invalid', item.path, why);
  });
}

function whySchemaRefused({ dir }: Places): Advice | null {
  const invalid = orNull(() => invalidSchemaOnDisk(dir));
  if (invalid === null) return { message: 'can’t be read' };
  if (invalid[0] === undefined) return null;
  const repair = say`correct the file, then run: ${wn('commit')}; until then, the rules from before stay in force`;
  return { message: `invalid-schema: ${invalid[0].why}`, repair };
}

function whyNoteRefused(
  places: Places,
  { path, stat }: ScannedItem,
  from: TreeEntry | undefined,
): Advice | null {
  const { replica, dir, schema } = places;
  // Removing many elements of a list is a large change, too.
  const hadLongFields = (from?.base?.byteLength ?? 0) > SHORT_BYTES;
  if (!hadLongFields && (stat.size <= SHORT_BYTES || !mayHaveLongFields(places, path))) return null;
  // The commit reports a file that can't be read.
  const saved = orNull(() => textOnDisk(dir, path));
  if (saved === null) return null;
  const edit = from && orNull(() => readSavedEdit(places, from, path, saved.text));
  const { seen, fields } = edit ?? readAsNew(path, saved.text, schema);
  try {
    checkFieldEdits(path, fields, from && { states: replica.view.record(from.node).fields, seen });
    return null;
  } catch (error) {
    const { message, ofPath = message, wording } = rethrowIfBug(error);
    return { message: ofPath, repair: wording.hint ?? 'shorten it' };
  }
}

function mayHaveLongFields({ dir }: Places, path: string): boolean {
  const head = orNull(() => dir.read(path, SHORT_BYTES));
  const text = head === null ? '' : bufferOf(head).toString('latin1');
  return /^(?:\xef\xbb\xbf)?\s*---/.test(text) && !/.[\r\n]+---[\r\n]/.test(text);
}

function readAsNew(path: string, text: string, schema: Schema) {
  const empty = renderDocumentAtPath('', path, new Map());
  return { seen: empty.fields, fields: parseSavedFile(path, empty, text, schema).fields };
}
