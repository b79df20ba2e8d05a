/** What other layers may use of the records of worknodes. */
export { lostMoves } from './deletes.js';
export { TextDocumentStore } from './documents.js';
export type { CheckpointExtent } from '../index/textCheckpoints.js';
export { isUnknown, lacksField, NO_FIELDS, type FieldSummary } from './fieldSummaries.js';
export { Fold } from './fold.js';
export { newestEditStamp, newestHiddenEditStamp, newestUnseenEditStamp } from './hiddenText.js';
export type { LateWork } from './lateWork.js';
export type { OpenDrop } from './openDrops.js';
export {
  encodeSeenCommits,
  isUnseenByStrongDelete,
  markLocation,
  markOf,
  seenByWritersOf,
  seenCommitsIn,
  type SeenCommits,
} from './marks.js';
export {
  copyNodeWith,
  EMPTY_NODE,
  fieldsWith,
  initialState,
  type NodeRecord,
  type PlaceOp,
} from './node.js';
export {
  liveOpLocationsOnNode,
  liveOpsAmong,
  liveOpsAt,
  liveOpsExceptText,
  liveOpsOnNode,
  newestLiveTextOps,
  type NodeOp,
  type OpLocation,
} from './nodeOps.js';
export { nodeAffectedByOp, opAt } from './ops.js';
export { changesOfReplaced, REPLACEMENT } from './replacements.js';
export { isRestampedEpoch, restampedLogs } from './restampedLogs.js';
export {
  applyStrongChanges,
  isCreatedOrOwnedByStrongLog,
  isOwned,
  newestStrongDependency,
  ordinaryWriteCounts,
  STRONG_LOG_ID,
  strongAuthor,
  type FoldedClaim,
  type StrongCreate,
  type StrongField,
  type StrongNode,
} from './strong.js';
export { entryMarkAt } from './seen.js';
export { OLD_MERGES_NOTE } from '../index/notes.js';
