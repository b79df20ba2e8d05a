/** Shows the list of conflicts, and what a choice has done. */
import { isDeepStrictEqual } from 'node:util';
import type { ConflictPage } from '../../app/conflicts/conflictList.js';
import type { ResolvedResult } from '../../app/conflicts/conflictSource.js';
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import type {
  ConflictResult,
  LosingValue,
  TextConflictLocation,
} from '../../app/results/conflict.js';
import { countWithNoun } from '../../app/results/counted.js';
import type { LateWorkResult } from '../../app/results/lateWork.js';
import { wn, workspacePath, type CommandFlags } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { CONFLICTS_FILE } from '../../tree/scan/ignore.js';
import type { TextOutput } from '../output.js';
import { renderCommitted, renderNotUndone } from './committed.js';
import { renderConflictChoices, renderConflictVersions } from './conflictScreen.js';
import { renderNextPageHint } from './pages.js';
import { renderStaleSaveList } from './staleSaves.js';

export function renderResolved(result: ResolvedResult, out: TextOutput): void {
  const { toCommit, waitsForChoices = [] } = result;
  const isKeptHere = toCommit !== undefined || (waitsForChoices.length > 0 && result.ops === 0);
  if (!isKeptHere && (result.resolved > 0 || result.unresolved === undefined))
    renderCommitted(result, out);
  for (const path of waitsForChoices)
    out.prose`${out.style.path(path)} gets your choice when you have resolved its other places`;
  for (const { path, why } of result.unresolved ?? [])
    out.line`${out.style.yellow('!')} ${path}: ${why}`;
  renderNotUndone(result.notUndone ?? [], out);
  out.line`${result.resolved} resolved, ${result.remaining} left`;
  for (const command of result.commitWith ?? []) out.nextStep('To commit your choice', command);
  if (!out.style.isPlain) return;
  if (result.remaining > 0) out.nextStep('To see what is left', wn('conflicts'));
  else if (toCommit === undefined) out.nextStep('To send your choice', wn('sync'));
}

type InText = ConflictResult & { readonly place: TextConflictLocation };

function isInText(conflict: ConflictResult): conflict is InText {
  return conflict.place !== undefined;
}

export function renderConflictList(
  { items, total, next, typedOver = [], staleSaves = [], held }: ConflictPage,
  out: TextOutput,
): void {
  const { style } = out;
  if (style.isPlain && items.length > 0)
    out.line`${countWithNoun(total, 'conflict')}. wn keeps both sides until you choose.`;
  for (const [at, item] of items.entries()) {
    if (style.isPlain) out.line();
    if (item.isDecided) out.prose`${style.bold(style.path(item.path))}: ${item.hint ?? ''}`;
    else if (style.isPlain && item.late === undefined) {
      renderConflictVersions(item, out);
      renderConflictChoices(item, items, out);
      renderWaiting(item, out);
    } else if (isInText(item)) {
      renderPlace(item, out);
      renderWaiting(item, out);
      const next = items[at + 1];
      if (item.isWaiting && !item.hint && !(next?.isWaiting && next.path === item.path)) {
        renderChoice('to take what waits', item.path, { resolve: 'lost' }, out);
        renderChoice('to drop it', item.path, { resolve: 'kept' }, out);
      }
    } else if (item.late !== undefined) renderLateWork(item, item.late, out);
    else if (item.kind === 'replace') renderReplaced(item, out);
    else renderValues(item, out);
  }
  if (items.length > 0) renderNextPageHint({ items, total, next }, out);
  if (typedOver.length > 0) renderTypedOver(typedOver, out);
  else if (held !== undefined) out.line`left out ${held.path}: ${held.why}`;
  else if (items.length + staleSaves.length === 0)
    out.line(style.isPlain ? 'No conflicts.' : 'no conflicts');
  renderStaleSaveList(staleSaves, out);
}

function renderValues(item: ConflictResult, out: TextOutput): void {
  const { style } = out;
  const { path, kind, field, kept, mine, lost } = item;
  out.line`${style.bold(path)}  ${style.yellow(field ?? kind)}`;
  renderReason(item.reason, out);
  out.line`  kept ${valueText(kept)}`;
  for (const { value, by, byName, time, commit, alsoBy } of lost) {
    const isMine = isDeepStrictEqual(value, mine) ? '  mine' : '';
    const author = `${deviceNameOrShortKey(by, byName)} ${out.style.time(time)}${isMine}`;
    out.line`  lost ${valueText(value)}  ${style.dim(author)}`;
    renderFurtherAuthors(alsoBy, out);
    if (kind === 'body' && commit !== null && typeof value !== 'string') {
      out.line`  ${style.dim(out.printed(say`read it: ${wn('show', [workspacePath(path)], { at: commit.slice(0, 10), raw: true })}`))}`;
    }
  }
  if (item.hint !== undefined) out.line`  ${item.hint}`;
  if (item.canJoin) renderChoice('to join them into one file', path, { resolve: 'join' }, out);
  if (kind === 'edit') {
    renderChoice('to get the file back', path, { resolve: 'theirs' }, out);
  }
}

function renderTypedOver(conflicts: readonly ConflictResult[], out: TextOutput): void {
  const { style } = out;
  for (const { path, place, field, kind, lost } of conflicts) {
    const where = place === undefined ? (field ?? kind) : `line ${place.line}`;
    out.line`${style.bold(style.path(path))}  ${style.yellow(`${where}, typed over`)}`;
    const label = style.isPlain ? 'was:' : 'lost';
    for (const { value, ...by } of lost) renderVersion(label, valueText(value), by, false, out);
  }
  out.prose`copy what you still need of the typed-over text; then tick it in ${CONFLICTS_FILE}, or delete that file`;
}

