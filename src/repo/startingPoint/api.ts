/** What other layers may use of starting points for runners. */
export { KEPT_STARTING_POINT } from '../index/startingPointContents.js';
export { loadStartingPoint } from './load.js';
export { kindOfTrustingJobs, makeStartingPoint } from './make.js';
export {
  countEndings,
  hasAllRights,
  STARTING_POINT_BYTES_MAX,
  startingPointTooLarge,
  verifyStartingPoint,
  type StartingPoint,
} from './pieces.js';
