/**
 * Finds the expired claims if a storage decides. There is no leader whose clock could count, so
 * each device that appends looks for them. A claim has expired if either rule says so:
 *
 * - This copy has seen it unchanged for a whole lease. That holds with any wall clock.
 * - The time of its last entry lies a lease and a margin back. This rule lets a new runner take the
 *   lock of a dead one at once.
 */
import type { Ledger } from '../../../consensus/ledger/ledger.js';
import type { Appender } from '../../../consensus/ledger/appender.js';
import { LeaseDeadlines, type ExpiredClaim } from '../../../consensus/driver/leases.js';
import { effectsOf } from '../../../consensus/strong/outcome.js';
import type { LedgerClaim } from '../../../consensus/strong/state.js';
import { orNull } from '../../../core/errors.js';
import { CLOCK_AHEAD_MAX_MS } from '../../../core/limits.js';
import type { NodeId } from '../../../core/model/ids.js';
import type { Replica } from '../../../repo/replica.js';

/** Storages give their time in whole seconds, and a service's servers differ a little. */
export const STORAGE_TIME_MARGIN_MS = 2_000;
/** If either time is from a device's clock. */
export const WALL_TIME_MARGIN_MS = CLOCK_AHEAD_MAX_MS;

/** When this copy first saw each claim. A cache: without it, claims only end later. */
const DEADLINES_PATH = 'strong/deadlines';

export async function expiredClaims(
  { ports }: Replica,
  ledger: Ledger,
  now: Pick<Appender, 'timeMs' | 'isStorageTime'>,
): Promise<readonly ExpiredClaim[]> {
  const watched = (await watchLeases(ports, ledger)).due(ports.clock.monotonicMs());
  const expired = [...watched];
  for (const [node, claim] of ledger.state.nodes.claims()) {
    if (watched.some((each) => each.node === node)) continue;
    const index = lastEntryOfClaim(ledger, node, claim);
    const overMs = now.timeMs - ledger.settled(index).timeMs - claim.leaseMs;
    if (overMs < STORAGE_TIME_MARGIN_MS) continue;
    const isExact =
      now.isStorageTime && (await ledger.certificateOf(index)).appended?.isStorageTime;
    if (isExact === true || overMs >= WALL_TIME_MARGIN_MS)
      expired.push({ node, token: claim.token, renewal: claim.renewal });
  }
  return expired;
}

/** Starts to count for the claims that are new to this copy. */
export async function watchLeases(
  { storage, clock, bootId: boot }: Replica['ports'],
  { state }: Ledger,
): Promise<LeaseDeadlines> {
  const nowMs = clock.monotonicMs();
  // After a recovery, another claim may have the same index.
  const bootId = `${boot} ${state.configuration.voters[0]?.seat}`;
  const stored = await storage.read(DEADLINES_PATH);
  const leases =
    orNull(() => LeaseDeadlines.restored(stored, state, bootId, nowMs)) ??
    LeaseDeadlines.restarted(state, nowMs);
  if (!leases.isStoredIn(stored, bootId))
    await storage.replace(DEADLINES_PATH, leases.encode(bootId), false);
  return leases;
}

/** The claim's last renewal. A claim from before the move counts from the move. */
export function lastEntryOfClaim(
  ledger: Ledger,
  node: NodeId,
  { token, renewal }: LedgerClaim,
): number {
  const first = Math.max(token, ledger.state.configuration.index);
  for (let index = renewal === 0 ? first : ledger.state.index; index > first; index--) {
    const effects = effectsOf(ledger.settled(index).outcome);
    if (effects.some((each) => each.effect === 'claimed' && each.node === node)) return index;
  }
  return first;
}
