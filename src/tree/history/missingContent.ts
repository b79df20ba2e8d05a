/** Explains why a restore can't write a file whose content isn't in this copy. */
import { wn } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import type { PastAndPresent } from './restorePrivacy.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

export interface PastAndReplica extends PastAndPresent {
  readonly present: Replica;
}

export function skippedAsMissing(
  replica: Replica,
  past: FoldedState,
  { node, path }: ViewEntry,
): HeldPath {
  return heldPath(
    'not_restored',
    path,
    say`not all of its content is here; ${missingContentHint(replica, past, node)}`,
  );
}

/** The next step. In a copy that leaves old versions out, the restore has already asked the remotes. */
export function missingContentHint(replica: Replica, past: FoldedState, node: NodeId): UserText {
  const { view, config } = replica;
  const isCurrent =
    view.record(node).shown && view.blobOf(node)?.hash === past.view.blobOf(node)?.hash;
  if (isCurrent) return say`try after: ${wn('sync')}`;
  return config.oldVersionsUpToMs === undefined
    ? say`to fetch it, or to learn why that fails: ${wn('pull', { 'old-versions': true })}`
    : say`no remote has it; add a copy or storage that does, and try again: ${wn('remote add', ['NAME', 'ADDRESS'])}`;
}
