/** What other layers may use of earlier states. */
export {
  currentStateOf,
  nodeAtFrontier,
  nodeOpsInCommits,
  possiblyDifferingNodes,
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
export { hasOpsBeyond } from './pastFold.js';
