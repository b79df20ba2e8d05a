/**
 * The working copy of a workspace whose data can outlive its files: the data is in Git's folder, or
 * hidden from `git clean`. Missing files alone don't show whether the user has deleted them, or has
 * removed or cleaned the whole folder. So the folder has a marker, which only the latter removes.
 *
 * The marker is an empty folder, because Git neither lists nor commits one, and `git clean -d` removes
 * it. Its name begins like those of temporary files, which every version of `wn` leaves out.
 *
 * While Git tracks all files, `git clean` removes none. Then the folder needs no marker, and its time
 * of birth shows whether it is a new one.
 */
import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { orNull } from '../../core/errors.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import { ensureFolderDurably, TEMP_PREFIX } from '../../node/disk/durable.js';
import { withFileErrors } from '../../node/disk/faults.js';
import { gitOutputOrNull, listedByGit } from '../../node/workDir/gitCheckout.js';
import { openWorkDir } from '../../node/workDir/workDir.js';
import { findChanges } from '../../tree/commit/findChanges.js';
import { WorkCopy, type CommitOptions, type CommitOutcome } from '../../tree/commit/workCopy.js';
import { isPlaceNew } from '../../tree/restored/placeNote.js';
import { forgetRemovedFiles, type SparedPaths } from '../../tree/restored/removedFiles.js';
import type { DetectedMoves } from '../../tree/scan/moves.js';
import type { ScanResult } from '../../tree/scan/scan.js';
import type { TreeState } from '../../tree/snapshot/state.js';
import { NOTHING_MATERIALISED, type MaterialiseResult } from '../../tree/write/materialise.js';
import { utf8 } from '../../core/bytes.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { withoutChangesByGit } from './changesByGit.js';
import { CleanedTasks } from './cleanedTasks.js';
import {
  isOrphanedWorktreeData,
  missingWorkspaceError,
  repositoryLocationAt,
  type RepositoryLocation,
} from './location.js';
import { heldPath, type HeldPath } from '../../tree/paths/holds.js';
import { withoutHeld } from '../../tree/scan/leftOut.js';

export const FOLDER_MARKER = `${TEMP_PREFIX}marker`;
/** Has `MARKED`, or the folder's time of birth. Earlier versions wrote no such note. */
const FOLDER_NOTE = 'tree/folder';
const MARKED = 'marker';

/** Data in `.wn` goes with the files, unless an ignore file hides it from `git clean -d`. */
export function canDataOutliveFiles({ root, data }: RepositoryLocation): boolean {
  return data !== join(root, '.wn') || existsSync(join(data, '.gitignore'));
}

export class MarkedCopy extends WorkCopy {
  readonly cleaned: CleanedTasks;
  /** The last record of the tree state whose files were compared with Git's index. */
  private checkedRecord: number | null = null;

  constructor(
    private readonly location: RepositoryLocation,
    ...rest: ConstructorParameters<typeof WorkCopy>
  ) {
    super(...rest);
    this.cleaned = new CleanedTasks(location.root, this);
  }

  /** True if the next update of the files will write them again. */
  get wasRemoved(): boolean {
    if (this.hasMarker) return false;
    const [{ note }, top] = [this, orNull(() => this.dir.stat(''))];
    if (top === null) return true;
    if (note !== null) return note !== String(top.birthtimeMs);
    // A folder is made before its data, unless both were copied.
    const dataMs = openWorkDir(this.location.data).stat('')?.birthtimeMs ?? 0;
    return dataMs > 0 && top.birthtimeMs > dataMs && !isPlaceNew(this);
  }

  private get hasMarker(): boolean {
    return existsSync(join(this.location.root, FOLDER_MARKER));
  }

  private get note(): string | null {
    const bytes = this.replica.ports.storage.readSync(FOLDER_NOTE);
    return bytes && new TextDecoder().decode(bytes);
  }

  /** True if the data has lost its place for files, as with a removed worktree. */
  private get isOrphaned(): boolean {
    const { root, data } = this.location;
    if (existsSync(root)) return isOrphanedWorktreeData(this.location);
    const there = repositoryLocationAt(root);
    return there === null || realpathSync(there.data) !== realpathSync(data);
  }

  override async transact<T>(
    work: (state: TreeState, finished: MaterialiseResult) => Promise<T>,
  ): Promise<T> {
    const { root } = this.location;
    if (!existsSync(root) && !this.isOrphaned) {
      await this.writeNote(MARKED);
      withFileErrors(root, () => ensureFolderDurably(root, 0o777));
    }
    return super.transact((state, finished) =>
      work(state, finished).finally(() => this.cleaned.save()),
    );
  }

  override async commit(options: CommitOptions): Promise<CommitOutcome> {
    if (this.isOrphaned) throw missingWorkspaceError(this.location.root);
    return super.commit(options);
  }

