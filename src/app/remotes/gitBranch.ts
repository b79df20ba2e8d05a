/**
 * Protects workspaces inside a Git work tree. When the user switches branches, Git rewrites and
 * removes files. Unattended commits stop then, and a commit at a terminal asks, so that other members
 * don't get those changes by accident.
 */
import { join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { readText } from '../../node/disk/readFile.js';
import { gitOutputOrNull, gitFolder, gitWorkTreeRoot } from '../../node/workDir/gitCheckout.js';
import type { CommitOutcome, CommitOptions, WorkCopy } from '../../tree/commit/workCopy.js';
import { messageLine, type Context } from '../workspace/context.js';
import { notingHeldBackCommit } from '../workspace/heldBack.js';
import type { Repository } from '../workspace/repository.js';
import { matchesPathFilter, parentPath } from '../../tree/paths/names.js';
import { CONFIRM_MASS_CHANGE } from '../../tree/scan/massChange.js';
import type { UncommittedChange } from '../../tree/scan/uncommitted.js';

/** The file that stores Git's HEAD as it was at the last `wn` commit of the whole workspace. */
const NOTED = 'git-head';

type Committer = Pick<WorkCopy, 'commit'>;

/**
 * Commits. If the commit is unattended and a switch of Git branches has changed files, throws
 * `mass_change` instead; an automatic commit leaves out only those files. `wn status` then shows
 * the reason, as for any commit that is held back.
 */
export function commitUnlessBranchSwitched(
  repository: Repository,
  options: CommitOptions,
  by: Committer = repository.own,
): Promise<CommitOutcome> {
  return notingHeldBackCommit(repository.replica, options, () =>
    commitOnNotedBranch(repository, options, by),
  );
}

async function commitOnNotedBranch(
  repository: Repository,
  options: CommitOptions,
  by: Committer,
): Promise<CommitOutcome> {
  const { unattended, force, under } = options;
  const moved = await movedHead(repository);
  if (moved === null) return by.commit(options);
  if (unattended === true && force !== true) {
    const switched = await findSwitch(repository, moved, options.automatic ? undefined : under);
    if (switched !== null) return commitBesideSwitch(switched, options, by);
  }
  const committed = await by.commit(options);
  if (under === undefined) await repository.replica.ports.storage.replace(NOTED, utf8(moved.head));
  return committed;
}

/**
 * Asks at a terminal if the commit would take files that a switch may have changed. Call it before
 * other questions about those files. Throws `mass_change` unless the user agrees.
 */
export async function confirmBranchSwitch(
  context: Context,
  repository: Repository,
  under?: readonly string[],
): Promise<void> {
  const moved = context.interactive ? await movedHead(repository) : null;
  const switched = moved && (await findSwitch(repository, moved, under));
  if (switched === null) return;
  const { branch, message, byGit } = switched;
  const several = `Git has switched to ${branch}, and ${byGit.length} files changed, such as ${byGit[0]}`;
  await context.stderr.write(
    messageLine(context.stderr, `${byGit.length > 1 ? several : message}.`),
  );
  const question = { text: 'Commit these changes for everybody', flag: '--allow-mass-change' };
  if (await context.prompter.confirm(context, question)) return;
  throw switchError(message, 'nothing was committed');
}

interface MovedHead {
  /** The top of Git's work tree. */
  readonly top: string;
  readonly head: string;
  readonly noted: string | null;
}

/** Null outside of a Git work tree, and if HEAD is as it was noted. */
async function movedHead({ location, replica }: Repository): Promise<MovedHead | null> {
  const top = gitWorkTreeRoot(location.root);
  const git = top === null ? null : gitFolder(top);
  if (top === null || git === null) return null;
  const head = headOf(top, git);
  const bytes = await replica.ports.storage.read(NOTED);
  const noted = bytes === null ? null : Buffer.from(bytes).toString('utf8');
  return noted === head ? null : { top, head, noted };
}

/** The content of HEAD in repositories that store refs in a table (git-refs, reftable). */
const ELSEWHERE = 'ref: refs/heads/.invalid';

function headOf(top: string, git: string): string {
  const head = readText(join(git, 'HEAD'))?.trim() ?? '';
  if (head !== ELSEWHERE) return head;
  const branch = gitOutputOrNull(top, ['symbolic-ref', '--quiet', 'HEAD'])?.trim();
  if (branch !== undefined) return `ref: ${branch}`;
  return gitOutputOrNull(top, ['rev-parse', 'HEAD'])?.trim() ?? head;
}

/** Whether `head` is the branch `noted` under a new name: Git renamed it since its last switch. */
function wasRenamed(top: string, noted: string, head: string): boolean {
  const [from, to] = [noted, head].map((text) => /^ref: (refs\/heads\/.+)$/.exec(text)?.[1]);
  if (from === undefined || to === undefined) return false;
  const log =
    gitOutputOrNull(top, [
      'log',
      '--walk-reflogs',
      '--no-show-signature',
      '--format=%gs',
      'HEAD',
      '--',
    ]) ?? '';
  const last = log
    .split('\n')
    .find(
      (line) => line.startsWith('checkout: ') || line.startsWith(`Branch: renamed ${from} to `),
    );
  return last?.startsWith('Branch: ') === true;
}

interface BranchSwitch {
  readonly branch: string;
  readonly message: string;
  readonly byGit: readonly string[];
  readonly byUser: readonly string[];
}

/**
 * Null unless Git may have made a change. Files that Git doesn't track were changed by the user, and so
 * were those that differ from both branches while the branches agree.
 * Deleted files could be either's. If Git can't be asked, any change could be Git's.
 */
async function findSwitch(
  { work, location }: Repository,
  { top, head, noted }: MovedHead,
  under?: readonly string[],
): Promise<BranchSwitch | null> {
  if (noted === null || wasRenamed(top, noted, head)) return null;
  const { changes } = await work.status(under);
  if (changes.length === 0) return null;
  const filesBy = (...args: string[]): ReadonlySet<string> | null => {
    const listed = gitOutputOrNull(location.root, args);
    return listed === null ? null : new Set(listed.split('\0'));
  };
  const diff = ['diff', '-z', '--name-only', '--no-renames', '--relative', '--end-of-options'];
  const gits = filesBy('ls-files', '-z');
  const switched = filesBy(...diff, noted.replace(/^ref: /, ''), 'HEAD', '--');
  const edited = switched && filesBy(...diff, 'HEAD', '--');
  const isUsers = (path: string): boolean => edited?.has(path) === true && !switched!.has(path);
  const isGits = ({ path, change }: UncommittedChange): boolean =>
    !isUsers(path) && (change === 'deleted' || gits === null || gits.has(path));
  const first =
    changes.find((each) => each.change !== 'added' && isGits(each)) ??
    changes.find((each) => gits !== null && isGits(each));
  if (first === undefined) return null;
  // A commit of a folder would take Git's files in it, too. A move may come from a file of Git's.
  const folders = new Set(changes.map(({ path }) => parentPath(path)));
  const files = changes.filter(({ path }) => !folders.has(path));
  const waits = (each: UncommittedChange): boolean => isGits(each) || each.change === 'moved';
  const branch = head.replace(/^ref: refs\/heads\//, '');
  return {
    branch,
    message: `Git has switched to ${branch}, and ${first.path} changed`,
    byGit: files.filter(waits).map(({ path }) => path),
    byUser: files.filter((each) => !waits(each)).map(({ path }) => path),
  };
}

function switchError(message: string, done: string): WnError {
  return new WnError('mass_change', message, {
    hint: say`${done}; switch back, or commit these changes for everybody: ${CONFIRM_MASS_CHANGE}`,
  });
}

async function commitBesideSwitch(
  { message, byGit, byUser }: BranchSwitch,
  options: CommitOptions,
  by: Committer,
): Promise<CommitOutcome> {
  if (options.automatic !== true) throw switchError(message, 'nothing was committed');
  const under = byUser.filter((path) => matchesPathFilter(path, options.under));
  const done = under.length > 0 ? 'only your other changes were' : 'nothing was';
  const error = switchError(message, `${done} committed`);
  return {
    ...(await by.commit({ ...options, under })),
    heldBack: { cause: 'branch', error, paths: byGit },
  };
}
