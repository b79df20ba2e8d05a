/** What other layers may use of checks, repairs and clean-ups. */
export { acceptLoss } from './acceptLoss.js';
export { applyOmissions, nameOmissionsByKey } from './applyOmissions.js';
export { UpkeepBudget } from './budget.js';
export { fsck, gc, type CompactionResult } from './checkAndRepair.js';
export { checkOwnSignature } from '../badSignatures.js';
export { chunkPlanOf, type DeclinedChunks } from './chunkPlan.js';
export { dropChunks } from './dropChunks.js';
export { finishPurges, hasUnfinishedPurges } from './erasePurged.js';
export { isLedgerDue } from '../purge/erasureState.js';
export { examineDamage, ingestAndHeal, takeChunksAndHeal } from './heal.js';
export { findDamagedCommits, headsBeforeDamage } from './healSegments.js';
export {
  healSmallFiles,
  needsSmallFilesHealed,
  restoreDamagedFormat,
  restoreInvalidConfig,
} from './healSmallFiles.js';
export {
  allBlobWrites,
  chunksOfOldVersionsOnly,
  largeFiles,
  missingOldVersions,
  oldVersionsNotHere,
  wholeVersionsOf,
  omittedContents,
  similarChunksHere,
  strongBlobWrites,
} from './largeFiles.js';
export { longMessageAdvice, refuseLongMessages, shortenLongMessages } from '../longMessages.js';
export { dueRepack, repack, repackArrived } from './repack.js';
export { holdsWhole, isPartialCopy, OldVersionStore } from '../oldVersions.js';
export { PurgeFilter } from './purgeFilter.js';
export {
  mayComeBack,
  revokedChanges,
  whyDeviceMayNotApply,
  type RevokedChange,
} from './quarantine.js';
export {
  isScrubOverdue,
  noteAllChecked,
  readScrubState,
  scrub,
  SCRUB_INTERVAL_MS,
  type ScrubParts,
} from './scrub.js';
export { editsOfPurgedFiles, eraseTraces, noteEditsOfPurgedFiles } from './purgeTraces.js';
export {
  readSavedNote,
  removeSavedFile,
  SAVED_FOLDER,
  SAVED_NOTE_SUFFIX,
  type SavedFileNote,
} from './savedFiles.js';
export { sizeOfFiles, sweepFiles } from './sweep.js';
export { DATA_PARTS, partOfDataFile, rowOfDataFile, type DataPart } from '../dataFiles.js';
