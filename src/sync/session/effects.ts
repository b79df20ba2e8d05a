/**
 * Events and effects of a session. Carry out effects in the given order. The session acknowledges
 * data only after an event reports it as stored, so the order of storing and sending is always
 * safe.
 */
import type { WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { WantedOldChunk } from '../../repo/blobs/api.js';
import type { StrongBranch } from '../../repo/strong/api.js';
import { encodeMessage, type SyncMessage } from './frames.js';
import type { ForkEvidence } from './have.js';
import type { SentCommits } from './sentCommits.js';
import type {
  Checkpoint,
  Chunk,
  AdvertisedLogHead,
  IngestResult,
  RejectedRun,
  CommitRun,
} from './store.js';
import type { ErasureState } from '../../repo/purge/api.js';
import type { PeerDamage } from './damageNotices.js';
import type { Confirmation, Vouch } from './vouching.js';
import type { UploadProgress } from './openUpload.js';
import type { PeerRoom } from './roomNotices.js';

/** Events of the strong log's part of a session (`strong.ts`). */
export type StrongEvent =
  /** Result of `readStrong`. */
  | { readonly on: 'strongRead'; readonly after: number; readonly records: readonly Uint8Array[] }
  /** Result of `takeStrong`, once durable: the number of new entries, and the index of the last one. */
  | { readonly on: 'tookStrong'; readonly count: number; readonly upTo: number }
  | { readonly on: 'strongFailed'; readonly error: WnError }
  | { readonly on: 'branchesRead'; readonly branches: readonly StrongBranch[] }
  | { readonly on: 'tookBranches' };

export type SyncEvent =
  | StrongEvent
  /** The channel is open. Always the first event, and sent only once. */
  | { readonly on: 'open' }
  | { readonly on: 'frame'; readonly frame: Uint8Array }
  /** Result of `ingest`, once durable. */
  | { readonly on: 'ingested'; readonly result: IngestResult }
  /** Result of `keep`, once durable. `refused` counts chunks that don't match their hash. */
  | { readonly on: 'kept'; readonly refused: number }
  /** Result of `skip`, also after a failure, since the chunks then only stay wanted. */
  | { readonly on: 'skipped' }
  /** The store failed, which is this side's fault. */
  | { readonly on: 'storeFailed'; readonly error: WnError }
  | { readonly on: 'closed'; readonly why: string | null }
  | { readonly on: 'timeout' }
  /** The store may have something that the peer lacks. */
  | { readonly on: 'news' }
  /** Result of `spread`: the anchors that have confirmed. */
  | { readonly on: 'spread'; readonly anchors: readonly DeviceId[] }
  /** The peer should say when it has stored all that is here now. */
  | { readonly on: 'confirm'; readonly id: number; readonly withChunks: boolean }
  /** Nothing has been sent for a while. */
  | { readonly on: 'quiet' }
  /** Comes every second while chunks are on their way here, or offers wait on either side. */
  | { readonly on: 'tick' }
  /** The driver has found a violation of the protocol, or couldn't read a chunk. */
  | { readonly on: 'fault'; readonly error: WnError }
  | { readonly on: 'abort' };

export type SyncEffect =
  | { readonly do: 'send'; readonly frame: Uint8Array }
  /** Stores these runs. The next `ingest` comes only after the answer. */
  | { readonly do: 'ingest'; readonly runs: readonly CommitRun[] }
  | { readonly do: 'keep'; readonly chunks: readonly Chunk[] }
  /** Stops wanting chunks of old versions, because the peer keeps them. */
  | { readonly do: 'skip'; readonly chunks: readonly WantedOldChunk[] }
  /** Reads records of the strong log to send, or stores received ones. */
  | { readonly do: 'readStrong'; readonly after: number; readonly upTo: number }
  | {
      readonly do: 'takeStrong';
      readonly after: number;
      readonly records: readonly Uint8Array[];
      readonly isWithoutCommits: boolean;
    }
  /** The same for the branches of a strong log that has forked. */
  | { readonly do: 'readBranches'; readonly shared: number | null }
  | {
      readonly do: 'takeBranches';
      readonly branches: readonly StrongBranch[];
      readonly isWithoutCommits: boolean;
    }
  /** Passes what the caller has brought on to the other anchors. */
  | { readonly do: 'spread'; readonly caller: DeviceId; readonly chunks: number }
  | { readonly do: 'noteVouch'; readonly vouch: Vouch }
  | { readonly do: 'noteConfirmation'; readonly confirmation: Confirmation }
  | { readonly do: 'noteFork'; readonly log: Pick<ForkEvidence, 'dev' | 'epoch'> }
  | { readonly do: 'reportFork'; readonly evidence: ForkEvidence }
  | { readonly do: 'remember'; readonly peer: DeviceId; readonly checkpoint: Checkpoint }
  /**
   * The exchange is complete and the session continues. `peerHolds` returns what the peer holds at
   * the time of the call.
   */
  | {
      readonly do: 'settled';
      readonly outcome: SyncOutcome;
      readonly peerHolds: () => readonly AdvertisedLogHead[];
    }
  /**
   * Progress since the last such effect: commits stored here, and own commits stored by the peer.
   * `chunks` counts chunks stored here, and entries of the strong log. Zeros mean that the peer is
   * connected and has stored everything.
   */
  | {
      readonly do: 'moved';
      readonly received: number;
      readonly chunks: number;
      readonly acknowledged: number;
    }
  /** The files that the peer has no room for have changed since `settled`. */
  | { readonly do: 'peerRoom'; readonly room: PeerRoom | null }
  /** While following, the number of commits from here that wait at the peer has changed. */
  | { readonly do: 'heldBack'; readonly commits: number }
  /** The peer has asked for more chunks. With null, it has confirmed all. The object keeps changing. */
  | { readonly do: 'upload'; readonly upload: UploadProgress | null }
  /** Always the last effect: send the remaining frames, then close. */
  | { readonly do: 'end'; readonly outcome: SyncOutcome };

/** Result of a session. Received commits and chunks are stored even if there is an error. */
export interface SyncOutcome extends SentCommits {
  /**
   * The peer as it identified itself; equal to the transport's proof, if there is one. Null before
   * that.
   */
  readonly peer: DeviceId | null;
  /** Null if both sides confirmed that they received everything. */
  readonly error: WnError | null;
  /**
   * Number of sent commits that the peer refused, or keeps pending because their past is missing or
   * their time is in the future.
   */
  readonly heldBack: number;
  /** True if commits from here wait at the peer. Unlike `heldBack`, a pull sets it too. */
  readonly peerHoldsBack?: boolean;
  readonly received: number;
  readonly pending: number;
  /** At most `SYNC_REJECTED_MAX`, plus those of one more batch. */
  readonly rejected: readonly RejectedRun[];
  /** Sent commits that the peer refused, as far as it named them. */
  readonly rejectedByPeer: readonly RejectedRun[];
  /** Set if the peer is a storage or an anchor. */
  readonly keepsAllVersions?: true;
  /** Set if the peer may have taken commits without their contents. */
  readonly peerOmitsFolders?: true;
  /** Chunks that the peer wants, and that this side doesn't hold either. At most some thousand. */
  readonly peerLacksChunks?: readonly string[];
  /** Set if the peer still waits for chunks from another session, and this side holds some of them. */
  readonly peerAwaitsChunks?: true;
  /** The version of the peer's program, if the peer has named it. */
  readonly peerProgram?: string;
  readonly blobsSent: number;
  readonly blobsReceived: number;
  /** Chunks that the peer doesn't hold either. */
  readonly blobsAbsent: number;
  /** Forks proven by received commits. */
  readonly forksProven: number;
  /** The peer holds less than after the last sync. It was restored from a backup, or is lying. */
  readonly wentBack: boolean;
  /** What the peer has last said about damage in its copy. */
  readonly peerDamage?: PeerDamage;
  /** Absent unless the peer has said that it hasn't erased all that was purged. */
  readonly peerErasure?: ErasureState;
  /** Set if this side has no room for some files. */
  readonly hasDeclinedChunks?: true;
  /** Set if the peer has no room for some files. */
  readonly peerRoom?: PeerRoom;
  /** Chunks that the peer has no room for, and that this side lacked when it heard of that. */
  readonly peerDeclined?: readonly string[];
  /** The peer's commits as far as known; null if it hasn't sent its vector. */
  readonly peerHave: readonly AdvertisedLogHead[] | null;
  /** The last entry of the peer's strong log, if it has said. */
  readonly peerStrongIndex?: number | null;
  /** The peer has only now heard of a recovery. It commits what it has lost, too late for this session. */
  readonly peerHadVoidEntries?: true;
}

export function sendMessage(message: SyncMessage): SyncEffect {
  return { do: 'send', frame: encodeMessage(message) };
}

export function sends(frames: readonly Uint8Array[]): readonly SyncEffect[] {
  return frames.map((frame) => ({ do: 'send', frame }));
}
