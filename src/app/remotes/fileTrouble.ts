/**
 * What keeps received commits from taking effect in a copy: files that aren't written, or a hook
 * that fails. Each side of a session reports its own trouble, and stores that of the other side.
 */
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { settingOf } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { troubleIn, type FileTrouble } from '../../sync/session/fileNotices.js';
import { listConflicts } from '../../tree/conflicts/conflicts.js';
import { awaitedConflict } from '../../tree/hold/heldFiles.js';
import { readUnwrittenRecord } from '../../tree/write/unwrittenRecord.js';
import { deviceNameOrShortKey } from '../results/authorship.js';
import { countWithNoun } from '../results/counted.js';
import { rethrowIfBug } from '../../core/errors.js';
import { workspacePath } from '../../core/hints/commandLine.js';
import { printText, say, joinTexts, printTextsIn, type UserText } from '../../core/phrase.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

const FOLDER = 'remotes/trouble';

export const FILE_TROUBLE_REPAIR = 'wn status in that copy shows the repair; then sync again';

/** Leaves out the output of a hook, which may have secrets of this machine. */
export function ownFileTrouble(repository: Repository): FileTrouble | null {
  const { config, ports } = repository.replica;
  const writesFiles = settingOf(config, 'receive.materialise');
  const record = writesFiles ? readUnwrittenRecord(ports.storage) : null;
  const failure = deliveryFailure(repository);
  return record === null && failure === null
    ? null
    : { unwritten: [], total: 0, failure, ...printTextsIn(record) };
}

function deliveryFailure({ arrivals }: Repository): string | null {
  if (arrivals.offError !== null) return 'publish.link or hooks.arrived is off';
  if (arrivals.publisher?.problem?.wasTried === true) return 'the new state wasn’t published';
  return arrivals.failure === null ? null : 'hooks.arrived has failed';
}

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

/** What other copies have last reported. Leaves out removed remotes and former members. */
export async function readTroubleElsewhere(replica: Replica): Promise<readonly TroubleElsewhere[]> {
  const { authority, ports } = replica;
  const records = [...(await readRecords(replica)).values()];
  return records
    .filter(({ device, remote }) =>
      remote === undefined
        ? authority.capsInForce(device, ports.clock.wallMs()).length > 0
        : isConfigured(replica, remote),
    )
    .flatMap(({ device, remote, trouble: reported }) => {
      const trouble = remote === undefined ? withoutResolved(replica, reported) : reported;
      if (trouble === null) return [];
      const name =
        remote ?? deviceNameOrShortKey(showDevice(device), authority.deviceOf(device).name);
      return { name, isRemote: remote !== undefined, ...trouble };
    });
}

/**
 * A caller reports its files before it writes what the session brings. So its last report still has
 * the files that it held for a conflict whose resolution it has fetched, or is going to.
 */
function withoutResolved(replica: Replica, trouble: FileTrouble): FileTrouble | null {
  if (trouble.unwritten.every(({ why }) => awaitedConflict(why) === null)) return trouble;
  const open = new Set(listConflicts(replica).map(({ path }) => printText(workspacePath(path))));
  const unwritten = trouble.unwritten.filter(({ why }) => {
    const conflict = awaitedConflict(why);
    return conflict === null || open.has(conflict);
  });
  const resolved = trouble.unwritten.length - unwritten.length;
  const total = unwritten.length === 0 ? 0 : trouble.total - resolved;
  return troubleIn({ ...trouble, unwritten, total });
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
  const given = peer.remote !== undefined && isConfigured(replica, peer.remote);
  let remote = given ? peer.remote : undefined;
  // Several copies may belong to this device, so only a remote's name tells them apart.
  const isOwn = device === replica.device;
  if (isOwn && !given) return;
  const save = async (): Promise<void> => {
    for (const [path, old] of await readRecords(replica)) {
      const isNamed = given && old.remote !== undefined;
      if (isNamed ? old.remote !== remote : isOwn || old.device !== device) continue;
      remote ??= old.remote;
      if (trouble === null || old.remote !== remote) await storage.remove(path);
    }
    const path = `${FOLDER}/${remote ?? `@${device}`}`;
    if (trouble !== null) await writeJsonCache(storage, path, { device, remote, trouble });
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
): UserText | null {
  const lines = remotes.flatMap(({ name, files }) =>
    files === undefined
      ? []
      : fileTroubleLines(name, { ...files, unwritten: files.unwritten.slice(0, 1) }),
  );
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

async function readRecords({ ports }: Replica): Promise<ReadonlyMap<string, PeerFileTrouble>> {
  const records = new Map<string, PeerFileTrouble>();
  for (const path of await ports.storage.list(FOLDER)) {
    const record = await readJsonCache<PeerFileTrouble>(ports.storage, path);
    if (record !== null) records.set(path, record);
  }
  return records;
}
