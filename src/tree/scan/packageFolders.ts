/** Finds new folders that a program has installed or generated. Each machine can make them again. */
import { orNull, type Advice } from '../../core/errors.js';
import { shell, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { WorkDir } from '../../core/ports.js';
import {
  baseName,
  foldersAboveAny,
  isBelowAnyFolder,
  joinPath,
  parentPath,
} from '../paths/names.js';
import type { TreeEntries } from '../snapshot/entries.js';
import { patternOfPath } from './ignore.js';
import type { DetectedMoves } from './moves.js';
import type { ScannedItem } from './scan.js';

export interface PackageFolder {
  readonly path: string;
  /** The line for the workspace's top `.wnignore` that leaves the folder out. */
  readonly line: string;
}

const FOLDER_NAMES: readonly string[] = ['node_modules', '__pycache__'];
/** Python marks a virtual environment with the first, and many tools mark a cache with the second. */
const MARKER_FILES: readonly string[] = ['pyvenv.cfg', 'CACHEDIR.TAG'];

/** Only the outermost of nested folders. A folder that was moved is in the history already. */
export function packageFoldersAmong(
  added: readonly Pick<ScannedItem, 'path' | 'type'>[],
  { moved }: DetectedMoves,
): readonly PackageFolder[] {
  const found = new Set<string>();
  for (const { path, type } of added) {
    const names = type === 'folder' ? FOLDER_NAMES : MARKER_FILES;
    if (names.includes(baseName(path)) && !moved.has(path))
      found.add(type === 'folder' ? path : parentPath(path));
  }
  const isInPackages = (path: string): boolean =>
    isBelowAnyFolder(path, found) || parentPath(path).split('/').includes('node_modules');
  return [...found]
    .filter((path) => path !== '' && !isInPackages(path))
    .sort()
    .map((path) => ({ path, line: ignoreLineOf(path) }));
}

/** The uncommitted markers in the folders above `paths`. A scan of only these paths doesn't see them. */
export function newMarkersAbove(
  dir: WorkDir,
  known: TreeEntries,
  paths: readonly string[],
): readonly Pick<ScannedItem, 'path' | 'type'>[] {
  return [...foldersAboveAny(paths)]
    .flatMap((folder) => MARKER_FILES.map((name) => joinPath(folder, name)))
    .filter((path) => !known.has(path) && orNull(() => dir.stat(path)) !== null)
    .map((path) => ({ path, type: 'file' }));
}

export function whyPackagesStay({ path, line }: PackageFolder): Advice {
  return {
    message: 'holds installed packages or caches',
    repair: say`${wn('commit', [workspacePath(path)])} takes it; to leave it out, add the line ${shell`${line}`} to ${workspacePath('.wnignore')}`,
  };
}

/** A known name gets a line that also covers the next folder of that name. */
function ignoreLineOf(path: string): string {
  return `${FOLDER_NAMES.includes(baseName(path)) ? baseName(path) : patternOfPath(path)}/`;
}
