/** Checks, repairs and packs a repository: `wn fsck`, `wn reindex` and `wn gc`. */
import { nonEmpty } from '../../core/collections.js';
import { wn } from '../../core/hints/commandLine.js';
import { logId, showId } from '../../core/model/ids.js';
import { nullOn, rethrowIfBug, adviceText } from '../../core/errors.js';
import { FORMAT_FOR_TEAMS, FORMAT_WITH_MOVES, FORMAT_WITH_PURGES } from '../../core/model/op.js';
import { OVERWRITTEN_FILES_KEPT_MS } from '../../core/limits.js';
import { say, type UserText } from '../../core/phrase.js';
import {
  acceptLoss,
  finishPurges,
  fsck,
  gc,
  noteAllChecked,
  restoreDamagedFormat,
  restoreInvalidConfig,
  rowOfDataFile,
  shortenLongMessages,
  sweepFiles,
  type CompactionResult,
} from '../../repo/upkeep/api.js';
import { checkLogs, type LogKey, type LogProblem } from '../../repo/log/api.js';
import type { Replica, ReplicaPorts } from '../../repo/replica.js';
import { raiseRepositoryFormat } from '../../repo/config/api.js';
import { beginReconcilingFiles, endReconcilingFiles } from '../../tree/commit/adoptFiles.js';
import { isPrivateRecordDamaged, PRIVATE_RECORD_PATH } from '../../tree/private/record.js';
import { rebuildPrivateRecord } from '../../tree/private/review.js';
import { openWorkDir } from '../../node/workDir/workDir.js';
import { removeTreeState, TreeState } from '../../tree/snapshot/state.js';
import type { RemoteFailure } from '../remotes/oldVersions.js';
import { closeRepositorySession, type Context } from '../workspace/context.js';
import { anchorHomeOf, findRepository, type RepositoryLocation } from '../workspace/location.js';
import {
  openCurrentRepository,
  checkBeforeOpening,
  createDiskPorts,
  withRepositoryAt,
  type Repository,
} from '../workspace/repository.js';
import { openLedger } from '../workspace/ledger.js';
import { checkLedger, watchLedger } from '../workspace/ledgerCheck.js';
import { adoptedFilesResult, type AdoptedFilesResult } from '../results/adoptedFiles.js';
import { hasDamagedOrders, removeOrders } from '../../repo/history/api.js';
import { removeBootId } from '../../repo/bootId.js';
import { withWriterLock } from '../../repo/lock.js';
import { dataLosses } from '../results/damage.js';
import { contentsNotHereText } from '../results/oldVersions.js';
import { lossFindings } from '../findings/historyFindings.js';
import { LEDGER_LOG_PATH } from '../../consensus/ledger/records.js';
import { SharedReplica } from '../../sync/shared.js';
import { acceptLossInStorages, healFromRemotes, pullFromAll } from './repair.js';
import { openReplica, reindexReplica } from '../../repo/openReplica.js';

interface RepairResult {
  /** Repaired files in the repository's data. */
  readonly mended: readonly string[];
  readonly failed: readonly RemoteFailure[];
  /** What `--accept-loss` has given up. */
  readonly lost?: readonly string[];
  /** Present if messages over the limit were shortened, which gives commits new ids. */
  readonly shortenedMessages?: true;
}

export interface RepositoryCheckResult extends RepairResult {
  readonly ok: boolean;
  readonly logs: number;
  readonly commits: number;
  readonly viewHash: string;
  readonly frontier: readonly string[];
  readonly problems: readonly LogProblem[];
  /** The damage that `wn status` lists, too, with the affected files. Absent if there is none. */
  readonly losses?: readonly UserText[];
  /** The number of chunks that haven't arrived yet. That is no damage. Absent if there are none. */
  readonly missing?: number;
  /** The contents that the check couldn't read, because this copy leaves them to its remotes. */
  readonly lacks?: string;
  /** Files in the repository's data that this version doesn't know. That is no damage either. */
  readonly unknown?: readonly string[];
  /**
   * How the files on disk differ from the workspace. Present if the repair rebuilt the tree state.
   */
  readonly folder?: AdoptedFilesResult;
}

