/**
 * Takes the untracked files of a folder along when another device moves that folder. Tracked files are
 * written at their new paths one by one, so the others would stay behind in the old folder.
 */
import { adviceText } from '../../core/errors.js';
import type { DirEntry, WorkDir } from '../../core/ports.js';
import { databasePathOf } from '../../core/sqliteFiles.js';
import {
  baseName,
  isGitOrWnName,
  joinPath,
  matchesPathFilter,
  parentPath,
} from '../paths/names.js';
import { noteFilesMovingIn } from '../scan/allowedSecrets.js';
import { lostEncryptionTest } from '../scan/gitAttributes.js';
import { IGNORE_FILES, isIgnored } from '../scan/ruleFiles.js';
import { isSideFile } from '../scan/temporaryNames.js';
import { catchPathFault, statOf } from './onDisk.js';
import { isSameNameOnDisk, type WritePlan, type WritePlanInput } from './plan.js';
import { refusedByDisk } from '../paths/holds.js';

type Pass = WritePlanInput & WritePlan;

/** The untracked names that are still to move. */
export interface LocalFilesMove {
  readonly from: string;
  readonly to: string;
  readonly names: Set<string>;
}

/** Call it before anything is written, since another folder may take the old path. */
export async function planLocalFileMoves(pass: Pass): Promise<readonly LocalFilesMove[]> {
  const { replica, dir, state, faults } = pass;
  const leaving = [
    ...[...pass.free, ...pass.blocked].map(({ from }) => from),
    ...[...state.leftovers].map((path) => state.entries.get(path)),
    // A folder that is united with another has no place of its own any more.
    ...pass.hidden,
  ];
  const moves = leaving.flatMap((entry) => {
    if (entry?.type !== 'folder') return [];
    const from = entry.path;
    const to = replica.view.entryOf(entry.node)?.path ?? from;
    if (to === from || isSameNameOnDisk(dir, from, to)) return [];
    const names = catchPathFault(faults, from, () => untrackedNames(pass, from, to));
    return names === null ? [] : [{ from, to, names: new Set(names) }];
  });
  const ofNames = moves.flatMap(({ from, to, names }) =>
    [...names].map((name) => ({ from: joinPath(from, name), to: joinPath(to, name) })),
  );
  await noteFilesMovingIn(replica, dir, ofNames);
  return moves;
}

/** None while a file in the folder is in use, because its side files and locks must stay with it. */
function untrackedNames({ dir, state, faults }: Pass, from: string, to: string): readonly string[] {
  const all = (statOf(dir, from) && dir.list(from)) ?? [];
  const isUntracked = ({ name }: DirEntry): boolean =>
    !state.entries.has(joinPath(from, name)) && !`${to}/`.startsWith(`${from}/${name}/`);
  const names = all.filter(isUntracked).map(({ name }) => name);
  for (const { name } of names.length > 0 ? all : []) {
    const why = dir.whyInUse(joinPath(from, name));
    if (why === null) continue;
    faults.set(from, refusedByDisk(from, adviceText(why)));
    return [];
  }
  const moving = names.filter((name) => !isStaleSideFile(dir, joinPath(from, name)));
  // Ignore files go first, so that their rules hold for the others.
  return [...IGNORE_FILES.filter((name) => names.includes(name)), ...moving];
}

/**
 * Such a file is removed when its database leaves. At the new path, SQLite would apply it to a database
 * that may have changed with the move.
 */
function isStaleSideFile(dir: WorkDir, path: string): boolean {
  const database = databasePathOf(path);
  return database !== null && statOf(dir, database) !== null && isSideFile(dir, path);
}

/** True for the old ignore file of a folder whose move waits. Without it, local files would sync. */
export function hidesWaitingFiles({ state, faults }: Pass, path: string): boolean {
  return (
    state.leftovers.has(path) &&
    faults.has(parentPath(path)) &&
    IGNORE_FILES.includes(baseName(path))
  );
}

/** Moves what has a free place by now. Never replaces anything. */
export function moveLocalFiles(pass: Pass, moves: readonly LocalFilesMove[]): void {
  const { replica, dir, state, faults } = pass;
  const losesEncryption = lostEncryptionTest(dir);
  for (const { from, to, names } of moves) {
    const isOmitted = pass.omitted.has({ path: to, type: 'folder' });
    if (!isOmitted && state.entries.get(to)?.node !== replica.view.entry(to)?.node) continue;
    if (isOmitted && names.size > 0) catchPathFault(faults, from, () => dir.makeFolder(to));
    for (const name of names) {
      const [source, target] = [joinPath(from, name), joinPath(to, name)];
      catchPathFault(faults, from, () => {
        const isThere = !state.entries.has(source) && statOf(dir, source) !== null;
        const isFree = statOf(dir, target) === null && replica.view.entry(target) === null;
        const hasFolder = statOf(dir, to)?.kind === 'folder';
        if (!isThere || !isFree || !hasFolder) return;
        // The tracked ignore files aren't written in an omitted folder.
        const coming = isOmitted ? moves : [{ from: source, to: target }];
        if (wouldStartSyncing(dir, target, coming, losesEncryption)) return;
        dir.rename(source, target);
        names.delete(name);
      });
    }
  }
}

/** A rule such as `/site/keys` names only the old path. The next commit would send such a file. */
function wouldStartSyncing(
  dir: WorkDir,
  target: string,
  coming: readonly Omit<LocalFilesMove, 'names'>[],
  losesEncryption: (from: string, to: string) => boolean,
): boolean {
  // Ignore files in what moves will hold at the new path, too.
  const whereNow = (path: string): string => {
    const move = coming.find(({ to }) => matchesPathFilter(path, [to]));
    return move === undefined ? path : move.from + path.slice(move.to.length);
  };
  const isExposed = (path: string): boolean => {
    const entries = dir.list(whereNow(path));
    if (isIgnored(dir, path, entries !== null, whereNow)) return false;
    const names = (entries ?? []).map(({ name }) => name);
    if (names.some(isGitOrWnName)) return false;
    if (isIgnored(dir, whereNow(path), entries !== null)) return true;
    if (entries === null) return losesEncryption(whereNow(path), path);
    return names.some((name) => isExposed(joinPath(path, name)));
  };
  return isExposed(target);
}
