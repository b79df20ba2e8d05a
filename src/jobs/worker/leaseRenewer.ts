/** Renews all claims of a worker with one request, since each request stays in the strong log. */
import type { Action } from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { effectsOrThrow } from '../../app/group/requests/refusals.js';
import type { BatchingConsensusClient } from '../../app/group/workerClient.js';
import { toWnError } from '../../app/workspace/failure.js';

interface Lease {
  readonly action: Action;
  readonly path: string;
  /** The monotonic time at which the last renewal was sent. */
  sentMs: number;
  /** The result of the last renewal, until the lease's keeper has asked for it. */
  renewal: Promise<number | WnError> | null;
}

export class LeaseRenewer {
  /** By token. */
  private readonly leases = new Map<number, Lease>();

  constructor(
    private readonly group: BatchingConsensusClient,
    private readonly leaseMs: number,
  ) {}

  add(token: number, node: NodeId, path: string): void {
    const action = { action: 'renew', node, token, leaseMs: this.leaseMs } as const;
    this.leases.set(token, { action, path, sentMs: -Infinity, renewal: null });
  }

  remove(token: number): void {
    this.leases.delete(token);
  }

  /**
   * Returns the monotonic time from which the lease counts now. Sends no request if the claim was
   * renewed with another one since the last call. Throws `fenced` if the claim has ended.
   */
  async renew(token: number, timeoutMs: number): Promise<number> {
    const own = this.leases.get(token)!;
    let result = await own.renewal;
    if (typeof result !== 'number') {
      const renewal = this.send(own, timeoutMs);
      for (const [other, lease] of this.leases) {
        if (other !== token) lease.renewal = this.send(lease, timeoutMs);
      }
      result = await renewal;
    }
    own.renewal = null;
    if (result instanceof WnError) throw result;
    return result;
  }

  /** Renews a claim within another request, which `submit` sends. That saves the next renewal. */
  async renewWith(token: number, submit: (renewal: Action) => Promise<unknown>): Promise<void> {
    const lease = this.leases.get(token)!;
    const sinceMs = this.group.repository.replica.ports.clock.monotonicMs();
    await submit(lease.action);
    // A later renewal may have overtaken the request. The keeper must not shorten the lease again.
    if (sinceMs >= lease.sentMs) lease.renewal = Promise.resolve(sinceMs);
  }

  private async send(lease: Lease, timeoutMs: number): Promise<number | WnError> {
    const { replica } = this.group.repository;
    const sinceMs = (lease.sentMs = replica.ports.clock.monotonicMs());
    try {
      const settled = await this.group.renew({ actions: [lease.action], expects: [] }, timeoutMs);
      effectsOrThrow(replica, settled, lease.path);
      return sinceMs;
    } catch (error) {
      return toWnError(error);
    }
  }
}