export interface CheckRepositoryOptions {
  readonly full: boolean;
  readonly repair: boolean;
  /** Gives up what no remote has. */
  readonly acceptsLoss: boolean;
}

export async function checkRepository(
  context: Context,
  options: CheckRepositoryOptions,
): Promise<RepositoryCheckResult> {
  const location = findRepository(context.cwd, context.env);
  const anchor = anchorHomeOf(location);
  const restored = options.repair ? await repairBeforeOpening(context, location) : [];
  const checked = await checkAndRepairCopy(context, location, options);
  const result = { ...checked, mended: [...restored, ...checked.mended] };
  if (!options.acceptsLoss || !result.ok || anchor !== null) return result;
  const there = await acceptLossInStorages(context, await openCurrentRepository(context));
  const lost = [...(result.lost ?? []), ...there.lost];
  return { ...result, failed: [...result.failed, ...there.failed], ...nonEmpty({ lost }) };
}

/** Repairs the files without which no command can open the repository. Returns their names. */
async function repairBeforeOpening(
  context: Context,
  location: RepositoryLocation,
): Promise<readonly string[]> {
  const ports = createDiskPorts(context, location);
  const { storage } = ports;
  const restored = (await restoreInvalidConfig(storage)) ? ['config'] : [];
  if (await restoreDamagedFormat(storage)) restored.push('format');
  if (isPrivateRecordDamaged(storage)) {
    await withWriterLock(ports, context.lockTimeoutMs, async () => {
      const state = await TreeState.load(storage, () => true);
      await rebuildPrivateRecord({ replica: { ports }, dir: openWorkDir(location.root), state });
    });
    restored.push(PRIVATE_RECORD_PATH);
  }
  if (hasDamagedOrders(storage)) {
    await fetchOrdersAgain(context, location);
    restored.push('purges');
  }
  if (restored.includes('format'))
    await withRepositoryAt(context, location, async ({ replica }) => {
      if (replica.history.hasTeamFormat) await raiseRepositoryFormat(storage, FORMAT_FOR_TEAMS);
      else if (!replica.purges.isEmpty) await raiseRepositoryFormat(storage, FORMAT_WITH_PURGES);
      else if ((await openLedger(replica)).lastMove() > 0)
        await raiseRepositoryFormat(storage, FORMAT_WITH_MOVES);
    });
  return restored;
}

async function fetchOrdersAgain(context: Context, location: RepositoryLocation): Promise<void> {
  const ports = await unlockedPorts(context, location);
  await withWriterLock(ports, context.lockTimeoutMs, async () => {
    await removeBootId(ports);
    await removeOrders(ports.storage);
  });
  await (await reindexAt(context, location)).close();
  await withRepositoryAt(context, location, async (repository) => {
    await finishPurges(repository.replica);
    await pullFromAll(context, repository);
  });
}

async function checkAndRepairCopy(
  context: Context,
  location: RepositoryLocation,
  { full, repair, acceptsLoss }: CheckRepositoryOptions,
): Promise<RepositoryCheckResult> {
  const anchor = anchorHomeOf(location);
  const first = await check(context, location, full);
  if (first.ok || !repair) return { ...first, mended: [], failed: [] };
  const { hasLostHistory, ...repaired } = await withRepositoryAt(context, location, (repository) =>
    heal(context, repository, acceptsLoss),
  );
  const adopted = hasLostHistory && anchor === null ? await adoptFilesAgain(context) : null;
  const left = await check(context, location, full);
  const mended = repaired.lost === undefined ? mendedFiles(first.problems, left.problems) : [];
  const result = { ...left, ...repaired, mended, ...(adopted && { folder: adopted }) };
  if (left.ok && anchor === null && mended.length > 0)
    await (await openCurrentRepository(context)).work.updateFiles();
  if (left.ok || !left.problems.every(canBeRebuilt)) return result;
  // With a new index every file counts as changed, so missing files are written again.
  await (await reindexAt(context, location)).close();
  const folder = await renewTreeRecord(context);
  mended.push(...left.problems.map(({ file }) => file));
  return { ...result, ok: true, problems: [], ...(folder && { folder }) };
}

