/** Compares two states of one file: fields, attributes, lines. `changes.ts` chooses the files. */
import { unifiedDiffHunks, type Hunk } from '../../crdt/diff/diff.js';
import type { NodeType } from '../../core/model/op.js';
import { equalFieldsOrUnset, type FieldOrUnset, type FieldValue } from '../fields/field.js';
import type { FileContent } from '../text/readFile.js';

/** A file on one side of a comparison. */
export interface ComparedFile {
  readonly path: string;
  readonly type: NodeType;
  readonly executable: boolean;
  readonly isPrivate: boolean;
  /** Null for a folder. */
  readonly file: FileContent | null;
  readonly fields: ReadonlyMap<string, FieldOrUnset>;
}

/** A value before and after; null if there was none. */
export interface BeforeAndAfter<T> {
  readonly from: T | null;
  readonly to: T | null;
}

export interface FieldDifference extends BeforeAndAfter<FieldValue> {
  readonly field: string;
}

export interface AttributeChange extends BeforeAndAfter<string | boolean> {
  readonly attribute: 'type' | 'executable' | 'private' | 'eol' | 'bom';
}

export interface BlobSummary {
  readonly size: number;
  readonly hash: string;
  /** Set if this copy lacks the content, which may well be text. */
  readonly isMissing?: true;
}

export interface FileDiff {
  readonly path: string;
  readonly change: 'added' | 'modified' | 'deleted' | 'moved';
  /** The former path, if it differs. */
  readonly from?: string;
  readonly fields: readonly FieldDifference[];
  readonly attributes: readonly AttributeChange[];
  readonly hunks: readonly Hunk[];
  /** A side isn't text, or lacks some of its chunks: no lines are compared. */
  readonly binary?: BeforeAndAfter<BlobSummary>;
}

/** A diff with the two versions that it compares. A missing side is null. */
export interface FileComparison {
  readonly diff: FileDiff;
  readonly before: ComparedFile | null;
  readonly after: ComparedFile | null;
  /** Set for the delete that stands for a move. It doesn't add up with the worknode's other changes. */
  readonly isHalfOfMove?: true;
}

/** Null if nothing differs. A missing side is null. */
export function compareFiles(
  before: ComparedFile | null,
  after: ComparedFile | null,
): FileDiff | null {
  const there = after ?? before;
  if (there === null) return null;
  const moved = before !== null && after !== null && before.path !== after.path;
  const parts = {
    fields: compareFields(before, after),
    attributes: compareAttributes(before, after),
    ...compareContents(before?.file ?? null, after?.file ?? null),
  };
  const differs =
    parts.fields.length + parts.attributes.length + parts.hunks.length > 0 ||
    parts.binary !== undefined;
  if (before !== null && after !== null && !moved && !differs) return null;
  return {
    path: there.path,
    change: before === null ? 'added' : after === null ? 'deleted' : moved ? 'moved' : 'modified',
    ...(moved && { from: before.path }),
    ...parts,
  };
}

function compareFields(
  before: ComparedFile | null,
  after: ComparedFile | null,
): readonly FieldDifference[] {
  const names = new Set([...(before?.fields.keys() ?? []), ...(after?.fields.keys() ?? [])]);
  return [...names].sort().flatMap((field) => {
    const [was, is] = [before?.fields.get(field) ?? 'unset', after?.fields.get(field) ?? 'unset'];
    if (equalFieldsOrUnset(was, is)) return [];
    return [{ field, from: valueOf(was), to: valueOf(is) }];
  });
}

function valueOf(field: FieldOrUnset): FieldValue {
  return field === 'unset' ? null : field.value;
}

/** For a new or deleted file, reports only attributes that differ from the defaults. */
function compareAttributes(
  before: ComparedFile | null,
  after: ComparedFile | null,
): readonly AttributeChange[] {
  const [was, is] = [attributesOf(before), attributesOf(after)];
  return ATTRIBUTES.flatMap((attribute) => {
    const [from, to] = [was?.[attribute] ?? null, is?.[attribute] ?? null];
    if (from === to) return [];
    const ordinary = was === null || is === null ? ORDINARY[attribute] : undefined;
    return (from ?? to) === ordinary ? [] : [{ attribute, from, to }];
  });
}

const ATTRIBUTES = ['type', 'executable', 'private', 'eol', 'bom'] as const;
type Attributes = Readonly<Record<(typeof ATTRIBUTES)[number], string | boolean>>;
const ORDINARY: Attributes = {
  type: 'file',
  executable: false,
  private: false,
  eol: 'lf',
  bom: false,
};

function attributesOf(side: ComparedFile | null): Attributes | null {
  if (side === null) return null;
  const { eol, bom } = side.file?.form ?? { eol: 'lf', bom: false };
  return { type: side.type, executable: side.executable, private: side.isPrivate, eol, bom };
}

type Contents = Pick<FileDiff, 'hunks' | 'binary'>;

/** Hashes no texts of the same form, which are equal exactly if their bytes are. */
function isSameContent(a: FileContent | null, b: FileContent | null): boolean {
  if (a === null || b === null) return a === b;
  const isSameForm = a.form.eol === b.form.eol && a.form.bom === b.form.bom;
  if (a.text !== null && b.text !== null && isSameForm) return a.text === b.text;
  return a.hash === b.hash && a.size === b.size;
}

function compareContents(before: FileContent | null, after: FileContent | null): Contents {
  if (isSameContent(before, after)) return { hunks: [] };
  if (before?.text === null || after?.text === null) {
    return { hunks: [], binary: { from: blobOf(before), to: blobOf(after) } };
  }
  return { hunks: unifiedDiffHunks(before?.text ?? '', after?.text ?? '') };
}

function blobOf(file: FileContent | null): BlobSummary | null {
  return file && { size: file.size, hash: file.hash, ...(file.missing && { isMissing: true }) };
}
