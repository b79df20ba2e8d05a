/** What other layers may use of earlier states. */
export {
  frontierBeforeEntry,
  lastEntryOf,
  momentOfCommit,
  momentWithout,
  type CommitMoment,
} from './commitMoment.js';
export {
  currentStateOf,
  nodeAtFrontier,
  nodeOpsInCommits,
  replicaOf,
  stateAtFrontier,
  stateAtMoment,
  stateAtMomentSync,
  stateWithVerdicts,
  strongIndexAt,
  withVerdictsOf,
  type FoldedState,
  type Moment,
  type StateAtMoment,
} from './past.js';
export { possiblyDifferingNodes } from './differingNodes.js';
export {
  frontierAtShownTime,
  gitDateOf,
  IMPORT_MARK,
  saltOfGitDate,
  shownTimeOf,
  shownTimeOfStamp,
  type GitDate,
} from './gitDates.js';
export {
  combineByPath,
  momentAtKey,
  momentOfParts,
  momentWithAll,
  plainMomentsOf,
} from './momentParts.js';
export { keyOfPath, PATH_KEY, pathOfKey } from './pathKeys.js';
export { Replay, type ReplayedState } from './replay.js';
export { hasOpsBeyond } from './pastFold.js';
