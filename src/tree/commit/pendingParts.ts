/**
 * Keeps a pending commit in one piece, as a proxy's port belongs with the setting of its server. An
 * automatic commit leaves its files out. A commit that a person has typed takes them, and says so.
 */
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Storage } from '../../core/ports.js';
import { foldersAboveAny } from '../paths/names.js';
import type { Findings } from '../scan/moves.js';
import { uncommittedChangesOf } from '../scan/uncommitted.js';
import type { TrackedFolder } from '../write/plan.js';
import type { CommitOptions } from './commitTypes.js';
import {
  changePendingCommits,
  sameFileTest,
  withoutFiles,
  type PendingCommit,
  type FileOfCommit,
} from '../race/pendingCommits.js';
import { findPendingCommits, mayBeChangedTest } from './pendingFiles.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

/** What a commit has taken of a pending one. */
export interface PendingPart {
  readonly message: string | null;
  readonly files: readonly string[];
  /** The files that go on waiting. If there are none, the pending commit has ended. */
  readonly left: readonly string[];
}

export function inPendingCommit(
  path: string,
  repair: UserText = say`to see how to commit or drop it: ${wn('status')}`,
): HeldPath {
  return heldPath('pending_commit', path, { message: 'is part of a pending commit', repair });
}

interface PendingParts {
  /** The files that an automatic commit leaves out. */
  readonly held: readonly HeldPath[];
  /** For other commits: the pending ones, with their changed files. */
  readonly pending: readonly PendingCommit[];
}

/** Needs the lock. */
export async function pendingPartsAmong(
  places: TrackedFolder,
  findings: Findings,
  { under, automatic = false, repeats }: CommitOptions,
): Promise<PendingParts> {
  const { storage } = places.replica.ports;
  const all = await findPendingCommits(places, () => uncommittedChangesOf(findings));
  if (all.length === 0) return { held: [], pending: [] };
  const byId = new Map(all.map(({ commit }) => [commit.id, commit]));
  // Only a full scan can tell what has become of a vanished file.
  if (under === undefined) await changePendingCommits(storage, (one) => byId.get(one.id) ?? one);
  const others = all.filter(({ commit }) => repeats?.has(commit.id) !== true);
  if (automatic) {
    const held = new Set(others.flatMap(({ changes }) => changes.map(({ path }) => path)));
    // The rename of a folder waits for its files anyway, and gets its own reason.
    const folders = foldersAboveAny(held);
    const files = [...held].filter((path) => !folders.has(path)).sort();
    return { held: files.map((path) => inPendingCommit(path)), pending: [] };
  }
  const isChanged = mayBeChangedTest(places);
  const pending = all.map(({ commit }) => ({ ...commit, files: commit.files.filter(isChanged) }));
  return { held: [], pending: repeats === undefined ? pending : [] };
}

/** Call it after a typed commit, with what `pendingPartsAmong` has returned. */
export async function endCommittedParts(
  places: TrackedFolder,
  pending: readonly PendingCommit[],
): Promise<readonly PendingPart[]> {
  if (pending.length === 0) return [];
  const isChanged = mayBeChangedTest(places);
  const committed = pending.flatMap(({ files }) => files.filter((file) => !isChanged(file)));
  return takeFromPending(places.replica.ports.storage, pending, committed);
}

/** `pending` has the commits with the files that were changed before `taken` were committed. */
export async function takeFromPending(
  storage: Storage,
  pending: readonly PendingCommit[],
  taken: readonly FileOfCommit[],
): Promise<readonly PendingPart[]> {
  if (taken.length === 0) return [];
  await changePendingCommits(storage, (commit) => withoutFiles(commit, taken));
  const isTaken = sameFileTest(taken);
  const pathsOf = (files: readonly FileOfCommit[]): string[] => files.map(({ path }) => path);
  return withoutRepeated(pending).flatMap(({ message, files }) => {
    const left = pathsOf(files.filter((file) => !isTaken(file)));
    return left.length < files.length
      ? { message, files: pathsOf(files.filter(isTaken)), left }
      : [];
  });
}

/** Leaves out each commit that a later one repeats with all its files, as after a kill. */
export function withoutRepeated<Commit extends Pick<PendingCommit, 'files'>>(
  commits: readonly Commit[],
): readonly Commit[] {
  const tests = commits.map(({ files }) => sameFileTest(files));
  return commits.filter(({ files }, index) =>
    tests.slice(index + 1).every((isInLater) => !files.every(isInLater)),
  );
}
