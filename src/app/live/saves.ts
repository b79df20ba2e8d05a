/**
 * Commits the files that people save in a live workspace, so that subscribers and remotes get them.
 * A notification names the file, and only that file is scanned. `saveQueue.ts` says when.
 */
import type { BackgroundTask } from '../../core/backgroundTask.js';
import { orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { isInUse } from '../../core/fileStat.js';
import { REPOSITORY_NAMES } from '../../core/innerRepository.js';
import { TREE_DEPTH_MAX } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { gitWorkTreeRoot } from '../../node/workDir/gitCheckout.js';
import type { FolderWatch } from '../../node/workDir/folderWatch.js';
import { AUTOSAVE_MESSAGE } from '../../repo/history/api.js';
import { boundFieldsOf } from '../../tree/commit/boundFiles.js';
import { storedPendingCommits } from '../../tree/race/pendingCommits.js';
import { withPendingHints } from '../strong/openCommits.js';
import { DecidingError } from '../../tree/commit/decidingLock.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import { isWrittenInPlace } from '../../tree/identity/inodes.js';
import { isMadeUpName, isSideName } from '../../tree/identity/matching.js';
import {
  baseName,
  isGitOrWnName,
  joinPath,
  parentPath,
  splitPath,
} from '../../tree/paths/names.js';
import { IgnoreRules } from '../../tree/scan/ignore.js';
import { IGNORE_FILES, isIgnored, rulesInFolder } from '../../tree/scan/ruleFiles.js';
import { isSideFile, isTemporaryName, isVimProbe } from '../../tree/scan/temporaryNames.js';
import type { TreeEntries } from '../../tree/snapshot/entries.js';
import { commitUnlessBranchSwitched } from '../remotes/gitBranch.js';
import { logDebug } from '../workspace/debugLog.js';
import { IN_USE_RETRY_MS } from '../workspace/fileUpdater.js';
import { readHeldBackCommit } from '../workspace/heldBack.js';
import { checkWorkspaceIsThere } from '../workspace/location.js';
import type { LiveWorkspace } from './liveWorkspace.js';
import type { LiveProblem, LiveProblemKind } from './problems.js';
import { keptBackIn } from '../../tree/private/keptBack.js';
import { RULES_SETTLE_MS } from '../../tree/private/review.js';
import { readPrivateRecord } from '../../tree/private/record.js';
import { isOpenFileHold } from '../../tree/commit/openFiles.js';
import { HALF_SAVED_MS, SaveQueue, type ChangeKind } from './saveQueue.js';
import { settingOf } from '../../repo/config/api.js';
import {
  isSilentAt,
  lastingHolds,
  readHoldRecord,
  type RecordedHold,
} from '../../tree/commit/holdRecord.js';
import { withToldHolds } from '../workspace/toldHolds.js';
import { markHoldsTold } from '../workspace/untoldFile.js';
import { notesOfClosedEditors } from '../../tree/commit/staleSavePolicy.js';

/**
 * Full scans find what notifications have missed. Their interval doubles from the shortest to the
 * longest while they find nothing. It stays the shortest if the system can't watch all folders.
 */
const SCAN_MS = { shortest: 1_000, first: 15_000, longest: 600_000 };
/** The pause after a scan is at least this many times its duration, to spare the machine. */
const SCAN_PAUSE_FACTOR = 10;
/** Git rewrites files before it records a switch of branches, which must not be committed. */
const QUIET_MS_IN_GIT = 100;
/** The time until the next try, while a strong commit keeps autosaves back. */
const DECIDING_RETRY_MS = 200;

/** The system reports no mount or unmount to a folder's watch. */
const DISK_POLL_MS = 1_000;

/** Nothing announces that another process has dropped a pending commit. */
const HOLD_POLL_MS = 500;

const SAVE_PROBLEMS: ReadonlySet<LiveProblemKind> = new Set(['held_back', 'left_out', 'commit']);

/** A save may close a conflict that nobody has seen, so the conflict must be recorded first. */
interface ConflictRecorder {
  noteBeforeCommit(paths?: readonly string[]): Promise<void>;
  /** Shows what a scan has held back, even if it made no commit. */
  refresh(): void;
  /** Called when a question is gone. Any process may have carried out its answer. */
  onAnswered: () => void;
}

/**
 * Runs until the workspace closes. The reasons for a failed commit, and for each path that was left
 * out, are in `live.problems`. `report` receives each of them once.
 */
export function autoCommitSavedFiles(
  live: LiveWorkspace,
  conflicts: ConflictRecorder,
  report?: (problem: LiveProblem) => Promise<void>,
): void {
  live.repository.own.commitsEachSave = true;
  live.problems.listen((problem) => {
    if (problem === null || !SAVE_PROBLEMS.has(problem.kind)) return;
    report?.(problem).catch((error: unknown) => live.fail(error));
  });
  new SaveCommitter(live, conflicts).start();
}

class SaveCommitter {
  private readonly queue: SaveQueue;
  private scanIntervalMs = SCAN_MS.first;
  private nextScanMs = -Infinity;
  private failure: WnError | null = null;
  /** The files that were left out because a program was changing them. */
  private readonly inUse = new Set<string>();
  /** True if an ignore file seemed half written at the last commit. */
  private hasUnsettledRules = false;
  /** The signature of the mount points at the last full scan. */
  private disks = '';
  /** What held files back at the last commit. Empty if nothing did. */
  private holds = '';

  constructor(
    private readonly live: LiveWorkspace,
    private readonly conflicts: ConflictRecorder,
  ) {
    const isInGit = gitWorkTreeRoot(live.repository.location.root) !== null;
    this.queue = new SaveQueue(live.context.clock, isInGit ? QUIET_MS_IN_GIT : 0);
  }

  start(): void {
    const { live, queue } = this;
    const { context, repository } = live;
    const watch = context.watchFolders(repository.location.root, (path) =>
      task.schedule(queue.note(path)),
    );
    const task = live.start(async () => {
      const waitMs = await this.commitDue(watch);
      if (this.inUse.size > 0) retry.schedule(IN_USE_RETRY_MS);
      if (this.disksNow() !== '') pollDisks.schedule(DISK_POLL_MS);
      if (this.holds !== '') pollHolds.schedule(HOLD_POLL_MS);
      return waitMs;
    });
    const retry: BackgroundTask = live.start(() => {
      const { dir } = repository.own;
      const waits = readHoldRecord(repository.replica.ports.storage).filter(isOpenFileHold);
      const open = dir.openForWriting(waits.map(({ path }) => path));
      const isReady = (path: string): boolean =>
        !open.has(path) && orNull(() => dir.whyInconsistent(path)) === null;
      // The next commit reports a wait that has become long.
      const isUnreported = (wait: RecordedHold): boolean =>
        wait.isSilent === true && !isSilentAt(wait, context.clock.wallMs());
      // A full scan, because the file may also have been renamed.
      if ([...this.inUse].some(isReady) || waits.some(isUnreported)) {
        this.inUse.clear();
        task.schedule(queue.note(''));
      }
      return Promise.resolve(this.inUse.size > 0 ? IN_USE_RETRY_MS : undefined);
    });
    const pollDisks: BackgroundTask = live.start(() => {
      if (this.disksNow() !== this.disks) task.schedule(queue.note(''));
      return Promise.resolve(this.disksNow() === '' ? undefined : DISK_POLL_MS);
    });
    const pollHolds: BackgroundTask = live.start(async () => {
      if (this.holds === '') return undefined;
      if ((await this.holdsNow()) !== this.holds) task.schedule(queue.note(''));
      return HOLD_POLL_MS;
    });
    this.conflicts.onAnswered = () => task.schedule(queue.note(''));
    // The user may have made the commit that was held back.
    const unsubscribe = live.subscribe(() => {
      if (this.failure?.code !== 'mass_change') return;
      if (readHeldBackCommit(repository.replica) === null) task.schedule(queue.note(''));
    });
    live.signal.addEventListener('abort', () => {
      unsubscribe();
      void task.idle().then(() => watch.close());
    });
  }

  /** Returns the time until more is due. */
  private async commitDue(watch: FolderWatch): Promise<number> {
    const { live, queue } = this;
    const { clock } = live.context;
    const { own, replica } = live.repository;
    // The saves stay in the queue until a sync has healed the history.
    if (replica.knownDamage.isHistoryCut) return SCAN_MS.shortest;
    let waitMs = Infinity;
    const error = await live
      .write(async () => {
        checkWorkspaceIsThere(live.repository.location);
        replica.catchUp();
        const state = await own.treeState();
        const { entries } = state;
        // Taking the lock ends the facts about closed editors, before a fresh editor makes a new lock file.
        if (notesOfClosedEditors({ replica, dir: own.dir, state }).size > 0)
          await own.updateFiles();
        const due = queue.takeDue(
          (path) => changeKindAt(own.dir, entries, path),
          (path) => orNull(() => isHalfSaved(own.dir, entries, path)) === true,
        );
        waitMs = due.waitMs;
        // The edits that wait for a file must get into its commit, and only a full scan finds them.
        const paths = due.paths === 'all' || this.isAwaited(due.paths) ? null : due.paths;
        const isRoutine = paths !== null;
        if (isRoutine && paths.length > 0) return this.commit(paths).then(() => undefined);
        if (isRoutine && (!queue.isEmpty || clock.monotonicMs() < this.nextScanMs)) return;
        const startMs = clock.monotonicMs();
        // The watches are on the folders that were at these paths before.
        if (this.disksNow() !== this.disks && this.disks !== '') watch.follow(new Set());
        this.disks = this.disksNow();
        watch.follow(foldersToWatch(own.dir, entries));
        let hasMissed = false;
        try {
          const { commit } = await this.commit();
          hasMissed = isRoutine && commit !== null && this.nextScanMs > -Infinity;
        } finally {
          this.planScan(hasMissed || !watch.isWhole, isRoutine, clock.monotonicMs() - startMs);
        }
      })
      .catch(rethrowIfBug);
    if (error?.code === 'no_repository') throw error;
    if (error instanceof DecidingError) {
      queue.note('');
      return DECIDING_RETRY_MS;
    }
    if (error !== undefined) this.fail(error);
    const scanWaitMs = this.nextScanMs - clock.monotonicMs();
    return queue.isEmpty ? scanWaitMs : Math.min(waitMs, SCAN_MS.shortest);
  }

  private isAwaited(paths: readonly string[]): boolean {
    const holds =
      paths.length > 0 ? readHoldRecord(this.live.repository.replica.ports.storage) : [];
    return (
      holds.some(({ awaits }) => awaits !== undefined) &&
      holds.some(({ path, isCause }) => isCause === true && paths.includes(path))
    );
  }

  private disksNow(): string {
    return this.live.repository.own.dir.mounts?.guard?.signature() ?? '';
  }

  /** Changes when a pending commit or a hold ends, or the group releases a part of a file that was left out. */
  private async holdsNow(): Promise<string> {
    const { repository, problems } = this.live;
    const leftOut = problems.subjectsOf('left_out');
    if (leftOut.length === 0) return '';
    const pending = await storedPendingCommits(repository.replica.ports.storage);
    const bound = leftOut.flatMap((path) => boundFieldsOf(repository.own, path));
    const { own, replica } = repository;
    const held = lastingHolds({ replica, dir: own.dir, state: await own.treeState() });
    const edits = held.map(({ reason, path }) => `${reason} ${path}`);
    return [...pending.map(({ id, files }) => `${id} ${files.length}`), ...bound, ...edits].join();
  }

  /** Commits these files, by default everything. */
  private async commit(under?: readonly string[]): Promise<CommitOutcome> {
    const { context, repository, problems, shared } = this.live;
    const options = {
      message: AUTOSAVE_MESSAGE,
      unattended: true,
      automatic: true,
      save: 'automatic' as const,
      leavesAll: true,
      allFiles: settingOf(repository.replica.config, 'up.allFiles'),
      // If one of the files is missing by now, an editor is replacing it.
      ...(under && { under, undeleted: new Set(under) }),
    };
    await this.conflicts.noteBeforeCommit(under);
    const outcome = await commitUnlessBranchSwitched(repository, options);
    logDebug(
      context,
      'exchange',
      () => `scanned ${under?.join(', ') ?? 'all'}: ${outcome.ops} ops`,
    );
    // A commit also writes the files, which may make commits of its own.
    shared.announceAtOnce();
    this.live.files.retryIfInUse(outcome.materialised);
    for (const path of under ?? this.inUse) this.inUse.delete(path);
    for (const { path } of outcome.refused.filter(isInUse)) this.inUse.add(path);
    const { storage } = repository.replica.ports;
    for (const { path } of readHoldRecord(storage).filter(isOpenFileHold)) this.inUse.add(path);
    const record = readPrivateRecord(storage);
    this.hasUnsettledRules = record.kept.some(({ pin }) => pin !== undefined);
    const { refused, keptOut } = await withToldHolds(
      repository.replica,
      outcome.refused,
      false,
      under,
    );
    const news = refused.filter(({ reported }) => reported !== true);
    const skipped = [...(await withPendingHints(repository, news)), ...keptBackIn(record)];
    const leftOut = new Map(skipped.map(({ path, why }) => [path, why]));
    for (const path of under ?? problems.subjectsOf('left_out'))
      if (!leftOut.has(path)) problems.set('left_out', path, null);
    for (const [path, why] of leftOut)
      problems.set('left_out', path, new WnError('failed', say`left out ${path}: ${why}`));
    await markHoldsTold(repository.replica, keptOut);
    if (under === undefined || this.holds === '') this.holds = await this.holdsNow();
    if (under === undefined) {
      this.setFailure(outcome.heldBack?.error ?? null);
      this.conflicts.refresh();
    } else if (outcome.heldBack !== undefined) this.queue.note('');
    return outcome;
  }

  private planScan(isUnwatched: boolean, isRoutine: boolean, tookMs: number): void {
    if (isUnwatched) this.scanIntervalMs = SCAN_MS.shortest;
    else if (isRoutine) this.scanIntervalMs = Math.min(SCAN_MS.longest, 2 * this.scanIntervalMs);
    const pauseMs = Math.max(this.scanIntervalMs, SCAN_PAUSE_FACTOR * tookMs);
    const waitMs = this.hasUnsettledRules ? Math.min(pauseMs, RULES_SETTLE_MS) : pauseMs;
    this.nextScanMs = this.live.context.clock.monotonicMs() + waitMs;
  }

  /** A full scan tries again: soon at first, and at least four times a minute unless held back. */
  private fail(error: WnError): void {
    const isHeldBack = error.code === 'mass_change';
    if (!isHeldBack) {
      const limitMs = this.failure === null ? SCAN_MS.shortest : SCAN_MS.first;
      this.scanIntervalMs = Math.min(this.scanIntervalMs, limitMs);
    }
    // Only a full scan can hold a mass change back and commit the rest.
    const waitMs = isHeldBack && this.failure === null ? 0 : this.scanIntervalMs;
    this.nextScanMs = this.live.context.clock.monotonicMs() + waitMs;
    this.setFailure(error);
  }

  private setFailure(error: WnError | null): void {
    const isHeldBack = error?.code === 'mass_change';
    // These messages count files or quote the check, and would be reported again and again.
    if ((isHeldBack || error?.code === 'check_failed') && this.failure?.code === error.code) return;
    this.failure = error;
    this.live.problems.set('held_back', '', isHeldBack ? error : null);
    this.live.problems.set('commit', '', isHeldBack ? null : error);
  }
}

/** Larger files take a while to write, and a commit of half of one would stay in the history. */
const QUICK_BYTES_MAX = 1024 * 1024;
/** Programs write in blocks of a multiple of this size, so such a file has probably more to come. */
const BLOCK_BYTES = 4_096;
/** A visible name with one short extension. Temporary files of atomic saves rarely have one. */
const ORDINARY_NAME = /^(?!.*\.(?:te?mp|new|bak|lock)$)[^.]+\.[A-Za-z][A-Za-z0-9]{0,5}$/;

function changeKindAt(dir: WorkDir, entries: TreeEntries, path: string): ChangeKind {
  if (splitPath(path).some(isGitOrWnName) || isSideFile(dir, path)) return 'ignored';
  const name = baseName(path);
  if (path === '' || IGNORE_FILES.includes(name)) return 'tree';
  // A full scan says what is wrong with a path that can't be looked at.
  return (
    orNull((): ChangeKind => {
      const stat = dir.stat(path);
      const known = entries.find(path);
      if (known >= 0) {
        if (stat?.kind !== 'file' || entries.typeAt(known) !== 'file') return 'tree';
        if (entries.isUntouched(known, stat)) return 'ignored';
        const isInPlace = isWrittenInPlace(entries.at(known), stat);
        if (seemsUnfinished(stat)) return isInPlace ? 'unfinished' : 'tree';
        return isInPlace ? 'saved' : 'replaced';
      }
      if (stat === null || isVimProbe(dir, path, name)) return 'ignored';
      if (isIgnored(dir, path, stat.kind === 'folder')) return 'ignored';
      if (stat.kind !== 'file') return 'tree';
      return seemsUnfinished(stat) || !ORDINARY_NAME.test(name) ? 'unfinished' : 'new';
    }) ?? 'tree'
  );
}

/** Whether a tracked file is missing, and a program has just written a temporary file beside it. */
function isHalfSaved(dir: WorkDir, entries: TreeEntries, path: string): boolean {
  const entry = entries.get(path);
  if (entry?.type !== 'file' || dir.stat(path) !== null) return false;
  const folder = parentPath(path);
  // The folder's time is that of the file's removal, or later.
  const sinceMs = (dir.stat(folder)?.mtimeMs ?? 0) - HALF_SAVED_MS;
  return (dir.list(folder) ?? []).some(({ name, kind }) => {
    const other = joinPath(folder, name);
    const isTemporary =
      isTemporaryName(name, kind === 'folder') ||
      (kind === 'file' && (isSideName(other, path) || isMadeUpName(other, path)));
    const stat = isTemporary ? dir.stat(other) : null;
    return stat !== null && stat.mtimeMs > sinceMs && !isWrittenInPlace(entry, stat);
  });
}

function seemsUnfinished({ size }: FileStat): boolean {
  return size > QUICK_BYTES_MAX || size % BLOCK_BYTES === 0;
}

/** The folders on disk that a scan enters, parents first. */
function foldersToWatch(dir: WorkDir, entries: TreeEntries): ReadonlySet<string> {
  const folders = new Set<string>();
  const visit = (folder: string, above: IgnoreRules, depth: number): void => {
    folders.add(folder);
    const listed = dir.list(folder) ?? [];
    if (folder !== '' && listed.some(({ name }) => REPOSITORY_NAMES.includes(name))) return;
    const below = listed.filter(({ name, kind }) => kind === 'folder' && !isGitOrWnName(name));
    if (below.length === 0 || depth >= TREE_DEPTH_MAX) return;
    const rules = rulesInFolder(dir, folder, above);
    for (const { name } of below) {
      const path = joinPath(folder, name);
      if (entries.has(path) || !rules.ignores(path, true))
        orNull(() => visit(path, rules, depth + 1));
    }
  };
  visit('', IgnoreRules.root({ caseInsensitive: dir.rulesIgnoreCase() }, dir.outerRules()), 0);
  return folders;
}
