/**
 * The Markdown file of an imported task. A comment ends the imported text, and holds a short hash of
 * that text and of each imported field. So the next import can tell the other program's changes
 * from those made here, and leaves the notes below the comment alone.
 */
import { toHex, utf8 } from '../../../core/bytes.js';
import { WnError } from '../../../core/errors.js';
import { TEXT_BYTES_MAX } from '../../../core/limits.js';
import { sha256 } from '../../../core/model/crypto.js';
import {
  fromJson,
  isList,
  isValidFieldKey,
  sortedSet,
  type FieldValue,
} from '../../../tree/fields/field.js';
import { readWithHandles } from '../../../tree/fields/handles.js';
import { blockListText, flowText, formatYamlKey } from '../../../tree/fields/yamlText.js';
import { section, type ImportedTask } from './exported.js';

const MARK = /^<!-- imported ([0-9a-f]*) -->$/m;
const HASH_CHARS = 6;
/** A longer value becomes a section of the text. */
const FIELD_CHARS_MAX = 200;
/** The key of the text among the fields. No field can have it. */
const TEXT = '';

type Parts = ReadonlyMap<string, FieldValue>;

export interface ImportedFile {
  readonly text: string;
  /** Fields that both sides changed, and that now have the other program's value. */
  readonly replaced: readonly string[];
}

/** The file's name without `.md`. An id that not every system allows as a name gets a hash. */
export function fileStemOf(id: string): string {
  if (/^(?!(?:con|prn|aux|nul|com\d|lpt\d)\b)[a-z\d][\w.-]{0,99}$/i.test(id)) return id;
  return `${id.replace(/[^a-z\d]+/gi, '_').slice(0, 40)}_${hashOf('id', id)}`;
}

/** `before` is the file from an earlier import. Throws `invalid` if the task can't be written. */
export function importedFile(
  content: NonNullable<ImportedTask['content']>,
  before: string | null,
): ImportedFile {
  const theirs = partsOf(content);
  const { parts: ours, hashes, notes } = before === null ? NO_FILE : readImportedFile(before);
  const [ourUrl, theirUrl] = [ours.get('url'), theirs.get('url')];
  if (typeof ourUrl === 'string' && typeof theirUrl === 'string' && ourUrl !== theirUrl) {
    throw new WnError(
      'invalid',
      `its file is that of ${ourUrl}; choose another folder with --into`,
    );
  }
  const wasImported = (key: string, value: FieldValue): boolean => hashes.has(hashOf(key, value));
  const merged = new Map(ours);
  const replaced: string[] = [];
  for (const [key, value] of ours)
    if (!theirs.has(key) && wasImported(key, value)) merged.delete(key);
  for (const [key, value] of theirs) {
    if (wasImported(key, value)) continue;
    const own = ours.get(key);
    const isEdited = own !== undefined && !wasImported(key, own);
    if (isEdited && hashOf(key, own) !== hashOf(key, value)) replaced.push(key || 'the text');
    merged.set(key, value);
  }
  const mark = [...theirs].map(([key, value]) => hashOf(key, value)).sort();
  const isSame = before !== null && mark.join() === [...hashes].join();
  return { text: isSame ? before : fileText(merged, mark.join(''), notes), replaced };
}

function partsOf({ fields, text }: NonNullable<ImportedTask['content']>): Parts {
  const parts = new Map<string, FieldValue>();
  let sections = '';
  for (const [key, value] of fields) {
    if (value == null || value === '' || (Array.isArray(value) && value.length === 0)) continue;
    const items: readonly unknown[] = Array.isArray(value) ? value : [value];
    const isShort = items.every((item) => JSON.stringify(item).length <= FIELD_CHARS_MAX);
    if (isValidFieldKey(key) && (isShort || key === 'title')) parts.set(key, fromJson(value));
    else
      sections += section(key, typeof value === 'string' ? value : `    ${JSON.stringify(value)}`);
  }
  const clean = `${text.trimEnd()}\n\n${sections}`
    .replace(/\r\n?/g, '\n')
    .replace(/[\0\p{Surrogate}]/gu, '\ufffd')
    .replaceAll('<!-- imported ', '<!--  imported ');
  return parts.set(TEXT, withoutBlankEnds(clean));
}

const NO_FILE = { parts: new Map() as Parts, hashes: new Set<string>(), notes: '\n' };

/** Changes with each import that changes the file, and with no other edit. Null if no import made it. */
export function importMarkOf(text: string): string | null {
  return MARK.exec(text)?.[1] ?? null;
}

function readImportedFile(saved: string): typeof NO_FILE {
  const { text, matter } = readWithHandles(saved);
  if (!matter.ok) throw new WnError('invalid', `line ${matter.line} of its file: ${matter.why}`);
  const body = text.slice(matter.block?.bodyStart ?? 0);
  const mark = MARK.exec(body);
  if (mark === null)
    throw new WnError('invalid', 'its file exists, and didn’t come from an import');
  const parts = new Map<string, FieldValue>();
  for (const { key, value } of matter.entries) {
    if (value === undefined) throw new WnError('invalid', `wn can’t read ${key} in its file`);
    parts.set(key, value);
  }
  return {
    parts: parts.set(TEXT, withoutBlankEnds(body.slice(0, mark.index))),
    hashes: new Set(mark[1]?.match(new RegExp(`.{${HASH_CHARS}}`, 'g'))),
    notes: body.slice(mark.index + mark[0].length),
  };
}

function fileText(parts: Parts, hashes: string, notes: string): string {
  const lines = [...parts].flatMap(([key, value]) => {
    if (key === TEXT) return [];
    const block = isList(value) ? blockListText(value, 2) : null;
    return `${formatYamlKey(key)}:${block === null ? ` ${flowText(value)}` : `\n  ${block}`}\n`;
  });
  const body = parts.get(TEXT);
  const above = typeof body === 'string' && body !== '' ? `${body}\n\n` : '';
  const text = `---\n${lines.join('')}---\n\n${above}<!-- imported ${hashes} -->${notes}`;
  if (utf8(text).length > TEXT_BYTES_MAX)
    throw new WnError('invalid', 'it is too large for a text');
  const { matter } = readWithHandles(text);
  if (!matter.ok) throw new WnError('invalid', `its fields don’t fit front matter: ${matter.why}`);
  return text;
}

function withoutBlankEnds(text: string): string {
  return text.replace(/^\n+/, '').trimEnd();
}

/** The order of a list doesn't count, since a merge of sets may change it. */
function hashOf(key: string, value: FieldValue): string {
  const spelled = flowText(isList(value) ? sortedSet(value) : value);
  return toHex(sha256(utf8(`${key}\n${spelled}`))).slice(0, HASH_CHARS);
}
