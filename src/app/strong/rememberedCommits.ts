/**
 * Remembers the strong commits that have lost a race. The group takes all of a commit or nothing, so
 * the command after the user's last choice must have all its files, its message and its conditions.
 */
import { adviceOf, rethrowIfBug, WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { changesNeedingStrong } from '../../tree/commit/boundFiles.js';
import type { CommitOptions, CommitOutcome } from '../../tree/commit/commitTypes.js';
import { listDisputes } from '../../tree/conflicts/disputes.js';
import {
  isBelowAnyFolder,
  matchesPathFilter,
  skippedPath,
  type SkippedPath,
} from '../../tree/paths/names.js';
import { reopenedPaths } from '../../tree/commit/lostNotes.js';
import { PART_OF_LOST_COMMIT } from '../../tree/commit/partsOfLostCommits.js';
import {
  editAt,
  openLostCommits,
  storedLostCommits,
  storeLostCommits,
  type NamedFile,
  type RememberedCommit,
} from '../../tree/commit/rememberedCommits.js';
import { statOf } from '../../tree/write/onDisk.js';
import type { Repository } from '../workspace/repository.js';
import { splitExpectation } from './expectations.js';
import { followingMoves, outermost } from './lostRaces.js';
import { savedFilesBelow } from './openSaves.js';

const FILES_NAMED_MAX = 10;

export interface CommitConditions {
  /** The values of `--expect`. */
  readonly expect: readonly string[];
  readonly changedPath?: string | undefined;
  /** The token of a claim that must be in force. */
  readonly token: number | undefined;
}

export interface RepeatedCommit {
  readonly options: CommitOptions;
  readonly conditions: CommitConditions;
  readonly files: readonly string[];
  readonly command: UserText;
}

/** Runs a strong commit, and remembers it if it leaves disputes. */
export async function rememberingLoss(
  repository: Repository,
  options: CommitOptions,
  conditions: CommitConditions,
  commit: () => Promise<CommitOutcome>,
): Promise<CommitOutcome> {
  const commitNow = followingMoves(repository.replica, options);
  const outcome = await commit().catch(async (error: unknown) => {
    if (error instanceof WnError && error.code === 'conflict')
      await remember(repository, commitNow(), conditions).catch(rethrowIfBug);
    throw error;
  });
  await readRememberedCommits(repository)
    .then((open) => storeLostCommits(repository.replica.ports.storage, open))
    .catch(rethrowIfBug);
  return outcome;
}

async function remember(
  repository: Repository,
  { message, under }: CommitOptions,
  { expect, token }: CommitConditions,
): Promise<void> {
  const { own, replica } = repository;
  const [disputes, state] = [await listDisputes(own, under), await own.treeState()];
  if (disputes.length === 0) return;
  const named = (path: string): NamedFile => ({ path, node: state.entries.get(path)?.node });
  const edits = new Set(disputes.map(({ path }) => editAt(state, path)));
  // Without paths, the repeated commit would also bind what the user edits meanwhile.
  const edited = await editedPaths(repository);
  const paths = under ?? outermost(edited);
  const saved = under === undefined ? [] : savedFilesBelow(replica, '').map(({ path }) => path);
  const files = [...new Set([...edited, ...saved])]
    .filter((path) => matchesPathFilter(path, under))
    .map(named);
  const conditions = expect.map(splitExpectation).map(({ file, condition }) => {
    return { file: file === null ? null : named(repository.path(file)), condition };
  });
  const others = (await readRememberedCommits(repository)).filter(
    (other) => !other.edits.some((edit) => edits.has(edit)),
  );
  const lost = {
    message,
    under: paths.map(named),
    files,
    expect: conditions,
    token,
    edits: [...edits],
  };
  await storeLostCommits(repository.replica.ports.storage, [...others, lost]);
}

async function editedPaths({ own, replica }: Repository): Promise<readonly string[]> {
  const { changes } = await own.status();
  const paths = [...changes, ...(await listDisputes(own))].map(({ path }) => path);
  return [...new Set([...paths, ...reopenedPaths(replica)])];
}

/** Call it before a choice, which gives the edits another base. */
export async function readRememberedCommits({
  own,
  replica,
}: Repository): Promise<readonly RememberedCommit[]> {
  if (storedLostCommits(replica.ports.storage).length === 0) return [];
  return openLostCommits({ replica, dir: own.dir, state: await own.treeState() });
}

/** The lost commit of a file at `top`, if all its places are decided. */
export async function waitingCommit(
  repository: Repository,
  top: string,
): Promise<RepeatedCommit | undefined> {
  const ready = await lostCommits(repository, () => listDisputes(repository.own));
  return ready.find(({ files }) => files.some((path) => matchesPathFilter(path, [top])));
}

/** Leaves out the commits that have a file among `listLeft`. */
async function lostCommits(
  repository: Repository,
  listLeft: () => Promise<readonly NamedFile[]> = () => Promise.resolve([]),
): Promise<readonly RepeatedCommit[]> {
  const lost = await readRememberedCommits(repository);
  if (lost.length === 0) return [];
  const [state, left] = [await repository.own.treeState(), await listLeft()];
  const edits = new Set(lost.flatMap((commit) => commit.edits));
  const decided = (await editedPaths(repository)).flatMap((path) =>
    edits.has(editAt(state, path)) ? { path } : [],
  );
  return commitsToRepeat(repository, lost, { decided, left, token: undefined });
}

/** The usual hint for a strong file that was left out would commit only a part of a lost commit. */
export async function withWaitingCommit(
  repository: Repository,
  leftOut: readonly SkippedPath[],
): Promise<readonly SkippedPath[]> {
  const lost = leftOut.length > 0 ? await lostCommits(repository).catch(rethrowIfBug) : [];
  if (lost instanceof WnError) return leftOut;
  const commitOf = new Map(
    lost
      .filter(({ files, conditions }) => files.length + conditions.expect.length > 1)
      .flatMap(({ files, command }) => files.map((path) => [path, command] as const)),
  );
  if (commitOf.size === 0) return leftOut;
  const { own, replica } = repository;
  const disputed = new Set((await listDisputes(own)).map(({ path }) => path));
  const others = (await own.status()).changes.filter(
    ({ path }) => !commitOf.has(path) && !disputed.has(path),
  );
  const ofOthers = new Map(
    changesNeedingStrong(own, await own.treeState(), others).map((each) => [each.path, each]),
  );
  return leftOut.map((each) => {
    const command = disputed.has(each.path) ? undefined : commitOf.get(each.path);
    const entry = command === undefined ? null : replica.view.entry(each.path);
    const isBound = entry !== null && replica.view.record(entry.node).strong !== null;
    if (command === undefined || !(isBound || adviceOf(each.why).message === PART_OF_LOST_COMMIT))
      return ofOthers.get(each.path) ?? each;
    return skippedPath(each.path, {
      message: PART_OF_LOST_COMMIT,
      repair: say`to repeat that commit: ${command}`,
    });
  });
}

/** The commits whose last place is among `decided`. The files of no lost commit make one more. */
export async function commitsToRepeat(
  repository: Repository,
  lost: readonly RememberedCommit[],
  choice: Record<'decided' | 'left', readonly NamedFile[]> & Pick<CommitConditions, 'token'>,
): Promise<readonly RepeatedCommit[]> {
  const { own, replica } = repository;
  const [state, edited] = [await own.treeState(), await editedPaths(repository)];
  const pathNow = ({ node, path }: NamedFile): string => (node && state.pathOf(node)) ?? path;
  const within = ({ under }: RememberedCommit, paths: Iterable<string>): readonly string[] => {
    const tops = new Set(under.map(pathNow));
    return [...paths].filter(
      (path) => tops.has('') || tops.has(path) || isBelowAnyFolder(path, tops),
    );
  };
  const [decided, left] = [new Set(choice.decided.map(pathNow)), new Set(choice.left.map(pathNow))];
  // A sync may bring another winner before the user commits again.
  const renewed = lost.map((commit) => {
    const paths = within(commit, edited).filter((path) => decided.has(path) || left.has(path));
    return paths.length > 0
      ? { ...commit, edits: paths.map((path) => editAt(state, path)) }
      : commit;
  });
  if (JSON.stringify(renewed) !== JSON.stringify(lost))
    await storeLostCommits(repository.replica.ports.storage, renewed);

  const known = new Set(lost.flatMap((commit) => within(commit, decided)));
  const rest = edited.filter((path) => decided.has(path) && !left.has(path) && !known.has(path));
  const ofRest = { message: null, under: rest.map((path) => ({ path })), expect: [], edits: [] };
  const saved = new Set(savedFilesBelow(replica, '').map(({ path }) => path));
  // After the choice of a winner's delete, a commit would refuse that path.
  const isKnown = (path: string): boolean =>
    path === '' || saved.has(path) || state.entries.has(path) || statOf(own.dir, path) !== null;
  return [...lost, ofRest].flatMap((commit: RememberedCommit) => {
    if (within(commit, decided).length === 0 || within(commit, left).length > 0) return [];
    const changed = within(commit, edited);
    const files = [...new Set([...changed, ...within(commit, saved)])];
    if (files.length === 0) return [];
    const under = commit.under.map(pathNow).filter(isKnown);
    const expect = commit.expect.map(({ file, condition }) =>
      file ? `${repository.pathFromCurrentFolder(pathNow(file)) || '.'}#${condition}` : condition,
    );
    const [message, token] = [commit.message, choice.token ?? commit.token];
    const isAll = changed.length === edited.length && changed.length === files.length;
    const paths = isAll && under.length > FILES_NAMED_MAX ? [] : under.map(workspacePath);
    return {
      options: { message, under },
      conditions: { expect, token, changedPath: under[0] },
      files,
      command: wn('commit', { strong: true, m: message }, paths, { token, expect }),
    };
  });
}
