/** What other layers may use of the folded strong log, and this copy’s seat in its group. */
export { isMemberDecision, type DecidedEntry, type MemberDecision } from './memberDecisions.js';
export { assignFencingTokens, nextFencingToken, tokenLowerBoundAt } from './fencingTokens.js';
export {
  entriesReached,
  groupLabel,
  isNotedAsForked,
  LEDGER_DAMAGE_DETAILS,
  LOST_DECISIONS_REPAIR,
  noteEntriesReached,
  noteForked,
} from './ledgerNotes.js';
export {
  forgetRestore,
  giveUpSeat,
  giveUpSeatIfRolledBack,
  hasSeatFile,
  isFoundersFolder,
  isNotedAsRestored,
  keepSeatWhileReplacingLedger,
  noteRestored,
  readOrMakeSeat,
  readSeat,
  SEAT_BYTES,
  seatOf,
  takeFounderSeat,
  untieSeatFromLedger,
  writeAnchorSeat,
  type StampedCounters,
} from './seat.js';
export {
  isWriteEffect,
  type StrongCommit,
  type StrongCommitRef,
  type WriteEffect,
} from './strongHistory.js';
export {
  EMPTY_STRONG_LOG_UPDATE,
  type DecidingStorage,
  type RosterEntry,
  type StrongBranch,
  type StrongForkStore,
  type StrongLogUpdate,
  type StrongRecordBatch,
} from './strongLog.js';
export {
  committedVoidNotes,
  decodeVoidNotes,
  encodeVoidNotes,
  isVoidNoteOp,
  VOID_RECEIPT_CHARS_MAX,
  voidNoteOps,
  type CommittedVoidNotes,
  type VoidNote,
  type VoidNumberNote,
} from './voidNotes.js';
