/**
 * Unites a local copy of a file with the workspace's, after both were edited apart. Their common
 * version is unknown. So a line that only one copy has stays, and lines that differ in one place
 * are left to people. Earlier versions of the file show which lines are merely out of date.
 */
import { ATTRIBUTE } from '../../core/model/op.js';
import { withFinalNewline } from '../../crdt/diff/lines.js';
import { lineSimilarity } from '../../crdt/diff/diff.js';
import { lineReplacements, applyTextReplacements } from '../../crdt/merge/common/merged.js';
import { hasWords } from '../../crdt/merge/outline/syntax.js';
import { register } from '../../crdt/register.js';
import { applyRuns } from '../../crdt/text/buffer.js';
import { sameHeads, type TextOpId } from '../../crdt/text/op.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { isProse } from '../text/content.js';
import { decodeText, encodeText } from '../../core/text/textForm.js';
import { equalValues, toFieldValue, type FieldOrUnset } from '../fields/field.js';
import { readWithHandles } from '../fields/handles.js';
import { baseName } from '../paths/names.js';
import { IGNORE_FILES } from '../scan/ruleFiles.js';
import { fileHashOfBodyValue } from '../write/upToDate.js';
import { whyFieldsInvalid } from '../text/invalid.js';
import type { WritePlanInput } from '../write/plan.js';
import { fieldsShown, renderDocumentAtPath, type RenderedFile } from '../text/renderFile.js';
import { fileBytesOf, type FileBytes } from '../text/fileBytes.js';

/** The limit for comparing a text's earlier versions with a file, in characters. */
const VERSIONS_CHARS_MAX = 16 * 2 ** 20;

/** The merge of a local file with the workspace's; null if the user must choose. */
export function mergeCopiesWithoutBase(
  input: Pick<WritePlanInput, 'replica' | 'schema'>,
  entry: Pick<ViewEntry, 'path' | 'node'>,
  shown: RenderedFile,
  local: FileBytes,
): FileBytes | null {
  if (shown.base === null) {
    if (!wasBody(input.replica, entry.node, local.hash)) return null;
    return { size: shown.size, hash: shown.hash, bytes: shown.read(), pieces: shown.pieces };
  }
  const theirs = shown.read();
  const united = theirs && local.bytes && mergeTexts(input, entry, theirs, local.bytes);
  return united && fileBytesOf(united);
}

function mergeTexts(
  { replica, schema }: Pick<WritePlanInput, 'replica' | 'schema'>,
  { path, node }: Pick<ViewEntry, 'path' | 'node'>,
  theirs: Uint8Array,
  bytes: Uint8Array,
): Uint8Array | null {
  const [there, here] = [decodeText(theirs), decodeText(bytes)];
  if (!there.ok || !here.ok) return null;
  if (IGNORE_FILES.includes(baseName(path))) {
    return encodeText(withRulesOf(there.text, here.text), there);
  }
  const earlier = nearestVersion(replica, node, path, here.text);
  // Lines that changed in the workspace since this copy was made aren't the copy's own.
  const mine =
    earlier === null
      ? here.text
      : mergeByUnits(path, { base: earlier, earlier: there.text, later: here.text }).text;
  const text = unionText(there.text, mine);
  if (text === null) return null;
  // Only in prose do additions from both sides make sense together.
  if (text !== there.text && text !== here.text && !isProse(path)) return null;
  const united = text === there.text ? theirs : encodeText(text, there);
  const isBroken = whyFieldsInvalid(path, united, schema) !== null;
  return isBroken && whyFieldsInvalid(path, theirs, schema) === null ? null : united;
}

/** Merges two ignore files. The local rules must stay, or ignored files would be committed. */
function withRulesOf(theirs: string, mine: string): string {
  const first = theirs && withFinalNewline(theirs);
  if (withFinalNewline(mine).startsWith(first)) return mine;
  // The last rule that matches decides. So with exceptions (`!`), all own rules have to come last.
  const hasExceptions = /^!/m.test(`${first}${mine}`);
  const known = new Set(theirs.split('\n'));
  const isNeeded = (line: string): boolean =>
    !known.has(line) || (hasExceptions && !line.startsWith('#'));
  const more = mine.split('\n').filter((line) => line !== '' && isNeeded(line));
  return more.length === 0 ? theirs : `${first}${more.join('\n')}\n`;
}

