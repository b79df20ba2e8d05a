/** Keeps a copy's remotes in step with the anchors or the storage that its ledger names. */
import { RIGHT_BITS } from '../../caps/acts.js';
import type { DeviceId } from '../../core/model/ids.js';
import { readConfig, type Config, type Remote } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import type { SharedReplica } from '../../sync/shared.js';
import { rethrowIfBug } from '../../core/errors.js';
import { hasOnlyAnchorRights, rightsOfDevice } from './anchorRights.js';
import { isWnUrl } from './connect/address.js';
import { decidingRemoteOf } from './decidingStorage.js';
import { endpointOrNull } from './endpoint.js';
import { wasDeviceRevoked } from './refusals.js';
import { changeRemotes, deleteRemoteState, readConfiguredRemotes } from './remotes.js';
import { openLedger } from '../workspace/ledger.js';

/** The ledger's position at the last look. It spares most syncs the cost of opening the ledger. */
const CHECKED_PATH = 'remotes/ledger-position';

const ORIGIN = 'origin';

const FORMER_ANCHORS_MAX = 3;

/**
 * The configured remotes, after adding new anchors and dropping removed ones. Pass `shared` if other
 * tasks of this process use the replica.
 */
export async function currentRemotes(
  replica: Replica,
  shared?: SharedReplica,
): Promise<readonly Remote[]> {
  // A copy that is busy or can't be written still syncs with the remotes that it has.
  const learn = replica.strong.storage === null ? learnAnchors : learnStorage;
  if (replica.ports.isBare !== true) {
    await learn(replica, shared).catch(rethrowIfBug);
    await dropRemovedAnchors(replica, shared).catch(rethrowIfBug);
  }
  return readConfiguredRemotes(replica);
}

/**
 * If no anchor decides any more, the former ones stay remotes until their rights end. A copy keeps
 * its last remote even then, so that its syncs say why they fail.
 */
async function dropRemovedAnchors(replica: Replica, shared?: SharedReplica): Promise<void> {
  const { remotes } = replica.config;
  const removed = remotes.filter(
    (one) => one.learned && isRemovedAnchor(replica, deviceAt(one.url)),
  );
  if (removed.length === 0 || removed.length === remotes.length) return;
  if ((await anchorAddresses(replica)).length > 0) return;
  const drop = async (): Promise<void> => {
    await replica.configure((config) => ({
      ...config,
      remotes: remotesNotIn(removed, config.remotes),
      // So that the anchor counts as new if it is added again.
      knownAnchors: (config.knownAnchors ?? []).filter((url) =>
        removed.every((one) => one.url !== url),
      ),
    }));
    for (const { name } of removed) await deleteRemoteState(replica, name);
  };
  const update = (): Promise<void> => replica.transact(drop);
  await (shared?.write(update) ?? update());
}

/**
 * Adds the deciding storage once, so that syncs go on when the former places are gone. Those stay
 * remotes, because this device may lack the storage's password.
 */
async function learnStorage(replica: Replica, shared?: SharedReplica): Promise<void> {
  const { strong, ports } = replica;
  const [seat, storage] = [strong.storage?.seat, decidingRemoteOf({ replica })];
  if (storage === null || String(await readJsonCache(ports.storage, CHECKED_PATH)) === seat) return;
  const withStorage = (config: Config): Config => {
    const { remotes, knownAnchors = [] } = config;
    const known = remotes.find(({ name }) => name === storage.name);
    if (known === undefined)
      return { ...config, remotes: [...remotes, { ...storage, learned: true }] };
    // The user's own remote makes up for learned ones, as it does if it leads to an anchor.
    return known.learned
      ? config
      : { ...config, knownAnchors: [...new Set([...knownAnchors, known.url])] };
  };
  const update = (): Promise<void> => replica.transact(() => replica.configure(withStorage));
  await (shared?.write(update) ?? update());
  await writeJsonCache(ports.storage, CHECKED_PATH, [seat]);
}

async function learnAnchors(replica: Replica, shared?: SharedReplica): Promise<void> {
  const { strong, ports } = replica;
  if (strong.index === 0) return;
  const position = [strong.successions.length, strong.index];
  if (String(await readJsonCache(ports.storage, CHECKED_PATH)) === String(position)) return;
  const anchors = await anchorAddresses(replica);
  const { knownAnchors = [] } = await readConfig(ports.storage);
  // If the group has no anchor left, the former ones may be this copy's only way to the others.
  if (anchors.length > 0 && String(anchors) !== String(knownAnchors)) {
    const update = (): Promise<void> => replica.transact(() => updateRemotes(replica));
    await (shared?.write(update) ?? update());
  }
  await writeJsonCache(ports.storage, CHECKED_PATH, position);
}

/** Reads ledger and remotes again under the lock, since another process may have been faster. */
async function updateRemotes(replica: Replica): Promise<void> {
  const anchors = await anchorAddresses(replica);
  const before = await readConfiguredRemotes(replica);
  await replica.configure((config) => withAnchors(replica, config, anchors));
  for (const { name } of remotesNotIn(replica.config.remotes, before))
    await deleteRemoteState(replica, name);
}

