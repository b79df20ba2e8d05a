/**
 * Computes what an answer makes of a text whose versions conflict as whole files. The chosen version
 * wins the places that several versions have changed, and the other changes of all versions stay.
 */
import { equalBytes } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op } from '../../core/model/op.js';
import { decodeText } from '../../core/text/textForm.js';
import { isRewrite } from '../../crdt/diff/rewrite.js';
import type { FieldLoser, ShownField } from '../../crdt/registry.js';
import type { Loser } from '../../crdt/types.js';
import type { Value } from '../../crdt/value.js';
import { commitOfStamp } from '../../repo/history/api.js';
import { nodeAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { committedSchema } from '../fields/committedSchema.js';
import { fieldOps, registerOverwriteOp } from '../fields/fieldOps.js';
import { wholeContentValue } from '../scan/readContent.js';
import { isFileWithoutStrongState, resolveContentOps } from '../text/contentSides.js';
import { endWaitingOps } from '../text/hiddenWaiting.js';
import { isSmallEdit, mergeBytes } from '../text/mergeBytes.js';
import { parseSavedFile } from '../text/parseFile.js';
import { currentBase, renderDocumentAtPath } from '../text/renderFile.js';
import { hasHadWholeText, mayBeStoredWhole } from '../text/rewrites.js';
import { runsToWhole, textOps } from '../text/textOps.js';
import type { Conflict } from './conflicts.js';
import { VersionAncestry } from '../commit/versionAncestry.js';
import { piecesOf } from './versionCopies.js';

export interface VersionsInConflict {
  readonly node: NodeId;
  readonly path: string;
  readonly field: ShownField;
}

export function isBetweenWholeTexts(
  replica: Replica,
  conflict: Conflict,
): conflict is Conflict & VersionsInConflict {
  const { kind, node } = conflict;
  return (
    kind === 'body' && hasHadWholeText(replica, node) && isFileWithoutStrongState(replica, node)
  );
}

function textOfVersion(replica: Replica, value: Value | undefined): string | null {
  const pieces = piecesOf(replica, value);
  const decoded = pieces && decodeText(Buffer.concat([...pieces]));
  return decoded?.ok === true ? decoded.text : null;
}

/** Whether the version merges concurrent edits, so that no commit shows it. */
export function differsFromItsCommit(
  replica: Replica,
  node: NodeId,
  { value, at }: Loser,
): boolean {
  const { history, view } = replica;
  const commit = commitOfStamp(history, at);
  if (commit === null || !hasHadWholeText(replica, node)) return false;
  const edits = [...(view.record(node).document?.last.values() ?? [])];
  if (edits.every((edit) => history.inPast(edit, commit))) return false;
  const then = nodeAtFrontier(replica, node, history.frontierOf(commit));
  const isText = then.view.content(node).kind === 'text';
  return isText && then.view.text(node) !== textOfVersion(replica, value);
}

/**
 * The file after an answer. Null if that is the `chosen` version as it is. A version that doesn't merge
 * with it is dropped: both have rewritten the file, one is no text, or their base isn't here.
 */
export function answeredBytes(
  replica: Replica,
  { node, path, field }: VersionsInConflict,
  chosen: FieldLoser,
): Uint8Array | null {
  const schema = committedSchema(replica);
  const sides = [field, ...field.losers];
  const ancestry = new VersionAncestry(replica, node, sides);
  const [own, shown] = [ancestry.bytesOf(chosen), ancestry.bytesOf(field)];
  if (own === null) return null;
  // People go on editing the version that shows. The answer is first applied without those edits.
  const start = ancestry.startOf(field);
  const unedited = (side: FieldLoser): Uint8Array | null =>
    side === field && start !== null ? start.bytes : ancestry.bytesOf(side);
  let answered = unedited(chosen)!;
  for (const side of sides.filter((each) => each !== chosen)) {
    const [base, other] = [ancestry.baseOf(chosen, side), unedited(side)];
    if (base === null || other === null) continue;
    // Additions at one place come in the same order with either answer.
    const merged =
      sides.indexOf(chosen) < sides.indexOf(side)
        ? mergeBytes(path, schema, { base, earlier: other, later: answered }, 'later')
        : mergeBytes(path, schema, { base, earlier: answered, later: other }, 'earlier');
    answered = merged ?? answered;
  }
  if (start !== null && shown !== null) {
    // An author who has typed over a place means the new text, and not the version in the list.
    const editsWin =
      chosen === field || (start.isEditedOnlyBy(chosen) && isSmallEdit(start.bytes, answered));
    const files = { base: start.bytes, earlier: answered, later: shown };
    answered =
      mergeBytes(path, schema, files, editsWin ? 'later' : 'earlier') ??
      (chosen === field ? shown : answered);
  }
  return equalBytes(answered, own) ? null : answered;
}

/**
 * Stores the blob of these bytes if they need one, so call it under the lock. The result makes the ops
 * that give the file these bytes, and end the conflict of its content.
 */
export async function prepareAnswer(
  replica: Replica,
  { node, path }: VersionsInConflict,
  bytes: Uint8Array,
): Promise<() => readonly Op[]> {
  const { view } = replica;
  const schema = committedSchema(replica);
  const { heads, fields, form } = currentBase(replica, node);
  const before = renderDocumentAtPath(view.text(node), path, fields);
  const decoded = decodeText(bytes);
  const isRewritten = (text: string): boolean =>
    mayBeStoredWhole(replica, schema, { node, path }, text) && isRewrite(before.text, text);
  if (!decoded.ok || isRewritten(decoded.text)) {
    const value = (await wholeContentValue(replica, bytes, node)) as Value;
    return () => [...endWaitingOps(replica, node), ...resolveContentOps(replica, node, value)];
  }
  const read = parseSavedFile(path, before, decoded.text, schema);
  const typed = (): readonly Op[] => {
    const ended =
      view.content(node).kind === 'text' ? [] : endWaitingOps(replica, node, read.docText);
    if (ended.length > 0) return ended;
    return textOps(replica, node, heads, runsToWhole(before.docText, read.docText));
  };
  return () => [
    ...resolveContentOps(replica, node, read.docText),
    ...(['eol', 'bom'] as const)
      .filter((part) => decoded[part] !== form[part])
      .map((part) => registerOverwriteOp(replica, node, [ATTRIBUTE[part]], decoded[part])),
    ...typed(),
    ...fieldOps(replica, node, fields, read.fields),
  ];
}
