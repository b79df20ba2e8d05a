/** The ports by which devices find each other in a local network. */

/**
 * An announcement in the local network: a random one-time name, and a tag that only members can
 * check.
 */
export interface Announcement {
  readonly instance: string;
  readonly tag: string;
  readonly port: number;
}

/** An announcement that was received. Only its form has been checked. */
export interface ReceivedAnnouncement extends Announcement {
  /** The sender's IP address, in a network that this machine is in. */
  readonly host: string;
  /** Tells that network from this machine's other ones. */
  readonly network?: string;
}

/** The local networks of this machine, searched by multicast DNS (RFC 6762, RFC 6763). */
export interface LocalNetwork {
  /**
   * Announces this device until the returned function is called. Calls `next` for the announcement
   * at once, and again whenever the machine's networks change. Throws `unreachable` without a
   * usable network.
   */
  announce(next: () => Announcement): Promise<() => Promise<void>>;
  /**
   * Searches for peers until the returned function is called. Throws `unreachable` without a usable
   * network.
   */
  browse(seen: (sighting: ReceivedAnnouncement) => void): Promise<() => void>;
}
