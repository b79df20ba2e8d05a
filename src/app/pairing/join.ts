/** The joiner's side of a pairing: gets its right, fetches the workspace, and keeps the way there. */
import { commandName, unfinished } from '../../core/hints/commandName.js';
import { countFiles } from '../results/fileCount.js';
import { orNull, withHint, WnError, rethrowIfBug } from '../../core/errors.js';
import { CHANNEL_LINGER_MS } from '../../core/limits.js';
import { signerFromSeed } from '../../core/model/crypto.js';
import { showDevice, showId } from '../../core/model/ids.js';
import type { SecureChannel } from '../../core/ports.js';
import { waitAtMost } from '../../core/retry.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Connection } from '../../node/net/connection.js';
import { Multiplexer } from '../../node/net/multiplexer.js';
import { checkPairingProof, signPairing } from '../../sync/pairing/handshake.js';
import type { PairingMessageOf } from '../../sync/pairing/messages.js';
import type { PairingWords } from '../../sync/pairing/words.js';
import {
  createCopyFrom,
  safeFolderName,
  targetFolder,
  warnIfNested,
  type JoinOrCloneOptions,
} from '../copies/adopt.js';
import { isNonEmptyFolder } from '../copies/create.js';
import { findExistingCopy, type JoinResult } from '../copies/renewal.js';
import {
  normaliseAddress,
  parseRelayLocation,
  showDhtAddress,
  showHostPort,
  showLanAddress,
  showRelayAddress,
} from '../remotes/connect/address.js';
import { knownRelays } from '../remotes/connect/discovery.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { deleteRemoteState, dropRemote, withRemote } from '../remotes/remotes.js';
import type { Context } from '../workspace/context.js';
import { findRepository, repositoryLocationAt } from '../workspace/location.js';
import { deviceKey, withRepositoryAt, type Repository } from '../workspace/repository.js';
import { lastEnd } from '../results/grantEnd.js';
import { withInviter, type InviterConnection } from './findInviter.js';
import type { MeetingWay } from './meetingWays.js';
import { needsTakeOver, takeOverCopy } from '../copies/takeOver.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';
import { warnOfGaps } from '../remotes/shortfalls.js';

export interface PairedJoinResult extends JoinResult {
  readonly files: number;
  readonly inviter: { readonly device: string; readonly name: string };
  /** The way by which the two devices met. */
  readonly way: MeetingWay['name'];
}

type Offer = PairingMessageOf<'offer'>;
type CopyOptions = Pick<JoinOrCloneOptions, 'dir' | 'settings'>;

/**
 * Makes a copy in `dir`, by default in a new folder with the workspace's name. If this device has a
 * copy already, that copy gets the right and syncs. Throws `denied`, `unreachable` and `exists`.
 */
export async function joinByWords(
  context: Context,
  words: PairingWords,
  { dir, ways, settings = {} }: CopyOptions & { readonly ways: readonly MeetingWay[] },
): Promise<PairedJoinResult> {
  // A bad folder or an unreadable key must not cost a try.
  if (dir !== undefined) isNonEmptyFolder(resolveTyped(context.cwd, dir));
  await deviceKey(context, null);
  return withInviter(context, words, ways, async (inviter) => {
    const offer = await inviter.channel.receive('offer');
    checkPairingProof(offer, 'inviter', inviter.key);
    const joined = await acceptOffer(context, inviter, offer, { dir, settings });
    const { device, deviceName: name } = offer;
    return { ...joined, inviter: { device: showDevice(device), name }, way: inviter.way.name };
  });
}

async function acceptOffer(
  context: Context,
  { channel, key, way }: InviterConnection,
  offer: Offer,
  { dir, settings }: Required<CopyOptions>,
): Promise<JoinResult & { readonly files: number }> {
  const { workspace, name } = offer;
  const folder = safeFolderName(name);
  const copy = await findExistingCopy(context, { ws: workspace }, dir, folder);
  const root = copy?.root ?? targetFolder(context, dir, folder);
  if (copy === null && dir === undefined) await warnIfNested(context, root, null);
  const { seed, name: deviceName } = await deviceKey(context, copy);
  const signer = signerFromSeed(seed);
  const device = signer.publicKey;
  if (device === offer.device) throw sameDeviceError();
  const isTakeOver = copy !== null && (await needsTakeOver(context, copy));
  const proof = signPairing(signer, 'joiner', key);
  await channel.send({ type: 'request', device, deviceName, proof });
  // The inviter may have to wait for its repository's lock.
  await channel.receive('granted', 4 * context.lockTimeoutMs + 60_000);
  const url = addressOf(offer, way);
  const joined = await withSessions(context, channel.remainder(offer.device), async (open) => {
    if (copy === null) {
      const config = { workspace, name, device, remotes: [], settings };
      const initial = { config, joining: { deviceName, caps: [] } };
      return createCopyFrom(context, root, initial, { name: 'origin', url }, open).catch(
        (error: unknown) => {
          throw repositoryLocationAt(root) === null ? error : withPairAgainHint(error, root);
        },
      );
    }
    const takenOver = isTakeOver && { note: await takeOverCopy(context, copy) };
    const commits = await withRepositoryAt(context, copy, (repository) =>
      syncOnce(context, repository, url, open()),
    );
    return {
      workspace: showId(workspace),
      name,
      path: root,
      commits,
      device: deviceName,
      ...takenOver,
    };
  });
  return withRepositoryAt(context, findRepository(root, {}), async (repository) => {
    await keepWays(context, repository, offer, way);
    const { replica } = repository;
    return {
      ...joined,
      expires: lastEnd(replica.author.allHeld),
      files: countFiles(replica.view),
    };
  });
}

