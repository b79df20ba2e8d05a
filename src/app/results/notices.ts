/**
 * A notice is something that the user must learn although the command went on. Each field here is
 * part of the JSON result, and has a row in `findings/noticeTable.ts`. Empty lists are absent.
 */
import type { HealedCounts } from '../../repo/damage/record.js';
import type { ClaimedFile } from '../../tree/commit/claimedFiles.js';
import type { PendingPart } from '../../tree/commit/pendingParts.js';
import type { PrivacyChange } from '../../tree/commit/privacyChanges.js';
import type { RevertedFile } from '../../tree/commit/revertedFiles.js';
import type { FoundSecret } from '../../tree/scan/secretCheck.js';
import type { PackageFolder } from '../../tree/scan/packageFolders.js';
import type { FileWithInvalidFields } from '../../tree/text/invalid.js';
import type { ConflictResult } from './conflict.js';
import type { OverriddenChangeResult } from './overridden.js';
import type { TakenOutResult } from './quarantined.js';
import type { StaleSaveResult } from './staleSave.js';
import type { HeldPath, UnwrittenPath } from '../../tree/paths/holds.js';
import type { FailedRun } from './failedRuns.js';

export interface Notices {
  /** Files that an editor saved over changes that had arrived meanwhile. The commit kept those. */
  readonly late?: readonly string[];
  /** Such files that were committed as they were saved, here or without this user's changes. */
  readonly staleSaves?: readonly StaleSaveResult[];
  /** Files that were copied in, and are older than a change of another device that they take back. */
  readonly reverted?: readonly RevertedFile[];
  /** Files that a bug would have changed. The commit took them as they are on disk. */
  readonly mismatched?: readonly string[];
  /** Paths that weren't committed. */
  readonly refused?: readonly HeldPath[];
  /** The part of `refused` that a rule of the user's keeps out, and that is news. */
  readonly keptOut?: readonly HeldPath[];
  /** The pending commits that the commit has ended or split. */
  readonly fromPending?: readonly PendingPart[];
  /** Named paths that a rule ignores. */
  readonly ignored?: readonly HeldPath[];
  /** Paths that stay on this device although their ignore rule is gone. */
  readonly keptBack?: readonly HeldPath[];
  /** New paths that are ignored only because their names resemble those of temporary files. */
  readonly temporaryNames?: readonly HeldPath[];
  readonly privacyChanges?: readonly PrivacyChange[];
  /** Said once: the workspace has files of other accounts, such as `first`. */
  readonly otherOwners?: readonly { readonly path: string; readonly first: string }[];
  /** Committed links that lead out of the workspace, and that this copy doesn't write. */
  readonly outsideLinks?: readonly string[];
  /** Files that the user has let in although they look like secrets. */
  readonly secrets?: readonly FoundSecret[];
  /** Folders with installed packages or caches that a commit has just taken. */
  readonly packages?: readonly PackageFolder[];
  /** Paths that a commit has given a name which Windows can't write. */
  readonly windowsNames?: readonly string[];
  /** Paths that can't be written or removed on this machine yet. */
  readonly unwritten?: readonly UnwrittenPath[];
  /** Committed files that no longer sync, because `.wnignore` names them. */
  readonly unsynced?: readonly string[];
  /** Committed files whose fields can't be read or aren't allowed. */
  readonly invalid?: readonly FileWithInvalidFields[];
  /** Files in which the commit overlaps with edits by somebody else. */
  readonly clashing?: readonly string[];
  /** This copy's deletes and renames that other people's work undid. */
  readonly overridden?: readonly OverriddenChangeResult[];
  readonly takenOut?: TakenOutResult;
  /** Changed files that other devices have claimed. */
  readonly claimed?: readonly ClaimedFile[];
  readonly conflicted?: readonly ConflictedFile[];
  /** Failed runs of triggers that had this device's commits. */
  readonly failedRuns?: readonly FailedRun[];
  /** Sentences on what a purge did to the files of this copy. */
  readonly purged?: readonly string[];
  readonly healed?: HealedCounts;
}

/** A file with a new conflict. Of several in one file, this describes the first. */
export interface ConflictedFile extends Pick<ConflictResult, 'path' | 'kind'> {
  readonly field?: string;
  readonly line?: number;
}

/** Joins the lists of each field, without repeats. */
export function mergeNotices(...all: readonly Notices[]): Notices {
  const merged: Record<string, unknown> = {};
  for (const [field, value] of all.flatMap((each) => Object.entries<unknown>({ ...each }))) {
    const items = Array.isArray(value) && [merged[field] ?? [], value].flat();
    if (!items) merged[field] = value;
    else if (items.length > 0)
      merged[field] = [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
  }
  return merged;
}
