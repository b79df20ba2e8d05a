/** The `wn://` addresses that the user has given as remotes. */
import { orNull, WnError, rethrowIfBug } from '../../../core/errors.js';
import { parseAddressOfKind } from '../../remotes/connect/address.js';
import { readConfiguredRemotes } from '../../remotes/remotes.js';
import type { Way, WayHost } from './way.js';

export function remoteWay({ context, live, seed }: WayHost): Way {
  return {
    name: 'address',
    async dial(device, signal) {
      let failure = new WnError('unreachable', 'wn knows no address of it', {
        details: { reason: 'not_found' },
      });
      for (const { url } of await readConfiguredRemotes(live.repository.replica)) {
        const address = orNull(() => parseAddressOfKind('wn', url, context.cwd));
        if (address?.device !== device) continue;
        const dialled = await context.network.dial(address, seed, { signal }).catch(rethrowIfBug);
        if (!(dialled instanceof WnError)) return dialled;
        failure = dialled;
      }
      throw failure;
    },
    // The devices of remotes are dialled in any case, so no search needs this way.
    knows: () => false,
    close: () => Promise.resolve(),
  };
}
