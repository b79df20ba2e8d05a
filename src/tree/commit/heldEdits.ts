/**
 * Holds the changes that an automatic commit doubts, and remembers them for `wn status`. Code and
 * settings wait together, because a proxy's new port belongs with the setting of its server.
 */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { orNull } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Storage } from '../../core/ports.js';
import { firstFew } from '../../core/text/firstFew.js';
import { isProgramFile } from '../text/programContent.js';
import { baseName, matchesPathFilter } from '../paths/names.js';
import { isSameFile, outermostMovedFolder, withoutChanges } from '../scan/leftOut.js';
import type { Findings } from '../scan/moves.js';
import { uncommittedChangesOf, type UncommittedChange } from '../scan/uncommitted.js';
import { compareWithDisk } from '../write/onDisk.js';
import type { TrackedFolder } from '../write/plan.js';
import { changesNeedingStrong, type Files } from './boundFiles.js';
import type { CommitOptions } from './commitTypes.js';
import { findRevertingPaths } from './revertedFiles.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

const RECORD_PATH = 'tree/held-edits.json';
const PATHS_IN_HINT_MAX = 10;

export type HeldEdit =
  /** Committed code or settings that something else leaves out, and for which others wait. */
  | { readonly path: string; readonly is: 'cause' }
  /** `names` are the paths that commit it. For a rename, they are the old and the new one. */
  | { readonly path: string; readonly is: 'waiting'; readonly names: readonly string[] }
  /** Copied in with an old time, over a newer version or after a delete. */
  | { readonly path: string; readonly is: 'older' | 'returned' }
  /** A strong file that has vanished, with the new files that it may have become. */
  | { readonly path: string; readonly is: 'gone' }
  | { readonly path: string; readonly is: 'successor'; readonly of: string };

function readHeldEdits(storage: Storage): readonly HeldEdit[] {
  return readJsonList(storage, RECORD_PATH);
}

/** The held paths that a commit of other paths must respect. Without a scan, so `wn up` can poll it. */
export function lastingHolds({ replica, dir, state }: TrackedFolder): readonly HeldEdit[] {
  return readHeldEdits(replica.ports.storage).filter(({ path, is }) => {
    const entry = state.entries.get(path);
    if (entry === undefined) return is !== 'gone' && orNull(() => dir.stat(path)) !== null;
    return is !== 'successor' && orNull(() => compareWithDisk(dir, entry).is) !== 'same';
  });
}

/** For `wn status`: what the last automatic commit has held, as far as the reason still holds. */
export function heldEditsAmong(places: TrackedFolder, under?: readonly string[]): HeldPath[] {
  return explained(lastingHolds(places)).filter(({ path }) => matchesPathFilter(path, under));
}

/**
 * For an automatic commit; needs the lock. `scanned` are the findings before any were left out.
 * The findings that it returns still have the edits of strong files, which the draft refuses.
 */
export async function besideHeldEdits(
  work: Files,
  places: TrackedFolder,
  scanned: Findings,
  findings: Findings,
  { under, save, allowed }: CommitOptions,
): Promise<Findings> {
  const { replica, state } = places;
  const changes = uncommittedChangesOf(findings);
  const strong = changesNeedingStrong(work, state, changes);
  const needsStrong = new Set(strong.map(({ path }) => path));
  // A script may copy an old build in on purpose.
  const older = (save === 'automatic' ? findRevertingPaths(places, findings) : []).filter(
    (path) => !needsStrong.has(path) && allowed?.has(path) !== true,
  );
  const earlier = lastingHolds(places);
  const isProgram = (path: string): boolean => {
    const entry = scanned.moves.moved.get(path) ?? state.entries.get(path);
    return entry !== undefined && entry.type !== 'folder' && isProgramFile(replica, entry.node);
  };

  const refused = findings.found.refused.filter(
    ({ reason }) => reason === 'secret' || reason === 'stale_save' || reason === 'pending_commit',
  );
  const causes = [...refused.map(({ path }) => path), ...needsStrong, ...older].filter(isProgram);
  const held: HeldEdit[] = [
    ...earlier.filter(({ path }) => !matchesPathFilter(path, under)),
    ...causes.map((path) => ({ path, is: 'cause' as const })),
    ...older.map((path): HeldEdit => ({
      path,
      is: state.entries.has(path) ? 'older' : 'returned',
    })),
    ...successorsOf(
      places,
      findings,
      changes.filter(({ path }) => needsStrong.has(path)),
      earlier,
    ),
  ];
  if (held.some(({ is }) => is === 'cause')) {
    const isCause = new Set(causes);
    for (const { path, change } of changes) {
      if (change === 'added' || isCause.has(path) || allowed?.has(path)) continue;
      const top = (change === 'moved' && outermostMovedFolder(findings.moves, path)) || path;
      const names = [findings.moves.moved.get(top)?.path ?? [], top].flat();
      if (isProgram(path)) held.push({ path, is: 'waiting', names });
    }
  }
  await writeJsonList(replica.ports.storage, RECORD_PATH, held);

  // The draft would take the new name of a strong file without its edit.
  const renamed = strong.filter(({ path }) => findings.moves.moved.has(path));
  const here = explained(held).filter(({ path }) => matchesPathFilter(path, under));
  return withoutChanges(findings, [...renamed, ...here]);
}

