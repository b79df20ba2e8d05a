/** The parts of `wn status` that a plain screen words differently: access, remotes and next steps. */
import type { FilesStatus } from '../../app/findings/fileFindings.js';
import type { CopyFinding, FindingKind } from '../../app/findings/finding.js';
import type { StoredStatus } from '../../app/findings/listFindings.js';
import { MISSING_KEY_HINT } from '../../app/remotes/lag.js';
import { newAnchorHintSuffix } from '../../app/remotes/advice.js';
import type { RemoteStatus } from '../../app/remotes/remotes.js';
import { countWithNoun } from '../../app/results/counted.js';
import { namesInProse } from '../../app/results/inWords.js';
import type { AccessEnd } from '../../app/rights/accessEnd.js';
import { groupBy } from '../../core/collections.js';
import type { TextOutput } from '../output.js';

interface CopyStatus extends FilesStatus, StoredStatus {
  readonly follows?: string;
  readonly findings: readonly CopyFinding[];
}

export interface EndedAccess extends AccessEnd {
  /** The workspace's name. */
  readonly name: string;
}

const CAUSED_BY_ENDED_ACCESS: ReadonlySet<FindingKind> = new Set([
  'right_ended',
  'refused_device',
  'missing_key',
  'sync_failed',
  'commit_failed',
  'no_way',
  'up_stopped',
]);

export function renderEndedAccess({ name, how, at }: EndedAccess, out: TextOutput): void {
  const when = at === null ? '' : ` ${out.style.when(at).replace(/^(?=\d{4}-)/, 'on ')}`;
  if (how === 'left') out.prose`This device left "${name}"${when}. Your files no longer sync.`;
  else {
    const what = how === 'expired' ? `ended${when}` : 'was revoked';
    out.prose`Your access to "${name}" ${what}. Your files stay, but no longer sync.`;
  }
}

/** The findings that neither `renderEndedAccess` nor `renderRemoteSummary` explains. */
export function otherFindings(
  { findings, remotes }: CopyStatus,
  ended: EndedAccess | null,
): readonly CopyFinding[] {
  const failed = new Set(remotes.filter(({ failure }) => failure).map(({ name }) => name));
  return findings.filter(({ kind, subject }) =>
    ended ? !CAUSED_BY_ENDED_ACCESS.has(kind) : kind !== 'sync_failed' || !failed.has(subject),
  );
}

/** Remotes in the same state share a line. */
export function renderRemoteSummary(status: CopyStatus, out: TextOutput): void {
  const { when, yellow } = out.style;
  const { working, failing } = remotesToShow(status);
  const distanceOf = ({ ahead, behind, lastOkAt }: RemoteStatus): string =>
    lastOkAt === null ? 'never' : `${ahead} ${behind}`;
  for (const group of groupBy(working, distanceOf).values()) {
    const { ahead, behind } = group[0]!;
    const names = namesOf(group);
    const oldest = group.flatMap(({ lastOkAt }) => lastOkAt ?? []).sort()[0];
    const todo = [
      ...(ahead > 0 ? [`${countWithNoun(ahead, 'commit')} to send to`] : []),
      ...(behind > 0 ? [`${countWithNoun(behind, 'commit')} to receive from`] : []),
    ].join(', and ');
    if (oldest === undefined) out.prose`Not synced with ${names} yet.`;
    else if (todo === '') out.prose`In sync with ${names}, as of ${when(oldest)}.`;
    else out.prose`${todo} ${names}. Last sync: ${when(oldest)}.`;
  }
  for (const group of groupBy(failing, causeOf).values()) {
    const { refusedAt, lockedAt, failure } = group[0]!;
    const [mark, names] = [yellow('!'), namesOf(group)];
    if (lockedAt !== undefined)
      out.prose`${mark} This device can’t read part of ${names}; ${MISSING_KEY_HINT}`;
    else if (refusedAt !== undefined) {
      const isNew = group.every(({ lastOkAt }) => lastOkAt === null);
      const otherCause = isNew ? newAnchorHintSuffix(group[0]!) : '';
      out.prose`${mark} This device is refused by ${names}; ask for a new right: wn request${otherCause}`;
    } else out.prose`${mark} The last sync with ${names} failed: ${failure!.message}`;
  }
}

export function renderNextSteps(
  status: CopyStatus,
  ended: EndedAccess | null,
  out: TextOutput,
): void {
  if (ended?.how === 'left') return out.nextStep('To come back', 'wn join TICKET');
  if (ended !== null) return out.nextStep('To ask for a new right', 'wn request');
  const { working, failing } = remotesToShow(status);
  if (failing.some(({ refusedAt, lockedAt }) => (refusedAt ?? lockedAt) === undefined))
    out.nextStep('To find the repair', 'wn doctor');
  if (status.up === 'running') return;
  const isLagging = ({ ahead, behind, lastOkAt }: RemoteStatus): boolean =>
    ahead + behind > 0 || lastOkAt === null;
  if (!hasChangesToCommit(status)) {
    if (working.some(isLagging)) out.nextStep('To sync', 'wn sync');
  } else if (working.length > 0) out.nextStep('To commit and send', 'wn sync -m MESSAGE');
  else out.nextStep('To commit', 'wn commit -m MESSAGE');
}

/** Changes that an ordinary commit leaves out have findings, which name their own next step. */
function hasChangesToCommit(status: CopyStatus): boolean {
  const { changes, denied, needStrong = [], heldBack, mayCommit, follows } = status;
  if (!mayCommit || heldBack !== undefined || follows !== undefined) return false;
  const hindered = new Set([...denied, ...needStrong].map(({ path }) => path));
  return changes.some(({ path }) => !hindered.has(path));
}

/** Leaves out the anchors that get this copy's commits through another remote. */
function remotesToShow({ remotes, findings }: CopyStatus): {
  readonly working: readonly RemoteStatus[];
  readonly failing: readonly RemoteStatus[];
} {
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
  return namesInProse(remotes.map(({ name }) => name));
}
