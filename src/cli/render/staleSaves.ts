/** Shows saves that lacked received changes. */
import { lackedLines, type StaleSaveResult } from '../../app/results/staleSave.js';
import { groupBy } from '../../core/collections.js';
import type { TextOutput } from '../output.js';

export function renderStaleSaveList(
  all: readonly StaleSaveResult[],
  argumentOf: (path: string) => string,
  out: TextOutput,
): void {
  const { style } = out;
  for (const [path, saves] of groupBy(all, (save) => save.path)) {
    out.line`${style.bold(path)}  ${style.yellow('saved without changes of another device')}`;
    for (const { kind, added, removed } of saves) {
      const lines =
        kind === 'dropped'
          ? lackedLines(removed, added, Infinity)
          : [
              ...added.map((text) => `put back   ${text}`),
              ...removed.map((text) => `taken out  ${text}`),
            ];
      for (const line of lines) out.line`  ${line}`;
    }
    const command = `wn conflicts ${argumentOf(path)} --stale-save`;
    if (saves.some(({ hint }) => hint !== undefined))
      out.line`  ${style.dim(`to bring the changes back: ${command} restore`)}`;
    if (saves.some(({ kind }) => kind === 'restored'))
      out.line`  ${style.dim(`to keep the file as you saved it: ${command} undo`)}`;
    out.line`  ${style.dim(`to leave it as it is now: ${command} dismiss`)}`;
  }
}
