/**
 * Reads the committed `wn.yaml`. It is the same on all devices, so it may decide what a file shows.
 * The file on disk can have uncommitted edits, and only guides commands.
 *
 * No commit of this program breaks `wn.yaml`, but a merge or an older program can. Then the last
 * valid version stays in force. Otherwise one typo would lift all rules on all devices.
 */
import { orNull, WnError } from '../../core/errors.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { WorkDir } from '../../core/ports.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { frontierAtTime } from '../../repo/history/api.js';
import { replicaOf, stateAtMomentSync, type FoldedState } from '../../repo/past/api.js';
import type { View } from '../../repo/view.js';
import { parseSchema } from './parseSchema.js';
import type { Schema } from './schema.js';

export const SCHEMA_PATH = 'wn.yaml';

/** Stand for contents that aren't read. Neither is the text of a valid schema. */
const [LINK, TOO_LARGE] = ['\0link', '\0too large'];

interface KnownSchema {
  /** The committed text. If it is broken, also the time of its last change. */
  readonly newest: string;
  readonly changed: Hlc | null;
  /** The last valid text. */
  readonly text: string;
  readonly schema: Schema;
}

const known = new WeakMap<View, KnownSchema>();

export function committedSchema(folded: FoldedState): Schema {
  return readSchema(folded).schema;
}

/** The text of `committedSchema`. Empty if there is none. */
export function committedSchemaText(folded: FoldedState): string {
  return readSchema(folded).text;
}

function readSchema(folded: FoldedState): KnownSchema {
  const newest = newestSchemaText(folded);
  const last = known.get(folded.view);
  if (last?.newest === newest && (last.changed === null || last.changed === lastChange(folded)))
    return last;
  const schema = orNull(() => parseSchemaFile(newest));
  const found =
    schema === null
      ? { newest, changed: lastChange(folded), ...lastValid(folded) }
      : { newest, changed: null, text: newest, schema };
  known.set(folded.view, found);
  return found;
}

/** Goes back by the times of the commits, so that all devices find the same version. */
function lastValid(folded: FoldedState): Pick<KnownSchema, 'text' | 'schema'> {
  const replica = replicaOf(folded);
  for (let time = lastChange(folded); time > 0n;) {
    const before = time - 1n;
    const frontier = frontierAtTime(replica.history, before);
    const state = stateAtMomentSync(replica, { frontier, time: before, strong: null });
    const text = newestSchemaText(state);
    const schema = orNull(() => parseSchemaFile(text));
    if (schema !== null) return { text, schema };
    time = lastChange(state, time);
  }
  return { text: '', schema: parseSchema('') };
}

/** The time of the newest commit that changed `wn.yaml`, ordinary or strong; 0 if there is none. */
function lastChange(folded: FoldedState, before?: Hlc): Hlc {
  const { history, strong } = replicaOf(folded);
  const node = folded.view.entry(SCHEMA_PATH)?.node;
  if (node === undefined) return 0n;
  const record = folded.view.record(node);
  const decided = record.strong === null ? [] : [...strong.history.changesOf(node)];
  return [
    ...[...record.touches].map(([log, seq]) => history.record({ log, seq })?.hlc ?? 0n),
    ...decided.map(({ hlc }) => hlc),
  ].reduce((max, time) => (time > max && (before === undefined || time < before) ? time : max), 0n);
}

/** The committed `wn.yaml`, valid or not, for `parseSchemaFile`. Empty if there is none. */
export function newestSchemaText({ view }: FoldedState): string {
  const entry = view.entry(SCHEMA_PATH);
  const content = entry === null ? null : view.content(entry.node);
  if (content === null || content.kind === 'folder') return '';
  if (content.kind === 'text') return content.text;
  if (content.kind === 'link') return LINK;
  if (content.kind === 'bytes') return decodeSettingsFile(content.bytes);
  const bytes = content.ref.size > TEXT_BYTES_MAX ? null : view.blob(content.ref);
  return bytes === null ? TOO_LARGE : decodeSettingsFile(bytes);
}

/** The `wn.yaml` on disk, for `parseSchemaFile`. Empty if there is none. */
export function schemaTextOnDisk(dir: WorkDir): string {
  const stat = dir.stat(SCHEMA_PATH);
  if (stat?.kind === 'symlink') return LINK;
  if (stat?.kind !== 'file') return '';
  if (stat.size > TEXT_BYTES_MAX) return TOO_LARGE;
  return decodeSettingsFile(dir.read(SCHEMA_PATH) ?? new Uint8Array());
}

/** Throws `invalid`. */
export function parseSchemaFile(text: string): Schema {
  if (text !== LINK && text !== TOO_LARGE) return parseSchema(text);
  const why = text === LINK ? 'is a link, and wn reads no rules behind a link' : 'is too large';
  throw new WnError('invalid', `${SCHEMA_PATH} ${why}`, {
    safe: 'nothing was changed',
    hint: `correct ${SCHEMA_PATH}`,
  });
}

/** Whether a text from the disk is the committed one, in any form of line ends. */
export function isCommittedSchemaText(folded: FoldedState, text: string): boolean {
  const plain = (each: string): string => each.replace(/^\ufeff/, '').replace(/\r\n?/g, '\n');
  return plain(text) === plain(newestSchemaText(folded));
}

/** For a text that another copy has sent. An older program may send an invalid one. */
export function schemaOfText(text: string): Schema {
  return orNull(() => parseSchema(text)) ?? parseSchema('');
}
