/** Gives up the data that no copy can bring back, so that the workspace can go on without it. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { encodePayload } from '../../core/model/frame.js';
import { logId, type LogId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { commitsInRange } from '../history/change.js';
import { commitKey } from '../history/history.js';
import { stageSegments } from '../log/rewrite.js';
import { encodeSegment } from '../log/segment.js';
import { UNREPORTED_ERASURE } from '../purge/erasureState.js';
import type { Replica } from '../replica.js';
import { partlyHealedSegments } from './healSegments.js';

/**
 * Returns true if the history is shorter now. `forgetFiles` runs in that case, before anything may
 * write files again. The replica must have been opened with `heals`.
 */
export function acceptLoss(replica: Replica, forgetFiles: () => Promise<void>): Promise<boolean> {
  const { knownDamage, author, ports } = replica;
  return replica.transact(async () => {
    const { lacksCommits } = knownDamage;
    const healed = partlyHealedSegments(replica);
    // A rebuild can't tell that a log lacks its end.
    const damaged = knownDamage.state.segments.map(({ log }) => log);
    if (knownDamage.state.segments.length > 0 || knownDamage.isHistoryCut)
      refuseWithoutGenesis(replica);
    // The rebuild cuts the logs at their damage.
    if (healed.size > 0)
      await replica.renewAfterCut(() => stageSegments(ports.storage, [...healed.values()].flat()));
    else if (knownDamage.state.segments.length > 0) await replica.renewAfterCut();
    const cut = knownDamage.state.cutLogs.map(({ dev, epoch }) => logId(dev, epoch));
    const logs = [...new Set([...cut, ...damaged])];
    const streams = (await Promise.all(logs.map((log) => cutAtSignature(replica, log)))).flat();
    if (streams.length > 0)
      await replica.renewAfterCut(() => stageSegments(ports.storage, streams));
    // A copy that turns up later may still have the old end of this copy's log.
    if (logs.length > 0 && author.log !== null) await author.leaveLogIfAmong([author.log]);
    if (logs.length > 0) await forgetFiles();
    // The report of an erasure may be among the lost commits.
    if (lacksCommits && !replica.purges.isEmpty)
      await ports.storage.replace(UNREPORTED_ERASURE, new Uint8Array());
    await knownDamage.update({ segments: [], cutLogs: [], chunks: {} });
    return logs.length > 0;
  });
}

function refuseWithoutGenesis({ history, knownDamage, ws }: Replica): void {
  const at = history.find(ws);
  const isLost = knownDamage.state.segments.some(
    ({ log, missing }) => log === at?.log && missing[0]?.[0] === at.seq,
  );
  if (at !== null && (!isLost || knownDamage.replacements.has(commitKey(at)))) return;
  throw new WnError('damage', 'the workspace’s first commit is lost, and all others rest on it', {
    hint: say`your files are untouched; to start a new workspace with them: ${wn('init', { fresh: true })}`,
  });
}

/** Commits after a log's last signature can't be sent, so nothing may be built on them. */
async function cutAtSignature(
  { history, store }: Replica,
  log: LogId,
): Promise<readonly Uint8Array[]> {
  const record = history.log(log);
  if (record === null) return [];
  let end = record.stored.seq + 1;
  while (history.record({ log, seq: end - 1 })?.signed === false) end -= 1;
  if (end > record.stored.seq) return [];
  const from = history.record({ log, seq: end })!.position.segment;
  const segments = (await store.segments(record)).filter(({ first }) => first >= from);
  return segments.map(({ first }) => {
    const payloads = commitsInRange({ log, first, last: end - 1 }).map((at) =>
      encodePayload(history.commitOnce(at), history.place(at)),
    );
    return encodeSegment(history.place({ log, seq: first }), payloads);
  });
}
