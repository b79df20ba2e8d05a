/**
 * Lists and adopts work in quarantine: commits that arrived after their author's right had been
 * revoked.
 */
import { nonEmpty } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { hlcToHex } from '../../core/model/hlc.js';
import { showId, type DeviceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { commitsInRange, type CommitRef } from '../../repo/history/api.js';
import { nodeOpsInCommits, stateWithVerdicts } from '../../repo/past/api.js';
import { type RevokedChange } from '../../repo/upkeep/api.js';
import type { Replica } from '../../repo/replica.js';
import { adoptRevokedChanges } from '../../tree/history/adopt.js';
import { quarantineOf, type Quarantine } from '../../tree/history/adoptions.js';
import { compareViews } from '../../tree/history/changes.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import {
  commitResult,
  notUndonePartResult,
  partlyIfSkipped,
  type CommitCommandResult,
  type NotUndonePartResult,
} from '../results/committed.js';
import { fileDiffResult, type FileDiffResult } from '../results/fileDiff.js';
import {
  descending,
  isSortKey,
  pageOf,
  type Page,
  type PageOptions,
  type SortKey,
} from '../results/paging.js';
import { partlyIf, type Outcome } from '../workspace/outcome.js';
import { auditEventBaseOf, type AuditEventBase } from './audit.js';
import type { Ending } from './revoke.js';

export interface QuarantineItem extends AuditEventBase {
  /** Current or last paths of the changed files. */
  readonly paths: readonly string[];
}

/** Newest first. */
export function listQuarantine(replica: Replica, options: PageOptions): Page<QuarantineItem> {
  const keyOf = ({ hlc, id }: RevokedChange): SortKey => [hlcToHex(hlc), id];

  const page = pageOf(quarantineOf(replica).waiting, keyOf, descending, isSortKey, options);
  return { ...page, items: page.items.map((change) => quarantineItem(replica, change)) };
}

export interface VoidedEarlier {
  /** Changes that `--since` has made void although their stamps are earlier. Oldest first. */
  readonly voidedEarlier?: readonly QuarantineItem[];
}

/**
 * Call this before a revocation, and the returned function after it. Only the user can tell honest
 * work that this copy got late from a thief's backdated work.
 */
export function watchVoidedEarlier(replica: Replica, since: Ending['since']): () => VoidedEarlier {
  if (since === null) return () => ({});
  const before = new Set(quarantineOf(replica).waiting.map(({ id }) => id));
  return () => {
    const earlier = quarantineOf(replica).waiting.filter(
      ({ id, hlc }) => hlc <= since.time && !before.has(id),
    );
    return nonEmpty({
      voidedEarlier: earlier.toReversed().map((change) => quarantineItem(replica, change)),
    });
  };
}

function quarantineItem(replica: Replica, change: RevokedChange): QuarantineItem {
  const nodes = new Set(
    [...nodeOpsInCommits(replica, commitsInRange(change))].map(({ node }) => node),
  );
  const paths = [...nodes].map((node) => lastKnownPath(replica.view, node));
  return {
    ...auditEventBaseOf(replica, { log: change.log, seq: change.last }),
    paths: [...new Set(paths)].sort(),
  };
}

export interface QuarantinedDiff {
  readonly files: readonly FileDiffResult[];
  readonly adopted: boolean;
}

/**
 * Compares files before and after a commit in quarantine, as its author saw them. Also works for
 * adopted commits. Null if the commit isn't in quarantine. The caller must flush its own commits
 * first.
 */
export function quarantinedDiff(replica: Replica, ref: CommitRef): QuarantinedDiff | null {
  const { waiting, adopted, standIns } = quarantineOf(replica);
  const all = [...waiting, ...adopted];
  const change = all.find((each) => holds(each, ref));
  if (change === undefined) return null;
  const own = commitsInRange(change);
  const seen = all
    .filter(
      (each) => each !== change && replica.history.inPast({ log: each.log, seq: each.last }, ref),
    )
    .flatMap(commitsInRange);
  const before = stateWithVerdicts(replica, seen, standIns);
  const after = stateWithVerdicts(replica, [...seen, ...own], standIns);
  const touched = new Set([...nodeOpsInCommits(replica, own)].map(({ node }) => node));
  const files = compareViews(before, after, touched, undefined).map(({ diff }) =>
    fileDiffResult(diff),
  );
  return { files, adopted: adopted.includes(change) };
}

function holds({ log, first, last }: RevokedChange, ref: CommitRef): boolean {
  return log === ref.log && first <= ref.seq && ref.seq <= last;
}

/** Some commits, all commits of a device, or all. */
export type AdoptSelection =
  | { readonly commits: readonly CommitRef[] }
  | { readonly device: DeviceId | null };

export interface AdoptCommandResult extends CommitCommandResult {
  readonly adopted: readonly string[];
  /** Parts that others have changed since. Their version stays. */
  readonly notAdopted: readonly NotUndonePartResult[];
  /** Commits that can't be adopted here. */
  readonly left: readonly { readonly commit: string; readonly why: string }[];
}

/** Exit code 3 if something wasn't adopted. */
export async function adoptSelected(
  work: WorkCopy,
  wanted: AdoptSelection,
): Promise<Outcome<AdoptCommandResult>> {
  const { replica } = work;
  const done = await adoptRevokedChanges(work, (quarantine) => chosen(replica, quarantine, wanted));
  const result = {
    ...commitResult(done),
    adopted: done.adopted.map(({ id }) => showId(id)),
    notAdopted: done.notAdopted.map(notUndonePartResult),
    left: done.left.map(({ change, why }) => ({ commit: showId(change.id), why })),
  };
  if (result.notAdopted.length + result.left.length === 0) return partlyIfSkipped(result);
  return partlyIf(result, 'some changes were not adopted; the rest were');
}

function chosen(
  replica: Replica,
  quarantine: Quarantine,
  wanted: AdoptSelection,
): readonly RevokedChange[] {
  const { waiting } = quarantine;
  if ('commits' in wanted) {
    return [...new Set(wanted.commits.map((ref) => changeOf(replica, quarantine, ref)))];
  }
  const { device } = wanted;
  return waiting.filter(({ log }) => device === null || replica.history.log(log)?.dev === device);
}

/** Throws `invalid` for a commit that isn't in quarantine. */
function changeOf(
  { history }: Replica,
  { waiting, adopted }: Quarantine,
  ref: CommitRef,
): RevokedChange {
  const isIn = (change: RevokedChange): boolean => holds(change, ref);
  const found = waiting.find(isIn);
  if (found !== undefined) return found;
  const record = history.record(ref);
  const name = showId(record?.id ?? '').slice(0, 10);
  if (adopted.some(isIn)) {
    throw new WnError('invalid', `${name} is adopted already`, {
      safe: 'nothing was changed',
      hint: say`${wn('log')} names the commit that did it, and ${wn('undo')} takes that back`,
    });
  }
  const why =
    record?.state === 'live' ? 'it counts' : 'it is void for another reason than a revoked right';
  throw new WnError('invalid', `${name} can’t be adopted: ${why}`, {
    safe: 'nothing was changed',
    hint: say`see ${wn('quarantine list')}, and for what else is void: ${wn('audit')}`,
  });
}
