/**
 * Decides how a new file's content is stored. `text` merges by character. `whole` is one register,
 * for formats that a character merge would break. Anything else is a `blob`. Only the name, the size
 * and the first bytes count.
 */
import { bufferOf } from '../../core/bytes.js';
import {
  HANDWRITTEN_CODE_BYTES_MAX,
  HANDWRITTEN_LINE_BYTES_MAX,
  TEXT_BYTES_MAX,
} from '../../core/limits.js';
import { conflictUnitOf } from '../../crdt/merge/cautious/programFiles.js';
import { baseName } from '../paths/names.js';

export type ContentKind = 'text' | 'whole' | 'blob';

/** Number of leading bytes that `classify` needs. */
export const CLASSIFY_HEAD_BYTES = 8 * 1024;

/** Lock files that don't end in `.lock`. */
const WHOLE_NAMES = new Set([
  'package-lock.json',
  'npm-shrinkwrap.json',
  'pnpm-lock.yaml',
  'go.sum',
  'gradle.lockfile',
  'packages.lock.json',
  '.terraform.lock.hcl',
  'package.resolved',
]);

/** Nested data that must stay well-formed, and files that programs write for programs. */
const WHOLE_ENDING =
  /_pb2\.py$|\.(?:lock|lockb|json5|svg|map|excalidraw|drawio|tsbuildinfo|snap|min\.[a-z]+|bundle\.(?:js|css)|pb\.go|pb\.cc|pb\.h|g\.dart|designer\.cs)$/;

/** Prose, where a paragraph may well be one long line. */
const PROSE_ENDING = /\.(?:md|markdown|mdx|txt|text|rst|adoc|asciidoc|org|tex|typ|textile|wiki)$/;

/** Marks in the first lines of generated files (Go's convention; Facebook's tag). */
const GENERATED_MARK = /@generated\b|\bcode generated\b[^\n]{0,200}\bdo not edit\b/i;
const GENERATED_MARK_BYTES = 1024;

/**
 * `size`: in bytes. `head`: the first `HEAD_BYTES`, or the whole file. `merge`: the schema's choice
 * for this path. A `text` may still turn out invalid further on: then `decodeText` refuses it, and
 * it becomes a blob. `isCommittedText` keeps code a text when it grows large.
 */
export function classifyContent(
  path: string,
  size: number,
  head: Uint8Array,
  merge?: 'text' | 'whole',
  isCommittedText = (): boolean => false,
): ContentKind {
  if (size > TEXT_BYTES_MAX || !looksUtf8(bufferOf(head), head.byteLength < size)) return 'blob';
  if (merge !== undefined) return merge;
  const name = baseName(path).toLowerCase();
  if (WHOLE_NAMES.has(name) || WHOLE_ENDING.test(name)) return 'whole';
  if (size > HANDWRITTEN_CODE_BYTES_MAX && isCode(path, head) && !isCommittedText()) return 'whole';
  return !isProse(name) && looksGenerated(bufferOf(head)) ? 'whole' : 'text';
}

export function isProse(path: string): boolean {
  return PROSE_ENDING.test(path.toLowerCase());
}

/** False for notes, tables, logs, and files of an unknown kind. */
function isCode(path: string, head: Uint8Array): boolean {
  const text = bufferOf(head).toString('latin1');
  return conflictUnitOf(path, { base: text, earlier: text, later: text }, () => true) === 'file';
}

const strictDecoder = () => new TextDecoder('utf-8', { fatal: true });
let sharedDecoder: ReturnType<typeof strictDecoder> | undefined;

/** Valid UTF-8 without NUL; when the head was cut, its last character may be cut too. */
function looksUtf8(head: Buffer, cut: boolean): boolean {
  if (head.includes(0)) return false;
  const isStream = cut && head.at(-1)! >= 0x80;
  try {
    // A decoder keeps a cut character for its next call, so only the other heads share one.
    const decoder = isStream ? strictDecoder() : (sharedDecoder ??= strictDecoder());
    decoder.decode(head, { stream: isStream });
    return true;
  } catch {
    return false;
  }
}

function looksGenerated(head: Buffer): boolean {
  // Jumps to the last line end in reach, since a search for each would take long.
  for (let start = 0; head.length - start > HANDWRITTEN_LINE_BYTES_MAX;) {
    const newline = head.lastIndexOf(0x0a, start + HANDWRITTEN_LINE_BYTES_MAX);
    if (newline < start) return true;
    start = newline + 1;
  }
  return GENERATED_MARK.test(head.toString('utf8', 0, GENERATED_MARK_BYTES));
}