function renderReplaced({ path, lost }: ConflictResult, out: TextOutput): void {
  const { style } = out;
  out.line`${style.bold(path)}  ${style.yellow('replace')}`;
  out.line`  it may be another document now, and has an edit that was made on the old one`;
  for (const { by, byName, time, commit } of lost) {
    const show = commit === null ? '' : say`: ${wn('show', [commit.slice(0, 10)])}`;
    out.line`  edited by ${deviceNameOrShortKey(by, byName)} ${style.time(time)}${show}`;
  }
  renderChoice('to keep the edit', path, { resolve: 'kept' }, out);
  renderChoice('to undo it', path, { resolve: 'lost' }, out);
}

function renderLateWork(
  { path, mine, lost }: ConflictResult,
  { claim, token, next }: LateWorkResult,

  out: TextOutput,
): void {
  const { style } = out;
  out.line`${style.bold(style.path(path))}  ${style.yellow('late work')}`;
  for (const { value, by, byName, time } of lost) {
    const [author, holder] = [
      deviceNameOrShortKey(by, byName),
      deviceNameOrShortKey(next.owner, next.ownerName),
    ];
    out.prose`  ${author} changed it under the claim on ${claim}  ${style.dim(`token ${token}, ${style.when(time)}`)}`;
    for (const line of String(value).split('\n')) out.line`    ${line}`;
    out.prose`  the file has this change, but the next holder, ${holder}, began without it`;
  }
  const [keep, undo] = mine === 'keep' ? ['mine', 'theirs'] : ['theirs', 'mine'];
  renderChoice('to keep it', path, { late: true, resolve: keep }, out);
  renderChoice('to undo it', path, { late: true, resolve: undo }, out);
}

function renderChoice(
  purpose: string,
  path: string,
  flags: CommandFlags<'conflicts'>,
  out: TextOutput,
): void {
  const command = out.printed(wn('conflicts', [workspacePath(path)], flags));
  out.line`  ${out.style.dim(`${purpose}: ${command}`)}`;
}

/** Shows both versions with the lines around them. */
function renderPlace(
  { path, kept, mine, lost, reason, hint, isWaiting, place }: InText,
  out: TextOutput,
): void {
  const { line, before, after, keptBy } = place;
  const { style } = out;
  const around = (text: string | null): void => {
    if (text !== null && text.trim() !== '') out.line`       ${style.dim(text)}`;
  };
  out.line`${style.bold(path)}  ${style.yellow(`line ${line}${isWaiting ? ', waiting' : ''}`)}`;
  renderReason(reason, out);
  around(before);
  renderVersion('kept', String(kept), keptBy, false, out);
  for (const { value, ...by } of lost) {
    renderVersion('lost', String(value), by, value === mine && !isWaiting, out);
    renderFurtherAuthors(by.alsoBy, out);
  }
  around(after);
  if (hint !== undefined) out.line`  ${hint}`;
}

function renderWaiting({ path, waiting }: ConflictResult, out: TextOutput): void {
  if (waiting === undefined) return;
  const { style } = out;
  const linesOf = (text: string): readonly string[] =>
    text === '' ? [] : text.replace(/\n$/, '').split('\n');
  for (const { line, shown, value, by, byName, time, alsoBy } of waiting) {
    const who = `${deviceNameOrShortKey(by, byName)} ${style.when(time)}`;
    out.line`${style.bold(style.path(path))}  ${style.yellow(`line ${line}, waiting`)}  ${style.dim(who)}`;
    for (const each of linesOf(shown)) out.line`     ${style.red(`- ${each}`)}`;
    for (const each of linesOf(value)) out.line`     ${style.green(`+ ${each}`)}`;
    renderFurtherAuthors(alsoBy, out);
  }
  out.prose`  ${style.dim('what waits goes into the file when you resolve its conflicts; check that it fits')}`;
}

function renderFurtherAuthors(authors: LosingValue['alsoBy'], out: TextOutput): void {
  for (const { by, byName } of authors ?? [])
    out.line`  ${out.style.dim(`with edits by ${deviceNameOrShortKey(by, byName)}`)}`;
}

function renderReason(reason: string | undefined, out: TextOutput): void {
  if (reason !== undefined) out.line`  ${out.style.dim(`why: ${reason}`)}`;
}

function renderVersion(
  label: 'kept' | 'lost' | 'was:',
  text: string,
  { by, byName, time }: Omit<LosingValue, 'value'>,
  isMine: boolean,
  out: TextOutput,
): void {
  const who = `${deviceNameOrShortKey(by, byName)} ${out.style.when(time)}${isMine ? '  mine' : ''}`;
  const lines = text === '' ? ['nothing'] : text.trimEnd().split('\n');
  for (const [at, each] of lines.entries()) {
    const lead = at === 0 ? label : '    ';
    if (at === lines.length - 1) out.line`  ${lead} ${each}  ${out.style.dim(who)}`;
    else out.line`  ${lead} ${each}`;
  }
}

function valueText(value: unknown): string {
  if (typeof value === 'object' && value !== null && 'size' in value)
    return countWithNoun(Number(value.size), 'byte');
  return value === null ? 'nothing' : typeof value === 'string' ? value : JSON.stringify(value);
}
