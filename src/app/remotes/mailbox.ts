/**
 * Mailboxes at a relay. This copy leaves commits there for a device that is offline, and collects
 * the commits that others have left. Every exchange with a remote behind a relay uses the
 * mailboxes.
 */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { hasCode, hasReason, type WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import type { Remote } from '../../repo/config/api.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { logKey, vectorCovers, vectorOf } from '../../sync/session/have.js';
import { isDeviceUnavailableError } from '../../sync/relay/client.js';
import { importMailDeposits } from '../../sync/relay/collect.js';
import {
  depositMail,
  bundleForMailbox,
  NOTHING_DEPOSITED,
  type DepositedItems,
  type MailSenderState,
} from '../../sync/relay/deposit.js';
import { openMailbox, type MailboxSession } from '../../sync/relay/mailClient.js';
import { deriveMailboxKeys, type MailboxKeys } from '../../sync/relay/seal.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { RelayLocation } from '../../node/relay/relaySocket.js';
import { showRelayLocation, type RelayAddress } from './connect/address.js';
import type { Context } from '../workspace/context.js';
import { greetRelay } from './connect/dialRelay.js';
import type { Endpoint } from './endpoint.js';
import type { ExchangeContext } from './exchangeContext.js';
import { remoteLacksRightError } from './refusals.js';
import {
  knownPeerDevices,
  loadRelayPeerVector,
  loadRemoteState,
  saveRelayPeerVector,
  saveRemoteState,
} from './remotes.js';
import { deviceKey } from '../workspace/repository.js';
import { readJsonCache, writeJsonCache, remoteStatePath } from '../../sync/remoteFiles.js';
import { forkedRanges, type RejectedRun } from '../../repo/history/api.js';

/** The most senders whose mail this device checks for. Each sender has its own mailbox. */
const MAILBOX_SENDERS_MAX = 256;

/** The message after leaving mail for a remote. */
export const LEFT_IN_MAILBOX_TEXT = 'offline; the commits for it wait in its mailbox at the relay';

export interface CollectedMail {
  /** The number of new commits. */
  readonly added: number;
  readonly rejected: readonly RejectedRun[];
}

export const NO_MAIL: CollectedMail = { added: 0, rejected: [] };

type MailContext = Pick<ExchangeContext, 'context' | 'here' | 'shared'>;

/**
 * Messages that an open copy needn't read again, by mailbox. `--follow` looks into the same
 * mailboxes repeatedly. The next command reads them again, and reports what it refuses.
 */
const uselessIn = new WeakMap<Replica, Map<string, MailboxSession['useless']>>();

/**
 * Makes sure that the remote's mailbox has everything that it lacks. False if the device has no
 * mailbox.
 */
async function leaveMail(
  { context, here: { replica }, shared }: MailContext,
  remote: Remote,
  address: RelayAddress,
): Promise<boolean> {
  const { storage, clock, rng } = replica.ports;
  const remembered = await loadRemoteState(storage, remote.name);
  // Without an earlier exchange through a relay, uses the remote's state from any other exchange.
  const known = (await loadRelayPeerVector(storage, address.device)) ?? remembered?.have ?? [];
  /** Stores the state that a receipt gives, as after an exchange with the remote. */
  const recordReceipt = (have: DepositedItems['have']): Promise<void> =>
    saveRemoteState(replica.ports, remote.name, have);
  // The state may come from an exchange under another name or address.
  if (!vectorCovers(vectorOf(remembered?.have ?? []), vectorOf(known))) await recordReceipt(known);
  const store = shared.store();
  const stateFile = remoteStatePath(remote.name, 'mailbox');
  const sending = {
    have: await shared.read(() => store.have()),
    bundle: async (since: DepositedItems['have']) =>
      shared.read(() => bundleForMailbox(store, since)),
    keep: async ({ known: confirmed, left: now }: MailSenderState) => {
      await saveRelayPeerVector(storage, address.device, confirmed);
      if (confirmed !== known) await recordReceipt(confirmed);
      await writeJsonCache(storage, stateFile, now);
    },
    nowMs: clock.wallMs(),
    rng,
  };
  // What earlier deposits contained. If this record is lost, some commits are just mailed twice.
  const left = {
    ...NOTHING_DEPOSITED,
    ...(await readJsonCache<DepositedItems>(storage, stateFile)),
  };
  const ends = { from: replica.device, to: address.device };
  const deposited = await withMailbox(context, replica, address, ends, (end) =>
    depositMail(end, { known, left }, sending),
  );
  return deposited !== null;
}

/**
 * Collects mail that others left here for this device. Includes mail from `named`, even if this
 * device has never met them.
 */
export async function collectMail(
  context: Context,
  shared: SharedReplica,
  relay: RelayLocation,
  named: readonly DeviceId[] = [],
): Promise<CollectedMail> {
  const { replica } = shared;
  const { device, ports } = replica;
  const store = shared.store();
  let added = 0;
  const rejected: RejectedRun[] = [];
  for (const from of await sendersTo(shared, named)) {
    const took = await withMailbox(context, replica, relay, { from, to: device }, (end) =>
      importMailDeposits(store, end, ports.rng, rejected),
    );
    added += took ?? 0;
    await forgetForkedLogs(shared.replica, from, rejected);
  }
  return { added, rejected };
}

/** Makes the next mail to a device carry the whole of its forked logs, so that it can repair them. */
async function forgetForkedLogs(
  { ports: { storage } }: Replica,
  device: DeviceId,
  rejected: readonly RejectedRun[],
): Promise<void> {
  const forked = new Set(forkedRanges(rejected).map(logKey));
  if (forked.size === 0) return;
  const known = (await loadRelayPeerVector(storage, device)) ?? [];
  const others = known.filter((log) => !forked.has(logKey(log)));
  await saveRelayPeerVector(storage, device, others);
}

/**
 * The devices whose mailboxes to check: `named`, devices met earlier, and authors of commits here.
 * A device that was met may have its first commits in the mail.
 */
async function sendersTo(
  shared: SharedReplica,
  named: readonly DeviceId[],
): Promise<readonly DeviceId[]> {
  const { device, ports } = shared.replica;
  const have = await shared.read(() => shared.store().have());
  const met = await knownPeerDevices(ports.storage);
  const devices = new Set([...named, ...met, ...have.map(({ dev }) => dev)]);
  devices.delete(device);
  return [...devices].slice(0, MAILBOX_SENDERS_MAX);
}

/** Null if the device's id isn't a valid key. */
async function withMailbox<T>(
  context: Context,
  replica: Replica,
  relay: RelayLocation,
  { from, to }: Pick<MailboxKeys, 'from' | 'to'>,
  use: (end: MailboxSession) => Promise<T>,
): Promise<T | null> {
  const { seed } = await deviceKey(context);
  const mailbox = deriveMailboxKeys(seed, from, to, replica.ws);
  if (mailbox === null) return null;
  const name = `${showRelayLocation(relay)}/${mailbox.key.publicKey}`;
  const byMailbox = uselessIn.getOrInsertComputed(replica, () => new Map());
  const useless = byMailbox.getOrInsertComputed(name, () => new Map<string, string>());
  const greeted = await greetRelay(context.network, relay);
  try {
    return await use({ mailbox, seed, open: await openMailbox(greeted, mailbox.key), useless });
  } finally {
    greeted.connection.close();
  }
}

/**
 * Collects mail at the remote's relay before connecting to the remote. Throws
 * `unreachable` if the relay doesn't respond, so that the caller doesn't wait for
 * the same relay again.
 */
export async function collectMailBeforeSession(
  { context, shared }: MailContext,
  { mailbox: address }: Endpoint,
  mode: SyncMode,
): Promise<CollectedMail> {
  if (address === null || mode === 'push') return NO_MAIL;
  try {
    return await collectMail(context, shared, address, [address.device]);
  } catch (error) {
    // Connecting to the remote reports any other problem with the relay.
    if (!hasCode(error, 'unreachable') || hasReason(error, ...RELAY_SILENT)) throw error;
    return NO_MAIL;
  }
}

const RELAY_SILENT = ['no_connection', 'no_tls', 'no_answer'];

/**
 * Leaves mail for an absent device that lacks something. False if mail can't reach it. Throws
 * `unreachable` if the mailbox is full, `denied` if the device's right has ended.
 */
export async function leaveMailIfOffline(
  mailContext: MailContext,
  { remote, mailbox: address }: Endpoint,
  mode: SyncMode,
  error: WnError | null,
): Promise<boolean> {
  if (address === null || mode === 'pull' || !isDeviceUnavailableError(error)) return false;
  const { replica } = mailContext.here;
  if (hasLostReadRight(replica, address.device)) {
    throw remoteLacksRightError(replica, remote, address.device, error);
  }
  try {
    return await leaveMail(mailContext, remote, address);
  } catch (fault) {
    if (!hasCode(fault, 'unreachable') || hasReason(fault, 'full')) throw fault;
    return false;
  }
}

/**
 * True if this copy knows the device and its right to read has ended. An unknown device may have
 * joined just now.
 */
export function hasLostReadRight({ authority, ports }: Replica, device: DeviceId): boolean {
  const acting = [...authority.actingCaps(device, ports.clock.wallMs())];
  const isKnown = authority.deviceOf(device).caps.length > 0;
  return isKnown && !acting.some(({ cap }) => hasRights(cap.act, RIGHT_BITS.read));
}
