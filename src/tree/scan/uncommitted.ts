/** Uncommitted changes as `wn status` lists them. A move is one change. */
import type { FileWithInvalidFields } from '../text/invalid.js';
import { deletedEntries } from './leftOut.js';
import type { Findings } from './moves.js';
import type { SkippedIgnorePatterns } from './scan.js';
import { type SkippedPath, byPath } from '../paths/names.js';

export interface UncommittedChange {
  readonly path: string;
  readonly change: 'added' | 'modified' | 'deleted' | 'moved';
  readonly from?: string;
}

export interface WorkDirStatus {
  readonly changes: readonly UncommittedChange[];
  readonly refused: readonly SkippedPath[];
  /** Changes that no right of this device allows, each with a way to resolve it. */
  readonly denied: readonly SkippedPath[];
  /** New paths that could be moves of several vanished ones. They count as new. */
  readonly ambiguous: readonly string[];
  /** Files whose fields can't be read or aren't allowed, and a broken `wn.yaml`. */
  readonly invalid: readonly FileWithInvalidFields[];
  /** By folder, ignore patterns that are skipped because they are too many or too slow. */
  readonly skippedPatterns: readonly SkippedIgnorePatterns[];
  /** Committed files whose changes stay here, because `.wnignore` names them. Absent if none. */
  readonly unsynced?: readonly string[];
  /** If paths were given: those that a rule keeps out, each with the rule. Absent if none. */
  readonly ignored?: readonly SkippedPath[];
  /** Paths that stay on this device although their ignore rule is gone. Absent if none. */
  readonly keptBack?: readonly SkippedPath[];
  /** The number of new files that a commit takes. */
  readonly files: number;
  readonly bytes: number;
}

export function uncommittedChangesOf({ found, moves }: Findings): readonly UncommittedChange[] {
  const changes: UncommittedChange[] = [];
  for (const { path } of found.added) {
    const from = moves.moved.get(path)?.path;
    changes.push(from === undefined ? { path, change: 'added' } : { path, change: 'moved', from });
  }
  for (const { path } of found.modified) changes.push({ path, change: 'modified' });
  for (const { path } of deletedEntries({ found, moves }))
    changes.push({ path, change: 'deleted' });
  return changes.sort(byPath);
}
