/** Sorts the words of `wn log`, `diff`, `show` and `blame` into revisions and paths. */
import { RANGE, type Revision } from '../../app/results/revision.js';
import { resolveRange, type RevisionRange } from '../../app/results/revisionRange.js';
import type { PathSelection } from '../../app/results/timeline.js';
import type { Repository } from '../../app/workspace/repository.js';
import { orNull, rethrowIfBug, WnError, hasReason } from '../../core/errors.js';
import { isPathPattern, pathMatcher } from '../../core/text/pathPattern.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { CommandContext } from '../context.js';
import { revisionArgument } from './revisionArgument.js';
import { storedPath } from '../../tree/paths/typedPath.js';
import type { FileDiff } from '../../tree/history/compare.js';

/** `REV` has only `to`, `^REV` only `from`, and a range both. */
export type RevisionWord = Partial<RevisionRange>;

export interface HistoryWords {
  readonly revisions: readonly RevisionWord[];
  /** As they were typed. */
  readonly paths: readonly string[];
  /** The paths before `--`. A mistyped revision ends up here, so the caller must check them. */
  readonly guessedPaths: readonly string[];
}

/** Hardly any file has such a name. */
const REVISION_SYNTAX = /^(?:HEAD|@)(?:$|[~^{])|@\{|^\^|\w[~^]\d+$|\w\^+$/;
/** Git's `:!PATH` leaves a path out, and `:/PATH` starts at the top. */
const [EXCLUDED, FROM_TOP] = [/^:(?:[!^]|\(exclude\))/, /^:(?:\/|\(top\))/];

/**
 * Words after `--` are paths. Without `--`, a word is a path if a file has that name, or else a revision
 * if it names one. `wasPath` tells whether a file had that name earlier.
 */
export async function sortHistoryWords(
  context: CommandContext,
  repository: Repository,
  argv: readonly string[],
  words: readonly string[],
  wasPath: (path: string) => boolean = () => false,
): Promise<HistoryWords> {
  const dashes = argv.indexOf('--');
  const count = dashes < 0 ? words.length : Math.max(0, words.length - (argv.length - dashes - 1));
  const revisions: RevisionWord[] = [];
  const guessedPaths: string[] = [];
  for (const word of words.slice(0, count)) {
    const path = orNull(() => repository.path(word));
    const isPath = path !== null && isPresent(repository, path);
    const found = isPath && dashes < 0 ? null : await readRevisionWord(context, repository, word);
    // Looking for former paths reads all worknodes.
    const isSurelyRevision = dashes >= 0 || hasRevisionSyntax(word);
    const isFormerPath = (): boolean => path !== null && (isPath || wasPath(path));
    if (found instanceof WnError) {
      if (!isFormerPath()) throw found;
      guessedPaths.push(word);
    } else if (found === null || (!isSurelyRevision && isFormerPath())) guessedPaths.push(word);
    else revisions.push(found);
  }
  return { revisions, guessedPaths, paths: [...guessedPaths, ...words.slice(count)] };
}

export function isPresent({ replica, work }: Repository, path: string): boolean {
  return path === '' || replica.view.entry(path) !== null || work.dir.stat(path) !== null;
}

function hasRevisionSyntax(word: string): boolean {
  return REVISION_SYNTAX.test(word) || RANGE.test(word);
}

/** Null if the word is no revision. An error if it is meant as one, but names nothing here. */
export async function readRevisionWord(
  context: CommandContext,
  repository: Repository,
  word: string,
): Promise<RevisionWord | WnError | null> {
  const { replica } = repository;
  await repository.flush();
  const resolve = (text: string): Promise<Revision> => revisionArgument(context, replica, text);
  const read = async (): Promise<RevisionWord> =>
    word.startsWith('^')
      ? { from: await resolve(word.slice(1)) }
      : ((await resolveRange(replica, word, resolve)) ?? { to: await resolve(word) });
  const found = await read().catch(rethrowIfBug);
  if (!(found instanceof WnError) || hasRevisionSyntax(word)) return found;
  const isRemote = replica.config.remotes.some(({ name }) => word.split('/')[0] === name);
  const isUnknown = found.code === 'usage' || hasReason(found, 'unknown_commit');
  return isUnknown && !isRemote ? null : found;
}

/** Undefined, which means everything, without words. A word that names a file is no pattern. */
export function selectPaths(
  repository: Repository,
  words: readonly string[],
  wasPath: (path: string) => boolean = () => false,
): PathSelection | undefined {
  const parsed = words.map((word) => {
    const literal = orNull(() => repository.path(word));
    const isSpecial = isPathPattern(word) || EXCLUDED.test(word) || FROM_TOP.test(word);
    if (!isSpecial || (literal !== null && (isPresent(repository, literal) || wasPath(literal))))
      return { path: repository.path(word), isPattern: false, isExcluded: false };
    const rest = word.replace(EXCLUDED, '');
    const path = FROM_TOP.test(rest)
      ? storedPath(repository.own, rest.replace(FROM_TOP, ''))
      : repository.path(rest);
    return { path, isPattern: isPathPattern(rest), isExcluded: rest !== word };
  });
  if (!parsed.some(({ isPattern, isExcluded }) => isPattern || isExcluded))
    return words.length === 0 ? undefined : parsed.map(({ path }) => path);
  const [wanted = [], unwanted = []] = [false, true].map((excludes) =>
    parsed.filter(({ isExcluded }) => isExcluded === excludes).map(({ path }) => pathMatcher(path)),
  );
  return (path) =>
    (wanted.length === 0 || wanted.some((matches) => matches(path))) &&
    !unwanted.some((matches) => matches(path));
}

export function isSelected(selection: PathSelection | undefined, path: string): boolean {
  return typeof selection === 'function' ? selection(path) : matchesPathFilter(path, selection);
}

/** A moved file is selected by either of its paths. */
export function isChangeSelected(selection: PathSelection | undefined, diff: FileDiff): boolean {
  return isSelected(selection, diff.path) || isSelected(selection, diff.from ?? diff.path);
}
