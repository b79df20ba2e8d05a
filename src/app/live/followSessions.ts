/** The sessions in which other devices follow a live workspace now, whichever side has dialled. */
import { Listeners } from '../../core/listeners.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { AdvertisedLogHead } from '../../repo/history/api.js';
import type { PeerRoom } from '../../sync/session/roomNotices.js';
import type { VouchRequest } from '../../sync/session/vouching.js';

/** How a connection reaches a device. */
export type WayName = 'address' | 'lan' | 'dht' | 'relay' | 'ssh';

export interface FollowSession {
  readonly device: DeviceId;
  readonly way: WayName;
  /** True if this side has dialled. */
  readonly isDialled: boolean;
  /** True if it runs over a connection that the `PeerLinks` of `wn up` keep. */
  readonly isLinked: boolean;
  /** The commits that the device has confirmed. */
  readonly holds: () => readonly AdvertisedLogHead[];
  /** What the device has no room for. */
  peerRoom?: PeerRoom | null;
  /** The number of commits from here that wait at the device. */
  heldBack?: number;
}

export class FollowSessions {
  private readonly sessions = new Set<FollowSession>();
  private readonly listeners = new Listeners<[FollowSession]>();
  /** What each session's peer has last said about the other anchors. */
  private readonly vouches = new Set<{ device: DeviceId | null; anchors: readonly DeviceId[] }>();
  private readonly vouchListeners = new Listeners();

  /** For a session that this side has dialled. Call `end` when the session is over. */
  hearVouches(device: DeviceId | null): VouchRequest & { readonly end: () => void } {
    const heard = { device, anchors: [] as readonly DeviceId[] };
    const note = (anchors: readonly DeviceId[]): void => {
      heard.anchors = anchors;
      if (anchors.length > 0) this.vouches.add(heard);
      else if (!this.vouches.delete(heard)) return;
      this.vouchListeners.notify();
    };
    return { hasUnconfirmed: false, onVouch: ({ anchors }) => note(anchors), end: () => note([]) };
  }

  isVouchedBy(voucher: DeviceId, anchor: DeviceId): boolean {
    return [...this.vouches].some(
      ({ device, anchors }) => device === voucher && anchors.includes(anchor),
    );
  }

  /** Returns a function to stop. */
  readonly listenForVouches = this.vouchListeners.add;

  of(device: DeviceId): readonly FollowSession[] {
    return [...this.sessions].filter((session) => session.device === device);
  }

  /** Calls `listener` when a session begins, moves commits or ends. Returns a function to stop. */
  readonly listen = this.listeners.add;

  /** Call this once both sides are up to date, and after each later progress. */
  update(session: FollowSession | null, news?: Pick<FollowSession, 'peerRoom' | 'heldBack'>): void {
    if (session === null) return;
    this.sessions.add(Object.assign(session, news));
    this.listeners.notify(session);
  }

  remove(session: FollowSession | null): void {
    if (session === null || !this.sessions.delete(session)) return;
    this.listeners.notify(session);
  }
}
