/** Tells code and settings, on which programs may act, from notes, tables, logs and pictures. */
import { bufferOf } from '../../core/bytes.js';
import { isNote, listFormatOf } from '../../crdt/merge/cautious/fileKinds.js';
import {
  conflictUnitOf,
  isKnownAsCode,
  looksLikeNote,
} from '../../crdt/merge/cautious/programFiles.js';
import type { Schema } from '../fields/schema.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { Replica } from '../../repo/replica.js';
import { committedSchema } from '../fields/committedSchema.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { renderNode } from './renderFile.js';

/** Plain lists that record what has happened. Others, such as `authorized_keys`, are settings. */
const RECORDS = /\.(?:log|jsonl|ndjson)$|_history$/i;
/** Pictures and documents that may begin like a text. */
const DOCUMENT = /\.(?:pdf|e?ps|rtf)$/i;
/** Endings that notes share with settings, tables and the names of sites. */
const VAGUE_ENDING = /\.(?:txt|text|org|wiki)$/i;
/** Cells that a tab, a comma or a semicolon separates. Prose has a space after its commas. */
const TABLE_ROW = /\S\t|\S[,;]\S/;
export const PROGRAM_HEAD_BYTES = 8_192;

interface FileFacts {
  readonly schema: Schema;
  readonly isExecutable: boolean;
  /** True if a file of unknown kind is to count as a log. */
  readonly isAppended?: boolean;
}

/** `content` is the file's text, or its first bytes, or null if it isn't here. */
export function isProgramContent(
  path: string,
  content: string | Uint8Array | null,
  { schema, isExecutable, isAppended = false }: FileFacts,
): boolean {
  const text = typeof content === 'string' ? content : headAsText(path, content);
  if (text === null)
    return isExecutable || (!isNote(path) && isKnownAsCode(path, asAllVersions('binary')));
  if (schema.mergesByLines(path)) return true;
  const texts = asAllVersions(text);
  const list = listFormatOf(path, texts);
  if (list !== undefined) return list !== 'table' && !RECORDS.test(path);
  return conflictUnitOf(path, texts, () => isAppended || schema.isLog(path)) === 'file';
}

/** True for code and settings, also deleted ones, and for a folder that has some. */
export function isProgramFile(replica: Replica, node: NodeId): boolean {
  const { view } = replica;
  const [path, content] = [lastKnownPath(view, node), view.content(node)];
  if (content.kind === 'folder')
    return (view.children(path) ?? []).some((child) => isProgramFile(replica, child.node));
  if (content.kind === 'link') return true;
  const start = content.kind === 'text' ? content.text : firstPiece(replica, node, path);
  const isExecutable = view.attribute(node, ATTRIBUTE.executable) === true;
  return isProgramContent(path, start, { schema: committedSchema(replica), isExecutable });
}

/** The start of a file that doesn't merge, such as a lock file. Null if it isn't here. */
function firstPiece(replica: Replica, node: NodeId, path: string): Uint8Array | null {
  const shown = renderNode(replica, node, path);
  const [piece = null] = shown?.type === 'file' ? shown.pieces() : [];
  return piece;
}

/** False for code, settings and tables, where a line that comes back changes what a program does. */
export function isNoteForPeople(path: string, text: string): boolean {
  if (!isNote(path)) return false;
  if (!VAGUE_ENDING.test(path)) return true;
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const isTable = 2 * lines.filter((line) => TABLE_ROW.test(line)).length > lines.length;
  const isList = listFormatOf(path, asAllVersions(text)) !== undefined;
  return !isTable && !isList && looksLikeNote(text);
}

export function isTextHead(path: string, bytes: Uint8Array): boolean {
  return !DOCUMENT.test(path) && !bytes.subarray(0, PROGRAM_HEAD_BYTES).includes(0);
}

/** Null for a binary file. */
function headAsText(path: string, bytes: Uint8Array | null): string | null {
  if (bytes === null || !isTextHead(path, bytes)) return null;
  return bufferOf(bytes).toString('latin1', 0, PROGRAM_HEAD_BYTES);
}

function asAllVersions(text: string) {
  return { base: text, earlier: text, later: text };
}