/** Adds only anchors that are new since the last time, so that `wn remote remove` lasts. */
function withAnchors(replica: Replica, config: Config, anchors: readonly string[]): Config {
  const { knownAnchors = [], formerAnchors = [] } = config;
  const isGone = ({ url, learned }: Remote): boolean =>
    learned === true &&
    !anchors.includes(url) &&
    (knownAnchors.includes(url) || isFormerAnchor(replica, anchors, url));
  const kept = config.remotes.filter((remote) => !isGone(remote));
  const added = anchors.filter((url) => !knownAnchors.includes(url));
  const remotes = withLearnedRemotes(kept, added);
  // Scripts say `wn sync origin`, so another anchor takes that name over.
  const heir = config.remotes.some((remote) => remote.name === ORIGIN && isGone(remote))
    ? remotes.findLast(({ url, learned }) => learned === true && anchors.includes(url))
    : undefined;
  const former = new Set([
    ...config.remotes.filter(isGone).map(({ url }) => url),
    ...formerAnchors,
  ]);
  return {
    ...config,
    remotes: remotes.map((remote) => (remote === heir ? { ...remote, name: ORIGIN } : remote)),
    knownAnchors: anchors,
    formerAnchors: [...former].filter((url) => !anchors.includes(url)).slice(0, FORMER_ANCHORS_MAX),
  };
}

/**
 * Whom to ask for the ledger if no anchor answers. An anchor that was removed may have been added
 * again since, and be the only one that has kept its address.
 */
export function formerAnchorRemotes({ config }: Replica): readonly Remote[] {
  return (config.formerAnchors ?? []).flatMap((url) => {
    const device = deviceAt(url);
    return device === null ? [] : { name: `former-${device.slice(0, 8)}`, url, learned: true };
  });
}

/** Adds the anchors of a newer ticket, for a copy that may have missed the move of all of them. */
export async function learnAnchorsOfTicket(
  replica: Replica,
  addresses: readonly string[],
): Promise<void> {
  const anchors = await anchorAddresses(replica);
  const unknown = addresses.filter(
    (url) =>
      deviceAt(url) !== null && !anchors.includes(url) && !isFormerAnchor(replica, anchors, url),
  );
  if (unknown.length > 0) await changeRemotes(replica, (all) => withLearnedRemotes(all, unknown));
}

/** The addresses of the group's other members, from this copy's ledger. */
export async function anchorAddresses(replica: Replica): Promise<readonly string[]> {
  if (replica.strong.index === 0) return [];
  const { state } = await openLedger(replica);
  const { voters, outgoing, learners } = state.configuration;
  // Other people wrote these addresses. So none may name a folder, or a host to log in to.
  const anchors = [...voters, ...outgoing, ...learners].filter(
    ({ device, address }) => device !== replica.device && deviceAt(address) === device,
  );
  return [...new Set(anchors.map(({ address }) => address))];
}

/** True if the device at `url` got its right from `wn anchors add`, and is none of `anchors`. */
function isFormerAnchor(replica: Replica, anchors: readonly string[], url: string): boolean {
  const isMember = anchors.some((anchor) => deviceAt(anchor) === deviceAt(url));
  return !isMember && rightsOfDeviceAt(replica, url) === (RIGHT_BITS.read | RIGHT_BITS.vote);
}

/** All rights that were ever given to the device at a `wn://` address. 0 for other addresses. */
export function rightsOfDeviceAt(replica: Replica, url: string): number {
  return rightsOfDevice(replica, deviceAt(url));
}

/** True for an anchor whose right was ended, and not for one whose right has expired. */
export function isRemovedAnchor(replica: Replica, device: DeviceId | null): boolean {
  const { authority, ports } = replica;
  if (device === null || authority.actingCap(device, ports.clock.wallMs()) !== null) return false;
  const isListed = authority.roster.key(device)?.endedMs === null;
  return !isListed && hasOnlyAnchorRights(replica, device) && wasDeviceRevoked(replica, device);
}

/** Null unless `url` is a `wn://` address. */
export function deviceAt(url: string): DeviceId | null {
  return isWnUrl(url) ? (endpointOrNull(url, '/')?.device ?? null) : null;
}

/** Adds a learned remote for each address that `remotes` lacks. */
export function withLearnedRemotes(
  remotes: readonly Remote[],
  urls: readonly string[],
): readonly Remote[] {
  const all = [...remotes];
  for (const url of urls) {
    if (all.some((remote) => remote.url === url)) continue;
    all.push({ name: freeRemoteName(all, isWnUrl(url) ? 'anchor' : ORIGIN), url, learned: true });
  }
  return all;
}

/** `stem`, or `stem-2` and so on if that is taken. */
export function freeRemoteName(remotes: readonly Remote[], stem: string): string {
  const names = new Set(remotes.map(({ name }) => name));
  // A joined copy calls the first anchor `origin`. The others keep the numbers that the inviter uses.
  if (remotes.some(({ name, url, learned }) => name === ORIGIN && learned && isWnUrl(url)))
    names.add('anchor');
  let name = stem;
  for (let number = 2; names.has(name); number++) name = `${stem}-${number}`;
  return name;
}

/** The `remotes` that `others` lacks, or has with another address. */
export function remotesNotIn(
  others: readonly Remote[],
  remotes: readonly Remote[],
): readonly Remote[] {
  return remotes.filter(
    ({ name, url }) => !others.some((other) => other.name === name && other.url === url),
  );
}
