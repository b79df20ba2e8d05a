/**
 * A save of a text that has had whole versions replaces only the version that was on disk. Programs
 * write exports without looking, so their next run must not decide a conflict, or undo an arrival.
 */
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import { BODY_FIELD_PATH, type Op } from '../../core/model/op.js';
import { register, type RegisterEntry } from '../../crdt/register.js';
import { fieldState } from '../../crdt/registry.js';
import type { TextOpId } from '../../crdt/text/op.js';
import type { Value } from '../../crdt/value.js';
import { newestEditStamp } from '../../repo/fold/api.js';
import { nodeAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { makeFieldOp } from '../fields/fieldOps.js';
import { bodyWriteOps, bytesOfWhole, hasContentConflict } from '../text/contentSides.js';
import { baseOfEntry } from '../text/editedBase.js';
import { isSmallEdit, textOfBytes } from '../text/mergeBytes.js';
import { hasHadWholeText } from '../text/rewrites.js';
import { firstStampFinder } from '../text/versionAuthors.js';
import { stampOfTextOp } from '../text/wholeTextWrites.js';
import { bytesBefore, wholeWriteWithHash } from '../write/mergeWholeContent.js';
import { fileHashOfBodyValue, isUpToDate } from '../write/upToDate.js';

/** `hidden` has the versions that exist only in the hidden text, newest first. They become whole versions. */
export function bodyOpsKeepingRivals(
  replica: Replica,
  known: TreeEntry,
  value: Value | undefined,
  hidden: readonly Value[],
): readonly Op[] {
  const { node, hash } = known;
  const isRival = (other: Value | undefined): boolean =>
    other !== undefined && fileHashOfBodyValue(other) !== hash;
  const { entries } = fieldState(replica.view.record(node).fields, BODY_FIELD_PATH, register);
  if (!hasContentConflict(replica, node)) {
    const isReplaced = !entries.some((entry) => fileHashOfBodyValue(entry.value) === hash);
    if (!isReplaced || isUpToDate(replica, known))
      return bodyWriteOps(replica, node, value, (entry) => isRival(entry.value));
    // Another version has arrived. Naming the edited one gives the answer to their conflict its base.
    const replaces = stampsOnDisk(replica, known);
    return [makeFieldOp(replica, node, BODY_FIELD_PATH, register, { replaces, value })];
  }
  const firstStampOf = firstStampFinder(replica, node);
  const authorOf = ({ at }: RegisterEntry): string => stampLog(firstStampOf(at));
  const rivals = entries.filter((entry) => isRival(entry.value));
  // An export doesn't build on the version on disk. If that is its author's only one, it stays to be chosen.
  const isOnlyOfColleague = (entry: RegisterEntry): boolean =>
    value !== undefined &&
    entry.value !== undefined &&
    ![replica.author.log, ...rivals.map(authorOf)].includes(authorOf(entry)) &&
    !isSmallEdit(bytesOfWhole(replica, entry.value), bytesOfWhole(replica, value));
  const stays = (entry: RegisterEntry): boolean => isRival(entry.value) || isOnlyOfColleague(entry);
  return bodyWriteOps(replica, node, value, stays, hidden.filter(isRival));
}

function stampsOnDisk(replica: Replica, known: TreeEntry): readonly Stamp[] {
  const base = baseOfEntry(replica, known);
  if (base !== null) return base.heads.map((head) => stampOfTextOp(replica, head));
  const write = wholeWriteWithHash(replica, known);
  return write === null ? [] : [replica.history.stampOf(write.ref)];
}

/** The whole version on disk, as the start of a document. Null if this copy lacks it, or it isn't text. */
export function textOfWhole(replica: Replica, known: TreeEntry): string | null {
  const bytes = bytesBefore(replica, known);
  return bytes && textOfBytes(bytes);
}

/**
 * If the file is a text again by edits that never reached the disk, returns the document's heads from
 * before those edits. A save that is based on them merges with the edits.
 */
export function headsBeforeArrivals(
  replica: Replica,
  known: TreeEntry,
): readonly TextOpId[] | null {
  const { view, history } = replica;
  const { node } = known;
  const { document, strong } = view.record(node);
  if (document === null || strong !== null || !hasHadWholeText(replica, node)) return null;
  const write = view.content(node).kind === 'text' ? wholeWriteWithHash(replica, known) : null;
  if (write === null) return null;
  if (newestEditStamp(history, document, (op) => !history.inPast(op, write.ref)) === null)
    return null;
  const then = nodeAtFrontier(replica, node, history.frontierOf(write.ref));
  return then.view.record(node).document?.heads ?? [];
}
