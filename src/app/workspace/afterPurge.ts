/**
 * What follows a purge in a copy with files: removes the notes that quote the purged files, tells
 * the user, and reports the erasure to the other devices.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { STRONG_STAMP_AGE_MAX_MS } from '../../consensus/limits.js';
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import type { Signer } from '../../core/model/crypto.js';
import { hlcMs } from '../../core/model/hlc.js';
import { showId, type DeviceId } from '../../core/model/ids.js';
import { FORMAT_WITH_PURGES } from '../../core/model/op.js';
import type { Path, Storage } from '../../core/ports.js';
import { withFileErrors } from '../../node/disk/faults.js';
import { upLogFile } from '../../node/home.js';
import { commitsNewestFirst, frontierNow, type AcceptedOrder } from '../../repo/history/api.js';
import { isRunner } from '../../repo/introduction.js';
import type { Replica } from '../../repo/replica.js';
import { checkSignerOwnsCopy } from '../../repo/rights/api.js';
import { readJsonCache } from '../../sync/remoteFiles.js';
import type { PurgedFiles } from '../../tree/commit/purgedFiles.js';
import { previewFolder } from './checkPreview.js';
import type { Context } from './context.js';
import type { RepositoryLocation } from './location.js';

interface PurgedCopy {
  readonly replica: Replica;
  readonly location: RepositoryLocation;
  readonly signer: () => Promise<Signer>;
}

const NOTICES = 'purges/notices';

/** Caches and messages that may name any file. Each is written again when it is next needed. */
const NOTES_WITH_PATHS = [
  'held-back',
  'commit-failed',
  'holds.json',
  'up.json',
  'problems-up.json',
  'problems-schedule.json',
  'tree/taken-in',
  'tree/saves.json',
  'tree/unwritten',
];

/** Runs under the lock, before the purged files leave the folder. */
export async function afterPurge(
  context: Context,
  repository: PurgedCopy,
  files: PurgedFiles,
): Promise<void> {
  const { replica, location } = repository;
  const { storage } = replica.ports;
  const namesPurged = (text: string): boolean => files.paths.some((path) => text.includes(path));
  for (const file of NOTES_WITH_PATHS) {
    if (namesPurged(Buffer.from((await storage.read(file)) ?? []).toString()))
      await storage.remove(file);
  }
  await removeHookTraces(repository);
  for (const file of await storage.list('remotes/trouble')) await storage.remove(file);
  removeLogLines(upLogFile(context.env), namesPurged);
  const notices = noticesOf(files, (path) => join(location.data, path));
  if (notices.length > 0) {
    const all = new Set([...(await readNotices(storage)), ...notices]);
    await storage.replace(NOTICES, utf8(JSON.stringify([...all])));
  }
  await reportErasure(repository);
}

/** A hook's output may quote any file, and a kill during a check leaves a copy of the files. */
async function removeHookTraces({ replica, location }: PurgedCopy): Promise<void> {
  for (const name of ['check.log', 'arrived.log', 'refused', 'failed'])
    await replica.ports.storage.remove(`hooks/${name}`);
  const preview = previewFolder(location);
  withFileErrors(preview, () => rmSync(preview, { recursive: true, force: true }));
}

/** Writes into the same file, since `wn up` has it open. */
function removeLogLines(file: string, isChosen: (line: string) => boolean): void {
  try {
    const lines = readFileSync(file, 'utf8').split('\n');
    const left = lines.filter((line) => !isChosen(line));
    if (left.length < lines.length) writeFileSync(file, left.join('\n'));
  } catch {
    // Without `wn up`, and under systemd, there is no such file.
  }
}

/** They name no purged file, since its name may be the secret. */
function noticesOf(files: PurgedFiles, shown: (path: Path) => string): readonly string[] {
  const { lostEdits, setAside, ignored } = files;
  const lost = `another device has purged ${lostEdits === 1 ? '1 file' : `${lostEdits} files`} that you had changed; your changes there are erased, too`;
  const stays = `${ignored} purged ${ignored === 1 ? 'file stays' : 'files stay'} in this folder because of .wnignore`;
  return [
    ...(lostEdits > 0 ? [lost] : []),
    ...setAside.map(
      (path) =>
        `another device has purged a file that you had changed; take what you need from your version, then delete it: ${shown(path)}`,
    ),
    ...(ignored > 0 ? [stays] : []),
  ];
}

export async function readNotices(storage: Storage): Promise<readonly string[]> {
  return (await readJsonCache<string[]>(storage, NOTICES)) ?? [];
}

/** Returns each notice once. */
export async function takePurgeNotices({ purges, ports }: Replica): Promise<readonly string[]> {
  const notices = purges.isEmpty ? [] : await readNotices(ports.storage);
  if (notices.length > 0) await ports.storage.remove(NOTICES);
  return notices;
}

/** The newest order that names something. Later ones only list what arrived late. */
export function newestPurge({ purges }: Replica): AcceptedOrder | undefined {
  return purges.all.findLast(({ targets }) => targets.nodes.length + targets.messages.length > 0);
}

function reportMessage({ id }: AcceptedOrder): string {
  return `carry out purge ${showId(id).slice(0, 10)}`;
}

/**
 * Makes the commit by which `wn purge --status` knows that this device has erased. Earlier programs
 * hold that commit, so their `wn status` asks for an update.
 */
async function reportErasure({ replica, signer }: PurgedCopy): Promise<void> {
  const order = newestPurge(replica);
  if (
    order === undefined ||
    isRunner(replica) ||
    replica.purges.isDue('logs') ||
    hasReportedErasure(replica, replica.device, order)
  )
    return;
  try {
    const key = await signer();
    checkSignerOwnsCopy(replica.device, key);
    const draft = await replica.author.draft(reportMessage(order));
    draft.add({ op: 'format', version: FORMAT_WITH_PURGES });
    replica.author.commit(draft);
  } catch (error) {
    // This process lacks the key or a right, or its clock is behind. The erasure is done anyway.
    if (error instanceof WnError) return;
    throw error;
  }
  await replica.flush(await signer());
}

export function hasReportedErasure(
  { history, fold }: Replica,
  device: DeviceId,
  order: AcceptedOrder,
): boolean {
  const own = [...frontierNow(history)].filter(([log]) => history.log(log)?.dev === device);
  for (const ref of commitsNewestFirst(history, new Map(own))) {
    // A day allows for clocks that differ.
    if (hlcMs(ref.record.hlc) < order.timeMs - STRONG_STAMP_AGE_MAX_MS) break;
    const groups = fold.groups.of(history.commit(ref));
    if (groups.some((group) => group?.msg === reportMessage(order))) return true;
  }
  return false;
}
