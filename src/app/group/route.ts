/** Serves requests by others about the group. Decides them in this repository or forwards them. */
import { checkAdmissible } from '../../consensus/driver/proposals.js';
import type { Decider, CallOptions } from '../../consensus/driver/decider.js';
import type { Attestation, Inquiry, SignedRequest } from '../../consensus/strong/types.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { ConsensusClient, HOPS_MAX } from './client.js';
import type { RunWrite } from './ledgerCopy.js';
import { recordsAfter } from '../workspace/ledger.js';
import { deniedToNoQuorum, checkUnrevoked } from './requests/rights.js';

/** The decider with which a server of this repository answers other devices. */
export function gatewayTo(context: Context, repository: Repository, write: RunWrite): Decider {
  return new RepositoryHost(context, repository, write);
}

class RepositoryHost implements Decider {
  constructor(
    private readonly context: Context,
    private readonly repository: Repository,
    private readonly write: RunWrite,
  ) {}

  async submit(requests: readonly SignedRequest[], terms: CallOptions): Promise<number> {
    const { replica } = this.repository;
    const group = this.group(terms);
    const ledger = await group.ledger();
    for (const signed of requests)
      checkAdmissible(ledger.state, signed, replica.ports.clock.wallMs());
    checkUnrevoked(replica, ledger, requests);
    await group.settle(requests, terms.timeoutMs);
    return this.reached(group);
  }

  async refresh(terms: CallOptions): Promise<number> {
    const group = this.group(terms);
    await group.refresh(terms.timeoutMs).catch(deniedToNoQuorum);
    return this.reached(group);
  }

  async records(after: number): Promise<readonly Uint8Array[]> {
    return recordsAfter(await this.group({ hops: 0 }).ledger(), after);
  }

  status(terms: CallOptions): ReturnType<Decider['status']> {
    return this.group(terms).status(terms.timeoutMs).catch(deniedToNoQuorum);
  }

  attest(inquiry: Inquiry, terms: CallOptions): Promise<readonly Attestation[]> {
    return this.group(terms).attest(inquiry, terms.timeoutMs).catch(deniedToNoQuorum);
  }

  private group({ hops }: Pick<CallOptions, 'hops'>): ConsensusClient {
    const options = { hops: Math.min(hops, HOPS_MAX - 1), write: this.write };
    return new ConsensusClient(this.context, this.repository, options);
  }

  private async reached(group: ConsensusClient): Promise<number> {
    return (await group.ledger()).head().index;
  }
}
