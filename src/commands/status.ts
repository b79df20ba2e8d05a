/** Shows changes since the last commit, and the state of this copy. */
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { diagnose, type Diagnosis } from '../app/findings/diagnosis.js';
import { readFilesStatus, type FilesStatus } from '../app/findings/fileFindings.js';
import type { CopyFinding } from '../app/findings/finding.js';
import { findingsIn, readStoredStatus, type StoredStatus } from '../app/findings/listFindings.js';
import { mergeEqual, NAMES_SHOWN } from '../app/findings/mergeEqual.js';
import { withFailedSyncs } from '../app/findings/roomFindings.js';
import { remoteStatusText } from '../app/remotes/lag.js';
import { matchesDevice } from '../app/results/deviceSearch.js';
import { listOverriddenChanges, type OverriddenChangeResult } from '../app/results/overridden.js';
import { styleFor } from '../cli/output.js';
import { renderBackground } from '../cli/render/background.js';
import { renderNotices } from '../cli/render/notices.js';
import { untoldFindings } from '../app/findings/presentNotices.js';
import { renderFindingLines } from '../cli/render/findings.js';
import {
  renderUnsyncedFolders,
  otherFindings,
  renderNextSteps,
  renderRemoteSummary,
} from '../cli/render/statusScreen.js';
import { stoppedScheduleFindings } from '../app/schedule/stoppedSchedule.js';
import { renderShortStatus, type ShortStatusOptions } from '../cli/render/shortStatus.js';
import { shortStatusFlags, shortStatusOptions } from '../cli/options/shortStatusFlags.js';
import { showId } from '../core/model/ids.js';
import { wn } from '../core/hints/commandLine.js';
import { printText } from '../core/phrase.js';
import { OmittedFolders, ONLY, WITHOUT } from '../repo/omittedFolders.js';
import {
  baseName,
  joinPath,
  parentPath,
  isBelowAnyFolder,
  matchesPathFilter,
} from '../tree/paths/names.js';
import type { UncommittedChange } from '../tree/scan/uncommitted.js';
import { firstFew } from '../core/text/firstFew.js';
import { shortStateId } from '../core/text/tagName.js';
import { withUnsentWork } from '../app/remotes/unsentWork.js';
import { commandName } from '../core/hints/commandName.js';
import { ResultWithExitCode, type Outcome } from '../app/workspace/outcome.js';
import { EXIT } from '../core/errors.js';
import { triggerLine, triggerStatuses, type TriggerStatus } from '../jobs/triggers/status.js';
import type { Replica } from '../repo/replica.js';

interface StatusResult extends FilesStatus, StoredStatus {
  readonly frontier: readonly string[];
  /** The folders that this copy leaves out. Absent if there are none. */
  readonly without?: readonly string[];
  readonly only?: readonly string[];
  /** The tag of `receive.tag`. */
  readonly follows?: string;
  /** The state that the followed tag names. */
  readonly release?: string;
  /** The name of that release, if `wn deploy` has made it. */
  readonly build?: string;
  /** This copy's deletes and renames that other people's work undid, until the user resolves them. */
  readonly overridden: readonly OverriddenChangeResult[];
  readonly triggers?: readonly TriggerStatus[];
  readonly findings: readonly CopyFinding[];
}

const MARKS = { added: 'A', modified: 'M', deleted: 'D', moved: 'R' } as const;

