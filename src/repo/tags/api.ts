/** What other layers may use of tags. */
export {
  DECISION_PATH,
  forgottenInOp,
  forgottenOp,
  keptFilesInOp,
  keptFilesOp,
  moveInOp,
  placeholderNameOfTag,
  serverListName,
  STORED_MOMENT_CODEC,
  TAG_STATE_CODEC,
  tagOp,
  type StoredMoment,
  type StoredMove,
  type TagState,
} from './format.js';
export {
  capAllowsTags,
  contestedTags,
  findTag,
  isTagCommit,
  isTagPlace,
  listTags,
  mayHaveMoveAbout,
  moveInCommit,
  movesAbout,
  movesFrom,
  movesOfTag,
  namesOfDeployedTags,
  placeholderOfTag,
  placesOfTag,
  storedMoves,
  type Tag,
  type TagMove,
  type TagPlace,
} from './moves.js';
export { RECORD_MARK, jsonInMessage, type MoveTopic } from '../fold/tagIndex.js';
export { forgottenServers, type ForgottenServer } from './forgottenServers.js';
export { keepingOrders } from './keptFiles.js';
export { hasParts, partKeysOf, withPathsOf } from './parts.js';
export {
  describeMoment,
  describePresent,
  hasChangedVerdicts,
  momentOfState,
} from './taggedMoment.js';
