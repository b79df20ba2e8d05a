/**
 * Manages a group's members through ordinary requests: adds, promotes and removes members, and
 * replaces those with damaged disks.
 */
import type {
  MembershipChange,
  Configuration,
  MemberId,
} from '../../../src/consensus/strong/types.js';
import { isJoint } from '../../../src/consensus/strong/configuration.js';
import type { Seeded } from '../../sim/random.js';
import { add, CREATOR } from '../strong/fixtures.js';
import type { Cluster } from './cluster.js';
import type { Machine } from './machine.js';

const TIMEOUT_MS = 5_000;

export class Membership {
  constructor(
    private readonly cluster: Cluster,
    private readonly random: Seeded,
    private readonly voters: number,
  ) {}

  private get configuration(): Configuration | null {
    return this.cluster.watcher.latest?.configuration ?? null;
  }

  /** Returns false for members that were removed or not added yet. */
  has({ id }: Machine): boolean {
    return this.ids().includes(id);
  }

  /**
   * Returns true if a removed member may shut down. As with `wn anchors remove`, most of the others
   * must know of its removal.
   */
  mayGo(machine: Machine): boolean {
    const { configuration } = this;
    if (configuration === null || this.has(machine)) return false;
    // An uncertain entry may have added the member, and its log may count already.
    if (machine.id >= (this.cluster.watcher.latest?.nextMember ?? 0)) return false;
    const { voters, index } = configuration;
    const know = voters.filter(
      ({ id }) => (this.cluster.machines.get(id)?.ledger?.head().index ?? 0) >= index,
    );
    return know.length > voters.length / 2;
  }

  /** Returns the current members. */
  members(): Machine[] {
    return this.ids().map((id) => this.cluster.machine(id));
  }

  private ids(): readonly MemberId[] {
    const { configuration } = this;
    if (configuration === null) return [];
    const { voters, outgoing, learners } = configuration;
    return [...new Set([...voters, ...outgoing, ...learners].map(({ id }) => id))];
  }

  /** Requests the next change at `machine`. */
  act({ member }: Machine): string | null {
    const change = this.next();
    if (change === null || member === null) return null;
    const signed = this.cluster.signed(CREATOR, [{ action: 'configure', changes: [change] }]);
    for (const answer of member.submit([signed], TIMEOUT_MS)) answer.catch(() => undefined);
    if (change.change !== 'add') return `is asked to ${change.change} ${change.id}`;
    const { id } = change.member;
    const joining = this.cluster.machine(id);
    if (joining.isDown) void joining.start();
    return `is asked to add ${id}`;
  }

  private next(): MembershipChange | null {
    const { configuration, random } = this;
    if (configuration === null || isJoint(configuration)) return null;
    const { voters, learners } = configuration;
    const [learner] = learners;
    if (learner !== undefined) {
      return { change: random.chance(0.8) ? 'promote' : 'remove', id: learner.id };
    }
    const isEnough = voters.length >= this.voters;
    if (voters.length > 1 && (voters.length > this.voters || (isEnough && random.bool()))) {
      return { change: 'remove', id: random.pick(voters).id };
    }
    return add(this.cluster.watcher.latest?.nextMember ?? 0);
  }
}
