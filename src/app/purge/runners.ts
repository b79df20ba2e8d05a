/** Runners make no report of a purge, so `wn purge --status` can only say that there may be some. */
import { isGuestTicketCap, isRunnerCap, isTicketCap } from '../../caps/cap.js';
import type { Replica } from '../../repo/replica.js';
import { whyNotInForce } from '../results/capabilities.js';
import { allCaps } from '../rights/chains.js';

/** Nobody learns of a runner that only reads, so a ticket with which no device has joined counts too. */
export function mayHaveRunners(replica: Replica): boolean {
  const all = allCaps(replica);
  if (all.some(({ cap }) => isRunnerCap(cap))) return true;
  const used = new Set(all.map(({ cap }) => cap.prf));
  return all
    .filter(({ id, cap }) => isTicketCap(cap) && !isGuestTicketCap(cap) && !used.has(id))
    .some((ticket) => whyNotInForce(replica, ticket) === null);
}
