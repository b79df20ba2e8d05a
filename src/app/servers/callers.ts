/**
 * Tracks the callers connected to an anchor. Rate limits apply per device, so its connections share
 * them.
 */
import type { DeviceId } from '../../core/model/ids.js';
import type { Clock } from '../../core/ports.js';
import { TokenBucket } from '../../sync/tokenBucket.js';
import type { RateLimiter } from '../../sync/shared.js';
import type { AnchorConfig } from './anchorConfig.js';

export interface Caller {
  readonly device: DeviceId;
  readonly toll: RateLimiter;
  readonly signal: AbortSignal;
  /** True while it only waits for new commits, so that it can be disconnected at any time. */
  following: boolean;
  readonly leave: () => void;
}

interface Allowance {
  readonly bytes: TokenBucket;
  readonly signatures: TokenBucket;
  users: number;
}

export class Callers {
  private readonly all = new Map<Caller, AbortController>();
  private readonly allowances = new Map<DeviceId, Allowance>();

  constructor(
    private readonly clock: Clock,
    private config: AnchorConfig,
  ) {}

  get size(): number {
    return this.all.size;
  }

  get following(): number {
    return [...this.all.keys()].filter((caller) => caller.following).length;
  }

  /** `heard` receives the size of all incoming data. */
  enter(device: DeviceId, heard: (bytes: number) => void): Caller {
    const allowance = this.allowanceOf(device);
    allowance.users += 1;
    const controller = new AbortController();
    const caller: Caller = {
      device,
      signal: controller.signal,
      following: false,
      toll: {
        bytes: (count) => {
          heard(count);
          return allowance.bytes.take(count);
        },
        signatures: (count) => allowance.signatures.take(count),
      },
      leave: () => {
        if (!this.all.delete(caller)) return;
        allowance.users -= 1;
        this.forgetFull();
      },
    };
    this.all.set(caller, controller);
    return caller;
  }

  /** Ends the sessions of the selected callers. Keeps what they have sent. */
  sendOff(who: (caller: Caller) => boolean): void {
    for (const [caller, controller] of this.all) if (who(caller)) controller.abort();
  }

  change(config: AnchorConfig): void {
    this.config = config;
    for (const { bytes, signatures } of this.allowances.values()) {
      bytes.change(config.bytes);
      signatures.change(config.signatures);
    }
    this.sendOff(({ device }) => config.refuse.has(device));
  }

  private allowanceOf(device: DeviceId): Allowance {
    const known = this.allowances.get(device);
    if (known !== undefined) return known;
    const { bytes, signatures } = this.config;
    const made = {
      bytes: new TokenBucket(this.clock, bytes),
      signatures: new TokenBucket(this.clock, signatures),
      users: 0,
    };
    this.allowances.set(device, made);
    return made;
  }

  /** Forgets a device's limits once they are fully restored. */
  private forgetFull(): void {
    for (const [device, { bytes, signatures, users }] of this.allowances) {
      if (users === 0 && bytes.isFull && signatures.isFull) this.allowances.delete(device);
    }
  }
}
