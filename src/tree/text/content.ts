/**
 * Decides how a new file's content is stored. `text` merges by character. `whole` is one register,
 * for formats that a character merge would break. Anything else is a `blob`.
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

/** What shows that a program has written a text for programs. */
export type GeneratedSign = 'name' | 'size' | 'mark' | 'lines';

/** Number of leading bytes that tell a text from other content. */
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

/** The cells of a notebook merge, however long the lines of its plots are. */
const NOTEBOOK_ENDING = /\.ipynb$/;

/**
 * `merge`: the schema's choice for this path. A `text` may still turn out invalid after its first
 * bytes: then `decodeText` refuses it, and it becomes a blob. `isCommittedText` keeps code a text when
 * it grows large.
 */
export function classifyContent(
  path: string,
  bytes: Uint8Array,
  merge?: 'text' | 'whole',
  isCommittedText = (): boolean => false,
): ContentKind {
  const size = bytes.byteLength;
  if (size > TEXT_BYTES_MAX || !looksUtf8(headOf(bytes), size > CLASSIFY_HEAD_BYTES)) return 'blob';
  return merge ?? (signOfGenerated(path, bytes, isCommittedText) === null ? 'text' : 'whole');
}

/** Null for a text that merges. */
export function signOfGenerated(
  path: string,
  bytes: Uint8Array,
  isCommittedText: () => boolean,
): GeneratedSign | null {
  const [name, head] = [baseName(path).toLowerCase(), headOf(bytes)];
  if (WHOLE_NAMES.has(name) || WHOLE_ENDING.test(name)) return 'name';
  const isLarge = bytes.byteLength > HANDWRITTEN_CODE_BYTES_MAX;
  if (isLarge && isCode(path, head) && !isCommittedText()) return 'size';
  if (isProse(name) || NOTEBOOK_ENDING.test(name)) return null;
  if (GENERATED_MARK.test(head.toString('utf8', 0, GENERATED_MARK_BYTES))) return 'mark';
  // A minifier's lines are long from the start, unlike a picture that is embedded in a page.
  const isMinified =
    bytesInLongLines(head) > 0 && 2 * bytesInLongLines(bufferOf(bytes)) > bytes.byteLength;
  return isMinified ? 'lines' : null;
}

function headOf(bytes: Uint8Array): Buffer {
  return bufferOf(bytes.subarray(0, CLASSIFY_HEAD_BYTES));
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

function bytesInLongLines(bytes: Buffer): number {
  let count = 0;
  for (let start = 0; bytes.length - start > HANDWRITTEN_LINE_BYTES_MAX;) {
    // Jumps to the last line end in reach, since a search for each would take long.
    let end = bytes.lastIndexOf(0x0a, start + HANDWRITTEN_LINE_BYTES_MAX);
    if (end < start) {
      const newline = bytes.indexOf(0x0a, start);
      end = newline < 0 ? bytes.length : newline;
      count += end - start;
    }
    start = end + 1;
  }
  return count;
}
