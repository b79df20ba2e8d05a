/**
 * Puts the content into commits that are stored without it (`repo/history/incomplete.ts`). This moves later
 * records within their segment and changes what was folded, so the index is built again.
 */
import { checkCommit, type Commit } from '../core/model/commit.js';
import { orNull } from '../core/errors.js';
import { encodePayload } from '../core/model/frame.js';
import type { LogId } from '../core/model/ids.js';
import { segmentAt } from './damage/segments.js';
import { commitsInRange } from './history/change.js';
import { saveFormerText } from './index/formerTexts.js';
import type { CommitRef, History } from './history/history.js';
import { incompleteCommits, whyIncomplete } from './history/incomplete.js';
import { layOutSegment, stageSegments } from './log/rewrite.js';
import { whyForged, withStandIns } from './purge/standIns.js';
import type { Replica } from './replica.js';

/**
 * Completes the stored commits that `offered` has whole, and returns their number. An offered commit
 * needs no signature: its id covers the hash of its content, and must equal the stored id. The
 * caller holds the writer lock.
 */
export async function completeCommits(
  replica: Replica,
  offered: (at: CommitRef) => Commit | null,
): Promise<number> {
  const { history, ports } = replica;
  const whole = incompleteCommits(history).flatMap((at) => {
    const commit = orNull(() => offered(at));
    if (commit === null || commit.id !== history.record(at)?.id) return [];
    const isSound = whyIncomplete(commit) === null && orNull(() => checkCommit(commit)) !== null;
    const isAllowed = isSound && whyForged(replica.purges, commit) === null;
    return isAllowed ? [withStandIns(replica.purges, commit)] : [];
  });
  if (whole.length === 0) return 0;
  const streams = [...Map.groupBy(whole, ({ log }) => log)].flatMap(([log, commits]) => {
    const bySeq = new Map(commits.map((commit) => [commit.header.seq, commit]));
    const firsts = [...bySeq.keys()].map((seq) => history.record({ log, seq })?.position.segment);
    return [...new Set(firsts)].flatMap((first) =>
      completedSegment(history, log, first ?? 0, bySeq),
    );
  });
  const ops = whole.flatMap((commit) => checkCommit(commit)).flatMap((group) => group?.ops ?? []);
  for (const node of new Set(ops.flatMap((op) => (op.op === 'text' ? op.node : [])))) {
    const { document } = replica.view.record(node);
    if (document === null) continue;
    await saveFormerText(ports.storage, node, replica.fold.documents.text(node, document));
  }
  await replica.renew(() => stageSegments(ports.storage, streams));
  return whole.length;
}

/** The streams that replace the segment at `first`: several if the content makes it too long. */
function completedSegment(
  history: History,
  log: LogId,
  first: number,
  whole: ReadonlyMap<number, Commit>,
): readonly Uint8Array[] {
  const { last } = segmentAt(history, log, first)!;
  const commits = commitsInRange({ log, first, last }).map((at) => {
    const [stored, place] = [history.commit(at), history.place(at)];
    const { header, groups } = whole.get(at.seq) ?? stored;
    return { place, payload: encodePayload({ ...stored, header, groups }, place) };
  });
  return layOutSegment(commits).streams;
}
