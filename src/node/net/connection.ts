/** A connection to a remote, as a transport gives it. */
import type { WnError } from '../../core/errors.js';
import type { SecureChannel } from '../../core/ports.js';

export interface Connection {
  readonly channel: SecureChannel;
  /**
   * Call this once the channel is closed. If the other side was never reached, resolves to the
   * transport's reason, which explains more than the session's error; else to null.
   */
  fault(): Promise<WnError | null>;
  /** Call this once the channel is closed. Resolves when the other side has finished its work. */
  gone(): Promise<void>;
}
