/** The points at which a working copy calls the hooks of its user. All are under the writer lock. */
import { orNull, WnError, safeAndNext } from '../../core/errors.js';
import { isFileUnchanged } from '../../core/fileStat.js';
import { hlcFromMs } from '../../core/model/hlc.js';
import { nodeId } from '../../core/model/ids.js';
import type { StrongEffect, StrongWrite } from '../../core/model/strong.js';
import type { WorkDir } from '../../core/ports.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import { foldersAboveAny, isAtOrBelow, isBelowAnyFolder } from '../paths/names.js';
import type { ScanResult } from '../scan/scan.js';
import type { TreeState } from '../snapshot/state.js';
import type { MaterialiseResult } from '../write/materialise.js';
import type { WritePlanInput } from '../write/plan.js';
import type { WorkCopy } from './workCopy.js';
import type { Findings } from '../scan/moves.js';
import type { PathWithType } from '../scan/namedByRules.js';
import type { ChangeSelection } from '../scan/selection.js';
import type { HeldPath } from '../paths/holds.js';

export interface WorkCopyHooks {
  /** True if commits must pass a check. */
  readonly checks: boolean;
  readonly notesArrivals: boolean;
  /** A guest's changes come from another device, so they are arrivals. */
  readonly isGuest: boolean;
  /** Checks the files on disk. Throws `check_failed`. */
  checkFolder(paths: readonly string[]): Promise<void>;
  /** Checks a commit that is only in memory so far. Throws `check_failed`. */
  checkView(state: TreeState): Promise<void>;
  /** The paths that may be private, by what the user has set up outside of the workspace. */
  doubtedPaths(dir: WorkDir, paths: readonly PathWithType[]): readonly HeldPath[];
  /** Called before these files change. */
  noteArrival(paths: readonly string[]): Promise<void>;
}

/** The check has judged other content than the commit has read. */
class ChangedDuringCheckError extends WnError {
  constructor(path: string) {
    super('check_failed', `${path} changed while hooks.check ran`, {
      hint: safeAndNext(
        'nothing was committed',
        'commit again once no program writes to the file, not even the check',
      ),
    });
  }
}

const ATTEMPTS = 3;

/** Repeats `commit` if a file was saved during the check, or if the check has formatted it. */
export async function untilCheckedAsRead<T>(commit: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await commit();
    } catch (error) {
      if (!(error instanceof ChangedDuringCheckError) || attempt === ATTEMPTS) throw error;
    }
  }
}

/** Checks the changes of a scan, once their files have been read. Throws `check_failed`. */
export async function checkScan(
  { hooks, dir }: { readonly hooks: WorkCopyHooks | null; readonly dir: WorkDir },
  { added, modified, vanished }: ScanResult,
  refused: readonly HeldPath[],
): Promise<void> {
  if (hooks?.checks !== true) return;
  const leftOut = new Set(refused.map(({ path }) => path));
  const isTaken = ({ path, type }: { path: string; type: string }): boolean =>
    type !== 'folder' && !isAtOrBelow(path, leftOut);
  const read = [...added, ...modified].filter(isTaken);
  const paths = [...read, ...vanished.filter(isTaken)].map(({ path }) => path);
  await hooks.checkFolder([...new Set(paths)].sort());
  const statNow = (path: string) => orNull(() => dir.stat(path));
  const changed = read.find(({ path, stat }) => !isFileUnchanged(stat, statNow(path)));
  if (changed !== undefined) throw new ChangedDuringCheckError(changed.path);
}

/** The new files and folders that wait until a commit names them, or a doubted folder above them. */
export function doubtedNewPaths(
  { hooks, dir }: Pick<WorkCopy, 'hooks' | 'dir'>,
  { found, moves }: Findings,
  { under = [], named = false }: ChangeSelection,
): readonly HeldPath[] {
  const added = found.added.filter(({ path }) => !moves.moved.has(path));
  const doubted = added.length === 0 ? [] : (hooks?.doubtedPaths(dir, added) ?? []);
  if (doubted.length === 0) return [];
  const typed = named ? under.filter((path) => path !== '') : [];
  const asFolders = typed.map((path) => ({ path, type: 'folder' as const }));
  const meant = new Set(hooks!.doubtedPaths(dir, asFolders).map(({ path }) => path));
  const all = new Set(doubted.map(({ path }) => path));
  const withTyped = new Set([...typed, ...foldersAboveAny(typed)]);
  return doubted.filter(
    ({ path }) => !isBelowAnyFolder(path, all) && !isAtOrBelow(path, meant) && !withTyped.has(path),
  );
}

/** A command's change that goes to the group. */
export interface StrongChangeToCheck {
  /** The request's nonce and writes, from which the ids of new worknodes derive. */
  readonly nonce: Uint8Array;
  readonly writes: readonly StrongWrite[];
  /** Edits of the same change that go into ordinary commits. */
  readonly edits?: readonly ((draft: OpSink) => void)[];
}

/**
 * Checks the files as they will be if the group accepts the writes. Call it before the request goes
 * out, because nobody can take a decision back. Takes the lock. Throws `check_failed`.
 */
export async function checkStrongChange(
  work: WorkCopy,
  change: StrongChangeToCheck,
): Promise<void> {
  const { hooks, replica } = work;
  if (hooks?.checks !== true) return;
  await work.transact(async (state) => {
    await replica.author.ownLog();
    // `abandon` must drop only the trial.
    await replica.flush(null);
    try {
      applyOnTrial(replica, change);
      await hooks.checkView(state);
    } finally {
      replica.abandon();
    }
  });
}

/** Changes the view in memory only. */
function applyOnTrial(replica: Replica, { nonce, writes, edits = [] }: StrongChangeToCheck): void {
  const { author, device, fold, strong } = replica;
  const effects = writes.map((write, at): StrongEffect => {
    if (write.action === 'set') return { ...write, effect: 'set' };
    if (write.action === 'release') return { ...write, effect: 'released' };
    if (write.action === 'delete') return { ...write, effect: 'deleted' };
    return { ...write, effect: 'created', node: nodeId(device, nonce, at, write.parent) };
  });
  const timeMs = replica.ports.clock.wallMs();
  const entry = { index: strong.index + 1, request: '', author: device, timeMs };
  fold.applyStrong([{ ...entry, hlc: hlcFromMs(timeMs), effects }]);
  for (const fill of edits) {
    const draft = author.draftInLog(null);
    fill(draft);
    if (!draft.isEmpty) author.commit(draft);
  }
}

/**
 * Returns the listener for the files that are about to change. `beforeOwnChange` is given if they
 * change for this device's own command. Then only those that were waiting before are arrivals.
 */
export function arrivalListener(
  hooks: WorkCopyHooks | null,
  beforeOwnChange?: MaterialiseResult,
): WritePlanInput['beforeChange'] {
  if (hooks?.notesArrivals !== true) return undefined;
  if (beforeOwnChange === undefined || hooks.isGuest) return (paths) => hooks.noteArrival(paths);
  const waiting = new Set(beforeOwnChange.waiting);
  return (paths) => hooks.noteArrival(paths.filter((path) => waiting.has(path)));
}
