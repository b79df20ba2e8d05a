/**
 * Makes a commit of files pending before it asks the group. Whatever happens then, even a kill, no
 * automatic commit sends a part of it.
 */
import { toHex } from '../../core/bytes.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { notice } from '../workspace/context.js';
import { checkCommitMessage } from '../../core/model/gate.js';
import type { Replica } from '../../repo/replica.js';
import type { CommitOptions, CommitOutcome } from '../../tree/commit/commitTypes.js';
import { reopenedPaths } from '../../tree/commit/lostNotes.js';
import {
  addPendingCommit,
  changePendingCommits,
  removePendingCommit,
  sameFileTest,
  type NamedFile,
  type PendingCommit,
} from '../../tree/race/pendingCommits.js';
import {
  findPendingCommits,
  mayBeChangedTest,
  pendingFileAt,
} from '../../tree/commit/pendingFiles.js';
import { takeFromPending } from '../../tree/commit/pendingParts.js';
import { StrongMoveError } from '../../tree/commit/strongDraft.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { movesAmong } from '../../tree/scan/renames.js';
import { statIfReadable } from '../../tree/write/onDisk.js';
import type { ConsensusClient } from '../group/client.js';
import type { Repository } from '../workspace/repository.js';
import { splitExpectation } from './expectations.js';
import { followingMoves, outermost } from './lostRaces.js';
import { savedFilesBelow } from './openSaves.js';

const ID_BYTES = 8;
/** After these errors, the same command would fail again. */
const WRONG_COMMAND: ReadonlySet<WnError['code']> = new Set(['usage', 'not_found', 'denied']);

export interface CommitConditions {
  /** The values of `--expect`. */
  readonly expect: readonly string[];
  readonly changedPath?: string | undefined;
  /** The token of a claim that must be in force. */
  readonly token: number | undefined;
}

type Terms = Omit<PendingCommit, 'files' | 'under'>;

/** `commit` gets the options to use, and the id of the pending commit. */
export async function whilePending(
  group: ConsensusClient,
  options: CommitOptions,
  conditions: CommitConditions & Pick<PendingCommit, 'isStrong'>,
  commit: (options: CommitOptions, id: string) => Promise<CommitOutcome>,
): Promise<CommitOutcome> {
  const { repository } = group;
  const { replica } = repository;
  const { storage } = replica.ports;
  checkCommitMessage(options.message);
  const terms = await termsOf(repository, options.message, conditions);
  const { pending, earlier, repeats } = await planPending(repository, options, terms);
  if (pending !== null) await addPendingCommit(storage, pending);
  const commitNow = followingMoves(replica, options);

  const outcome = await commit({ ...options, repeats }, terms.id).catch(async (error: unknown) => {
    if (!(error instanceof WnError)) throw error;
    if (
      WRONG_COMMAND.has(error.code) ||
      [error, error.cause].some((each) => each instanceof StrongMoveError)
    ) {
      await endPendingCommit(group, terms.id).catch(rethrowIfBug);
      throw error;
    }
    // A lost race puts the edits that an autosave had committed back into their files.
    const again = await planPending(
      repository,
      { ...options, ...commitNow() },
      terms,
      pending,
    ).catch(rethrowIfBug);
    const failed = again instanceof WnError ? pending : again.pending;
    if (failed === null) throw error;
    await underLock(group, () => keepFailed(replica, failed)).catch(rethrowIfBug);
    // The hint of a lost race or a stale save has all the steps.
    const hasAllSteps = error.code === 'conflict' || error.code === 'stale_save';
    if (hasAllSteps && terms.expect.length === 0) throw error;
    await notice(
      group.context,
      say`the commit stays pending, so automatic commits leave its files out; see: ${wn('status')}`,
    );
    throw error;
  });
  if (pending === null) return outcome;
  const refused = new Set(outcome.refused.map(({ path }) => path));
  const taken = pending.files.filter(({ path }) => !refused.has(path));
  const fromPending = await underLock(group, async () => {
    await removePendingCommit(storage, terms.id);
    return takeFromPending(storage, earlier, taken);
  }).catch(rethrowIfBug);
  return fromPending instanceof WnError ? outcome : { ...outcome, fromPending };
}

export function endPendingCommit(group: ConsensusClient, id: string): Promise<void> {
  return underLock(group, () => removePendingCommit(group.repository.replica.ports.storage, id));
}

function underLock<T>(group: ConsensusClient, work: () => Promise<T>): Promise<T> {
  const { own, replica } = group.repository;
  return group.write(() => replica.transact(work, own.lockTimeoutMs));
}

