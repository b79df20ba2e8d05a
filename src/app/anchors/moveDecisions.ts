/**
 * Lets a storage decide, and takes the decisions back from it. Both are one entry, a move, so claims
 * and tokens stay. Between a storage and anchors, the way leads over this repository.
 */
import { runForMove } from '../../consensus/ledger/appender.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { CertifiedRun } from '../../consensus/ledger/stagedAppend.js';
import { STRONG_ADDRESS_BYTES_MAX } from '../../consensus/limits.js';
import { STORAGE_DEVICE } from '../../consensus/strong/configuration.js';
import type { EntitledSigner } from '../../consensus/strong/deviceProof.js';
import type { Member } from '../../consensus/strong/types.js';
import { toHex, utf8 } from '../../core/bytes.js';
import { withHint, WnError, rethrowIfBug } from '../../core/errors.js';
import { FORMAT_WITH_MOVES } from '../../core/model/op.js';
import { elsewhere, shell, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import type { Remote } from '../../repo/config/api.js';
import { SEAT_BYTES } from '../../repo/strong/api.js';
import { beginSlotLog } from '../../sync/storage/beginSlots.js';
import { loadStorageState } from '../../sync/storage/memory.js';
import { slotWriterName } from '../../sync/storage/names.js';
import type { SyncMode } from '../../sync/session/frames.js';
import type { ConsensusClient } from '../group/client.js';
import { voterRemotes } from '../group/contacts.js';
import { refusalFor } from '../group/requests/refusals.js';
import { noteDecided } from '../group/rollback.js';
import { decidingSshRemoteOf } from '../group/sshVoter.js';
import { isWnUrl } from '../remotes/connect/address.js';
import { openStorage } from '../remotes/connect/openStorage.js';
import {
  decidingRemoteOf,
  leadsToStorage,
  type StorageRemote,
  storageAddressOf,
} from '../remotes/decidingStorage.js';
import { exchangeWithRemotes, type ExchangeOptions } from '../remotes/exchangeAll.js';
import { currentRemotes } from '../remotes/learnedRemotes.js';
import { slotSealingInputs } from '../remotes/overStorage.js';
import { putRemote } from '../remotes/remotes.js';
import type { Repository } from '../workspace/repository.js';
import { collectDecisions } from './collectDecisions.js';
import { warnOfLastCopy } from '../remotes/lastCopyWarning.js';
import { saveLastCopies } from './lastCopies.js';
import { handOver, isAcceptedMove } from './seatCall.js';
import { checkNoOtherRepositoryVotes, takeOver } from './takeOver.js';
import { adminOf, ownSeat } from './votingRight.js';
import { throwOrWarn } from '../remotes/shortfalls.js';
import type { ExchangeNeed } from '../remotes/exchangeVerdict.js';

/**
 * Throws `usage` for a storage that can't decide, `denied`, `conflict` or `unreachable`. After a
 * failure, a second call continues where the first one stopped. A `remote` that isn't configured is
 * added once the storage has passed its test. Returns notes for the user.
 */
export async function letStorageDecide(
  group: ConsensusClient,
  remote: Remote,
  storage: StorageAddress,
  timeoutMs: number,
): Promise<UserText[]> {
  const { context, repository } = group;
  const { replica } = repository;
  checkAddress(remote, storage);
  const admin = await adminOf(repository);
  await exchangeWithDecider(group, remote, 'pull', 'bestEffort');
  // A deciding storage that this copy has only just heard of must not look as if the user removed it.
  await currentRemotes(replica);
  const [present, former] = [decidingRemoteOf(repository), await placesInUse(group)];
  const isSame = present !== null && leadsToStorage(present.url, storage);
  if (present === null) await checkNoOtherRepositoryVotes(group);
  const notes: UserText[] = [];
  const renamed = isSame ? undefined : await asRenamedStorage(group, remote, timeoutMs);
  await exchangeWithDecider(group, remote, 'sync', 'bestEffort');
  if (!isSame || !(await group.route.storage.takesThisClock(timeoutMs))) {
    const seat = toHex(replica.ports.rng.bytes(SEAT_BYTES));
    const open = () => openStorage(context, storage, repository, remote.name, { isCached: false });
    await beginSlotLog(open, remote.name, seat, await slotSealingInputs(repository, remote));
    await putRemote(replica, remote);
    const to = { device: STORAGE_DEVICE, seat, address: addressForAll(remote, storage) };
    if (present === null) {
      notes.push(...(await replaceAnchors(group, timeoutMs)));
      await moveFromHere(group, to, admin);
    } else await moveFromStorage(group, to, admin, timeoutMs, renamed);
    await announceFormat(repository, 'A storage');
  }
  const others = former.filter(({ url }) => !leadsToStorage(url, storage));
  if (renamed === undefined) notes.push(...(await tellFormerPlaces(group, others)));
  else notes.push(renamedNote(renamed, addressForAll(remote, storage)));
  await sendMove(group, remote);
  await currentRemotes(replica);
  return notes;
}

/** The last step of a move. It is decided here already, whatever fails now. */
export async function sendMove(group: ConsensusClient, remote: Remote): Promise<void> {
  await exchangeWithDecider(group, remote, 'sync', 'everything').catch((error: unknown) => {
    const hint = say`${remote.name} decides once it has synced, so run: ${wn('sync')}`;
    throw withHint(rethrowIfBug(error), hint);
  });
}

/** Makes this repository the only voter, whoever decides now. Otherwise like `letStorageDecide`. */
export async function letRepositoryDecide(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<readonly UserText[]> {
  const former = await placesInUse(group);
  const notes = await gatherDecisionsHere(group, timeoutMs);
  return [...notes, ...(await tellFormerPlaces(group, former))];
}

/** Like `letRepositoryDecide`, but doesn't tell the former places. */
export async function gatherDecisionsHere(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<readonly UserText[]> {
  if (decidingRemoteOf(group.repository) !== null) await takeDecisionsBack(group, timeoutMs);
  return replaceAnchors(group, timeoutMs);
}

/** Returns a warning for each anchor that may still have the last copy of something. */
async function replaceAnchors(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<readonly UserText[]> {
  const { voters } = (await group.ledger()).state.configuration;
  await takeOver(group, timeoutMs);
  const warnings: UserText[] = [];
  for (const anchor of voters.filter(({ address }) => address !== '')) {
    const warning = await saveLastCopies(group, anchor, timeoutMs);
    if (warning === null) continue;
    warnings.push(warning);
    if (group.context.quiet) await warnOfLastCopy(group.context, warning);
  }
  return warnings;
}

/** `isLost` marks a place that a recovery has given up. Nobody expects it to answer. */
type PlaceInUse = Remote & { readonly isLost?: boolean };

/** Where members look for decisions. After an interrupted move, only the remotes name the anchors. */
export async function placesInUse(group: ConsensusClient): Promise<readonly PlaceInUse[]> {
  const { repository } = group;
  const { configuration, successions } = (await group.ledger()).state;
  const isLost = successions.at(-1)?.index === configuration.index;
  const alone = decidingRemoteOf(repository) ?? decidingSshRemoteOf(repository, configuration);
  const { remotes, knownAnchors = [] } = repository.replica.config;
  const deciding = alone ? [alone] : voterRemotes(repository, configuration);
  const known = remotes.filter((one) => knownAnchors.includes(one.url) && !deciding.includes(one));
  return [...new Set(deciding), ...known.map((one) => ({ ...one, isLost }))];
}

/**
 * Members and tickets may know only the places that decided until now, and find the move there.
 * Returns a note for each place that failed, unless it is lost.
 */
export async function tellFormerPlaces(
  { context, repository }: ConsensusClient,
  places: readonly PlaceInUse[],
): Promise<readonly UserText[]> {
  if (places.length === 0) return [];
  const { verdict } = await exchangeWithRemotes(
    context,
    repository,
    places,
    'sync',
    'commitsAccepted',
  );
  return places.flatMap(({ name, url, isLost = false }) => {
    const error = verdict.shortfalls.find((each) => each.name === name)?.error ?? null;
    if (error === null || isLost) return [];
    // A former anchor ceases to be a remote once others vote.
    const next = isWnUrl(url)
      ? say`run this once it answers: ${shell`${wn('remote add', ['former', url])} && ${wn('sync', ['former'])}`} && ${wn('remote remove', ['former'])}`
      : say`run ${wn('sync')} once it answers`;
    return [
      say`couldn’t tell ${name} who decides now: ${error.message}; if members still use it, ${next}`,
    ];
  });
}

function renamedNote({ inPlaceOf = '' }: StorageRemote, address: string): UserText {
  return say`it continues the decisions of ${inPlaceOf}, which nobody may use any more; on other copies, run: ${elsewhere(wn('remote set-url', ['NAME', address]))}`;
}

/**
 * Returns `remote` in the place of the deciding storage, if that storage's files have moved there.
 * A mirror has the same files, and deciding there would fork the log. So the old address must say
 * that they are gone, or the user must have taken it out of the remotes. Otherwise throws the
 * old address's error.
 */
async function asRenamedStorage(
  group: ConsensusClient,
  remote: Remote,
  timeoutMs: number,
): Promise<StorageRemote | undefined> {
  const { repository } = group;
  const { strong, ports, config } = repository.replica;
  const [{ storage }, old] = [strong, decidingRemoteOf(repository)];
  if (storage === null || old === null) return undefined;
  const { segments } = await loadStorageState(ports.storage, remote.name);
  if (!segments.some(({ writer }) => writer === slotWriterName(storage.seat))) return undefined;
  const fault = await group.refresh(timeoutMs).catch(rethrowIfBug);
  if (!(fault instanceof WnError)) return undefined;
  const { code } =
    fault.cause instanceof WnError && fault.code === 'no_quorum' ? fault.cause : fault;
  // A Git host gives the same answer for a private repository that the token may not see.
  const isMissing = code === 'not_found' && storageAddressOf(old.url)?.kind !== 'git-https';
  const isGone = fault.details['reason'] === 'slots_lost' || isMissing;
  const isGivenUp =
    ['unreachable', 'denied', 'not_found'].includes(code) &&
    config.remotes.every(({ name }) => name !== old.name);
  if (!isGone && !isGivenUp) throw fault;
  // If the files were copied too early, another copy's newer entries make the move fail.
  await collectDecisions(group, timeoutMs);
  return { ...remote, inPlaceOf: storage.address };
}

/** Makes this repository the only voter again. Throws `denied`, `no_quorum` or `unknown_outcome`. */
export async function takeDecisionsBack(group: ConsensusClient, timeoutMs: number): Promise<void> {
  const admin = await adminOf(group.repository);
  await moveFromStorage(group, await ownSeat(group.repository.replica), admin, timeoutMs);
}

/** The log goes to all members, and into receipts. The user in `https://TOKEN@host/…` may be a secret. */
function addressForAll({ url }: Remote, { kind }: StorageAddress): string {
  return kind === 'git-https' ? url.replace(/\/\/[^/]*@/, '//') : url;
}

function checkAddress({ name, url }: Remote, { kind }: StorageAddress): void {
  if (kind === 'folder') {
    throw new WnError(
      'usage',
      `${name} can’t decide: a folder that another program syncs accepts two files of one name`,
      { safe: 'nothing was changed', hint: 'use a Git repository, a bucket or a folder by SFTP' },
    );
  }
  if (utf8(url).byteLength <= STRONG_ADDRESS_BYTES_MAX) return;
  throw new WnError('too_large', `the address of ${name} is too long for the strong log`, {
    safe: 'nothing was changed',
    hint: `it may have ${STRONG_ADDRESS_BYTES_MAX} bytes`,
  });
}

/** Makes `to` the only voter in place of this repository. Throws `conflict` or `denied`. */
export async function moveFromHere(
  group: ConsensusClient,
  to: Omit<Member, 'id'>,
  admin: EntitledSigner,
): Promise<void> {
  const isMoved = await handOver(group, (state, voter) =>
    accepted(group, runForMove(state, to, admin, voter)),
  );
  if (!isMoved) throw changedMeanwhile();
}

async function moveFromStorage(
  group: ConsensusClient,
  to: Omit<Member, 'id'>,
  admin: EntitledSigner,
  timeoutMs: number,
  renamed?: StorageRemote,
): Promise<void> {
  const { replica } = group.repository;
  const isMoved = ({ state }: Ledger): boolean => state.configuration.voters[0]?.seat === to.seat;
  await group.route.storage.append(
    async ({ state }, now) =>
      accepted(group, runForMove(state, to, admin, { ...admin, ...(await now()) })),
    isMoved,
    timeoutMs,
    renamed,
  );
  const ledger = await group.ledger();
  if (isMoved(ledger)) return noteDecided(replica, ledger);
  throw changedMeanwhile();
}

function changedMeanwhile(): WnError {
  return new WnError('conflict', 'another device has changed who decides meanwhile', {
    safe: 'nothing was changed',
    hint: say`see who does: ${wn('anchors status')}`,
  });
}

/** Throws if the right isn't valid at the entry's time, which may not be this machine's. */
function accepted({ repository }: ConsensusClient, run: CertifiedRun): CertifiedRun {
  if (isAcceptedMove(run)) return run;
  throw refusalFor('capability', repository.replica);
}

/** Earlier programs hold this commit, so their `wn status` asks for an update. */
export async function announceFormat({ own }: Repository, decider: string): Promise<void> {
  const message = `${decider} decides from now on; earlier versions must update wn`;
  await own.change(message, (draft) => draft.add({ op: 'format', version: FORMAT_WITH_MOVES }));
}

/** Throws if the remote doesn't answer, and warns of what else `need` lacks. */
export async function exchangeWithDecider(
  { context, repository }: ConsensusClient,
  remote: Remote,
  mode: SyncMode,
  need: ExchangeNeed,
  options?: ExchangeOptions,
): Promise<void> {
  await throwOrWarn(
    context,
    exchangeWithRemotes(context, repository, [remote], mode, need, options),
  );
}
