/**
 * Lets a command reach the devices to which `wn up` is linked. A new connection could take seconds,
 * or be possible only from the other side. So the process passes the command's frames on, from a
 * port on loopback at which only this device's own key gets in. The first frame names the device.
 */
import { fromHex, toHex } from '../../../core/bytes.js';
import { orNull, WnError, rethrowIfBug } from '../../../core/errors.js';
import { commandName } from '../../../core/hints/commandName.js';
import type { DeviceId } from '../../../core/model/ids.js';
import type { SecureChannel, Storage } from '../../../core/ports.js';
import { overrideChannel } from '../../../core/channels.js';
import type { Connection } from '../../../node/net/connection.js';
import type { DialOptions } from '../../../node/net/tcp.js';
import type { Remote } from '../../../repo/config/api.js';
import type { Replica } from '../../../repo/replica.js';
import { readJsonCache, writeJsonCache } from '../../../sync/remoteFiles.js';
import type { Context } from '../../workspace/context.js';
import { deviceKey } from '../../workspace/repository.js';
import { showUpLinkAddress, type UpLinkAddress } from './address.js';
import { serveLink } from '../../../node/net/serveLink.js';
import { encodeMessage } from '../../../sync/session/frames.js';
import {
  channelWithReplay,
  readGreeting,
  sendErrorAndClose,
} from '../../../sync/session/readHello.js';
import { refusalError } from '../../../sync/session/refusal.js';

/** The process holds this lock while it has the workspace open. */
export const UP_LOCK_PATH = 'up.lock';
const LINKS_PATH = 'remotes/links';

interface OfferedLinks {
  readonly port: number;
  readonly devices: readonly DeviceId[];
}

export interface LinkedRemote extends Remote {
  readonly device: DeviceId;
}

/** True while a process of `wn up` has the workspace open. */
export async function isUpRunning(storage: Storage): Promise<boolean> {
  if ((await storage.size(UP_LOCK_PATH)) === null) return false;
  const release = await storage.lock(UP_LOCK_PATH).catch(rethrowIfBug);
  if (typeof release === 'function') release();
  return release === null;
}

/** The addresses of the links that `wn up` has now. */
export async function upLinkAddresses({ ports }: Replica): Promise<UpLinkAddress[]> {
  const links = await readJsonCache<OfferedLinks>(ports.storage, LINKS_PATH);
  if (links === null || !(await isUpRunning(ports.storage))) return [];
  return links.devices.map((device) => ({ kind: 'up', device, port: links.port }));
}

/** A remote for each linked device. The `@` keeps its state apart from a configured remote's. */
export async function linkedRemotes(replica: Replica): Promise<readonly LinkedRemote[]> {
  const { authority } = replica;
  return (await upLinkAddresses(replica)).map((address) => {
    const { device } = address;
    const name = (authority.deviceOf(device).name ?? '').replace(/[^\w-]/g, '').slice(0, 32);
    const url = showUpLinkAddress(address);
    return { name: `${name || 'device'}@${device.slice(0, 8)}`, url, device };
  });
}

/** Throws `unreachable`. */
export async function dialUpLink(
  context: Context,
  { device, port }: UpLinkAddress,
  options?: DialOptions,
): Promise<Connection> {
  const { seed } = await deviceKey(context);
  const local = await context.network.dialLoopback(port, seed, options);
  await local.channel.send(fromHex(device));
  return { ...local, channel: { ...overrideChannel(local.channel, {}), peer: device } };
}

export interface LinkPort {
  /** Tells commands which devices are linked now. */
  offer(devices: readonly DeviceId[]): Promise<void>;
  close(): Promise<void>;
}

/** The process's side. `open` returns a new channel to a linked device, or null. */
export async function listenForCommands(
  context: Context,
  { ports }: Replica,
  open: (device: DeviceId) => Connection | null,
  failed: (error: unknown) => void,
): Promise<LinkPort> {
  const listener = await context.network.listenLoopback((await deviceKey(context)).seed, {
    async serve(channel) {
      // Only this device's own commands get through the login.
      channel.noteAdmitted?.();
      const frames = channel.frames()[Symbol.asyncIterator]();
      const first = await frames.next();
      if (first.done === true) return;
      const greeting = await readGreeting(channelWithReplay(channel, [], frames), context.clock);
      if ('fault' in greeting) return;
      const answer = (local: SecureChannel): Promise<void> =>
        passOn(
          local,
          orNull(() => open(toHex(first.value))),
        ).catch(failed);
      if (greeting.hello.mode !== 'sessions') return answer(greeting.channel);
      // The command's own link ends here, and its sessions go on in the link to the device.
      await channel.send(encodeMessage(greeting.hello));
      await serveLink(greeting.rest, context.clock, answer);
    },
    failed: (error) => (error instanceof WnError ? undefined : failed(error)),
  });
  let offered: string | undefined;
  return {
    async offer(devices) {
      if (devices.join() === offered) return;
      await writeJsonCache(ports.storage, LINKS_PATH, { port: listener.place.port, devices });
      offered = devices.join();
    },
    close: () => listener.close(0),
  };
}

async function passOn(local: SecureChannel, peer: Connection | null): Promise<void> {
  if (peer === null)
    return sendErrorAndClose(
      local,
      refusalError('later', `${commandName('up')} has no connection to it now`),
    );
  const { channel } = peer;
  await Promise.all([
    copyFrames(local.frames(), channel).then(() => channel.close()),
    copyFrames(channel.frames(), local).then(async () => {
      await channel.close();
      // The command takes the end of its connection as the sign that the peer has written its files.
      await peer.gone();
      await local.close();
    }),
  ]);
}

async function copyFrames(frames: AsyncIterable<Uint8Array>, to: SecureChannel): Promise<void> {
  try {
    for await (const frame of frames) await to.send(frame);
  } catch (error) {
    rethrowIfBug(error);
  }
}