/**
 * Finds the new files that strong ones may have become, although the scan saw no move. An editor's
 * save replaces the inode, so each new file of a similar name waits, unless it has appeared later.
 */
function successorsOf(
  { state }: TrackedFolder,
  { found, moves }: Findings,
  strong: readonly UncommittedChange[],
  earlier: readonly HeldEdit[],
): readonly HeldEdit[] {
  if (strong.length === 0) return [];
  const added = found.added.filter(({ path, type }) => type === 'file' && !moves.moved.has(path));
  const [byInode, byPart] = [new Map<number, string>(), new Map<string, string>()];
  const wasGone = new Set(earlier.flatMap(({ path, is }) => (is === 'gone' ? path : [])));
  const held: HeldEdit[] = [];
  for (const { path, change } of strong) {
    const entry = state.entries.get(path);
    if (entry?.type !== 'file' || change === 'moved') continue;
    if (entry.stamp !== null) byInode.set(entry.stamp.ino, path);
    if (change !== 'deleted') continue;
    held.push({ path, is: 'gone' });
    if (!wasGone.has(path)) for (const part of stemAndEnding(path)) byPart.set(part, path);
  }
  const known = new Map(
    earlier.flatMap((each) =>
      each.is === 'successor' && wasGone.has(each.of) ? [[each.path, each.of]] : [],
    ),
  );
  for (const { path, stat } of added) {
    const same = byInode.get(stat.ino);
    const isSame = same !== undefined && isSameFile(state.entries.get(same)!, stat);
    const [stem, ending] = stemAndEnding(path);
    const of = (isSame ? same : known.get(path)) ?? byPart.get(stem) ?? byPart.get(ending);
    if (of !== undefined) held.push({ path, is: 'successor', of });
  }
  return held;
}

function stemAndEnding(path: string): readonly [string, string] {
  const name = baseName(path);
  const at = name.lastIndexOf('.');
  return at > 0 ? [name.slice(0, at), name.slice(at)] : [name, ''];
}

/** Leaves out the causes, which have their own reason, and what waits for a cause that has ended. */
function explained(held: readonly HeldEdit[]): HeldPath[] {
  const causes = held.flatMap(({ path, is }) => (is === 'cause' ? path : []));
  const awaited = firstFew(causes);
  const all = [...new Set(held.flatMap((each) => (each.is === 'waiting' ? each.names : [])))];
  return held.flatMap((each) => {
    const { path } = each;
    const file = workspacePath(path);
    switch (each.is) {
      case 'waiting': {
        if (causes.length === 0) return [];
        const names = (all.length > PATHS_IN_HINT_MAX ? each.names : all).map(workspacePath);
        const message = `must wait for ${awaited}, so that nobody gets half of a change`;
        const repair = say`to commit without waiting: ${wn('commit', names)}`;
        return { ...heldPath('waits_for_edit', path, { message, repair }), waitsFor: causes[0]! };
      }
      case 'older':
        return heldPath('older_copy', path, {
          message: 'is from an older copy, and may take back a change of another device',
          repair: say`to get the newest version back: ${wn('restore', [file])}; if you mean it: ${wn('commit', [file])}`,
        });
      case 'returned':
        return heldPath('older_copy', path, {
          message: 'is from an older copy, and another device has deleted it since',
          repair: say`delete it again; or if you mean it: ${wn('commit', [file])}`,
        });
      case 'successor':
        return heldPath('strong_renamed', path, {
          message: `may be the strong file ${each.of} under a new name`,
          repair: say`if so: ${wn('commit', { strong: true }, [workspacePath(each.of), file])}; otherwise: ${wn('commit', [file])}`,
        });
      default:
        return [];
    }
  });
}

/** Those of the paths that automatic commits won't send, although nothing is wrong with themselves. */
export function waitingForOthers(
  { replica, state }: TrackedFolder,
  leftOut: readonly HeldPath[],
  paths: readonly string[],
): readonly string[] {
  const isProgram = (path: string): boolean => {
    const entry = state.entries.get(path);
    return entry !== undefined && isProgramFile(replica, entry.node);
  };
  return leftOut.some(({ path }) => isProgram(path)) ? paths.filter(isProgram) : [];
}
