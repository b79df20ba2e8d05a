/** Creates a workspace from a Git repository's files and their history. */
import { lutimesSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { nullOn, WnError } from '../../core/errors.js';
import { corrected, elsewhere, wn } from '../../core/hints/commandLine.js';
import { COMMIT_MESSAGE_BYTES_MAX } from '../../core/limits.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import { ignoringSystemErrors } from '../../node/disk/faults.js';
import { resolveTyped, pathInside, relativeWithSlashes } from '../../node/disk/nativePaths.js';
import {
  openWithIsomorphicGit,
  type GitCommit,
  type GitEntry,
  type GitRepositoryReader,
} from '../../node/readGit.js';
import { gitWorkTreeRoot } from '../../node/workDir/gitCheckout.js';
import { IMPORT_MARK, saltOfGitDate } from '../../repo/past/api.js';
import type { View } from '../../repo/view.js';
import { ScanMemory } from '../../tree/scan/scanMemory.js';
import { rememberDecryptedFiles } from '../../tree/scan/encryptedFiles.js';
import { askAboutRefusedSecrets } from '../workspace/secretQuestions.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { isBelowAnyFolder, splitPath } from '../../tree/paths/names.js';
import type { Context } from '../workspace/context.js';
import { withRepositoryAt } from '../workspace/repository.js';
import { checkEmpty, emptyFolder, makeWorkspace, type CreatedWorkspace } from '../copies/create.js';
import { GitAttributes } from './gitAttributes.js';
import {
  GitTreeCheckout,
  OLDER_VERSIONS_MISSING,
  type CheckedOutFile,
  type GitWarning,
} from './gitCheckout.js';
import { leftBehind } from './gitLeftBehind.js';
import { openRepositoryReaderViaGit } from './gitSource.js';
import { type HeldPath, heldPath } from '../../tree/paths/holds.js';

export interface GitImportResult {
  readonly path: string;
  readonly commits: number;
  /** Files of the last Git commit that aren't in the workspace, with the reasons. */
  readonly refused: readonly HeldPath[];
  /**
   * Files that may differ from the checkout, or whose older versions are missing. The path `.` is
   * for the repository itself, as when it has other branches.
   */
  readonly warnings: readonly GitWarning[];
  /** The path of the workspace's recovery key. Null if there is none. */
  readonly recoveryKey: string | null;
  /** The files of which a version was left out, because it looks like a secret. */
  readonly secretsLeftOut: readonly string[];
}

export interface ImportOptions {
  /** A Git checkout, a folder in one, or a bare repository. */
  readonly from: string;
  /** The folder for the new workspace, missing or empty. Absent: the repository's name, here. */
  readonly folder?: string | undefined;
  /** The files to import although they look like secrets, by their paths in the workspace. */
  readonly secrets?: readonly string[] | undefined;
}

/**
 * Makes one commit for each Git commit in the first-parent history of HEAD. Git's repository stays
 * as it is. After a failure, nothing of the workspace is left.
 */
export async function importGit(
  context: Context,
  { from, folder, secrets = [] }: ImportOptions,
): Promise<GitImportResult> {
  const { cwd, env } = context;
  const root = resolveTyped(cwd, folder ?? defaultFolder(cwd, from));
  checkEmpty(root);
  const git = await openSource(resolveTyped(cwd, from), env);
  let made: CreatedWorkspace | undefined;
  let attributes: GitAttributes | null = null;
  try {
    if (git.settings !== null) attributes = new GitAttributes(git, env);
    const snapshots = await snapshotsOf(git, from);
    const options = { folder: root, noRecoveryKey: !context.interactive, here: false };
    made = await makeWorkspace(context, { ...options, saltPrefix: IMPORT_MARK });
    const { location, recoveryKey } = made;
    let refused: readonly HeldPath[] = [];
    const files: CheckedOutFile[] = [];
    const dated = new Map<string, number>();
    const answers = { allowed: new Set(secrets), leftOut: new Set<string>() };
    const memory = new ScanMemory(() => true);
    const newest = snapshots.at(-1)?.tree ?? null;
    const checkout = new GitTreeCheckout(git, attributes, root, newest, (path) =>
      memory.noteChange(path),
    );
    await withRepositoryAt(context, location, async ({ own, replica }) => {
      own.keeper = { kept: { state: null }, recall: () => Promise.resolve(memory) };
      await replica.transact(async () => {
        for (const [done, { commit, tree, top }] of snapshots.entries()) {
          await replica.progress.step('importing', done, snapshots.length);
          const written = await checkout.switchTo(tree, top);
          dateFiles(root, written, commit, dated);
          // The last commit reads the whole folder, in case another program has written there.
          if (done === snapshots.length - 1) memory.clear();
          if (written.some((path) => checkout.decrypted.has(path)))
            await rememberDecryptedFiles(replica.ports.storage, own.dir, checkout.decrypted);
          refused = await commitAsking(context, own, commit, answers);
          const reasons = new Map(
            refused.map(({ path, why, looksLike }) => [
              path,
              looksLike === undefined ? why : `they look like ${looksLike}`,
            ]),
          );
          // `leftOut` judges the files of the last commit.
          for (const path of done === snapshots.length - 1 ? [] : written) {
            const why = reasons.get(path) ?? whyNotInView(replica.view, path, refused);
            if (why !== null) checkout.markMissing(path, why);
          }
        }
      });
      for await (const file of checkout.files()) files.push(file);
      refused = leftOut(files, replica.view, refused);
    });
    // A file that is left out needs no second line for its older versions.
    const named = new Set(
      refused.map(({ path, why }) => `${path}\0${OLDER_VERSIONS_MISSING}${printText(why)}`),
    );
    const warnings = [
      ...(await checkout.warnings()).filter(({ path, why }) => !named.has(`${path}\0${why}`)),
      ...(await leftBehind(git, files, root)),
    ];
    const secretsLeftOut = [...answers.leftOut];
    return {
      path: root,
      commits: snapshots.length,
      refused,
      warnings,
      recoveryKey,
      secretsLeftOut,
    };
  } catch (error) {
    if (made?.recoveryKey) rmSync(resolveTyped(cwd, made.recoveryKey));
    // In a Git work tree, the data is outside of `root`.
    if (made) rmSync(made.location.data, { recursive: true, force: true });
    emptyFolder(root);
    throw error;
  } finally {
    git.close();
    await attributes?.close();
  }
}

/** Throws `usage` inside the checkout, because the new workspace would add to its `.git`. */
function defaultFolder(cwd: string, from: string): string {
  const source = resolveTyped(cwd, from);
  const name = basename(source).replace(/\.git$/, '');
  const top = gitWorkTreeRoot(source) ?? source;
  if (pathInside(top, cwd) === null) return name;
  const beside = relativeWithSlashes(cwd, join(top, '../notes'));
  throw new WnError('usage', 'the new workspace would be inside the Git repository', {
    safe: 'nothing was imported',
    hint: say`name a folder for it, as in ${corrected('import git', { args: [from, beside] })}`,
  });
}

/** Reads with the program `git`, which knows all kinds of repositories, or else with a library. */
async function openSource(folder: string, env: Context['env']): Promise<GitRepositoryReader> {
  const reader = await openRepositoryReaderViaGit(folder, env).catch(nullOn('not_found'));
  return reader ?? openWithIsomorphicGit(folder);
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
    safe: 'nothing was imported',
    hint: say`to start without a history, run ${elsewhere(wn('init'))} in that folder`,
  });
}

