/** Finds and commits what the command of a claim has changed in the working folder. */
import { orNull, WnError } from '../../core/errors.js';
import type { SkippedPath } from '../../tree/paths/names.js';
import { commitUnlessBranchSwitched } from '../remotes/gitBranch.js';
import { committerOf, type CommitLevelFlags } from './commitLevel.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';

export class CommandChanges {
  private constructor(
    private readonly repository: Repository,
    /** The fingerprints of the paths that were uncommitted before the command. */
    private readonly before: ReadonlyMap<string, string>,
  ) {}

  /** Call it before the command starts. */
  static async watch(repository: Repository): Promise<CommandChanges> {
    const found = await uncommittedPaths(repository).catch(rethrowIfBug);
    const paths = found instanceof WnError ? [] : found;
    const before = new Map(paths.map((path) => [path, fingerprint(repository, path)]));
    return new CommandChanges(repository, before);
  }

  /** Whether an uncommitted path has changed since `watch`. */
  has(path: string): boolean {
    return this.before.get(path) !== fingerprint(this.repository, path);
  }

  /** Leaves the user's earlier edits of other files alone. Returns what the commit has left out. */
  async commit(
    context: Context,
    message: string,
    claim: CommitLevelFlags,
  ): Promise<readonly SkippedPath[]> {
    const { repository, before } = this;
    const changed = (await uncommittedPaths(repository)).filter((path) => this.has(path));
    if (changed.length === 0) return [];
    const committer = await committerOf(context, repository, claim);
    // The release hands the commit in.
    context.shared.handIn = undefined;
    const options = {
      message,
      ...(before.size > 0 && { under: changed }),
      unattended: !context.interactive,
    };
    const { refused } = await commitUnlessBranchSwitched(repository, options, committer);
    return refused;
  }
}

async function uncommittedPaths({ work }: Repository): Promise<readonly string[]> {
  const { changes, refused } = await work.status();
  return [
    ...changes.flatMap(({ path, from }) => (from === undefined ? [path] : [from, path])),
    ...refused.map(({ path }) => path),
  ];
}

/** A text that differs after any further change of the path. */
function fingerprint({ work }: Repository, path: string): string {
  const stat = orNull(() => work.dir.stat(path));
  if (stat === null) return 'nothing';
  if (stat.kind === 'folder') return `folder ${stat.isPrivate}`;
  return [stat.ino, stat.size, stat.mtimeMs, stat.ctimeMs].join();
}
