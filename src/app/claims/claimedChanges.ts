/** Finds a command's changes of the claimed path that no commit has, so that the next holder would lack them. */
import { orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { shell, wn, workspacePath } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import { changesNeedingStrong } from '../../tree/commit/boundFiles.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { WorkDirStatus } from '../../tree/scan/uncommitted.js';
import type { Repository } from '../workspace/repository.js';
import { isKeptOutByRule } from '../../tree/paths/holds.js';

export interface UncommittedFile {
  readonly path: string;
  /** Why an ordinary commit wouldn't take the change. */
  readonly obstacle: 'ignored' | 'refused' | null;
}

export class ClaimedChanges {
  private readonly before = new Map<string, string>();

  constructor(
    private readonly repository: Repository,
    private readonly node: NodeId,
    private readonly path: string,
  ) {}

  /** Call it before the command starts. */
  async noteEarlierEdits(): Promise<void> {
    for (const { path } of [{ path: this.path }, ...(await this.uncommitted())])
      this.before.set(path, fingerprint(this.repository, path));
  }

  /** Leaves out the user's earlier edits, unless the command has changed those files again. */
  async leftByCommand(): Promise<readonly UncommittedFile[]> {
    const { repository, before } = this;
    const files = await this.uncommitted();
    return files.filter(({ path }) => before.get(path) !== fingerprint(repository, path));
  }

  private async uncommitted(): Promise<readonly UncommittedFile[]> {
    const { work, replica } = this.repository;
    // The command may have committed in another process, and may have moved the claimed file.
    replica.catchUp();
    const state = await work.treeState();
    const claimed = state.pathOf(this.node) ?? this.path;
    const status = await work.status([claimed]).catch(rethrowIfBug);
    // If the files can't be compared, any change of the claimed path counts.
    if (status instanceof WnError) return [{ path: claimed, obstacle: 'refused' }];
    const { changes, refused, denied, unsynced = [] } = status;
    const needStrong = changesNeedingStrong(work, state, changes);
    const obstacles = new Map<string, UncommittedFile['obstacle']>();
    for (const path of changedPathsOf(status)) obstacles.set(path, null);
    for (const { path } of [...refused, ...denied, ...needStrong])
      if (obstacles.has(path)) obstacles.set(path, 'refused');
    for (const path of unsynced) obstacles.set(path, 'ignored');
    return [...obstacles]
      .filter(([path]) => matchesPathFilter(path, [claimed]))
      .map(([path, obstacle]) => ({ path, obstacle }));
  }
}

/** Includes both paths of a move, and the paths that a commit would leave out. */
export function changedPathsOf({ changes, refused }: WorkDirStatus): readonly string[] {
  return [
    ...changes.flatMap(({ path, from }) => (from === undefined ? [path] : [from, path])),
    ...refused.flatMap((held) => (isKeptOutByRule(held) ? [] : held.path)),
  ];
}

/** A text that differs after any further change of the path. */
export function fingerprint({ work }: Repository, path: string): string {
  const stat = orNull(() => work.dir.stat(path));
  if (stat === null) return 'nothing';
  if (stat.kind === 'folder') return `folder ${stat.isPrivate}`;
  return [stat.ino, stat.size, stat.mtimeMs, stat.ctimeMs].join();
}

/**
 * How to get `left` to the next holder. `token` is null once the claim is over. `paths` limits the
 * commit, so that the user's earlier edits stay out of it.
 */
export function handInHint(
  left: readonly UncommittedFile[],
  token: number | null,
  paths: readonly string[],
): UserText {
  const send = token === null ? wn('sync') : wn('release', { token });
  if (left.some(({ obstacle }) => obstacle === 'refused'))
    return say`${wn('status')} says how to commit the changes; then run: ${send}`;
  const ignored = left.find(({ obstacle }) => obstacle === 'ignored');
  // The commit needs the new `.wnignore`, too, or the next holder's file would stay as it is.
  const commit = wn('commit', ignored ? [] : paths.map(workspacePath), { token });
  const first = ignored ? say`remove the line for ${ignored.path} from .wnignore; then, ` : '';
  return say`${first}to send the changes: ${shell`${commit} && ${send}`}`;
}
