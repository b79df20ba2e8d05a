/** The parts of `wn status` that a plain screen words differently: remotes and next steps. */
import { wn } from '../../core/hints/commandLine.js';
import { explains, type Diagnosis } from '../../app/findings/diagnosis.js';
import { type FilesStatus, hasChangesToCommit } from '../../app/findings/fileFindings.js';
import type { CopyFinding } from '../../app/findings/finding.js';
import type { StoredStatus } from '../../app/findings/listFindings.js';
import { onlyAwaitsConflicts } from '../../app/remotes/fileTrouble.js';
import { MISSING_KEY_HINT } from '../../app/remotes/lag.js';
import { newAnchorHintSuffix } from '../../app/remotes/advice.js';
import type { RemoteStatus } from '../../app/remotes/remotes.js';
import { countWithNoun } from '../../app/results/counted.js';
import { namesInProse } from '../../app/results/inWords.js';
import type { TextOutput } from '../output.js';
import { unsentFilesText } from '../../app/remotes/openUploads.js';
import { unsentText } from '../../app/remotes/unsentWork.js';
import { orNull } from '../../core/errors.js';
import { parseAddressOfKind } from '../../app/remotes/connect/address.js';
import { say } from '../../core/phrase.js';
import { matchesPathFilter, parentPath } from '../../tree/paths/names.js';

interface CopyStatus extends FilesStatus, StoredStatus {
  readonly follows?: string;
  readonly findings: readonly CopyFinding[];
}

/** The findings that neither the diagnosis nor `renderRemoteSummary` explains. No room is a cause. */
export function otherFindings(
  { findings, remotes, elsewhere = [] }: CopyStatus,
  diagnosis: Diagnosis | null,
): readonly CopyFinding[] {
  const failed = new Set(remotes.filter(({ failure }) => failure).map(({ name }) => name));
  const holding = new Set(elsewhere.filter(onlyAwaitsConflicts).map(({ name }) => name));
  return findings
    .filter(({ kind, subject }) => kind !== 'unwritten_elsewhere' || !holding.has(subject))
    .filter((each) => !explains(diagnosis, each))
    .filter(({ kind, subject }) => kind !== 'sync_failed' || !failed.has(subject))
    .sort((a, b) => Number(b.kind === 'no_room') - Number(a.kind === 'no_room'));
}

/** Gives one line to each folder in which several files no longer sync. Returns the status without those files. */
export function renderUnsyncedFolders<Status extends CopyStatus>(
  status: Status,
  out: TextOutput,
): Status {
  const { findings, unsynced = [] } = status;
  const isUntold = ({ kind }: CopyFinding): boolean => kind === 'stopped_syncing';
  const untold = new Set(findings.filter(isUntold).map(({ subject }) => subject));
  const left = new Set([...unsynced, ...untold]);
  for (const paths of Map.groupBy([...left], (path) => path.split('/', 1)[0]).values()) {
    if (paths.length === 1) continue;
    let folder = paths[0]!;
    for (const path of paths)
      while (!matchesPathFilter(path, [folder])) folder = parentPath(folder);
    const clear = paths.some((path) => untold.has(path))
      ? say`; to clear this notice: ${wn('commit')}`
      : '';
    out.prose`${paths.length} files in ${out.style.path(folder)} no longer sync, because .wnignore names them; each device keeps its own versions${clear}`;
    for (const path of paths) left.delete(path);
  }
  return {
    ...status,
    unsynced: unsynced.filter((path) => left.has(path)),
    findings: findings.filter((each) => !isUntold(each) || left.has(each.subject)),
  };
}

