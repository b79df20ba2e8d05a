/** Shows changes since the last commit, and the state of this copy. */
import {
  Args,
  EXIT,
  Flags,
  ResultWithExitCode,
  WnCommand,
  type TextOutput,
} from '../cli/command.js';
import { countWithNoun } from '../app/results/counted.js';
import type { Config } from '../repo/config/configFiles.js';
import { remoteCheckFailures, remoteStatusText, syncFailureText } from '../app/remotes/lag.js';
import { remoteStatuses, type RemoteStatus } from '../app/remotes/remotes.js';
import { listOverriddenChanges, type OverriddenChangeResult } from '../app/results/overridden.js';
import { showTimeOrNull } from '../app/results/capabilities.js';
import { futureCommitWarnings, commitsWaitingForTime } from '../app/results/clocks.js';
import { entryWaitWarnings } from '../app/results/entryWait.js';
import {
  countPendingRequests,
  localGroupSummary,
  type GroupSummary,
} from '../app/group/summary.js';
import { readHeldBackCommit } from '../app/workspace/heldBack.js';
import type { SignedCap } from '../caps/cap.js';
import { showId } from '../core/model/ids.js';
import { capAllowsFileChanges } from '../repo/author.js';
import type { Replica } from '../repo/replica.js';
import { countConflicts } from '../tree/conflicts/conflicts.js';
import {
  baseName,
  isBelowAnyFolder,
  joinPath,
  parentPath,
  matchesPathFilter,
  type SkippedPath,
} from '../tree/paths/names.js';
import { lacksChunks, pathsInUse, unwrittenPaths } from '../tree/write/upToDate.js';
import { discardHint } from '../tree/commit/forbidden.js';
import type { UncommittedChange, WorkDirStatus } from '../tree/scan/uncommitted.js';
import {
  renderInvalidFiles,
  renderOverriddenChanges,
  renderUnsyncedPaths,
} from '../cli/render/committed.js';
import { incompleteCommitIds, incompleteCommitsText } from '../app/results/refusedCommits.js';
import { backgroundStatus, type BackgroundStatus } from '../app/up/backgroundStatus.js';
import { renderBackground } from '../cli/render/background.js';
import { ITEMS_PER_STEP } from '../core/progress.js';
import { changesNeedingStrong } from '../tree/commit/boundFiles.js';
import { OmittedFolders, WITHOUT } from '../repo/omittedFolders.js';
import { CONFIRM_MASS_CHANGE } from '../tree/scan/massChange.js';
import { waitingMoveWarnings } from '../app/results/waitingMoves.js';

interface StatusResult extends Omit<WorkDirStatus, 'files' | 'bytes'>, BackgroundStatus {
  readonly clean: boolean;
  /** False if no right of this device lets it change anything. */
  readonly mayCommit: boolean;
  /** When this device's right to commit expires. Null if it never does, or the device has none. */
  readonly mayCommitUntil: string | null;
  /** False without any right. Other members then refuse this device. */
  readonly mayRead: boolean;
  readonly mayReadUntil: string | null;
  readonly frontier: readonly string[];
  /** Paths with received changes that aren't written to disk yet. */
  readonly waiting: readonly string[];
  /** The part of `waiting` whose content hasn't arrived completely. */
  readonly incomplete: readonly string[];
  /** The part of `waiting` that a program is using. Absent if there is none. */
  readonly inUse?: readonly SkippedPath[];
  /** The folders that this copy leaves out. Absent if there are none. */
  readonly without?: readonly string[];
  /** Commits that are stored without their content. Absent if there are none. */
  readonly incompleteCommits?: readonly string[];
  /**
   * The number of commits that don't apply yet: dated in the future, or missing earlier commits.
   */
  readonly pending: number;
  /** Warnings of commits that are ahead of this clock, or of a decision that their author had seen. */
  readonly early?: readonly string[];
  /** Commits that need a newer wn. */
  readonly held: number;
  /** Why wn doesn't commit the changes by itself. Absent unless it has held a commit back. */
  readonly heldBack?: string;
  /** Changes that an ordinary commit leaves out. Absent if there are none. */
  readonly needStrong?: readonly SkippedPath[];
  readonly conflicts: number;
  /**
   * This copy's deletes and renames that other people's work undid, until the user resolves them.
   */
  readonly overridden: readonly OverriddenChangeResult[];
  /** The consensus group, according to local data. Null until any history has arrived. */
  readonly group: GroupSummary | null;
  /** The number of strong requests without an answer. They may still be accepted. */
  readonly unsettled: number;
  readonly remotes: readonly RemoteStatus[];
}

