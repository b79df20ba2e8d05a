/**
 * What this copy has done with the commits that it got. It is read from what the last update, the
 * publisher and the hook have recorded, so that any process can report it, and at any moment.
 */
import { orNull, rethrowIfBug, unlessDamaged, WnError } from '../../core/errors.js';
import { printTextsIn } from '../../core/phrase.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { followedTagName, settingOf } from '../../repo/config/api.js';
import { isRunner } from '../../repo/introduction.js';
import { findTag, movesOfTag } from '../../repo/tags/api.js';
import { chunkPlanOf } from '../../repo/upkeep/api.js';
import type { FileTrouble, OwnDelivery } from '../../sync/reports/exchange.js';
import {
  isFailure,
  saySame,
  serverKey,
  signReport,
  statePrefix,
  TRIED_RELEASES_MAX,
  type DeliveryOutcome,
  type ServerReport,
  type SignedReport,
} from '../../sync/reports/format.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { lastWrite, type WriteResult } from '../../tree/follow/writtenMove.js';
import { awaitedConflict } from '../../tree/hold/heldFiles.js';
import { openState } from '../../tree/text/taggedFiles.js';
import { readUnwrittenRecord } from '../../tree/write/unwrittenRecord.js';
import { PASSING } from '../workspace/arrivals.js';
import type { Repository } from '../workspace/repository.js';
import type { Context } from '../workspace/context.js';
import { announceFollowedTag, lastForgotten } from './followers.js';
import { formerPlaceOf, notePlace, placeOf, placeOn } from './place.js';
import { MissingFolderError } from '../../repo/omittedFolders.js';

/** Without `serves`, the server shows the same state as in its last report. */
type Facts = Pick<ServerReport, 'tag' | 'move' | 'outcome' | 'differs'> &
  Partial<Pick<ServerReport, 'serves'>>;

/** The copies that have had no room for received commits in this process. */
const withoutRoom = new WeakSet<Repository>();

/** True for a copy whose files are for a service: it follows a tag, or publishes them. */
export function isServer({ replica, arrivals }: Repository): boolean {
  return followedTagName(replica.config) !== null || arrivals.isPublishing;
}

/** Null for a server, which names the folder as the reason why it keeps its files. */
export function missingChosenFolder(repository: Repository): MissingFolderError | null {
  return isServer(repository) ? null : MissingFolderError.of(repository.replica);
}

/** Call this with the error of a sync, or with null after one that has worked. */
export function noteReceiveError(repository: Repository, error: WnError | null): void {
  if (error?.code === 'disk_full') withoutRoom.add(repository);
  else withoutRoom.delete(repository);
}

/** Call it between writes to the replica. Signs only if something has changed. */
export async function ownDelivery(repository: Repository): Promise<OwnDelivery> {
  const files = ownFileTrouble(repository);
  const report = await ownReport(repository, files);
  if (report !== null) await notePlace(repository);
  return { files, report };
}

/** Changes whenever `ownDelivery` would, and signs nothing. Empty if there is nothing to say. */
export function deliveryFingerprint(repository: Repository): string {
  const files = ownFileTrouble(repository);
  const facts = delivers(repository) ? unlessDamaged(() => factsOf(repository, files)) : null;
  if (files === null && facts === null) return '';
  const { replica } = repository;
  const key = serverKey({ device: replica.device, place: placeOf(repository) });
  const forgotten = unlessDamaged(() => lastForgotten(replica, facts?.tag ?? null).get(key));
  return JSON.stringify([files, facts, forgotten?.serial]);
}

/** Announces a change of the followed tag. If that can't be committed now, a later sync does it. */
export async function tryAnnounce(
  { lockTimeoutMs }: Pick<Context, 'lockTimeoutMs'>,
  repository: Repository,
): Promise<void> {
  // Spares all other copies the search in their logs.
  if ((repository.own.followed.name ?? lastOwnReport(repository)?.tag ?? null) !== null)
    await announceFollowedTag(repository, lockTimeoutMs).catch(rethrowIfBug);
}

/**
 * The blobs of the state that the followed tag names, and of the last two releases that this server
 * took. It keeps them, so that it can go back without a network.
 */
