/** Shows a sync at a terminal: what came, what went, what needs attention, and with whom it is done. */
import { countChangedLines } from '../../app/history/changes.js';
import { countWithNoun } from '../../app/results/counted.js';
import { namesInProse } from '../../app/results/inWords.js';
import type { RemoteResult, SyncResult, SyncSummary } from '../../app/sync/types.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import type { TextOutput } from '../output.js';
import type { TerminalDetails } from '../terminalDetails.js';
import { renderCommittedFiles } from './committedFiles.js';
import { renderFileRows, type FileRow } from './fileRows.js';
import { renderFindingLines } from './findings.js';
import { remoteText, renderRemoteTrouble, renderSync, renderSyncNotices } from './sync.js';
import { byPath } from '../../tree/paths/names.js';

const NAMED_MAX = 3;

/** A pipe, and `--verbose`, get a line for each remote instead. */
export function renderSyncResult(result: SyncResult & TerminalDetails, out: TextOutput): void {
  const { changed: summary, commit, files, note } = result;
  if (summary === undefined) return renderSync(result, out);
  if (!out.style.isPlain)
    return renderSync(result, out, () => renderReceived(result, summary, out));
  if (result.diagnosis !== undefined) out.prose(result.diagnosis);
  if (commit && files) renderCommittedFiles(commit, files, out);
  renderReceived(result, summary, out);
  if (summary.sent.length > 0 && !commit)
    out.prose`Sent your changes of ${out.pathsInProse(summary.sent)}.`;
  if (note !== undefined) out.prose(note);
  renderOtherRemotes(result.remotes, out);
  renderRemoteTrouble(result, out);
  renderSyncNotices({ ...result, merged: [], waiting: unlisted(result) }, out);
  renderState(result, summary, out);
  // Without a remote, the failure says what to do next.
  if (!result.remotes.some(({ ok }) => ok)) return;
  renderFindingLines(result.stoppedSchedule ?? [], out, false);
  renderNextSteps(result, summary, out);
}

/** The waiting paths that a commit wouldn't free, or that others have moved or deleted. */
function unlisted({ waiting, crossings = [], blocked = [] }: SyncResult): readonly string[] {
  const explained = new Set([...crossings, ...blocked].map(({ path }) => path));
  return waiting.filter((path) => explained.has(path));
}

function renderReceived(result: SyncResult, summary: SyncSummary, out: TextOutput): void {
  const { combined = [], conflicted = [], merged, waiting } = result;
  const { from, files, more, isMoreExact } = summary.received;
  const rows = new Map<string, FileRow>(
    countChangedLines(files).map((counts) => [counts.path, { path: counts.path, counts }]),
  );
  const amend = (path: string, part: Partial<FileRow>): unknown =>
    rows.set(path, { ...rows.get(path), path, ...part });
  for (const path of combined) amend(path, { remark: 'combines changes of both sides' });
  for (const path of merged) amend(path, { remark: 'combined with your uncommitted edit' });
  for (const path of waiting) if (rows.has(path)) amend(path, { remark: 'not in your file yet' });
  for (const conflict of conflicted) amend(conflict.path, { conflict });
  if (rows.size === 0) return;
  out.prose(from.length > 0 ? `Received from ${namesInProse(from)}:` : 'Received earlier:');
  renderFileRows([...rows.values()].sort(byPath), out);
  const rest = more.filter((path) => !rows.has(path)).length;
  if (rest > 0) out.line`  … and ${isMoreExact ? '' : 'up to '}${rest} more`;
}

/** Remotes that failed for the same cause share a line. */
function renderOtherRemotes(remotes: readonly RemoteResult[], out: TextOutput): void {
  const others = remotes.filter(({ ok, mailbox }) => !ok || mailbox);
  for (const [text, group] of Map.groupBy(others, remoteText)) {
    const names = group.map(({ name }) => name);
    out.prose`${out.style.yellow(namesInProse(names))}: ${text}`;
  }
}

function renderState(result: SyncResult, summary: SyncSummary, out: TextOutput): void {
  const { mode, anchors, incomplete } = summary;
  const names = result.remotes.filter(({ ok, mailbox }) => ok && !mailbox).map(({ name }) => name);
  const { gaps = [], refusedCommits = [], waiting, unwritten } = result;
  const behind = mode === 'push' ? 0 : waiting.length + unwritten.length;
  const isCopyWhole = gaps.length + refusedCommits.length + behind === 0;
  const whole = names.filter((name) => isCopyWhole && !incomplete.includes(name));
  const partly = names.filter((name) => !whole.includes(name));
  const done =
    mode === 'push'
      ? 'All your commits are at'
      : `${mode === 'pull' ? 'Up to date' : 'In sync'} with`;
  if (whole.length > 0) out.prose`${done} ${remotesText(whole, anchors)}.`;
  if (partly.length > 0) out.prose`Partly synced with ${remotesText(partly, anchors)}.`;
}

function remotesText(names: readonly string[], anchors: readonly string[]): string {
  const voters = names.filter((name) => anchors.includes(name));
  const others = names.filter((name) => !anchors.includes(name));
  return namesInProse([
    ...(others.length > NAMED_MAX ? [countWithNoun(others.length, 'remote')] : others),
    ...(voters.length > 1 ? [countWithNoun(voters.length, 'anchor')] : voters),
  ]);
}

function renderNextSteps(
  result: SyncResult & TerminalDetails,
  { mode, received }: SyncSummary,
  out: TextOutput,
): void {
  const { conflicts, conflicted: [first, second] = [] } = result;
  if (received.files.length > 0)
    out.nextStep('To see the changes', wn('log', { p: true, 'last-sync': true }));
  if (first !== undefined) {
    const path = second === undefined ? workspacePath(first.path) : undefined;
    out.nextStep('To choose a version', wn('conflicts', [path]));
  } else if (conflicts > 0)
    out.nextStep(`To settle ${countWithNoun(conflicts, 'open conflict')}`, wn('conflicts'));
  const inTheWay = new Set(result.waiting);
  for (const path of unlisted(result)) inTheWay.delete(path);
  if (inTheWay.size > 0 && mode !== 'push')
    out.nextStep('To merge your edits with what has arrived', wn('commit'));
  if (mode === 'pull') return;
  const { ready = [], blocked = [] } = result.uncommitted ?? {};
  if (ready.length > 0) {
    out.prose`Not sent, because not committed: ${out.pathsInProse(ready)}`;
    out.nextStep('To send that, too', wn(mode === 'push' ? mode : 'sync', { m: 'MESSAGE' }));
  }
  if (blocked.length > 0) {
    out.prose`Not sent, because a commit isn’t possible now: ${out.pathsInProse(blocked)}`;
    out.nextStep('To see why', wn('status'));
  }
}
