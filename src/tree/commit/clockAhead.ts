/**
 * Handles commits from the future, which a clock that was ahead has stamped. Another process with
 * such a clock may have folded them here, and nobody could commit on top of them before their time.
 * So they are set aside before each commit. Commits of other devices become pending; this copy's
 * own are made again with the right time (`repo/restamp.ts`). `repo/intake.ts` holds back those
 * that arrive.
 */
import type { Signer } from '../../core/model/crypto.js';
import { hlcMs, type Hlc } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { CLOCK_AHEAD_MAX_MS, CLOCK_DRIFT_MAX_MS } from '../../core/limits.js';
import type { CommitRef } from '../../repo/history/api.js';
import {
  dropRestampedOriginals,
  restampCommits,
  wasRestamped,
  type RestampResult,
} from '../../repo/restamp.js';
import type { Replica } from '../../repo/replica.js';
import { restampedLogs } from '../../repo/fold/api.js';
import { renderNode } from '../text/renderFile.js';
import type { WorkCopy } from './workCopy.js';

/**
 * Finds commits from the future; `own` is the first in this copy's log. Null if there are none, or
 * if this machine's clock is behind.
 */
function findFutureCommits(
  replica: Replica,
  isTrusted: boolean,
  nowMs = replica.ports.clock.wallMs(),
): { own: CommitRef | null } | null {
  const { history, author } = replica;
  const all = firstAhead(replica, nowMs);
  const isOwn = ({ log }: CommitRef): boolean => log === author.log;
  const own = all.find(isOwn) ?? null;
  const others = all.filter((ref) => !isOwn(ref) && counts(replica, ref));
  if (own === null && others.length === 0) return null;
  const genesis = history.find(replica.ws);
  const isAll = all.some(({ log, seq }) => log === genesis?.log && seq <= genesis.seq);
  // If another device's clock agrees with the commits' times, this clock is the wrong one: it was
  // set back, or its battery is empty.
  const isBehind =
    own !== null && !isTrusted && others.some((ref) => confirms(replica, ref, own, nowMs));
  return isAll || isBehind ? null : { own };
}

/**
 * Counts this copy's folded commits that a device holds back if its clock says `nowMs`. Zero if the
 * history suggests that such a clock is behind.
 */
export function countOwnCommitsAhead(replica: Replica, nowMs: number): number {
  const { history, author } = replica;
  const log = author.log === null ? null : history.log(author.log);
  if (log === null || hlcMs(log.stored.lastTime) <= nowMs + CLOCK_AHEAD_MAX_MS) return 0;
  const own = findFutureCommits(replica, false, nowMs)?.own ?? null;
  return own !== null && counts(replica, own) ? log.folded - own.seq + 1 : 0;
}

/** Whether another device's commits suggest that this copy's own ones have the right time. */
function confirms(replica: Replica, other: CommitRef, own: CommitRef, nowMs: number): boolean {
  const { history, device } = replica;
  if (history.log(other.log)?.dev === device || wasRestamped(replica, other)) return false;
  const lastMs = ({ log }: CommitRef): number => hlcMs(history.log(log)?.stored.lastTime ?? 0n);
  const [theirs, ours] = [lastMs(other), lastMs(own)];
  // If the earlier of the two times is only minutes ahead, it will soon be in the past. Then it
  // counts as evidence only if the two times are close.
  const isNear = Math.min(theirs, ours) <= nowMs + CLOCK_DRIFT_MAX_MS;
  return !isNear || Math.abs(theirs - ours) <= CLOCK_AHEAD_MAX_MS;
}

/** The first commit of each log that is stamped later than a clock at `nowMs` allows. */
function firstAhead({ history }: Replica, nowMs: number): readonly CommitRef[] {
  const latestMs = nowMs + CLOCK_AHEAD_MAX_MS;
  const isAhead = (time: Hlc): boolean => hlcMs(time) > latestMs;
  return history.allLogs().flatMap((record) => {
    const { stored, firstSeq } = record;
    if (stored.seq < firstSeq || !isAhead(stored.lastTime)) return [];
    const log = history.logIdOf(record);
    let { seq } = stored;
    while (seq > firstSeq && isAhead(history.lastTimeOf({ log, seq: seq - 1 }))) seq -= 1;
    return [{ log, seq }];
  });
}

function counts({ history }: Replica, { log, seq }: CommitRef): boolean {
  return seq <= (history.log(log)?.folded ?? -1);
}

/**
 * Stops folding another copy's commits from the future once that copy has made them again with the
 * right time. Otherwise both versions would apply.
 */
export async function dropRestampedCommits(work: WorkCopy): Promise<void> {
  const { replica } = work;
  const isTwice = firstAhead(replica, replica.ports.clock.wallMs()).some(
    (ref) => counts(replica, ref) && wasRestamped(replica, ref),
  );
  if (!isTwice) return;
  await work.updateFiles();
  await replica.transact(async () => {
    await replica.renew();
    for (const made of restampedLogs(replica.history)) await dropRestampedOriginals(replica, made);
  });
}

/**
 * Call this before taking the lock for a commit. Returns how many of this copy's commits were made
 * again. `isTrusted`: the user says that this clock is right.
 */
export async function restampFutureCommits(work: WorkCopy, isTrusted = false): Promise<number> {
  const { replica } = work;
  if (findFutureCommits(replica, isTrusted) === null) return 0;
  // Writes all folded changes to disk, so that any later difference there is the user's edit.
  await work.updateFiles();
  return replica.transact(async () => {
    const { commits, left } = await setAside(replica, work.signer, isTrusted);
    await keepAsEdits(work, left);
    await work.updateFiles();
    return commits;
  });
}

const NOTHING: RestampResult = { commits: 0, left: new Set() };

async function setAside(
  replica: Replica,
  signer: () => Promise<Signer>,
  isTrusted: boolean,
): Promise<RestampResult> {
  const ahead = findFutureCommits(replica, isTrusted);
  if (ahead === null) return NOTHING;
  const { own } = ahead;
  await replica.renew();
  if (own === null) return NOTHING;
  const isDone = wasRestamped(replica, own);
  if (isDone) await replica.author.startNewLog();
  const remade = isDone ? NOTHING : await restampCommits(replica, own);
  await replica.flush(isDone ? null : await signer());
  await replica.author.keepPlace();
  const made = replica.history.log(replica.author.writingLog());
  if (!isDone && made !== null) await dropRestampedOriginals(replica, made);
  return remade;
}

/**
 * Records the shown version as the base of these files, so that their differences count as
 * uncommitted edits.
 */
async function keepAsEdits(work: WorkCopy, nodes: ReadonlySet<NodeId>): Promise<void> {
  if (nodes.size === 0) return;
  const { replica } = work;
  const state = await work.treeState();
  const put = [...nodes].flatMap((node) => {
    const entry = state.entryOf(node);
    const shown = entry === undefined ? null : renderNode(replica, node, entry.path);
    if (entry === undefined || shown?.type !== 'file') return [];
    return [{ ...entry, hash: shown.hash, base: shown.base, stamp: null }];
  });
  await state.store(replica, put);
}
