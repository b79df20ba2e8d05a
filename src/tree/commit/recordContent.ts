/**
 * Records the content of one file: its text, fields, bytes and attributes. Planning only reads. So an
 * edit that is left out changes nothing: no op, no entry, and none of the versions that pulls replaced.
 */
import type { Canonical } from '../../core/encoding/canonical.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH } from '../../core/model/op.js';
import { changedLineRuns, savedTextRuns } from '../../crdt/diff/savedText.js';
import { register } from '../../crdt/register.js';
import { fieldState } from '../../crdt/registry.js';
import type { Value } from '../../crdt/value.js';

import { packBase, statSignatureOf, type TreeEntry } from '../snapshot/entry.js';
import { editedVersion, textOfEntry, type EditedVersion } from '../text/editedBase.js';
import { fieldOps, makeFieldOp, registerWriteOp, wholeFieldOps } from '../fields/fieldOps.js';
import { isReplacedWhole } from './fallbacks.js';
import { withoutFieldEdits, type ScannedText } from './fieldsLeftOut.js';
import { refusesOwned } from './leftToGroup.js';
import { affectsOtherFiles } from '../write/batches.js';
import { newTextOps } from '../text/newText.js';
import { fileHashOfBodyValue } from '../write/upToDate.js';
import { filesWithInvalidFields, whyFrontMatterInvalid } from '../text/invalid.js';
import { isDatabaseFile } from '../text/fileBytes.js';
import { writeDatabaseVersion } from './databaseVersions.js';
import { withQuotedNames } from './quotedNames.js';
import { addEditOps } from './restoreOps.js';
import { bodyOpsKeepingRivals, headsBeforeArrivals, textOfWhole } from './saveOverWhole.js';
import { writeWholeText } from './recordWholeText.js';
import type { RecordState } from './record.js';
import { supportsFields } from '../text/renderFields.js';
import {
  currentBase,
  EMPTY_BASE,
  matchesEntryHash,
  renderDocumentAtPath,
  withCurrentFieldTypes,
  textAt,
  textWithFields,
} from '../text/renderFile.js';
import { withUnseenValues } from '../text/unseenValues.js';
import { parseSavedFile } from '../text/parseFile.js';
import { isTextWrittenWhole, type ScannedContent } from '../scan/readContent.js';
import type { ScannedItem } from '../scan/scan.js';
import { markedAsDeclared, replacingRuns, textOps, textOpsVia } from '../text/textOps.js';

export function keepEntry(
  recording: RecordState,
  item: ScannedItem,
  node: NodeId,
  base: Uint8Array | null,
  invalid = false,
): void {
  const { path, type, hash, stat } = item;
  const stamp = statSignatureOf(stat, recording.nowMs);
  const privacy = recording.modes.privacyOf(node, item);
  recording.put.push({ path, node, type, hash, base, stamp, invalid, privacy });
}

/** Adds the planned ops to the draft, and the file's entry to the tree state. */
type Write = () => void;

/** Null if the file is left out. `recording` then has the reason. */
export function planContent(
  recording: RecordState,
  node: NodeId,
  item: ScannedItem,
  content: ScannedContent,
  from: TreeEntry | null,
): Write | null {
  const write =
    content.kind === 'text'
      ? planText(recording, node, item, content, from)
      : planBytes(recording, node, item, content, from);
  if (write === null) return null;
  return () => {
    if (from === null) recording.modes.addNew(node, item);
    const { executable, mtimeMs } = item.stat;
    const was = from?.stamp?.executable ?? false;
    if (executable !== was) setAttribute(recording, node, ATTRIBUTE.executable, executable);
    write();
    // A time in the future is wrong, and the commit's own time is better.
    if (recording.namesTimes && item.type === 'file' && mtimeMs < recording.nowMs)
      recording.draft.setModifiedTime?.(node, Math.max(0, Math.floor(mtimeMs)));
  };
}

