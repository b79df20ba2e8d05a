/** Shows the result of a commit, an undo or a redo to people. */
import { pathWord } from '../../core/text/shellWord.js';
import { counted } from '../../app/results/counted.js';
import type { TextOutput } from '../output.js';
import type { Refused } from '../../tree/paths/names.js';
import type { InvalidFile } from '../../tree/text/invalid.js';
import type {
  CommittedResult,
  NotUndoneResult,
  UndoneResult,
} from '../../app/results/committed.js';
import { authorName } from '../../app/results/authorship.js';
import type { OverriddenResult } from '../../app/results/overridden.js';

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

/** Shows deletes and renames that other people's work undid. */
export function renderOverridden(
  all: readonly OverriddenResult[] | undefined,
  out: TextOutput,
): void {
  const { yellow } = out.style;
  for (const { path, kind, wanted, by, byName, hint } of (all ?? []).slice(0, SHOWN_MAX)) {
    const who = authorName(by, byName);
    if (kind === 'delete') {
      const isMoved = wanted !== path;
      const what = isMoved ? `${wanted} stays, as ${path}` : `${path} stays`;
      const did = isMoved ? 'moved' : 'changed';
      out.line`${yellow('!')} ${what}: ${who} ${did} it while you deleted it; to delete it anyway: ${hint}`;
    } else if (kind === 'move') {
      out.line`${yellow('!')} ${path}: ${who} moved it there, you to ${wanted}; to use your path instead: ${hint}`;
    } else {
      out.line`${yellow('!')} ${wanted}: ${who} made a file of that name, too; yours is ${path}; to rename it: ${hint}`;
    }
  }
  const more = (all?.length ?? 0) - SHOWN_MAX;
  if (more > 0) out.line`… and ${more} more: wn conflicts`;
}

const SHOWN_MAX = 10;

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
