/**
 * Makes one file of new texts that got one name, for `--resolve join`. Two people who fill in the same
 * template for the day want one note, with each heading once and both people's lines below it.
 */
import { WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { diffStringLists } from '../../crdt/diff/myers.js';
import { isDataFile } from '../../crdt/merge/data/mergeData.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import type { WorkCopyWithoutCommit, ChangeCommitter } from '../commit/edit.js';
import { addBodyEdit } from '../commit/editBody.js';
import { isNewText } from '../commit/uniteNewNotes.js';
import { bodyText } from '../text/readFile.js';
import { currentBase, isPrivateNode, textWithFields } from '../text/renderFile.js';
import { type Conflict, listConflicts } from './conflicts.js';
import { nothingToResolveError, type ResolveOutcome, type ResolveRequest } from './resolve.js';
import type { CommitOutcome } from '../commit/commitTypes.js';
import { FILE_MESSAGES } from '../paths/fileMessages.js';

const LIST_ITEM_OR_ROW = /^\s*(?:[-*+] |\d+[.)] |\|)/;

/** The lines of two JSON or YAML files would make no valid one. */
export function canJoin(replica: Replica, conflict: Conflict): boolean {
  if (conflict.kind !== 'name' || isDataFile(conflict.path)) return false;
  const nodes = [conflict.node, ...conflict.others.flatMap(({ united }) => united)];
  return nodes.every((node) => isNewText(replica, node));
}

/** Joins the files of the matching conflicts of names. Throws `not_found`, and `usage` unless `canJoin`. */
export async function joinNotes(
  work: WorkCopyWithoutCommit,
  { path, matches }: Pick<ResolveRequest, 'path' | 'matches'>,
  by: ChangeCommitter<CommitOutcome>,
): Promise<ResolveOutcome> {
  const { replica } = work;
  let resolved = 0;
  const committed = await by.change(FILE_MESSAGES.resolve(path, 'join'), (draft) => {
    // Both texts are in the history already.
    draft.takesSecrets = true;
    const named = listConflicts(replica, [path]).filter(
      (each) => each.kind === 'name' && matches(each),
    );
    const joinable = named.filter((each) => canJoin(replica, each));
    if (named.length === 0) throw nothingToResolveError(path);
    for (const conflict of joinable.length > 0 ? joinable : named)
      addJoinedNotes(work, draft, conflict);
    resolved = joinable.length;
  });
  const remaining = listConflicts(replica).length;
  return { ...committed, resolved, remaining, notUndone: [], undecided: [] };
}

function addJoinedNotes(work: WorkCopyWithoutCommit, draft: OpSink, conflict: Conflict): void {
  const { replica } = work;
  const { path } = conflict;
  if (conflict.kind !== 'name' || !canJoin(replica, conflict) || draft.whole) {
    throw new WnError('usage', `${path} can’t be joined; that takes two new texts with one name`, {
      safe: 'nothing was changed',
      hint: say`to see the choices: ${wn('conflicts', [workspacePath(path)])}`,
    });
  }
  const entries = [replica.view.entry(path)!, ...conflict.others];
  const texts = entries.map(({ node }) => textWithFields(replica, node, path));
  // The lines of a private note must not get into an open one.
  const entry = entries.find(({ node }) => isPrivateNode(replica.view, node)) ?? entries[0]!;
  const body = texts.reduce((joined, text) => joinedText(path, joined, text));
  const base = currentBase(replica, entry.node);
  addBodyEdit(work, draft, { entry, base, body, isWholeFile: true });
  for (const node of entries.flatMap(({ united }) => united))
    if (node !== entry.node) draft.add({ op: 'delete', node });
}

export function joinedText(path: string, first: string, second: string): string {
  const [bodyA, bodyB] = [bodyText(path, first), bodyText(path, second)];
  const frontOf = (text: string, body: string): string => text.slice(0, text.length - body.length);
  return joinedFront(frontOf(first, bodyA), frontOf(second, bodyB)) + joinedLines(bodyA, bodyB);
}

/** Blank lines are no anchors, or a line could end up below the wrong heading. */
function joinedLines(first: string, second: string): string {
  const linesOf = (text: string): string[] =>
    text === '' ? [] : text.replace(/\n$/, '').split('\n');
  const [a, b] = [linesOf(first), linesOf(second)];
  const filled = (lines: readonly string[]): number[] =>
    lines.flatMap((line, at) => (line.trim() === '' ? [] : at));
  const [inA, inB] = [filled(a), filled(b)];
  const keysOf = (lines: readonly string[], at: readonly number[]): string[] =>
    at.map((each) => lines[each]!.trimEnd());
  const [keysA, keysB] = [keysOf(a, inA), keysOf(b, inB)];
  const edits = diffStringLists(keysA, keysB);
  // A line that both have at different places stays where the first text has it.
  const elsewhere = new Set(edits.flatMap(({ aStart, aEnd }) => keysA.slice(aStart, aEnd)));
  const parts: string[][] = [];
  let copied = 0;
  for (const { aStart, aEnd, bStart, bEnd } of edits) {
    // Each run of lines takes the blank lines above it along. At the top, it takes those below.
    const end = aEnd === 0 ? (inB[bEnd] ?? b.length) : (inB[bEnd - 1] ?? -1) + 1;
    const run = b
      .slice((inB[bStart - 1] ?? -1) + 1, end)
      .filter((line) => !elsewhere.has(line.trimEnd()));
    const start = run.findIndex((line) => line.trim() !== '');
    if (bStart === bEnd || start < 0) continue;
    const place = (inA[aEnd - 1] ?? -1) + 1;
    const isOneList =
      aStart < aEnd && [a[place - 1]!, run[start]!].every((line) => LIST_ITEM_OR_ROW.test(line));
    parts.push(a.slice(copied, place), isOneList ? run.slice(start) : run);
    copied = place;
  }
  return [...parts, a.slice(copied)].flatMap((lines) => lines.map((line) => `${line}\n`)).join('');
}

/** A key may occur only once. So two lists become one, and any other second value becomes a comment. */
function joinedFront(first: string, second: string): string {
  if (first === '' || second === '') return first + second;
  const linesOf = (front: string): string[] => front.trimEnd().split('\n');
  const entriesOf = (lines: readonly string[]): string[][] =>
    lines
      .slice(1, -1)
      .join('\n')
      .split(/\n(?=[^\s-])/)
      .filter((entry) => entry !== '')
      .map((entry) => entry.split('\n'));
  const keyOf = ([line = '']: readonly string[]): string => line.split(':', 1)[0]!;
  const isList = ([line = '', ...items]: readonly string[]): boolean =>
    line.trimEnd().endsWith(':') && items.every((item) => /^\s*- /.test(item));
  const lines = linesOf(first);
  const entries = entriesOf(lines);
  const byKey = new Map(entries.map((entry) => [keyOf(entry), entry]));
  for (const entry of entriesOf(linesOf(second))) {
    const known = byKey.get(keyOf(entry));
    if (known === undefined) entries.push(entry);
    else if (isList(known) && isList(entry)) {
      const indent = /^\s*/.exec(known[1] ?? entry[1] ?? '')![0];
      const items = new Set([...known.slice(1), ...entry.slice(1)].map((item) => item.trim()));
      known.splice(1, Infinity, ...Array.from(items, (item) => indent + item));
    } else if (String(known) !== String(entry)) known.push(...entry.map((line) => `# ${line}`));
  }
  const rest = first.slice(first.trimEnd().length) || '\n';
  return [lines[0], ...entries.flat(), lines.at(-1)].join('\n') + rest;
}
