/** Looks up the group's other members and their addresses. */
import { setBounded } from '../../core/collections.js';
import { STRONG_MEMBERS_MAX } from '../limits.js';
import { membersOf } from '../strong/configuration.js';
import type { Member, MemberId } from '../strong/types.js';
import type { Overlay } from './overlay.js';

export class MemberDirectory {
  /**
   * Members that recently sent us a Raft message. If our log lags, our configuration may not list
   * them yet, but we must be able to reply.
   */
  private readonly callers = new Map<MemberId, Member>();

  constructor(
    private readonly own: MemberId,
    private readonly overlay: Overlay,
  ) {}

  met(caller: Member): void {
    this.callers.delete(caller.id);
    setBounded(this.callers, caller.id, caller, STRONG_MEMBERS_MAX);
  }

  /** Includes members that are about to leave, because the change may need their votes. */
  others(): readonly Member[] {
    const members = this.overlay.configurations.flatMap(membersOf);
    const known = new Map(members.map((member) => [member.id, member]));
    known.delete(this.own);
    return [...known.values()];
  }

  /** Returns null for an unknown member. */
  find(id: MemberId): Member | null {
    for (const configuration of this.overlay.configurations) {
      const member = membersOf(configuration).find((one) => one.id === id);
      if (member !== undefined) return member;
    }
    return this.callers.get(id) ?? null;
  }
}
