/** Shows saves that lacked received changes. */
import { undoStaleSaveHint, type StaleSaveResult } from '../../app/results/staleSave.js';
import { groupBy } from '../../core/collections.js';
import type { TextOutput } from '../output.js';

/** For the commit that put the changes back. */
export function renderStaleSaves(late: readonly string[] | undefined, out: TextOutput): void {
  for (const path of late ?? []) {
    out.line`${path} was saved without changes that had arrived meanwhile, so they were put back; ${undoStaleSaveHint(path)}`;
  }
}

export function renderStaleSaveList(
  all: readonly StaleSaveResult[],
  argumentOf: (path: string) => string,
  out: TextOutput,
): void {
  const { style } = out;
  for (const [path, saves] of groupBy(all, (save) => save.path)) {
    out.line`${style.bold(path)}  ${style.yellow('saved without changes of another device')}`;
    for (const { kind, added, removed } of saves) {
      for (const text of added) out.line`  put back   ${text}`;
      for (const text of removed)
        out.line`  ${kind === 'dropped' ? 'dropped  ' : 'taken out'}  ${text}`;
    }
    const command = `wn conflicts ${argumentOf(path)} --stale-save`;
    if (saves.some(({ kind }) => kind === 'restored'))
      out.line`  ${style.dim(`to keep the file as you saved it: ${command} undo`)}`;
    out.line`  ${style.dim(`to leave it as it is now: ${command} dismiss`)}`;
  }
}
