/** Limits on what other devices can make this copy store. */
import { WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import {
  DEVICE_LOGS_MAX,
  PENDING_BYTES_MAX,
  PENDING_COMMITS_MAX,
  SYNC_HEADS_MAX,
} from '../../core/limits.js';
import type { History } from '../history/history.js';

/**
 * Limits the number of logs, because each one adds to the cost of every exchange. Throws `invalid`.
 */
export function checkLogCount(allLogs: number, logsOfDevice: number): void {
  if (allLogs >= SYNC_HEADS_MAX) throw new WnError('invalid', 'too many logs');
  if (logsOfDevice < DEVICE_LOGS_MAX) return;
  throw new WnError('invalid', `more than ${DEVICE_LOGS_MAX} copies of one device`);
}

interface Pending {
  commits: number;
  bytes: number;
}

/** Limits the pending commits of each device while new ones arrive. */
export class PendingCommitQuota {
  private readonly pending = new Map<DeviceId, Pending>();

  /**
   * A sync sends all commits before the entries. So if one commit needs an entry, the whole later
   * history waits with it. While `awaitsEntry`, only the limit on bytes applies.
   */
  constructor(
    private readonly history: History,
    private readonly awaitsEntry: () => boolean,
  ) {}

  /** Adds a commit of this length. Throws `invalid` if the device has too many. */
  add(dev: DeviceId, bytes: number): void {
    const pending = this.pendingOf(dev);
    pending.commits += 1;
    pending.bytes += bytes;
    if (this.hasRoom(dev, [])) return;
    throw new WnError('invalid', 'too many commits of this device wait for their time or past');
  }

  hasRoom(dev: DeviceId, payloads: readonly Uint8Array[]): boolean {
    const { commits, bytes } = this.pendingOf(dev);
    const allBytes = payloads.reduce((sum, { byteLength }) => sum + byteLength, bytes);
    const areFew = commits + payloads.length <= PENDING_COMMITS_MAX;
    return (areFew || this.awaitsEntry()) && allBytes <= PENDING_BYTES_MAX;
  }

  private pendingOf(dev: DeviceId): Pending {
    const known = this.pending.get(dev);
    if (known !== undefined) return known;
    const pending = { commits: 0, bytes: 0 };
    // Commits that become pending after this go through `add`.
    for (const record of this.history.logsOfDevice(dev)) {
      if (record.folded >= record.stored.seq) continue;
      const log = this.history.logIdOf(record);
      const waiting = this.history.records(log, record.folded + 1, record.stored.seq);
      for (const [, { position }] of waiting) {
        pending.commits += 1;
        pending.bytes += position.length;
      }
    }
    this.pending.set(dev, pending);
    return pending;
  }
}
