/**
 * Finds late edits: their authors had void work in the file and didn't know of its revocation, and
 * the revoker didn't have the edits. Such an edit can bring void work back into a file that people
 * have already checked. Each copy looks for itself, since the author may run an older version.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import {
  commitsBeyond,
  frontierNow,
  includes,
  type CommitRef,
  type Frontier,
} from '../../repo/history/api.js';
import { nodeOpsInCommits } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { Revocations } from '../../repo/rights/api.js';
import { quarantineOf } from './adoptions.js';
import { addTakenOut, type TakenOutFile } from './takenOut.js';
import { commitMessageOf } from './undoMessage.js';

/** The frontier up to which this copy has looked for late edits. */
const PATH = 'tree/late-edits';
/** Looking at a few commits again costs less than a write after each update of the files. */
const RESCANNED_COMMITS_MAX = 64;

export const REPAIR_MESSAGE = 'repair texts that were edited on top of revoked work';

export interface NewRevocations {
  readonly revocations: Revocations['all'];
  /** The worknodes whose changes they have made void. */
  readonly nodes: readonly NodeId[];
}

/**
 * Records the files with new late edits, so that the user hears of them. Returns false if there are
 * none. Call it under the writer lock, before the files are written.
 */
export async function noteLateEdits(replica: Replica, fresh: NewRevocations): Promise<boolean> {
  const stored = decodeCheckedJson(await replica.ports.storage.read(PATH));
  const scanned = stored === null ? null : new Map(stored as [LogId, number][]);
  const { history } = replica;
  const added = scanned === null ? [] : [...commitsBeyond(history, frontierNow(history), scanned)];
  const suspects = added.filter((ref) => mayBeLate(replica, ref));
  const nodes = new Set([
    ...fresh.nodes,
    ...(scanned === null ? replica.dirtyNodes() : []),
    ...[...nodeOpsInCommits(replica, suspects)].map(({ node }) => node),
  ]);
  const found = [...nodes].flatMap((node) => {
    const path = replica.view.pathOf(node);
    if (path === null) return [];
    const voided = voidBelowLateEdits(replica, node, scanned ?? new Map(), fresh.revocations);
    return voided.map((ref) => ({ ref, path }));
  });
  const hasNews = await addTakenOut(replica, filesOf(replica, found));
  if (scanned === null || nodes.size > 0 || added.length > RESCANNED_COMMITS_MAX)
    await skipLateEdits(replica);
  return hasNews;
}

/** Keeps `noteLateEdits` from reporting the commits that this copy has now. */
export function skipLateEdits({ history, ports }: Replica): Promise<void> {
  return ports.storage.replace(PATH, encodeCheckedJson([...frontierNow(history)]), false);
}

/** False for almost all commits, so that a sync needn't read the history of their files. */
function mayBeLate(replica: Replica, ref: CommitRef): boolean {
  const { history, authority } = replica;
  if (history.record(ref)?.state !== 'live') return false;
  return (
    authority.revocations.all.some(
      ({ at }) => !history.inPast(at, ref) && !history.inPast(ref, at),
    ) || commitMessageOf(replica, ref) === REPAIR_MESSAGE
  );
}

/** The void commits of a worknode on which a late edit builds that hasn't been reported. */
function voidBelowLateEdits(
  replica: Replica,
  node: NodeId,
  scanned: Frontier,
  fresh: Revocations['all'],
): readonly CommitRef[] {
  const { history, authority } = replica;
  const edits: CommitRef[] = [];
  const voidByLog = new Map<LogId, CommitRef[]>();
  for (const { log, seq } of replica.index.opRefs(node)) {
    const ref = { log: history.logOfNumber(log), seq };
    const state = history.record(ref)?.state;
    if (state === 'dead') voidByLog.getOrInsertComputed(ref.log, () => []).push(ref);
    else if (state === 'live' && voidByLog.size > 0) edits.push(ref);
  }
  const isLate = (edit: CommitRef, voided: CommitRef): boolean => {
    const chain = authority.chainOf(history.commit(voided).header.cap ?? '');
    const isVoidedBy = (test: (one: Revocations['all'][number]) => boolean): boolean =>
      chain !== null && authority.revocations.of(chain, voided, test) !== null;
    if (!isVoidedBy((one) => !includes(scanned, edit) || fresh.includes(one))) return false;
    if (isVoidedBy(({ at }) => history.inPast(edit, at))) return false;
    if (!isVoidedBy(({ at }) => history.inPast(at, edit))) return true;
    // The repair of a late edit changes the text again, and may arrive long after that edit.
    return (
      commitMessageOf(replica, edit) === REPAIR_MESSAGE &&
      !isVoidedBy(({ at }) => at.log === edit.log)
    );
  };
  const unreported = fresh.length > 0 ? edits : edits.filter((edit) => !includes(scanned, edit));
  return [...voidByLog.values()].flatMap((commits) => {
    for (const edit of unreported.toReversed()) {
      if (!history.inPast(commits[0]!, edit)) continue;
      const voided = commits.findLast((ref) => history.inPast(ref, edit))!;
      if (isLate(edit, voided)) return voided;
    }
    return [];
  });
}

/** Leaves out void commits that somebody has adopted. */
function filesOf(
  replica: Replica,
  found: readonly { readonly ref: CommitRef; readonly path: string }[],
): readonly TakenOutFile[] {
  if (found.length === 0) return [];
  const { waiting } = quarantineOf(replica);
  return found.flatMap(({ ref: { log, seq }, path }) => {
    const change = waiting.find((one) => one.log === log && one.first <= seq && seq <= one.last);
    return change === undefined ? [] : { id: change.id, path, needsCheck: true };
  });
}