function planBytes(
  recording: RecordState,
  node: NodeId,
  item: ScannedItem,
  content: Exclude<ScannedContent, ScannedText>,
  from: TreeEntry | null,
): Write | null {
  const isRewritten = from !== null && item.hash !== from.hash;
  if (isRewritten && refusesOwned(recording, node, item.path, [BODY_FIELD_PATH])) return null;
  return () => {
    if (content.kind === 'link') {
      setAttribute(recording, node, ATTRIBUTE.body, content.target);
      return keepEntry(recording, item, node, null);
    }
    const isNew = from === null || from.base !== null;
    // A change of the mode alone doesn't choose between conflicting contents.
    if (isNew || item.hash !== from.hash) {
      if (!isNew && !recording.draft.whole && isDatabaseFile(recording.dir, item.path))
        writeDatabaseVersion(recording, from, content.value as Value);
      else setBody(recording, node, content.value as Value, from, content.hiddenRivals);
    }
    // If text edits arrived that the user hasn't seen, the file stays text, and the user's content
    // is listed as a conflict.
    if (isNew && !hasUnseenText(recording, node, from)) {
      setAttribute(recording, node, ATTRIBUTE.format, 'whole');
    }
    const { dir, schema, replica, draft } = recording;
    const isMarked = replica.view.attribute(node, ATTRIBUTE.encoded) === true;
    if (content.isEncoded && !isMarked && !draft.whole) {
      setAttribute(recording, node, ATTRIBUTE.encoded, true);
    }
    keepEntry(
      recording,
      item,
      node,
      null,
      filesWithInvalidFields(dir, [item.path], schema).length > 0,
    );
    if (from === null && !affectsOtherFiles(item.path)) recording.onDisk.add(node);
  };
}

/** A short way for most new texts. Null for the others. */
function planNewText(
  recording: RecordState,
  node: NodeId,
  item: ScannedItem,
  { text, form }: ScannedText,
): Write | null {
  const { replica, schema, draft } = recording;
  const { path } = item;
  const isGeneral = draft.whole || recording.options.fallbacks?.has(path);
  const made = isGeneral ? null : newTextOps(replica, node, path, text, schema);
  if (made === null) return null;
  return () => {
    if (form.eol !== EMPTY_BASE.form.eol) setAttribute(recording, node, ATTRIBUTE.eol, form.eol);
    if (form.bom) setAttribute(recording, node, ATTRIBUTE.bom, true);
    for (const op of made.ops) draft.add(op);
    recording.texts.add(node);
    const base = packBase({ heads: [], fields: made.fields, form, exact: true });
    keepEntry(recording, item, node, base, whyFrontMatterInvalid(path, text, schema) !== null);
    if (!affectsOtherFiles(path)) recording.onDisk.add(node);
  };
}

function planText(
  recording: RecordState,
  node: NodeId,
  found: ScannedItem,
  saved: ScannedText,
  from: TreeEntry | null,
): Write | null {
  const short = from === null ? planNewText(recording, node, found, saved) : null;
  if (short !== null) return short;
  const { replica, schema, draft, options } = recording;
  const wasWhole = from !== null && from.base === null;
  const isValue = isTextWrittenWhole(recording, node);
  const isReplaced = isReplacedWhole(recording, found.path, from);
  // Without a base, the edit is one of the current version.
  const opened = isReplaced && from !== null ? { ...from, base: null } : from;
  const current = editedVersion(recording, node, opened);
  const heads = wasWhole && !recording.literal ? headsBeforeArrivals(replica, from) : null;
  const version: EditedVersion =
    heads === null
      ? current
      : { base: { ...current.base, heads }, text: textAt(replica, node, heads) };
  const { base, text: docText, rules } = version;
  const projection = renderDocumentAtPath(docText, found.path, base.fields);
  const [sent, quoted] = withQuotedNames(draft, projection, found, saved);
  const { item, content } = withoutFieldEdits(options, node, base, sent, quoted);
  const types = withCurrentFieldTypes(replica, node, schema);
  const read = parseSavedFile(item.path, projection, content.text, types);
  const changes = draft.whole
    ? wholeFieldOps(replica, node, base.fields, read.fields)
    : withUnseenValues(
        replica,
        projection,
        content.text,
        fieldOps(replica, node, base.fields, read.fields),
      );
  const edited = read.docText !== docText;
  const paths = changes.flatMap((op) => (op.op === 'field' ? [op.path] : []));
  const written = edited || wasWhole ? [BODY_FIELD_PATH, ...paths] : paths;
  if (refusesOwned(recording, node, item.path, written, from === null)) return null;
  return () => {
    if (version.isLate && !(edited && isValue)) recording.late.push(found.path);
    if (written.length > 0)
      recording.replacements?.mark(draft, from, item, projection.text, content.text);
    const { eol, bom } = content.form;
    if (eol !== base.form.eol) setAttribute(recording, node, ATTRIBUTE.eol, eol);
    if (bom !== base.form.bom) setAttribute(recording, node, ATTRIBUTE.bom, bom);
    if (wasWhole) {
      setAttribute(recording, node, ATTRIBUTE.format, 'text');
      setBody(recording, node, isValue ? read.docText : undefined, from, saved.hiddenRivals);
    }
    if (edited && isValue && !wasWhole)
      writeWholeText(recording, node, from, version, read.docText);
    else if (edited && !isValue) {
      const whole = wasWhole && !isReplaced ? textOfWhole(replica, from) : null;
      const diff = options.isImport === true ? changedLineRuns : savedTextRuns;
      const runsOf = isReplaced ? replacingRuns : diff;
      const typed = () => textOps(replica, node, base.heads, runsOf(docText, read.docText), rules);
      const ops =
        whole === null
          ? markedAsDeclared(schema, item.path, typed())
          : textOpsVia(replica, node, base.heads, [docText, whole, read.docText]);
      addEditOps(recording, ops);
      recording.texts.add(node);
    }
    addEditOps(recording, changes);
    const next = { heads: base.heads, fields: read.shown, form: content.form };
    // The file can lack fields that were set while its front matter didn't parse. If it was moved, it
    // can lack later changes.
    const exact = currentBase(replica, node).exact && matchesEntryHash(item, next, read.docText);
    if (exact && from !== null && showsAsSaved(recording, from, item)) recording.onDisk.add(node);
    const invalid = whyFrontMatterInvalid(item.path, content.text, schema) !== null;
    keepEntry(recording, item, node, packBase({ ...next, exact }), invalid);
    // If the user reverted an uncommitted edit, the incoming changes that it blocked can be written.
    const isTakenBack = from !== null && !edited && changes.length === 0;
    if (isTakenBack) replica.markOutdated(node);
  };
}

