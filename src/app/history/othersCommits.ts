/**
 * Keeps people from taking back a colleague's commit by accident. Git's `pull --rebase` puts your own
 * commit on top. Here the list is sorted by time, so after a sync `HEAD` is often somebody else's.
 */
import { orNull, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { stampTime } from '../../core/model/hlc.js';
import { corrected, wn, workspacePath } from '../../core/hints/commandLine.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import { invocationOf } from '../workspace/invocation.js';
import { commitKey, frontierNow, type CommitRef } from '../../repo/history/api.js';
import { stateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  beyondConflictsAt,
  beyondConflictsOf,
  type BeyondConflicts,
} from '../../tree/conflicts/beyondConflicts.js';
import type { SavedVersion } from '../../tree/history/savedVersions.js';
import { newestUndoableChange, type UndoOutcome } from '../../tree/history/undo.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { authorText } from '../results/authorship.js';
import { commitSummary } from '../results/commit.js';
import { countWithNoun } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { listedCommits } from '../results/listedCommits.js';
import { commitOfRevision, type Revision } from '../results/revision.js';
import { strongCommitSummary } from '../results/strongCommit.js';
import {
  frontierBeforeStamp,
  stampOfListed,
  type TimelineCommit,
  type TimelineOptions,
} from '../results/timeline.js';
import { newerOwnStrongCommit } from '../strong/undoHint.js';
import { messageLine, notice, warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { touchedText } from './changes.js';
import { conflictWarnings } from './conflictWarnings.js';
import { memberBehind } from '../../repo/rights/api.js';

const SUBJECT_CHARS_MAX = 60;
const COMMITS_NAMED_MAX = 3;

export interface CommitLabel {
  readonly id: string;
  readonly author: string;
  /** The first line of the message in quotes, or else what the commit has changed in parentheses. */
  readonly subject: string;
}

export function commitLabel(replica: Replica, commit: TimelineCommit): CommitLabel {
  const isStrong = 'at' in commit;
  const summary = isStrong ? strongCommitSummary(replica, commit) : commitSummary(replica, commit);
  const line = [...(summary.msg?.split('\n', 1)[0] ?? '')];
  const cut =
    line.slice(0, SUBJECT_CHARS_MAX).join('') + (line.length > SUBJECT_CHARS_MAX ? '…' : '');
  const subject =
    cut === '' ? `(${isStrong ? 'a strong commit' : touchedText(replica, commit)})` : `"${cut}"`;
  return { id: summary.commit.slice(0, 10), author: authorText(summary), subject };
}

/** Such as `3f2a9c81qk by ann: "Fix the date"`. */
export function labelText({ id, author, subject }: CommitLabel): string {
  return `${id} by ${author}: ${subject}`;
}

/**
 * Says whose commit an undo has taken back. Scripts read the text that goes to a pipe, so there this
 * prints a notice. For a terminal, it returns the label for the result's own line. A `warning` from
 * `warningAfterUndo` takes the place of the notice.
 */
export async function reportUndone(
  context: Context & { readonly stdout: { readonly isTty: boolean }; readonly json: boolean },
  replica: Replica,
  { commit, ref }: UndoOutcome,
  warning: UserText | null = null,
): Promise<CommitLabel | undefined> {
  if (commit !== null && warning !== null) await warnEvenIfQuiet(context, warning);
  if (commit === null || context.json) return undefined;
  const label = commitLabel(replica, ref);
  if (context.stdout.isTty) return label;
  if (warning === null)
    await notice(context, `took back a commit by ${label.author}: ${label.subject}`);
  return undefined;
}

/** Without a list of members, nothing tells your other device from a colleague's. */
function isByOther(replica: Replica, commit: TimelineCommit): boolean {
  const device = 'at' in commit ? commit.author : replica.history.log(commit.log)!.dev;
  if (device === replica.device) return false;
  const [own, other] = [replica.device, device].map((each) => memberBehind(replica, each)?.number);
  return own === undefined || own !== other;
}

/** Null if there is none, or if it is a strong commit, which no undo takes back. */
function ownLastCommit(replica: Replica): CommitRef | null {
  const own = newestUndoableChange(replica);
  return newerOwnStrongCommit(replica, own) === null ? own : null;
}

function undoOwnHint(replica: Replica, keep = false): UserText {
  const own = ownLastCommit(replica);
  if (own === null) return '';
  return say`; to take back your own last commit: ${wn('undo', { keep }, [commitLabel(replica, own).id])}`;
}

function tell(context: Context, text: UserText): Promise<void> {
  return context.stderr.write(messageLine(context.stderr, printText(text, invocationOf(context))));
}

function ask(context: Context, text: string): Promise<boolean> {
  return context.prompter.confirm(context, { text, flag: '--yes' });
}

/** Returns the user's own last commit if the user wants that one undone. */
async function offerOwnCommit(context: Context, replica: Replica): Promise<CommitRef | null> {
  const own = ownLastCommit(replica);
  if (own === null) return null;
  const { id, subject } = commitLabel(replica, own);
  await tell(context, `Your own last commit is ${id}: ${subject}`);
  return (await ask(context, 'Take back your own commit instead')) ? own : null;
}

/** The colleague's commit, if the revision names one by its position in the log. */
function othersCommitAt(replica: Replica, revision: Revision): TimelineCommit | null {
  const commit = revision.isByPosition === true ? commitOfRevision(revision) : null;
  return commit !== null && isByOther(replica, commit) ? commit : null;
}

/** What to print after an undo with `--yes`. Call this before, while the own commit is last. */
export function warningAfterUndo(
  replica: Replica,
  word: string,
  revision: Revision,
  keep: boolean,
): UserText | null {
  const commit = othersCommitAt(replica, revision);
  if (commit === null) return null;
  const done = `took back ${word}, which was somebody else’s commit: ${labelText(commitLabel(replica, commit))}`;
  return say`${done}; to have it back: ${wn(keep ? 'commit' : 'redo')}${undoOwnHint(replica, keep)}`;
}

/**
 * Call this before undoing the commit that `word` names. Returns the user's own last commit if the user
 * chooses that instead, and otherwise null. Throws `conflict` if the user wants neither, and `partly`
 * if nobody can be asked.
 */
export async function confirmUndoOfOthers(
  context: Context,
  replica: Replica,
  word: string,
  revision: Revision,
  keep: boolean,
): Promise<CommitRef | null> {
  const commit = othersCommitAt(replica, revision);
  if (commit === null) return null;
  const label = commitLabel(replica, commit);

  const doubt = `${word} isn’t your commit, but ${labelText(label)}`;
  if (!context.interactive) {
    // The caller refuses a strong commit anyway, and says how to take it back.
    if ('at' in commit) return null;
    throw new WnError('partly', doubt, {
      safe: 'nothing was changed',
      hint: say`to take it back all the same: ${wn('undo', { keep }, [label.id])}${undoOwnHint(replica, keep)}`,
    });
  }
  await tell(context, doubt);
  // This offer comes first, so that a yes without reading harms nobody else's work.
  const own = await offerOwnCommit(context, replica);
  if (own !== null || 'at' in commit) return own;
  if (await ask(context, `Take back the commit of ${label.author}`)) return null;
  throw new WnError('conflict', 'nothing was changed', {
    hint: say`to choose a commit: ${wn('log')}; to take it back: ${wn('undo', { keep }, ['COMMIT'])}`,
  });
}

/**
 * For Git's `reset HEAD~1`: this device's last change, or null without one. Throws `conflict` if that
 * change isn't `head`, unless the user chooses it at a terminal.
 */
export async function ownChangeAtHead(
  context: Context,
  replica: Replica,
  head: TimelineCommit | null,
  yes: boolean,
): Promise<CommitRef | null> {
  const own = newestUndoableChange(replica, true);
  if (own === null || head === null) return own;
  if (!('at' in head) && commitKey(own) === commitKey(head)) return own;
  const headText = labelText(commitLabel(replica, head));
  if (context.interactive && !yes && isByOther(replica, head)) {
    await tell(context, `HEAD isn’t your commit, but ${headText}`);
    if ((await offerOwnCommit(context, replica)) !== null) return own;
  }
  const { id } = commitLabel(replica, own);
  throw new WnError('conflict', `HEAD is ${headText}, but your last change is ${id}`, {
    safe: 'nothing was changed',
    hint: say`to see both: ${wn('log')}; to take back yours and keep the files: ${wn('undo', { keep: true }, [id])}`,
  });
}

type PastRevision = Omit<Revision, 'tag'>;

interface RestoredPaths {
  readonly paths: readonly string[];
  /** False if files that the revision lacks stay. */
  readonly isExact: boolean;
}

/**
 * Call this before files go back to a revision. Says so if they lose commits that a Git user wouldn't
 * expect to go, or lines that have merged beside a conflict. Throws `conflict` if the user then says no.
 * Throws `partly` if nobody can be asked about a revision such as `HEAD~1`: unlike an id or a tag, that
 * means other files after each sync.
 */
export async function confirmRestoreOverOthers(
  context: Context,
  repository: Repository,
  revision: PastRevision,
  restored: RestoredPaths,
  { yes }: { readonly yes: boolean },
): Promise<void> {
  const { replica } = repository;
  const warn = revision.isByPosition === true ? othersWorkWarning : concurrentWorkWarning;
  const warning = await warn(replica, revision, restored);
  if (warning !== null && revision.isByPosition === true && !yes && !context.interactive)
    throw new WnError('partly', warning, {
      safe: 'nothing was changed',
      hint: say`if you mean that: ${corrected('restore', { flags: { yes: true } })}`,
    });
  const conflicted = await beyondConflictsAt(replica, restored.paths, revision);
  await confirmWarnings(context, repository, warning, conflicted, yes);
}

/** The same for `wn restore --saved`, which replaces the whole file. */
export async function confirmSavedOverLater(
  context: Context,
  repository: Repository,
  saved: SavedVersion,
  { yes }: { readonly yes: boolean },
): Promise<void> {
  if (!saved.lacksChanges) return;
  const { replica } = repository;
  const { path } = saved.note;
  const [later = null] = listedCommits(replica, { path, foldsRuns: true });
  const warning =
    later &&
    `this takes back changes that the saved version lacks; the file’s last commit is ${labelText(commitLabel(replica, later))}`;
  const conflicted = saved.bytes === null ? [] : beyondConflictsOf(replica, path, saved.bytes);
  await confirmWarnings(context, repository, warning, conflicted, yes);
}

async function confirmWarnings(
  context: Context,
  repository: Repository,
  warning: UserText | null,
  conflicted: readonly BeyondConflicts[],
  yes: boolean,
): Promise<void> {
  const shown = (path: string): string => repository.pathFromCurrentFolder(path);
  const warnings = [...(warning === null ? [] : [warning]), ...conflictWarnings(conflicted, shown)];
  const asks = !yes && context.interactive;
  for (const each of warnings) await (asks ? tell : warnEvenIfQuiet)(context, each);
  if (warnings.length === 0 || !asks || (await ask(context, 'Go on'))) return;
  const [first, second] = conflicted;
  if (first === undefined) throw new WnError('conflict', 'nothing was changed');
  const path = second === undefined ? workspacePath(first.path) : undefined;
  throw new WnError('conflict', 'nothing was changed', {
    hint: say`to choose a version and keep those lines: ${wn('conflicts', [path])}`,
  });
}

/** For a revision such as `HEAD~1`: the later commits of other people. */
async function othersWorkWarning(
  replica: Replica,
  revision: PastRevision,
  restored: RestoredPaths,
): Promise<UserText | null> {
  const dropped = await droppedCommits(replica, revision, restored);
  const labels = dropped
    .filter((commit) => isByOther(replica, commit))
    .map((commit) => commitLabel(replica, commit));
  if (labels[0] === undefined) return null;
  const authors = [...new Set(labels.map(({ author }) => author))].join(', ');
  const more =
    labels.length > 1 ? ` (${countWithNoun(labels.length, 'commit')} in all, by ${authors})` : '';
  return say`this takes back work that isn’t yours: ${labelText(labels[0])}${more}${undoOwnHint(replica)}`;
}

/** For an id: the commits that the log shows below it, although its author didn't have them. */
async function concurrentWorkWarning(
  replica: Replica,
  revision: PastRevision,
  restored: RestoredPaths,
): Promise<string | null> {
  const { history } = replica;
  const named = commitOfRevision(revision);
  if (named === null) return null;
  const at = stampOfListed(history, named);
  const frontier = frontierBeforeStamp(history, frontierNow(history), at);
  const until = { frontier, time: stampTime(at), strong: null };
  const below = (await droppedCommits(replica, revision, restored, until))
    .filter((commit) => stampOfListed(history, commit) < at)
    .map((commit) => labelText(commitLabel(replica, commit)));
  if (below.length === 0) return null;
  const { id, author } = commitLabel(replica, named);
  return `this takes back work that ${commandName('log')} shows below ${id}, because ${author} didn’t have it then: ${firstFew(below, COMMITS_NAMED_MAX)}; HEAD and HEAD~N, unlike an id, keep all work below them`;
}

/** The commits that the revision lacks, and that have changed the restored files. Newest first. */
async function droppedCommits(
  replica: Replica,
  since: PastRevision,
  { paths, isExact }: RestoredPaths,
  until?: TimelineOptions['until'],
): Promise<readonly TimelineCommit[]> {
  // The restore itself reports a path that never existed.
  const at = (path: TimelineOptions['path']): readonly TimelineCommit[] =>
    orNull(() => [...listedCommits(replica, { since, until, path, foldsRuns: true })]) ?? [];
  let commits = (paths.includes('') ? [undefined] : paths).flatMap(at);
  if (commits.length > 0 && !isExact) {
    const { view } = await stateAtMoment(replica, since);
    if (paths.some((path) => path === '' || view.entry(path)?.type === 'folder'))
      commits = [...at((path) => matchesPathFilter(path, paths) && view.entry(path) !== null)];
  }
  const byStamp = new Map(
    commits.map((commit) => [stampOfListed(replica.history, commit), commit]),
  );
  return [...byStamp].sort(([a], [b]) => (a > b ? -1 : 1)).map(([, commit]) => commit);
}
