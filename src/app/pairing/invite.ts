/**
 * The inviter's side of a pairing. It prints nothing, and opens the repository only when it needs
 * it, so a server can run it as well as `wn pair`. The context's interruption cancels it.
 */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { utf8 } from '../../core/bytes.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import {
  NAME_BYTES_MAX,
  TICKET_ADDRESS_BYTES_MAX,
  TICKET_ADDRESSES_MAX,
} from '../../core/limits.js';
import { signerFromSeed, type Signer } from '../../core/model/crypto.js';
import { showWallTime } from '../../core/model/hlc.js';
import type { DeviceId } from '../../core/model/ids.js';
import { waitAtMost } from '../../core/retry.js';
import { corrected, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { whenAborted } from '../../core/listeners.js';
import { Multiplexer } from '../../node/net/multiplexer.js';
import type { PairingChannel } from '../../sync/pairing/channel.js';
import { checkPairingProof, signPairing } from '../../sync/pairing/handshake.js';
import type { PairingMessageOf } from '../../sync/pairing/messages.js';
import { drawPairingWords, meetingPlaceOf } from '../../sync/pairing/words.js';
import { withoutLocalDetails } from '../../sync/session/refusal.js';
import { refreshRoster } from '../members/decide.js';
import { addPairedDevice } from '../members/pairedDevice.js';
import { showRelayLocation } from '../remotes/connect/address.js';
import { NO_INTERNET_HINT } from '../remotes/connect/discovery.js';
import { pushStorageKeysForTicket } from '../remotes/pushForNewDevice.js';
import type { DelegationOptions } from '../rights/delegation.js';
import { grantToDevice, signGrant, type DeviceGrant } from '../rights/grant.js';
import { WorkingCopyHost } from '../servers/copyHost.js';
import type { Context } from '../workspace/context.js';
import { interruptedError, toWnError } from '../workspace/failure.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { deviceKey, withRepositoryAt } from '../workspace/repository.js';
import { PairingInvitation } from './invitation.js';
import { wayFailureText, type MeetingHost, type MeetingWay } from './meetingWays.js';

/** Once one way listens, the words wait this long for the others. */
const SLOW_WAY_MS = 3_000;
/** The joiner fetches the workspace, and then sends the commit that names it. */
const SESSIONS_MAX = 2;

export interface PairingOptions extends DelegationOptions {
  /** The member who gets the device. The options of a delegation don't count then. */
  readonly member: string | null;
  readonly ways: readonly MeetingWay[];
  /** Addresses that become remotes of the new copy. */
  readonly via: readonly string[];
  /** The workspace's name for the joiner. Null for its name here. */
  readonly name: string | null;
  /** Receives failed tries, and ways that don't work. */
  readonly warn: (text: UserText) => void;
  /** Called before the transfer, which the joiner could drag out to stay unseen. */
  readonly onGranted: (grant: DeviceGrant) => void;
}

export interface OpenPairing {
  readonly words: string;
  /** The ways that listen so far. */
  readonly ways: readonly MeetingWay[];
  readonly expires: string;
  /** Settles once all ways are closed. Rejects with `denied`, `expired` or `interrupted`. */
  readonly joined: Promise<PairedDevice>;
}

export interface PairedDevice extends DeviceGrant {
  /** Present if the device now belongs to this member. */
  readonly member?: string;
  /** False if the device has its right, but didn't fetch the whole workspace. */
  readonly fetched: boolean;
}

/** Throws `denied` if this device can't grant these rights, and `unreachable` if no way works. */
export async function startPairing(
  context: Context,
  location: RepositoryLocation,
  options: PairingOptions,
): Promise<OpenPairing> {
  const { clock, rng, interruption } = context;
  const [words, seed] = [drawPairingWords(rng), rng.bytes(32)];
  const ownKey = signerFromSeed(seed).publicKey;
  const inviter = await withRepositoryAt(context, location, async (repository) => {
    // A grant that nobody gets: a missing right must show before somebody types the words.
    if (options.member === null) await signGrant(repository, ownKey, options);
    else await refreshRoster(context, repository, { timeoutMs: STRONG_TIMEOUT_MS });
    const { ws: workspace, config } = repository.replica;
    const { name: deviceName } = await deviceKey(context, location);
    const signer = await repository.signer();
    return { signer, deviceName, workspace, name: options.name ?? config.name };
  });
  checkFitsOffer(inviter.name, options.via);
  const listening: MeetingWay[] = [];
  const invitation = new PairingInvitation<PairedDevice>({
    words,
    ownKey,
    clock,
    rng,
    admit: async (channel, key, spend) => {
      const request = await offerWorkspace(channel, key, { ...inviter, ways: listening }, options);
      if (request === null) return null;
      spend();
      return grantAndServe(context, location, channel, request, options);
    },
    onFailedTry: (why, triesLeft) => {
      const what = why === 'left' ? 'had the right words, but didn’t join' : 'tried wrong words';
      options.warn(`a device ${what}; ${triesLeftText(triesLeft)}`);
    },
  });
  const cancel = (): void => invitation.cancel(interruptedError());
  const stopWatching = whenAborted(interruption.signal, cancel);
  const host: MeetingHost = {
    place: meetingPlaceOf(words),
    seed,
    answer: (channel) => invitation.answer(channel),
  };
  const failures = new Map<MeetingWay, string>();
  let isAnnounced = false;
  const opening = options.ways.map(async (way) => {
    const close = await way.listen(host).catch(rethrowIfBug);
    if (close instanceof WnError) {
      failures.set(way, wayFailureText(way, close));
      if (isAnnounced && way.name !== 'lan') options.warn(wayFailureText(way, close));
      throw close;
    }
    listening.push(way);
    return close;
  });
  const settled = Promise.allSettled(opening);
  const joined = invitation.outcome.finally(async () => {
    stopWatching();
    await Promise.allSettled(opening.map(async (close) => (await close)()));
  });
  // The caller can't wait for `joined` before this function returns.
  joined.catch(() => undefined);
  await Promise.any(opening).catch(() =>
    invitation.end(noWayError([...failures.values()], options)),
  );
  await waitAtMost(clock, SLOW_WAY_MS, settled);
  if (listening.length === 0 || interruption.signal.aborted) await joined;
  isAnnounced = true;
  // Many machines have no local network, so that is worth a warning only without another way.
  for (const [{ name }, why] of failures) if (name !== 'lan') options.warn(why);
  const expires = showWallTime(invitation.expiresMs);
  return { words: words.join('-'), ways: [...listening], expires, joined };
}

export function triesLeftText(triesLeft: number): string {
  return triesLeft === 1 ? '1 try is left' : `${triesLeft} tries are left`;
}

interface Inviter extends Pick<PairingMessageOf<'offer'>, 'deviceName' | 'workspace' | 'name'> {
  readonly signer: Signer;
  readonly ways: readonly MeetingWay[];
}

/** An offer has the limits of a ticket. */
function checkFitsOffer(name: string, via: readonly string[]): void {
  const fits =
    utf8(name).byteLength <= NAME_BYTES_MAX &&
    via.length <= TICKET_ADDRESSES_MAX &&
    via.every((address) => utf8(address).byteLength <= TICKET_ADDRESS_BYTES_MAX);
  if (fits) return;
  throw new WnError('too_large', 'name and addresses are too long for a pairing', {
    safe: 'nothing was changed',
    hint: 'give fewer or shorter addresses (--via), or a shorter name (--name)',
  });
}

/** Returns null if the joiner leaves, as it does if its folder is taken. */
async function offerWorkspace(
  channel: PairingChannel,
  key: Uint8Array,
  { signer, ways, ...names }: Inviter,
  { via }: PairingOptions,
): Promise<PairingMessageOf<'request'> | null> {
  const relay = ways.find((way) => way.relay !== null)?.relay ?? null;
  try {
    await channel.send({
      type: 'offer',
      ...names,
      device: signer.publicKey,
      proof: signPairing(signer, 'inviter', key),
      relay: relay && showRelayLocation(relay),
      addresses: via,
    });
    const request = await channel.receive('request');
    checkPairingProof(request, 'joiner', key);
    return request;
  } catch (error) {
    rethrowIfBug(error);
    return null;
  }
}

async function grantAndServe(
  context: Context,
  location: RepositoryLocation,
  channel: PairingChannel,
  { device, deviceName: name }: PairingMessageOf<'request'>,
  options: PairingOptions,
): Promise<PairedDevice> {
  const granted = await withRepositoryAt(context, location, (repository) =>
    options.member === null
      ? grantToDevice(repository, { device, name }, options)
      : addPairedDevice(context, repository, options.member, { device, name }),
  ).catch(async (error: unknown) => {
    await channel
      .send({ type: 'refused', why: withoutLocalDetails(rethrowIfBug(error)).message })
      .catch(rethrowIfBug);
    throw error;
  });
  options.onGranted(granted);
  const fetched = await serveSessions(context, location, channel, device).catch(rethrowIfBug);
  if (fetched instanceof WnError) options.warn(fetched.message);
  const unreached = await withRepositoryAt(context, location, (repository) =>
    pushStorageKeysForTicket(context, repository, options.via),
  );
  unreached.forEach(options.warn);
  return { ...granted, fetched: fetched === true };
}

/**
 * Serves the joiner on the pairing's connection, since another one could take 20 seconds of hole
 * punching. Returns true if the joiner has fetched the workspace.
 */
async function serveSessions(
  context: Context,
  location: RepositoryLocation,
  channel: PairingChannel,
  device: DeviceId,
): Promise<boolean> {
  await channel.send({ type: 'granted' });
  const host = new WorkingCopyHost(context, location);
  const sessions: Promise<WnError | null>[] = [];
  const multiplexer = new Multiplexer(
    channel.remainder(device),
    false,
    context.clock,
    (session) => {
      if (sessions.length >= SESSIONS_MAX) return multiplexer.close();
      sessions.push(host.answer(session, 'the new device').catch(toWnError));
    },
  );
  await multiplexer.run();
  const [fetch] = await Promise.all(sessions);
  if (fetch instanceof WnError) throw fetch;
  return fetch === null;
}

function noWayError(failures: readonly string[], { ways, member }: PairingOptions): WnError {
  const byRelay = corrected('pair', { flags: { relay: 'ADDRESS' } });
  const next = ways.every(({ name }) => name === 'lan')
    ? say`${NO_INTERNET_HINT}; or name a relay with ${byRelay}`
    : say`check the network, name a relay with ${byRelay}`;
  const why = failures.length === 0 ? '' : ` (${failures.join('; ')})`;
  const byFile = say`an invitation with ${wn('member invite', member === null ? [] : [member])}`;
  return new WnError('unreachable', `no other device can reach this one${why}`, {
    safe: 'nothing was changed',
    hint: say`${next}, or make ${byFile}`,
  });
}
