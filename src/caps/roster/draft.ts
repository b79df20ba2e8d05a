/** The roster while a request changes it. Nothing here checks a right; `rules.ts` does. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import type { CapId, DeviceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { RIGHT_BITS } from '../acts.js';
import { capCovers } from '../attenuate.js';
import { capId, encodeCap, ticketNonce, type Cap, type SignedCap } from '../cap.js';
import type { KeyKind, MemberRole, RosterCut } from '../enrolment.js';
import type { RosterChange } from './changes.js';
import {
  foldedName,
  rowOfRecord,
  type RosterHead,
  type RosterKey,
  type RosterMember,
  type RosterProposal,
  type RosterRecord,
  type RosterRow,
} from './records.js';
import { Roster } from './roster.js';
import type { MemberTerms } from './terms.js';

/** What the rules need to know about a request and its entry. */
export interface RosterRequest {
  readonly index: number;
  readonly timeMs: number;
  /** The capability that the request cites. Its holder signs the new capabilities. */
  readonly by: SignedCap;
  /** The workspace's roots. */
  readonly roots: readonly SignedCap[];
  /** 16 bytes, hex: the nonce of the new capabilities. */
  readonly nonce: string;
  readonly cut: RosterCut | null;
  /** Returns the signature of the next new capability. */
  readonly signatureOf: (id: CapId, cap: Cap) => Uint8Array;
}

export function rosterRefusal(
  code: 'denied' | 'invalid' | 'exists' | 'not_found' | 'too_large',
  message: string,
  next = say`see all members: ${wn('member list')}`,
): WnError {
  return new WnError(code, message, { safe: 'nothing was changed', hint: next });
}

/** A later ending may have an earlier cut, as when a theft is noticed late. */
const ENDINGS_MAX = 8;

const EMPTY_HEAD: RosterHead = {
  record: 'head',
  owners: [],
  recovery: null,
  proposals: [],
  members: 0,
  controlChangedAt: 0,
  ownersChangedAt: 0,
};

export class RosterDraft extends Roster {
  /** The new capabilities, in the order of their signatures. */
  readonly issued: SignedCap[] = [];
  readonly ended = new Set<CapId>();
  /** True once a capability has ended under which there may be commits. */
  needsCut = false;

  constructor(
    readonly before: Roster,
    readonly request: RosterRequest,
    readonly written = new Map<RosterRow, RosterRecord>(),
  ) {
    super((row) => written.get(row) ?? before.recordAt(row));
  }

  override get head(): RosterHead {
    return this.read('head', '') ?? EMPTY_HEAD;
  }

  put(record: RosterRecord): void {
    this.written.set(rowOfRecord(record), record);
  }

  changeHead(change: Partial<RosterHead>): void {
    this.put({ ...this.head, ...change });
  }

  /** Votes were cast for other circumstances, so they end. */
  changeControl(change: Partial<RosterHead>): void {
    const { index } = this.request;
    this.changeHead({ ...change, proposals: [], controlChangedAt: index, ownersChangedAt: index });
  }

  changeMember(number: number, change: Partial<RosterMember>): void {
    this.put({ ...this.member(number)!, ...change });
  }

  private changeKey(key: DeviceId, change: (old: RosterKey) => Partial<RosterKey>): void {
    const old = this.key(key);
    if (old !== null) this.put({ ...old, ...change(old) });
  }

  /** Adds a key without capabilities. */
  putKey(key: DeviceId, kind: KeyKind, member: number, label: string, addedBy: DeviceId): void {
    const times = { addedMs: this.request.timeMs, endedMs: null };
    this.put({
      record: 'key',
      key,
      kind,
      member,
      label,
      addedBy,
      ...times,
      caps: [],
      invitations: [],
    });
    const holder = this.member(member);
    if (holder !== null) this.changeMember(member, { keys: [...holder.keys, key] });
    if (kind === 'invitation')
      this.changeKey(addedBy, ({ invitations }) => ({ invitations: [...invitations, key] }));
  }

  enrol({ id, cap, sig }: SignedCap, role: MemberRole): void {
    if (this.enrolment(id) !== null)
      throw rosterRefusal('exists', 'that right was given to a member before');
    const { kind, member } = this.key(cap.aud)!;
    this.put({
      record: 'enrolment',
      id,
      cap: encodeCap(cap),
      sig,
      kind,
      member,
      role,
      addedMs: this.request.timeMs,
      endings: [],
    });
    this.changeKey(cap.aud, ({ caps }) => ({ caps: [...caps, id] }));
  }

