/** Reads the roster, wherever its records are stored. Each question reads only a few records. */
import { CAP_DEPTH_MAX } from '../../core/limits.js';
import type { CapId, DeviceId } from '../../core/model/ids.js';
import { decodeKnownCap, type ReceivedCap, type SignedCap } from '../cap.js';
import type { Enrolment, EnrolmentLookup } from '../enrolment.js';
import {
  foldedName,
  rosterRow,
  type MemberNumber,
  type RosterHead,
  type RosterKey,
  type RosterMember,
  type RosterProposal,
  type RosterRecord,
  type RosterRecordOf,
  type RosterRow,
} from './records.js';

/** A vote counts for so long after the first vote for the same changes. */
export const PROPOSAL_LIFE_MS = 14 * 24 * 3_600_000;

const decoded = new WeakMap<Enrolment, SignedCap>();

/** The enrolled capability, with its `enrolment`. */
export function capOfEnrolment(enrolment: Enrolment): SignedCap {
  const { id, cap, sig } = enrolment;
  return decoded.getOrInsertComputed(enrolment, () => ({
    id,
    cap: decodeKnownCap(cap),
    sig,
    enrolment,
  }));
}

export class Roster implements EnrolmentLookup {
  static readonly none = new Roster(() => undefined);

  private knownHead: RosterHead | null | undefined;

  /** The records must not change while this object is in use. */
  constructor(readonly recordAt: (row: RosterRow) => RosterRecord | undefined) {}

  /** Null if the workspace has no roster. */
  get head(): RosterHead | null {
    if (this.knownHead === undefined) this.knownHead = this.read('head', '');
    return this.knownHead;
  }

  get isStarted(): boolean {
    return this.head !== null;
  }

  protected read<Kind extends RosterRecord['record']>(
    kind: Kind,
    name: string | number,
  ): RosterRecordOf<Kind> | null {
    return (this.recordAt(rosterRow(kind, name)) as RosterRecordOf<Kind> | undefined) ?? null;
  }

  /** Also finds a removed member. */
  member(number: MemberNumber): RosterMember | null {
    return this.read('member', number);
  }

  /** The last member with this name, even a removed one. Ignores the case of ASCII letters. */
  memberNamed(name: string): RosterMember | null {
    const member = this.member(this.read('name', foldedName(name))?.member ?? 0);
    return member !== null && foldedName(member.name) === foldedName(name) ? member : null;
  }

  /** All members, oldest first, including removed ones. */
  *members(): Iterable<RosterMember> {
    for (let number = 1; number <= (this.head?.members ?? 0); number++) yield this.member(number)!;
  }

  /** Also finds an ended key. */
  key(key: DeviceId): RosterKey | null {
    return this.isStarted ? this.read('key', key) : null;
  }

  keysOf({ keys }: RosterMember): readonly RosterKey[] {
    return keys.flatMap((key) => this.key(key) ?? []);
  }

  enrolment(id: CapId): RosterRecordOf<'enrolment'> | null {
    return this.isStarted ? this.read('enrolment', id) : null;
  }

  capOf(id: CapId): ReceivedCap | null {
    const enrolment = this.enrolment(id);
    return enrolment && { known: true, ...capOfEnrolment(enrolment) };
  }

  /** The capabilities of a key that the roster hasn't ended, oldest first. Some may have expired. */
  capsOf({ caps }: RosterKey): readonly SignedCap[] {
    const enrolments = caps.flatMap((id) => this.enrolment(id) ?? []);
    return enrolments.filter(({ endings }) => endings.length === 0).map(capOfEnrolment);
  }

  /** The proposals that can still get a majority. */
  proposals(nowMs: number): readonly RosterProposal[] {
    return (this.head?.proposals ?? []).filter(({ timeMs }) => nowMs < timeMs + PROPOSAL_LIFE_MS);
  }

  /** The number of owners who make a majority. */
  get majority(): number {
    return Math.floor((this.head?.owners.length ?? 0) / 2) + 1;
  }

  /**
   * The capabilities above a member's, oldest first and without the root: at most the nearest
   * `most`. They convince a verifier that lacks the entry with the enrolment.
   */
  linksAbove({ cap }: SignedCap, most = CAP_DEPTH_MAX): readonly SignedCap[] {
    const links: SignedCap[] = [];
    for (let child = cap; child.isMember === true && links.length < most;) {
      const parent = this.enrolment(child.prf ?? '');
      if (parent === null || parent.sig === null) break;
      const link = capOfEnrolment(parent);
      links.push(link);
      child = link.cap;
    }
    return links.reverse();
  }
}
