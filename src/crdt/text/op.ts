/**
 * The text op: the changes of one commit to one document, and properties of its runs that don't
 * depend on the text. Runs apply in sequence. `core/model/op.ts` encodes ops, and `merged.ts` merges
 * them.
 */
import type { ResolvedConflicts, TextRun } from '../../core/model/op.js';
import { countCodePointsIfWellFormed } from '../diff/codepoints.js';

export type { TextRun };

/** Identifies a text op: its commit, by log (32 hex digits) and seq, and its index in there. */
export interface TextOpId {
  readonly log: string;
  readonly seq: number;
  readonly index: number;
}

export interface TextOp extends TextOpId {
  /** The heads of this document that the op is based on. Empty for a document's first op. */
  readonly base: readonly TextOpId[];
  readonly runs: readonly TextRun[];
  /** False for a void op. It has no effect on the text, but later positions refer to it. */
  readonly live: boolean;
  /**
   * If true, positions also count code points that earlier ops deleted. Only written if needed:
   * when a void op's deletion leaves visible text that no other position can address
   * (`translate.ts`).
   */
  readonly tombstones?: boolean;
  /** Time of the commit. If two versions clash, the later one is shown. */
  readonly time?: bigint;
  /** The `MERGE_RULES` of the author's program. Default: by characters. */
  readonly rules?: number;
  /** The ending of the file's name, such as `.csv`, if it was created with another one. */
  readonly ending?: string | undefined;
  /** True for a user's edit of a log, in which equal additions both stay. */
  readonly isLog?: boolean | undefined;
  /** True for an edit of a file that merges no more boldly than in Git. */
  readonly byLines?: boolean | undefined;
  /** Set if the op decides conflicts in a file with changes that wait. */
  readonly resolves?: ResolvedConflicts | undefined;
  /** True for an edit of a log in which equal additions at one place are one. */
  readonly isUnion?: boolean | undefined;
  /** True if the op restores an earlier text. */
  readonly isRestore?: boolean | undefined;
  /** Set for an undo: the undone ops that had a part in conflicts, newest first. */
  readonly undoes?: readonly TextOpId[] | undefined;
  /** True if the op is no edit, but turns a merge by characters into the text that its author saw. */
  readonly isSettling?: boolean;
}

export interface TextRunSizes {
  /** The minimum length of the base text in code points. */
  readonly needs: number;
  readonly inserted: number;
  readonly deleted: number;
}

/** Computes the extent of the runs. Undefined if they are malformed for any text. */
export function measureTextRuns(
  runs: readonly TextRun[],
  tombstones = false,
): TextRunSizes | undefined {
  let needs = 0;
  let inserted = 0;
  let deleted = 0;
  for (const [pos, what] of runs) {
    if (!Number.isSafeInteger(pos) || pos < 0) return undefined;
    const grown = inserted - (tombstones ? 0 : deleted);
    if (typeof what === 'string') {
      const length = countCodePointsIfWellFormed(what);
      if (length === undefined || length === 0) return undefined;
      needs = Math.max(needs, pos - grown);
      inserted += length;
    } else {
      if (!Number.isSafeInteger(what) || what < 1) return undefined;
      needs = Math.max(needs, pos + what - grown);
      deleted += what;
    }
  }
  return { needs, inserted, deleted };
}

export function sameTextOpId(a: TextOpId, b: TextOpId): boolean {
  return a.seq === b.seq && a.index === b.index && a.log === b.log;
}

/** Sorts ops by log, seq and index, in the same order on every device. */
export function compareTextOpIds(a: TextOpId, b: TextOpId): number {
  if (a.log !== b.log) return a.log < b.log ? -1 : 1;
  return a.seq - b.seq || a.index - b.index;
}

export function textOpKey({ log, seq, index }: TextOpId): string {
  return `${log}/${seq}/${index}`;
}

/** Checks that both lists name the same set of ops. Ignores duplicates. */
export function sameHeads(a: readonly TextOpId[], b: readonly TextOpId[]): boolean {
  const [one, other] = [a[0], b[0]];
  if (a.length === 1 && b.length === 1 && one && other) return sameTextOpId(one, other);
  const within = (some: readonly TextOpId[], all: readonly TextOpId[]) =>
    some.every((head) => all.some((other) => sameTextOpId(head, other)));
  return within(a, b) && within(b, a);
}
