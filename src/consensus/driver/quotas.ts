/** Limits each device's open requests, so that one device can't take a voter's whole queue. */
import type { DeviceId } from '../../core/model/ids.js';
import { STRONG_OPEN_REQUESTS_PER_DEVICE_MAX } from '../limits.js';
import type { SignedRequest } from '../strong/types.js';
import type { Decider } from './decider.js';
import { tooManyRequestsError } from './waiters.js';

export class RequestQuotas {
  private readonly openRequests = new Map<DeviceId, number>();

  /**
   * Wraps `decider` for one device. Its `submit` throws `busy` if the device has too many open
   * requests. Requests that still wait for `throttle` count as open, too.
   */
  of(
    device: DeviceId,
    decider: Decider,
    throttle: (requests: readonly SignedRequest[]) => Promise<void>,
  ): Decider {
    return {
      refresh: (options) => decider.refresh(options),
      waitForEntry: (after, options) => decider.waitForEntry(after, options),
      waitInQueue: (waiter, options) => decider.waitInQueue(waiter, options),
      records: (after, options) => decider.records(after, options),
      status: (options) => decider.status(options),
      attest: (inquiry, options) => decider.attest(inquiry, options),
      submit: async (requests, options) => {
        const before = this.openRequests.get(device) ?? 0;
        if (before + requests.length > STRONG_OPEN_REQUESTS_PER_DEVICE_MAX)
          throw tooManyRequestsError();
        this.openRequests.set(device, before + requests.length);
        try {
          await throttle(requests);
          return await decider.submit(requests, options);
        } finally {
          const left = (this.openRequests.get(device) ?? 0) - requests.length;
          if (left > 0) this.openRequests.set(device, left);
          else this.openRequests.delete(device);
        }
      },
    };
  }
}
