/**
 * Guests: devices without a program of their own, such as a phone's browser. This machine keeps a
 * guest's key and signs for it. A guest writes to the same repository as this machine's device, but
 * to its own log, and only what its own rights allow.
 *
 *   guests/ID/device/         its key
 *   guests/ID/config, place, joining, strong/seat     as for any copy
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { redeemTicket, type Ticket } from '../../caps/ticket.js';
import type { Decider } from '../../consensus/driver/decider.js';
import { toHex } from '../../core/bytes.js';
import { signerFromSeed } from '../../core/model/crypto.js';
import { mappedStorage } from '../../core/mappedStorage.js';
import type { Path, Storage } from '../../core/ports.js';
import { deviceHomeFolder } from '../../node/home.js';
import { openWorkDir } from '../../node/workDir/workDir.js';
import {
  readConfigIfValid,
  settingOf,
  SPARE_CONFIG_PATH,
  writeConfig,
  writeJoinCredentials,
} from '../../repo/config/api.js';
import { commitDeviceIntroduction } from '../../repo/introduction.js';
import type { Replica } from '../../repo/replica.js';
import { FilelessCopy } from '../../tree/commit/filelessCopy.js';
import { WorkCopy } from '../../tree/commit/workCopy.js';
import { findHeldFiles } from '../../tree/hold/heldFiles.js';
import type { Context } from './context.js';
import { Arrivals } from './arrivals.js';
import { folderOptionsOf } from './openFolder.js';
import { workCopyHooks } from './workCopyHooks.js';
import type { RepositoryLocation } from './location.js';
import { deviceKeyIn, createDiskPorts, Repository } from './repository.js';
import { openReplica } from '../../repo/openReplica.js';

const GUESTS = 'guests';
/** Files that say which device a repository belongs to. */
const OWN: ReadonlySet<Path> = new Set([
  'config',
  SPARE_CONFIG_PATH,
  'place',
  'joining',
  'strong/seat',
]);

/** An anchor gives this name to its guests, with a number from the second on. */
export const ANCHOR_GUEST_NAME = 'browser';

export function isAnchorGuestName(name: string): boolean {
  return name.replace(/-\d+$/, '') === ANCHOR_GUEST_NAME;
}

/** The ids of this repository's guests. */
export async function guestsOf(storage: Storage): Promise<readonly string[]> {
  const files = await storage.list(GUESTS);
  return files.flatMap((path) => /^guests\/([^/]+)\/joining$/.exec(path)?.[1] ?? []);
}

/** The device ids of this repository's guests. */
export async function guestDevices(storage: Storage): Promise<readonly string[]> {
  const ids = await guestsOf(storage);
  return ids.flatMap((id) => readConfigIfValid(guestStorage(storage, id))?.device ?? []);
}

/** Makes a guest, and introduces it to the other members. `ticket` sets its rights. */
export async function addGuest(
  context: Context,
  location: RepositoryLocation,
  id: string,
  name: string,
  ticket: Ticket,
): Promise<void> {
  const { storage, clock, rng } = createDiskPorts(context, location);
  const key = await deviceKeyIn(context, keyFolder(location, id), name);
  const device = toHex(key.publicKey);
  const own = guestStorage(storage, id);
  try {
    const { ws: workspace } = ticket;
    const config = { workspace, name: ticket.name, device, remotes: [], settings: {} };
    // The guest commits in the host's folder, so the same files must stay out.
    const takesLargeFiles = readConfigIfValid(storage)?.takesLargeFiles;
    await writeConfig(own, { ...config, takesLargeFiles });
    const caps = redeemTicket(ticket, device, clock.wallMs(), rng);
    await writeJoinCredentials(own, { deviceName: name, caps });
  } catch (error) {
    removeGuest(location, id);
    throw error;
  }
}

export function removeGuest({ data }: RepositoryLocation, id: string): void {
  rmSync(join(data, GUESTS, id), { recursive: true, force: true });
}

/**
 * Opens the repository as a guest. `host` is the same repository, opened as this machine's device.
 * `host` must stay open until the guest closes, because both share the index. `hostDecider` submits
 * the guest's requests.
 */
export async function openGuest(
  context: Context,
  location: RepositoryLocation,
  host: Replica,
  hostDecider: Decider,
  id: string,
): Promise<Repository> {
  const ports = createDiskPorts(context, location, () => deviceHomeFolder(context.env));
  const storage = guestStorage(ports.storage, id);
  // The copy of the index depends on the host's settings, so only the host makes it.
  const own = { ...ports, storage, indexFiles: undefined };
  const replica = await openReplica(own, context.lockTimeoutMs);
  const key = await deviceKeyIn(context, keyFolder(location, id));
  const signer = (): ReturnType<Repository['signer']> => Promise.resolve(signerFromSeed(key.seed));
  const dir = openWorkDir(location.root, {
    savedRoot: location.data,
    ...folderOptionsOf(host, context),
  });
  const Copy = settingOf(host.config, 'receive.materialise') ? WorkCopy : FilelessCopy;
  // The hooks are the host's, whose live workspace runs the hook for what the guest has noted.
  const copy = { location, replica: host };
  const work = new Copy(replica, dir, signer, context.lockTimeoutMs, {
    host,
    hooks: workCopyHooks(context, copy, replica, () => arrivals),
    heldFiles: (state) => findHeldFiles(replica, state, host),
    aroundUpdate: (state, update) => guest.aroundUpdate(state, update),
  });
  const guest: Repository = new Repository(location, replica, work, context, signer, hostDecider);
  const arrivals: Arrivals = new Arrivals(context, copy, work);
  await commitDeviceIntroduction(replica, signer, context.lockTimeoutMs);
  return guest;
}

function keyFolder({ data }: RepositoryLocation, id: string): string {
  return join(data, GUESTS, id, 'device');
}

/**
 * The repository's storage, with a guest's own files in place of those of this machine's device.
 */
function guestStorage(storage: Storage, id: string): Storage {
  return mappedStorage(storage, (path) => (OWN.has(path) ? `${GUESTS}/${id}/${path}` : path));
}