export default class Status extends WnCommand<typeof Status, StatusResult> {
  static override readonly summary = 'Show uncommitted changes';
  static override readonly purpose = 'files';
  static override readonly description =
    'Lists added, modified, deleted and moved files, files that wn refuses to commit, and edits ' +
    'that need wn commit --strong. It also ' +
    'shows how many commits you and your remotes lack, as of the last sync with each, and why ' +
    'that sync failed, if it did. It says if the schedule has stopped, and has a line for each trigger. After wn up, it ' +
    'shows each other device: how it is reached, how far behind it is, or why it can’t be reached. ' +
    'The command ' +
    'changes no file of yours and waits for no lock.\n\n' +
    'With --check, wn exits with 4 if any work waits: a change that is uncommitted, left out or ' +
    'held back, an open conflict, a commit or content that hasn’t reached the files, a strong ' +
    'request without an answer, a right that has ended, or a remote that isn’t up to date, ' +
    'still lacks a file’s content, or failed at the last sync.';
  static override readonly args = {
    path: Args.string({
      multiple: true,
      description:
        'Only this path and everything below it. Names the rules that ignore files there.',
    }),
  };
  static override readonly flags = {
    all: Flags.boolean({
      description: 'Give each device and each finding a line, as in a pipe.',
    }),
    device: Flags.string({
      helpValue: 'TEXT',
      description: 'Of the other devices, show only those with this text in their name or id.',
    }),
    ...shortStatusFlags,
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
    'wn status docs/',
    'wn status --json',
    'wn status --check --max-lag 1d',
  ];
  static override readonly result =
    '{clean, changes: [{path, change, from?}], mayCommit, mayCommitUntil, mayRead, mayReadUntil, refused, denied, ambiguous, invalid, skippedPatterns, unsynced?, ignored?: [{path, reason, why}], keptBack?: [{path, reason, why}], packages?: [{path, line}], waiting, incomplete, inUse?: [{path, reason, why}], blocked?: [{path, hint, ignored}], disputed?: [{path, reason, why}], without?: [folder], only?: [folder], follows?: tag, release?: state, build?, incompleteCommits?, frontier, pending, early?: [text], held, heldBack?, pendingCommits?: [{message, files, since, isDisputed, commitWith, dropWith}], needStrong?: [{path, reason, why}], leftOut?: [{path, kind, reason, why, …} as refused in wn commit], conflicts, uncommittedConflicts?, disputedTogether?: {folder, paths}, overridden: [{path, kind, wanted, by, byName, hint}], group: {commit, voters, spare, rightless?: [device]}, unsettled, lost?: [{file, from, entries}], remotes: [{name, url, learned?, ahead, behind, lastOkAt, lockedAt?, refusedAt?, sending?: [{path, percent}], failure?: {at, code, message, hint?, refusal?, outOfReach?}}], elsewhere?: [{name, isRemote, unwritten: [{path, why}], total, failure}], silentServers?: [{name, tag}], failedServers?: [{name, tag, release, outcome, isCurrent}], up: off|running|stopped, devices: [{device, name, connected, nearby?, remote?, through?, way, rttMs, behind, ahead, sending?, lastSeenAt, lastCommitAt, error}], problems: [{kind, subject, message, hint?, since, isByCheck?}], typedOver, staleSaves?: [path], triggers?: [{trigger, state: idle|due|conflict|unapproved|stopped|unknown, lastRun: {job, state}, unapproved?: [commit], next}], findings: [{kind, check, level: warning|problem, holdsWork, subject, message, repair, line}]}';

  #diagnosis: Diagnosis | null = null;

  #short: ShortStatusOptions | null = null;

  protected async execute(): Promise<Outcome<StatusResult>> {
    const repository = await this.repository();
    const { replica } = repository;
    const under =
      repository.existing(this.args.path ?? []) ?? (this.flags.ignored ? [''] : undefined);
    const files = await readFilesStatus(repository, under, {
      isFull: this.flags.check,
      isGlance: true,
    });
    this.#short = await shortStatusOptions(repository, files, this.flags, under);
    const shared = await readStoredStatus(repository);
    const stored = { ...shared, conflicts: shared.conflicts + (files.uncommittedConflicts ?? 0) };
    const listed = findingsIn(repository, files, stored, {
      maxLagMs: this.flags['max-lag'],
      ...(!this.context.json && { showTimeAs: styleFor(this.context).time }),
    });
    // A shell's prompt asks for the short form, and shouldn't wait for the schedulers.
    const ofSchedule = this.#short ? [] : await stoppedScheduleFindings(this.context, repository);
    const findings = [...listed, ...ofSchedule];
    const omitted = new OmittedFolders(replica);
    const without = omitted.paths.filter(
      (folder) =>
        matchesPathFilter(folder, under) ||
        under?.some((path) => matchesPathFilter(path, [folder])),
    );
    if (styleFor(this.context).isPlain && !this.context.json && !this.#short) {
      stored.remotes = await withUnsentWork(replica, stored.remotes);
      this.#diagnosis = diagnose(repository, stored);
    }
    const { name: follows, release, build } = repository.work.followed;
    const triggers = this.#short ? [] : await this.triggers(replica, stored);
    const result = {
      ...files,
      ...stored,
      devices: stored.devices.filter(({ device, name }) =>
        matchesDevice(this.flags.device ?? '', { device, names: [name] }),
      ),
      frontier: replica.view.frontier().map(showId),
      ...(without.length > 0 && { without }),
      ...(omitted.chosen.length > 0 && { only: omitted.chosen }),
      ...(follows !== null && { follows }),
      ...(release !== null && { release }),
      ...(build !== null && { build }),
      overridden: stored.conflicts === 0 ? [] : listOverriddenChanges(repository),
      ...(triggers.length > 0 && { triggers }),
      findings: [
        ...withFailedSyncs(findings, stored.remotes),
        ...(await untoldFindings(repository)),
      ],
    };
    const against = this.flags.check ? findings.filter(({ holdsWork }) => holdsWork) : [];
    if (against.length === 0) return result;
    const messages = mergeEqual(against).map(({ message }) => printText(message));
    const message = firstFew(messages, NAMES_SHOWN, '; ');
    return new ResultWithExitCode(result, EXIT.conditionNotMet, message);
  }

