/**
 * Makes a leader give way if the group can't decide with it, although it is still heard. Raft
 * doesn't notice that, because heartbeats have no time that a follower could refuse.
 *
 * Members put their wall clock into their answers. So a leader with a wrong clock knows that before
 * it writes an entry, which it could never take back.
 */
import type { Clock } from '../../core/ports.js';
import { LEADER_CLOCK_AHEAD_MAX_MS, RAFT_ELECTION_TICKS } from '../limits.js';
import { newMessage } from '../raft/messages.js';
import type { RaftNode } from '../raft/node.js';
import { NONE, type Message } from '../raft/types.js';
import { isMajority } from '../strong/configuration.js';
import type { Configuration, MemberId } from '../strong/types.js';

const TIME_BYTES = 6;
/** A new leader hears from all voters within this time, and only then judges its clock. */
const HAND_OVER_TICKS = RAFT_ELECTION_TICKS / 2;
/** A leader steps down if no append is answered for so long, and doesn't campaign for as long. */
const STEP_DOWN_TICKS = 3 * RAFT_ELECTION_TICKS;

export class LeadershipWatch {
  /** For each member, its wall clock minus our monotonic clock. Earlier versions tell no time. */
  private readonly offsetsMs = new Map<MemberId, number>();
  private readonly heardAtTick = new Map<MemberId, number>();
  private ticks = 0;
  private wrongClockTicks = 0;
  private unansweredTicks = 0;
  private restsUntilTick = 0;

  constructor(
    private readonly raft: RaftNode,
    private readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>,
    private readonly configuration: () => Configuration,
  ) {}

  /** Adds this member's time to an answer for a leader, in a field that Raft doesn't use there. */
  withTime(message: Message): Message {
    if (!carriesTime(message)) return message;
    const context = Buffer.alloc(TIME_BYTES);
    context.writeUIntBE(Math.max(0, Math.floor(this.clock.wallMs())), 0, TIME_BYTES);
    return { ...message, context };
  }

  /** Call this when a message arrives, since it may wait long for its batch. */
  heard(message: Message): void {
    const { type, from, context } = message;
    if (type === 'MsgAppResp') this.unansweredTicks = 0;
    if (!carriesTime(message)) return;
    this.heardAtTick.set(from, this.ticks);
    if (context.byteLength !== TIME_BYTES) return void this.offsetsMs.delete(from);
    const wallMs = Buffer.from(context).readUIntBE(0, TIME_BYTES);
    this.offsetsMs.set(from, wallMs - this.clock.monotonicMs());
  }

  /** True while this leader should keep requests for a voter with a better clock. */
  get hasWrongClock(): boolean {
    return this.betterClocks().length > 0;
  }

  /** Runs in place of Raft's tick. */
  tick(): void {
    const { raft } = this;
    this.ticks += 1;
    // The log of a former leader is the longest, so it would win an election with its refused entries.
    if (this.ticks >= this.restsUntilTick || raft.raft.lead !== NONE) raft.tick();
    const { role, log, id } = raft.raft;
    const leads = role === 'leader';
    const better = leads ? this.betterClocks() : [];
    this.wrongClockTicks = better.length > 0 ? this.wrongClockTicks + 1 : 0;
    this.unansweredTicks = leads && log.committed < log.lastIndex() ? this.unansweredTicks + 1 : 0;
    const successor = better.find((other) => this.isAnswering(other));
    if (this.unansweredTicks >= STEP_DOWN_TICKS) {
      raft.stepDown();
      this.restsUntilTick = this.ticks + STEP_DOWN_TICKS;
    } else if (this.wrongClockTicks >= HAND_OVER_TICKS && successor !== undefined) {
      raft.step(newMessage('MsgTransferLeader', { from: successor, to: id }));
    }
  }

  /**
   * The voters that should lead instead, the one with the nearest clock first. Voters refuse the
   * entries of a clock that is ahead. Under a clock that is behind, the log rejects new requests.
   */
  private betterClocks(): readonly MemberId[] {
    const { raft, clock, offsetsMs } = this;
    const ownMs = clock.wallMs() - clock.monotonicMs();
    const aheadMs = (id: MemberId): number => (offsetsMs.get(id) ?? ownMs) - ownMs;
    const isAhead = (id: MemberId): boolean => aheadMs(id) > LEADER_CLOCK_AHEAD_MAX_MS;
    const isBehind = (id: MemberId): boolean => aheadMs(id) < -LEADER_CLOCK_AHEAD_MAX_MS;
    const accepts = (id: MemberId): boolean =>
      id === raft.raft.id || (this.isAnswering(id) && !isBehind(id));
    const configuration = this.configuration();
    const voters = configuration.voters.map(({ id }) => id);
    const nearestFirst = (a: MemberId, b: MemberId): number =>
      Math.abs(aheadMs(a)) - Math.abs(aheadMs(b));
    if (!isMajority(configuration, accepts)) return voters.filter(isBehind).sort(nearestFirst);
    const isOutvoted = isMajority(configuration, (id) => this.isAnswering(id) && isAhead(id));
    return isOutvoted ? voters.filter(isAhead).sort(nearestFirst) : [];
  }

  private isAnswering(id: MemberId): boolean {
    return this.ticks - (this.heardAtTick.get(id) ?? -Infinity) <= RAFT_ELECTION_TICKS;
  }
}

function carriesTime({ type }: Message): boolean {
  return type === 'MsgHeartbeatResp' || type === 'MsgVoteResp';
}
