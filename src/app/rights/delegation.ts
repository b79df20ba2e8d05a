/** Finds the capability from which this device can grant a new one, and the new one's terms. */
import { RIGHT_BITS, WRITE_RIGHTS, formatRights, hasRights, parseRights } from '../../caps/acts.js';
import {
  isWithinScope,
  verifyChain,
  withExtraCaps,
  type CapChain,
  type CapTerms,
} from '../../caps/attenuate.js';
import type { SignedCap } from '../../caps/cap.js';
import { DENY_MESSAGES } from '../../caps/reasons.js';
import { WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { nodeAt } from '../../tree/commit/workCopy.js';
import { checkMoreRights } from '../group/roster/moreRights.js';
import { grantEnd, type GrantEnd } from '../results/grantEnd.js';
import { howMemberGetsRight } from '../../repo/rights/api.js';

export interface DelegationOptions {
  /** The value of `--act`. */
  readonly act: string;
  /**
   * The folder to which the new capability is limited. Null for the same scope as this device's.
   */
  readonly path: string | null;
  /** The new capability's lifetime. If null, it expires together with this device's capability. */
  readonly expiresMs: number | null;
  /** True if an anchor will keep the key, as it does for a browser at its board. */
  readonly isKeptByAnchor?: boolean;
}

export interface DelegationPlan {
  /** The chain of the capability that grants the new one. */
  readonly chain: CapChain;
  readonly terms: Omit<CapTerms, 'aud'>;
  readonly end: GrantEnd;
}

/**
 * The value of `--act` for another device of the same person: it can write, claim, and add a third
 * device. Leaves out the rights that this device can't pass on.
 */
export function rightsForOwnDevice({ author }: Replica): string {
  const wanted = WRITE_RIGHTS | RIGHT_BITS.strong | RIGHT_BITS.delegate;
  const grantable = author.held
    .map(({ cap }) => cap.act & wanted)
    .filter((act) => hasRights(act, RIGHT_BITS.delegate));
  return formatRights(grantable.length === 0 ? wanted : Math.max(...grantable));
}

/** Throws `denied` if this device may not give it, `usage` for unknown acts, or `not_found`. */
export function planDelegation(replica: Replica, options: DelegationOptions): DelegationPlan {
  const { authority, author, ports } = replica;
  const nowMs = ports.clock.wallMs();
  const act = parseRights(options.act);
  const asked =
    options.path === null ? null : authority.creationChainOf(nodeAt(replica, options.path));
  const { held } = author;
  const askedMs = options.expiresMs === null ? null : nowMs + options.expiresMs;
  const serves = ({ cap }: SignedCap): boolean =>
    hasRights(cap.act, act | RIGHT_BITS.delegate) &&
    (asked === null || isWithinScope(asked, cap.scope));
  const widest = held.find(serves);
  // After a promotion for a month, an earlier right may allow the same grant for longer.
  const endOf = ({ cap }: SignedCap): number => Math.min(cap.exp ?? Infinity, askedMs ?? Infinity);
  const givesSame = ({ cap }: SignedCap): boolean =>
    cap.fields === null && isWithinScope(asked ?? widest?.cap.scope ?? [], cap.scope);
  const serving =
    widest &&
    author.allHeld
      .filter((other) => serves(other) && givesSame(other))
      .reduce((best, other) => (endOf(other) > endOf(best) ? other : best), widest);
  const own = serving ?? held.find(({ cap }) => hasRights(cap.act, RIGHT_BITS.delegate)) ?? held[0];
  const chain =
    own === undefined ? null : verifyChain(own, withExtraCaps(authority, author.carried));
  if (own === undefined || chain?.ok !== true) {
    throw new WnError('denied', 'this device has no valid right here', {
      hint:
        howMemberGetsRight(replica) ??
        say`ask another member for a ticket (${elsewhere(wn('invite'))}) and use it here: ${wn('join', ['TICKET'])}`,
    });
  }
  const asMember = hasRights(own.cap.act, RIGHT_BITS.delegate)
    ? null
    : howMemberGetsRight(replica, { act: RIGHT_BITS.delegate });
  if (asMember !== null) {
    throw new WnError('denied', `no capability was issued: ${DENY_MESSAGES.no_delegate}`, {
      safe: 'nothing was changed',
      hint: say`that needs the right delegate; ${asMember}`,
    });
  }
  const scope = options.path === null ? own.cap.scope : asked;
  if (scope === null) throw new WnError('not_found', `nothing at ${options.path ?? ''}`);
  const way = options.isKeptByAnchor === true ? 'browser' : 'ticket';
  checkMoreRights(replica, { way, act, parent: own.id });
  const { nbf, exp: until, fields } = own.cap;
  const exp = askedMs === null ? until : Math.min(askedMs, until ?? Infinity);
  const end = grantEnd(exp, askedMs);
  return { chain: chain.chain, terms: { act, scope, nbf, exp, fields }, end };
}
