/**
 * What follows a purge in a copy with files: removes the notes that quote the purged files, tells
 * the user, and reports the erasure to the other devices.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { STRONG_STAMP_AGE_MAX_MS } from '../../consensus/limits.js';
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import type { Signer } from '../../core/model/crypto.js';
import { hlcMs } from '../../core/model/hlc.js';
import { showId, type DeviceId, type LogId, type NodeId } from '../../core/model/ids.js';
import { FORMAT_WITH_PURGES } from '../../core/model/op.js';
import type { Path } from '../../core/ports.js';
import { ignoringSystemErrors } from '../../node/disk/faults.js';
import { removeFoldersOfKilledWorkers } from '../../node/workDir/jobFolder.js';
import { deviceHomeFolder, upLogFile } from '../../node/home.js';
import type { Draft } from '../../repo/draft.js';
import { commitsNewestFirst, frontierNow, type AcceptedOrder } from '../../repo/history/api.js';
import { isRunner } from '../../repo/introduction.js';
import {
  hasUnerasedCommits,
  namesOfPaths,
  UNREPORTED_ERASURE,
  type PurgedNames,
} from '../../repo/purge/api.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { Replica } from '../../repo/replica.js';
import { checkSignerOwnsCopy } from '../../repo/rights/api.js';
import { editsOfPurgedFiles, eraseTraces } from '../../repo/upkeep/api.js';
import type { PurgedFiles } from '../../tree/commit/purgedFiles.js';
import { isLateInPurgedFolder } from '../../tree/write/purgedFolders.js';
import type { PurgeStep } from '../../tree/commit/purgeStep.js';
import { letGoOfWorkspaces } from '../../node/warm/askProcess.js';
import type { Context } from './context.js';
import {
  forgetRemovedFiles,
  knowsIgnoredFiles,
  newestPurge,
  noteIgnoredFiles,
} from './ignoredPurgedFiles.js';
import { purgeLeftovers, type CopyWithPurges } from './purgeLeftovers.js';
import { markedSalt, saltAfterMark, type SaltMark } from '../../core/model/saltMarks.js';
import { elsewhere, wn, workspacePath } from '../../core/hints/commandLine.js';
import { printText } from '../../core/phrase.js';

interface PurgedCopy extends CopyWithPurges {
  readonly signer: () => Promise<Signer>;
}

const NOTICES = 'purges/notices';

/**
 * `partly`: something is left that only the device's user can remove. `kept`: files stay that an order
 * keeps. `unchecked`: the report doesn't say whether ignored files are left.
 */
export type ErasureReport = 'erased' | 'partly' | 'kept' | 'unchecked';

const REPORT_MARKS: Readonly<Record<ErasureReport, SaltMark>> = {
  erased: 'checkedErased',
  kept: 'checkedKept',
  partly: 'checked',
  unchecked: 'checked',
};

/** Runs under the lock. */
export async function afterPurge(context: Context, copy: PurgedCopy, at: PurgeStep): Promise<void> {
  if (at.step === 'erasing') {
    removePurgedLogLines(context, at.names);
    await removeFoldersOfKilledWorkers(copy.location.data);
    // Only its end clears the memory of a warm process.
    await letGoOfWorkspaces(context.env, null);
    await copy.arrivals.notePurge(at.names);
  } else if (at.step === 'releasing') await noteReleasedFiles(copy, at.files);
  else {
    await deleteLateFiles(copy, at.withheld);
    await copy.arrivals.endPurge();
    await reportErasureIfDue(copy);
  }
}

async function noteReleasedFiles(repository: PurgedCopy, files: PurgedFiles): Promise<void> {
  const { replica, location } = repository;
  const { storage } = replica.ports;
  // Notes may have been written since the history was erased, and a file may have had another name here.
  if (!replica.purges.isDue('logs')) await eraseTraces(replica, namesOfPaths(files.paths));
  await repository.arrivals.notePurge(namesOfPaths(files.paths), files.paths.length > 0);
  await noteIgnoredFiles(replica, files.ignored);
  const setAside = [...(await editsOfPurgedFiles(storage)), ...files.setAside];
  const notices = noticesOf({ ...files, setAside }, (path) => join(location.data, path));
  await writeJsonList(storage, NOTICES, [...new Set([...readPurgeNotices(replica), ...notices])]);
  await storage.replace(UNREPORTED_ERASURE, new Uint8Array());
}

