/** Shows what a sync, pull or push would do. */
import { authorText } from '../../app/results/authorship.js';
import { countWithNoun } from '../../app/results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import type {
  ChangesOfAuthor,
  DryRunResult,
  HistoryOnlyFile,
  ReleaseToWrite,
} from '../../app/history/dryRun.js';
import type { UserText } from '../../core/phrase.js';
import { wn, asTyped, workspacePath } from '../../core/hints/commandLine.js';
import type { TextOutput } from '../output.js';
import { renderFileChange } from './changes.js';
import { renderFileRows } from './fileRows.js';
import { remoteText } from './sync.js';
import { releaseText } from '../../core/text/tagName.js';

/** `withPatch` is the user's command with `-p`. */
export function renderDryRun(result: DryRunResult, withPatch: UserText, out: TextOutput): void {
  const { incoming, outgoing, historyOnly, uncommitted, commits, conflicted, note } = result;
  if (note !== undefined) return out.prose(note);
  const conflicts = new Map(conflicted.map((file) => [file.path, file]));
  const [combined, edited] = [new Set(result.combined), new Set(uncommitted)];
  const remarkOn = (path: string): string | undefined => {
    if (edited.has(path)) return 'meets your uncommitted edit';
    return combined.has(path) ? 'would combine changes of both sides' : undefined;
  };
  const renderFiles = ({ files, changes }: ChangesOfAuthor, isIncoming: boolean): void => {
    const rows = files.map((counts) => {
      const { path } = counts;
      const details = isIncoming && { conflict: conflicts.get(path), remark: remarkOn(path) };
      return { path, counts, ...details };
    });
    renderFileRows(rows, out);
    renderPatch(changes ?? [], out);
  };
  for (const author of incoming) {
    out.prose`Would receive from ${authorText(author)}:`;
    renderFiles(author, true);
  }
  for (const author of outgoing) {
    out.prose`Would send, by ${authorText(author)}:`;
    renderFiles(author, false);
  }
  const { release } = result;
  const writesRelease = release !== undefined && release.files.length > 0;
  if (writesRelease) renderRelease(release, out);
  else if (release !== undefined && incoming.length > 0)
    out.prose`No file here would change, because this copy follows the tag ${release.tag}.`;
  if (result.repaired !== undefined)
    out.prose`Would put the changes of these published files aside, and write them again: ${firstFew(result.repaired)}`;
  if (historyOnly.length > 0) renderHistoryOnly(historyOnly, out);
  if (commits && uncommitted.length > 0) {
    out.line('Would commit first:');
    for (const path of uncommitted) out.line`  ${out.style.path(path)}`;
  }
  for (const remote of result.remotes.filter(({ ok }) => !ok))
    out.prose`${out.style.yellow(remote.name)}: ${remoteText(remote)}`;
  const all = [...incoming, ...outgoing, ...historyOnly];
  const isIdle = all.length === 0 && !writesRelease && !(commits && uncommitted.length > 0);
  if (isIdle && result.repaired === undefined) out.line('No file would go or come.');
  const replaced = new Set(
    release?.blockedBy.length === 0 ? release.files.map(({ path }) => path) : [],
  );
  const staying = commits ? [] : uncommitted.filter((path) => !replaced.has(path));
  if (staying.length > 0)
    out.prose`Uncommitted, so staying here: ${firstFew(staying.map(out.style.path))}`;
  if (isIdle) return;
  const warning =
    conflicts.size > 0 ? ` ${countWithNoun(conflicts.size, 'file')} would have a conflict.` : '';
  out.line`Nothing was changed.${warning}`;
  if (all.some(({ changes }) => changes === undefined))
    out.nextStep('To read the changes', withPatch);
  if (commits && uncommitted.length > 0)
    out.nextStep('To read your uncommitted changes', wn('diff'));
  renderPurgeSteps(historyOnly, out);
}

function renderRelease(
  { tag, state, build, files, blockedBy }: ReleaseToWrite,
  out: TextOutput,
): void {
  const name = releaseText(tag, state) + (build === null ? '' : ` (build ${build})`);
  if (blockedBy.length > 0)
    return out.prose`Would not write ${name}, because of changes here in ${out.pathsInProse(blockedBy)}.`;
  out.prose`Would write ${name}:`;
  renderFileRows(files, out);
}

function renderPurgeSteps(historyOnly: readonly HistoryOnlyFile[], out: TextOutput): void {
  for (const [deleted, files] of Map.groupBy(historyOnly, (file) => file.deleted)) {
    const path = files.length > 1 ? asTyped('PATH') : workspacePath(files[0]!.path);
    const what = deleted ? 'a deleted file' : 'all earlier versions of a file';
    out.nextStep(`To erase ${what} first`, wn('purge', [path], { keep: !deleted }));
  }
  if (historyOnly.length > 1)
    out.prose('A purge ends with a sync, which sends the files that you haven’t erased yet.');
}

function renderHistoryOnly(files: readonly HistoryOnlyFile[], out: TextOutput): void {
  out.line('Would send in the history, where others can read it:');
  out.fittedTable(
    files.map(({ path, deleted }) => [
      `  ${out.style.path(path)}`,
      deleted ? 'a file that a later commit deleted' : 'content that a later commit removed',
    ]),
  );
  const changes = files.flatMap((file) => file.changes ?? []);
  renderPatch(changes, out);
}

function renderPatch(changes: NonNullable<ChangesOfAuthor['changes']>, out: TextOutput): void {
  if (changes.length > 0) out.line();
  for (const change of changes)
    renderFileChange(change, { isTty: out.style.isTerminal, exact: false }, out);
  if (changes.length > 0) out.line();
}
