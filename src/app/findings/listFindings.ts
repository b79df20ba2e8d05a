/**
 * The one list of findings, for `wn status`, `wn doctor`, scheduled runs, the board and the metrics. It comes
 * from this copy alone, and takes no lock. Anything new that can hold work up belongs in it: give
 * it a kind in `finding.ts`, and find it in the file for its source.
 */
import {
  privacyChanges,
  privacyAdvice,
  type PrivacyChange,
} from '../../tree/commit/privacyChanges.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import type { LiveProblem } from '../live/problems.js';
import { readTroubleElsewhere, type Elsewhere } from '../remotes/fileTrouble.js';
import { fullRemotes } from '../remotes/noRoom.js';
import { remoteStatuses, type RemoteStatus } from '../remotes/remotes.js';
import { countWithNoun } from '../results/counted.js';
import type { Repository } from '../workspace/repository.js';
import { backgroundFindings, problemFinding } from './backgroundFindings.js';
import { backgroundStatus, type BackgroundStatus } from './backgroundStatus.js';
import { deliveryFindings } from './deliveryFindings.js';
import { fileFindings, readFilesStatus, type FilesStatus } from './fileFindings.js';
import { finding, type CopyFinding, findingOfAdvice } from './finding.js';
import { historyFindings, readHistoryStatus, type HistoryStatus } from './historyFindings.js';
import { hookFindings } from './hookFindings.js';
import { ownerFindings } from './ownerFindings.js';
import { elsewhereFindings, remoteFindings, type LagOptions } from './remoteFindings.js';
import { withRoomAsCause } from './roomFindings.js';
import { staleSaveFindings } from './staleSaveFindings.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { nonEmpty } from '../../core/collections.js';
import { isServer } from '../delivery/ownReport.js';
import { loneContentsAdvice } from '../remotes/loneContents.js';

/** All that is known of a copy without a scan of its folder. Empty lists of `Elsewhere` are absent. */
export interface StoredStatus extends HistoryStatus, BackgroundStatus, Partial<Elsewhere> {
  readonly conflicts: number;
  readonly remotes: readonly RemoteStatus[];
}

export interface FindingOptions extends LagOptions {
  /** Formats the times that people read. */
  readonly showTimeAs?: (iso: string) => string;
  /** The problems of the caller's own live workspace. */
  readonly problems?: readonly LiveProblem[];
}

export async function listFindings(
  repository: Repository,
  options?: FindingOptions,
): Promise<readonly CopyFinding[]> {
  const files = await readFilesStatus(repository);
  return findingsIn(repository, files, await readStoredStatus(repository), options);
}

/** For a process that keeps the workspace open. Its own problems stand in for a scan. */
export async function liveFindings(
  live: LiveWorkspace,
  stored?: StoredStatus,
): Promise<readonly CopyFinding[]> {
  const { repository, problems } = live;
  return await live.read(async () =>
    findingsIn(repository, null, stored ?? (await readStoredStatus(repository)), {
      problems: problems.all,
    }),
  );
}

export async function readStoredStatus(repository: Repository): Promise<StoredStatus> {
  const { replica } = repository;
  const { elsewhere, failedServers, silentServers } = await readTroubleElsewhere(repository);
  return {
    ...(await readHistoryStatus(replica)),
    conflicts: countConflicts(replica),
    remotes: await remoteStatuses(replica),
    ...nonEmpty({ elsewhere, failedServers, silentServers }),
    ...(await backgroundStatus(repository)),
  };
}

/** Without `files`, the problems that live workspaces have recorded stand in for a scan. */
export function findingsIn(
  repository: Repository,
  files: FilesStatus | null,
  stored: StoredStatus,
  { showTimeAs, problems = [], ...lag }: FindingOptions = {},
): readonly CopyFinding[] {
  const { replica } = repository;
  const { conflicts, remotes } = stored;
  const all = [...problems, ...stored.problems];
  const isRefusing = files === null ? all.some(({ isByCheck }) => isByCheck) : !files.clean;
  const recorded = all
    // The hook has its own record of a refusal, which is also right once the user has committed.
    .filter(({ isByCheck }) => isByCheck !== true)
    .filter(({ kind }) => files === null || (kind !== 'held_back' && kind !== 'left_out'))
    .map(problemFinding);
  // A live workspace has its own record of a commit that failed.
  const isRecorded = stored.problems.some(({ kind }) => kind === 'commit');
  const full = fullRemotes(repository);
  const lone = loneContentsAdvice(replica);
  const ofFiles = (files === null ? [] : fileFindings(repository, files)).map((each) =>
    withRoomAsCause(each, full),
  );
  return [
    ...ownerFindings(repository),
    ...ofFiles.filter(({ kind }) => !(isRecorded && kind === 'commit_failed')),
    ...hookFindings(repository, isRefusing),
    ...elsewhereFindings(stored, isServer(repository)),
    ...deliveryFindings(repository, files !== null),
    ...(conflicts > 0 ? [conflictsFinding(conflicts)] : []),
    ...staleSaveFindings(replica),
    ...privacyChanges(replica).map(privacyFinding),
    ...historyFindings(replica, stored, showTimeAs),
    ...withRecorded(
      remoteFindings(replica.config, remotes, replica.ports.clock.wallMs(), lag, full),
      recorded,
    ),
    ...(lone === null ? [] : [findingOfAdvice('lone_content', lone)]),
    ...backgroundFindings(stored, remotes.length > 0),
  ];
}

/** Lasts only while no command has said it, as after a commit of `wn up`. */
function privacyFinding(change: PrivacyChange): CopyFinding {
  const { message, repair: undo } = privacyAdvice(change);
  const repair = say`if you meant that, run: ${wn('commit')}; ${undo}`;
  return finding('privacy_change', { subject: change.path, message, repair });
}

function conflictsFinding(count: number): CopyFinding {
  const message = `${countWithNoun(count, 'conflict')} open`;
  return finding('conflicts', { message, repair: say`see both versions: ${wn('conflicts')}` });
}

/**
 * A failed sync in the background is recorded twice. The record of the process has the hint, and
 * that of the remote decides whether the failure holds work up.
 */
function withRecorded(
  ofRemotes: readonly CopyFinding[],
  recorded: readonly CopyFinding[],
): readonly CopyFinding[] {
  const twinIn = (all: readonly CopyFinding[], { kind, subject }: CopyFinding) =>
    all.find((other) => kind === 'sync_failed' && other.kind === kind && other.subject === subject);
  const isFull = ({ kind, subject }: CopyFinding): boolean =>
    kind === 'sync_failed' &&
    ofRemotes.some((it) => it.kind === 'no_room' && it.subject === subject);
  return [
    ...ofRemotes.map((each) => ({ ...each, line: twinIn(recorded, each)?.line ?? each.line })),
    ...recorded
      .filter((each) => twinIn(ofRemotes, each) === undefined && !isFull(each))
      .map((each) => (each.kind === 'sync_failed' ? { ...each, holdsWork: false } : each)),
  ];
}
