/** Creates a workspace from a Git repository's files and their history. */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { WnError } from '../../core/errors.js';
import { COMMIT_MESSAGE_BYTES_MAX } from '../../core/limits.js';
import {
  openWithIsomorphicGit,
  type GitCommit,
  type GitEntry,
  type GitRepositoryReader,
} from '../../node/readGit.js';
import type { View } from '../../repo/view.js';
import { isBelowAnyFolder, splitPath, type SkippedPath } from '../../tree/paths/names.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../workspace/failure.js';
import { withRepositoryAt } from '../workspace/repository.js';
import { checkEmpty, makeWorkspace } from './create.js';
import { GitAttributes } from './gitAttributes.js';
import { GitTreeCheckout, type GitWarning } from './gitCheckout.js';
import { openRepositoryReaderViaGit } from './gitSource.js';

export interface GitImportResult {
  readonly path: string;
  readonly commits: number;
  /** Files of the last Git commit that aren't in the workspace, with the reasons. */
  readonly refused: readonly SkippedPath[];
  /** Files that may differ from a checkout by Git, or whose older versions are missing. */
  readonly warnings: readonly GitWarning[];
  /** The path of the workspace's recovery key. Null if there is none. */
  readonly recoveryKey: string | null;
}

export interface ImportOptions {
  /** A Git checkout, a folder in one, or a bare repository. */
  readonly from: string;
  /** The folder for the new workspace. It must be missing or empty. */
  readonly folder: string;
}

/**
 * Makes one commit for each Git commit in the first-parent history of HEAD. Git's repository stays
 * as it is. After a failure, nothing of the workspace is left.
 */
export async function importGit(
  context: Context,
  { from, folder }: ImportOptions,
  progress: (done: number, total: number) => void,
): Promise<GitImportResult> {
  const { cwd, env } = context;
  const root = resolve(cwd, folder);
  checkEmpty(root);
  const git = await openSource(resolve(cwd, from), env);
  let recoveryKey: string | null = null;
  let attributes: GitAttributes | null = null;
  try {
    if (git.settings !== null) attributes = new GitAttributes(git, env);
    const snapshots = await snapshotsOf(git, from);
    const options = { folder: root, noRecoveryKey: !context.interactive, here: false };
    const made = await makeWorkspace(context, options);
    ({ recoveryKey } = made);
    let refused: readonly SkippedPath[] = [];
    const checkout = new GitTreeCheckout(git, attributes, root, snapshots.at(-1)?.tree ?? null);
    await withRepositoryAt(context, made.location, async ({ own, replica }) => {
      for (const [done, { commit, tree, top }] of snapshots.entries()) {
        progress(done, snapshots.length);
        await checkout.switchTo(tree, top);
        ({ refused } = await own.commit({ message: messageOf(commit), force: true }));
      }
      refused = await leftOut(checkout, replica.view, refused);
    });
    const warnings = await checkout.warnings();
    return { path: root, commits: snapshots.length, refused, warnings, recoveryKey };
  } catch (error) {
    if (recoveryKey !== null) rmSync(resolve(cwd, recoveryKey));
    const made = existsSync(root) ? readdirSync(root) : [];
    for (const name of made) rmSync(join(root, name), { recursive: true });
    throw error;
  } finally {
    git.close();
    await attributes?.close();
  }
}

/** Reads with the program `git`, which knows all kinds of repositories, or else with a library. */
async function openSource(folder: string, env: Context['env']): Promise<GitRepositoryReader> {
  try {
    return await openRepositoryReaderViaGit(folder, env);
  } catch (error) {
    if (rethrowIfBug(error).code !== 'not_found') throw error;
  }
  return openWithIsomorphicGit(folder);
}

interface Snapshot {
  readonly commit: GitCommit;
  /** The tree of the imported folder. Null if the commit lacks that folder. */
  readonly tree: string | null;
  /** The repository's tree at the last commit with this `tree`, for its attributes. */
  top: string;
}

/** The commits to import. For a subfolder, these are the commits that changed it. */
async function snapshotsOf(git: GitRepositoryReader, from: string): Promise<readonly Snapshot[]> {
  const snapshots: Snapshot[] = [];
  const names = splitPath(git.subfolder);
  for (const commit of await git.commits()) {
    let tree: string | null = commit.tree;
    for (const name of names) {
      const entries: readonly GitEntry[] = tree === null ? [] : await git.readTree(tree);
      tree = entries.find((entry) => entry.name === name && entry.kind === 'folder')?.id ?? null;
    }
    const isUnchanged = names.length > 0 && tree === (snapshots.at(-1)?.tree ?? null);
    if (!isUnchanged) snapshots.push({ commit, tree, top: commit.tree });
    else if (tree !== null) snapshots.at(-1)!.top = commit.tree;
  }
  if ((snapshots.at(-1)?.tree ?? null) !== null) return snapshots;
  throw new WnError('not_found', `Git’s current commit has no files in ${from}`, {
    hint: 'nothing was imported; to start without a history, run wn init in that folder',
  });
}

/** Every file of the last Git commit that the workspace lacks, with the reason. */
async function leftOut(
  checkout: GitTreeCheckout,
  view: View,
  refused: readonly SkippedPath[],
): Promise<readonly SkippedPath[]> {
  const all = [...refused];
  const refusedPaths = new Set(refused.map(({ path }) => path));
  for await (const { path, whyMissing } of checkout.files()) {
    if (refusedPaths.has(path) || isBelowAnyFolder(path, refusedPaths)) continue;
    const isImported = (view.entry(path) ?? view.entry(path.normalize('NFC'))) !== null;
    if (whyMissing !== null) all.push({ path, why: whyMissing });
    else if (!isImported) all.push({ path, why: 'an ignore rule matches it' });
  }
  return all;
}

function messageOf({ id, author, date, message }: GitCommit): string {
  const words = Buffer.from(message.trim())
    .subarray(0, COMMIT_MESSAGE_BYTES_MAX / 2)
    .toString();
  return `${words}\n\nGit ${id.slice(0, 10)}: ${author}, ${date}`;
}
