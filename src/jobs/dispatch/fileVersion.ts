/**
 * Tracks the newest changes that aren't about jobs. A worker whose copy has these changes sees the
 * same files and revocations as a copy that has everything.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { Effect } from '../../consensus/strong/types.js';
import { stampedOps } from '../../core/model/commit.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { isPlaceholderWrite } from '../../core/model/strong.js';
import { sleep } from '../../core/retry.js';
import { nodeAffectedByOp } from '../../repo/fold/api.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { SharedReplica } from '../../sync/shared.js';
import { currentReplicaPosition, type ReplicaPosition } from '../../app/live/changes.js';
import { readJobField } from '../client/load.js';
import { JOB_SPEC_FIELD } from '../../core/model/jobFiles.js';
import { isJobsFolder } from '../../tree/history/jobRecords.js';
import { FILE_BESIDE_JOB } from '../model/job.js';
import type { VersionOfFiles } from './messages.js';

/**
 * The search goes back through at most this many entries, or commits of one log. Anything older
 * counts as a change, so that a new leader needn't read the whole history.
 */
const SEARCHED_MAX = 20_000;
/** The search gives way to other work after this time, so that the voter's heartbeats go on. */
const SLICE_MS = 10;

export class FileVersionTracker {
  private position: ReplicaPosition = { frontier: new Map(), strong: 0 };
  private readonly commits = new Map<LogId, number>();
  private strong = 0;

  constructor(
    private readonly shared: SharedReplica,
    private readonly ledger: Ledger,
  ) {}

  get version(): VersionOfFiles {
    return { commits: [...this.commits].map(([log, seq]) => ({ log, seq })), strong: this.strong };
  }

  /** True if the version has changed. */
  async update(): Promise<boolean> {
    const { replica } = this.shared;
    const before = this.position;
    const now = await this.shared.read(() => currentReplicaPosition(replica));
    let hasChanged = false;
    for (const [log, last] of now.frontier) {
      const known = before.frontier.get(log) ?? (replica.history.log(log)?.firstSeq ?? 0) - 1;
      if (last <= known) continue;
      const seq = await this.newest(known, last, (seq) => commitMatters(replica, { log, seq }));
      if (seq !== null) this.commits.set(log, seq);
      hasChanged ||= seq !== null;
    }
    const index = await this.newest(before.strong, now.strong, (at) => {
      const { outcome } = this.ledger.settled(at);
      return outcome.outcome === 'accepted' && entryMatters(replica, outcome.effects);
    });
    this.strong = index ?? this.strong;
    this.position = now;
    return hasChanged || index !== null;
  }

  /** The greatest number after `after` and up to `last` that matters. */
  private async newest(
    after: number,
    last: number,
    matters: (at: number) => boolean,
  ): Promise<number | null> {
    const { clock } = this.shared.replica.ports;
    let at = last;
    while (at > after) {
      const isFound = await this.shared.read(() => {
        const untilMs = clock.monotonicMs() + SLICE_MS;
        for (; at > after && clock.monotonicMs() < untilMs; at--) {
          if (last - at >= SEARCHED_MAX || matters(at)) return true;
        }
        return false;
      });
      if (isFound) return at;
      if (at > after) await sleep(clock, 0);
    }
    return null;
  }
}

function commitMatters(replica: Replica, ref: CommitRef): boolean {
  const commit = replica.history.commit(ref);
  const groups = replica.fold.groups.of(commit);
  if (groups.includes(null)) return true;
  return stampedOps(commit, groups).some((stamped) => {
    const { op } = stamped.op;
    if (op === 'seen') return false;
    // A device that has joined introduces itself. An offer carries the rights that it needs.
    if (op === 'grant' || op === 'device') return commit.header.prev !== null;
    const node = nodeAffectedByOp(commit, stamped);
    return node === null || !belongsToJob(replica, node);
  });
}

/** The placeholders that reserve names and mark deletes go with the entry's other effects. */
function entryMatters(replica: Replica, effects: readonly Effect[]): boolean {
  const others = effects.filter((effect) => !isPlaceholderWrite(effect));
  return (others.length > 0 ? others : effects).some((effect) => effectMatters(replica, effect));
}

function effectMatters(replica: Replica, effect: Effect): boolean {
  if (effect.effect === 'claimed' || effect.effect === 'ended') return false;
  if (effect.effect === 'configured' || effect.effect === 'roster') return true;
  return !belongsToJob(replica, effect.node);
}

/** True for a job's file and the files beside it, but not for other files in the jobs' folder. */
function belongsToJob(replica: Replica, node: NodeId): boolean {
  const { created, placed } = replica.view.record(node);
  if (created === null || !isJobsFolder(replica, created.parent)) return false;
  if (placed !== null && (placed.parent !== created.parent || placed.name !== created.name))
    return false;
  return FILE_BESIDE_JOB.test(created.name) || readJobField(replica, node, JOB_SPEC_FIELD) !== null;
}
