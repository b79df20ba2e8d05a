/** Renews a claim while its holder's request waits for large files, which may outlast the lease. */
import { RENEWALS_PER_LEASE } from '../../core/limits.js';
import type { Action } from '../../consensus/strong/types.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { showWallTime } from '../../core/model/hlc.js';
import { sleep } from '../../core/retry.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import type { ConsensusClient } from '../group/client.js';
import { claimMatchesToken, claimOn } from '../group/requests/claimsHere.js';
import { sendStrongRequest } from '../group/send.js';

export class UploadRenewals {
  /** The wall time at which the last accepted renewal left. */
  sinceMs: number | null = null;

  constructor(
    private readonly group: ConsensusClient,
    private readonly action: Extract<Action, { readonly action: 'renew' }>,
    private readonly timeoutMs: number,
  ) {}

  /** Sends no commits, and so doesn't wait for the upload. Throws as `sendStrongRequest` does. */
  async renew(): Promise<void> {
    const { group, action, timeoutMs } = this;
    const { view, ports } = group.repository.replica;
    const [sinceMs, about] = [ports.clock.wallMs(), lastKnownPath(view, action.node)];
    await sendStrongRequest(group, { actions: [action], about }, timeoutMs);
    this.sinceMs = sinceMs;
  }

  /** Ignores a failed renewal, because the request itself reports a lost claim. */
  async during(request: () => Promise<unknown>): Promise<void> {
    // A renewal must not ask for the passphrase a second time.
    await this.group.repository.signer();
    const ended = new AbortController();
    const tasks = [request().finally(() => ended.abort()), this.renewUntil(ended.signal)];
    for (const result of await Promise.allSettled(tasks))
      if (result.status === 'rejected') throw this.withLeaseEnd(rethrowIfBug(result.reason));
  }

  /** Adds `until` to the details, because the caller knows only the end of the earlier lease. */
  private withLeaseEnd(error: WnError): WnError {
    const { code, wording } = error;
    if (this.sinceMs === null || code === 'fenced') return error;
    const details = { ...error.details, until: showWallTime(this.sinceMs + this.action.leaseMs) };
    return new WnError(code, wording.message, { hint: wording.hint, details, cause: error });
  }

  private async renewUntil(signal: AbortSignal): Promise<void> {
    const { replica } = this.group.repository;
    const { node, token, leaseMs } = this.action;
    for (;;) {
      // Before the first renewal, little of the lease may be left.
      const soonMs = this.sinceMs === null ? this.timeoutMs / 2 : Infinity;
      await sleep(replica.ports.clock, Math.min(soonMs, leaseMs / RENEWALS_PER_LEASE), signal);
      if (signal.aborted || !claimMatchesToken(claimOn(replica, node), token)) return;
      await this.renew().catch(rethrowIfBug);
    }
  }
}
