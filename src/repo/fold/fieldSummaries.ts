/**
 * The status and the field names of each visible Markdown file that may have fields. A search for
 * ready tasks reads only these rows, and skips those of finished tasks. Reading each file's record
 * and text instead would bring the whole index into memory.
 *
 *   key    folder, status, 00, time, worknode      status: `=` and its text, NONE or UNKNOWN
 *   value  field names, `/`, the file's name       field names: between spaces, or UNKNOWN
 *
 * The time is when the file got its place, so that many new files fill new pages of the index.
 */
import { bufferOf, fromHex, fromUtf8, utf8, utf8Hex } from '../../core/bytes.js';
import { unlessDamaged } from '../../core/errors.js';
import { stampLog } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type FieldPath } from '../../core/model/op.js';
import { isMarkdownPath } from '../../core/text/markdown.js';
import { register } from '../../crdt/register.js';
import { shownFieldAt, shownFields } from '../../crdt/registry.js';
import type { Placement } from '../../crdt/tree.js';
import type { Value } from '../../crdt/value.js';
import type { NewFile } from '../index/newFiles.js';
import { key, type Key, type Tables } from '../index/tables.js';
import type { TextDocumentStore } from './documents.js';
import type { FieldOp } from './newFiles.js';
import type { NodeRecord } from './node.js';

export interface FieldSummary {
  /** Undefined if the file has no status. Null if only the file can tell, as for a conflict. */
  readonly status: string | null | undefined;
  /** See `lacksField`. */
  readonly names: string;
}

export interface SummaryRow extends FieldSummary {
  readonly folder: NodeId;
  readonly name: string;
  readonly node: NodeId;
}

/** The summary of a file without a row. */
export const NO_FIELDS: FieldSummary = { status: undefined, names: '' };

const [NONE, UNKNOWN] = ['-', '?'];
const STATUS_PATH = ['status'];
const SHORT_STATUS = /^[^\0]{0,64}$/;
/** Names that YAML spells in only one way, unless it uses quotes. */
const PLAIN_NAME = /^[A-Za-z_][\w-]*$/;
/** A file with more fields, or with longer front matter, gets UNKNOWN for its names. */
const FIELDS_MAX = 64;
const FRONT_MATTER_BYTES_MAX = 4_096;
const [TIME_DIGITS, ID_DIGITS] = [16, 32];
/** Going on after a status takes as long as reading about this many rows. */
const ROWS_BEFORE_SEEK = 4;

/** True for a link, and for a file whose field names only a parser can tell. */
export function isUnknown({ names }: FieldSummary): boolean {
  return names === UNKNOWN;
}

/** True only if the file has no such field, neither from an op nor in its text. */
export function lacksField({ names }: FieldSummary, name: string): boolean {
  return names !== UNKNOWN && !names.includes(` ${name} `) && PLAIN_NAME.test(name);
}

/** The rows of one folder, or of all, whose status is wanted. */
export function summaryRows(
  tables: Tables,
  folder: NodeId | null,
  isWanted: (status: FieldSummary['status']) => boolean = () => true,
): readonly SummaryRow[] {
  const prefix = key.summariesIn(folder ?? '');
  const found: SummaryRow[] = [];
  let rows = tables.prefix(prefix)[Symbol.iterator]();
  let group: StatusGroup | undefined;
  let skipped = 0;
  for (let row = rows.next(); row.done !== true; row = rows.next()) {
    const at = row.value[0];
    if (group === undefined || !at.startsWith(group.prefix)) {
      group = groupOf(at);
      skipped = 0;
    }
    if (isWanted(group.status)) found.push(rowOf(group, at, row.value[1]));
    else if (++skipped === ROWS_BEFORE_SEEK)
      rows = tables.from(prefix, `${group.prefix.slice(0, -2)}01`)[Symbol.iterator]();
  }
  return found;
}

function rowOf({ folder, status }: StatusGroup, at: Key, value: Uint8Array): SummaryRow {
  const text = fromUtf8(value);
  const slash = text.indexOf('/');
  const node = at.slice(-ID_DIGITS);
  return { folder, status, node, names: text.slice(0, slash), name: text.slice(slash + 1) };
}

/** The rows of one folder with one status. */
interface StatusGroup extends Pick<SummaryRow, 'folder' | 'status'> {
  readonly prefix: Key;
}

function groupOf(at: Key): StatusGroup {
  const [prefix = '', folder = '', hex = ''] = /^..(.{32})((?:..)+?)00/.exec(at) ?? [];
  const text = fromUtf8(fromHex(hex));
  return {
    prefix,
    folder,
    status: text === NONE ? undefined : text === UNKNOWN ? null : text.slice(1),
  };
}

/** Keeps the rows up to date while the fold changes worknodes. */
export class FieldSummaryWriter {
  /** The records that the stored rows of changed worknodes were made from. */
  private readonly stored = new Map<NodeId, NodeRecord>();

  constructor(
    private readonly tables: Tables,
    private readonly documents: TextDocumentStore,
  ) {}

