/** Finds out whether received commits belong to another history of their log than the stored one. */
import { orNull } from '../../core/errors.js';
import { verifyCommit, type Commit } from '../../core/model/commit.js';
import { decodePayload, type FramePosition } from '../../core/model/frame.js';
import { logId } from '../../core/model/ids.js';
import type { CommitRef, History } from '../history/history.js';
import type { CommitRun } from '../history/transfer.js';
import { nextFramePosition } from '../log/segment.js';

export interface Rival {
  /** The run's first commit that contradicts the stored log. */
  readonly commit: Commit;
  /** The first stored commit after the fork. Null if the fork is before the run. */
  readonly branch: CommitRef | null;
}

/** Null unless the device's signature proves a fork. */
export function rivalIn(history: History, run: CommitRun): Rival | null {
  const log = logId(run.dev, run.epoch);
  const held = history.log(log);
  if (held === null || held.stored.id === '' || run.prev === held.stored.id) return null;
  const idAt = (seq: number): string | undefined => history.record({ log, seq })?.id;
  if (run.prev !== null && run.firstSeq > held.stored.seq + 1) return null;
  const commits = orNull(() => decodeAll(history, run)) ?? [];
  const index = commits.findIndex(({ id, header }) => id !== idAt(header.seq));
  const commit = commits[index];
  if (commit === undefined || commit.header.prev === held.stored.id) return null;
  if (!commits.slice(index).some(verifyCommit)) return null;
  const { seq, prev } = commit.header;
  if (prev === idAt(seq - 1)) return { commit, branch: { log, seq } };
  const beginsLog = index === 0 && run.prev === null;
  return { commit, branch: beginsLog ? { log, seq: held.firstSeq } : null };
}

function decodeAll({ ws }: History, run: CommitRun): readonly Commit[] {
  let place: FramePosition = { ...run, ws, seq: run.firstSeq };
  return run.payloads.map((payload) => {
    const commit = decodePayload(payload, place);
    place = nextFramePosition(commit, place);
    return commit;
  });
}
