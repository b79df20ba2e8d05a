/** Shows what happened to files that were in a folder before it joined. */
import type { TextOutput } from '../output.js';
import { countWithNoun } from '../../app/results/counted.js';
import type { AdoptedFilesResult } from '../../app/results/adoptedFiles.js';
import { wn } from '../../core/hints/commandLine.js';

export function renderAdoptedFiles(shown: AdoptedFilesResult, out: TextOutput): void {
  const { equal, merged, newHere, newThere, differ, former = [] } = shown;
  const counts = [
    [equal, 'equal'],
    [merged.length, `merged${listed(merged)}`],
    [newHere, 'new here'],
    [newThere, 'new from the workspace'],
    [differ.length, differ.length === 1 ? 'differs' : 'differ'],
  ] as const;
  for (const [count, what] of counts)
    if (count > 0 || !out.style.isPlain) out.prose`${countWithNoun(count, 'file')} ${what}`;
  const linesMax = out.style.isTerminal ? PATHS_SHOWN : Infinity;
  for (const { path, kept } of differ.slice(0, linesMax)) {
    out.prose`${out.style.yellow('!')} ${path} is theirs; yours is ${kept}`;
  }
  if (differ.length > linesMax) out.line`… and ${differ.length - linesMax} more`;
  for (const { path, now } of former.slice(0, linesMax)) {
    const what = now === null ? 'deleted' : `moved to ${now}`;
    out.prose`${out.style.yellow('!')} ${path} was ${what} in the workspace; delete yours, or your next commit adds it again`;
  }
  if (former.length > linesMax) {
    out.line`… and ${former.length - linesMax} more; ${wn('status')} lists them as added`;
  }
  if (newHere + merged.length + differ.length > 0) {
    out.line`nothing of yours was sent yet; look at ${wn('status')}, then: ${wn('sync', { commit: true })}`;
  }
}

function listed(paths: readonly string[]): string {
  if (paths.length === 0) return '';
  const more = paths.length > PATHS_SHOWN ? ', …' : '';
  return `: ${paths.slice(0, PATHS_SHOWN).join(', ')}${more}`;
}

const PATHS_SHOWN = 20;
