/**
 * The holds that only automatic commits make. Above all, edits of code and settings wait together,
 * because a proxy's new port belongs with the setting of its server. Nothing says which edits are one
 * change. So those wait that one run has found, and later ones in the folder of the held file.
 */
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import { heldPath, HOLDS, type HeldPath } from '../paths/holds.js';
import { baseName, matchesPathFilter, parentPath } from '../paths/names.js';
import { isSilentAt, lastingHolds, type HoldsOfRun, type RecordedHold } from './holdRecord.js';
import { isSameFile, outermostMovedFolder, withoutChanges } from '../scan/leftOut.js';
import type { DetectedMoves, Findings } from '../scan/moves.js';
import { isOpenFileHold, stillOpen } from './openFiles.js';
import { uncommittedChangesOf, type UncommittedChange } from '../scan/uncommitted.js';
import { isProgramFile } from '../text/programContent.js';
import type { TrackedFolder } from '../write/plan.js';
import { changesNeedingStrong } from './boundFiles.js';
import type { CommitOptions } from './commitTypes.js';
import { findRevertingPaths } from './revertedFiles.js';
import type { WorkCopy } from './workCopy.js';

/** `wn up` commits each save by itself. There, the edits within this time count as one run. */
const RUN_MS_WHEN_UP = 15 * 60_000;
const PATHS_IN_HINT_MAX = 10;

export interface FindingsBesideHolds extends Findings {
  /** The holds among `refused` for which edits would have waited, had they been known in time. */
  readonly lateCausesAmong: (refused: readonly HeldPath[]) => readonly HeldPath[];
}

/**
 * `scannedMoves` are the moves before any were left out. The findings that it returns still have the
 * edits of strong files, which the draft refuses.
 */
export function besideHeldEdits(
  work: WorkCopy,
  places: TrackedFolder,
  holds: HoldsOfRun,
  scannedMoves: DetectedMoves,
  findings: Findings,
  { save, allowed }: CommitOptions,
): FindingsBesideHolds {
  const { replica, state } = places;
  holds.followRenames(scannedMoves);
  const changes = uncommittedChangesOf(findings);
  const strong = changesNeedingStrong(work, state, changes);
  const needsStrong = new Set(strong.map(({ path }) => path));
  // A script may copy an old build in on purpose.
  const older = (save === 'automatic' ? findRevertingPaths(places, findings) : [])
    .filter((path) => !needsStrong.has(path) && allowed?.has(path) !== true)
    .map((path) => fromOlderCopy(places, path));
  const ofStrong = changes.filter(({ path }) => needsStrong.has(path));
  const successors = [...successorsOf(places, findings, ofStrong, holds)].map(([path, of]) => {
    const held = mayBeStrongFile(path, of);
    return (holds.note(held, { of }), held);
  });

  const isProgram = (path: string): boolean => {
    const entry = scannedMoves.moved.get(path) ?? state.entries.get(path);
    return entry !== undefined && entry.type !== 'folder' && isProgramFile(replica, entry.node);
  };
  const isCause = ({ path, reason }: HeldPath): boolean =>
    HOLDS[reason].holdsOthersMs > 0 && (isProgram(path) || holds.earlierOf(path)?.isCause === true);
  const found = [...findings.found.refused, ...strong, ...older].filter(isCause);
  const noted = found.map((held) => holds.note(held, { isCause: true }));
  const causes = [...holds.unscanned, ...noted].filter((hold) => holdsOthers(hold, holds.nowMs));

  const isHeld = new Set(found.map(({ path }) => path));
  const mayWait = ({ path, change }: UncommittedChange): boolean =>
    change !== 'added' && !isHeld.has(path) && allowed?.has(path) !== true && isProgram(path);
  const runMs = work.commitsEachSave ? RUN_MS_WHEN_UP : 0;
  const edits = causes.length === 0 ? [] : changes.filter(mayWait);
  const waiting = holdWaitingEdits(holds, causes, edits, findings.moves, runMs);

  // The draft would take the new name of a strong file without its edit.
  const renamed = strong.filter(({ path }) => findings.moves.moved.has(path));
  const rest = withoutChanges(findings, [...renamed, ...older, ...successors, ...waiting]);
  const lateCausesAmong = (refused: readonly HeldPath[]): readonly HeldPath[] =>
    refused.filter((held) => !isHeld.has(held.path) && isCause(held));
  return { ...rest, lateCausesAmong };
}

