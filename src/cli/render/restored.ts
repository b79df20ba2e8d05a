/** Shows what `wn restore` has done without a commit. */
import type { RestoreAdvice } from '../../app/history/restoreAdvice.js';
import { firstFew } from '../../core/text/firstFew.js';
import { wn, asTyped, workspacePath } from '../../core/hints/commandLine.js';
import { isBelowAnyFolder } from '../../tree/paths/names.js';
import type { TextOutput } from '../output.js';

export interface DiscardedChanges {
  /** The files whose edits were dropped. */
  readonly dropped: readonly string[];
  /** The deleted files and folders that came back. */
  readonly back: readonly string[];
  /** True if a strong request without an answer has some of these changes. */
  readonly mayStillCount?: boolean;
}

export function renderUnchanged(
  revision: string | undefined,
  advice: readonly RestoreAdvice[],
  out: TextOutput,
): void {
  if (revision === undefined) out.prose('Nothing changed: there is no uncommitted edit to drop.');
  else out.prose`Nothing changed: the files are already as at ${revision}.`;
  for (const { purpose, command } of advice) out.nextStep(purpose, command);
}

export function renderDiscarded(
  revision: string | undefined,
  { dropped, back, mayStillCount }: DiscardedChanges,
  out: TextOutput,
  isWhole: boolean,
): void {
  const { isTerminal, path: shown } = out.style;
  const files = isWhole ? 'The files' : 'Except as listed, the files';
  if (revision !== undefined)
    out.line`${files} are as at ${revision}. To keep that:  ${wn('commit')}`;
  const all = new Set(back);
  const tops = back.filter((path) => !isBelowAnyFolder(path, all)).map(shown);
  if (revision === undefined && tops.length > 0)
    out.prose`${firstFew(tops)} ${tops.length === 1 ? 'is' : 'are'} back.`;
  const [first, ...more] = dropped;
  if (first === undefined) {
    if (revision === undefined && tops.length === 0) out.line('The committed files are in place.');
    return;
  }
  if (!isTerminal)
    return out.line`discarded uncommitted edits; to get one back within 7 days: ${wn('restore', [asTyped('FILE')], { saved: true })}`;
  const what = more.length === 0 ? shown(first) : `${more.length + 1} files`;
  const file = more.length === 0 ? workspacePath(first) : asTyped('FILE');
  out.line`Dropped your edits of ${what}.${mayStillCount ? '' : ' Nobody else gets them.'}`;
  out.nextStep(
    'To get them back and commit them, within 7 days',
    wn('restore', [file], { saved: true }),
  );
}
