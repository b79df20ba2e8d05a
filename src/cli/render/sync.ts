/** Shows the result of push, pull and sync to people. */
import { timeAgoText, countWithNoun } from '../../app/results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { FollowReport } from '../../app/live/follower.js';
import type { TextOutput } from '../output.js';
import type { TerminalDetails } from '../terminalDetails.js';
import { FILE_TROUBLE_REPAIR, fileTroubleLines } from '../../app/remotes/fileTrouble.js';
import type { FileTrouble } from '../../sync/reports/exchange.js';
import { LEFT_IN_MAILBOX_TEXT } from '../../app/remotes/mailbox.js';
import { renderNotices } from './notices.js';
import { renderCommittedFiles } from './committedFiles.js';
import { renderAdoptedFiles } from './adoptedFiles.js';
import type { RemoteResult, SyncResult, SyncSummary } from '../../app/sync/types.js';
import { discardHint } from '../../tree/commit/forbidden.js';
import { isBelowAnyFolder } from '../../tree/paths/names.js';
import type { BlockedIncomingChange } from '../../tree/write/plan.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';

/** `renderReceived` lists the files that came. */
export function renderSync(
  result: SyncResult & TerminalDetails,
  out: TextOutput,
  renderReceived?: () => void,
): void {
  const { style } = out;
  const decisions = result.changed === undefined ? '' : decisionsText(result.changed);
  if (result.commit && result.files) renderCommittedFiles(result.commit, result.files, out);
  if (result.note !== undefined) out.line(result.note);
  const remotes = result.remotes.filter(({ ok }) => !ok || !out.isQuiet);
  for (const remote of withoutCrowd(remotes, out)) {
    const { name, ok, sent, received, mailbox, toleratedMs, coveredBy, through } = remote;
    if (mailbox) out.line`${name}: ${remoteText(remote)}`;
    else if (through !== undefined && style.isTerminal)
      out.line`${style.green(name)}: in sync through ${through}`;
    else if (ok && received === 0 && decisions !== '') out.line`${style.green(name)}: ${sent} sent`;
    else if (ok) out.line`${style.green(name)}: ${sent} sent, ${received} received`;
    else {
      const colour = (coveredBy ?? toleratedMs) === undefined ? style.red : style.yellow;
      out.line`${colour(name)}: ${remoteText(remote)}`;
    }
  }
  renderRemoteTrouble(result, out);
  if (decisions !== '') out.line`received ${decisions}`;
  renderReceived?.();
  renderSyncNotices(result, out);
  if (remotes.some((remote) => remote.ok)) {
    out.line`${countWithNoun(result.applied, 'file')} written, ${countWithNoun(result.conflicts, 'conflict')}`;
  }
  const { ready = [], blocked = [] } = result.uncommitted ?? {};
  renderUncommitted(ready, say`to send them: ${wn('sync', { m: 'MESSAGE' })}`, out);
  renderUncommitted(blocked, say`to see what holds them back: ${wn('status')}`, out);
}

/** Says why an exchange didn't take place, and whether that matters. */
export function remoteText(
  remote: Pick<RemoteResult, 'mailbox' | 'error' | 'coveredBy' | 'toleratedMs'>,
): string {
  const { mailbox, error, coveredBy, toleratedMs } = remote;
  if (mailbox) return LEFT_IN_MAILBOX_TEXT;
  const why = error?.message ?? 'failed';
  if (coveredBy !== undefined) return `${why}; synced with ${coveredBy} instead`;
  if (toleratedMs === undefined) return why;
  return `${why}; last synced ${timeAgoText(toleratedMs)}, so this is no failure`;
}

export function renderRemoteTrouble({ remotes }: SyncResult, out: TextOutput): void {
  for (const { name, files } of remotes) renderFileTrouble(name, files, out);
}

/** The paths that need the user's attention. */
export function renderSyncNotices(result: SyncResult, out: TextOutput): void {
  for (const path of result.merged) out.line`${path} merged with what you are editing`;
  renderWaiting(result, out);
  // These belong to the files that were written, so they come first.
  const { unwritten, unsynced = [] } = result;
  if (!out.isQuiet) renderNotices({ unwritten, unsynced }, out);
  renderNotices(out.isQuiet ? result : { ...result, unwritten: [], unsynced: [] }, out);
  if (result.folder !== undefined) renderAdoptedFiles(result.folder, out);
}

const REMOTE_LINES_MAX = 8;