/** Remotes in the same state share a line. */
export function renderRemoteSummary(
  status: CopyStatus,
  diagnosis: Diagnosis | null,
  out: TextOutput,
): void {
  const { when, yellow } = out.style;
  const { working, failing } = remotesToShow(status, diagnosis);
  for (const { name, unwritten } of status.elsewhere?.filter(onlyAwaitsConflicts) ?? []) {
    const paths = out.pathsInProse(unwritten.map(({ path }) => path));
    out.prose`${name} keeps its version of ${paths} until the conflict is resolved.`;
  }
  const distanceOf = ({ ahead, behind, lastOkAt }: RemoteStatus): string =>
    lastOkAt === null ? 'never' : `${ahead} ${behind}`;
  for (const remote of status.remotes)
    if (remote.sending !== undefined)
      out.prose`Still to send to ${nameWithHost(remote)}: ${unsentFilesText(remote.sending)}.`;
  const isSending = status.remotes.some(({ sending }) => sending !== undefined);
  for (const group of Map.groupBy(working, distanceOf).values()) {
    const { ahead, behind } = group[0]!;
    const names = namesOf(group);
    const oldest = group.flatMap(({ lastOkAt }) => lastOkAt ?? []).sort()[0];
    const todo = [
      ...(ahead > 0 ? [`${unsentText(group)} to send to`] : []),
      ...(behind > 0 ? [`${countWithNoun(behind, 'commit')} to receive from`] : []),
    ].join(', and ');
    if (oldest === undefined) out.prose`Not synced with ${names} yet.`;
    else if (todo !== '') out.prose`${todo} ${names}. Last sync: ${when(oldest)}.`;
    else if (!isSending) out.prose`In sync with ${names}, as of ${when(oldest)}.`;
  }
  for (const group of Map.groupBy(failing, causeOf).values()) {
    const { refusedAt, lockedAt, failure } = group[0]!;
    const [mark, names] = [yellow('!'), namesOf(group)];
    if (lockedAt !== undefined)
      out.prose`${mark} This device can’t read part of ${names}; ${MISSING_KEY_HINT}`;
    else if (refusedAt !== undefined) {
      const isNew = group.every(({ lastOkAt }) => lastOkAt === null);
      const otherCause = isNew ? newAnchorHintSuffix(group[0]!) : '';
      out.prose`${mark} This device is refused by ${names}; ask for a new right: ${wn('request')}${otherCause}`;
    } else out.prose`${mark} The last sync with ${names} failed: ${failure!.message}`;
    if (group.every(({ ahead }) => ahead > 0)) out.prose`  ${unsentText(group)} to send there.`;
  }
}

export function renderNextSteps(
  status: CopyStatus,
  diagnosis: Diagnosis | null,
  out: TextOutput,
): void {
  if (diagnosis?.repair) return out.nextStep(diagnosis.repair.purpose, diagnosis.repair.command);
  const { working, failing } = remotesToShow(status, diagnosis);
  if (failing.some(({ refusedAt, lockedAt }) => (refusedAt ?? lockedAt) === undefined))
    out.nextStep('To find the repair', wn('doctor'));
  if (status.up === 'running') return;
  const isLagging = ({ ahead, behind, lastOkAt, sending }: RemoteStatus): boolean =>
    ahead + behind > 0 || lastOkAt === null || sending !== undefined;
  if (!isCommitNext(status)) {
    if (working.some(isLagging)) out.nextStep('To sync', wn('sync'));
    else if (status.findings.some((each) => each.holdsWork && explains(diagnosis, each)))
      out.nextStep('To try again', wn('sync'));
  } else if (working.length > 0) out.nextStep('To commit and send', wn('sync', { m: 'MESSAGE' }));
  else out.nextStep('To commit', wn('commit', { m: 'MESSAGE' }));
}

function isCommitNext(status: CopyStatus): boolean {
  const { heldBack, mayCommit, follows } = status;
  return mayCommit && heldBack === undefined && follows === undefined && hasChangesToCommit(status);
}

/** Leaves out the remotes of the diagnosis, full ones, and anchors that get commits through another remote. */
function remotesToShow(
  { remotes: all, findings }: CopyStatus,
  diagnosis: Diagnosis | null,
): {
  readonly working: readonly RemoteStatus[];
  readonly failing: readonly RemoteStatus[];
} {
  const full = findings.filter(({ kind }) => kind === 'no_room').map(({ subject }) => subject);
  const remotes = all
    .filter(({ name }) => diagnosis?.remotes.includes(name) !== true)
    .filter(({ name, failure }) => !(failure?.noRoom && full.includes(name)));
  const unsynced = findings.filter(({ kind }) => kind === 'unsynced').map(({ subject }) => subject);
  const working = remotes.filter((remote) => causeOf(remote) === null);
  const hasReachedOne = working.some(({ learned, lastOkAt }) => learned && lastOkAt !== null);
  const isServed = ({ name, learned, lastOkAt, ahead }: RemoteStatus): boolean =>
    learned === true &&
    (unsynced.includes(name) ? lastOkAt === null && hasReachedOne : lastOkAt === null || ahead > 0);
  const direct = working.filter((remote) => !isServed(remote));
  return {
    working: direct.length > 0 ? direct : working,
    failing: remotes.filter((remote) => causeOf(remote) !== null),
  };
}

/** Null for a remote whose last sync worked. */
function causeOf({ lockedAt, refusedAt, failure }: RemoteStatus): string | null {
  if (lockedAt !== undefined) return 'locked';
  return refusedAt === undefined ? (failure?.message ?? null) : 'refused';
}

function namesOf(remotes: readonly RemoteStatus[]): string {
  return namesInProse(remotes.map(nameWithHost));
}

/** Each copy has its own name for an anchor, so colleagues recognize the anchor by its host. */
function nameWithHost({ name, url }: RemoteStatus): string {
  const host = orNull(() => parseAddressOfKind('wn', url, '/'))?.host ?? name;
  return host === name ? name : `${name} (${host})`;
}