/** Every file of the last Git commit that the workspace lacks, with the reason. */
function leftOut(
  files: readonly CheckedOutFile[],
  view: View,
  refused: readonly HeldPath[],
): readonly HeldPath[] {
  const refusedPaths = new Set(refused.map(({ path }) => path));
  const others = files.flatMap(({ path, whyMissing }) => {
    if (refusedPaths.has(path) || isBelowAnyFolder(path, refusedPaths)) return [];
    const why = whyMissing ?? whyNotInView(view, path, []);
    return why === null ? [] : heldPath('not_imported', path, why);
  });
  return [...refused, ...others];
}

/** Null if the workspace has the file. A commit doesn't list the files that it ignores. */
function whyNotInView(view: View, path: string, refused: readonly HeldPath[]): UserText | null {
  if ((view.entry(path) ?? view.entry(path.normalize('NFC'))) !== null) return null;
  const folder = refused.find((each) => path.startsWith(`${each.path}/`));
  return folder?.why ?? 'an ignore rule matches it';
}

/** Asks only once about each file with a secret, and adds the path to `answers`. Returns what is left out. */
async function commitAsking(
  context: Context,
  own: WorkCopy,
  commit: GitCommit,
  answers: Record<'allowed' | 'leftOut', Set<string>>,
): Promise<readonly HeldPath[]> {
  const { refused } = await own.commit({
    message: messageOf(commit),
    saltPrefix: saltOfGitDate(commit),
    force: true,
    isImport: true,
    allowedSecrets: answers.allowed,
  });
  const open = refused.filter(
    ({ path, reason }) => reason === 'secret' && !answers.leftOut.has(path),
  );
  const isEdit = (path: string): boolean => own.replica.view.entry(path) !== null;
  const allowed = new Set(await askAboutRefusedSecrets(context, open, isEdit));
  for (const { path } of open) answers[allowed.has(path) ? 'allowed' : 'leftOut'].add(path);
  return allowed.size === 0 ? refused : commitAsking(context, own, commit, answers);
}

/** FAT keeps only even seconds. */
const SECONDS_APART_MIN = 2;

/**
 * Gives the files that a Git commit changed its time, which then syncs with them. `dated` has each
 * path's time so far: a version of the same size and time could pass for unchanged.
 */
function dateFiles(
  root: string,
  paths: readonly string[],
  { seconds }: GitCommit,
  dated: Map<string, number>,
): void {
  for (const path of paths) {
    const time = Math.max(seconds, (dated.get(path) ?? 0) + SECONDS_APART_MIN);
    dated.set(path, time);
    // The file was left out, or this drive lets nobody set times.
    ignoringSystemErrors(() => lutimesSync(join(root, path), time, time));
  }
}

function messageOf({ id, author, date, message }: GitCommit): string {
  const words = Buffer.from(message.trim())
    .subarray(0, COMMIT_MESSAGE_BYTES_MAX / 2)
    .toString();
  return `${words}\n\nGit ${id.slice(0, 10)}: ${author}, ${date}`;
}
