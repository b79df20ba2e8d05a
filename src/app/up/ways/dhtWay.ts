/** The DHT: finds devices in other networks, and connects through their routers. */
import { overrideChannel } from '../../../core/channels.js';
import { WnError, rethrowIfBug } from '../../../core/errors.js';
import { SERVE_DRAIN_MS } from '../../../core/limits.js';
import type { SecureChannel } from '../../../core/ports.js';
import { BackgroundTask } from '../../../core/backgroundTask.js';
import type { DhtAccess } from '../../../node/dht/access.js';
import type { DhtListener } from '../../../node/dht/dht.js';
import type { Way, WayHost } from './way.js';

/** Each look wakes the process, which an idle device pays for. */
const LOOK_MS = { findable: 30_000, unfindable: 5_000 };

/** Doesn't wait for the DHT's answer. Null if this installation can't use a DHT. */
export async function openDhtWay(host: WayHost, access: DhtAccess): Promise<Way | null> {
  const { context, live, seed } = host;
  const { ws: workspace } = live.repository.replica;
  const dht = await context.network.dht(access).catch(rethrowIfBug);
  if (dht instanceof WnError) {
    host.report('dht', dht);
    return null;
  }
  const failed = (error: unknown): void => live.fail(error);
  const dialled = new Set<SecureChannel>();
  let listener: DhtListener | null = null;
  let wasFindable = true;
  let isClosed = false;
  const looking = new BackgroundTask(
    context.clock,
    async () => {
      const serve = (channel: SecureChannel, from: string) => host.answer(channel, from, 'dht');
      const listening =
        listener ?? (await dht.listen({ seed, workspace, serve, failed }).catch(rethrowIfBug));
      if (!(listening instanceof WnError)) listener = listening;
      const problem = listening instanceof WnError ? listening : listening.problem();
      host.report('dht', problem);
      if (problem === null && !wasFindable) host.wake();
      wasFindable = problem === null;
      return wasFindable ? LOOK_MS.findable : LOOK_MS.unfindable;
    },
    failed,
  );
  looking.schedule();
  return {
    name: 'dht',
    delayMs: 300,
    async dial(device, signal) {
      const connection = await dht.dial({ device, workspace }, seed, signal);
      const { channel } = connection;
      if (isClosed) await channel.close();
      dialled.add(channel);
      const close = (): Promise<void> => {
        dialled.delete(channel);
        return channel.close();
      };
      return { ...connection, channel: overrideChannel(channel, { close }) };
    },
    networkChanged: () => listener?.networkChanged(),
    // Ends the connections too. They would keep the process in the DHT after the user has said no.
    async close() {
      isClosed = true;
      const stopped = looking.stop().then(() => listener?.close(SERVE_DRAIN_MS));
      for (const channel of dialled) channel.close().catch(() => undefined);
      // A first announcement takes seconds if the DHT doesn't answer.
      const released = stopped.then(() => dht.release()).catch(failed);
      if (listener !== null) await released;
    },
  };
}
