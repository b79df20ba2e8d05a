/** `wn purge --status`: who has erased, as far as this copy knows. Contacts nobody. */
import { isRunnerCap } from '../../caps/cap.js';
import { ANCHOR_RIGHTS } from '../../caps/roster/terms.js';
import { showWallTime } from '../../core/model/hlc.js';
import { showDevice, showId, type DeviceId } from '../../core/model/ids.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { Remote } from '../../repo/config/api.js';
import type { AcceptedOrder } from '../../repo/history/api.js';
import { hasPurgedContent, includesOrder } from '../../repo/purge/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import { remoteStatePath } from '../../sync/remoteFiles.js';
import { loadStorageState } from '../../sync/storage/memory.js';
import { meansAllLanMembers } from '../remotes/connect/address.js';
import { storageAddressOf } from '../remotes/decidingStorage.js';
import { loadPeerErasure } from '../remotes/peerErasure.js';
import { loadRemoteState } from '../remotes/remotes.js';
import { deviceNameOrShortKey } from '../results/authorship.js';
import { capsEverGranted } from '../results/capabilities.js';
import { damageText, dataLosses } from '../results/damage.js';
import { memberNameOf } from '../results/memberNames.js';
import { CapHolderLookup } from '../rights/holders.js';
import type { Repository } from '../workspace/repository.js';
import { erasureReportOf, readPurgeNotices, type ErasureReport } from '../workspace/afterPurge.js';
import {
  ignoredFilesLeft,
  knowsIgnoredFiles,
  newestPurge,
} from '../workspace/ignoredPurgedFiles.js';
import { purgeLeftovers } from '../workspace/purgeLeftovers.js';
import { hasLateContent } from '../strong/latePurges.js';
import { mayPurge } from '../workspace/mayPurge.js';
import { stillQuotedMessages } from './messages.js';
import { mayHaveRunners } from './runners.js';

/** Of a copy that has erased its history: whether it has purged files that `.wnignore` names. */
export type IgnoredFiles = 'kept' | 'unknown';

interface CopyErasure {
  readonly erased: boolean;
  /** Present if nothing else keeps `erased` false. */
  readonly ignoredFiles?: IgnoredFiles;
  readonly note?: UserText;
}

/** `member` is as in `DeviceAndMember`. */
export interface PurgeStatus {
  /** Oldest first. */
  readonly purges: readonly {
    readonly id: string;
    readonly time: string;
    readonly by: string;
    readonly member?: string | null;
    readonly worknodes: number;
    readonly messages: number;
    /** Of an earlier purge: the devices whose report doesn't say that ignored files are gone. */
    readonly uncheckedOn?: readonly string[];
  }[];
  /** The other devices that have or had a right. */
  readonly devices: readonly (CopyErasure & {
    readonly name: string;
    readonly member?: string | null;
    readonly revoked: boolean;
  })[];
  readonly remotes: readonly (CopyErasure & { readonly name: string })[];
  /** Present if this copy has or may have purged files that an order keeps. */
  readonly here?: Required<Omit<CopyErasure, 'erased'>>;
  /** Present if there may be copies of runners, which don't report. */
  readonly runners?: true;
  /** What this copy still holds, each with the next step. Empty if it has erased everything. */
  readonly left: readonly UserText[];
  /** What has happened to this user's edits. Each is given once. */
  readonly note?: UserText;
}

const DAMAGE_NOTE = say`damage there may keep it from erasing; run there: ${elsewhere(wn('fsck', { repair: true }))}`;
const PARTLY_NOTE = say`has erased its history, but has edits or copies of the files; to list them, run there: ${elsewhere(wn('purge', { status: true }))}`;
const IGNORED_NOTES: Readonly<Record<IgnoredFiles, string>> = {
  kept: 'has purged its history, but keeps the files that .wnignore names',
  unknown:
    'has purged its history, but may still have the files: wn 0.9 and older keep those that .wnignore names',
};
const UNREPORTED_NOTE = 'has purged its history, but hasn’t reported yet that the files are gone';
const LATE_NOTE = 'may have edits of purged files that came late';
const STORAGE_DAMAGE_NOTE = say`damaged files there may have purged content; see: ${wn('status')}`;
const ERASING_NOTE = 'it has the purge, but hasn’t finished it';
const GIT_NOTE = 'the host keeps replaced commits until it prunes them';

