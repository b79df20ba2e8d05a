/**
 * Builds the operations that revoke capabilities. By default, devices that the revoked holders
 * invited keep their rights. That is so even if such a holder had revoked them, because a thief
 * with a stolen device must not be able to remove others. `revoke.ts` checks that the result is
 * safe, and `endRights.ts` commits it.
 */
import { leafOf, verifyChain, withExtraCaps, type CapChain } from '../../caps/attenuate.js';
import type { SignedCap } from '../../caps/cap.js';
import { DENY_MESSAGES } from '../../caps/reasons.js';
import { revokesChain, whyMayNotRevoke, type Revocation } from '../../caps/revocation.js';
import type { CapId, DeviceId } from '../../core/model/ids.js';
import type { LogPosition } from '../../core/model/op.js';
import type { Draft } from '../../repo/draft.js';
import type { CommitRef, Frontier } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { RevokeOp } from '../../repo/rights/api.js';
import { whyNotInForce } from '../results/capabilities.js';
import { allCaps } from './chains.js';
import { CapHolderLookup } from './holders.js';

export class RevocationPlan {
  private readonly made: RevokeOp[] = [];
  private readonly all: readonly SignedCap[];
  private readonly holders: CapHolderLookup;
  private readonly givenBy: ReadonlyMap<CapId | null, readonly SignedCap[]>;
  private readonly named: ReadonlySet<CapId>;
  private readonly cut: readonly LogPosition[] | null;

  constructor(
    private readonly replica: Replica,
    caps: readonly SignedCap[],
    private readonly since: Frontier | null,
  ) {
    this.all = allCaps(replica);
    this.holders = new CapHolderLookup(replica);
    this.givenBy = Map.groupBy(this.all, ({ cap }) => cap.prf);
    this.named = new Set(caps.map(({ id }) => id));
    this.cut = since === null ? null : [...since].map(([log, seq]) => ({ log, seq }));
  }

  get isEmpty(): boolean {
    return this.made.length === 0;
  }

  /**
   * Adds the operations to a draft, grouped by the capability that allows them. This device's
   * capability with the longest chain is used first, because a later operation may revoke that
   * capability itself.
   */
  fill(draft: Pick<Draft, 'add' | 'nextRight'>): void {
    const depthOf = (by: SignedCap): number => this.chainOf(by).length;
    const own = [...this.replica.author.allHeld].sort((a, b) => depthOf(a) - depthOf(b));
    const caps = new Map(this.all.map((one) => [one.id, one]));
    const ableFor = ({ cap }: RevokeOp): number => {
      const ended = caps.get(cap);
      return own.findIndex((by) => ended !== undefined && this.mayRevoke(ended, by));
    };
    for (const [, ops] of [...Map.groupBy(this.made, ableFor)].sort(([a], [b]) => b - a)) {
      draft.nextRight();
      for (const op of ops) draft.add(op);
    }
  }

  /**
   * Revokes a capability. Always includes tickets that its holder made, because the holder could
   * rejoin with one.
   */
  add({ id }: SignedCap, withInvited: boolean): void {
    const spared = withInvited ? [] : this.delegatedFrom(id).filter((one) => this.isSpared(one));
    this.end(id, spared);
    for (const one of spared) if (this.isTicket(one)) this.endTicket(one);
  }

  /** Revokes a ticket. Devices that joined with it stay, unless their own right ends. */
  endTicket({ id }: SignedCap): void {
    const spared = this.delegatedFrom(id).filter((one) => this.isSpared(one));
    this.end(id, spared);
  }

  /** Skips revocations that wouldn't change anything. */
  private end(cap: CapId, spared: readonly SignedCap[]): void {
    const { cut } = this;
    const op = { op: 'revoke', cap, cut, spared: spared.map(({ id }) => id).sort() } as const;
    const isNew = this.all.some((one) => {
      const chain = this.chainOf(one);
      return revokesChain(op, chain) && !this.replica.authority.isRevoked(chain, null);
    });
    if (isNew || this.replica.authority.revocations.voidedBy([op]).length > 0) this.made.push(op);
  }

