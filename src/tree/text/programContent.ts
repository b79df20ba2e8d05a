/** Tells code and settings, on which programs may act, from notes, tables, logs and pictures. */
import { bufferOf } from '../../core/bytes.js';
import { isNote, listFormatOf } from '../../crdt/merge/cautious/fileKinds.js';
import { conflictUnitOf, isKnownAsCode } from '../../crdt/merge/cautious/programFiles.js';
import type { Schema } from '../fields/schema.js';

/** Plain lists that record what has happened. Others, such as `authorized_keys`, are settings. */
const RECORDS = /\.(?:log|jsonl|ndjson)$|_history$/i;
/** Pictures and documents that may begin like a text. */
const DOCUMENT = /\.(?:pdf|e?ps|rtf)$/i;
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

/** Null for a binary file. */
function headAsText(path: string, bytes: Uint8Array | null): string | null {
  const head = DOCUMENT.test(path) ? undefined : bytes?.subarray(0, PROGRAM_HEAD_BYTES);
  return head === undefined || head.includes(0) ? null : bufferOf(head).toString('latin1');
}

function asAllVersions(text: string) {
  return { base: text, earlier: text, later: text };
}