/** The most unwritten paths to show. An interrupted pull can leave a whole tree unwritten. */
const WAITING_SHOWN = 10;
const DENIED_SHOWN = 5;
/** Warns this long before this device's right ends, in milliseconds. */
const TOLD_MS = 2 * 86_400_000;
const MARKS = { added: 'A', modified: 'M', deleted: 'D', moved: 'R' } as const;

export default class Status extends WnCommand<typeof Status, StatusResult> {
  static override readonly summary = 'Show uncommitted changes';
  static override readonly purpose = 'files';
  static override readonly description =
    'Lists added, modified, deleted and moved files, files that wn refuses to commit, and edits ' +
    'that need wn commit --strong. It also ' +
    'shows how many commits you and your remotes lack, as of the last sync with each, and why ' +
    'that sync failed, if it did. After wn up, it ' +
    'shows each other device: how it is reached, how far behind it is, or why it can’t be reached. ' +
    'The command ' +
    'writes nothing and needs no lock.\n\n' +
    'With --check, wn exits with 4 if there are uncommitted changes, open conflicts or missing ' +
    'contents, or if a remote isn’t up to date or the last sync with it failed.';
  static override readonly args = {
    path: Args.string({
      description:
        'Only this path and everything below it. Names the rules that ignore files there.',
    }),
  };
  static override readonly flags = {
    check: Flags.boolean({
      description: 'Exit with 4 unless everything is committed, resolved and synced.',
    }),
    'max-lag': Flags.duration({
      dependsOn: ['check'],
      description: 'Accept a remote if the last sync with it was this recent.',
    }),
  };
  static override readonly examples = [
    'wn status',
    'wn status docs/ --json',
    'wn status --check --max-lag 1d',
  ];
  static override readonly result =
    '{clean, changes: [{path, change, from?}], mayCommit, mayCommitUntil, mayRead, mayReadUntil, refused, denied, ambiguous, invalid, skippedPatterns, unsynced?, ignored?: [{path, why}], waiting, incomplete, inUse?: [{path, why}], without?: [folder], incompleteCommits?, frontier, pending, early?: [text], held, heldBack?, needStrong?: [{path, why}], conflicts, overridden: [{path, kind, wanted, by, byName, hint}], group: {commit, voters, spare, rightless?: [device]}, unsettled, remotes: [{name, url, ahead, behind, lastOkAt, failure?: {at, code, message, hint?}}], up: off|running|stopped, devices: [{device, name, connected, way, rttMs, behind, ahead, lastSeenAt, lastCommitAt, error}], problems: [{kind, subject, message, hint?, since}], typedOver, staleSaves?: [path]}';

  protected async execute(): Promise<StatusResult | ResultWithExitCode<StatusResult>> {
    const repository = await this.repository();
    const { replica, work } = repository;
    const under = repository.existing(this.args.path === undefined ? [] : [this.args.path]);
    const state = await work.treeStateForScan(under);
    const { files: _files, bytes: _bytes, ...tree } = await work.status(under, state);
    const findUnwritten = () => unwrittenPaths(replica, state, work.dir);
    // After a rebuild of the index, every file must be compared.
    const isLong = replica.dirtyNodes().length > ITEMS_PER_STEP;
    const unwritten = isLong
      ? await replica.progress.interruptible(findUnwritten)
      : findUnwritten();
    const waiting = unwritten.filter((path) => matchesPathFilter(path, under));
    const conflicts = countConflicts(replica);
    const inUse = pathsInUse(replica, state, work.dir, waiting);
    const without = new OmittedFolders(replica).paths.filter(
      (folder) =>
        matchesPathFilter(folder, under) ||
        under?.some((path) => matchesPathFilter(path, [folder])),
    );
    const incompleteCommits = incompleteCommitIds(replica);
    const heldBack = tree.changes.length === 0 ? null : readHeldBackCommit(replica);
    const needStrong =
      tree.changes.length === 0 ? [] : changesNeedingStrong(work, state, tree.changes);
    const result = {
      clean: tree.changes.length === 0,
      ...tree,
      mayCommit: replica.author.mayChange,
      mayCommitUntil: lastEnd(replica.author.held.filter(capAllowsFileChanges)),
      mayRead: replica.author.held.length > 0,
      mayReadUntil: lastEnd(replica.author.held),
      frontier: replica.view.frontier().map(showId),
      waiting,
      incomplete: waiting.filter((path) => lacksChunks(replica, path)),
      ...(inUse.length > 0 && { inUse }),
      ...(without.length > 0 && { without }),
      ...(incompleteCommits.length > 0 && { incompleteCommits }),
      ...waitingIn(replica),
      ...(heldBack !== null && { heldBack }),
      ...(needStrong.length > 0 && { needStrong }),
      conflicts,
      overridden: conflicts === 0 ? [] : listOverriddenChanges(this.context, repository),
      group: await localGroupSummary(replica),
      unsettled: await countPendingRequests(replica),
      remotes: await remoteStatuses(replica),
      ...(await backgroundStatus(repository)),
    };
    return this.flags.check ? this.checked(result, replica.config) : result;
  }