  /** The tickets from which some capabilities came, if this device may revoke them. */
  ticketsOf(caps: readonly SignedCap[]): readonly SignedCap[] {
    const tickets = new Set(caps.map(({ cap }) => cap.prf));
    return this.all.filter((one) => {
      if (!tickets.has(one.id) || !this.isTicket(one) || !this.mayEnd(one)) return false;
      const why = whyNotInForce(this.replica, one);
      return why === null || why === DENY_MESSAGES.revoked;
    });
  }

  mayEnd(signed: SignedCap): boolean {
    return this.replica.author.allHeld.some((own) => this.mayRevoke(signed, own));
  }

  /** True if the holder of `by` may revoke `signed`. */
  mayRevoke(signed: SignedCap, by: SignedCap): boolean {
    const [own, of] = [this.chainOf(by), this.chainOf(signed)];
    return own.length > 0 && of.length > 0 && whyMayNotRevoke(own, of, this.cut !== null) === null;
  }

  /** True if these operations end a capability. */
  ends(signed: SignedCap): boolean {
    const chain = this.chainOf(signed);
    return this.made.some((op) => revokesChain(op, chain));
  }

  /** The capabilities that the operations end. Only valid before they are committed. */
  get ended(): readonly SignedCap[] {
    return this.all.filter(
      (one) =>
        this.ends(one) && (this.named.has(one.id) || whyNotInForce(this.replica, one) === null),
    );
  }

  /** Devices that the holders invited and that keep a right. Only valid before the commit. */
  get kept(): ReadonlySet<DeviceId> {
    const kept = this.all.filter(
      (one) =>
        !this.isTicket(one) &&
        this.chainOf(one).some(({ id }) => id !== one.id && this.named.has(id)) &&
        !this.ends(one) &&
        // A revocation by the holders loses its effect only if it lies beyond the cut.
        this.isInForceOtherwise(one, ({ at }) => at.seq > (this.since?.get(at.log) ?? this.noCut)),
    );
    return new Set(kept.map(({ cap }) => cap.aud));
  }

  /** The last seq that counts in a log which the cut doesn't name. */
  private get noCut(): number {
    return this.since === null ? Infinity : -1;
  }

  /** The live commits that the operations make void. */
  get voided(): readonly CommitRef[] {
    return this.replica.authority.revocations.voidedBy(this.made);
  }

  private isTicket({ cap }: SignedCap): boolean {
    return this.holders.kindOf(cap.aud) === 'ticket';
  }

  private delegatedFrom(cap: CapId): readonly SignedCap[] {
    return this.givenBy.get(cap) ?? [];
  }

  /**
   * Spares a device only if it was known at the cut, the last work that still counts. A later
   * invitation may have come from a thief.
   */
  private isSpared(one: SignedCap): boolean {
    if (!this.isTicket(one) && this.isInForceOtherwise(one)) return this.wasHere(one.cap.aud);
    return this.delegatedFrom(one.id).some((next) => this.isSpared(next));
  }

  private wasHere(device: DeviceId): boolean {
    const { since } = this;
    const { history } = this.replica;
    return since === null || [...since.keys()].some((log) => history.log(log)?.dev === device);
  }

  /**
   * True if a capability is in force, ignoring revocations that were made under the capabilities
   * that this plan revokes.
   */
  private isInForceOtherwise(
    signed: SignedCap,
    falls: (one: Revocation) => boolean = () => true,
  ): boolean {
    const why = whyNotInForce(this.replica, signed);
    if (why !== DENY_MESSAGES.revoked) return why === null;
    const { revocations } = this.replica.authority;
    const others = revocations.of(
      this.chainOf(signed),
      null,
      (one) => !(this.named.has(leafOf(one.by).id) && falls(one)),
    );
    return others === null;
  }

  /** Includes chains that no commit carries yet. Empty if the chain is invalid. */
  private chainOf(signed: SignedCap): CapChain {
    const { authority, author } = this.replica;
    const known = authority.chainOf(signed.id);
    if (known !== null) return known;
    const verified = verifyChain(signed, withExtraCaps(authority, author.carried));
    return verified.ok ? verified.chain : [];
  }
}
