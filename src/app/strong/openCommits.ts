/** The pending commits as the user sees them: their changed files, and the commands that end them. */
import { orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { asTyped, wn, workspacePath } from '../../core/hints/commandLine.js';
import { showWallTime } from '../../core/model/hlc.js';
import { say, type UserText } from '../../core/phrase.js';
import type { CommitOptions } from '../../tree/commit/commitTypes.js';
import { reopenedPaths } from '../../tree/commit/lostNotes.js';
import type { NamedFile, PendingCommit } from '../../tree/race/pendingCommits.js';
import { findPendingCommits } from '../../tree/commit/pendingFiles.js';
import { inPendingCommit, withoutRepeated } from '../../tree/commit/pendingParts.js';
import { changesNeedingStrong } from '../../tree/commit/boundFiles.js';
import { listDisputes } from '../../tree/conflicts/disputes.js';
import { isAtOrBelow, matchesPathFilter } from '../../tree/paths/names.js';
import { movesAmong } from '../../tree/scan/renames.js';
import type { UncommittedChange } from '../../tree/scan/uncommitted.js';
import { compareWithDisk, statIfReadable } from '../../tree/write/onDisk.js';
import { pendingRequests } from '../group/pendingRequests.js';
import { claimOn, claimMatchesToken } from '../group/requests/claimsHere.js';
import { pendingCommitName, timeAgoText } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { Repository } from '../workspace/repository.js';
import { outermost } from './lostRaces.js';
import { savedFilesBelow } from './openSaves.js';
import type { CommitConditions } from './whilePending.js';
import type { HeldPath } from '../../tree/paths/holds.js';

const PATHS_NAMED_MAX = 10;

export interface RepeatedCommit {
  readonly options: CommitOptions;
  readonly conditions: CommitConditions;
  readonly files: readonly string[];
  readonly commitWith: UserText;
}

export interface PendingCommitResult {
  readonly message: string | null;
  readonly files: readonly string[];
  readonly since: string;
  /** True while `commitWith` has to wait for a choice. */
  readonly isDisputed: boolean;
  readonly commitWith: UserText;
  readonly dropWith: UserText;
}

export interface OpenCommit extends RepeatedCommit, PendingCommitResult {
  readonly pending: PendingCommit;
}

/** Oldest first. `known` are the changes of a full scan. `token` replaces those of the commits. */
export async function listOpenCommits(
  repository: Repository,
  known?: readonly UncommittedChange[],
  token?: number,
): Promise<readonly OpenCommit[]> {
  const { own, replica } = repository;
  const places = { replica, dir: own.dir, state: await own.treeState() };
  let changes = known;
  const found = await findPendingCommits(
    places,
    async () => (changes ??= (await own.status()).changes),
  );
  if (found.length === 0) return [];
  const reopened = new Set(reopenedPaths(replica));
  const disputed = new Set((await listDisputes(own, undefined, changes)).map(({ path }) => path));
  const sent = new Set((await pendingRequests(replica.ports.storage)).map((one) => one.pendingId));
  const changed = found.flatMap(({ commit, changes: edits }) => {
    const paths = new Set(edits.map(({ path }) => path));
    const files = commit.files.filter(({ path }) => paths.has(path) || reopened.has(path));
    return files.length > 0 ? { pending: commit, files, edits } : [];
  });
  const open = withoutRepeated(changed);
  const pathNow = ({ node, path }: NamedFile): string =>
    (node && places.state.pathOf(node)) ?? path;
  const isOnlyMoved = ({ from, path }: UncommittedChange): boolean => {
    const entry = from === undefined ? undefined : places.state.entries.get(from);
    return (
      entry !== undefined &&
      orNull(() => compareWithDisk(own.dir, { ...entry, path }).is) === 'same'
    );
  };
  return open.map(({ pending, files: changedFiles, edits }) => {
    const files = changedFiles.map(({ path }) => path).sort();
    // The group may have taken one of the files since.
    const isStrong = pending.isStrong || changesNeedingStrong(own, places.state, edits).length > 0;
    const terms = { ...pending, isStrong, token: token ?? pending.token };
    // A strong commit with conditions refuses moves that are its only change.
    const hasConditions = terms.token !== undefined || terms.expect.length > 0;
    const isOrdinary = hasConditions && edits.length > 0 && edits.every(isOnlyMoved);
    const commit = isOrdinary ? { ...terms, isStrong: false, expect: [] } : terms;
    const repeated = repeatedCommit(repository, commit, files, changes ?? [], pathNow);
    const shared = new Set(
      open.flatMap((other) =>
        other.pending === pending ? [] : other.files.map(({ path }) => path),
      ),
    );
    const dropped = files.find((path) => !shared.has(path)) ?? files[0]!;
    return {
      ...repeated,
      ...(sent.has(pending.id) && { commitWith: wn('commit', { resume: true }) }),
      pending,
      message: pending.message,
      since: showWallTime(pending.sinceMs),
      isDisputed: files.some((path) => disputed.has(path)),
      dropWith: wn('commit', { drop: true }, [workspacePath(dropped)]),
    };
  });
}

function repeatedCommit(
  repository: Repository,
  pending: Omit<PendingCommit, 'id' | 'sinceMs' | 'files'>,
  files: readonly string[],
  changes: readonly UncommittedChange[],
  pathNow: (file: NamedFile) => string,
): RepeatedCommit {
  const { own, replica } = repository;
  const { message, isStrong, token } = pending;
  const movedTo = new Map(changes.flatMap(({ from, path }) => (from ? [[from, path]] : [])));
  const onDisk = (file: NamedFile): string => movedTo.get(pathNow(file)) ?? pathNow(file);
  const saved = new Set(savedFilesBelow(replica, '').map(({ path }) => path));
  const isChanged = new Set(changes.map(({ path }) => path));
  // After the choice of a winner's delete, a commit would refuse that path.
  const isKnown = (path: string): boolean =>
    isChanged.has(path) || saved.has(path) || statIfReadable(own.dir, path) !== null;
  const typed = pending.under.map(onDisk).filter((path) => path === '' || isKnown(path));
  const tops = new Set(typed);
  const members = new Set(files);
  // A commit would refuse an old path that somebody else has moved, too. `withOldPaths` adds that one.
  const sources = changes.flatMap(({ from, path }) =>
    from !== undefined && members.has(path) && replica.view.entry(from) !== null ? from : [],
  );
  const outside = [...files, ...sources].filter(
    (path) => !tops.has('') && !isAtOrBelow(path, tops),
  );
  const under = outermost([...typed, ...outside]);
  const expect = pending.expect.map(({ file, condition }) => {
    const subject = file ?? (under.length > 1 ? pending.under[0] : undefined);
    return subject
      ? `${repository.pathFromCurrentFolder(onDisk(subject)) || '.'}#${condition}`
      : condition;
  });
  const named = new Set(under);
  const isAll = changes.every(
    ({ path }) => isAtOrBelow(path, named) || statIfReadable(own.dir, path)?.kind === 'folder',
  );
  const paths = under.length > PATHS_NAMED_MAX && isAll ? [] : under.map(workspacePath);
  const line = (flag: number | null | undefined): UserText =>
    wn('commit', { strong: isStrong, m: message }, paths, { token: flag, expect });
  const claim = token === undefined ? null : claimAgain(repository, token);
  return {
    options: { message, under },
    conditions: { expect, token, changedPath: under[0] },
    files,
    commitWith: claim === null ? line(token ?? null) : say`${claim} -- ${line(null)}`,
  };
}

/** Null while this device has the claim. */
function claimAgain({ replica }: Repository, token: number): UserText | null {
  const node = replica.fold.claims.claimOfToken(token)?.node;
  const held = node === undefined ? null : claimOn(replica, node);
  if (claimMatchesToken(held, token) && held.owner === replica.device) return null;
  const path = node === undefined ? null : replica.view.pathOf(node);
  return wn('claim', [path === null ? asTyped('PATH') : workspacePath(path)]);
}

/** With `waysOut`, this makes the one line that shows a pending commit. */
export function heldBackText(
  { message, files, since }: PendingCommitResult,
  nowMs: number,
): string {
  const age = timeAgoText(nowMs - Date.parse(since));
  return `${pendingCommitName(message)} (${age}) holds back ${firstFew(files, PATHS_NAMED_MAX)}`;
}

export function waysOut({ commitWith, dropWith, isDisputed }: PendingCommitResult): UserText {
  const first = isDisputed ? 'to commit it after your choice' : 'to commit it';
  return say`${first}: ${commitWith}; to drop all of it and keep the edits: ${dropWith}`;
}

export function pendingCommitResult(open: OpenCommit): PendingCommitResult {
  const { message, files, since, isDisputed, commitWith, dropWith } = open;
  return { message, files, since, isDisputed, commitWith, dropWith };
}

/** The pending commit of a file at `top`, if all its places are decided. */
export async function waitingCommit(
  repository: Repository,
  top: string,
): Promise<OpenCommit | undefined> {
  return (await listOpenCommits(repository)).find(
    ({ files, isDisputed }) => !isDisputed && files.some((path) => matchesPathFilter(path, [top])),
  );
}

/** The usual hint for a strong file that was left out would commit only a part of a pending commit. */
export async function withPendingHints(
  repository: Repository,
  leftOut: readonly HeldPath[],
  known?: readonly OpenCommit[],
): Promise<readonly HeldPath[]> {
  if (leftOut.length === 0) return leftOut;
  const open = known ?? (await listOpenCommits(repository).catch(rethrowIfBug));
  if (open instanceof WnError || open.length === 0) return leftOut;
  const { own } = repository;
  const commitOf = new Map(open.flatMap((one) => one.files.map((path) => [path, one] as const)));
  const state = await own.treeState();
  const { changes } = await own.status();
  const bound = new Set(changesNeedingStrong(own, state, changes).map(({ path }) => path));
  // One hint names all strong files, and must not name the pending ones.
  const others = changes.filter(({ path }) => !commitOf.has(path));
  const ofOthers = new Map(changesNeedingStrong(own, state, others).map((one) => [one.path, one]));
  const nowMs = repository.replica.ports.clock.wallMs();
  const lines = new Map(
    open.map((one) => [one, say`${heldBackText(one, nowMs)}; ${waysOut(one)}`]),
  );
  return leftOut.map((each) => {
    const commit = commitOf.get(each.path);
    if (each.reason === 'lost_race') return each;
    if (commit === undefined) return ofOthers.get(each.path) ?? each;
    if (each.reason !== 'pending_commit' && !bound.has(each.path)) return each;
    return { ...inPendingCommit(each.path, waysOut(commit)), pending: lines.get(commit)! };
  });
}

/** The commits whose last place is among `decided`. The files of no pending commit make one more. */
export async function commitsToRepeat(
  repository: Repository,
  choice: Record<'decided' | 'left', readonly NamedFile[]> & Pick<CommitConditions, 'token'>,
): Promise<readonly RepeatedCommit[]> {
  const { own, replica } = repository;
  const state = await own.treeState();
  const { changes } = await own.status();
  const { token } = choice;
  const pathNow = ({ node, path }: NamedFile): string => (node && state.pathOf(node)) ?? path;
  const movedTo = new Map(movesAmong(changes).map(({ from, path }) => [from, path]));
  const onDisk = (file: NamedFile): string => movedTo.get(pathNow(file)) ?? pathNow(file);
  const decided = new Set(choice.decided.map(onDisk));
  const left = new Set(choice.left.map(onDisk));
  const open = await listOpenCommits(repository, changes, token);
  const ready = open.filter(
    ({ pending, isDisputed }) => !isDisputed && pending.files.some(({ path }) => decided.has(path)),
  );
  const known = new Set(open.flatMap(({ files }) => files));
  const edited = new Set([...changes.map(({ path }) => path), ...reopenedPaths(replica)]);
  const files = [...edited].filter(
    (path) => decided.has(path) && !left.has(path) && !known.has(path),
  );
  if (files.length === 0) return ready;
  const under = files.map((path) => ({ path }));
  const rest = { message: null, isStrong: true, under, expect: [], token };
  return [...ready, repeatedCommit(repository, rest, files, changes, pathNow)];
}
