/** The text of `wn undo --author`. */
import type { UndoAuthorResult } from '../../app/history/undoAuthor.js';
import { countWithNoun } from '../../app/results/counted.js';
import type { TextOutput } from '../output.js';
import { renderNotUndone } from './committed.js';
import { renderNotices } from './notices.js';
import { wn } from '../../core/hints/commandLine.js';

const FILES_SHOWN_MAX = 10;
const DEVICES_SHOWN_MAX = 5;

export function renderUndoneAuthor(result: UndoAuthorResult, out: TextOutput): void {
  const { commit, dryRun, changes, commits, devices } = result;
  const { style } = out;
  // Any device may take any name, so the end of its key tells namesakes apart.
  const names = devices
    .slice(0, DEVICES_SHOWN_MAX)
    .map(({ device, deviceName }) => `${deviceName ?? 'device'} (${device.slice(-8)})`);
  const others = devices.length - names.length;
  const who = names.join(', ') + (others > 0 ? ` and ${countWithNoun(others, 'more device')}` : '');
  const work = `${countWithNoun(commits.length, 'commit')} of ${who}`;
  const paths = countWithNoun(changes.length, 'path');
  if (commits.length === 0) out.line('nothing to change');
  else if (changes.length === 0) out.line`nothing to change for ${work}`;
  else if (commit === null) out.line`would take back ${work}, in ${paths}`;
  else out.line`${style.yellow(commit.slice(0, 10))} takes back ${work}, in ${paths}`;
  const shown = dryRun ? changes : changes.slice(0, FILES_SHOWN_MAX);
  for (const { path, change, from, parts } of shown) {
    const what = parts.length === 0 ? '' : `  ${parts.join(', ')}`;
    out.line`  ${change.padEnd(8)}  ${from === undefined ? path : `${from} -> ${path}`}${style.dim(what)}`;
  }
  if (commit !== null && shown.length < changes.length)
    out.line`  … and ${changes.length - shown.length} more: ${wn('show', [commit.slice(0, 10)], { stat: true })}`;
  renderNotices(result, out);
  renderNotUndone(result.notUndone, out);
  if (commit !== null) out.line`to bring that work back: ${wn('undo', [commit.slice(0, 10)])}`;
}
