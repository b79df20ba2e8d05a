/** What the driver tells a session when it makes it. */
import type { ChunkShare } from './chunkReservations.js';
import type { FileTrouble } from './fileNotices.js';
import type { AboutMessage } from './frames.js';
import type { HandshakeConfig } from './handshake.js';
import type { RoutingConfig } from './routing.js';

export interface SessionConfig extends HandshakeConfig, RoutingConfig {
  /** If false, chunks are fetched only when needed. */
  readonly wantsBlobs: boolean;
  /** True if the session may continue after the exchange, as with `follow`. */
  readonly mayFollow: boolean;
  readonly withoutStrongLog?: boolean;
  readonly isInProcess?: boolean | undefined;
  readonly downloads?: ChunkShare | undefined;
  readonly uploads?: ChunkShare | undefined;
  /** Describes this side to an admitted peer. */
  readonly about?: (() => AboutMessage) | undefined;
  readonly ownFiles?: (() => FileTrouble | null) | undefined;
}