/** Gives many successful exchanges, as with the devices of an office, one line. Returns the others. */
function withoutCrowd(remotes: SyncResult['remotes'], out: TextOutput): SyncResult['remotes'] {
  const fine = remotes.filter(({ ok, mailbox }) => ok && !mailbox);
  if (fine.length <= REMOTE_LINES_MAX) return remotes;
  const total = (key: 'sent' | 'received'): number =>
    fine.reduce((sum, each) => sum + each[key], 0);
  const names = fine.map(({ name }) => name);
  out.line`${out.style.green(firstFew(names, 3))}: ${total('sent')} sent, ${total('received')} received`;
  return remotes.filter((each) => !fine.includes(each));
}

function renderFileTrouble(name: string, trouble: FileTrouble | undefined, out: TextOutput): void {
  if (trouble === undefined) return;
  for (const line of fileTroubleLines(name, trouble)) out.prose`${out.style.yellow('!')} ${line}`;
  out.prose`  ${FILE_TROUBLE_REPAIR}`;
}

/** Empty if no decision has arrived. */
function decisionsText({ strongCommits, otherDecisions }: SyncSummary): string {
  const others = `${countWithNoun(otherDecisions, 'decision')} on claims, jobs or voters`;
  return [
    ...(strongCommits > 0 ? [countWithNoun(strongCommits, 'strong commit')] : []),
    ...(otherDecisions > 0 ? [others] : []),
  ].join(' and ');
}

const UNCOMMITTED_NAMED_MAX = 3;

function renderUncommitted(paths: readonly string[], next: UserText, out: TextOutput): void {
  if (paths.length === 0) return;
  const names = firstFew(paths, UNCOMMITTED_NAMED_MAX);
  out.prose`${out.style.yellow('!')} your uncommitted changes to ${names} weren’t sent; ${next}`;
}

export function renderFollowReport(what: FollowReport, out: TextOutput): void {
  const { style } = out;
  const { remote, error, sent, received, applied, conflicts } = what;
  if (error !== null) out.line`${style.red(remote)}: ${error}`;
  else {
    const files = `${countWithNoun(applied, 'file')} written, ${countWithNoun(conflicts, 'conflict')}`;
    // The count has only commits, and decisions may have arrived.
    const arrived = style.isTerminal && received === 0 ? '' : `, ${received} received`;
    out.line`${style.green(remote)}: ${sent} sent${arrived}; ${files}`;
    renderFileTrouble(remote, what.files, out);
    renderNotices(what, out);
  }
}

/** Lists incoming changes that can't be written until the user commits local changes. */
function renderWaiting(
  { waiting, refused, crossings = [], blocked = [] }: SyncResult,
  out: TextOutput,
): void {
  const mark = out.style.yellow('!');
  const strong = new Set(blocked.flatMap((each) => (each.strong ? each.path : [])));
  const ordinary = crossings.filter(({ path, to }) => !strong.has(path) && !strong.has(to));
  const crossed = new Set(ordinary.flatMap(({ path, to }) => [path, to]));
  for (const crossing of ordinary) {
    const { path, here, elsewhere } = crossing;
    if (isBelowAnyFolder(path, crossed)) continue;
    const did = here === 'gone' ? 'deleted or moved' : 'changed';
    out.prose`${mark} ${path} was ${elsewhere} elsewhere, and you have ${did} it: ${nextFor(crossing)}`;
  }
  const hints = new Map(
    blocked.map(({ path, hint, ignored }) => [
      path,
      strong.has(path)
        ? hint
        : say`a file of yours is in its way, which ${ignored ? 'stays on this device' : 'this device may not commit'}; ${hint}`,
    ]),
  );
  for (const { path } of refused)
    hints.getOrInsert(path, 'it waits for your change, which is left out');
  for (const path of waiting) {
    if (crossed.has(path) || isBelowAnyFolder(path, crossed)) continue;
    const why = hints.get(path) ?? say`it waits until you commit your change: ${wn('commit')}`;
    out.prose`${mark} ${path} has arrived, but ${why}`;
  }
}

function nextFor({ path, elsewhere, denied }: BlockedIncomingChange): UserText {
  const isDeleted = elsewhere === 'deleted';
  if (denied !== true)
    return say`${wn('commit')} ${isDeleted ? 'keeps it' : 'keeps that change, too'}`;
  return say`this device may not commit that; ${discardHint(path, isDeleted)}`;
}