/** Whether an edited text needs no look after its commit: it is plain, and nobody else changed it. */
function showsAsSaved(
  { replica, late }: RecordState,
  from: TreeEntry,
  { path }: ScannedItem,
): boolean {
  const { touches, strong, shown, fields } = replica.view.record(from.node);
  const isOwn = touches.size === 1 && touches.has(replica.author.log ?? '') && strong === null;
  const isPlain =
    !supportsFields(path) && !affectsOtherFiles(path) && !affectsOtherFiles(from.path);
  return isOwn && shown && isPlain && fields.size === 0 && late.at(-1) !== path;
}

/** Whether a text has changes that weren't on disk when its file was replaced. */
function hasUnseenText(
  { replica, literal }: RecordState,
  node: NodeId,
  from: TreeEntry | null,
): boolean {
  const isText = from?.base != null && replica.view.content(node).kind === 'text';
  if (!isText || literal || replica.view.record(node).strong !== null) return false;
  return textOfEntry(replica, from) !== textWithFields(replica, node, from.path);
}

/**
 * Replaces the whole content that was on disk. A content that arrived meanwhile isn't replaced, and
 * becomes a conflict. `value` is undefined if the file is text now.
 */
function setBody(
  recording: RecordState,
  node: NodeId,
  value: Value | undefined,
  from: TreeEntry | null,
  hiddenRivals: readonly Canonical[] | undefined,
): void {
  const { replica, draft, options } = recording;
  if (hiddenRivals !== undefined && from !== null && options.restored?.isDecision !== true) {
    const ops = bodyOpsKeepingRivals(replica, from, value, hiddenRivals as readonly Value[]);
    return ops.forEach((op) => draft.add(op));
  }
  const { entries } = fieldState(replica.view.record(node).fields, BODY_FIELD_PATH, register);
  const seen = entries.find((entry) => fileHashOfBodyValue(entry.value) === from?.hash);
  if (seen !== undefined || from === null || from.base !== null) {
    addEditOps(recording, [registerWriteOp(replica, node, BODY_FIELD_PATH, value, seen?.value)]);
  } else draft.add(makeFieldOp(replica, node, BODY_FIELD_PATH, register, { replaces: [], value }));
}

function setAttribute(recording: RecordState, node: NodeId, attribute: number, value: Value): void {
  const { replica, draft } = recording;
  const seen = replica.view.attribute(node, attribute);
  draft.add(registerWriteOp(replica, node, [attribute], value, seen));
}
