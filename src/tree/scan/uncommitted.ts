/** Uncommitted changes as `wn status` lists them. A move is one change. */
import type { WorkDir } from '../../core/ports.js';
import { SCHEMA_PATH } from '../fields/committedSchema.js';
import type { Schema } from '../fields/schema.js';
import type { TreeState } from '../snapshot/state.js';
import {
  filesToValidate,
  filesWithInvalidFields,
  invalidSchemaOnDisk,
  type FileWithInvalidFields,
} from '../text/invalid.js';
import { deletedEntries } from './leftOut.js';
import type { Findings } from './moves.js';
import type { PackageFolder } from './packageFolders.js';
import type { ScanResult, SkippedIgnorePatterns } from './scan.js';
import { byPath, matchesPathFilter } from '../paths/names.js';
import type { HeldPath } from '../paths/holds.js';

export interface UncommittedChange {
  readonly path: string;
  readonly change: 'added' | 'modified' | 'deleted' | 'moved';
  readonly from?: string;
}

export interface WorkDirStatus {
  readonly changes: readonly UncommittedChange[];
  readonly refused: readonly HeldPath[];
  /** Changes that no right of this device allows, each with a way to resolve it. */
  readonly denied: readonly HeldPath[];
  /** New paths that could be moves of several vanished ones. They count as new. */
  readonly ambiguous: readonly string[];
  /** Files whose fields can't be read or aren't allowed, and a broken `wn.yaml`. */
  readonly invalid: readonly FileWithInvalidFields[];
  /** By folder, ignore patterns that are skipped because they are too many or too slow. */
  readonly skippedPatterns: readonly SkippedIgnorePatterns[];
  /** Committed files whose changes stay here, because `.wnignore` names them. Absent if none. */
  readonly unsynced?: readonly string[];
  /** If paths were given: those that a rule keeps out, each with the rule. Absent if none. */
  readonly ignored?: readonly HeldPath[];
  /** Paths that stay on this device although their ignore rule is gone. Absent if none. */
  readonly keptBack?: readonly HeldPath[];
  /** New paths that are ignored only because their names resemble those of temporary files. */
  readonly lookalikes: readonly string[];
  /** New folders with installed packages or caches, which a commit would take. Absent if none. */
  readonly packages?: readonly PackageFolder[];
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

/** The invalid files below `under`, with the changes that a scan has found. */
export function invalidFilesAfter(
  {
    dir,
    state,
    schema,
  }: { readonly dir: WorkDir; readonly state: TreeState; readonly schema: Schema },
  { added, modified, vanished }: ScanResult,
  under?: readonly string[],
): readonly FileWithInvalidFields[] {
  const edited = [...added, ...modified].filter(({ type }) => type === 'file');
  const changed = new Set([...edited, ...vanished].map(({ path }) => path));
  // The tree state records which unchanged files are invalid. They all need a new check only if
  // `wn.yaml` has changed.
  const others = changed.has(SCHEMA_PATH)
    ? filesToValidate(state, schema).map(({ path }) => path)
    : state.entries.invalidPaths();
  const paths = others.filter((path) => matchesPathFilter(path, under));
  const all = [...edited.map(({ path }) => path), ...paths.filter((path) => !changed.has(path))];
  return [...invalidSchemaOnDisk(dir), ...filesWithInvalidFields(dir, all.sort(), schema)];
}