  protected override async materialise(
    state: TreeState,
    beforeOwn?: MaterialiseResult,
  ): Promise<MaterialiseResult> {
    if (this.isOrphaned) return NOTHING_MATERIALISED;
    if (this.wasRemoved) await this.forgetRemovedFiles(state);
    // Only now, so that the next command repeats the step above after a kill.
    await this.markFolder(state);
    this.cleaned.checkBeforeNewTasks(state);
    await this.cleaned.save();
    return super.materialise(state, beforeOwn);
  }

  private async markFolder(state: TreeState): Promise<void> {
    if (this.hasMarker) return this.writeNote(MARKED);
    const bornMs = this.dir.stat('')?.birthtimeMs ?? 0;
    if (bornMs === 0 || this.hasUntrackedFiles(state))
      orNull(() => this.dir.makeFolder(FOLDER_MARKER));
    await this.writeNote(this.hasMarker ? MARKED : String(bornMs));
  }

  /** Whether `git clean` could remove a file that is there, or that is about to be written. */
  private hasUntrackedFiles(state: TreeState): boolean {
    const { view } = this.replica;
    const arriving = this.replica.dirtyNodes().flatMap((node) => view.entryOf(node) ?? []);
    if (arriving.length === 0 && state.lastNumber === this.checkedRecord) return false;
    this.checkedRecord = state.lastNumber;
    const files = [...state.entries.values(), ...arriving].filter(({ type }) => type !== 'folder');
    const tracked = new Set(
      files.length === 0 ? [] : listedByGit(this.location.root, 'ls-files', '-z'),
    );
    return files.some(({ path }) => !tracked.has(path));
  }

  private async writeNote(text: string): Promise<void> {
    if (this.note !== text) await this.replica.ports.storage.replace(FOLDER_NOTE, utf8(text));
  }

  private async forgetRemovedFiles(state: TreeState): Promise<void> {
    if (state.entries.size === 0) return;
    const { isAnyLost, apart } = await forgetRemovedFiles(this, state, this.sparedPaths(state));
    if (!isAnyLost) return;
    const lines = [
      'the workspace’s folder was removed or cleaned, so wn writes its files again; none counts as deleted',
      ...apart.map(({ path, kept }) =>
        escapeTerminal(`the new ${path} differs, and is now ${kept}`),
      ),
    ];
    this.replica.ports.onRepair?.(lines.join('\n  '));
  }

  private sparedPaths(state: TreeState): SparedPaths {
    const { location, replica, dir } = this;
    const inIndex = listedByGit(this.location.root, 'ls-files', '-z');
    const bornMs = dir.stat('')?.birthtimeMs ?? 0;
    // `git clean` leaves the files that Git tracks. Without any, the folder was removed or emptied.
    const hasSurvived = inIndex.some((path) => {
      const stamp = state.entries.peek(path)?.stamp;
      return stamp != null && bornMs <= stamp.ctimeMs && orNull(() => dir.stat(path)) !== null;
    });
    if (!hasSurvived) return { tracked: new Set(), stashed: new Set() };
    const tracked = new Set(inIndex);
    // `git stash -u` cleans the folder, too. Tasks that were written again would block `git stash pop`.
    if (gitOutputOrNull(location.root, ['rev-parse', '--verify', 'refs/stash^3']) === null)
      return { tracked, stashed: new Set() };
    const { found, moves } = findChanges({ replica, dir, state }, {});
    const { refused } = withoutChangesByGit({ location, work: this, state }, found, moves);
    const stashed = refused.flatMap(({ path, reason }) =>
      reason === 'changed_by_git' ? path : [],
    );
    return { tracked, stashed: new Set(stashed) };
  }

  /** Leaves out the deletes of a scan that has met a removed folder. */
  withoutRemovedFiles(found: ScanResult, { moved }: DetectedMoves): ScanResult {
    const why = found.vanished.length === 0 ? null : this.whyFilesAreMissing();
    if (why === null) return found;
    const sources = new Set([...moved.values()].map(({ path }) => path));
    const vanished = found.vanished.filter(({ path }) => sources.has(path));
    return withoutHeld({ ...found, vanished }, [why]);
  }

  private whyFilesAreMissing(): HeldPath | null {
    if (this.wasRemoved) {
      const message =
        'the folder was removed or cleaned, so its missing files don’t count as deleted';
      return heldPath('folder_removed', '.', {
        message,
        repair: say`to write them again: ${wn('status')}`,
      });
    }
    // Git would have removed the folder with its last file, but for the marker.
    const isLeftByGit =
      this.dir.list('')?.every(({ name }) => name === '.wn') === true &&
      listedByGit(this.location.root, 'ls-files', '-z').length === 0 &&
      listedByGit(this.location.root, 'ls-tree', '-z', '--name-only', 'HEAD@{1}').length > 0;
    if (!isLeftByGit) return null;
    const repair = say`switch back to a branch that has them, or delete them on every device: ${wn('commit', [workspacePath('')], { force: true })}`;
    return heldPath('folder_removed', '.', { message: 'Git has removed all files', repair });
  }
}