async function heal(
  context: Context,
  repository: Repository,
  acceptsLoss: boolean,
): Promise<Omit<RepairResult, 'mended'> & { hasLostHistory: boolean }> {
  const { replica } = repository;
  const { knownDamage } = replica;
  let failed = await healFromRemotes(context, repository);
  // Damage after the end that the index knows of a log only shows in a rebuild.
  if (!knownDamage.lacksData && (await hasDamagedLog(replica))) {
    await replica.transact(() => replica.renewAfterCut(() => Promise.resolve()));
    failed = await healFromRemotes(context, repository);
  }
  const shortened = (await shortenLongMessages(replica)) && { shortenedMessages: true as const };
  // The result names what was healed.
  await replica.transact(() => knownDamage.update({ unreported: null }));
  if (!acceptsLoss || !knownDamage.lacksData)
    return { failed, ...shortened, hasLostHistory: false };
  const lost = dataLosses(replica).map(({ message }) => message);
  const hasLostHistory = await acceptLoss(replica, async () => {
    if (replica.ports.isBare !== true) await forgetTreeRecord(replica);
  });
  return { failed, lost, ...shortened, hasLostHistory };
}

async function hasDamagedLog({ store, history, ws }: Replica): Promise<boolean> {
  const acknowledged = ({ dev, epoch }: LogKey) => history.log(logId(dev, epoch))?.end ?? null;
  return (await checkLogs(store, { ws, acknowledged })).problemsTotal > 0;
}

/** A file isn't mended while its log, or any chunk, still has a problem. */
function mendedFiles(before: readonly LogProblem[], left: readonly LogProblem[]): string[] {
  const partOf = (file: string): string =>
    file.split('/', file.startsWith('logs/') ? 3 : 1).join('/');
  const open = left.map(({ file }) => partOf(file));
  const files = new Set(before.map(({ file }) => file));
  return [...files].filter((file) => !open.some((part) => part.startsWith(partOf(file))));
}

async function check(
  context: Context,
  location: RepositoryLocation,
  full: boolean,
): Promise<Omit<RepositoryCheckResult, keyof RepairResult>> {
  const replica = await openDespiteDamage(context, location);
  try {
    let inLedger: readonly LogProblem[] | null = null;
    const checkOthers = async (isWhole: boolean): Promise<readonly LogProblem[]> => {
      // The strong log depends on the genesis commit. If that is damaged, `fsck` reports it.
      if (inLedger?.length !== 0)
        inLedger = await checkLedger(replica, full).catch(isWhole ? null : nullOn('damage'));
      // A cut history lacks commits that the tree state names.
      const inTree = replica.knownDamage.isHistoryCut ? [] : await treeProblems(replica);
      return [...(inLedger ?? []), ...inTree];
    };
    const result = await fsck(replica, { full, checkOthers, lockTimeoutMs: context.lockTimeoutMs });
    const { problems } = result;
    if (full && result.ok) await noteAllChecked(replica.ports).catch(rethrowIfBug);
    const frontier = result.frontier.map(showId);
    const missing = replica.wanted.list(Infinity).length;
    const lacks = result.ok ? await contentsNotHereText(replica).catch(nullOn('damage')) : null;
    const unknown = (await replica.ports.storage.list('')).filter((file) => !rowOfDataFile(file));
    const losses = lossFindings(replica).map(adviceText);
    // Records the ledger's damage as `wn doctor` does, so that `wn status` finds it, too.
    if (problems[0]?.file === LEDGER_LOG_PATH)
      await watchLedger(new SharedReplica(replica, context.clock)).catch(rethrowIfBug);
    return {
      ...result,
      ...(losses.length > 0 && { losses }),
      frontier,
      ...(missing > 0 && { missing }),
      ...(lacks !== null && { lacks }),
      ...nonEmpty({ unknown }),
    };
  } finally {
    await replica.close();
  }
}

