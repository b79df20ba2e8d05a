/**
 * Who may change the roster, and what each change does. The evaluation of the strong log runs these
 * rules, so they can't change within a version. Commands run them first, to sign the new
 * capabilities and to explain a refusal.
 */
import { wn } from '../../core/hints/commandLine.js';
import { hashEncoded } from '../../core/model/crypto.js';
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { toHex } from '../../core/bytes.js';
import type { CapId, DeviceId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import { RIGHT_BITS } from '../acts.js';
import { isSignedByIssuer, isWithinScope } from '../attenuate.js';
import { decodeCap, type SignedCap } from '../cap.js';
import { managesRole, outranks, type KeyKind } from '../enrolment.js';
import {
  MEMBER_KEYS_MAX,
  ROSTER_CHANGES_CODEC,
  type NewKey,
  type RosterChange,
  type RosterChangeOf,
} from './changes.js';
import { RosterDraft, rosterRefusal, type RosterRequest } from './draft.js';
import {
  NO_MEMBER,
  type MemberNumber,
  type RosterMember,
  type RosterProposal,
  type RosterRecord,
} from './records.js';
import type { Roster } from './roster.js';
import {
  exceedsTerms,
  ROLE_RIGHTS,
  whyTermsInvalid,
  type MemberKind,
  type MemberTerms,
} from './terms.js';

/** An owner's further proposal replaces that owner's oldest. */
const PROPOSALS_PER_OWNER_MAX = 8;
const PROPOSAL_BYTES_MAX = 16 * 1024;
/** Every copy evaluates each request, so those of readers and writers must stay cheap. */
const JUNIOR_CHANGES_MAX = 4;

export interface RosterPlan {
  /** The records that the request writes. */
  readonly records: readonly RosterRecord[];
  /** Not null if the request is only a vote, since too few owners have asked for the changes. */
  readonly proposal: RosterProposal | null;
  /** The roster with the changes, even if they still wait for votes. */
  readonly after: RosterDraft;
}

export function proposalId(changes: readonly RosterChange[]): string {
  return toHex(hashEncoded('wn/roster-proposal/1', ROSTER_CHANGES_CODEC.encode(changes)));
}

/**
 * Makes all changes or none. The caller has checked that the request's author holds `request.by`,
 * and that it is in force. Throws a `WnError` for the user.
 */
export function planRosterChanges(
  before: Roster,
  changes: readonly RosterChange[],
  request: RosterRequest,
): RosterPlan {
  const after = new RosterDraft(before, request);
  const rules = new RosterRules(after, actorOf(before, changes, request));
  if (changes.length > JUNIOR_CHANGES_MAX && !outranks(rules.actor.terms.role, 'writer'))
    throw rosterRefusal('too_large', TOO_MANY, FEWER);
  for (const change of changes) rules.apply(change);
  if (after.head.owners.length === 0)
    throw rosterRefusal('invalid', 'no owner with a device would be left', ADD_OWNER);
  const { member } = rules.actor;
  if (rules.needsMajority && member !== NO_MEMBER && before.isStarted) {
    const proposal = withVote(before, changes, request);
    if (proposal.votes.length < before.majority) {
      if (encodeCanonical(ROSTER_CHANGES_CODEC.encode(changes)).byteLength > PROPOSAL_BYTES_MAX)
        throw rosterRefusal('too_large', TOO_MANY, FEWER);
      const others = before.proposals(request.timeMs).filter(({ id }) => id !== proposal.id);
      const own = others.filter(({ votes }) => before.key(votes[0]!)?.member === member);
      const dropped = own.length < PROPOSALS_PER_OWNER_MAX ? null : own[0];
      const proposals = [...others.filter((one) => one !== dropped), proposal];
      return { records: [{ ...before.head!, proposals }], proposal, after };
    }
    after.changeHead({ proposals: after.head.proposals.filter(({ id }) => id !== proposal.id) });
  }
  return { records: [...after.written.values()], proposal: null, after };
}

/** The proposal for these changes, with the vote of the request's author. */
function withVote(
  roster: Roster,
  changes: readonly RosterChange[],
  { by, timeMs }: RosterRequest,
): RosterProposal {
  const id = proposalId(changes);
  const known = roster.proposals(timeMs).find((one) => one.id === id);
  const { votes, ...proposal } = known ?? { id, changes, votes: [], timeMs };
  const { member } = roster.key(by.cap.aud)!;
  const hasVoted = votes.some((device) => roster.key(device)?.member === member);
  return { ...proposal, votes: hasVoted ? votes : [...votes, by.cap.aud] };
}

/** The author of a request, as the roster was before it. */
interface Actor {
  readonly key: DeviceId;
  readonly kind: KeyKind;
  readonly member: MemberNumber;
  readonly terms: MemberTerms;
}

const TOO_MANY = 'these are too many changes at once';
const FEWER = 'make them one after the other';
const ADD_OWNER = say`first make another person an owner: ${wn('member set', ['NAME'], { role: 'owner' })}`;
const ASK_OWNER = say`ask an owner to do it; ${wn('member list')} shows them`;

function actorOf(roster: Roster, [first]: readonly RosterChange[], request: RosterRequest): Actor {
  const { by, roots } = request;
  const key = by.cap.aud;
  const asOwner = ownerTerms(request);
  const isRoot = roots.some(({ id }) => id === by.id);
  if (roster.isStarted === (first?.change === 'start')) {
    throw roster.isStarted
      ? rosterRefusal('exists', 'this workspace has members already')
      : rosterRefusal(
          'not_found',
          'this workspace has no members yet',
          say`begin with: ${wn('member init')}`,
        );
  }
  if (!roster.isStarted) {
    if (isRoot && by.id === roots[0]?.id) return { key, kind: 'device', member: 1, terms: asOwner };
    if (isRoot) return { key, kind: 'recovery', member: NO_MEMBER, terms: asOwner };
    const message = 'only the device that made the workspace, or the recovery key, can do that';
    throw rosterRefusal('denied', message, 'run it on that device, or give the recovery key');
  }
  const enrolment = roster.enrolment(by.id);
  // An adopted capability signs no new one, since no link above it is stored.
  if (enrolment === null || enrolment.kind === 'ticket' || !(isRoot || by.cap.isMember))
    throw rosterRefusal('denied', 'only a member’s own device can change members', ASK_OWNER);
  const { kind, member } = enrolment;
  return { key, kind, member, terms: roster.member(member)?.terms ?? asOwner };
}

function ownerTerms({ roots }: RosterRequest): MemberTerms {
  return { role: 'owner', act: ROLE_RIGHTS.owner, scope: roots[0]!.cap.scope, exp: null };
}

class RosterRules {
  needsMajority = false;

  constructor(
    private readonly draft: RosterDraft,
    readonly actor: Actor,
  ) {}

  apply(change: RosterChange): void {
    if ((this.actor.kind === 'invitation') !== (change.change === 'join'))
      throw rosterRefusal('denied', 'an invitation can only be used to join');
    switch (change.change) {
      case 'start':
        return this.start(change);
      case 'add':
        this.checkManages(change.terms);
        return this.add(change.name, change.kind, change.terms, change.keys);
      case 'set':
        return this.set(this.present(change.name), change.terms);
      case 'rename':
        return this.rename(this.present(change.name), change.to);
      case 'remove':
        return this.remove(this.known(change.name));
      case 'addKeys':
        return this.addKeys(this.ownOrManaged(this.present(change.name)), change.keys);
      case 'removeKeys':
        return this.removeKeys(this.ownOrManaged(this.known(change.name)), change);
      case 'join':
        return this.join(change);
      case 'replaceRecoveryKey':
        return this.replaceRecoveryKey(change.key);
      case 'withdraw':
        return this.withdraw(change.proposal);
    }
  }

  private known(name: string): RosterMember {
    const member = this.draft.memberNamed(name);
    if (member === null) throw rosterRefusal('not_found', `no member is called ${name}`);
    return member;
  }

  private present(name: string): RosterMember {
    const member = this.known(name);
    if (member.removedMs === null) return member;
    throw rosterRefusal(
      'not_found',
      `${name} was removed`,
      say`add a member with: ${wn('member add', ['NAME'])}`,
    );
  }

  /** Whatever concerns an owner needs their majority. */
  private checkManages({ role, scope }: MemberTerms): void {
    const own = this.actor.terms;
    if (role === 'owner' && own.role === 'owner') this.needsMajority = true;
    else if (outranks(role, 'writer') && own.role !== 'owner')
      throw rosterRefusal('denied', `only owners can add, change or remove an ${role}`, ASK_OWNER);
    else if (!managesRole(own.role, role))
      throw rosterRefusal('denied', 'only admins and owners can change other members', ASK_OWNER);
    else if (!isWithinScope(scope, own.scope))
      throw rosterRefusal('denied', 'that member reaches beyond this admin’s folder', ASK_OWNER);
  }

  private ownOrManaged(member: RosterMember): RosterMember {
    const isOwn = member.number === this.actor.member && member.kind === 'person';
    if (!isOwn) this.checkManages(member.terms);
    return member;
  }

  private start({ name, keys }: RosterChangeOf<'start'>): void {
    const { draft, actor } = this;
    if (draft.head.members > 0) throw rosterRefusal('exists', 'this workspace has members already');
    const [root, recovery] = draft.request.roots;
    draft.changeHead({});
    if (recovery !== undefined) {
      const { aud: key } = recovery.cap;
      draft.putKey(key, 'recovery', NO_MEMBER, '', actor.key);
      draft.enrol(recovery, 'owner');
      draft.changeControl({ recovery: { key, cap: recovery.id, madeBy: 1 } });
    }
    this.add(name, 'person', actor.terms, keys);
    if (draft.key(root!.cap.aud)?.kind === 'device') draft.enrol(root!, 'owner');
    else if (actor.kind === 'device')
      throw rosterRefusal('invalid', 'this device must belong to the first owner');
  }

  private add(name: string, kind: MemberKind, terms: MemberTerms, keys: readonly NewKey[]): void {
    const { draft } = this;
    checkTerms(kind, terms, draft.request);
    const number = draft.head.members + 1;
    this.takeName(
      name,
      number,
      (other) =>
        say`to give ${other} another ${kind === 'ci' ? 'ticket' : 'device'}: ${wn('member invite', [other])}; for somebody else, choose another name`,
    );
    draft.changeHead({ members: number });
    const origin = { addedBy: this.actor.member, addedMs: draft.request.timeMs, removedMs: null };
    draft.put({ record: 'member', number, name, kind, terms, keys: [], ...origin });
    this.addKeys(draft.member(number)!, keys);
  }

  private takeName(name: string, member: MemberNumber, next?: (other: string) => UserText): void {
    const other = this.draft.memberNamed(name);
    if (other !== null && other.number !== member && other.removedMs === null)
      throw rosterRefusal('exists', `a member is called ${other.name} already`, next?.(other.name));
    this.draft.put({ record: 'name', name, member });
  }

  /** Proposals name their members. So an owner could escape a vote by a new name. */
  private rename(member: RosterMember, to: string): void {
    const { number, terms } = this.ownOrManaged(member);
    if (terms.role === 'owner') this.checkManages(terms);
    const former = this.draft.memberNamed(to);
    if (former?.removedMs != null && !outranks(this.actor.terms.role, 'writer'))
      throw rosterRefusal('denied', `a former member was called ${former.name}`, 'ask an admin');
    this.takeName(to, number);
    this.draft.dropVotesOn(member);
    this.draft.changeMember(number, { name: to });
  }

  private set(member: RosterMember, terms: MemberTerms): void {
    const { draft } = this;
    const { number, kind, terms: old } = member;
    checkTerms(kind, terms, draft.request);
    const stepsDown =
      number === this.actor.member && old.role === 'owner' && terms.role !== 'owner';
    if (stepsDown) this.checkKeepsOwnWork();
    else for (const each of [old, terms]) this.checkManages(each);
    const isDemotion = outranks(old.role, terms.role);
    for (const key of draft.keysOf(member)) {
      // Its maker knows the secret, and may not be allowed to give the new role.
      if (key.kind === 'invitation') {
        draft.endKey(key.key);
        continue;
      }
      const held = draft.capsOf(key);
      const act = key.kind === 'ticket' ? terms.act | RIGHT_BITS.delegate : terms.act;
      const stale = held.filter(
        ({ cap, enrolment }) =>
          outranks(enrolment!.role, terms.role) || exceedsTerms(cap, { ...terms, act }),
      );
      if (key.kind === 'ticket') {
        if (stale.length > 0) draft.endKey(key.key);
        continue;
      }
      const successor: CapId = draft.issue(key.key, terms);
      for (const { id } of stale) draft.endCap(id, successor);
      if (isDemotion || stale.length > 0) draft.endInvitationsBy(key.key);
    }
    draft.changeMember(number, { terms });
    draft.updateOwners(number);
  }

  private remove(member: RosterMember): void {
    const { draft } = this;
    const { number, keys, removedMs } = member;
    if (number === this.actor.member) this.checkKeepsOwnWork();
    else this.checkManages(member.terms);
    draft.dropVotesOn(member);
    draft.changeMember(number, { removedMs: removedMs ?? draft.request.timeMs });
    // A removed member's device may belong to another member by now.
    for (const key of keys) if (draft.key(key)?.member === number) draft.endKey(key);
    draft.updateOwners(number);
  }

  private checkKeepsOwnWork(): void {
    if ((this.draft.request.cut?.voidFrom.length ?? 0) > 0)
      throw rosterRefusal('denied', 'a device can’t void its own earlier work', ASK_OWNER);
  }

  private addKeys(member: RosterMember, keys: readonly NewKey[]): void {
    const { draft } = this;
    const { number, kind, terms } = member;
    if (number !== this.actor.member) draft.dropVotesOn(member);
    for (const { key, kind: keyKind, label, exp, adopted } of keys) {
      if ((keyKind === 'ticket') !== (kind === 'ci') && keyKind !== 'device')
        throw rosterRefusal('invalid', 'CI systems have tickets, and other members invitations');
      this.checkKeyIsFree(key, keyKind);
      this.checkMayReassign(key, number, this.actor.member);
      draft.putKey(key, keyKind, number, label, this.actor.key);
      for (const encoded of adopted) draft.enrol(this.adoptable(key, keyKind, encoded), terms.role);
      const until =
        keyKind === 'device' || exp === null ? terms.exp : Math.min(exp, terms.exp ?? exp);
      if (keyKind !== 'ticket' || adopted.length === 0) draft.issue(key, { ...terms, exp: until });
    }
    if (draft.member(number)!.keys.length > MEMBER_KEYS_MAX)
      throw rosterRefusal('too_large', `a member can have up to ${MEMBER_KEYS_MAX} devices`);
    draft.updateOwners(number);
  }

  /** A device may come back after its removal. No secret is used twice. */
  private checkKeyIsFree(key: DeviceId, kind: KeyKind): void {
    const known = this.draft.key(key);
    if (known === null || (known.endedMs !== null && known.kind === 'device' && kind === 'device'))
      return;
    const holder = known.endedMs === null ? this.draft.member(known.member) : null;
    throw rosterRefusal(
      'exists',
      holder === null
        ? 'that key was used before'
        : `that device belongs to ${holder.name} already`,
    );
  }

  /** Otherwise any member could take over a removed colleague's device, and with it the credit for its work. */
  private checkMayReassign(key: DeviceId, to: MemberNumber, by: MemberNumber): void {
    const { draft } = this;
    const role = draft.member(by)?.terms.role ?? 'owner';
    if ((draft.key(key)?.member ?? to) === to || outranks(role, 'writer')) return;
    throw rosterRefusal(
      'denied',
      'that device has belonged to another member',
      'ask an admin to add it',
    );
  }

  /** Doesn't check the chain, which every use of the capability still needs. */
  private adoptable(key: DeviceId, kind: KeyKind, encoded: NewKey['adopted'][number]): SignedCap {
    if (this.actor.terms.role !== 'owner')
      throw rosterRefusal('denied', 'only owners can take over earlier rights', ASK_OWNER);
    const signed = decodeCap(encoded.cap, encoded.sig);
    const fits =
      signed.known &&
      kind !== 'invitation' &&
      signed.cap.aud === key &&
      signed.cap.prf !== null &&
      signed.cap.isMember !== true &&
      isSignedByIssuer(signed);
    if (!fits) throw rosterRefusal('invalid', 'that right wasn’t given to that device');
    return { id: signed.id, cap: signed.cap, sig: signed.sig };
  }

  private removeKeys(member: RosterMember, { keys, keep }: RosterChangeOf<'removeKeys'>): void {
    const { draft, actor } = this;
    if (keys.some((key) => draft.key(key)?.member !== member.number))
      throw rosterRefusal('not_found', `that device doesn’t belong to ${member.name}`);
    const ending = new Set(keys);
    const kept = new Set([...keep, actor.key]);
    // A thief may have added a device with a device, and then removed the one between.
    const descends = (key: DeviceId): boolean => {
      const seen = new Set<DeviceId>();
      for (let at = draft.key(key); at?.member === member.number; at = draft.key(at.addedBy)) {
        if (ending.has(at.key)) return true;
        if (kept.has(at.key) || seen.has(at.key)) break;
        seen.add(at.key);
      }
      return false;
    };
    for (const key of member.keys) if (descends(key)) ending.add(key);
    if (ending.has(actor.key)) this.checkKeepsOwnWork();
    for (const key of ending) draft.endKey(key);
    draft.updateOwners(member.number);
  }

  private join({ key, label }: RosterChangeOf<'join'>): void {
    const { draft, actor } = this;
    const { addedBy, endedMs } = draft.key(actor.key)!;
    if (endedMs !== null) throw rosterRefusal('denied', 'an invitation works only once');
    this.checkKeyIsFree(key, 'device');
    const maker = draft.key(addedBy)!.member;
    this.checkMayReassign(key, actor.member, maker);
    const member = draft.member(actor.member)!;
    // An owner must not escape a vote with an invitation that he has kept.
    if (maker !== member.number && member.terms.role !== 'owner') draft.dropVotesOn(member);
    draft.putKey(key, 'device', actor.member, label, addedBy);
    draft.issue(key, actor.terms);
    draft.endKey(actor.key);
    draft.updateOwners(actor.member);
  }

  private replaceRecoveryKey(key: DeviceId): void {
    const { draft, actor } = this;
    if (actor.terms.role !== 'owner')
      throw rosterRefusal('denied', 'only owners can replace the recovery key', ASK_OWNER);
    this.needsMajority = true;
    this.checkKeyIsFree(key, 'recovery');
    const { recovery } = draft.head;
    // An earlier change of this request may have dropped the proposal, which names the key's maker.
    const proposals = draft.before.head?.proposals ?? [];
    const isThis = (change: RosterChange): boolean =>
      change.change === 'replaceRecoveryKey' && change.key === key;
    const proposer = proposals.find(({ changes }) => changes.some(isThis))?.votes[0];
    const author = actor.kind === 'recovery' ? recovery!.madeBy : actor.member;
    const madeBy = proposer === undefined ? author : draft.key(proposer)!.member;
    draft.putKey(key, 'recovery', NO_MEMBER, '', actor.key);
    const cap = draft.issue(key, actor.terms);
    if (recovery !== null) draft.endKey(recovery.key);
    draft.changeControl({ recovery: { key, cap, madeBy } });
  }

  private withdraw(id: string): void {
    const { draft, actor } = this;
    const isOwn = (device: DeviceId): boolean => draft.key(device)?.member === actor.member;
    if (!draft.head.proposals.some((one) => one.id === id && one.votes.some(isOwn)))
      throw rosterRefusal('not_found', 'this member has no vote for that');
    draft.dropVotes((device, proposal) => proposal === id && isOwn(device));
  }
}

function checkTerms(kind: MemberKind, terms: MemberTerms, { roots }: RosterRequest): void {
  const isHere = isWithinScope(terms.scope, roots[0]!.cap.scope);
  const why = isHere ? whyTermsInvalid(kind, terms) : 'that folder is of another workspace';
  if (why !== null)
    throw rosterRefusal('invalid', why, say`see the roles: ${wn('help', ['member'])} add`);
}