/** `failures` has the errors of an exchange that has just run, by remote. */
export async function purgeStatus(
  repository: Repository,
  failures: ReadonlyMap<string, string> = new Map(),
): Promise<PurgeStatus> {
  const { replica } = repository;
  const newest = newestPurge(replica);
  if (newest === undefined) {
    // A full disk may have had no room to store the first order.
    const left = hasPurgedContent(replica) ? await leftHere(repository, false) : [];
    return { purges: [], devices: [], remotes: [], left };
  }
  const holders = new CapHolderLookup(replica);
  const nameOf = (device: DeviceId): string =>
    deviceNameOrShortKey(showDevice(device), holders.nameOf(device));
  const memberOf = (device: DeviceId): { readonly member?: string | null } => {
    const member = memberNameOf(replica, device);
    return member === undefined ? {} : { member };
  };
  const purges = replica.purges.all
    .filter(({ targets }) => targets.nodes.length + targets.messages.length > 0)
    .map((order) => {
      const { id, timeMs, author, targets } = order;
      const uncheckedOn = order === newest ? [] : uncheckedDevices(replica, order).map(nameOf);
      return {
        ...{ id: showId(id), time: showWallTime(timeMs), by: nameOf(author), ...memberOf(author) },
        ...{ worknodes: targets.nodes.length, messages: targets.messages.length },
        ...(uncheckedOn.length > 0 && { uncheckedOn }),
      };
    });
  const { storage } = replica.ports;
  const remotes = replica.config.remotes.filter(({ url }) => !meansAllLanMembers(url));
  const atRemotes = new Set(remotes.map(({ name }) => lastDeviceAtRemote(storage, name)));
  const reportOf = (device: DeviceId) => erasureReportOf(replica, device, newest);
  // Every place may have got the same late edits, and only a further order erases them.
  const isLate = await hasLateContent(replica);
  const lastReportOf = (device: DeviceId) =>
    erasureReportOf(replica, device, replica.purges.all.at(-1)!);
  const stateOf = (device: DeviceId): CopyErasure => {
    const first = reportOf(device);
    const last = first && lastReportOf(device);
    if (first === null) return { erased: false };
    if ((last ?? first) === 'partly') return { erased: false, note: PARTLY_NOTE };
    if (last === null || isLate) return { erased: false, note: LATE_NOTE };
    return erasureByReport(replica, last);
  };
  const devices = replica.authority
    .allDevices()
    .filter((device) => device !== replica.device && holders.show(device).kind === 'device')
    .filter((device) => !isRunnerOrAnchor(replica, device))
    .filter((device) => !atRemotes.has(device) || reportOf(device) !== null)
    .map((device) => ({
      name: nameOf(device),
      ...memberOf(device),
      ...stateOf(device),
      revoked: replica.authority.capsInForce(device, replica.ports.clock.wallMs()).length === 0,
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const states = remotes.map(async (remote) => {
    const state = await remoteState(replica, remote, failures.get(remote.name));
    if (state.erased && isLate) return { ...state, erased: false, note: LATE_NOTE };
    const device = lastDeviceAtRemote(storage, remote.name);
    if (!state.erased || device === null || isOnlyAnchor(replica, device)) return state;
    // A session shows only what the remote has done to its history.
    return { ...state, ...erasureByReport(replica, lastReportOf(device)) };
  });
  const note = readPurgeNotices(replica).join('; ');
  const left = await leftHere(repository, isLate);
  const runners = mayHaveRunners(replica) && { runners: true as const };
  const rest = { ...runners, ...ignoredFilesHere(repository), left };
  return { purges, devices, remotes: await Promise.all(states), ...rest, ...(note && { note }) };
}

function uncheckedDevices(replica: Replica, order: AcceptedOrder): readonly DeviceId[] {
  if (order.targets.nodes.length === 0) return [];
  return replica.authority
    .allDevices()
    .filter((device) => erasureReportOf(replica, device, order) === 'unchecked');
}

/** For a device that has erased its history. */
function erasureByReport({ purges }: Replica, report: ErasureReport | null): CopyErasure {
  if (report === 'erased' || purges.scope.nodes.size === 0) return { erased: true };
  const ignoredFiles = report === 'kept' ? 'kept' : 'unknown';
  const note =
    report === null || report === 'partly' ? UNREPORTED_NOTE : IGNORED_NOTES[ignoredFiles];
  return { erased: false, ignoredFiles, note };
}

function ignoredFilesHere(repository: Repository): Pick<PurgeStatus, 'here'> {
  const { replica } = repository;
  const kept = ignoredFilesLeft(repository, 'kept');
  if (kept.length > 0)
    return { here: { ignoredFiles: 'kept', note: `${IGNORED_NOTES.kept}: ${firstFew(kept)}` } };
  if (knowsIgnoredFiles(replica)) return {};
  return { here: { ignoredFiles: 'unknown', note: IGNORED_NOTES.unknown } };
}

/** Neither reports. An anchor that is a remote shows as that, and a voter erases with its group. */
function isRunnerOrAnchor(replica: Replica, device: DeviceId): boolean {
  return capsEverGranted(replica, device).some(
    ({ cap }) => isRunnerCap(cap) || cap.act === ANCHOR_RIGHTS,
  );
}

/** Such an anchor has no files. A server's ordinary copy may vote, too, but has another right beside. */
function isOnlyAnchor(replica: Replica, device: DeviceId): boolean {
  const caps = capsEverGranted(replica, device);
  return caps.length > 0 && caps.every(({ cap }) => cap.act === ANCHOR_RIGHTS);
}

async function remoteState(
  { purges, ports: { storage } }: Replica,
  { name, url }: Remote,
  failure: string | undefined,
): Promise<PurgeStatus['remotes'][number]> {
  const address = storageAddressOf(url);
  const have = (await loadRemoteState(storage, name))?.have ?? [];
  const isDamaged = (await storage.size(remoteStatePath(name, 'damaged'))) !== null;
  if (!address && isDamaged) return { name, erased: false, note: failure ?? DAMAGE_NOTE };
  const said = await loadPeerErasure(storage, name);
  if (said !== 'erased')
    return {
      name,
      erased: false,
      note: failure ?? (said === 'partly' ? PARTLY_NOTE : ERASING_NOTE),
    };
  const erased = address
    ? (await loadStorageState(storage, name)).erasedOrders === purges.all.length
    : purges.all.every((order) => includesOrder(have, order));
  if (!erased && isDamaged) return { name, erased, note: failure ?? STORAGE_DAMAGE_NOTE };
  const note = failure ?? (erased && address?.kind.startsWith('git') ? GIT_NOTE : undefined);
  return { name, erased, ...(note !== undefined && { note }) };
}

async function leftHere(repository: Repository, isLate: boolean): Promise<readonly UserText[]> {
  const { replica } = repository;
  const next = mayPurge(replica)
    ? say`run: ${wn('sync')}`
    : say`run ${wn('sync')}, then the same on a device that may purge`;
  const where = mayPurge(replica) ? '' : ' on a device that may purge';
  const waits = replica.purges.isDue('logs') && replica.knownDamage.lacksCommits;
  const losses = waits ? dataLosses(replica).filter(({ kind }) => kind === 'commits') : [];
  if (losses.length > 0)
    return losses.map((loss) => say`the purged history, because ${damageText(loss)}`);
  return [
    ...(isLate
      ? [say`hidden content of purged files, such as changes that came late; ${next}`]
      : []),
    ...(await purgeLeftovers(repository)).map(({ text }) => text),
    ...stillQuotedMessages(replica).map(
      (id) =>
        say`a purged message, which an undo or adoption quotes; run${where}: ${wn('purge', { message: id })}`,
    ),
  ];
}
