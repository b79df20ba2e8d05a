/** The two states and the paths that a line of `wn diff` or `wn difftool` compares. */
import { diffFiles } from '../../app/history/diffFiles.js';
import { fetchWholeTexts } from '../../app/remotes/oldVersions.js';
import type { PathSelection } from '../../app/results/timeline.js';
import type { Repository } from '../../app/workspace/repository.js';
import { WnError } from '../../core/errors.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import {
  currentStateOf,
  stateAtMoment,
  type Moment,
  type StateAtMoment,
} from '../../repo/past/api.js';
import type { ComparedFile, FileComparison } from '../../tree/history/compare.js';
import { mayHaveWholeTexts } from '../../tree/text/rewrites.js';
import type { CommandContext } from '../context.js';
import { Args, Flags } from '../flags.js';
import { isPresent, selectPaths, sortHistoryWords, type HistoryWords } from './historyWords.js';
import { revisionArgument } from './revisionArgument.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { commandName } from '../../core/hints/commandName.js';

export const NO_STAGING_NOTICE =
  'wn has no staging area: a commit takes all changes, so these are all';

export const sideArgs = {
  path: Args.string({
    multiple: true,
    description: 'Up to two revisions, then paths or patterns. Words after -- are paths.',
  }),
};

export const sideFlags = {
  from: Flags.revision({ description: 'The older revision. Default: the last commit.' }),
  to: Flags.revision({ description: 'The newer revision. Default: your files as they are.' }),
  cached: Flags.boolean({ hidden: true, aliases: ['staged'] }),
};

interface DiffLine {
  readonly argv: readonly string[];
  readonly words: readonly string[];
  readonly from: string | undefined;
  readonly to: string | undefined;
}

/** Without `from`, the last commit. Without `to`, the files on disk. */
type Sides = Readonly<Record<'from' | 'to', Moment | undefined>>;

export interface ComparedSides {
  readonly before: StateAtMoment;
  /** Null for the files on disk. */
  readonly after: StateAtMoment | null;
  /** With a pattern, it also has changes that `selection` leaves out. */
  readonly found: readonly FileComparison[];
  readonly selection: PathSelection | undefined;
}

export async function compareSides(
  context: CommandContext,
  repository: Repository,
  line: DiffLine,
): Promise<ComparedSides> {
  const { replica } = repository;
  const { from, to, paths, guessedPaths } = await sidesAndPaths(context, repository, line);
  const before = from ? await stateAtMoment(replica, from) : currentStateOf(replica);
  const after = to ? await stateAtMoment(replica, to) : null;
  const isOnASide = (path: string): boolean =>
    [before, after].some((side) => side?.view.entry(path) != null);
  const selection = selectPaths(repository, paths, isOnASide);
  const under = typeof selection === 'function' ? undefined : selection;
  if (under !== undefined) checkPaths(repository, guessedPaths, isOnASide);
  const found = await diffFiles(repository, before, after, under);
  const lacking = found.flatMap((change) => [
    ...missingWholeText(replica, before, change.before),
    ...(after === null ? [] : missingWholeText(replica, after, change.after)),
  ]);
  if (lacking.length === 0) return { before, after, selection, found };
  await fetchWholeTexts(context, repository, lacking);
  return { before, after, selection, found: await diffFiles(repository, before, after, under) };
}

async function sidesAndPaths(
  context: CommandContext,
  repository: Repository,
  { argv, words, ...line }: DiffLine,
): Promise<Sides & Omit<HistoryWords, 'revisions'>> {
  if (line.from !== undefined || line.to !== undefined) {
    const resolve = async (text: string | undefined): Promise<Moment | undefined> =>
      text === undefined ? undefined : revisionArgument(context, repository.replica, text);
    // A path of another revision may not exist now, so nothing checks it.
    const [from, to] = [await resolve(line.from), await resolve(line.to)];
    return { from, to, paths: words, guessedPaths: [] };
  }
  const { revisions, paths, guessedPaths } = await sortHistoryWords(
    context,
    repository,
    argv,
    words,
  );
  const [from, to, third] = revisions.flatMap((word) => [word.from ?? [], word.to ?? []].flat());
  if (third !== undefined) {
    throw new WnError('usage', `${commandName('diff')} compares at most two revisions`, {
      hint: 'if one of the words is a path, put it after --',
    });
  }
  return { from, to, paths, guessedPaths: from === undefined ? paths : guessedPaths };
}

/** Without this check, a mistyped revision would count as a path in which nothing has changed. */
function checkPaths(
  repository: Repository,
  words: readonly string[],
  isOnASide: (path: string) => boolean,
): void {
  const unknown = words.find((word) => {
    const [path = ''] = selectPaths(repository, [word]) as readonly string[];
    return !isPresent(repository, path) && !isOnASide(path);
  });
  if (unknown === undefined) return;
  throw new WnError('not_found', `nothing is at ${unknown}, and it is no revision`, {
    hint: say`${wn('status')} and ${wn('list')} show the files, ${wn('log')} the commits, and ${wn('tag')} the tags`,
  });
}

function missingWholeText(
  replica: Repository['replica'],
  { view }: StateAtMoment,
  side: ComparedFile | null,
): readonly BlobRef[] {
  const node = side?.file?.missing === true ? view.entry(side.path)?.node : undefined;
  const ref = node !== undefined && mayHaveWholeTexts(replica, node) ? view.blobOf(node) : null;
  return ref === null ? [] : [ref];
}
