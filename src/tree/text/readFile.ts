/**
 * Reads the content of a worknode's file, as text if it is text, to show, compare and search it.
 * `renderFile.ts` gives the exact bytes for writing.
 */
import { utf8 } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FoldedState } from '../../repo/past/api.js';
import { decodeText, encodeText, type EolAndBom } from '../../core/text/textForm.js';
import type { FieldOrUnset } from '../fields/field.js';
import { readWithHandles } from '../fields/handles.js';
import { supportsFields } from './renderFields.js';
import { fieldsShown, fileHash, textFormOf, renderDocumentAtPath } from './renderFile.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import { fileBytesOf, type FileBytes } from './fileBytes.js';

export interface FileContent {
  /** The text with its fields and with LF as line ends; null if the file isn't text. */
  readonly text: string | null;
  /** Applies only to text. */
  readonly form: EolAndBom;
  readonly size: number;
  /** Tagged hash of the bytes. */
  readonly hash: string;
  /** Some chunks are missing here. Then `text` is null, even for a text file. */
  readonly missing: boolean;
  /** The text document behind `text`; null for other contents. */
  readonly document: DocumentWithFields | null;
}

export interface DocumentWithFields {
  readonly text: string;
  readonly fields: ReadonlyMap<string, FieldOrUnset>;
}

const PLAIN: EolAndBom = { eol: 'lf', bom: false };

/** The file of a worknode at a path; null for a folder. */
export function fileContentOf(folded: FoldedState, node: NodeId, path: string): FileContent | null {
  const content = folded.view.content(node);
  switch (content.kind) {
    case 'folder':
      return null;
    case 'link':
      return fileContentOfBytes(fileBytesOf(utf8(content.target)));
    case 'bytes':
      return fileContentOfBytes(fileBytesOf(content.bytes));
    case 'blob': {
      const { size, hash } = content.ref;
      const bytes = size > TEXT_BYTES_MAX ? null : folded.view.blob(content.ref);
      const missing = bytes === null && !folded.view.holdsBlob(content.ref);
      return { ...fileContentOfBytes({ size, hash, bytes }), missing };
    }
    case 'text': {
      const document = { text: content.text, fields: fieldsShown(folded, node) };
      const { text } = renderDocumentAtPath(document.text, path, document.fields);
      const form = textFormOf(folded, node);
      return contentOfText(text, form, document);
    }
  }
}

/** Encodes and hashes the text only on demand. A diff of two texts needs neither. */
function contentOfText(text: string, form: EolAndBom, document: DocumentWithFields): FileContent {
  let measured: Pick<FileContent, 'size' | 'hash'> | undefined;
  const measure = (): Pick<FileContent, 'size' | 'hash'> => {
    if (measured !== undefined) return measured;
    const bytes = encodeText(text, form);
    return (measured = { size: bytes.byteLength, hash: fileHash(bytes) });
  };
  return {
    text,
    form,
    missing: false,
    document,
    get size() {
      return measure().size;
    },
    get hash() {
      return measure().hash;
    },
  };
}

/** A file's text without its fields, also if it is stored whole. Null if it is no text, or isn't here. */
export function documentTextOf(folded: FoldedState, node: NodeId, path: string): string | null {
  const file = fileContentOf(folded, node, path);
  return file?.document?.text ?? file?.text ?? null;
}

/** A file as it is on disk, or the target of a link. */
export function fileContentOfBytes({ size, hash, bytes }: Omit<FileBytes, 'pieces'>): FileContent {
  const decoded = bytes && decodeText(bytes);
  const whole = { size, hash, missing: false, document: null };
  if (decoded?.ok !== true) return { ...whole, text: null, form: PLAIN };
  return { ...whole, text: decoded.text, form: { eol: decoded.eol, bom: decoded.bom } };
}

/** The text below the front matter. */
export function bodyText(path: string, text: string): string {
  if (!supportsFields(path)) return text;
  const { text: quoted, matter } = readWithHandles(text);
  return matter.ok && matter.block !== null ? quoted.slice(matter.block.bodyStart) : text;
}