function holdsOthers({ isCause, reason, sinceMs }: RecordedHold, nowMs: number): boolean {
  return isCause === true && nowMs - sinceMs < HOLDS[reason].holdsOthersMs;
}

/** An edit that is found within `runMs` of a cause's last edit belongs to its run. */
function holdWaitingEdits(
  holds: HoldsOfRun,
  causes: readonly RecordedHold[],
  edits: readonly UncommittedChange[],
  moves: DetectedMoves,
  runMs: number,
): readonly HeldPath[] {
  const { nowMs } = holds;
  const open = new Set(causes.map((cause) => cause.runMs));
  const recent = causes.filter(({ editedMs }) => nowMs - editedMs <= runMs);
  const ofThisRun = [...new Set(recent.map((cause) => cause.runMs))];
  const byFolder = new Map<string, Set<number>>();
  for (const cause of causes)
    byFolder.getOrInsert(parentPath(cause.path), new Set()).add(cause.runMs);

  const waiting = edits.flatMap(({ path, from }) => {
    const before = holds.earlierOf(path);
    // A file that waits stays waiting, also if its own hold has ended.
    const runs = [...(before?.awaits ?? []), ...(before?.isCause ? [before.runMs] : [])];
    if (holds.isNewEdit(path)) {
      const folders = [path, from ?? path].map(parentPath);
      runs.push(...ofThisRun, ...folders.flatMap((folder) => [...(byFolder.get(folder) ?? [])]));
    }
    const awaits = [...new Set(runs)].filter((run) => open.has(run));
    const top = (from !== undefined && outermostMovedFolder(moves, path)) || path;
    const names = [moves.moved.get(top)?.path ?? [], top].flat();
    return awaits.length === 0 ? [] : { path, awaits, names };
  });
  return explainWaiting(waiting, causes, nowMs).map(({ held, ...facts }) => {
    return (holds.note(held, facts), held);
  });
}

type WaitingEdit = Required<Pick<RecordedHold, 'path' | 'awaits' | 'names'>>;

/** Leaves out the edits whose causes have all ended. */
function explainWaiting(
  edits: readonly WaitingEdit[],
  causes: readonly RecordedHold[],
  nowMs: number,
): readonly (WaitingEdit & { readonly held: HeldPath; readonly isSilent: boolean })[] {
  const byRun = Map.groupBy(causes, ({ runMs }) => runMs);
  return [...Map.groupBy(edits, ({ awaits }) => awaits.join()).values()].flatMap((group) => {
    const awaited = group[0]!.awaits.flatMap((run) => byRun.get(run) ?? []);
    if (awaited.length === 0) return [];
    const paths = awaited.map(({ path }) => path);
    const message = `must wait for ${firstFew(paths)}, so that nobody gets half of a change`;
    const all = [...new Set(group.flatMap(({ names }) => names))];
    const names = all.length > PATHS_IN_HINT_MAX ? [] : all.map(workspacePath);
    const repair = say`to commit without waiting: ${wn('commit', names)}`;
    const isSilent = awaited.every((cause) => isSilentAt(cause, nowMs));
    return group.map((edit) => {
      const held = heldPath('waits_for_edit', edit.path, { message, repair });
      return { ...edit, isSilent, held: { ...held, waitsFor: paths[0]! } };
    });
  });
}