/** Takes this device's late files out of the workspace. They are untracked here, so they stay on disk. */
async function deleteLateFiles(copy: PurgedCopy, withheld: readonly string[]): Promise<void> {
  const { replica } = copy;
  const { view, purges, history, device } = replica;
  const isOwn = (node: NodeId): boolean =>
    !purges.scope.nodes.has(node) &&
    view
      .record(node)
      .touches.keys()
      .some((log) => history.log(log)?.dev === device);
  const late = withheld.filter((path) => isLateInPurgedFolder(replica, path));
  const nodes = late.flatMap((path) => view.entry(path)!.united).filter(isOwn);
  if (nodes.length === 0) return;
  const paths = nodes.flatMap((node) => (view.typeOf(node) === 'folder' ? [] : view.pathOf(node)!));
  await tryCommit(copy, 'keep the files of a purged folder on this device', (draft) => {
    for (const node of nodes) draft.add({ op: 'delete', node });
  });
  if (paths.length === 0) return;
  const erase = printText(elsewhere(wn('purge', paths.map(workspacePath))));
  const files = paths.length === 1 ? '1 file' : `${paths.length} files`;
  const notice = `you had committed ${files} in a purged folder, which every member can read in the history; to erase that there, too, a member who may purge can run in the top folder: ${erase}`;
  await writeJsonList(replica.ports.storage, NOTICES, [
    ...new Set([...readPurgeNotices(replica), notice]),
  ]);
}

/** Removes the lines that name a purged file from the logs of `wn up` and of schedules. */
function removePurgedLogLines({ env }: Context, names: PurgedNames): void {
  const schedules = join(deviceHomeFolder(env), 'schedules');
  const logs = (ignoringSystemErrors(() => readdirSync(schedules)) ?? [])
    .filter((name) => name.endsWith('.log'))
    .map((name) => join(schedules, name));
  for (const file of [upLogFile(env), ...logs]) {
    // Under systemd, there is no such file.
    ignoringSystemErrors(() => {
      const lines = readFileSync(file, 'utf8').split('\n');
      const left = lines.filter((line) => !names.areIn(line));
      // Into the same file, since `wn up` has it open.
      if (left.length < lines.length) writeFileSync(file, left.join('\n'));
    });
  }
}

