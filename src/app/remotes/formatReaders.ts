/** Before a workspace moves to a new format for good: finds the anchors and devices that can't follow. */
import { RIGHT_BITS } from '../../caps/acts.js';
import { nonEmpty } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { CONNECT_MS, REMOTES_AT_ONCE_MAX } from '../../core/limits.js';
import type { DeviceId } from '../../core/model/ids.js';
import { FORMAT_WITH_PURGES } from '../../core/model/op.js';
import { say, type UserText } from '../../core/phrase.js';
import { mapConcurrent } from '../../core/pool.js';
import { repositoryFormat, type Remote } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import { loadPeerProgram } from '../../sync/about.js';
import {
  lastDeviceAtRemote,
  lastVersionAtRemote,
  lastVersionOfCaller,
} from '../../sync/checkpointStore.js';
import { protocolForFormat } from '../../sync/session/hello.js';
import { deviceLabel } from '../results/authorship.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { endpointOrNull } from './endpoint.js';
import { anchorAddresses, deviceAt, rightsOfDeviceAt } from './learnedRemotes.js';
import { probeRemote } from './probe.js';

export interface WithOutdated {
  /** The anchors and devices whose `wn`, as far as this copy knows, can't read the new format. */
  readonly outdated?: readonly string[];
}

/** The newest protocol of each release that lacks a format. */
const PROTOCOL_OF_RELEASE: Readonly<Record<string, number>> = { '0.1.0': 6, '0.2.0': 7 };
const NAMED_MAX = 10;

/**
 * Throws `unknown_format` if an anchor or a server's copy can't follow, unless `force` is set. The
 * devices that sync through it would be cut off, and the group might lose its majority.
 */
export async function checkAnchorsCanFollow(
  context: Context,
  repository: Repository,
  format: number,
  force: boolean,
): Promise<WithOutdated> {
  const { replica } = repository;
  if ((repositoryFormat(replica.ports.storage) ?? 1) >= format) return {};
  const needed = protocolForFormat(format);
  const places = await mapConcurrent(
    context.interactive ? 1 : REMOTES_AT_ONCE_MAX,
    await serversOf(repository, format),
    (remote) => protocolAt(context, repository, remote, needed),
  );
  if (context.interruption.signal.aborted) throw interruptedError();
  const anchors = places.filter(({ protocol }) => protocol < needed).map(({ name }) => name);
  const devices = [...replica.authority.allDevices()]
    .filter((device) => replica.authority.actingCap(device, context.clock.wallMs()) !== null)
    .filter((device) => places.every((place) => place.device !== device))
    .filter((device) => device !== replica.device && lastProtocolOf(replica, device) < needed)
    .map((device) => deviceLabel(replica, device))
    .sort();
  if (anchors.length === 0 || force) return nonEmpty({ outdated: [...anchors, ...devices] });
  const others =
    devices.length === 0 ? '' : `, and last ran on the devices ${firstFew(devices, NAMED_MAX)}`;
  throw new WnError(
    'unknown_format',
    `this moves the workspace to format ${format} for good, but an earlier wn that can’t read it runs at ${firstFew(anchors, NAMED_MAX)}${others}`,
    {
      safe: 'nothing was changed',
      hint: say`update wn there (see ${wn('help', ['update'])}), and run this again; with --force, they can neither sync nor vote until they are updated`,
      details: { anchors, devices },
    },
  );
}

export function outdatedText(outdated: readonly string[]): UserText {
  return say`an earlier wn, which can’t read the new format, last ran at ${firstFew(outdated, NAMED_MAX)}; update it there: ${wn('help', ['update'])}`;
}

/** The members of the group, and the remotes that are servers. A purge must reach every remote. */
async function serversOf(
  { replica, location }: Repository,
  format: number,
): Promise<readonly Remote[]> {
  const { remotes } = replica.config;
  const addresses = await anchorAddresses(replica);
  const isServer = ({ url }: Remote): boolean => {
    const { ssh = null, storage = null, folder = null } = endpointOrNull(url, location.root) ?? {};
    if (storage !== null || folder !== null) return false;
    const isAnchor =
      deviceAt(url) !== null && (rightsOfDeviceAt(replica, url) & RIGHT_BITS.write) === 0;
    return ssh !== null || isAnchor || addresses.includes(url);
  };
  const isKnown = ({ name }: Remote): boolean =>
    lastVersionAtRemote(replica.ports.storage, name) !== null;
  const unlisted = addresses.filter((url) => remotes.every((remote) => remote.url !== url));
  return [
    ...remotes.filter((one) => isServer(one) || (format === FORMAT_WITH_PURGES && isKnown(one))),
    ...unlisted.map((url, at) => ({ name: `unlisted-anchor-${at + 1}`, url })),
  ];
}

/** Asks unless the last session was new enough, since the anchor may have been updated meanwhile. */
async function protocolAt(
  context: Context,
  repository: Repository,
  remote: Remote,
  needed: number,
): Promise<{ readonly name: string; readonly device: DeviceId | null; readonly protocol: number }> {
  const { replica, location } = repository;
  const { storage } = replica.ports;
  const last = lastVersionAtRemote(storage, remote.name);
  const probe =
    (last ?? 0) >= needed ? null : await probeRemote(context, repository, remote, CONNECT_MS);
  const device =
    probe?.device ??
    lastDeviceAtRemote(storage, remote.name) ??
    endpointOrNull(remote, location.root)?.device ??
    null;
  const isListed = replica.config.remotes.includes(remote);
  return {
    name: isListed || device === null ? remote.name : deviceLabel(replica, device),
    device,
    protocol:
      probe?.protocol ?? last ?? (device === null ? Infinity : lastProtocolOf(replica, device)),
  };
}

/** Infinite if this copy has never had a session with the device. */
function lastProtocolOf({ config, ports: { storage } }: Replica, device: DeviceId): number {
  const program = loadPeerProgram(storage, device);
  // Each session stores the program, but only one of the checkpoints.
  const ofProgram = program === null ? null : (PROTOCOL_OF_RELEASE[program] ?? Infinity);
  const spoken = config.remotes
    .filter(({ name }) => lastDeviceAtRemote(storage, name) === device)
    .map(({ name }) => lastVersionAtRemote(storage, name))
    .concat(lastVersionOfCaller(storage, device))
    .filter((version) => version !== null);
  return ofProgram === Infinity || spoken.length === 0
    ? (ofProgram ?? Infinity)
    : Math.max(...spoken);
}
