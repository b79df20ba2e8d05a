/** What a sync is asked to do, and what it reports. */
import type { Notices } from '../results/notices.js';
import type { FileTrouble } from '../../sync/reports/exchange.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { type AdoptedFilesResult } from '../results/adoptedFiles.js';
import type { ExchangeSettings, ExchangeFacts } from '../remotes/exchangeContext.js';
import type { WithGaps } from '../remotes/gaps.js';
import type { FileUpdateTotals } from '../workspace/fileUpdater.js';
import { type WithRefusedCommits } from '../results/refusedCommits.js';
import type { ReceivedFiles } from './changedFiles.js';
import type { BlockedPath } from '../trouble/blockedPaths.js';
import type { UserText } from '../../core/phrase.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import type { HeldPath } from '../../tree/paths/holds.js';

/** What each step of a sync works with. */
export interface SyncRun {
  readonly context: Context;
  readonly repository: Repository;
  readonly options: SynchroniseOptions;
}

export interface SynchroniseOptions extends Pick<ExchangeSettings, 'retryMs'> {
  readonly mode: SyncMode;
  /** Null for all remotes. */
  readonly remotes: readonly string[] | null;
  /** Also exchange with members in the local network. */
  readonly lan: boolean;
  /** Commit local changes first, under a claim if `token` is given. Null for no commit. */
  readonly commit: {
    readonly message: string | null;
    readonly token?: number | undefined;
    readonly allowsMassChange?: boolean;
  } | null;
  /**
   * Nobody typed this sync or waits for it. Its commit is like an autosave, it may do more upkeep, and
   * it pauses after a refused login. Its caller updates the file of conflicts, to announce the new ones.
   */
  readonly isScheduled?: boolean;
  readonly failOnConflict: boolean;
  /** Fail if a remote reports a refused state, a failed hook or an unwritten file. */
  readonly failOnUndelivered?: boolean;
  /** Adds `conflicted` to the result. Only a caller that shows it to the user may set this. */
  readonly reportsConflicts?: boolean;
  /** Adds `changed` and `commit` to the result. */
  readonly namesFiles?: boolean;
  /**
   * Tolerate an unreachable remote if the last successful exchange was within this time, in
   * milliseconds, and for as long a gap that may close by itself. By default, tolerate none.
   */
  readonly tolerateMs?: number;
}

export interface RemoteResult extends Pick<
  ExchangeFacts,
  'name' | 'sent' | 'received' | 'bytes' | 'ms' | 'through'
> {
  readonly ok: boolean;
  /** The remote that has answered instead, so that `error` is no failure of the command. */
  readonly coveredBy?: string;
  /**
   * Present if the device was absent and its mailbox has everything that it lacks, as far as is
   * known.
   */
  readonly mailbox?: true;
  /** Present if the remote has the commits, but couldn't write files or run its hook. */
  readonly files?: FileTrouble;
  readonly error?: { readonly code: string; readonly message: string; readonly hint?: UserText };
  /**
   * Present if the failure is tolerated because the last successful exchange was recent.
   * Milliseconds since then.
   */
  readonly toleratedMs?: number;
}

/** What only a terminal shows of a sync. */
export interface SyncSummary {
  readonly mode: SyncMode;
  readonly received: ReceivedFiles;
  readonly strongCommits: number;
  /** Received entries of the strong log that change no file. */
  readonly otherDecisions: number;
  /** The paths of this copy's commits that a remote has got for the first time. */
  readonly sent: readonly string[];
  /** The names of the remotes that wn keeps for anchors. */
  readonly anchors: readonly string[];
  /** The remotes that haven't taken everything, even if others make up for them. */
  readonly incomplete: readonly string[];
}

export interface SyncResult
  extends FileUpdateTotals, WithRefusedCommits, WithGaps, Omit<Notices, 'unwritten'> {
  readonly remotes: readonly RemoteResult[];
  readonly conflicts: number;
  /** Files in which this sync has brought together changes that didn't know of each other. */
  readonly combined?: readonly string[];
  readonly refused: readonly HeldPath[];
  /** Paths of `waiting` that are blocked by a local change which this device may not commit. */
  readonly blocked?: readonly BlockedPath[];
  /** Present if this sync completes an interrupted join of a folder with files. */
  readonly folder?: AdoptedFilesResult;
  readonly changed?: SyncSummary;
  /** Only for a terminal: the commit before the exchange, or null. */
  readonly commit?: string | null;
  readonly note?: UserText;
}