/** Lets `work` open sync sessions on the pairing's connection. */
async function withSessions<Result>(
  { clock }: Context,
  channel: SecureChannel,
  work: (open: () => Connection) => Promise<Result>,
): Promise<Result> {
  const multiplexer = new Multiplexer(channel, true, clock, (session) => void session.close());
  const running = multiplexer.run();
  const sessions: Connection[] = [];
  const open = (): Connection => {
    const session = multiplexer.open();
    sessions.push(session);
    return session;
  };
  try {
    const result = await work(open);
    // Otherwise the inviter could miss the end of the last session, and report a failure.
    await waitAtMost(clock, CHANNEL_LINGER_MS, Promise.all(sessions.map((each) => each.gone())));
    return result;
  } finally {
    multiplexer.close();
    await running;
  }
}

/** The inviter's address by the way that has just worked. */
function addressOf(
  { device, workspace }: Offer,
  { name, relay }: Pick<MeetingWay, 'name' | 'relay'>,
): string {
  if (relay !== null) return showRelayAddress({ kind: 'relay', ...relay, device, workspace });
  return name === 'dht' ? showDhtAddress(device, workspace) : showLanAddress(device);
}

/** Returns the number of commits received. */
async function syncOnce(
  context: Context,
  repository: Repository,
  url: string,
  opened: Connection,
): Promise<number> {
  // Longer than the name of a configured remote may be, so that it replaces no stored state.
  const remote = { name: `pairing-${repository.replica.ws}`, url };
  const { ends, verdict } = await exchangeWithRemotes(
    context,
    repository,
    [remote],
    'sync',
    'everything',
    { opened },
  );
  await deleteRemoteState(repository.replica, remote.name);
  if (verdict.totalFailure !== null) throw verdict.totalFailure;
  await warnOfGaps(context, verdict);
  return ends[0]?.received ?? 0;
}

/**
 * Stores how to reach the inviter again: its addresses as remotes, and the local network as a
 * setting. As a remote, the local network would fail whenever this device is somewhere else.
 */
async function keepWays(
  context: Context,
  { replica }: Repository,
  offer: Offer,
  way: MeetingWay,
): Promise<void> {
  const relay = orNull(() => parseRelayLocation(offer.relay ?? ''));
  const known = [...knownRelays(context, replica.config), way.relay].filter((one) => one !== null);
  const isNewRelay = relay !== null && !known.map(showHostPort).includes(showHostPort(relay));
  const inLan = showLanAddress(offer.device);
  const urls = [
    addressOf(offer, way),
    ...(isNewRelay ? [addressOf(offer, { name: 'relay', relay })] : []),
    ...offer.addresses.flatMap((url) => orNull(() => normaliseAddress(url, context.cwd)) ?? []),
  ].filter((url) => url !== inLan);
  // A new copy has this remote during its first transfer.
  const hasLanOrigin = replica.config.remotes.some(
    ({ name, url }) => name === 'origin' && url === inLan,
  );
  if (hasLanOrigin) await dropRemote(replica, 'origin');
  const isLan = way.name === 'lan' || hasLanOrigin;
  await replica.transact(() =>
    replica.configure((config) => ({
      ...config,
      remotes: urls.reduce((all, url) => withRemote(all, { url }), config.remotes),
      settings: isLan ? { 'discovery.lan': true, ...config.settings } : config.settings,
    })),
  );
}

/** `wn pull` would need a device that listens, and `wn pair` has stopped. */
function withPairAgainHint(error: unknown, root: string): WnError {
  const hint = say`what arrived is kept; run ${elsewhere(wn('pair'))} again on the other device, and here: ${wn('join', ['WORDS', root])}`;
  return withHint(rethrowIfBug(error), hint);
}

function sameDeviceError(): WnError {
  return new WnError(
    'usage',
    `${commandName('pair')} runs on this same device, which is a member already`,
    {
      safe: 'nothing was changed',
      hint: say`run ${elsewhere(wn('join'))} on the other device, or make a second copy here with ${unfinished('clone')}`,
    },
  );
}