  private async triggers(
    replica: Replica,
    { remotes }: StoredStatus,
  ): Promise<readonly TriggerStatus[]> {
    const syncedMs = Math.max(0, ...remotes.map(({ lastOkAt }) => Date.parse(lastOkAt ?? '') || 0));
    const { time: showTime } = styleFor(this.context);
    return triggerStatuses(replica, { syncedMs, ...(!this.context.json && { showTime }) });
  }

  protected render(result: StatusResult, out: TextOutput): void {
    if (this.#short !== null) return renderShortStatus(result, this.#short, out);
    const { style } = out;
    const nowMs = this.context.clock.wallMs();
    const diagnosis = this.#diagnosis;
    const hasAccess = diagnosis?.cause !== 'access';
    if (diagnosis !== null) out.prose(diagnosis.message);
    if (!style.isPlain) {
      if (result.clean) out.line('nothing changed since the last commit');
    } else if (!result.clean) out.line('Not committed:');
    else if (hasAccess) out.line('Nothing changed since the last commit.');
    for (const [{ path, change, from }, inside] of byFolder(result.changes)) {
      const mark = style[change === 'deleted' ? 'red' : 'green'](MARKS[change]);
      const what = (from === undefined ? [path] : [from, path]).map(style.path).join(' → ');
      out.line`${style.isPlain ? '  ' : ''}${mark} ${what}${inside === 0 ? '' : style.dim(`  with ${inside} in it`)}`;
    }
    const rest = style.isPlain && !this.flags.all ? renderUnsyncedFolders(result, out) : result;
    renderIgnored(rest, out);
    renderOmittedFolders(result, out);
    const at = result.release === undefined ? '' : `, which is at ${shortStateId(result.release)}`;
    const build = result.build === undefined ? '' : ` (build ${result.build})`;
    if (result.follows !== undefined)
      out.line`this copy follows the tag ${result.follows}${at}${build}`;
    for (const trigger of result.triggers ?? []) out.prose(triggerLine(trigger));
    renderNotices({ overridden: result.overridden }, out);
    const { all, device } = this.flags;
    const showsDetails = all || device !== undefined;
    if (style.isPlain) {
      renderFindingLines(otherFindings(rest, diagnosis), out, all);
      renderRemoteSummary(result, diagnosis, out);
    } else renderFindingsAndRemotes(result, nowMs, out, all);
    if (device !== undefined && result.devices.length === 0)
      out.prose`${commandName('up')} has met no device that matches ${device}; to search all members: ${wn('device list', ['NAME'])}`;
    else if (showsDetails || diagnosis === null || diagnosis.cause === 'away')
      renderBackground(result, nowMs, out, showsDetails);
    if (style.isPlain) renderNextSteps(result, diagnosis, out);
  }
}

function renderIgnored(
  { ignored = [], unsynced = [], findings }: StatusResult,
  out: TextOutput,
): void {
  const explained = new Set(ignored.map(({ path }) => path));
  for (const { path, why } of ignored)
    if (!isBelowAnyFolder(path, explained)) out.prose`${out.style.path(path)}: ${why}`;
  for (const { kind, subject } of findings) if (kind === 'stopped_syncing') explained.add(subject);
  renderNotices({ unsynced: unsynced.filter((path) => !explained.has(path)) }, out);
}

/** What concerns a remote follows the line with its state, and the background comes last. */
function renderFindingsAndRemotes(
  { findings, remotes }: StatusResult,
  nowMs: number,
  out: TextOutput,
  showsAll: boolean,
): void {
  const isLast = ({ check }: CopyFinding): boolean => check === 'remotes' || check === 'service';
  const render = (some: readonly CopyFinding[]): void => renderFindingLines(some, out, showsAll);
  render(findings.filter((each) => !isLast(each)));
  let rest = findings.filter(isLast);
  for (const remote of remotes) {
    out.prose(remoteStatusText(remote, nowMs, out.style.time));
    render(rest.filter(({ subject }) => subject === remote.name));
    rest = rest.filter(({ subject }) => subject !== remote.name);
  }
  render(rest);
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

function renderOmittedFolders(result: StatusResult, out: TextOutput): void {
  if (result.only)
    out.prose`of the folders, this copy has only ${result.only.join(', ')}; see: ${wn('config', [ONLY])}`;
  const { only = [''], without = [] } = result;
  const named = without.filter((folder) => only.some((each) => matchesPathFilter(folder, [each])));
  if (named.length > 0)
    out.prose`this copy leaves out ${named.join(', ')}; see: ${wn('config', [WITHOUT])}`;
}