  private checked(
    result: StatusResult,
    config: Config,
  ): StatusResult | ResultWithExitCode<StatusResult> {
    const { changes, incomplete, conflicts, remotes } = result;
    const nowMs = this.context.clock.wallMs();
    const against = [
      changes.length > 0 ? `${countWithNoun(changes.length, 'change')} not committed` : null,
      incomplete.length > 0
        ? `content of ${countWithNoun(incomplete.length, 'file')} not here yet`
        : null,
      incompleteCommitsText(result.incompleteCommits),
      conflicts > 0 ? `${countWithNoun(conflicts, 'conflict')} open` : null,
      ...remoteCheckFailures(config, remotes, nowMs, this.flags['max-lag']),
    ].filter((each) => each !== null);
    if (against.length === 0) return result;
    return new ResultWithExitCode(result, EXIT.conditionNotMet, against.join('; '));
  }

  /**
   * Shows this device's rights if they have ended or soon will, and the changes that it may not
   * commit.
   */
  private renderRights(result: StatusResult, out: TextOutput): void {
    const { mayCommit, mayCommitUntil, mayRead, mayReadUntil, denied } = result;
    const mark = out.style.yellow('!');
    const [what, until] = mayCommit ? ['commit', mayCommitUntil] : ['read', mayReadUntil];
    if (!mayRead) {
      out.line`${mark} this device can’t commit here any more, because its right has ended; ask for a new one: wn request`;
      return;
    }
    if (until !== null && Date.parse(until) < this.context.clock.wallMs() + TOLD_MS) {
      out.line`${mark} this device may ${what} here until ${out.style.time(until)}; to go on, ask for a new right in time: wn request`;
    }
    for (const { path, why } of denied.slice(0, DENIED_SHOWN)) {
      out.line`${mark} ${path} can’t be committed: ${why}`;
    }
    if (denied.length > DENIED_SHOWN) {
      out.line`… and ${countWithNoun(denied.length - DENIED_SHOWN, 'more change')} that can’t be committed`;
    }
  }