async function termsOf(
  repository: Repository,
  message: string | null,
  { expect, token, isStrong }: CommitConditions & Pick<PendingCommit, 'isStrong'>,
): Promise<Terms> {
  const { rng, clock } = repository.replica.ports;
  const { entries } = await repository.own.treeState();
  const conditions = expect.map(splitExpectation).map(({ file, condition }) => {
    const path = file === null ? null : repository.path(file);
    return { file: path === null ? null : { path, node: entries.get(path)?.node }, condition };
  });
  const id = toHex(rng.bytes(ID_BYTES));
  const sinceMs = clock.wallMs();
  return { id, sinceMs, message, isStrong, expect: conditions, token };
}

interface PendingPlan {
  /** Null if nothing is changed. */
  readonly pending: PendingCommit | null;
  /** The other pending commits, with their changed files. */
  readonly earlier: readonly PendingCommit[];
  readonly repeats: ReadonlySet<string>;
}

/** The planned commit keeps the files of `before`. */
async function planPending(
  { own, replica }: Repository,
  { under, automatic = false }: CommitOptions,
  terms: Terms,
  before: PendingCommit | null = null,
): Promise<PendingPlan> {
  const places = { replica, dir: own.dir, state: await own.treeStateForScan(under) };
  const { changes } = await own.status(under, places.state);
  const found = await findPendingCommits(places, async () =>
    under === undefined ? changes : (await own.status()).changes,
  );
  const others = found.map(({ commit }) => commit).filter(({ id }) => id !== terms.id);
  // Only a person, or another try of the same work, may take the files of an earlier commit.
  const isRepeated = (other: PendingCommit): boolean =>
    !automatic || (!other.isStrong && isSameClaim(replica, other.token, terms.token));
  const isHeld = sameFileTest(others.flatMap((other) => (isRepeated(other) ? [] : other.files)));

  const reopened = reopenedPaths(replica).filter((path) => matchesPathFilter(path, under));
  const edits = [...changes, ...reopened.map((path) => ({ path }))];
  const saved = (terms.isStrong ? (under ?? []) : []).flatMap((top) =>
    savedFilesBelow(replica, top),
  );
  const moved = new Set(movesAmong(changes).map(({ path }) => path));
  const isFileOrMoved = ({ path }: NamedFile): boolean =>
    moved.has(path) ||
    (statIfReadable(own.dir, path)?.kind ?? places.state.entries.get(path)?.type) !== 'folder';
  const now = [...edits, ...saved]
    .filter(isFileOrMoved)
    .map((each) => pendingFileAt(places, each))
    .filter((file) => !isHeld(file));
  const isListed = sameFileTest(now);
  // If the winner has moved a file too, a scan without its old path takes the renamed file for new.
  const isRenamed = ({ node, path }: NamedFile): boolean =>
    node !== undefined && places.state.pathOf(node) !== null && !places.state.entries.has(path);
  const all = [
    ...now,
    ...(before?.files ?? []).filter((file) => !isListed(file) || isRenamed(file)),
  ];
  const files = [...new Map(all.map((file) => [file.path, file])).values()];
  // Without paths, the repeated commit would also bind what the user edits meanwhile.
  const tops = under ?? outermost(files.map(({ path }) => path));
  const nodes = new Map(files.map(({ path, node }) => [path, node]));
  const named = tops.map((path) => ({
    path,
    node: nodes.get(path) ?? places.state.entries.get(path)?.node,
  }));
  const isChanged = mayBeChangedTest(places);
  return {
    pending: files.some(isChanged) ? { ...terms, files, under: named } : null,
    earlier: others.map((other) => ({ ...other, files: other.files.filter(isChanged) })),
    repeats: new Set([terms.id, ...others.filter(isRepeated).map(({ id }) => id)]),
  };
}

/** True also if this copy knows nothing of the earlier token, which then protects nothing. */
function isSameClaim({ fold }: Replica, earlier = 0, token = 0): boolean {
  const [before, now] = [earlier, token].map((each) => fold.claims.claimOfToken(each)?.node);
  return earlier === token || before === undefined || before === now;
}

/** Stores it in place of the commits that it repeats, so that a script's attempts don't pile up. */
async function keepFailed({ ports: { storage } }: Replica, failed: PendingCommit): Promise<void> {
  const isInFailed = sameFileTest(failed.files);
  let { sinceMs } = failed;
  await addPendingCommit(storage, failed);
  await changePendingCommits(storage, (other) => {
    if (other.id === failed.id) return other;
    if (!other.files.every(isInFailed)) return other;
    sinceMs = Math.min(sinceMs, other.sinceMs);
    return null;
  });
  await changePendingCommits(storage, (one) =>
    one.id === failed.id ? { ...failed, sinceMs } : one,
  );
}
