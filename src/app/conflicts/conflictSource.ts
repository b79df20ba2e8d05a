/** What each kind of conflict provides, so that one list shows it and one parser reads its answers. */
import type { DeviceId } from '../../core/model/ids.js';
import type { UserText } from '../../core/phrase.js';
import type { ConflictSides } from '../../tree/conflicts/conflictSides.js';
import type { ConflictChoice } from '../../tree/conflicts/resolve.js';
import type { SkippedPath } from '../../tree/paths/names.js';
import type { CommitCommandResult, NotUndonePartResult } from '../results/committed.js';
import type { ConflictResult } from '../results/conflict.js';
import type { CommitLevelFlags } from '../strong/commitLevel.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

export interface ConflictSource<Listed extends SourceConflict> {
  list(request: ConflictRequest): Promise<readonly Listed[]>;
  choose(
    request: ConflictRequest,
    listed: readonly Listed[],
    answer: ParsedAnswer,
  ): Promise<ResolvedResult>;
}

export interface ConflictRequest {
  readonly context: Context;
  readonly repository: Repository;
  /** A file or folder. Empty for the whole workspace. */
  readonly path: string;
  readonly flags: CommitLevelFlags & {
    readonly field: string | undefined;
    readonly line: number | undefined;
    readonly late: boolean;
    readonly literal: boolean;
  };
}

export type ConflictVersions = Pick<
  ConflictResult,
  'path' | 'kind' | 'field' | 'kept' | 'lost' | 'place' | 'isWaiting'
>;

export interface SourceConflict<Result extends ConflictVersions = ConflictVersions> {
  readonly result: Result;
  readonly authors: ConflictSides<DeviceId>;
}

export type ParsedAnswer =
  | ConflictChoice
  | {
      readonly take: 'author';
      readonly text: string;
      readonly isAuthor: (device: DeviceId) => boolean;
    };

export interface ResolvedResult extends CommitCommandResult {
  readonly resolved: number;
  readonly remaining: number;
  /** After a lost race, where nothing is committed: the files that are ready for the strong commit. */
  readonly toCommit?: readonly string[];
  /** The commands that commit them, one for each commit that had lost. */
  readonly commitWith?: readonly UserText[];
  /** The files that get the choice only once their other places are decided, too. */
  readonly waitsForChoices?: readonly string[];
  /** The typed value that has replaced the versions. */
  readonly wrote?: string;
  /** Parts of late work that were changed again since, and stay. */
  readonly notUndone?: readonly NotUndonePartResult[];
  /** The files that a merge tool didn't resolve, each with the reason. */
  readonly unresolved?: readonly SkippedPath[];
}

/** Applies `--late`, `--field` and `--line`. */
export function isSelected(
  { flags }: ConflictRequest,
  {
    kind,
    field,
    place,
  }: Pick<ConflictResult, 'kind' | 'field'> & { readonly place?: { readonly line: number } },
): boolean {
  if (flags.late && kind !== 'late') return false;
  return (flags.field ?? field) === field && (flags.line ?? place?.line) === place?.line;
}

export function selectsAll({ flags }: ConflictRequest): boolean {
  return !flags.late && (flags.field ?? flags.line) === undefined;
}
