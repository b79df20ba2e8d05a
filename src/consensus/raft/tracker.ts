/**
 * The active configuration, with the progress and vote of each member. `confChange.ts` computes new
 * configurations.
 */
import { EMPTY_CONF, membersOf } from './confChange.js';
import { Inflights, Progress, type InflightLimits } from './progress.js';
import { quorumCommitted, quorumVote, type VoteResult } from './quorum.js';
import type { ConfState, Index, RaftId } from './types.js';

export class ProgressTracker {
  conf: ConfState = EMPTY_CONF;
  /** Progress of every member, ascending by id. */
  progress: ReadonlyMap<RaftId, Progress> = new Map();
  readonly #votes = new Map<RaftId, boolean>();

  constructor(private readonly limits: InflightLimits) {}

  /** Activates `conf`. Members in `kept` keep their progress. */
  switchTo(conf: ConfState, kept: ReadonlySet<RaftId>, lastIndex: Index): void {
    const learners = new Set(conf.learners);
    const progress = new Map<RaftId, Progress>();
    for (const id of membersOf(conf)) {
      const known = kept.has(id) ? this.progress.get(id) : undefined;
      const member = known ?? new Progress(Math.max(lastIndex, 1), new Inflights(this.limits));
      member.isLearner = learners.has(id);
      progress.set(id, member);
    }
    this.conf = conf;
    this.progress = progress;
  }

  /** True if a single voter decides alone. */
  get isSingleton(): boolean {
    return this.conf.voters.length === 1 && this.conf.votersOutgoing.length === 0;
  }

  /**
   * Returns the last index that a quorum has stored. Whether it may be committed depends on its
   * term.
   */
  committed(): Index {
    return quorumCommitted(this.conf, (id) => this.progress.get(id)?.match);
  }

  /** Returns true if a quorum was heard from since the last check. */
  quorumActive(): boolean {
    const active = new Map<RaftId, boolean>();
    for (const [id, { isLearner, recentActive }] of this.progress) {
      if (!isLearner) active.set(id, recentActive);
    }
    return quorumVote(this.conf, active) === 'won';
  }

  resetVotes(): void {
    this.#votes.clear();
  }

  /** Records a vote. Only a member's first answer counts. */
  recordVote(id: RaftId, granted: boolean): void {
    if (!this.#votes.has(id)) this.#votes.set(id, granted);
  }

  tally(): VoteResult {
    return quorumVote(this.conf, this.#votes);
  }
}
