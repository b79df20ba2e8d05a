/** A connection to a remote, as a transport gives it. */
import type { WnError } from '../../core/errors.js';
import type { SecureChannel } from '../../core/ports.js';

export interface Connection {
  readonly channel: SecureChannel;
  /**
   * Call this after closing the channel. If the other side was never reached, resolves to the
   * transport's error, which explains more than the session's. Otherwise resolves to null.
   */
  fault(): Promise<WnError | null>;
  /** Call this once the channel is closed. Resolves when the other side has finished its work. */
  gone(): Promise<void>;
  /** Call this instead of `gone`, so that the process needn't wait for the other side to close. */
  leave?(): void;
}
