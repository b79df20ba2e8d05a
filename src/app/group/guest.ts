/**
 * Lets a guest (`workspace/guest.ts`) take part in the group through the device of its repository.
 * The guest signs its requests itself.
 */
import type { GroupStatus } from '../../consensus/driver/decider.js';
import type { Settled } from '../../consensus/ledger/ledgerIndex.js';
import type { Attestation, Inquiry, SignedRequest } from '../../consensus/strong/types.js';
import type { Replica } from '../../repo/replica.js';
import type { GroupAccess } from './access.js';
import type { ConsensusClient } from './client.js';
import type { LedgerCopy } from './ledgerCopy.js';

/** Asks the group for a guest. */
export type GuestHost = Pick<ConsensusClient, 'settle' | 'refresh' | 'status' | 'attest'>;

/** The hosts of the guests in this process. */
export const guestHosts = new WeakMap<Replica, GuestHost>();

export class HostAccess implements GroupAccess {
  constructor(
    private readonly host: GuestHost,
    private readonly copy: LedgerCopy,
  ) {}

  async submit(requests: readonly SignedRequest[], timeoutMs: number): Promise<readonly Settled[]> {
    const settled = await this.host.settle(requests, timeoutMs);
    this.copy.repository.replica.catchUp();
    return settled;
  }

  async read(timeoutMs: number): Promise<number> {
    await this.host.refresh(timeoutMs);
    this.copy.repository.replica.catchUp();
    return (await this.copy.open()).head().index;
  }

  status(timeoutMs: number): Promise<GroupStatus> {
    return this.host.status(timeoutMs);
  }

  attest(inquiry: Inquiry, timeoutMs: number): Promise<readonly Attestation[]> {
    return this.host.attest(inquiry, timeoutMs);
  }
}
