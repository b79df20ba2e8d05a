/** Which changes of files a command prints, and in which form. */
import { unifiedDiffHunks, type HunkOptions } from '../../crdt/diff/diff.js';
import { compareFiles, type FileComparison, type FileDiff } from '../../tree/history/compare.js';

/** If several flags ask for a list, the first of these wins. */
export const LIST_FORMS = ['name-only', 'name-status', 'numstat', 'stat', 'shortstat'] as const;

export interface PatchView {
  /** True for a diff to read, false for a patch for `git apply`. */
  readonly isTty: boolean;
  readonly exact: boolean;
  /** How a diff by words shows what has changed. Undefined for a diff by lines. */
  readonly words?: 'marks' | 'colours' | undefined;
  readonly hunks?: HunkOptions;
}

export interface ChangeView extends PatchView {
  readonly list: (typeof LIST_FORMS)[number] | null;
  readonly patch: boolean;
  readonly endsWithNull: boolean;
  readonly splitsMoves: boolean;
  /** Undefined for all. */
  readonly kinds: readonly FileDiff['change'][] | undefined;
}

/** Leaves out the changes that the view doesn't want, and gives the others its hunks. */
export function* applyView<Change extends FileComparison>(
  changes: Iterable<Change>,
  { kinds, splitsMoves, hunks: options = {} }: ChangeView,
): Generator<Change> {
  const isUsual = options.context === undefined && options.ignoredSpace === undefined;
  for (const change of splitsMoves ? withoutMoves(changes) : changes) {
    const { diff, before, after } = change;
    if (kinds?.includes(diff.change) === false) continue;
    if (isUsual || diff.binary !== undefined) {
      yield change;
      continue;
    }
    const hunks = unifiedDiffHunks(before?.file?.text ?? '', after?.file?.text ?? '', options);
    const attributes = diff.attributes.filter(
      ({ attribute }) => attribute !== 'eol' || options.ignoredSpace === undefined,
    );
    if (diff.change !== 'modified' || hunks.length + attributes.length > 0)
      yield { ...change, diff: { ...diff, hunks, attributes } };
  }
}

function* withoutMoves<Change extends FileComparison>(
  changes: Iterable<Change>,
): Generator<Change> {
  for (const change of changes) {
    const { diff, before, after } = change;
    if (diff.change !== 'moved') yield change;
    else {
      yield { ...change, diff: compareFiles(before, null)!, after: null, isHalfOfMove: true };
      yield { ...change, diff: compareFiles(null, after)!, before: null };
    }
  }
}
