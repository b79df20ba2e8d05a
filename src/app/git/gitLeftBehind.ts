/** Finds what a Git repository has besides the history of its current branch, which an import takes. */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../core/errors.js';
import { pathInside } from '../../node/disk/nativePaths.js';
import type { GitRepositoryReader } from '../../node/readGit.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { CheckedOutFile, GitWarning } from './gitCheckout.js';

/** The path of a warning about the whole repository. */
export const WHOLE_REPOSITORY = '.';

const NAMES_SHOWN_MAX = 10;
/** Larger files are compared by their size alone. */
const COMPARED_BYTES_MAX = 64 * 1024 * 1024;

const KINDS_OF_REFS: readonly (readonly [pattern: RegExp, what: string])[] = [
  [/^refs\/(?:heads|remotes)\/(?!.*\/HEAD$)(.+)/s, 'branches that aren’t merged'],
  [/^refs\/tags\/(.+)/s, 'tags'],
  [/^refs\/(stash|notes\/.+)$/s, 'stashes and notes'],
];

/** `files` are those of the current commit, as they were written to the folder `root`. */
export async function leftBehind(
  git: GitRepositoryReader,
  files: readonly CheckedOutFile[],
  root: string,
): Promise<readonly GitWarning[]> {
  const general: string[] = [];
  if (await git.isHistoryCut()) {
    general.push(
      'this is a shallow clone, so older commits are missing; run git fetch --unshallow, and import again',
    );
  }
  const refs = await git.otherRefs();
  for (const [pattern, what] of KINDS_OF_REFS) {
    const names = refs.flatMap((ref) => pattern.exec(ref)?.[1] ?? []);
    const shown = firstFew(names, NAMES_SHOWN_MAX);
    if (names.length > 0) general.push(`${what} stay in Git alone: ${shown}`);
  }
  const { workTree } = git;
  const committed = new Set(files.map(({ path }) => path));
  const isImportTarget = (path: string): boolean =>
    pathInside(join(workTree ?? '', path), fs.realpathSync.native(root)) === '';
  const added = (await git.checkoutPaths()).filter(
    (path) => !committed.has(path) && !isImportTarget(path),
  );
  const edited = files.filter(
    (file) => workTree !== null && file.whyMissing === null && isEdited(workTree, root, file),
  );
  return [
    ...general.map((why) => ({ path: WHOLE_REPOSITORY, why })),
    ...added.map((path) => ({ path, why: 'it isn’t committed in Git; copy it if you want it' })),
    ...edited.map(({ path }) => ({
      path,
      why: 'the checkout has changes that aren’t committed in Git; copy the file if you want them',
    })),
  ];
}

/** `git status` would know, but it runs the repository's filters. Ignores line ends, as Git may. */
function isEdited(workTree: string, root: string, { path, id }: CheckedOutFile): boolean {
  const [theirs, ours] = [workTree, root].map((folder) => regularFile(join(folder, path)));
  if (!theirs || !ours) return false;
  if (theirs.size > COMPARED_BYTES_MAX) return theirs.size !== ours.size;
  const content = fs.readFileSync(theirs.file);
  const withLf = (bytes: Buffer): string => bytes.toString('latin1').replaceAll('\r\n', '\n');
  const hash = createHash(id.length === 64 ? 'sha256' : 'sha1');
  if (hash.update(`blob ${content.length}\0`).update(content).digest('hex') === id) return false;
  return ours.size > COMPARED_BYTES_MAX || withLf(content) !== withLf(fs.readFileSync(ours.file));
}

function regularFile(file: string): { readonly file: string; readonly size: number } | null {
  // It may be deleted, outside of a sparse checkout, or unreadable.
  return tryOr(null, () => {
    const stat = fs.lstatSync(file);
    fs.accessSync(file, fs.constants.R_OK);
    return stat.isFile() ? { file, size: stat.size } : null;
  });
}
