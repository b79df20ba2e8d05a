/**
 * Tracks the callers that are connected to an anchor, and limits their rates. All connections of a
 * device share one limit, so that opening more connections doesn't raise it.
 */
import type { DeviceId } from '../../core/model/ids.js';
import type { Clock } from '../../core/ports.js';
import { TokenBucket } from '../../sync/tokenBucket.js';
import type { AnchorConfig } from './anchorConfig.js';
import type { Caller } from './sessionServer.js';

interface DeviceLimits {
  readonly bytes: TokenBucket;
  readonly signatures: TokenBucket;
  connections: number;
}

interface CallerState {
  readonly device: DeviceId;
  readonly limits: DeviceLimits;
  readonly controller: AbortController;
}

export class CallerRateLimiter {
  linkedSessions = 0;
  private removalsSinceSweep = 0;
  private readonly connected = new Map<Caller, CallerState>();
  private readonly limits = new Map<DeviceId, DeviceLimits>();

  constructor(
    private readonly clock: Clock,
    private config: AnchorConfig,
  ) {}

  /** The number of connections. */
  get size(): number {
    return this.connected.size - this.linkedSessions;
  }

  /** The device's connections, and the sessions in its links. */
  sessionsOf(device: DeviceId): number {
    return this.limits.get(device)?.connections ?? 0;
  }

  get followers(): number {
    return [...this.connected.keys()].filter((caller) => caller.isFollowing).length;
  }

  /** `onBytes` receives the size of each frame that arrives in an exchange. */
  add(
    device: DeviceId,
    origin: Pick<Caller, 'from' | 'isLinked'>,
    onBytes: (count: number) => void,
  ): Caller {
    const limits = this.limits.getOrInsertComputed(device, () => ({
      bytes: new TokenBucket(this.clock, this.config.bytes),
      signatures: new TokenBucket(this.clock, this.config.signatures),
      connections: 0,
    }));
    limits.connections += 1;
    if (origin.isLinked === true) this.linkedSessions += 1;
    const controller = new AbortController();
    const caller: Caller = {
      ...origin,
      signal: controller.signal,
      isFollowing: false,
      rateLimiter: {
        bytes: (count) => {
          onBytes(count);
          return limits.bytes.take(count);
        },
        signatures: (count) => limits.signatures.take(count),
      },
    };
    this.connected.set(caller, { device, limits, controller });
    return caller;
  }

  remove(caller: Caller): void {
    const state = this.connected.get(caller);
    if (state === undefined) return;
    this.connected.delete(caller);
    state.limits.connections -= 1;
    if (caller.isLinked === true) this.linkedSessions -= 1;
    // Sweeps seldom enough that a caller costs the same however many there are.
    if (++this.removalsSinceSweep < this.limits.size / 2) return;
    this.removalsSinceSweep = 0;
    // A bucket stays until it is full again. Otherwise reconnecting would refill it.
    for (const [device, { bytes, signatures, connections }] of this.limits) {
      if (connections === 0 && bytes.isFull && signatures.isFull) this.limits.delete(device);
    }
  }

  /** Ends the sessions of the selected callers. The anchor keeps what they have sent. */
  disconnect(isSelected: (caller: Caller, device: DeviceId) => boolean): void {
    for (const [caller, { device, controller }] of this.connected) {
      if (isSelected(caller, device)) controller.abort();
    }
  }

  reconfigure(config: AnchorConfig): void {
    this.config = config;
    for (const { bytes, signatures } of this.limits.values()) {
      bytes.change(config.bytes);
      signatures.change(config.signatures);
    }
    this.disconnect((_caller, device) => config.refuse.has(device));
  }
}