  protected render(result: StatusResult, out: TextOutput): void {
    const { style } = out;
    const nowMs = this.context.clock.wallMs();
    if (result.clean) out.line('nothing changed since the last commit');
    for (const [{ path, change, from }, inside] of byFolder(result.changes)) {
      const mark = style[change === 'deleted' ? 'red' : 'green'](MARKS[change]);
      const what = from === undefined ? path : `${from} → ${path}`;
      out.line`${mark} ${what}${inside === 0 ? '' : style.dim(`  with ${inside} in it`)}`;
    }
    if (result.heldBack !== undefined)
      out.line`${style.yellow('!')} wn doesn’t commit this by itself: ${result.heldBack}; if you meant it, run: ${CONFIRM_MASS_CHANGE}`;
    this.renderRights(result, out);
    for (const { path, why } of [...result.refused, ...(result.needStrong ?? [])])
      out.line`${style.yellow('!')} ${path}: ${why}`;
    for (const path of result.ambiguous) {
      out.line`${style.yellow('?')} ${path}: could be any of several moved files, so wn takes it as new; wn mv moves a file for certain`;
    }
    renderIgnored(result, out);
    if (result.without)
      out.line`this copy leaves out ${result.without.join(', ')}; see: wn config ${WITHOUT}`;
    renderInvalidFiles(result.invalid, out);
    for (const { folder, first, count } of result.skippedPatterns) {
      const which = count === 1 ? first : `${first} and ${count - 1} more`;
      out.line`${style.yellow('!')} ${folder}/: ignore patterns not applied, too slow or too many: ${which}`;
    }
    const { inUse = [] } = result;
    for (const { path, why } of inUse)
      out.line`${style.yellow('!')} ${path}: received changes wait, because ${why}`;
    const all = new Set(result.waiting);
    // Skips paths that the output has already explained.
    const explained = new Set([...result.denied, ...inUse].map(({ path }) => path));
    const waiting = result.waiting.filter(
      (path) => !isBelowAnyFolder(path, all) && !explained.has(path),
    );
    const incomplete = new Set(result.incomplete);
    for (const path of waiting.slice(0, WAITING_SHOWN)) {
      const why = incomplete.has(path)
        ? 'its newest content is not here yet; run wn sync with a copy that has it'
        : `received changes are not in the file yet; ${result.mayCommit ? 'wn commit tries again' : discardHint(path, false)}`;
      out.line`${style.yellow('!')} ${path}: ${why}`;
    }
    if (waiting.length > WAITING_SHOWN) {
      out.line`… and ${countWithNoun(waiting.length - WAITING_SHOWN, 'more path')}`;
    }
    const lacking = incompleteCommitsText(result.incompleteCommits);
    if (lacking !== null) out.line`${style.yellow('!')} ${lacking}`;
    renderOverriddenChanges(result.overridden, out);
    if (result.conflicts > 0) {
      out.line`${countWithNoun(result.conflicts, 'conflict')} open; see both versions: wn conflicts`;
    }
    for (const device of result.group?.rightless ?? []) {
      out.line`${style.yellow('!')} ${device} is still a voter on strong commits, though its right has ended: wn anchors remove ${device}`;
    }
    for (const line of result.early ?? []) out.line`${style.yellow('!')} ${line}`;
    if (result.pending > 0 && result.early === undefined) {
      out.line`${countWithNoun(result.pending, 'commit')} waiting for earlier commits, or for their time to come`;
    }
    if (result.held > 0)
      out.line`${countWithNoun(result.held, 'commit')} can’t be read by this version of wn; update it (see wn help update)`;
    if (result.unsettled > 0) {
      out.line`${style.yellow('!')} ${countWithNoun(result.unsettled, 'strong request')} without an answer; to find the outcome: wn commit --resume`;
    }
    renderRemotes(result, nowMs, out);
    renderBackground(result, nowMs, out);
  }
}

function renderIgnored({ ignored = [], unsynced }: StatusResult, out: TextOutput): void {
  for (const { path, why } of ignored) out.line`${path}: ${why}`;
  renderUnsyncedPaths(
    unsynced?.filter((path) => !ignored.some((each) => each.path === path)),
    out,
  );
}

function renderRemotes({ remotes, problems }: StatusResult, nowMs: number, out: TextOutput): void {
  for (const remote of remotes) {
    out.line(remoteStatusText(remote, nowMs, out.style.time));
    // `renderBackground` shows the failures of wn up and of a schedule.
    if (problems.some(({ kind, subject }) => kind === 'remote' && subject === remote.name))
      continue;
    const failure = syncFailureText(remote, nowMs);
    if (failure !== null) out.line`${out.style.yellow('!')} ${failure}`;
  }
}

function waitingIn(replica: Replica): Pick<StatusResult, 'pending' | 'held' | 'early'> {
  const { pending, held } = replica.view.waiting();
  if (pending === 0) return { pending, held };
  const { early, remade } = commitsWaitingForTime(replica);
  const warnings = [
    ...futureCommitWarnings(replica, early),
    ...entryWaitWarnings(replica),
    ...waitingMoveWarnings(replica),
  ];
  return { pending: pending - remade, held, ...(warnings.length > 0 && { early: warnings }) };
}

/** The latest expiry of these capabilities. Null if one never expires, or the list is empty. */
function lastEnd(rights: readonly SignedCap[]): string | null {
  const ends = rights.map(({ cap }) => cap.exp ?? Infinity);
  return ends.length === 0 ? null : showTimeOrNull(Math.max(...ends));
}

/**
 * Combines the changes below a folder that was added, deleted or moved as a whole. Returns the
 * remaining changes, each with the number of others that it covers.
 */
function byFolder(changes: readonly UncommittedChange[]): ReadonlyMap<UncommittedChange, number> {
  const byPath = new Map(changes.map((change) => [change.path, change]));
  const counts = new Map<UncommittedChange, number>();
  for (const each of changes) {
    let whole = each;
    for (let folder = above(whole); folder !== null; folder = above(folder)) whole = folder;
    counts.set(whole, (counts.get(whole) ?? -1) + 1);
  }
  return counts;

  function above({ path, change, from }: UncommittedChange): UncommittedChange | null {
    const folder = byPath.get(parentPath(path));
    if (folder?.change !== change) return null;
    const follows = folder.from === undefined || joinPath(folder.from, baseName(path)) === from;
    return follows ? folder : null;
  }
}