  noteChange(id: NodeId, before: NodeRecord): void {
    if (!this.stored.has(id)) this.stored.set(id, before);
  }

  /** Call it once the texts are saved. */
  save(changed: ReadonlyMap<NodeId, NodeRecord>): void {
    for (const [id, before] of this.stored) {
      const after = changed.get(id) ?? before;
      if (hasSameRow(before, after)) continue;
      if (mayHaveRow(before)) {
        const status = plainStatusOf(before);
        for (const each of status === null ? [NONE, UNKNOWN] : [status]) {
          const at = keyOf(id, before.placed!, each);
          if (this.tables.has(at)) this.tables.remove(at);
        }
      }
      if (mayHaveRow(after))
        this.put(id, after.placed!, this.namesOf(id, after), plainStatusOf(after));
    }
    this.stored.clear();
  }

  /** Adds the row of a file with a short record. `fields` are valid, each for another path. */
  addNewFile(id: NodeId, file: NewFile, text: Uint8Array | null, fields: readonly FieldOp[]): void {
    if (!isMarkdownPath(file.name)) return;
    const start = text === null ? '' : bufferOf(text).toString('latin1', 0, FRONT_MATTER_BYTES_MAX);
    const op = fields.find(({ path }) => path[0] === STATUS_PATH[0]);
    const write = op?.type === register.number ? register.decode(op.arg, stampLog(file.at)) : null;
    const hasBody = fields.some(({ path }) => path[0] === ATTRIBUTE.body);
    this.put(id, file, hasBody ? UNKNOWN : namesIn(start, fields), plainStatus(write?.value));
  }

  private put(id: NodeId, place: Placement, names: string, status: string | null): void {
    if (names === '') return;
    const shown = status ?? (lacksField({ ...NO_FIELDS, names }, 'status') ? NONE : UNKNOWN);
    this.tables.put(keyOf(id, place, shown), utf8(`${names}/${place.name}`));
  }

  refresh(): void {
    this.stored.clear();
  }

  private namesOf(id: NodeId, { created, fields, document }: NodeRecord): string {
    const hasBodyField = shownFieldAt(fields, [ATTRIBUTE.body]) !== undefined;
    if (created?.type !== 'file' || hasBodyField || fields.size > FIELDS_MAX) return UNKNOWN;
    // The text may be in a damaged log, and the index must still take the commit.
    const start = unlessDamaged(() =>
      this.documents.savedStart(id, document, FRONT_MATTER_BYTES_MAX),
    );
    return start === null ? UNKNOWN : namesIn(start, shownFields(fields));
  }
}

/** The value of a row, from the start of the file's text and from its fields. */
function namesIn(start: string, fields: readonly { readonly path: FieldPath }[]): string {
  const names = keysIn(start);
  if (names === null) return UNKNOWN;
  for (const { path } of fields) {
    const [name] = path;
    if (typeof name === 'string' && !names.includes(name) && PLAIN_NAME.test(name))
      names.push(name);
  }
  return names.length === 0 ? '' : ` ${names.join(' ')} `;
}

/** True after a claim, for example. A record shares its unchanged parts with the one before it. */
function hasSameRow(a: NodeRecord, b: NodeRecord): boolean {
  const isInPlace = a.shown === b.shown && a.placed === b.placed && a.created === b.created;
  return isInPlace && a.fields === b.fields && a.document === b.document;
}

function mayHaveRow({ shown, placed, created }: NodeRecord): boolean {
  return shown && placed !== null && created?.type !== 'folder' && isMarkdownPath(placed.name);
}

function keyOf(id: NodeId, { parent, at }: Placement, status: string): Key {
  return `${key.summariesIn(parent)}${utf8Hex(status)}00${at.slice(0, TIME_DIGITS)}${id}`;
}

/** The status as a key has it, if it is a short text without a conflict. Else null. */
function plainStatusOf({ fields }: NodeRecord): string | null {
  const { value, losers } = shownFieldAt(fields, STATUS_PATH) ?? {};
  return losers?.length === 0 ? plainStatus(value) : null;
}

function plainStatus(value: Value | undefined): string | null {
  return typeof value === 'string' && SHORT_STATUS.test(value) ? `=${value}` : null;
}

/** Front matter whose first line isn't indented, so that each key begins a line. */
const FRONT_MATTER = /^---[ \t]*\r?\n(\w[^]*?\n)---[ \t]*\r?\n/;
/** A line that may spell a key in another way, such as `"status":` or `? status`. */
const UNUSUAL_LINE = /^(?![\w \t#\r\n]|- |$)/m;
const KEYS = /^[\w-]+(?=[ \t]*:)/gm;

/** Includes each plain key of a text's front matter, without parsing YAML. Null if that can't be done. */
function keysIn(text: string): string[] | null {
  if (!text.startsWith('---')) return [];
  const lines = FRONT_MATTER.exec(text)?.[1];
  return lines === undefined || UNUSUAL_LINE.test(lines) ? null : (lines.match(KEYS) ?? []);
}
