/** What the driver tells a session when it makes it. */
import type { ChunkShare } from './chunkReservations.js';
import type { AboutMessage } from './frames.js';
import type { HandshakeConfig } from './handshake.js';
import type { RoutingConfig } from './routing.js';

/** The part that the driver passes on from its caller. */
export interface SessionOptions extends Omit<RoutingConfig, 'fetching'> {
  /** If true, only commits and chunks are exchanged. */
  readonly withoutStrongLog?: boolean;
  /** Ends a pull with ERROR in place of DONE, so that the peer saves no checkpoint. */
  readonly isDryRun?: boolean;
  /** Set on both sides if frames never leave this process. Digests then leave out the content. */
  readonly isInProcess?: boolean;
  /** Describes this side to an admitted peer. Left out if this process runs both sides. */
  readonly about?: () => AboutMessage;
}

export interface SessionConfig extends SessionOptions, HandshakeConfig, RoutingConfig {
  /** If false, chunks are fetched only when needed. */
  readonly wantsBlobs: boolean;
  /** True if the session may continue after the exchange, as with `follow`. */
  readonly mayFollow: boolean;
  /** True if it then reports the chunks that the peer has asked for and not confirmed. */
  readonly followsUpload?: boolean;
  /** More frames for the dialler's first flight. */
  readonly questions?: readonly Uint8Array[];
  readonly downloads?: ChunkShare | undefined;
  readonly uploads?: ChunkShare | undefined;
}