export function blobsOfOwnReleases(repository: Repository): readonly BlobRef[] {
  const { replica, own } = repository;
  const tag = own.followed.name === null ? null : findTag(replica, own.followed.name);
  if (tag === null) return [];
  const taken = (lastOwnReport(repository)?.tried ?? []).filter(({ wasTaken }) => wasTaken);
  const unfound = new Set(taken.slice(0, 2).map(({ state }) => state));
  const states = [tag.state];
  for (const { state } of movesOfTag(replica, tag.name)) {
    if (state !== null && unfound.delete(statePrefix(state.id))) states.push(state);
    if (unfound.size === 0) break;
  }
  return states.flatMap((state) => {
    const view = orNull(() => openState(replica, state))?.view;
    return [...(view?.walk() ?? [])].flatMap(({ node }) => view?.blobOf(node) ?? []);
  });
}

function lastOwnReport(repository: Repository): SignedReport | null {
  const { replica } = repository;
  const at = (place: string | null): SignedReport | undefined =>
    place === null ? undefined : reportStoreOf(replica).of(replica.device, place)?.report;
  return (
    at(formerPlaceOf(repository)) ??
    at(placeOf(repository)) ??
    at(placeOn(null, repository)) ??
    null
  );
}

/** Leaves out the output of a hook and the text of errors, which may have secrets of this machine. */
function ownFileTrouble(repository: Repository): FileTrouble | null {
  const { config, ports } = repository.replica;
  const writesFiles = settingOf(config, 'receive.materialise');
  const record = writesFiles ? readUnwrittenRecord(ports.storage) : null;
  const failure = failureText(repository);
  const { unwritten = [], total = 0 } = record ?? {};
  return record === null && failure === null
    ? null
    : { ...printTextsIn({ unwritten, total }), failure };
}

function failureText({ arrivals, own }: Repository): string | null {
  const code = own.updateFailure?.code ?? 'interrupted';
  if (code !== 'interrupted') return `updating the files has failed (${code})`;
  if (arrivals.offError !== null) return 'publish.link or hooks.arrived is off';
  if (arrivals.publisher?.problem?.wasTried === true) return 'the new state wasn’t published';
  return arrivals.failure === null ? null : 'hooks.arrived has failed';
}

async function ownReport(
  repository: Repository,
  files: FileTrouble | null,
): Promise<SignedReport | null> {
  const { replica } = repository;
  // All jobs of a ticket are one device, and none is there for the next release.
  if (isRunner(replica) || (!delivers(repository) && lastOwnReport(repository) === null))
    return null;
  const facts = delivers(repository) ? factsOf(repository, files) : NO_SERVER;
  let signer = null;
  for (;;) {
    const last = lastOwnReport(repository);
    const next = nextReport(repository, facts, last);
    if (last?.place === next.place && saySame(last, next) && !isForgotten(repository, last))
      return reportStoreOf(replica).putOwn(last);
    if (signer !== null && last !== null && last.place !== next.place) {
      // Ends the row from before an upgrade or a new machine id. A collected report goes to whoever answers.
      const ended = { ...nextReport(repository, NO_SERVER, last), place: last.place };
      const { bytes } = signReport(replica.ws, ended, signer);
      reportStoreOf(replica).take({ bytes, ageMs: 0, from: replica.device, isFromCaller: false });
    }
    if (signer !== null) return reportStoreOf(replica).putOwn(signReport(replica.ws, next, signer));
    // Another session may report while the key is being read.
    signer = await repository.signer().catch(rethrowIfBug);
    // A copy in another user's folder may be open without its key.
    if (signer instanceof WnError || signer.publicKey !== replica.device) return null;
  }
}

/** Only a new report puts a server back on the list. */
function isForgotten({ replica }: Repository, last: ServerReport): boolean {
  return last.serial <= (lastForgotten(replica, last.tag).get(serverKey(last))?.serial ?? -1);
}

function delivers(repository: Repository): boolean {
  const { arrivals } = repository;
  return isServer(repository) || arrivals.isWanted || arrivals.offError !== null;
}

const NO_SERVER: Facts = { tag: null, move: null, outcome: 'taken' };