  /** Enrols a new capability for a key, under the request's. It may outlast that one. */
  issue(key: DeviceId, { role, act, scope, exp }: MemberTerms): CapId {
    const { by, nonce, signatureOf } = this.request;
    const isTicket = this.key(key)!.kind === 'ticket';
    const cap: Cap = {
      ...{ ws: by.cap.ws, iss: by.cap.aud, aud: key, scope, nbf: null, exp, prf: by.id },
      act: isTicket ? act | RIGHT_BITS.delegate : act,
      n: isTicket ? ticketNonce(key) : nonce,
      fields: null,
      isMember: true,
    };
    if (!capCovers(by.cap, cap)) {
      const next = 'ask an owner to do it';
      throw rosterRefusal('denied', 'this device can’t give more rights than it has', next);
    }
    const id = capId(encodeCap(cap));
    const signed = { id, cap, sig: signatureOf(id, cap) };
    this.issued.push(signed);
    this.enrol(signed, role);
    return id;
  }

  endCap(id: CapId, successor: CapId | null = null): void {
    const { timeMs, by, cut } = this.request;
    const enrolment = this.enrolment(id)!;
    const hasCommits = enrolment.kind !== 'invitation';
    if (enrolment.endings.length >= (hasCommits ? ENDINGS_MAX : 1)) return;
    const ending = { timeMs, by: by.id, cut: hasCommits ? cut : null, successor };
    this.put({ ...enrolment, endings: [...enrolment.endings, ending] });
    this.ended.add(id);
    this.needsCut ||= hasCommits;
  }

  /** Ends all capabilities of a key, and takes the key from its member. */
  endKey(key: DeviceId): void {
    const { kind, member, addedBy, caps, endedMs } = this.key(key)!;
    for (const id of caps) this.endCap(id);
    if (endedMs !== null) return;
    this.endInvitationsBy(key);
    this.changeKey(key, () => ({ endedMs: this.request.timeMs }));
    const without = (keys: readonly DeviceId[]): DeviceId[] => keys.filter((one) => one !== key);
    const holder = this.member(member);
    if (holder?.removedMs === null) this.changeMember(member, { keys: without(holder.keys) });
    if (kind === 'invitation')
      this.changeKey(addedBy, ({ invitations }) => ({ invitations: without(invitations) }));
    if (kind !== 'device' || holder?.terms.role !== 'owner') return;
    this.dropVotes((device) => device === key);
    this.changeHead({ controlChangedAt: this.request.index });
  }

  /** A proposed recovery key goes with the first vote, which says who has the secret. */
  dropVotes(isDropped: (device: DeviceId, proposal: string) => boolean): void {
    const losesMaker = ({ id, changes, votes }: RosterProposal): boolean =>
      changes.some(({ change }) => change === 'replaceRecoveryKey') && isDropped(votes[0]!, id);
    const proposals = this.head.proposals
      .filter((one) => !losesMaker(one))
      .map((one) => ({ ...one, votes: one.votes.filter((by) => !isDropped(by, one.id)) }))
      .filter(({ votes }) => votes.length > 0);
    this.changeHead({ proposals });
  }

  /** Owners have voted on a member as it was. Otherwise one of them could put a puppet in its place. */
  dropVotesOn({ name }: RosterMember): void {
    const isOn = (change: RosterChange): boolean =>
      'name' in change && foldedName(change.name) === foldedName(name);
    const proposals = this.head.proposals.filter(({ changes }) => !changes.some(isOn));
    if (proposals.length < this.head.proposals.length) this.changeHead({ proposals });
  }

  /** The maker of an invitation knows its secret, and could come back with it. */
  endInvitationsBy(key: DeviceId): void {
    for (const invitation of this.key(key)!.invitations) this.endKey(invitation);
  }

  /** Call this after a change of a member's role or devices. */
  updateOwners(number: number): void {
    const member = this.member(number)!;
    const { owners, recovery } = this.head;
    const isOwner = member.terms.role === 'owner' && member.removedMs === null;
    const votes = isOwner && this.keysOf(member).some(({ kind }) => kind === 'device');
    if (votes !== owners.includes(number))
      this.changeControl({
        owners: votes ? [...owners, number] : owners.filter((one) => one !== number),
      });
    // Whoever made the recovery key may have kept a copy.
    if (!isOwner && recovery?.madeBy === number) {
      this.endKey(recovery.key);
      this.changeControl({ recovery: null });
    }
  }
}
