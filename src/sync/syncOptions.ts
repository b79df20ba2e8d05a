/** What the caller of `runSync` passes in, and what it gets back. */
import type { DeviceId } from '../core/model/ids.js';
import type { Clock, Rng } from '../core/ports.js';
import type { ChunkShare } from './session/chunkReservations.js';
import type { SyncOutcome } from './session/effects.js';
import type { FileTrouble, ReportExchange } from './reports/exchange.js';
import type { SyncMode } from './session/frames.js';
import type { ForkEvidence } from './session/have.js';
import type { SessionOptions } from './session/sessionConfig.js';
import type { AdvertisedLogHead } from './session/store.js';
import type { Confirmation } from './session/vouching.js';
import type { UploadProgress } from './session/openUpload.js';
import type { PeerRoom } from './session/roomNotices.js';

export interface SyncClockAndRng {
  readonly clock: Clock;
  readonly rng: Rng;
}

export interface SyncOptions extends SessionOptions {
  /** The dialler's mode, or `answer`. */
  readonly mode: SyncMode | 'answer';
  /** The device named in the remote's address, for channels that prove no identity. */
  readonly expected?: DeviceId;
  /** The device that answered at this remote last time. Another device may answer now. */
  readonly likely?: DeviceId | null;
  /** The HELLO message, if the peer has received it already (see `handover.ts`). */
  readonly hello?: Uint8Array;
  /** If false, chunks of large files are fetched only when needed. */
  readonly wantsBlobs?: boolean;
  /** Leaves out chunks that another session sends to another anchor. Always so while following. */
  readonly sharesUploads?: boolean;
  /**
   * Makes a session that has sent something last until the peer has written its files, and has said
   * how that went. Called when that wait begins.
   */
  readonly awaitsFiles?: () => void;
  /** Without it, the session ignores what the peer says about its files and about servers. */
  readonly reports?: ReportExchange | undefined;
  /** Set if the session may continue after the exchange. */
  readonly live?: FollowHooks;
  readonly signal?: AbortSignal;
  readonly admissionMs?: number;
  readonly idleMs?: number;
  /** Once this is aborted, the session is no longer needed, and waits only briefly for a silent peer. */
  readonly spare?: AbortSignal | undefined;
  /** Called if the admitted peer has been silent for two to three seconds of the exchange. It goes on. */
  readonly onStall?: (() => void) | undefined;
  /** Gets the size of each frame that this side has sent. */
  readonly onSent?: ((bytes: number) => void) | undefined;
  /** True while this side's disk doesn't answer. It then gives no sign of life. */
  readonly isStalled?: (() => boolean) | undefined;
  /** Protocol versions to offer; by default all that this program supports. */
  readonly versions?: readonly number[];
}

export interface FollowHooks {
  /** Calls `listener` whenever the store may have something new. Returns a function that stops this. */
  readonly listen: (listener: () => void) => () => void;
  /**
   * Called after the exchange with its outcome. `peerHolds` returns what the peer holds at the time
   * of the call.
   */
  readonly settled?: (outcome: SyncOutcome, peerHolds: () => readonly AdvertisedLogHead[]) => void;
  /**
   * Reports progress: new commits stored here, own commits stored by the peer, and new chunks
   * stored here. Chunks come first. Zeros are sent from time to time and mean that both sides are
   * still up to date.
   */
  readonly moved?: (received: number, acknowledged: number, chunks: number) => void;
  /** Called after `settled`, with a function that sends a CONFIRM. */
  readonly confirming?: (confirm: (id: number, withChunks: boolean) => void) => void;
  readonly confirmed?: (confirmation: Confirmation) => void;
  /** Called when the files that the peer has no room for change. */
  readonly peerRoom?: (room: PeerRoom | null) => void;
  /**
   * Called when the peer asks for chunks, every second while they leave, and with null once it has
   * confirmed them. It can't be used with `confirming`.
   */
  readonly upload?: ((peer: DeviceId, upload: UploadProgress | null) => void) | undefined;
  /** Called when the number of commits from here that wait at the peer changes. It begins at 0. */
  readonly heldBack?: (commits: number) => void;
}

/**
 * Result of a session. Errors are returned and not thrown, so that one remote's failure doesn't
 * hide another's result.
 */
export interface SyncReport extends SyncOutcome {
  readonly ok: boolean;
  /** Size of all frames in both directions. */
  readonly bytes: number;
  readonly frames: number;
  readonly ms: number;
  readonly forks: readonly ForkEvidence[];
  /** What the peer has last said that it couldn't write. */
  readonly peerFiles?: FileTrouble | undefined;
  /** True if an exchange with a storage has left out large files, and so is no whole sync. */
  readonly isPartial?: boolean;
  /** Their `hasLeftAny` says whether other exchanges must succeed for this one to be complete. */
  readonly downloads?: ChunkShare | undefined;
  readonly uploads?: ChunkShare | undefined;
}
