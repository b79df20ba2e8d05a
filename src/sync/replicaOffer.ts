/**
 * What a replica offers to its peers, worked out once for all sessions of a process: its version
 * vector, and the newest runs, which all followers ask for one after the other.
 */
import type { LogId } from '../core/model/ids.js';
import { SYNC_FRAME_BYTES_MAX } from '../core/limits.js';
import {
  incompleteCommits,
  type AdvertisedLogHead,
  type RunWithEndTime,
} from '../repo/history/api.js';
import type { LogKey } from '../repo/log/api.js';
import type { ReplicaState } from '../repo/replicaState.js';
import {
  advertisedLogHeads,
  advertisedHeadOf,
  runsMissingFromPeer,
  untilRewritten,
} from '../repo/runs.js';
import {
  applyDifference,
  EMPTY_VECTOR,
  logKey,
  sharingWith,
  vectorOf,
  type HeadsVector,
} from './session/have.js';

/** Followers are at few different positions. Each answer has at most the size of a frame. */
const ANSWERS_KEPT_MAX = 16;

const offers = new WeakMap<ReplicaState, ReplicaOffer>();

export function offerOf(replica: ReplicaState): ReplicaOffer {
  return offers.getOrInsertComputed(replica, () => new ReplicaOffer(replica));
}

class ReplicaOffer {
  private current = EMPTY_VECTOR;
  private purgeOrders: unknown = null;
  private rewrites = 0;
  /** Recent results of `runsBeyond`, by its arguments. Each change of a log makes a new map. */
  private answers = new Map<string, readonly RunWithEndTime[]>();

  constructor(private readonly replica: ReplicaState) {}

  /** `advertisedLogHeads` as a vector. It shares the unchanged parts with earlier results. */
  vector(): HeadsVector {
    const { history, purges, rewrites } = this.replica;
    const isRewritten = rewrites !== this.rewrites || purges.all !== this.purgeOrders;
    const changed = history.takeChangedLogs();
    if (!isRewritten && changed?.size === 0) return this.current;
    this.answers = new Map();
    this.rewrites = rewrites;
    // If the index can't be read now, the next call starts afresh.
    this.purgeOrders = null;
    this.current =
      isRewritten || changed === null || incompleteCommits(history).length > 0
        ? sharingWith(vectorOf(advertisedLogHeads(history)), this.current)
        : applyDifference(this.current, this.headsOf(changed));
    this.purgeOrders = purges.all;
    return this.current;
  }

  /** Like `runsMissingFromPeer`, for some logs. Stops at damage. */
  *runsBeyond(
    theirs: readonly AdvertisedLogHead[],
    among: readonly LogKey[],
  ): Iterable<RunWithEndTime> {
    this.vector();
    const { answers, replica } = this;
    const question = [...among.map(logKey), ...theirs.map(showHead)].join();
    const known = answers.get(question);
    if (known !== undefined) {
      yield* untilRewritten(replica, known);
      return;
    }
    const runs: RunWithEndTime[] = [];
    let bytes = question.length;
    for (const run of runsMissingFromPeer(replica, theirs, true, among)) {
      for (const payload of run.payloads) bytes += payload.byteLength;
      if (bytes <= SYNC_FRAME_BYTES_MAX) runs.push(run);
      yield run;
    }
    // A read that has met damage may get further next time.
    const isSound = !replica.knownDamage.isAny && !replica.knownDamage.hasSuspects;
    if (bytes > SYNC_FRAME_BYTES_MAX || !isSound) return;
    if (answers.size >= ANSWERS_KEPT_MAX) answers.clear();
    answers.set(question, runs);
  }

  private headsOf(logs: Iterable<LogId>): HeadsVector {
    const records = [...logs].flatMap((log) => this.replica.history.log(log) ?? []);
    return vectorOf(records.flatMap(advertisedHeadOf));
  }
}

function showHead(head: AdvertisedLogHead): string {
  return `${logKey(head)} ${head.seq} ${head.head}`;
}
