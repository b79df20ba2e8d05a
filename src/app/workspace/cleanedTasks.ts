/**
 * Tells the tasks that a plain `git clean` has removed from those that somebody has deleted. Git leaves
 * no trace, but it removes all untracked files of a folder that has tracked ones. So one survivor shows
 * a delete. A later task would look like a survivor, so the verdict is stored before `wn` adds one.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { NodeId } from '../../core/model/ids.js';
import { gitOutputOrNull, listedByGit } from '../../node/workDir/gitCheckout.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { STATUS } from '../../tree/fields/taskRules.js';
import { joinPath, parentPath } from '../../tree/paths/names.js';
import type { TreeEntry } from '../../tree/snapshot/entry.js';
import type { TreeState } from '../../tree/snapshot/state.js';
import { readField } from '../../tree/text/readFields.js';
import { statIfReadable } from '../../tree/write/onDisk.js';

const PATH = 'tree/cleaned.json';

export class CleanedTasks {
  private unsaved: readonly NodeId[] = [];

  constructor(
    private readonly root: string,
    private readonly work: Pick<WorkCopy, 'replica' | 'dir'>,
  ) {}

  /** Of these missing tasks, returns those that Git seems to have removed. */
  among(state: TreeState, missing: readonly TreeEntry[]): readonly TreeEntry[] {
    if (missing.length === 0) return [];
    const known = new Set([...this.stored(), ...this.unsaved]);
    const others = missing.filter(({ node }) => !known.has(node));
    for (const [folder, tasks] of Map.groupBy(others, ({ path }) => parentPath(path)))
      for (const { node } of this.cleanedIn(state, folder, tasks)) known.add(node);
    const cleaned = missing.filter(({ node }) => known.has(node));
    this.unsaved = [...new Set([...this.unsaved, ...cleaned.map(({ node }) => node)])];
    return cleaned;
  }

  /** Call this before files are written. It lists only the folders that get a new task. */
  checkBeforeNewTasks(state: TreeState): void {
    const { replica, dir } = this.work;
    const arriving = replica.dirtyNodes().flatMap((node) => replica.view.entryOf(node) ?? []);
    const added = arriving.filter((entry) => !state.entries.has(entry.path) && this.isTask(entry));
    for (const folder of new Set(added.map(({ path }) => parentPath(path)))) {
      const present = new Set(dir.list(folder)?.map(({ name }) => joinPath(folder, name)));
      const missing = (replica.view.children(folder) ?? []).flatMap(({ path }) =>
        present.has(path) ? [] : (state.entries.get(path) ?? []),
      );
      this.among(
        state,
        missing.filter((entry) => this.isTask(entry)),
      );
    }
  }

  /** Needs the writer lock. Forgets the tasks that are back, or whose delete is committed. */
  async save(): Promise<void> {
    const { replica, dir } = this.work;
    const before = this.stored();
    const nodes = [...new Set([...before, ...this.unsaved])].filter((node) => {
      const path = replica.view.pathOf(node);
      return path !== null && statIfReadable(dir, path) === null;
    });
    this.unsaved = [];
    if (String(nodes) === String(before)) return;
    if (nodes.length === 0) await replica.ports.storage.remove(PATH);
    else await replica.ports.storage.replace(PATH, encodeCheckedJson(nodes));
  }

  private isTask({ node, path }: Pick<TreeEntry, 'node' | 'path'>): boolean {
    return readField(this.work.replica, node, path, STATUS) !== undefined;
  }

  private cleanedIn(
    state: TreeState,
    folder: string,
    missing: readonly TreeEntry[],
  ): readonly TreeEntry[] {
    const listed = (...args: readonly string[]): readonly string[] =>
      listedByGit(this.root, '--literal-pathspecs', ...args);
    const tracked = new Set(listed('ls-files', '-z', '--', folder || '.'));
    const untracked = missing.filter(({ path }) => !tracked.has(path));
    if (tracked.size === 0 || untracked.length === 0) return [];
    const left = ['ls-files', '-z', '--others', '--exclude-standard', '--directory', '--'];
    const isOlderFile = (path: string): boolean =>
      !path.endsWith('/') && state.entries.has(path) && parentPath(path) === folder;
    if (listed(...left, folder || '.').some(isOlderFile)) return [];
    const paths = untracked.map(({ path }) => `./${path}\0`).join('');
    const ignored = gitOutputOrNull(this.root, ['check-ignore', '-z', '--stdin'], undefined, paths);
    const isIgnored = new Set(ignored?.split('\0'));
    return untracked.filter(({ path }) => !isIgnored.has(`./${path}`));
  }

  private stored(): readonly NodeId[] {
    return (decodeCheckedJson(this.work.replica.ports.storage.readSync(PATH)) ?? []) as NodeId[];
  }
}
