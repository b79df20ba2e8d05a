/** What other layers may use of commits and frontiers. */
export { AUTOSAVE_MESSAGE } from './autosave.js';
export {
  belongToSameChange,
  commitsInRange,
  commitsOfChange,
  withoutHalfChanges,
} from './change.js';
export { depsOfChange } from './chooseDeps.js';
export {
  commitOfStamp,
  commitsBeyond,
  commitsNewestFirst,
  countCommitsBeyond,
  commonFrontier,
  frontierAtTime,
  frontierBefore,
  frontierNow,
  includes,
  includesAll,
  joinedFrontier,
  lastSeqAtTime,
  liveCommitsAfter,
  missingCommits,
  type CommitRefWithRecord,
  type Frontier,
} from './frontier.js';
export { commitKey, History, type CommitRef } from './history.js';
export { commitByPrefix, isIdPrefix, nodeByPrefix, requireUnambiguousMatch } from './idPrefix.js';
export {
  holdsWhole,
  incompleteAsRejected,
  incompleteCommits,
  isAfterIncomplete,
} from './incomplete.js';
export { firstCommitOf, isMovedEpoch, originalOf, waitingMovedLogs } from './movedLogs.js';
export { hasDamagedOrders, removeOrders, type AcceptedOrder } from './purgeOrders.js';
export {
  BAD_SIGNATURE,
  FORK_REFUSAL,
  forkedRanges,
  type AdvertisedLogHead,
  type Chunk,
  type CommitRun,
  type IngestResult,
  type RejectedRun,
  type RunWithEndTime,
} from './transfer.js';