/** Opens a repository even if its logs are damaged, so that the check can report the damage. */
async function openDespiteDamage(context: Context, location: RepositoryLocation): Promise<Replica> {
  const ports = await unlockedPorts(context, location);
  const opened = await openReplica(ports, context.lockTimeoutMs).catch(nullOn('damage'));
  return opened ?? reindexReplica(ports, context.lockTimeoutMs, true);
}

export interface ReindexResult {
  readonly commits: number;
  readonly viewHash: string;
}

export async function rebuildIndex(context: Context): Promise<ReindexResult> {
  const replica = await reindexAt(context, findRepository(context.cwd, context.env));
  try {
    const viewHash = await replica.progress.interruptible(() => replica.view.hash());
    return { commits: replica.history.commitCount(), viewHash };
  } finally {
    await replica.close();
  }
}

async function reindexAt(context: Context, location: RepositoryLocation): Promise<Replica> {
  return reindexReplica(await unlockedPorts(context, location), context.lockTimeoutMs);
}

/** In a batch, an earlier line may have left the repository open and locked. */
async function unlockedPorts(
  context: Context,
  location: RepositoryLocation,
): Promise<ReplicaPorts> {
  await closeRepositorySession(context);
  const ports = createDiskPorts(context, location);
  await checkBeforeOpening(ports, location);
  return ports;
}

/** Logs with fewer unsealed bytes aren't worth sealing. */
const SEAL_BYTES_MIN = 16 * 1024;

export async function packRepository(context: Context): Promise<CompactionResult> {
  // Opening may need space, as for the index after a reboot.
  const ports = await unlockedPorts(context, findRepository(context.cwd, context.env));
  const early = await withWriterLock(ports, context.lockTimeoutMs, () => sweepFiles(ports.storage));
  const { replica, work } = await openCurrentRepository(context);
  const pack = () => gc(replica, SEAL_BYTES_MIN, OVERWRITTEN_FILES_KEPT_MS);
  // First, because the update of the files may need the space that this frees.
  const packed = await replica.transact(pack, context.lockTimeoutMs);
  await work.compact().catch(nullOn('disk_full'));
  return { ...packed, freed: early + packed.freed };
}

/**
 * The problem text for a damaged tree state. No remote has the tree state, but the repair can
 * rebuild it from the files and the workspace.
 */
const TREE_DAMAGED = 'the record of the working directory is damaged';

const canBeRebuilt = ({ file }: LogProblem): boolean => rowOfDataFile(file)?.damage === 'rebuilt';

async function treeProblems({ ports, history }: Replica): Promise<readonly LogProblem[]> {
  const { damagedFile: file } = await TreeState.load(
    ports.storage,
    (id) => history.find(id) !== null,
  );
  const files = [file ?? [], isPrivateRecordDamaged(ports.storage) ? PRIVATE_RECORD_PATH : []];
  const problem = {
    offset: 0,
    what: TREE_DAMAGED,
    remedy: say`run: ${wn('fsck', { repair: true })}`,
  };
  return files.flat().map((damaged) => ({ file: damaged, ...problem }));
}

/** Rebuilds the tree state by comparing all files on disk with the workspace, as `wn join` does. */
async function renewTreeRecord(context: Context): Promise<AdoptedFilesResult | null> {
  await forgetTreeRecord((await openCurrentRepository(context)).replica);
  return adoptFilesAgain(context);
}

async function forgetTreeRecord({ ports, authority, device }: Replica): Promise<void> {
  await beginReconcilingFiles(ports.storage, authority.deviceOf(device).name ?? '');
  await removeTreeState(ports.storage);
}

async function adoptFilesAgain(context: Context): Promise<AdoptedFilesResult | null> {
  const { replica, work } = await openCurrentRepository(context);
  await work.updateFiles();
  const takenIn = await endReconcilingFiles(replica.ports.storage);
  return takenIn && adoptedFilesResult(work, takenIn);
}
