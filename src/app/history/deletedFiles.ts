/** Chooses the deleted files that a restore means, and the state from which each comes back. */
import { pathMatcher } from '../../core/text/pathPattern.js';
import { commitsOfChange } from '../../repo/history/api.js';
import { stateAtMoment, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isAutosave } from '../../tree/history/autosaveRuns.js';
import { isBelowAnyFolder, matchesPathFilter } from '../../tree/paths/names.js';
import { listDeletions, momentBeforeDeletion, type Deletion } from '../../tree/versions/deleted.js';
import { messageOf } from '../results/commit.js';
import { savedFilesBelow } from '../strong/openSaves.js';

/** A path with all that is below it, or a pattern. */
export interface RestoreTarget {
  readonly path: string;
  readonly isPattern: boolean;
}

/** What one commit has deleted. */
export interface DeletedTogether {
  readonly moment: Moment;
  readonly paths: readonly string[];
  /** Files whose folder was renamed since, so that they never had their present path. */
  readonly moved: readonly Deletion[];
}

export function matcherOf({ path, isPattern }: RestoreTarget): (path: string) => boolean {
  return isPattern ? pathMatcher(path) : (each) => matchesPathFilter(each, [path]);
}

export class DeletedFiles {
  #byPath: Map<string, Deletion> | undefined;
  readonly #changes = new Map<string, string>();

  constructor(private readonly replica: Replica) {}

  /** The newest deletion of each path that is still free, newest first. Reads all worknodes once. */
  private get byPath(): ReadonlyMap<string, Deletion> {
    if (this.#byPath !== undefined) return this.#byPath;
    const found = new Map<string, Deletion>();
    for (const deletion of listDeletions(this.replica)) {
      const { path } = deletion;
      if (!found.has(path) && this.replica.view.entry(path) === null) found.set(path, deletion);
    }
    return (this.#byPath = found);
  }

  /** Empty if nothing was deleted there. A folder that was emptied first comes with its last files. */
  at(path: string): readonly Deletion[] {
    const deletion = this.byPath.get(path);
    if (deletion === undefined) return [];
    return this.isFile(deletion)
      ? [deletion]
      : [deletion, ...this.lastIn({ path, isPattern: false })];
  }

  /** What the last commit that deleted files of the target has deleted there. */
  lastIn(target: RestoreTarget): readonly Deletion[] {
    const matches = matcherOf(target);
    const all = [...this.byPath.values()].filter(
      (each) => matches(each.path) && (!target.isPattern || this.isFile(each)),
    );
    const newest = all.find((each) => this.isFile(each));
    const change = newest && this.changeOf(newest);
    return all.filter((each) => this.changeOf(each) === change);
  }

  /**
   * Like `lastIn`, if that commit is this copy's last one there, and was made for the user by a
   * schedule, a sync or `wn up`. In Git, such a delete would still be uncommitted.
   */
  savedLastIn(target: RestoreTarget): readonly Deletion[] {
    const { replica } = this;
    const matches = matcherOf(target);
    const saved = savedFilesBelow(replica, target.isPattern ? '' : target.path);
    const save = saved.find(({ path }) => matches(path))?.saves.at(-1);
    if (save === undefined) return [];
    const last = commitsOfChange(replica.history, save).at(-1) ?? save;
    if (messageOf(replica, last) !== null && !isAutosave(replica, last)) return [];
    const deletions = this.lastIn(target);
    const isSame = deletions[0] && this.changeOf(deletions[0]) === this.changeOf({ commit: save });
    return isSame ? deletions : [];
  }

  isFile({ node }: Deletion): boolean {
    return this.replica.view.typeOf(node) !== 'folder';
  }

  /** The newest commit comes first, so that a folder is back before the files that it lost earlier. */
  async byCommit(deletions: readonly Deletion[]): Promise<readonly DeletedTogether[]> {
    const sorted = [...new Set(deletions)].sort((a, b) => Number(b.hlc - a.hlc));
    const groups: DeletedTogether[] = [];
    for (const group of Map.groupBy(sorted, (each) => this.changeOf(each)).values()) {
      const moment = momentBeforeDeletion(this.replica, group[0]!);
      const { view } = await stateAtMoment(this.replica, moment);
      const hasMoved = ({ node, path }: Deletion): boolean =>
        view.entry(path)?.united.includes(node) !== true;
      const paths = new Set(group.filter((each) => !hasMoved(each)).map(({ path }) => path));
      groups.push({
        moment,
        paths: [...paths].filter((path) => !isBelowAnyFolder(path, paths)),
        moved: group.filter(hasMoved),
      });
    }
    return groups;
  }

  /** A key that the commits of one change share. */
  private changeOf({ commit }: Pick<Deletion, 'commit'>): string {
    if ('index' in commit) return `strong ${commit.index}`;
    const key = `${commit.log} ${commit.seq}`;
    return this.#changes.getOrInsertComputed(
      key,
      () => `${commit.log} ${commitsOfChange(this.replica.history, commit)[0]?.seq}`,
    );
  }
}
