/** Shows the result of a commit to people. */
import { pathWord } from '../../core/text/shellWord.js';
import { counted } from '../../app/results/counted.js';
import type { TextOutput } from '../output.js';
import type { Refused } from '../../tree/paths/names.js';
import type { InvalidFile } from '../../tree/text/invalid.js';
import type { CommittedResult } from '../../app/results/committed.js';
import { renderOverridden } from './overridden.js';

export function renderCommitted(result: CommittedResult, out: TextOutput): void {
  const { style } = out;
  if (result.commit === null) out.line('nothing to commit');
  else out.line`${style.yellow(result.commit.slice(0, 10))} ${counted(result.ops, 'operation')}`;
  if (result.index !== undefined) out.line`strong entry ${result.index}, term ${result.term}`;
  if (result.remade !== undefined) {
    out.line`${counted(result.remade, 'commit')} made again with the right time, because the clock had been ahead`;
  }
  renderLate(result.late, out);
  renderRefused(result.refused, out);
  renderUnwritten(result.unwritten, out);
  renderInvalid(result.invalid, out);
  for (const path of result.clashing ?? []) {
    out.line`${style.yellow('!')} somebody else changed the same place of ${path}; see both versions: wn conflicts ${pathWord(path)}`;
  }
  renderOverridden(result.overridden, out);
}

export function renderUnwritten(paths: readonly Refused[] | undefined, out: TextOutput): void {
  for (const { path, why } of paths ?? []) {
    out.line`${out.style.yellow('!')} ${path} can’t be updated yet: ${why}; each commit or pull tries again`;
  }
}

export function renderInvalid(files: readonly InvalidFile[] | undefined, out: TextOutput): void {
  for (const { path, code, why } of files ?? []) {
    out.line`${out.style.yellow('!')} ${path}: ${code}: ${why}`;
  }
}

export function renderLate(late: readonly string[] | undefined, out: TextOutput): void {
  for (const path of late ?? []) {
    out.line`${path} was saved without changes that had arrived meanwhile; it has both now`;
  }
}

export function renderRefused(refused: readonly Refused[], out: TextOutput): void {
  for (const { path, why } of refused) {
    out.line`${out.style.yellow('left out')} ${path}: ${why}`;
  }
}
