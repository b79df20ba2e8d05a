/**
 * Finds invalid fields and schemas: front matter that doesn't parse, Markdown in another encoding,
 * values outside the schema, and a broken `wn.yaml`. Invalid fields are reported and block nothing:
 * the text is committed, and the fields stay as they were. Transitions aren't checked here, since
 * only `wn set` knows the value before.
 */
import { WnError } from '../../core/errors.js';
import { YAML_CHARS_MAX } from '../../core/limits.js';
import type { WorkDir } from '../../core/ports.js';
import { decodeText, type DecodedText, type Eol } from '../../core/text/textForm.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { parseSchemaFile, SCHEMA_PATH, schemaTextOnDisk } from '../fields/committedSchema.js';
import { whyValueRefused } from '../fields/fieldSpec.js';
import {
  closingDotsLine,
  isPastYamlLimit,
  strayListItemOffset,
  lineNumberAt,
  parseFrontMatterFields,
  type FrontMatterParseResult,
} from '../fields/frontMatter.js';
import { readWithHandles } from '../fields/handles.js';
import { supportsFields } from './renderFields.js';
import type { Schema } from '../fields/schema.js';
import type { TreeState } from '../snapshot/state.js';
import { valueForMessage } from '../fields/yamlText.js';
import { readForDecoding } from './fileBytes.js';

export interface FileWithInvalidFields {
  readonly path: string;
  readonly code: 'invalid-fields' | 'invalid-schema';
  readonly why: string;
}

/** The files among `paths` whose fields can't be read or aren't allowed. */
export function filesWithInvalidFields(
  dir: WorkDir,
  paths: Iterable<string>,
  schema: Schema,
): readonly FileWithInvalidFields[] {
  const found: FileWithInvalidFields[] = [];
  for (const path of paths) {
    const bytes = supportsFields(path) ? readForDecoding(dir, path) : null;
    const why = bytes === null ? null : whyFieldsInvalid(path, bytes, schema);
    if (why !== null) found.push({ path, code: 'invalid-fields', why });
  }
  return found;
}

const WHY_NO_TEXT: Readonly<Record<Extract<DecodedText, { ok: false }>['why'], string>> = {
  'invalid-utf8': 'not UTF-8, so it has no fields; save it as UTF-8',
  binary: 'not UTF-8 but UTF-16 or no text, so it has no fields; save it as UTF-8',
  'too-large':
    'too large for a text, so it has no fields, and of two edits at the same time only the later one stays; split it',
};

/**
 * Describes the error in the fields of a file that holds `bytes`; null if there is none, or if the
 * file has no fields. `bytes` is null for a file that is too large for a text.
 */
export function whyFieldsInvalid(
  path: string,
  bytes: Uint8Array | null,
  schema: Schema,
): string | null {
  if (!supportsFields(path)) return null;
  if (bytes === null) return WHY_NO_TEXT['too-large'];
  const decoded = decodeText(bytes);
  return decoded.ok ? whyFrontMatterInvalid(path, decoded.text, schema) : WHY_NO_TEXT[decoded.why];
}

/**
 * Why a Markdown file that holds `bytes` can't show these fields; null if it can. `eol` is that of
 * its worknode. Earlier programs committed texts with CR alone as `raw`.
 */
export function whyFieldsCannotShow(
  bytes: Uint8Array,
  keys: readonly string[],
  eol: Eol,
): string | null {
  const decoded = decodeText(bytes);
  if (!decoded.ok) return WHY_NO_TEXT[decoded.why];
  if (decoded.eol === 'cr' && eol === 'raw') return 'its lines end in CR; save it with LF';
  const matter = parseFrontMatterFields(decoded.text);
  if (matter.ok && matter.foreign !== undefined) {
    return `its front matter is in ${matter.foreign}, not in YAML`;
  }
  return whyUnread(decoded.text, matter, keys);
}

/** Describes the error in the fields of a text; null if there is none. */
export function whyFrontMatterInvalid(path: string, saved: string, schema: Schema): string | null {
  if (!supportsFields(path)) return null;
  const { text, matter } = readWithHandles(saved);
  const why = whyUnread(text, matter);
  if (why !== null || !matter.ok) return why;
  if (isPastYamlLimit(matter)) {
    return `line 2: over ${YAML_CHARS_MAX} characters of YAML, so new keys are no fields; move the data into a file of its own`;
  }
  const [again] = matter.repeated;
  if (again !== undefined) {
    return `line ${lineNumberAt(text, again.lineRange[0])}: ${again.key} is there already; keep one`;
  }
  const below = matter.block === null ? '' : text.slice(matter.block.bodyStart);
  const second = below.startsWith('---') ? parseFrontMatterFields(below) : null;
  if (second?.ok === true && second.entries.length > 0) {
    return `line ${lineNumberAt(text, text.length - below.length)}: a second front matter; put both into one`;
  }
  const specs = matter.entries.length === 0 ? undefined : schema.typeOf(path)?.fields;
  if (specs === undefined) return null;
  for (const { key, value } of matter.entries) {
    const spec = specs.get(key);
    const allowed = spec === undefined || value === undefined ? null : whyValueRefused(spec, value);
    if (allowed !== null)
      return `${key} is ${valueForMessage(value ?? null)}; wn.yaml allows ${allowed}`;
  }
  return null;
}

/** Why the front matter can't be read as fields; null if it can. `keys` limits the check. */
function whyUnread(
  text: string,
  matter: FrontMatterParseResult,
  keys?: readonly string[],
): string | null {
  const dots = matter.ok && matter.block !== null ? null : closingDotsLine(text);
  if (dots !== null) return `line ${dots}: the front matter ends with \`...\`; write \`---\` there`;
  if (!matter.ok) return `line ${matter.line}: ${matter.why}`;
  for (const entry of matter.entries) {
    const at = keys?.includes(entry.key) === false ? null : strayListItemOffset(text, entry);
    if (at !== null)
      return `line ${lineNumberAt(text, at)}: a list item, but ${entry.key} is no list`;
  }
  return null;
}

/** The `wn.yaml` on disk, if it is broken. */
export function invalidSchemaOnDisk(dir: WorkDir): readonly FileWithInvalidFields[] {
  try {
    parseSchemaFile(schemaTextOnDisk(dir));
    return [];
  } catch (error) {
    if (!(error instanceof WnError) || error.code !== 'invalid') throw error;
    return [{ path: SCHEMA_PATH, code: 'invalid-schema', why: error.message }];
  }
}

/** Text files that the schema covers, or that had an error before. */
export function filesToValidate({ entries }: TreeState, schema: Schema): readonly TreeEntry[] {
  return [...entries.values()].filter(
    ({ path, base, invalid }) => base !== null && (invalid || schema.typeOf(path) !== null),
  );
}
