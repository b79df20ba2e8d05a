/** What other layers may use of purges. */
export { readableCommits } from './chunks.js';
export {
  erasureStateOf,
  hasPurgedContent,
  noRoomForPurge,
  PURGED_IN_HOOK,
  UNREPORTED_ERASURE,
  type ErasureState,
} from './erasureState.js';
export { hasUnerasedCommits, listingsOfCommit } from './standIns.js';
export type { PurgeLedgerPort } from './state.js';
export { includesOrder, isOrderLog } from './transfer.js';
export { namesInHistory, namesOfPaths, type PurgedNames } from './names.js';
