/** What a commit is asked to do, and what it reports. */
import type { Commit } from '../../core/model/commit.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { Value } from '../../crdt/value.js';
import type { HeldChange, Supervision } from '../scan/massChange.js';
import type { DetectedMoves, Findings } from '../scan/moves.js';
import type { ScanResult } from '../scan/scan.js';
import type { ChangeSelection } from '../scan/selection.js';
import type { TreeState } from '../snapshot/state.js';
import type { FileWithInvalidFields } from '../text/invalid.js';
import type { MaterialiseResult } from '../write/materialise.js';
import type { BoundFile } from './boundFiles.js';
import type { ClaimedFile } from './claimedFiles.js';
import type { PendingPart } from './pendingParts.js';
import type { RevertedFile } from './revertedFiles.js';
import type { RestoredFiles } from './revival.js';
import type { SaveKind } from './saveRecord.js';
import type { FieldOfNode } from './strongDraft.js';
import type { HeldPath } from '../paths/holds.js';

/** How a commit records a file that the usual way would change. */
export type Fallback = 'whole text' | 'bytes';

export interface CommitOptions extends ChangeSelection, Supervision {
  readonly message: string | null;
  /** Set if the user hasn't chosen an ordinary commit, so a strong one may still take the changes. */
  readonly save?: SaveKind;
  /** For each save that the user was asked about: whether to put back the changes that it lacks. */
  readonly staleSaveAnswers?: ReadonlyMap<string, boolean>;
  /** Set for wn's own records, such as a job's state, which the user's check must not hold up. */
  readonly skipsCheck?: boolean;
  /** Marks the commit in a way that no message can, as a job's outputs need. */
  readonly saltPrefix?: Uint8Array;
  readonly restored?: RestoredFiles;
  /** For a strong commit: saves that have lost a race win at the disputed places. */
  readonly keepsLostSaves?: boolean;
  /** Missing files whose deletion stays uncommitted, unless others have changed one since. */
  readonly undeleted?: ReadonlySet<string>;
  /** Takes the changes of these paths alone, and none of what is below them. */
  readonly only?: ReadonlySet<string>;
  /** Takes the moves alone. All edits, new files and deletes stay uncommitted. */
  readonly movesOnly?: boolean;
  /** Fields whose edits stay uncommitted, while the rest of their file is committed. */
  readonly fieldsLeftOut?: readonly FieldOfNode[];
  /** If this device may change nothing, leaves out all changes instead of throwing `denied`. */
  readonly leavesAll?: boolean;
  /** Set for a commit that is pending itself: its id, and those of the pending commits that it may take. */
  readonly repeats?: ReadonlySet<string>;
  /** By path. Only `withFallbacks` sets it. */
  readonly fallbacks?: ReadonlyMap<string, Fallback>;
  /** What an earlier attempt could only find while it read the files. Only `withFallbacks` sets it. */
  readonly heldBefore?: readonly HeldPath[];
  /** Called for each refused path. If it throws, nothing is committed. */
  readonly onRefused?: (refused: HeldPath) => void;
  /** Called with the changed files that stay out because `.wnignore` names them. */
  readonly onUnsynced?: (paths: readonly string[]) => void;
}

/** Moves the changes that the user didn't mean from a scan's findings to its `refused`. */
export type ScanGuard = (state: TreeState, found: ScanResult, moves: DetectedMoves) => ScanResult;

/** The changes on disk that a draft has taken. `state` doesn't have them yet. */
export interface RecordedScan {
  readonly state: TreeState;
  readonly taken: Findings;
  readonly refused: readonly HeldPath[];
  /** The files that a bug would have changed. The commit takes them as they are. */
  readonly mismatched: readonly string[];
  /** The files that Git encrypts, and that the user has let in. */
  readonly shared: readonly string[];
}

/** The part of a commit that the consensus group decided. */
export interface StrongCommitInfo {
  /** The index of the entry in the strong log. */
  readonly index: number;
  readonly term: number;
  /** The request's id, and its time. */
  readonly request: string;
  readonly hlc: Hlc;
  /** The proof, as `wn verify` takes it. Null if it would be too long. */
  readonly receipt: string | null;
  /** The new values of the fields that the change counted or added to. */
  readonly values?: ReadonlyMap<string, Value>;
  /** The written files that other devices have claimed. */
  readonly claimed: readonly ClaimedFile[];
  readonly bound: readonly BoundFile[];
  /** Files whose autosaves weren't taken, because no path named them. */
  readonly undecided?: readonly string[];
}

export interface CommitOutcome {
  /** Null if there was nothing to do, or if the group decided everything. */
  readonly commit: Commit | null;
  readonly strong?: StrongCommitInfo;
  readonly ops: number;
  readonly refused: readonly HeldPath[];
  readonly heldBack?: HeldChange | undefined;
  /**
   * Files saved by an editor that hadn't loaded incoming changes. They have those changes again.
   */
  readonly late?: readonly string[];
  readonly reverted?: readonly RevertedFile[];
  /** Committed files whose fields can't be read or aren't allowed. */
  readonly invalid?: readonly FileWithInvalidFields[];
  /** The committed files that other devices have claimed. */
  readonly claimed?: readonly ClaimedFile[];
  readonly fromPending?: readonly PendingPart[];
  /** The number of earlier commits that were made again because the clock had been ahead. */
  readonly remade?: number;
  readonly materialised: MaterialiseResult | null;
}