function nextReport(repository: Repository, facts: Facts, last: ServerReport | null): ServerReport {
  const { device, ports } = repository.replica;
  const { tag, move } = facts;
  const before = last?.tag === tag ? last : null;
  // A failure lasts while the server tries that move again.
  const isRetry =
    facts.outcome === 'pending' &&
    before !== null &&
    before.move?.commit === move?.commit &&
    isFailure(before.outcome);
  // Nobody waits for a copy without a tag, so it needn't sign twice for each commit that arrives.
  const isUnawaited = facts.outcome === 'pending' && tag === null;
  const outcome = isRetry ? before.outcome : isUnawaited ? 'taken' : facts.outcome;
  let tried = before?.tried ?? [];
  if (move !== null && ['taken', 'hook_failed', 'check_refused'].includes(outcome)) {
    const state = statePrefix(move.state);
    const others = tried.filter((each) => each.state !== state);
    tried = [{ state, wasTaken: outcome === 'taken' }, ...others].slice(0, TRIED_RELEASES_MAX);
  }
  return {
    ...{ device, place: placeOf(repository), tag, move, outcome, tried },
    serial: Math.max(Math.floor(ports.clock.wallMs()), (last?.serial ?? -1) + 1),
    serves: facts.serves === undefined ? (before?.serves ?? null) : facts.serves,
    ...(facts.differs === true && { differs: true }),
    readsParts: true,
  };
}

function factsOf(repository: Repository, files: FileTrouble | null): Facts {
  const { replica, own, arrivals } = repository;
  const { name: tag } = own.followed;
  const found = tag === null ? null : findTag(replica, tag);
  if (tag !== null && found === null) return { tag, move: null, outcome: 'pending' };
  const move = found && { commit: replica.history.record(found.ref)!.id, state: found.state.id };
  const key = found && own.followed.key;
  const write = key === null ? null : lastWrite(replica.ports.storage, key);
  const written = key === null ? resultWithoutTag(files) : (write?.result ?? null);
  const unshown = arrivals.isPublishing
    ? whyUnpublished(repository, written, key)
    : whyUnwritten(repository, written, key);
  // The hook is looked at last, because its paths are noted before the files change.
  const outcome = withoutRoom.has(repository)
    ? 'disk_full'
    : (unshown ?? outcomeOfHook(repository));
  const isOff = arrivals.offError !== null;
  const differs = write?.differs === true && outcome === 'taken' && !isOff;
  const facts: Facts = {
    tag,
    move,
    outcome: isOff ? 'hook_off' : outcome,
    ...(differs && { differs }),
  };
  if (move !== null && unshown === null) return { ...facts, serves: move.state };
  const serves = arrivals.isPublishing ? arrivals.publisher?.servedState() : undefined;
  return serves === undefined ? facts : { ...facts, serves };
}

/** Files that are held for a conflict are no failure of the server. */
function resultWithoutTag(files: FileTrouble | null): WriteResult {
  return files?.unwritten.some(({ why }) => awaitedConflict(why) === null) ? 'blocked' : 'whole';
}

/** Null if the folder has the newest state. */
function whyUnwritten(
  { own, replica }: Repository,
  written: WriteResult | null,
  key: string | null,
): DeliveryOutcome | null {
  const { updateFailure } = own;
  if (updateFailure?.key === key && !PASSING.includes(updateFailure.code))
    return updateFailure.code === 'disk_full' ? 'disk_full' : 'unwritten';
  if (written === 'whole') return null;
  if (written === 'unreadable') return 'tag_unreadable';
  if (written === 'blocked') return readUnwrittenRecord(replica.ports.storage)?.code ?? 'unwritten';
  return written === 'lacking' && chunkPlanOf(replica) !== null ? 'disk_full' : 'pending';
}

/** Null if the link leads to the newest state. The service then doesn't depend on the copy's folder. */
function whyUnpublished(
  repository: Repository,
  written: WriteResult | null,
  key: string | null,
): DeliveryOutcome | null {
  const problem = repository.arrivals.publisher?.problem ?? null;
  if (problem === null) return null;
  const { wasTried, code = 'failed' } = problem;
  if (!wasTried || PASSING.includes(code)) {
    const cause = whyUnwritten(repository, written, key);
    return cause === 'disk_full' || cause === 'tag_unreadable' ? cause : 'pending';
  }
  if (code === 'check_failed') return 'check_refused';
  return code === 'disk_full' ? 'disk_full' : 'unpublished';
}

function outcomeOfHook({ arrivals }: Repository): DeliveryOutcome {
  if (!arrivals.isDue) return 'taken';
  return arrivals.hasFailedForNewest ? 'hook_failed' : 'pending';
}
