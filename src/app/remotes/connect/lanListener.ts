/** Takes calls in the local network, and announces there that it does. */
import { SERVE_DRAIN_MS } from '../../../core/limits.js';
import type { AcceptOptions } from '../../../node/world/network.js';
import { createAnnouncement, lanHandshakeKey } from '../../../sync/lan/announcement.js';
import type { Context } from '../../workspace/context.js';

interface LanListenerOptions extends Omit<AcceptOptions, 'sharedKey'> {
  /** Only callers with this secret recognise the announcement and get in. */
  readonly key: Uint8Array;
  /** The name that callers look for. */
  readonly device: string;
}

export interface LanListener {
  readonly port: number;
  /** Call this at the start, and after a change of network. Throws `unreachable`. */
  announce(): Promise<void>;
  close(): Promise<void>;
}

export function isLoopbackHost(host: string): boolean {
  return /^(127\.|::1$|localhost$)/.test(host);
}

/** Throws `usage` if it can't listen there. */
export async function listenInLan(
  { network, rng }: Context,
  { key, device, ...options }: LanListenerOptions,
): Promise<LanListener> {
  const listener = await network.listen({ ...options, sharedKey: lanHandshakeKey(key, device) });
  const { port } = listener.place;
  let stop: (() => Promise<void>) | null = null;
  const stopAnnouncing = async (): Promise<void> => {
    await stop?.();
    stop = null;
  };
  return {
    port,
    async announce() {
      await stopAnnouncing();
      stop = await (await network.lan()).announce(() => createAnnouncement(key, device, port, rng));
    },
    close: () => stopAnnouncing().finally(() => listener.close(SERVE_DRAIN_MS)),
  };
}
