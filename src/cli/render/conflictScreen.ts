/** Shows a conflict on a plain screen: its versions, and the command that chooses each. */
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import { inItsLine, type ConflictResult, type LosingValue } from '../../app/results/conflict.js';
import { sizeText } from '../../core/text/sizes.js';
import { sideOf } from '../../app/trouble/conflictNotes.js';
import { placeText, OTHER_CHANGE } from '../../app/trouble/conflictsText.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { isDataFile } from '../../crdt/merge/data/mergeData.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { lineOfFile, type Style, type TextOutput } from '../output.js';
import { KEPT_BY_MINE } from '../../app/conflicts/presentState.js';

type Author = Pick<LosingValue, 'by' | 'byName' | 'time'>;

const CHOICES: Partial<Record<ConflictResult['kind'], readonly [keep: string, other: string]>> = {
  delete: ['To keep it', 'To delete it'],
  edit: ['To leave it deleted', 'To bring it back'],
  replace: ['To keep the edit', 'To undo the edit'],
  name: ['To keep both names', 'To give the name to that file'],
  move: ['To leave it here', 'To move it there'],
};

export function renderConflictVersions(conflict: ConflictResult, out: TextOutput): void {
  const { style } = out;
  const { path, kind, kept, lost, place, reason } = conflict;
  out.line(style.bold(placeText({ ...conflict, path: style.path(path) })));
  if (reason !== undefined) out.prose`  Why: ${reason}.`;
  const change = OTHER_CHANGE[kind];
  if (change !== undefined) {
    for (const side of kind === 'replace' ? lost.slice(-1) : lost)
      out.prose`  ${authorText(side, style)} ${change(style.path(String(side.value)))}.`;
    return;
  }
  const around = (line: string | null | undefined): void => {
    if (line?.trim()) out.line`    ${style.dim(lineOfFile(line))}`;
  };
  const renderVersion = (title: string, author: Author | undefined, value: unknown): void => {
    out.prose`  ${style.yellow(title)}${author ? `, by ${authorText(author, style)}` : ''}:`;
    if (!place?.lead?.trim()) around(place?.before);
    for (const line of valueText(inItsLine(place, value)).split(/\r?\n/))
      out.line`  > ${lineOfFile(line)}`;
    if (!place?.tail?.trim()) around(place?.after);
  };
  renderVersion('In the file', place?.keptBy, kept);
  for (const side of lost) {
    renderVersion(conflict.isWaiting ? 'Waiting' : 'The other version', side, side.value);
    for (const other of side.alsoBy ?? [])
      out.prose`  It also has edits by ${authorText(other, style)}.`;
    if (kind !== 'body' || side.commit === null || typeof side.value === 'string') continue;
    const at = side.commit.slice(0, 10);
    out.nextStep('  To read it', wn('show', [workspacePath(path)], { at, raw: true }));
  }
}

export function renderConflictChoices(
  conflict: ConflictResult,
  listed: readonly ConflictResult[],
  out: TextOutput,
): void {
  const { kind, path, place, field, isWaiting, needsStrong: strong } = conflict;
  const only = { line: place?.line, field: place === undefined && kind !== 'body' ? field : null };
  const command = (resolve: string) =>
    wn('conflicts', [workspacePath(path)], { ...only, resolve, strong });
  const first = place?.keptWaits ? 'To take the change that waits here' : 'To keep the first';
  const [keep, other] = CHOICES[kind] ?? [first, 'To take the other'];
  const isAlsoDecided = (each: ConflictResult): boolean =>
    each !== conflict && matchesPathFilter(each.path, [path]);
  if ((only.line ?? only.field) === null && listed.some(isAlsoDecided))
    out.line('  These commands also resolve the other conflicts at this path.');
  const isInSameLine = (each: ConflictResult): boolean =>
    each !== conflict && each.path === path && each.place?.line === place?.line;
  const inSameLine = place === undefined ? [] : listed.filter(isInSameLine);
  if (inSameLine.length > 0)
    out.line('  These commands also resolve the other conflicts in this line.');
  if (conflict.hint !== undefined) return out.prose`  ${conflict.hint}`;
  if (isWaiting) {
    out.nextStep('  To drop the change', command('kept'));
    return out.nextStep('  To take it', command('lost'));
  }
  const [keeping, taking] = answersFor(conflict, inSameLine);
  out.nextStep(`  ${keep}`, command(keeping));
  out.nextStep(`  ${other}`, command(taking));
  if ((kind === 'body' && !conflict.isUncommitted) || (place !== undefined && !isDataFile(path)))
    out.nextStep('  To keep both', command('both'));
  if (conflict.canJoin) out.nextStep('  To join them into one file', command('join'));
}

/** The words that choose the version in the file, and the other one. */
function answersFor(
  conflict: ConflictResult,
  inSameLine: readonly ConflictResult[],
): readonly [string, string] {
  const {
    kind,
    isUncommitted,
    lost: [other],
  } = conflict;
  if (!isUncommitted && KEPT_BY_MINE.includes(kind)) return ['kept', 'lost'];
  // At a third author's version, mine and theirs would choose something else than they do here.
  const hasThird = inSameLine.some(({ lost }) => lost[0]?.by !== other?.by);
  if (hasThird && other !== undefined && !isUncommitted)
    return ['kept', deviceNameOrShortKey(other.by, other.byName)];
  return [sideOf(conflict, true), sideOf(conflict, false)];
}

function authorText({ by, byName, time }: Author, { when }: Style): string {
  const name = deviceNameOrShortKey(by, byName);
  return name.endsWith(')') ? `${name} ${when(time)}` : `${name} (${when(time)})`;
}

function valueText(value: unknown): string {
  if (typeof value === 'object' && value !== null && 'size' in value)
    return `(${sizeText(Number(value.size))})`;
  if (value === null || value === '') return '(nothing)';
  return typeof value === 'string' ? value.replace(/\r?\n$/, '') : JSON.stringify(value);
}
