/** The result of every command that commits, including undo and redo. */
import { nonEmpty } from '../../core/collections.js';
import { showHlc } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import type { BoundFile } from '../../tree/commit/boundFiles.js';
import type { ClaimedFile } from '../../tree/commit/claimedFiles.js';
import type { CommitOutcome, StrongCommitInfo } from '../../tree/commit/workCopy.js';
import { partlyIf, type Outcome } from '../workspace/outcome.js';
import { countWithNoun } from './counted.js';
import { type OverriddenChangeResult } from './overridden.js';
import { staleSaveResult, type StaleSaveResult } from './staleSave.js';
import type { FileWithInvalidFields } from '../../tree/text/invalid.js';
import type { SkippedPath } from '../../tree/paths/names.js';
import type { NotUndonePart } from '../../tree/history/inverse.js';
import type { UndoOutcome } from '../../tree/history/undo.js';
import { fieldName, fieldValueForJson } from './operations.js';
import type { CommittedSecret } from '../../tree/scan/accidents.js';

export interface CommitCommandResult {
  /** Null if there was nothing to commit. */
  readonly commit: string | null;
  readonly hlc: string | null;
  readonly ops: number;
  readonly level: 'local' | 'strong';
  /** Paths that weren't committed, each with the reason. */
  readonly refused: readonly SkippedPath[];
  /**
   * Files that an editor saved over changes that had arrived meanwhile. The commit kept those
   * changes.
   */
  readonly late?: readonly string[];
  /** Such files that were committed as they were saved. */
  readonly staleSaves?: readonly StaleSaveResult[];
  /** Committed files whose fields can't be read or aren't allowed, as in `wn status`. */
  readonly invalid?: readonly FileWithInvalidFields[];
  /** The number of commits from a time when the clock was ahead, made again with the right time. */
  readonly remade?: number;
  /** Paths that can't be written or removed on this machine yet, each with the reason. */
  readonly unwritten?: readonly SkippedPath[];
  /** Committed files that no longer sync, because `.wnignore` names them. */
  readonly unsynced?: readonly string[];
  /** Named paths that a rule ignores, each with the rule. */
  readonly ignored?: readonly SkippedPath[];
  /** Paths that stay on this device although their ignore rule is gone. Each is reported once. */
  readonly keptBack?: readonly SkippedPath[];
  /** The new files that `--force` has let in although they look like secrets. */
  readonly secrets?: readonly CommittedSecret[];
  /** Files with overlapping edits by somebody else. `wn conflicts` shows both versions. */
  readonly clashing?: readonly string[];
  /** Changed files that other devices have claimed. */
  readonly claimed?: readonly ClaimedFile[];
  /** This copy's deletes and renames that other people's work undid. Each is reported once. */
  readonly overridden?: readonly OverriddenChangeResult[];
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

/** Side effects that the result reports together with the commit. */
type CommitNotices = Pick<
  CommitCommandResult,
  'clashing' | 'overridden' | 'ignored' | 'secrets' | 'keptBack'
>;

/** The exit code is 3 if paths were left out or can't be written yet. */
export function commitCommandResult(
  committed: CommitOutcome,
  notices?: CommitNotices,
): Outcome<CommitCommandResult> {
  return partlyIfSkipped(commitResult(committed, notices));
}

export function partlyIfSkipped<Result extends CommitCommandResult>(
  result: Result,
): Outcome<Result> {
  return partlyIf(result, skippedPathsMessage(result.refused, result.unwritten ?? []));
}

export function commitResult(
  committed: CommitOutcome,
  notices: CommitNotices = {},
): CommitCommandResult {
  const { commit, ops, refused, late, staleSaves = [], invalid, remade = 0, strong } = committed;
  const { unwritten, unsynced } = committed.materialised ?? {};
  const id = commit?.id ?? strong?.request ?? null;
  const hlc = commit?.header.hlc ?? strong?.hlc ?? null;
  const claimed = claimedFilesOf(committed);
  return {
    commit: id === null ? null : showId(id),
    hlc: hlc === null ? null : showHlc(hlc),
    ops,
    level: commit === null && strong !== undefined ? 'strong' : 'local',
    refused,
    ...nonEmpty({ late, staleSaves: staleSaves.map(staleSaveResult), invalid }),
    ...(remade > 0 && { remade }),
    ...nonEmpty({ unwritten, unsynced, claimed, ...notices }),
    ...(strong && strongPartResult(strong)),
  };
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
  refused: readonly SkippedPath[],
  { length: waiting }: readonly SkippedPath[],
): string | null {
  const length = refused.every(({ reported }) => reported) ? 0 : refused.length;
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
  readonly notUndone: readonly NotUndonePartResult[];
}

export type NotUndonePartResult = Omit<NotUndonePart, 'field'> & { readonly field?: string };

/** Exit code 3 if some changes couldn't be undone. */
export function undoCommandResult(
  undone: UndoOutcome,
  wasNamed = false,
): Outcome<UndoCommandResult> {
  const result: UndoCommandResult = {
    ...commitResult(undone),
    undone: showId(undone.undone),
    notUndone: undone.notUndone.map(notUndonePartResult),
  };
  if (result.notUndone.length === 0) return result;
  const message = 'some of it has changed since that commit, and stays as it is';
  const next = wasNamed
    ? `change it back by hand; to see what the commit did: wn show ${result.undone.slice(0, 10)}`
    : 'to take back an older commit, name it: wn undo COMMIT; see wn log';
  return partlyIf(result, result.commit === null ? `${message}; ${next}` : message);
}

export function notUndonePartResult({ path, field, why }: NotUndonePart): NotUndonePartResult {
  return { path, ...(field && { field: fieldName(field) }), why };
}

/** The path `.` stands for all files. */
export function unwrittenText({ path, why }: SkippedPath): string {
  return `${path === '.' ? 'the files' : path} can’t be updated yet: ${why}`;
}
