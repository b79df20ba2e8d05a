/** Shows saves that lacked received changes. */
import { lackedLines, type StaleSaveResult } from '../../app/results/staleSave.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import type { TextOutput } from '../output.js';

export function renderStaleSaveList(
  all: readonly StaleSaveResult[],

  out: TextOutput,
): void {
  const { style } = out;
  for (const [path, saves] of Map.groupBy(all, (save) => save.path)) {
    out.line`${style.bold(path)}  ${style.yellow('saved without changes of another device')}`;
    for (const { kind, added, removed } of saves) {
      const lines =
        kind !== 'restored'
          ? lackedLines(removed, added, Infinity)
          : [
              ...added.map((text) => `put back   ${text}`),
              ...removed.map((text) => `taken out  ${text}`),
            ];
      for (const line of lines) out.line`  ${line}`;
    }
    const offer = (purpose: string, answer: string): void => {
      const command = wn('conflicts', [workspacePath(path)], { 'stale-save': answer });
      out.line`  ${style.dim(`${purpose}: ${out.printed(command)}`)}`;
    };
    if (saves.some(({ hint }) => hint !== undefined)) offer('to bring the changes back', 'restore');
    if (saves.some(({ kind }) => kind !== 'dropped'))
      offer('to keep the file as you saved it', 'undo');
    if (saves.some(({ kind }) => kind !== 'held')) offer('to leave it as it is now', 'dismiss');
  }
}
