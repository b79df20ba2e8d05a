/**
 * A guest's route to the group (`workspace/guest.ts`). The guest signs its own requests, and the
 * device that hosts it submits them.
 */
import {
  DeciderWrapper,
  type Decider,
  type RefreshOptions,
  type SubmitOptions,
} from '../../consensus/driver/decider.js';
import type { SignedRequest } from '../../consensus/strong/types.js';
import type { Replica } from '../../repo/replica.js';

/**
 * Submits through the host. Both share one repository, so the guest's replica only has to reload to
 * see the outcome.
 */
export class GuestDecider extends DeciderWrapper {
  constructor(
    private readonly replica: Replica,
    host: Decider,
  ) {
    super(host);
  }

  override async submit(
    requests: readonly SignedRequest[],
    options: SubmitOptions,
  ): Promise<number> {
    const index = await this.next.submit(requests, options);
    this.replica.catchUp();
    return index;
  }

  override async refresh(options: RefreshOptions): Promise<number> {
    const index = await this.next.refresh(options);
    this.replica.catchUp();
    return index;
  }
}