/** They name no purged file, since its name may be the secret. */
function noticesOf(files: PurgedFiles, shown: (path: Path) => string): readonly string[] {
  const { lostEdits, setAside } = files;
  const ignored = files.ignored.length;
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

export function readPurgeNotices({ purges, ports }: Replica): readonly string[] {
  return purges.isEmpty ? [] : readJsonList(ports.storage, NOTICES);
}

export function markPurgeNoticesTold(replica: Replica, told: readonly string[]): Promise<void> {
  const untold = readPurgeNotices(replica).filter((text) => !told.includes(text));
  return writeJsonList(replica.ports.storage, NOTICES, untold);
}

function reportMessage({ id }: AcceptedOrder, report: ErasureReport): string {
  const hasRest = report === 'partly' || report === 'kept';
  const rest = hasRest ? ', except for what wn purge --status lists there' : '';
  return `carry out purge ${showId(id).slice(0, 10)}${rest}`;
}

/** Null if the last report still holds, or while `wn` itself has more to erase. */
async function dueReport(copy: PurgedCopy): Promise<ErasureReport | null> {
  const { replica } = copy;
  const { purges, ports } = replica;
  const last =
    ports.storage.readSync(UNREPORTED_ERASURE, 0, 0) && ports.storage.readSync(UNREPORTED_ERASURE);
  if (last === null || purges.isDue('logs') || purges.isDue('files')) return null;
  const keepsFiles = await forgetRemovedFiles(copy);
  const left = await purgeLeftovers(copy);
  if (hasUnerasedCommits(replica) || left.some(({ needsUser }) => !needsUser)) return null;
  const complete = knowsIgnoredFiles(replica) ? 'erased' : 'unchecked';
  const report = left.length > 0 ? 'partly' : keepsFiles ? 'kept' : complete;
  return Buffer.from(last).toString() === report ? null : report;
}

async function reportErasureIfDue(copy: PurgedCopy): Promise<void> {
  const report = await dueReport(copy);
  if (report === null) return;
  // `wn purge --status` needs a report on the newest purge, and on the last order for its late edits.
  for (const order of new Set([newestPurge(copy.replica), copy.replica.purges.all.at(-1)]))
    if (order !== undefined) await commitReport(copy, order, report);
  const { storage } = copy.replica.ports;
  await (report === 'erased' || report === 'unchecked'
    ? storage.remove(UNREPORTED_ERASURE)
    : storage.replace(UNREPORTED_ERASURE, utf8(report)));
}

/**
 * Makes the commit by which `wn purge --status` knows that this device has erased. Earlier programs
 * hold that commit, so their `wn status` asks for an update.
 */
async function commitReport(
  copy: PurgedCopy,
  order: AcceptedOrder,
  report: ErasureReport,
): Promise<void> {
  const { replica } = copy;
  if (isRunner(replica)) return;
  const reports = reportsByLog(replica, replica.device, order);
  const own = reports.get(replica.author.log ?? '');
  // Each copy reports its own leftovers. Other reports may come from any copy of this device.
  if (report === (report === 'partly' ? own : (own ?? reports.values().next().value))) return;
  await tryCommit(copy, reportMessage(order, report), (draft) => {
    draft.beginSaltWith(markedSalt(REPORT_MARKS[report]));
    draft.add({ op: 'format', version: FORMAT_WITH_PURGES });
  });
}

async function tryCommit(
  { replica, signer }: PurgedCopy,
  message: string,
  fill: (draft: Draft) => void,
): Promise<void> {
  try {
    const key = await signer();
    checkSignerOwnsCopy(replica, key);
    const draft = await replica.author.draft(message);
    fill(draft);
    replica.author.commit(draft);
  } catch (error) {
    // This process lacks the key or a right, or its clock is behind. The erasure is done anyway.
    if (error instanceof WnError) return;
    throw error;
  }
  await replica.flush(await signer());
}

/**
 * The device's newest report on this order. Null if there is none. A device may have several copies,
 * and the report of a clean one must not hide the leftovers of another.
 */
export function erasureReportOf(
  replica: Replica,
  device: DeviceId,
  order: AcceptedOrder,
): ErasureReport | null {
  const reports = [...reportsByLog(replica, device, order).values()];
  return reports.includes('partly') ? 'partly' : (reports[0] ?? null);
}

/** The last report in each log of the device, newest first. Each copy writes a log of its own. */
function reportsByLog(
  { history, fold }: Replica,
  device: DeviceId,
  order: AcceptedOrder,
): ReadonlyMap<LogId, ErasureReport> {
  const reports = new Map<LogId, ErasureReport>();
  const own = [...frontierNow(history)].filter(([log]) => history.log(log)?.dev === device);
  for (const ref of commitsNewestFirst(history, new Map(own))) {
    // A day allows for clocks that differ.
    if (hlcMs(ref.record.hlc) < order.timeMs - STRONG_STAMP_AGE_MAX_MS) break;
    if (reports.has(ref.log)) continue;
    for (const group of fold.groups.of(history.commit(ref))) {
      const found = (['erased', 'kept'] as const).find(
        (report) => group?.msg === reportMessage(order, report),
      );
      if (group == null || found === undefined) continue;
      const isMarked = saltAfterMark(group.salt, REPORT_MARKS[found]) !== null;
      reports.set(ref.log, isMarked ? found : found === 'kept' ? 'partly' : 'unchecked');
    }
  }
  return reports;
}
