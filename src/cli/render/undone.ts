/** Shows the result of undo and redo to people. */
import type { TextOutput } from '../output.js';
import type { UndoneResult } from '../../app/results/undone.js';
import type { NotUndoneResult } from '../../app/results/undone.js';
import { renderCommitted } from './committed.js';

export function renderUndone(result: UndoneResult, out: TextOutput, done = 'undone'): void {
  const { style } = out;
  if (result.commit === null) out.line`nothing to change for ${result.undone.slice(0, 10)}`;
  else renderCommitted(result, out);
  if (result.commit !== null) out.line`${done}: ${style.yellow(result.undone.slice(0, 10))}`;
  renderNotUndone(result.notUndone, out);
}

export function renderNotUndone(all: readonly NotUndoneResult[], out: TextOutput): void {
  const { style } = out;
  for (const { path, field, why } of all) {
    out.line`${style.yellow('!')} ${path}${field === undefined ? '' : ` ${field}`}: ${why}`;
  }
}
