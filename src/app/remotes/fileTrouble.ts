/**
 * The paths that the other side of a session couldn't write, and whether its hook fails. Only that
 * side's peers hear this. What servers report to everybody is in `delivery/`.
 */
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import type { FileTrouble } from '../../sync/reports/exchange.js';
import { isFailure } from '../../sync/reports/format.js';
import { hasAnyRight, reportStoreOf } from '../../sync/reports/store.js';
import { awaitedConflict } from '../../tree/hold/heldFiles.js';
import { failedServers, failedServerText, type FailedServer } from '../delivery/failedServers.js';
import { placeOf } from '../delivery/place.js';
import { knownSilentServers, type SilentServer } from '../delivery/silentServers.js';
import { deviceNameOrShortKey } from '../results/authorship.js';
import { countWithNoun } from '../results/counted.js';
import { rethrowIfBug } from '../../core/errors.js';
import { say, joinTexts, type UserText } from '../../core/phrase.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

const FOLDER = 'remotes/trouble';
const SERVERS_NAMED_MAX = 3;

export const FILE_TROUBLE_REPAIR = say`${elsewhere(wn('status'))} in that copy shows the repair; then sync again`;

export interface TroubledPeer {
  readonly device: DeviceId;
  /** Absent if the device has called this copy, or if only `wn up` knows the way to it. */
  readonly remote?: string;
}

interface PeerFileTrouble extends TroubledPeer {
  readonly trouble: FileTrouble;
}

export interface TroubleElsewhere extends FileTrouble {
  /** Of the remote, or else of the device. */
  readonly name: string;
  readonly isRemote: boolean;
}

export interface Elsewhere {
  readonly elsewhere: readonly TroubleElsewhere[];
  /** Without the remotes in `elsewhere`. */
  readonly failedServers: readonly Omit<FailedServer, 'device'>[];
  readonly silentServers: readonly SilentServer[];
}

/** What other copies have last said. Leaves out removed remotes and former members. */
export async function readTroubleElsewhere(repository: Repository): Promise<Elsewhere> {
  const { replica } = repository;
  const { authority } = replica;
  const failed = await failedServers(replica, () => placeOf(repository));
  const reports = await reportStoreOf(replica).all();
  // A server that has called with trouble may have reported its end by another way.
  const repaired = new Set(
    reports.flatMap(({ report, isCollected }) =>
      isCollected || isFailure(report.outcome) ? [] : report.device,
    ),
  );
  const records = (await readRecords(replica)).filter(({ device, remote }) =>
    remote === undefined
      ? hasAnyRight(replica, device) && !repaired.has(device)
      : isConfigured(replica, remote),
  );
  const elsewhere = records.map(({ device, remote, trouble }) => ({
    name: remote ?? deviceNameOrShortKey(showDevice(device), authority.deviceOf(device).name),
    isRemote: remote !== undefined,
    ...trouble,
  }));
  const listed = new Set(records.flatMap(({ device, remote }) => (remote ? device : [])));
  return {
    elsewhere,
    failedServers: failed.flatMap(({ device, ...server }) => (listed.has(device) ? [] : server)),
    silentServers: await knownSilentServers(replica),
  };
}

/** True for a caller that only keeps files back for a conflict, as `receive.conflicts` tells it to. */
export function onlyAwaitsConflicts({ isRemote, unwritten, failure }: TroubleElsewhere): boolean {
  const areHeld = unwritten.every(({ why }) => awaitedConflict(why) !== null);
  return !isRemote && failure === null && areHeld;
}

/** Stores what a copy has reported; null if it has no trouble. A full disk is no error here. */
export async function savePeerFileTrouble(
  replica: Replica,
  peer: TroubledPeer,
  trouble: FileTrouble | null,
): Promise<void> {
  const { storage } = replica.ports;
  const { device } = peer;
  const isRemote = peer.remote !== undefined && isConfigured(replica, peer.remote);
  // Several copies may belong to this device, so only a remote's name tells them apart.
  if (device === replica.device && !isRemote) return;
  const isStored = (name: string): boolean => storage.readSync(pathOf(name), 0, 0) !== null;
  const save = async (): Promise<void> => {
    let remote = isRemote ? peer.remote : undefined;
    for (const { name } of isRemote ? [] : replica.config.remotes)
      if (isStored(name) && (await readRecord(replica, pathOf(name)))?.device === device)
        remote = name;
    const name = remote ?? `@${device}`;
    for (const old of new Set([name, `@${device}`]))
      if ((trouble === null || old !== name) && isStored(old)) await storage.remove(pathOf(old));
    if (trouble !== null) await writeJsonCache(storage, pathOf(name), { device, remote, trouble });
  };
  await save().catch(rethrowIfBug);
}

/** One sentence for each thing that is wrong at the copy of this name. */
export function fileTroubleLines(name: UserText, trouble: FileTrouble): readonly UserText[] {
  const { unwritten, total, failure } = trouble;
  const more = total - unwritten.length;
  return [
    ...unwritten.map(({ path, why }) => say`${name} couldn’t write ${path}: ${why}`),
    ...(more > 0 ? [say`${name} couldn’t write ${countWithNoun(more, 'other file')}`] : []),
    ...(failure === null ? [] : [say`at ${name}, ${failure}`]),
  ];
}

/** One line for all remotes at which the commits haven't taken effect. Null if there is none. */
export function undeliveredAtText(
  remotes: readonly { readonly name: string; readonly files?: FileTrouble | undefined }[],
  servers: Elsewhere['failedServers'] = [],
): UserText | null {
  const lines = remotes.flatMap(({ name, files }) =>
    files === undefined
      ? []
      : fileTroubleLines(name, { ...files, unwritten: files.unwritten.slice(0, 1) }),
  );
  lines.push(...servers.slice(0, SERVERS_NAMED_MAX).map(failedServerText));
  const more = servers.length - SERVERS_NAMED_MAX;
  if (more > 0) lines.push(`${countWithNoun(more, 'more server')} failed`);
  return lines.length === 0 ? null : joinTexts([...lines, FILE_TROUBLE_REPAIR], '; ');
}

/** Writes to standard error, even with `--quiet`: a pipeline must not take a refused release for done. */
export async function warnOfUndelivered(
  context: Context,
  remotes: Parameters<typeof undeliveredAtText>[0],
): Promise<void> {
  const text = undeliveredAtText(remotes);
  if (text !== null) await warnEvenIfQuiet(context, context.inBatch ? text : say`wn: ${text}`);
}

function isConfigured({ config }: Replica, remote: string): boolean {
  return config.remotes.some(({ name }) => name === remote);
}

function pathOf(remoteOrDevice: string): string {
  return `${FOLDER}/${remoteOrDevice}`;
}

function readRecord({ ports }: Replica, path: string): Promise<PeerFileTrouble | null> {
  return readJsonCache(ports.storage, path);
}

async function readRecords(replica: Replica): Promise<readonly PeerFileTrouble[]> {
  const paths = await replica.ports.storage.list(FOLDER);
  const records = await Promise.all(paths.map((path) => readRecord(replica, path)));
  return records.filter((record) => record !== null);
}
