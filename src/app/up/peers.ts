/** What the process knows about each other device of a workspace, also from its earlier runs. */
import type { WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { FollowSession } from '../live/followSessions.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import type { PeerState } from '../live/upState.js';

type PeerMemory = Pick<PeerState, 'way' | 'lastSeenMs' | 'have' | 'error'>;

const NEVER_SEEN: PeerMemory = { way: null, lastSeenMs: null, have: null, error: null };

export class PeerTable {
  private readonly known = new Map<DeviceId, PeerMemory>();

  constructor(
    private readonly live: LiveWorkspace,
    earlier: readonly PeerState[],
    private readonly changed: () => void,
  ) {
    for (const { device, way, lastSeenMs, have } of earlier)
      this.known.set(device, { way, lastSeenMs, have, error: null });
    live.sessions.listen((session) => this.noteSession(session));
  }

  lastSeenMs(device: DeviceId): number | null {
    return this.known.get(device)?.lastSeenMs ?? null;
  }

  /** Lists a device from the first attempt on, which can take most of a minute to fail. */
  noteDialled(device: DeviceId): void {
    if (this.known.has(device)) return;
    this.known.set(device, NEVER_SEEN);
    this.changed();
  }

  /** A null error means that the device has closed the connection. */
  noteFailure(device: DeviceId, error: WnError | null): void {
    if (this.live.sessions.of(device).length > 0) return;
    const before = this.known.get(device) ?? NEVER_SEEN;
    this.known.set(device, { ...before, error: error?.message ?? 'it has closed the connection' });
    this.changed();
  }

  /** Forgets devices that have lost their rights. */
  keepOnly(members: ReadonlySet<DeviceId>): void {
    for (const device of this.known.keys()) {
      if (members.has(device) || this.live.sessions.of(device).length > 0) continue;
      this.known.delete(device);
      this.changed();
    }
  }

  states(rttMsOf: (device: DeviceId) => number | null): readonly PeerState[] {
    return [...this.known].map(([device, memory]) => {
      const sessions = this.live.sessions.of(device);
      const best = sessions.findLast(({ way }) => way !== 'relay') ?? sessions.at(-1);
      if (best === undefined) return { device, connected: false, rttMs: null, ...memory };
      const { lastSeenMs } = memory;
      const now = { way: best.way, have: best.holds(), error: null };
      return { device, connected: true, rttMs: rttMsOf(device), lastSeenMs, ...now };
    });
  }

  private noteSession({ device, way, holds }: FollowSession): void {
    const lastSeenMs = this.live.context.clock.wallMs();
    this.known.set(device, { way, lastSeenMs, have: holds(), error: null });
    this.changed();
  }
}
