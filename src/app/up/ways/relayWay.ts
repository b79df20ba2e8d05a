/** A relay: works in any network, but all traffic takes a detour. */
import { rethrowIfBug, type WnError } from '../../../core/errors.js';
import type { RelayLocation } from '../../../node/relay/relaySocket.js';
import { dialThroughRelay } from '../../remotes/connect/dialRelay.js';
import { RelayListener } from '../../remotes/connect/relayListener.js';
import { collectMailInto } from '../../servers/copyHost.js';
import type { Way, WayHost } from './way.js';

/** `report` hears whether this device can be called there. */
export function openRelayWay(
  host: WayHost,
  relay: RelayLocation,
  report: (error: WnError | null) => void,
): Way {
  const { context, live, seed } = host;
  const { device, ws: workspace } = live.repository.replica;
  const listener = new RelayListener(context, {
    ...{ relay, device, workspace, seed },
    backOff: { firstMs: 500, maxMs: 30_000 },
    answer: (channel) => host.answer(channel, 'the relay', 'relay'),
    onError: (error) => live.fail(error),
    onRegistered() {
      report(null);
      host.wake();
    },
    // Whatever fails here still arrives with the next session.
    collectMail: () => collectMailInto(live, relay, () => undefined).catch(rethrowIfBug),
    onLost: report,
  });
  listener.start();
  return {
    name: 'relay',
    dial: (other, signal) =>
      dialThroughRelay(
        context,
        null,
        { kind: 'relay', ...relay, device: other, workspace },
        { signal },
      ),
    networkChanged: () => listener.registerAgain(),
    close: () => listener.close(),
  };
}
