/** Limits the open requests of each device that asks a host. */
import type { DeviceId } from '../../core/model/ids.js';
import { STRONG_WAITING_PER_DEVICE_MAX } from '../limits.js';
import type { SignedRequest } from '../strong/types.js';
import type { Decider } from './decider.js';
import { tooManyRequests } from './waiters.js';

export class RequestQuotas {
  private readonly underWay = new Map<DeviceId, number>();

  /**
   * Wraps the host for one device. Throws `busy` if the device has too many open requests. Requests
   * that wait for `due` count as open, too.
   */
  of(
    device: DeviceId,
    host: Decider,
    due: (requests: readonly SignedRequest[]) => Promise<void>,
  ): Decider {
    return {
      refresh: (terms) => host.refresh(terms),
      records: (after) => host.records(after),
      status: (terms) => host.status(terms),
      attest: (inquiry, terms) => host.attest(inquiry, terms),
      submit: async (requests, terms) => {
        const before = this.underWay.get(device) ?? 0;
        if (before + requests.length > STRONG_WAITING_PER_DEVICE_MAX) throw tooManyRequests();
        this.underWay.set(device, before + requests.length);
        try {
          await due(requests);
          return await host.submit(requests, terms);
        } finally {
          const left = (this.underWay.get(device) ?? 0) - requests.length;
          if (left > 0) this.underWay.set(device, left);
          else this.underWay.delete(device);
        }
      },
    };
  }
}