/** Whether a file that is kept as a whole once had this content. */
export function wasBody({ view }: Replica, node: string, hash: string): boolean {
  for (const { op, ref } of view.latestOps(node)) {
    const isBody = op.op === 'field' && op.path.length === 1 && op.path[0] === ATTRIBUTE.body;
    if (isBody && fileHashOfBodyValue(register.decode(op.arg, ref.log).value) === hash) return true;
  }
  return false;
}

/** The earlier version most similar to a text, as its file would show it; null if none is. */
function nearestVersion(replica: Replica, node: string, path: string, text: string): string | null {
  // Tries each version with the current fields and without fields, since the copy may be older than
  // the fields. It may also have their former values, as Git's copy of a finished task has.
  const fields = [
    formerFieldsIn(replica, node, text),
    fieldsShown(replica, node),
    new Map<string, FieldOrUnset>(),
  ];
  let nearest: string | null = null;
  let best = 0;
  for (const version of earlierTexts(replica, node)) {
    for (const shown of fields.map((some) => renderDocumentAtPath(version, path, some).text)) {
      const likeness = lineSimilarity(shown, text);
      if (likeness < best || likeness === 0) continue;
      [nearest, best] = [shown, likeness];
    }
  }
  return nearest;
}

/** The fields that a text has, each with the text's value if the worknode once had that value. */
function formerFieldsIn(
  replica: Replica,
  node: string,
  text: string,
): ReadonlyMap<string, FieldOrUnset> {
  const { matter } = readWithHandles(text);
  const here = new Map(matter.ok ? matter.entries.map(({ key, value }) => [key, value]) : []);
  const fields = new Map([...fieldsShown(replica, node)].filter(([key]) => here.has(key)));
  if (fields.size === 0) return fields;
  for (const { op, ref } of replica.view.latestOps(node)) {
    if (op.op !== 'field' || op.type !== register.number || op.path.length !== 1) continue;
    const key = String(op.path[0]);
    const [value, written] = [here.get(key), register.decode(op.arg, ref.log).value];
    if (value !== undefined && written !== undefined && equalValues(value, toFieldValue(written)))
      fields.set(key, { crdt: 'register', value });
  }
  return fields;
}

/** The versions of a text, oldest first, up to the first concurrent edit. */
function* earlierTexts({ view, fold }: Replica, node: string): Iterable<string> {
  const { document } = view.record(node);
  if (document === null) {
    // A task may have had only fields so far.
    yield '';
    return;
  }
  let [text, chars] = ['', 0];
  let last: readonly TextOpId[] = [];
  for (const op of fold.documents.ops(node, document)) {
    if (!op.live || op.tombstones || !sameHeads(op.base, last)) return;
    text = applyRuns(text, op.runs);
    last = [op];
    chars += text.length;
    if (chars > VERSIONS_CHARS_MAX) return;
    yield text;
  }
}

/** The lines of both texts; null if they differ in the same place, or if a line was moved. */
function unionText(one: string, other: string): string | null {
  const [a, b] = [withFinalNewline(one), withFinalNewline(other)];
  const edits = lineReplacements(a, b);
  const added = edits.filter(({ by }) => by !== '');
  const isChoice = added.some(({ range }) => range[0] < range[1]);
  const onlyA = new Set(edits.flatMap(({ range }) => linesWithWords(a.slice(...range))));
  const onlyB = added.flatMap(({ by }) => linesWithWords(by));
  if (isChoice || onlyB.some((line) => onlyA.has(line))) return null;
  const united = applyTextReplacements(a, added);
  // If neither text ended its last line, the result doesn't, either.
  return one === a || other === b ? united : united.slice(0, -1);
}

function linesWithWords(text: string): readonly string[] {
  return text.split('\n').filter(hasWords);
}
