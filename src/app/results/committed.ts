/** The result of every command that commits, including undo and redo. */
import { nonEmpty } from '../../core/collections.js';
import { showHlc } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { BoundFile } from '../../tree/commit/boundFiles.js';
import type { ClaimedFile } from '../../tree/commit/claimedFiles.js';
import type { CommitOutcome, StrongCommitInfo } from '../../tree/commit/workCopy.js';
import { partlyIf, type Outcome } from '../workspace/outcome.js';
import type { Replica } from '../../repo/replica.js';
import { authorOfLog } from './authorship.js';
import { messageOf, type CommitHeading } from './commit.js';
import { countWithNoun } from './counted.js';
import { mergeNotices, type Notices } from './notices.js';
import type { WithReplacedDecisions } from './replacedDecision.js';
import type { NotUndonePart } from '../../tree/history/inverse.js';
import type { UndoOutcome } from '../../tree/history/undo.js';
import { fieldName, fieldValueForJson } from './operations.js';
import { type HeldPath, type UnwrittenPath, isKeptOutByRule } from '../../tree/paths/holds.js';

export interface CommitCommandResult extends Notices, WithReplacedDecisions {
  /** Null if there was nothing to commit. */
  readonly commit: string | null;
  readonly hlc: string | null;
  readonly ops: number;
  readonly level: 'local' | 'strong';
  readonly refused: readonly HeldPath[];
  /** The number of commits from a time when the clock was ahead, made again with the right time. */
  readonly remade?: number;
  /** Strong commits only: the log entry, its term, and the receipt for `wn verify`. */
  readonly index?: number;
  readonly term?: number;
  readonly outcome?: 'accepted';
  readonly receipt?: string;
  readonly bound?: readonly BoundFile[];
  /** Files with earlier autosaves, which stay ordinary commits because no path named them. */
  readonly undecided?: readonly string[];
  /** The values that the group gave to fields changed with `++`, `--`, `+=` or `-=`. */
  readonly values?: Readonly<Record<string, unknown>>;
}

/** The exit code is 3 if paths were left out or can't be written yet. */
export function commitCommandResult(
  committed: CommitOutcome & WithReplacedDecisions,
  more?: Notices,
): Outcome<CommitCommandResult> {
  return partlyIfSkipped(commitResult(committed, more));
}

export function partlyIfSkipped<Result extends CommitCommandResult>(
  result: Result,
): Outcome<Result> {
  return partlyIf(result, skippedPathsMessage(result.refused, result.unwritten ?? []));
}

export function commitResult(
  committed: CommitOutcome & WithReplacedDecisions,
  more?: Notices,
): CommitCommandResult {
  const { commit, ops, refused, remade = 0, strong, replaced } = committed;
  const id = commit?.id ?? strong?.request ?? null;
  const hlc = commit?.header.hlc ?? strong?.hlc ?? null;
  const notices = noticesOfCommit(committed);
  return {
    commit: id === null ? null : showId(id),
    hlc: hlc === null ? null : showHlc(hlc),
    ops,
    level: commit === null && strong !== undefined ? 'strong' : 'local',
    refused,
    ...(more ? mergeNotices(notices, more) : notices),
    ...(remade > 0 && { remade }),
    ...(strong && strongPartResult(strong)),
    ...nonEmpty({ replaced }),
  };
}

/** Every way to commit passes these on whole. */
export function noticesOfCommit(committed: CommitOutcome): Notices {
  const { refused, late, invalid, fromPending } = committed;
  const { unwritten, unsynced } = committed.materialised ?? {};
  const claimed = claimedFilesOf(committed);
  const ofFiles = { refused, late, invalid, unwritten, unsynced, claimed };
  return nonEmpty({ ...ofFiles, fromPending });
}

/** The changed files that others have claimed, each once. */
function claimedFilesOf({ claimed = [], strong }: CommitOutcome): readonly ClaimedFile[] {
  const all = [...claimed, ...(strong?.claimed ?? [])];
  return [...new Map(all.map((file) => [file.path, file])).values()];
}

function strongPartResult({
  index,
  term,
  receipt,
  bound,
  undecided,
  values = new Map(),
}: StrongCommitInfo): Partial<CommitCommandResult> {
  const shown = [...values].map(([name, value]) => [name, fieldValueForJson(value)] as const);
  return {
    index,
    term,
    outcome: 'accepted',
    ...(receipt !== null && { receipt }),
    ...nonEmpty({ bound, undecided }),
    ...(shown.length > 0 && { values: Object.fromEntries(shown) }),
  };
}

/** A message that counts the paths that weren't committed or written. Null if there are none. */
export function skippedPathsMessage(
  refused: readonly HeldPath[],
  { length: waiting }: readonly UnwrittenPath[],
): string | null {
  const failing = refused.filter((held) => !isKeptOutByRule(held));
  const length = failing.every(({ reported }) => reported) ? 0 : failing.length;
  const parts = [
    length > 0
      ? `${countWithNoun(length, 'path')} ${length === 1 ? 'was' : 'were'} left out`
      : null,
    waiting > 0 ? `${countWithNoun(waiting, 'path')} can’t be written out here yet` : null,
  ].filter((part) => part !== null);
  return parts.length === 0 ? null : `${parts.join(', ')}; the rest is done`;
}

export interface UndoCommandResult extends CommitCommandResult {
  /** The commit that was undone. For a change that was split over several commits, the last one. */
  readonly undone: string;
  /** The author and the message of that commit. */
  readonly undoneCommit: Pick<CommitHeading, 'device' | 'deviceName' | 'member' | 'msg'>;
  readonly notUndone: readonly NotUndonePartResult[];
}

export type NotUndonePartResult = Omit<NotUndonePart, 'field'> & { readonly field?: string };

/** Exit code 3 if some changes couldn't be undone. */
export function undoCommandResult(
  replica: Replica,
  undone: UndoOutcome,
  wasNamed = false,
): Outcome<UndoCommandResult> {
  const result: UndoCommandResult = {
    ...commitResult(undone),
    undone: showId(undone.undone),
    undoneCommit: { ...authorOfLog(replica, undone.ref.log), msg: messageOf(replica, undone.ref) },
    notUndone: undone.notUndone.map(notUndonePartResult),
  };
  if (result.notUndone.length === 0) return result;
  const message = 'some of it has changed since that commit, and stays as it is';
  const next = wasNamed
    ? say`change it back by hand; to see what the commit did: ${wn('show', [result.undone.slice(0, 10)])}`
    : say`to take back an older commit, name it: ${wn('undo', ['COMMIT'])}; see ${wn('log')}`;
  return partlyIf(result, result.commit === null ? say`${message}; ${next}` : message);
}

export function notUndonePartResult({ path, field, why }: NotUndonePart): NotUndonePartResult {
  return { path, ...(field && { field: fieldName(field) }), why };
}

/** The path `.` stands for all files. */
export function unwrittenText({ path, why }: UnwrittenPath): UserText {
  return say`${path === '.' ? 'the files' : path} can’t be updated yet: ${why}`;
}
