/** Narrows the findings of a scan to what this device may commit, and what the caller wants to. */
import type { Replica } from '../../repo/replica.js';
import type { Findings } from '../scan/moves.js';
import type { ScanResult } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { hadSeenCurrentVersion } from '../write/conflictingDeletes.js';
import type { CommitOptions } from './commitTypes.js';
import { withoutForbiddenChanges } from './forbidden.js';

export function permittedChanges(
  { replica, shown }: { readonly replica: Replica; readonly shown: Replica },
  state: TreeState,
  findings: Findings,
  { restored, undeleted, only, ...options }: Omit<CommitOptions, 'message'>,
): Findings {
  const { found, moves } = only === undefined ? findings : findingsAt(findings, only);
  // A restore must not fail because of files that it didn't write.
  const leavesAll = options.leavesAll ?? (restored && !isAnyChanged(found, restored.paths));
  const allowed = withoutForbiddenChanges({ replica: shown, state }, { found, moves }, leavesAll);
  const isLeft = ({ path }: TreeEntry): boolean => undeleted?.has(path) === true;
  const isAsLeft = (entry: TreeEntry): boolean =>
    hadSeenCurrentVersion({ replica, state }, entry) && !isElsewhere(replica, entry);
  const isCrossed = allowed.vanished.some((entry) => isLeft(entry) && !isAsLeft(entry));
  const vanished = allowed.vanished.filter((entry) => isCrossed || !isLeft(entry));
  return { found: { ...allowed, vanished }, moves };
}

/** A move with one end outside of `paths` becomes a new file, or a delete. */
function findingsAt({ found, moves }: Findings, paths: ReadonlySet<string>): Findings {
  const isTaken = ({ path }: { readonly path: string }): boolean => paths.has(path);
  const moved = new Map([...moves.moved].filter(([to, from]) => paths.has(to) && isTaken(from)));
  const rest = {
    added: found.added.filter(isTaken),
    modified: found.modified.filter(isTaken),
    vanished: found.vanished.filter(isTaken),
  };
  // The next scan must list the folders again, to find the other changes.
  return { found: { ...found, ...rest, listed: [] }, moves: { ...moves, moved } };
}

function isAnyChanged({ added, modified }: ScanResult, paths: ReadonlySet<string>): boolean {
  return [...added, ...modified].some(({ path }) => paths.has(path));
}

/** Whether a worknode shows at another path than its entry's, as after a move of its folder. */
function isElsewhere({ view }: Replica, { node, path }: TreeEntry): boolean {
  return (view.pathOf(node) ?? path) !== path;
}
