/**
 * Keeps a decision out of a file whose uncommitted edit has raced with it. If two devices raise a
 * number from 1 to 2, the merged file would count as an edit of the winner's version, and the loser's
 * strong commit would succeed, too. An unmerged file makes that commit fail until the user chooses.
 */
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { pathKey } from '../../crdt/registry.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { bodyText } from '../text/readFile.js';
import type { RenderedFile } from '../text/renderFile.js';
import { plainTextOf } from '../text/plainText.js';
import { changeSamePlace } from '../text/samePlace.js';
import { acceptedStrongText } from '../text/strongSentFiles.js';
import { bytesBefore } from './mergeWholeContent.js';
import type { PlanState } from './plan.js';

/** Whether another device's decision about a text has changed a place that `edited` changes, too. */
export function hasRacedWithDecision(
  { replica, schema, sent }: Pick<PlanState, 'replica' | 'schema' | 'sent'>,
  known: TreeEntry,
  shown: RenderedFile,
  edited: Uint8Array,
): boolean {
  const body = replica.view.record(known.node).strong?.fields.get(pathKey(BODY_FIELD_PATH));
  if (body?.released !== null || body.author === replica.device) return false;
  // In a log, somebody else's addition at the same point is another entry.
  if (schema.isLog(known.path)) return false;
  const base =
    acceptedStrongText(replica, sent, known)?.text ?? plainTextOf(bytesBefore(replica, known));
  const [mine, theirs] = [plainTextOf(edited), plainTextOf(shown.read())];
  if (base === null || mine === null || theirs === null) return false;
  // Fields have bases of their own (`mergeEdits.ts`).
  const bodyOf = (text: string): string => bodyText(known.path, text);
  return changeSamePlace(bodyOf(base), bodyOf(mine), bodyOf(theirs));
}
