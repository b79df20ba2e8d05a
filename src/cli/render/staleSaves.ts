/** Shows saves that lacked received changes. */
import { lackedLines, type StaleSaveResult, whatSaveLacks } from '../../app/results/staleSave.js';
import type { TextOutput } from '../output.js';
import { answerCommand } from '../../tree/commit/staleSavePolicy.js';

export function renderStaleSaveList(all: readonly StaleSaveResult[], out: TextOutput): void {
  const { style } = out;
  for (const [path, saves] of Map.groupBy(all, (save) => save.path)) {
    const others = [...new Set(saves.map(({ savedBy }) => savedBy))];
    const savedBy = others.includes(undefined) ? null : others.join(', ');
    const isHeld = saves.some(({ kind }) => kind === 'held');
    const state = `${whatSaveLacks(savedBy)}${isHeld ? ', and isn’t committed' : ''}`;
    out.prose`${style.bold(style.path(path))}  ${style.yellow(state)}`;
    for (const { kind, added, removed } of saves) {
      const lines =
        kind !== 'restored'
          ? lackedLines(removed, added, Infinity)
          : [
              ...added.map((text) => `restored   ${text}`),
              ...removed.map((text) => `taken out  ${text}`),
            ];
      for (const line of lines) out.line`  ${line}`;
    }
    const offer = (purpose: string, answer: 'restore' | 'keep'): void =>
      out.line`  ${style.dim(`${purpose}: ${out.printed(answerCommand(path, answer))}`)}`;
    if (saves.some(({ hint }) => hint !== undefined)) offer('to restore the lines', 'restore');
    else if (saves.some(({ kind }) => kind === 'restored'))
      offer('to leave the lines restored', 'restore');
    offer(`to keep ${savedBy === null ? 'your' : 'that'} save`, 'keep');
  }
}
