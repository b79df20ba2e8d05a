/**
 * Keeps people from taking back a colleague's commit by accident. Git's `pull --rebase` puts your own
 * commit on top. Here the list is sorted by time, so after a sync `HEAD` is often somebody else's.
 */
import { orNull, WnError } from '../../core/errors.js';
import { commitKey, type CommitRef } from '../../repo/history/api.js';
import type { Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { newestUndoableChange, type UndoOutcome } from '../../tree/history/undo.js';
import { authorText } from '../results/authorship.js';
import { commitSummary } from '../results/commit.js';
import { countWithNoun } from '../results/counted.js';
import { listedCommits } from '../results/listedCommits.js';
import { memberBehind } from '../results/memberNames.js';
import { commitOfRevision, type Revision } from '../results/revision.js';
import { strongCommitSummary } from '../results/strongCommit.js';
import type { TimelineCommit } from '../results/timeline.js';
import { newerOwnStrongCommit } from '../strong/undoHint.js';
import { messageLine, notice, warnEvenIfQuiet, type Context } from '../workspace/context.js';
import { touchedText } from './changes.js';

const SUBJECT_CHARS_MAX = 60;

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
 * prints a notice. For a terminal, it returns the label for the result's own line.
 */
export async function reportUndone(
  context: Context & { readonly stdout: { readonly isTty: boolean }; readonly json: boolean },
  replica: Replica,
  { commit, ref }: UndoOutcome,
): Promise<CommitLabel | undefined> {
  if (commit === null || context.json) return undefined;
  const label = commitLabel(replica, ref);
  if (context.stdout.isTty) return label;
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

function undoOwnHint(replica: Replica, command: string): string {
  const own = ownLastCommit(replica);
  if (own === null) return '';
  return `; to take back your own last commit: ${command} ${commitLabel(replica, own).id}`;
}

function say(context: Context, text: string): Promise<void> {
  return context.stderr.write(messageLine(context.stderr, text));
}

function ask(context: Context, text: string): Promise<boolean> {
  return context.prompter.confirm(context, { text, flag: '--yes' });
}

/** Returns the user's own last commit if the user wants that one undone. */
async function offerOwnCommit(context: Context, replica: Replica): Promise<CommitRef | null> {
  const own = ownLastCommit(replica);
  if (own === null) return null;
  const { id, subject } = commitLabel(replica, own);
  await say(context, `Your own last commit is ${id}: ${subject}`);
  return (await ask(context, 'Take back your own commit instead')) ? own : null;
}

/**
 * Call this before undoing the commit that `word` names. Returns the user's own last commit if the user
 * chooses that instead, and otherwise null. Throws `conflict` if the user wants neither.
 */
export async function confirmUndoOfOthers(
  context: Context,
  replica: Replica,
  word: string,
  revision: Revision,
  { yes, keep }: { readonly yes: boolean; readonly keep: boolean },
): Promise<CommitRef | null> {
  const commit = commitOfRevision(revision);
  if (revision.isByPosition !== true || commit === null || !isByOther(replica, commit)) return null;
  const label = commitLabel(replica, commit);
  const command = keep ? 'wn undo --keep' : 'wn undo';
  const whose = `${word} isn’t your commit, but ${labelText(label)}`;
  if (yes || !context.interactive) {
    await warnEvenIfQuiet(context, whose + undoOwnHint(replica, command));
    return null;
  }
  await say(context, whose);
  // This offer comes first, so that a yes without reading harms nobody else's work.
  const own = await offerOwnCommit(context, replica);
  if (own !== null || 'at' in commit) return own;
  if (await ask(context, `Take back the commit of ${label.author}`)) return null;
  throw new WnError('conflict', 'nothing was changed', {
    hint: `to choose a commit: wn log; to take it back: ${command} COMMIT`,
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
  const own = newestUndoableChange(replica);
  if (own === null || head === null) return own;
  if (!('at' in head) && commitKey(own) === commitKey(head)) return own;
  const headText = labelText(commitLabel(replica, head));
  if (context.interactive && !yes && isByOther(replica, head)) {
    await say(context, `HEAD isn’t your commit, but ${headText}`);
    if ((await offerOwnCommit(context, replica)) !== null) return own;
  }
  const { id } = commitLabel(replica, own);
  throw new WnError('conflict', `HEAD is ${headText}, but your last change is ${id}`, {
    hint: `nothing was changed; to see both: wn log; to take back yours and keep the files: wn undo --keep ${id}`,
  });
}

/**
 * Call this before files go back to a revision such as `HEAD~1`, which drops the later commits from
 * them. Throws `conflict` if one of those is somebody else's, and the user says no.
 */
export async function confirmRestoreOverOthers(
  context: Context,
  replica: Replica,
  revision: Moment & Pick<Revision, 'isByPosition'>,
  paths: readonly string[],
  { yes }: { readonly yes: boolean },
): Promise<void> {
  if (revision.isByPosition !== true) return;
  const dropped = new Map<string, TimelineCommit>();
  for (const path of paths.includes('') ? [undefined] : paths) {
    // The restore itself reports a path that never existed.
    const later = orNull(() => [
      ...listedCommits(replica, { since: revision, path, foldsRuns: true }),
    ]);
    for (const commit of later?.filter((each) => isByOther(replica, each)) ?? [])
      dropped.set('at' in commit ? commit.at : replica.history.stampOf(commit), commit);
  }
  const [newest] = [...dropped].sort(([a], [b]) => (a > b ? -1 : 1));
  if (newest === undefined) return;
  const labels = [...dropped.values()].map((commit) => commitLabel(replica, commit));
  const authors = [...new Set(labels.map(({ author }) => author))].join(', ');
  const more =
    dropped.size > 1 ? ` (${countWithNoun(dropped.size, 'commit')} in all, by ${authors})` : '';
  const warning = `this takes back work that isn’t yours: ${labelText(commitLabel(replica, newest[1]))}${more}`;
  const hint = undoOwnHint(replica, 'wn undo');
  if (yes || !context.interactive) return warnEvenIfQuiet(context, warning + hint);
  await say(context, warning + hint);
  if (!(await ask(context, 'Go on'))) throw new WnError('conflict', 'nothing was changed');
}
