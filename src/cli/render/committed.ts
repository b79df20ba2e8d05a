/** Shows the result of a commit, an undo or a redo to people. */
import { authorText } from '../../app/results/authorship.js';
import { countWithNoun } from '../../app/results/counted.js';
import type { TextOutput } from '../output.js';
import type { TerminalDetails } from '../terminalDetails.js';
import { renderCommittedFiles } from './committedFiles.js';
import { renderNotices } from './notices.js';
import type {
  CommitCommandResult,
  NotUndonePartResult,
  UndoCommandResult,
} from '../../app/results/committed.js';
import type { CommitLabel } from '../../app/history/othersCommits.js';
import { releaseHint } from '../../tree/fields/owned.js';
import { renderBound, renderDecided, renderUndecided } from './strongScreen.js';
import { wn } from '../../core/hints/commandLine.js';
import { namesInProse } from '../../app/results/inWords.js';

export function renderCommitted(
  result: CommitCommandResult & TerminalDetails,
  out: TextOutput,
): void {
  const { style } = out;
  if (out.isQuiet) return renderNotices(result, out);
  const isDecided = style.isPlain && result.index !== undefined;
  if (result.commit === null) out.line('nothing to commit');
  else if (isDecided) renderDecided(result.commit, result, out);
  else if (result.files !== undefined)
    renderCommittedFiles(result.commit, result.files, out, result.inConflict);
  else if (style.isPlain) out.line`${style.yellow(result.commit.slice(0, 10))} Committed.`;
  else
    out.line`${style.yellow(result.commit.slice(0, 10))} ${countWithNoun(result.ops, 'operation')}`;
  if (result.index !== undefined && !isDecided)
    out.line`strong entry ${result.index}, term ${result.term}`;
  if (style.isTerminal) renderReplacedDecisions(result, out);
  (isDecided ? renderBound : renderBoundFiles)(result, out);
  (isDecided ? renderUndecided : renderUndecidedFiles)(result, out);
  for (const [name, value] of Object.entries(result.values ?? {})) {
    out.line`${name}: ${JSON.stringify(value)}`;
  }
  if (result.remade !== undefined) {
    out.prose`${countWithNoun(result.remade, 'commit')} made again with the right time, because the clock had been ahead`;
  }
  renderNotices(result, out);
}

function renderReplacedDecisions({ replaced = [] }: CommitCommandResult, out: TextOutput): void {
  for (const earlier of replaced) {
    const { field, value, time } = earlier;
    out.prose`this replaces ${field}: ${JSON.stringify(value)}, which ${authorText(earlier)} decided ${out.style.when(time)}`;
  }
}

function renderBoundFiles({ bound = [] }: CommitCommandResult, out: TextOutput): void {
  for (const { path, fields } of bound.slice(0, SHOWN_MAX)) {
    const what = fields.map((name) => (name === 'body' ? 'its content' : name)).join(' and ');
    out.prose`${path}: from now on, only strong commits can change ${what}; ${releaseHint(path, fields)}`;
  }
  const more = bound.length - SHOWN_MAX;
  if (more > 0) out.line`… and the same for ${countWithNoun(more, 'more file')}`;
}

function renderUndecidedFiles({ undecided = [] }: CommitCommandResult, out: TextOutput): void {
  const [first] = undecided;
  if (first === undefined) return;
  const more = undecided.length - 1;
  const what = more === 0 ? first : `${first} and ${countWithNoun(more, 'more file')}`;
  out.prose`the group didn’t decide the autosaves of ${what}, which stay ordinary commits`;
}

const SHOWN_MAX = 10;

/** `label` is for a terminal. */
export function renderUndoResult(
  result: UndoCommandResult & TerminalDetails,
  label: CommitLabel | undefined,
  out: TextOutput,
  done = 'undone',
): void {
  const { style } = out;
  if (result.commit === null) out.line`nothing to change for ${result.undone.slice(0, 10)}`;
  else renderCommitted(result, out);
  const whose = label === undefined ? '' : ` by ${label.author}: ${label.subject}`;
  if (result.commit !== null)
    out.prose`${done}: ${style.yellow(result.undone.slice(0, 10))}${whose}`;
  renderNotUndone(result.notUndone, out);
  if (!result.inConflict?.length || out.isQuiet) return;
  out.prose`A conflict is open in ${namesInProse(result.inConflict.map(style.path))}.`;
  out.nextStep('To choose', wn('conflicts'));
}

export function renderNotUndone(all: readonly NotUndonePartResult[], out: TextOutput): void {
  const { style } = out;
  for (const { path, field, why } of all) {
    out.prose`${style.yellow('!')} ${path}${field === undefined ? '' : ` ${field}`}: ${why}`;
  }
}
