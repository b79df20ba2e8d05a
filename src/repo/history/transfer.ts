/** Data exchanged between two replicas, and the results. `sync` does the exchange. */
import type { CapId, CommitId } from '../../core/model/ids.js';
import type { LogKey } from '../log/segment.js';

/**
 * Commits of one log with consecutive seqs. The last one has a signature. Payloads are frames
 * (`core/model/frame.ts`), unchanged from disk. Those of a received run are views of a larger array, so
 * copy a payload before keeping it for long.
 */
export interface CommitRun extends LogKey {
  readonly firstSeq: number;
  /** The commit before the first, and its capability. Null if the log begins here. */
  readonly prev: CommitId | null;
  readonly cap: CapId | null;
  readonly payloads: readonly Uint8Array[];
}

/** `until` is the time of the last commit. Sorting runs by it puts them in causal order. */
export interface RunWithEndTime extends CommitRun {
  readonly until: bigint;
}

/**
 * The newest commit that a replica has of one log, as reported to a peer. A forked log has one
 * entry for each branch.
 */
export interface AdvertisedLogHead extends LogKey {
  readonly seq: number;
  /** The commit's id in hex. Peers only send its first 8 bytes. */
  readonly head: string;
}

/** A content-defined piece of a file, stored under its hash. */
export interface Chunk {
  readonly hash: string;
  readonly bytes: Uint8Array;
  /** True if `bytes` is a form of the chunk (`blobs/forms.ts`). */
  readonly isForm?: boolean | undefined;
}

/** The commits `from` to `to` of one log, refused because of commit `seq`. */
export interface RejectedRange extends LogKey {
  readonly from: number;
  readonly to: number;
  readonly seq: number;
  /** The id of commit `seq`. Null if its bytes may have been altered. */
  readonly id: CommitId | null;
}

/** Received data that wasn't stored. It stays out of the logs, so a sound version can still arrive. */
export interface RejectedRun {
  readonly why: string;
  /** Absent if the data couldn't be read as commits. */
  readonly commits?: RejectedRange;
  /** Set if the only fault is that earlier commits of the log are missing. */
  readonly followsGap?: true;
}

/** The reason for refusing the other branch of a forked log. Peers recognise it by this text. */
export const FORK_REFUSAL = 'it continues another history of its log than the one stored';

/** The reason for refusing commits that no valid signature covers. Peers recognise it by this text. */
export const BAD_SIGNATURE = 'its signature doesn’t match its content';

/** The commits that were refused because their log is forked. */
export function forkedRanges(rejected: readonly RejectedRun[]): readonly RejectedRange[] {
  return rejected.flatMap(({ why, commits }) => (why === FORK_REFUSAL ? (commits ?? []) : []));
}

export interface IngestResult {
  /** New commits that were stored, and incomplete ones that got their content. */
  readonly added: number;
  /** Commits that are pending for their time or past. Those that wait for an entry count as added. */
  readonly pending: number;
  readonly rejected: readonly RejectedRun[];
  /** True if the pending commits may only wait for entries of the strong log, which come after them. */
  readonly awaitsEntry?: boolean;
  /** Newly detected forks. */
  readonly forks: number;
}
