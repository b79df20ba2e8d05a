/**
 * A strong write stores a whole text, and replaces every version that its author's copy has. So it
 * would end all conflicts of that text, also at places that nobody has looked at.
 */
import { WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH } from '../../core/model/op.js';
import { say, type UserText } from '../../core/phrase.js';
import { editsBetween } from '../../crdt/diff/diff.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import { isWaitingChange, type OpenClash } from '../../crdt/text/clashes.js';
import { clashesAfterEdit } from '../../crdt/text/waiting.js';
import { asValue, type Value } from '../../crdt/value.js';
import { decodeBlobRef } from '../../repo/blobs/api.js';
import { isOwned } from '../../repo/fold/api.js';
import { commitOfStamp } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { readLostNotes } from '../../tree/commit/lostNotes.js';
import type { StrongDraft } from '../../tree/commit/strongDraft.js';
import { conflictsOfFile, type Conflict } from '../../tree/conflicts/conflicts.js';
import { piecesOf } from '../../tree/conflicts/versionCopies.js';
import { overruledWrites } from '../../tree/fields/overruled.js';
import { wholeTextPlaces } from '../../tree/race/wholeTextPlaces.js';
import { plainTextOf } from '../../tree/text/plainText.js';
import { strongBodyOf } from '../../tree/text/renderFile.js';
import { hasHadWholeText } from '../../tree/text/rewrites.js';
import { stampOfTextOp } from '../../tree/text/wholeTextWrites.js';
import { countWithNoun } from '../results/counted.js';

interface BodyWrite {
  readonly node: NodeId;
  readonly path: string;
  readonly value: Value | undefined;
}

type Undecided = 'conflict' | 'waiting';

export class UndecidedTextError extends WnError {}

/**
 * Throws `conflict` if the draft would drop a version or a waiting change that an ordinary commit of
 * the same text leaves listed. A restore decides no place, even if it changes one.
 */
export function refuseUndecidedTexts(
  replica: Replica,
  draft: StrongDraft,
  isRestore = false,
): void {
  const [first, ...others] = draft.writes.flatMap((write) => {
    if (write.action !== 'set' || write.path[0] !== ATTRIBUTE.body) return [];
    const { node } = write;
    const path = draft.isMade(node) ? null : replica.view.pathOf(node);
    if (path === null) return [];
    const value = write.value === undefined ? undefined : asValue(write.value);
    const undecided = undecidedBy(replica, draft, { node, path, value }, isRestore);
    return undecided === null ? [] : { node, path, undecided };
  });
  if (first === undefined) return;
  const { node, path, undecided } = first;
  const strong = isOwned(replica.view.record(node).strong, BODY_FIELD_PATH);
  const see = wn('conflicts', [workspacePath(path)]);
  const answer = (resolve: string): UserText =>
    wn('conflicts', [workspacePath(path)], { resolve, strong });
  const [what, choices] =
    undecided === 'waiting'
      ? [
          `the changes that wait in ${path}`,
          say`to see them: ${see}; to take them: ${answer('lost')}; to drop them: ${answer('kept')}`,
        ]
      : [
          `the other version of a conflict in ${path}`,
          say`to see both: ${see}; to keep the file’s version: ${answer('kept')}; to take the other: ${answer('lost')}`,
        ];
  const more =
    others.length === 0
      ? ''
      : `, and the conflicts of ${countWithNoun(others.length, 'more file')}`;
  throw new UndecidedTextError('conflict', `a strong commit would drop ${what}${more}`, {
    safe: 'nothing was committed',
    hint: say`${choices}; then run this command again`,
    details: { reason: 'open_conflicts' },
  });
}

function undecidedBy(
  replica: Replica,
  draft: StrongDraft,
  write: BodyWrite,
  isRestore: boolean,
): Undecided | null {
  const { node, path, value } = write;
  const conflicts = conflictsOfFile(replica, path);
  if (conflicts.length === 0) return null;
  const staysListed = staysListedTest(replica, draft, node);
  // Any save decides between two images, or two lock files, because the whole file is one place.
  const isText = (other: Value | undefined): boolean =>
    hasHadWholeText(replica, node) || typeof value === 'string' || typeof other === 'string';
  const losers = conflicts.flatMap((each) => (each.kind === 'body' ? each.field.losers : []));
  if (losers.some((loser) => isText(loser.value) && !staysListed(loser.at))) return 'conflict';

  const listed = conflicts.some((each) => each.kind === 'text' && each.whole)
    ? (wholeTextPlaces(replica, node, ({ at }) => !staysListed(at))?.clashes ?? [])
    : conflicts
        .flatMap((conflict) => clashesIn(draft, conflict))
        .filter(({ keptBy, lostBy }) =>
          [keptBy, lostBy].every((op) => !staysListed(stampOfTextOp(replica, op))),
        );
  if (listed.length === 0) return null;
  if (!isRestore && clashesAfterWrite(replica, write, listed).length === 0) return null;
  return listed.every(isWaitingChange) ? 'waiting' : 'conflict';
}

/**
 * True for a write that loses a race to the draft, or has lost one in a text that is still strong. Its
 * author's copy goes on listing that write, and one late commit must not stop all strong commits.
 */
function staysListedTest(
  replica: Replica,
  draft: StrongDraft,
  node: NodeId,
): (at: Stamp) => boolean {
  const body = strongBodyOf(replica, node);
  const hasLosers = body?.released === null && body.ignored;
  const overruled = hasLosers ? overruledWrites(replica, node, body) : [];
  const losers = new Set(overruled.map(({ ref }) => ref.log));
  const note = readLostNotes(replica).get(node);
  const seen = draft.seenBy({ node, path: BODY_FIELD_PATH });
  return (at) => {
    const ref = commitOfStamp(replica.history, at);
    if (ref === null) return false;
    if (losers.has(ref.log) || (ref.log === note?.log && ref.seq <= note.last)) return true;
    return seen !== undefined && ref.seq > (seen.get(ref.log) ?? -1);
  };
}

/** A write of a field decides the clashes within that field's value. */
function clashesIn(draft: StrongDraft, conflict: Conflict): readonly OpenClash[] {
  if (conflict.kind === 'text')
    return [conflict.place, ...(conflict.waiting ?? [])].map(({ clash }) => clash);
  if (!('field' in conflict) || draft.writesTo(conflict.node, conflict.field.path)) return [];
  return (conflict.places ?? []).map(({ clash }) => clash);
}

function clashesAfterWrite(
  replica: Replica,
  { node, path, value }: BodyWrite,
  clashes: readonly OpenClash[],
): readonly OpenClash[] {
  const [before, after] = [replica.view.text(node), textOfBody(replica, value)];
  return clashesAfterEdit(clashes, editsBetween(before, after), false, {
    before,
    after,
    by: clashes[0]!.keptBy,
    merge: (texts) => mergeFile(path, texts),
  });
}

/** A long text, or one in another encoding, is stored as bytes. Other contents keep none of the text. */
function textOfBody(replica: Replica, value: Value | undefined): string {
  if (value === undefined || typeof value === 'string') return value ?? '';
  if ((decodeBlobRef(value)?.size ?? 0) > TEXT_BYTES_MAX) return '';
  return plainTextOf(Buffer.concat([...(piecesOf(replica, value) ?? [])])) ?? '';
}
