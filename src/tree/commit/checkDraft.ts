/**
 * The last defence against a bug in making ops: if nobody else has changed a file, a commit must hold
 * the bytes on disk. Otherwise the update after the commit would write other bytes over them. So the
 * ops are applied on trial before anything is signed, and `fallbacks.ts` deals with each mismatch.
 *
 * Only front matter may differ by design, and only if it doesn't parse, has a key twice, or was invalid
 * before. Fields that were set meanwhile then show in it.
 */
import { utf8 } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ITEMS_PER_STEP } from '../../core/progress.js';
import { register } from '../../crdt/register.js';
import { set } from '../../crdt/set.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import { asShown, equalFieldsOrUnset } from '../fields/field.js';
import { parseFrontMatterFields } from '../fields/frontMatter.js';
import { unpackBase, type TreeEntry } from '../snapshot/entry.js';
import { baseOfEntry } from '../text/editedBase.js';
import { hashOfFile, textOnDisk } from '../text/fileBytes.js';
import { bodyText } from '../text/readFile.js';
import { withCorrectedBase } from '../text/recordedBase.js';
import { supportsFields } from '../text/renderFields.js';
import { fileHash, matchesEntryHash, renderDocumentAtPath, textAt } from '../text/renderFile.js';
import type { TrackedFolder } from '../write/plan.js';
import { fileHashOfBodyValue, isUpToDate, rendersToRecordedHash } from '../write/upToDate.js';
import { contentOpsByFile, plannedFile, type ContentOp, type PlannedText } from './plannedFile.js';
import type { ScanToDraftResult } from './record.js';

export interface DraftFaults {
  /** Files that the draft would give other bytes than they have. */
  readonly mismatched: readonly string[];
  /** Edited files whose recorded base was wrong. Their ops are right all the same. */
  readonly corrected: readonly string[];
}

/** Call it while the tree state and the view are still as before the commit. */
export async function checkDraft(
  places: TrackedFolder,
  draft: OpSink,
  recorded: ScanToDraftResult,
): Promise<DraftFaults> {
  const find = (): DraftFaults => findFaults(places, draft, recorded);
  const isLong = recorded.put.length > ITEMS_PER_STEP;
  return isLong ? places.replica.progress.interruptible(find) : find();
}

function findFaults(
  places: TrackedFolder,
  draft: OpSink,
  { put, late, revived }: ScanToDraftResult,
): DraftFaults {
  const { replica, dir, state } = places;
  const [mismatched, corrected]: [string[], string[]] = [[], []];
  // A late save gets back what others have changed.
  const isLate = new Set(late);
  const unchecked = new Map<NodeId, TreeEntry>();
  for (const entry of put)
    if (entry.type === 'file' && !isLate.has(entry.path)) unchecked.set(entry.node, entry);
  const check = (entry: TreeEntry, ops: readonly ContentOp[]): void => {
    const before = state.entryOf(entry.node);
    // Its bytes are those of a version that the worknode has already.
    if (revived.has(entry.node)) return;
    if (before === undefined && !draft.whole && isPlainNewText(replica, entry, ops)) return;
    if (before !== undefined) {
      if (ops.length === 0 && before.hash === entry.hash) return;
      if (withCorrectedBase(replica, before) !== before) corrected.push(entry.path);
      if (isChangedByOthers(replica, before)) return;
    }
    // A strong commit may write a new file over a worknode that the folder doesn't have yet.
    const planned = plannedFile(replica, entry.node, ops, before === undefined && !draft.whole);
    const hasHash = (hash: string): boolean =>
      planned.kind === 'whole'
        ? fileHashOfBodyValue(planned.body) === hash
        : matchesEntryHash({ ...entry, hash }, planned, planned.text);
    if (hasHash(entry.hash)) return;
    if (planned.kind === 'text' && differsByDesign(places, planned, entry, before)) return;
    // A save between the scan and the reading may have kept the file's size and time.
    if (!hasHash(orNull(() => hashOfFile(dir, entry.path)) ?? '')) mismatched.push(entry.path);
  };
  for (const ops of unchecked.size === 0 ? [] : contentOpsByFile(draft.planned())) {
    const entry = unchecked.get(ops[0]!.node);
    if (entry === undefined) continue;
    unchecked.delete(entry.node);
    check(entry, ops);
  }
  for (const entry of unchecked.values()) check(entry, []);
  return { mismatched, corrected };
}

/**
 * A short way for most new files, which saves two thirds of the time: one op has all bytes, and the
 * others give fields the values that were read from them. False if the file needs the general way.
 */
function isPlainNewText(replica: Replica, entry: TreeEntry, ops: readonly ContentOp[]): boolean {
  const [first, ...others] = ops;
  const [run, ...more] = first?.op === 'text' ? first.runs : [];
  if (run?.[0] !== 0 || typeof run[1] !== 'string' || more.length > 0) return false;
  if (entry.base === null || fileHash(utf8(run[1])) !== entry.hash) return false;
  if (others.length === 0) return true;
  const [{ fields }, own] = [unpackBase(entry.base), replica.author.writingLog()];
  return others.every((op) => {
    if (op.op !== 'field' || typeof op.path[0] !== 'string') return false;
    const read = fields.get(op.path[0]);
    if (op.type === register.number)
      return equalFieldsOrUnset(read, asShown({ type: register, ...register.decode(op.arg, own) }));
    if (op.type !== set.number) return false;
    return equalFieldsOrUnset(read, asShown({ type: set, value: set.decode(op.arg, own).adds }));
  });
}

/** Whether the workspace has changes of a file that weren't on disk when the user edited it. */
function isChangedByOthers(replica: Replica, before: TreeEntry): boolean {
  const { node } = before;
  // An edit can release changes that wait behind a conflict.
  if (replica.fold.documents.clashes(node).length > 0) return true;
  if (isUpToDate(replica, before)) return false;
  if (!rendersToRecordedHash(replica, before)) return true;
  // The workspace shows what was on disk. Either changes cancel out, or the base is wrong.
  const base = baseOfEntry(replica, before);
  return base === null || textAt(replica, node, base.heads) === replica.view.text(node);
}

function differsByDesign(
  { dir }: TrackedFolder,
  planned: PlannedText,
  { path }: TreeEntry,
  before: TreeEntry | undefined,
): boolean {
  if (!supportsFields(path)) return false;
  const saved = orNull(() => textOnDisk(dir, path));
  if (saved === null) return false;
  const matter = parseFrontMatterFields(saved.text);
  const isSound = matter.ok && matter.repeated.length === 0 && before?.invalid !== true;
  if (isSound || saved.eol !== planned.form.eol || saved.bom !== planned.form.bom) return false;
  const { text } = renderDocumentAtPath(planned.text, path, planned.fields);
  return planned.text === saved.text || bodyText(path, text) === bodyText(path, saved.text);
}