/** For `wn status`: what automatic commits have held, as far as the reason still holds and is news. */
export function automaticHoldsAmong(
  places: TrackedFolder,
  under?: readonly string[],
): readonly HeldPath[] {
  const nowMs = places.replica.ports.clock.wallMs();
  const all = lastingHolds(places);
  const open = places.dir.openForWriting(all.filter(isOpenFileHold).map(({ path }) => path));
  const holds = all.filter((hold) => !isOpenFileHold(hold) || open.has(hold.path));
  const causes = holds.filter((hold) => holdsOthers(hold, nowMs));
  const edits = holds.flatMap(({ path, awaits, names = [] }) =>
    awaits === undefined ? [] : { path, awaits, names },
  );
  const explain = (hold: RecordedHold): HeldPath | [] => {
    const { path, reason, of } = hold;
    if (isOpenFileHold(hold)) return isSilentAt(hold, nowMs) ? [] : stillOpen(hold.reason, path);
    if (reason === 'older_copy') return fromOlderCopy(places, path);
    return of === undefined ? [] : mayBeStrongFile(path, of);
  };
  return [
    ...holds.flatMap(explain),
    ...explainWaiting(edits, causes, nowMs).flatMap(({ held, isSilent }) => (isSilent ? [] : held)),
  ].filter(({ path }) => matchesPathFilter(path, under));
}

/** For a file that was copied in with an old time, over a newer version or after a delete. */
function fromOlderCopy({ state }: TrackedFolder, path: string): HeldPath {
  const file = [workspacePath(path)] as const;
  const advice = state.entries.has(path)
    ? {
        message: 'is from an older copy, and may take back a change of another device',
        repair: say`to get the newest version back: ${wn('restore', file)}; if you mean it: ${wn('commit', file)}`,
      }
    : {
        message: 'is from an older copy, and another device has deleted it since',
        repair: say`delete it again; or if you mean it: ${wn('commit', file)}`,
      };
  return heldPath('older_copy', path, advice);
}

function mayBeStrongFile(path: string, of: string): HeldPath {
  const file = workspacePath(path);
  return heldPath('strong_renamed', path, {
    message: `may be the strong file ${of} under a new name`,
    repair: say`if so: ${wn('commit', { strong: true }, [workspacePath(of), file])}; otherwise: ${wn('commit', [file])}`,
  });
}

/**
 * Finds the new files that strong ones may have become, although the scan saw no move. An editor's
 * save replaces the inode, so each new file of a similar name waits, unless it has appeared later.
 * Returns the strong file of each.
 */
function successorsOf(
  { state }: TrackedFolder,
  { found, moves }: Findings,
  strong: readonly UncommittedChange[],
  { earlier }: HoldsOfRun,
): ReadonlyMap<string, string> {
  const successors = new Map<string, string>();
  if (strong.length === 0) return successors;
  const added = found.added.filter(({ path, type }) => type === 'file' && !moves.moved.has(path));
  const [byInode, byPart] = [new Map<number, string>(), new Map<string, string>()];
  const wasGone = (path: string): boolean => earlier.get(path)?.stamp === null;
  for (const { path, change } of strong) {
    const entry = state.entries.get(path);
    if (entry?.type !== 'file' || change === 'moved') continue;
    if (entry.stamp !== null) byInode.set(entry.stamp.ino, path);
    if (change === 'deleted' && !wasGone(path))
      for (const part of stemAndEnding(path)) byPart.set(part, path);
  }
  for (const { path, stat } of added) {
    const [same, known] = [byInode.get(stat.ino), earlier.get(path)?.of];
    const isSame = same !== undefined && isSameFile(state.entries.get(same)!, stat);
    const [stem, ending] = stemAndEnding(path);
    const certain = isSame ? same : known !== undefined && wasGone(known) ? known : undefined;
    const of = certain ?? byPart.get(stem) ?? byPart.get(ending);
    if (of !== undefined) successors.set(path, of);
  }
  return successors;
}

function stemAndEnding(path: string): readonly [string, string] {
  const name = baseName(path);
  const at = name.lastIndexOf('.');
  return at > 0 ? [name.slice(0, at), name.slice(at)] : [name, ''];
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
