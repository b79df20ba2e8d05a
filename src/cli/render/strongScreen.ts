/** Shows on a plain screen who has decided a strong commit, and what follows from it. */
import type { CommitCommandResult } from '../../app/results/committed.js';
import { namesInProse } from '../../app/results/inWords.js';
import { asTyped, wn, workspacePath } from '../../core/hints/commandLine.js';
import type { TextOutput } from '../output.js';
import type { TerminalDetails } from '../terminalDetails.js';
import { renderCommittedFiles } from './committedFiles.js';

const NAMED_MAX = 3;

type StrongResult = CommitCommandResult & TerminalDetails;

/** A command with a ticket has no copy, and so knows neither the files nor who decides. */
export function renderDecided(commit: string, result: StrongResult, out: TextOutput): void {
  const { files, decider } = result;
  const id = out.style.yellow(commit.slice(0, 10));
  const decided = decider === undefined ? 'Decided' : `Decided by ${decider}`;
  if (files === undefined) return out.prose`${id} Made a strong commit.`;
  if (files.named.length === 0 && files.unchanged.length > 0 && files.more === 0)
    return out.prose`${id} ${decided}: ${out.pathsInProse(files.unchanged)}, as saved before.`;
  renderCommittedFiles(commit, files, out);
  out.prose`${decided}.`;
}

export function renderBound({ bound = [], wholeFiles = [] }: StrongResult, out: TextOutput): void {
  const [first] = bound;
  if (first === undefined) return;
  const { path, fields } = first;
  const isWhole = bound.every((file) => wholeFiles.includes(file.path));
  const isOne = bound.length === 1;
  const paths = bound.map((file) => file.path);
  const what = `${isOne ? `${fieldsText(fields)} of` : 'what this one wrote in'} ${out.pathsInProse(paths)}`;
  out.prose`From now on, only strong commits can change ${what}.`;
  const release = isOne
    ? wn('strong release', [workspacePath(path), ...(isWhole ? [] : fields)])
    : wn('strong release', [asTyped('FILE'), ...(isWhole ? [] : ['FIELD'])]);
  out.nextStep('To allow ordinary commits again', release);
}

export function renderUndecided({ undecided = [] }: StrongResult, out: TextOutput): void {
  if (undecided.length === 0) return;
  out.prose`What wn has committed for you in ${out.pathsInProse(undecided)} stays an ordinary commit.`;
  const paths = undecided.length > NAMED_MAX ? [asTyped('FILE')] : undecided.map(workspacePath);
  out.nextStep('To decide that, too', wn('commit', { strong: true }, paths));
}

/** `the content and the field build`. */
export function fieldsText(fields: readonly string[]): string {
  const named = fields.filter((name) => name !== 'body');
  const list = `the field${named.length === 1 ? '' : 's'} ${namesInProse(named)}`;
  return [
    ...(named.length < fields.length ? ['the content'] : []),
    ...(named.length > 0 ? [list] : []),
  ].join(' and ');
}
