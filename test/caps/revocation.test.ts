/** Rules for revoking rights and for the commits that this voids, on a small graph of commits. */
import assert from 'node:assert/strict';
import { parseRights } from '../../src/caps/acts.js';
import { verifyChain, type CapChain } from '../../src/caps/attenuate.js';
import type { SignedCap } from '../../src/caps/cap.js';
import {
  findVoidingRevocation,
  seniorityRank,
  whyMayNotRevoke,
  effectiveRevocations,
  type Revocation,
} from '../../src/caps/revocation.js';
import { createTicket, redeemTicket } from '../../src/caps/ticket.js';
import type { LogPosition } from '../../src/core/model/op.js';
import {
  alice,
  bob,
  carol,
  creator,
  fixedRng,
  forge,
  creationChain,
  mallory,
  NOW_MS,
  recovery,
  RECOVERY_CAP,
  ROOT_CAP,
  terms,
  viewOf,
} from './fixtures.js';

const ADMIN = parseRights('write,delegate,admin');
const WRITE = parseRights('write,delegate');

const toAlice = forge(ROOT_CAP, creator, alice, { act: ADMIN });
const toBob = forge(ROOT_CAP, creator, bob, { act: ADMIN });
const toCarol = forge(toAlice, alice, carol, { act: ADMIN });
const toMallory = forge(toBob, bob, mallory, { act: WRITE });
const recovered = forge(RECOVERY_CAP, recovery, carol, { act: ADMIN });
const view = viewOf(toAlice, toBob, toCarol, toMallory, recovered);

function chain(cap: SignedCap): CapChain {
  const verified = verifyChain(cap, view);
  assert.ok(verified.ok);
  return verified.chain;
}

/**
 * The position of a commit, in a log named after its author. The commit knows its own log and the
 * commits in `known`.
 */
interface Made {
  readonly log: string;
  readonly seq: number;
  readonly known?: Readonly<Record<string, number>>;
}

function revoked(by: SignedCap, cap: SignedCap, at: Made, more: Partial<Revocation> = {}): Revoked {
  return { by: chain(by), cap: cap.id, cut: null, spared: [], ...more, at, known: at.known ?? {} };
}

interface Revoked extends Revocation {
  readonly known: Readonly<Record<string, number>>;
}

const knows =
  (all: readonly Revoked[]) =>
  (at: LogPosition, log: string): number => {
    const one = all.find((each) => each.at.log === at.log && each.at.seq === at.seq);
    return log === at.log ? at.seq : (one?.known[log] ?? -1);
  };

/** Checks whether the commit of `author` at a position still counts. */
function counts(all: readonly Revoked[], cap: SignedCap, at: LogPosition): boolean {
  const effective = effectiveRevocations(all, knows(all));
  return findVoidingRevocation(effective, chain(cap), at, knows(all)) === null;
}

function stands(one: Revoked, all: readonly Revoked[]): boolean {
  return [...effectiveRevocations(all, knows(all)).values()].flat().includes(one);
}

function may(by: SignedCap, of: SignedCap, hasCut = false): string {
  const fault = whyMayNotRevoke(chain(by), chain(of), hasCut);
  return fault === null ? 'ok' : fault.why;
}

describe('who may revoke', () => {
  it('the holder, the issuer, and those above him', () => {
    assert.equal(may(toMallory, toMallory), 'ok');
    assert.equal(may(toBob, toMallory), 'ok');
    assert.equal(may(ROOT_CAP, toMallory), 'ok');
    assert.equal(may(toMallory, toBob), 'may_not_revoke');
    assert.equal(may(toBob, ROOT_CAP), 'may_not_revoke');
  });

  it('an administrator whom he outranks: not an equal, and not from beside', () => {
    assert.equal(may(toAlice, toMallory), 'ok');
    assert.equal(may(toBob, toCarol), 'ok');
    assert.equal(may(toAlice, toBob), 'may_not_revoke');
    assert.equal(may(toCarol, toBob), 'may_not_revoke');
    const local = forge(ROOT_CAP, creator, alice, { act: ADMIN, scope: creationChain('a') });
    const near = forge(toBob, bob, mallory, { act: WRITE, scope: creationChain('a/x') });
    const beside = forge(toBob, bob, mallory, { act: WRITE, scope: creationChain('ab') });
    const all = viewOf(toBob, local, near, beside);
    const of = (cap: SignedCap): CapChain => {
      const verified = verifyChain(cap, all);
      assert.ok(verified.ok);
      return verified.chain;
    };
    assert.equal(whyMayNotRevoke(of(local), of(near), false), null);
    assert.equal(whyMayNotRevoke(of(local), of(beside), false)?.why, 'may_not_revoke');
  });

  it('who holds the recovery key outranks the creator, and nobody else does', () => {
    assert.equal(may(recovered, ROOT_CAP), 'ok');
    assert.equal(may(recovered, toAlice), 'ok');
    assert.equal(may(ROOT_CAP, recovered), 'may_not_revoke');
    assert.ok(seniorityRank(chain(recovered)) < seniorityRank(chain(ROOT_CAP)));
  });

  it('an administrator may not who is let in by somebody with the recovery key, whatever he may', () => {
    const helper = forge(recovered, carol, mallory, { act: WRITE });
    const all = viewOf(recovered, toAlice, helper);
    const of = verifyChain(helper, all);
    assert.ok(of.ok);
    assert.equal(whyMayNotRevoke(chain(ROOT_CAP), of.chain, false)?.why, 'may_not_revoke');
    assert.equal(whyMayNotRevoke(chain(recovered), of.chain, false), null);
  });

  it('nobody with a ticket’s key: all who joined with it have that, and would end each other’s', () => {
    const ticket = createTicket(
      chain(ROOT_CAP),
      { ...terms(alice), act: ADMIN, name: 'test', addresses: [] },
      creator,
      fixedRng('ticket'),
    );
    const [own, joined] = redeemTicket(ticket, alice.publicKey, NOW_MS, fixedRng('joined'));
    assert.ok(own !== undefined && joined !== undefined);
    assert.equal(
      whyMayNotRevoke([ROOT_CAP, own], [ROOT_CAP, own, joined], false)?.why,
      'may_not_revoke',
    );
    assert.equal(whyMayNotRevoke([ROOT_CAP, own], [ROOT_CAP, own], false)?.why, 'may_not_revoke');
    assert.equal(whyMayNotRevoke([ROOT_CAP, own, joined], [ROOT_CAP, own, joined], false), null);
  });

  it('an administrator of some fields only ends no more than what rests on his', () => {
    const some = forge(ROOT_CAP, creator, alice, { act: ADMIN, fields: ['status'] });
    assert.equal(whyMayNotRevoke([ROOT_CAP, some], chain(toMallory), false)?.why, 'may_not_revoke');
  });

  it('what was done before can be voided by an administrator who outranks the holder alone', () => {
    assert.equal(may(toBob, toMallory, true), 'ok');
    assert.equal(may(ROOT_CAP, toBob, true), 'ok');
    assert.equal(may(toAlice, toBob, true), 'may_not_reach_back');
    assert.equal(may(toMallory, toMallory, true), 'may_not_reach_back');
    assert.equal(may(recovered, ROOT_CAP, true), 'ok');
  });
});

describe('what a revocation voids', () => {
  const one = revoked(toBob, toMallory, { log: 'bob', seq: 5, known: { mallory: 3 } });

  it('what came after what the revoker knew, also where it is stamped before', () => {
    assert.ok(counts([one], toMallory, { log: 'mallory', seq: 3 }));
    assert.ok(!counts([one], toMallory, { log: 'mallory', seq: 4 }));
    assert.ok(!counts([one], toMallory, { log: 'another log of his', seq: 0 }));
    assert.ok(counts([one], toBob, { log: 'bob', seq: 9 }));
  });

  it('what rests on it too, but for those who were spared', () => {
    const ofAlice = revoked(ROOT_CAP, toAlice, { log: 'creator', seq: 2, known: { carol: 1 } });
    assert.ok(counts([ofAlice], toCarol, { log: 'carol', seq: 1 }));
    assert.ok(!counts([ofAlice], toCarol, { log: 'carol', seq: 2 }));
    const sparing = { ...ofAlice, spared: [toCarol.id] };
    assert.ok(counts([sparing], toCarol, { log: 'carol', seq: 2 }));
    assert.ok(!counts([sparing], toAlice, { log: 'alice', seq: 0 }));
  });

  it('of two cuts the narrower', () => {
    const other = revoked(ROOT_CAP, toMallory, { log: 'creator', seq: 1, known: { mallory: 1 } });
    assert.ok(!counts([one, other], toMallory, { log: 'mallory', seq: 2 }));
    assert.ok(counts([one, other], toMallory, { log: 'mallory', seq: 1 }));
  });

  it('an own cut reaches back', () => {
    const back = revoked(
      ROOT_CAP,
      toMallory,
      { log: 'creator', seq: 7, known: { mallory: 9 } },
      { cut: [{ log: 'mallory', seq: 2 }] },
    );
    assert.ok(counts([back], toMallory, { log: 'mallory', seq: 2 }));
    assert.ok(!counts([back], toMallory, { log: 'mallory', seq: 3 }));
  });

  it('who gives up his own rights keeps what he did, and the giving up', () => {
    const leaving = revoked(toMallory, toMallory, { log: 'mallory', seq: 4 });
    assert.ok(counts([leaving], toMallory, { log: 'mallory', seq: 4 }));
    assert.ok(!counts([leaving], toMallory, { log: 'mallory', seq: 5 }));
  });
});

describe('revocations that meet', () => {
  it('who has given up his own right ends nobody else’s any more', () => {
    const leaving = revoked(toBob, toBob, { log: 'bob', seq: 4 }, { spared: [toMallory.id] });
    const before = revoked(toBob, toMallory, { log: 'bob', seq: 3, known: { mallory: 3 } });
    const after = revoked(toBob, toMallory, { log: 'bob', seq: 5, known: { mallory: 3 } });
    const unspared = revoked(toBob, toBob, { log: 'bob', seq: 6 });
    for (const all of [
      [after, unspared, leaving],
      [leaving, unspared, after],
    ]) {
      assert.ok(counts(all, toMallory, { log: 'mallory', seq: 9 }));
    }
    assert.ok(!counts([before, leaving], toMallory, { log: 'mallory', seq: 9 }));
  });

  it('a device may give up its right in each of its copies, not knowing of the other', () => {
    const one = revoked(toBob, toBob, { log: 'bob', seq: 4 });
    const other = revoked(toBob, toBob, { log: 'copy', seq: 2 });
    assert.ok(stands(one, [one, other]) && stands(other, [one, other]));
  });

  it('of two who revoke each other at once the senior stays', () => {
    const down = revoked(recovered, ROOT_CAP, { log: 'carol', seq: 1, known: { creator: 1 } });
    const up = revoked(ROOT_CAP, toAlice, { log: 'creator', seq: 2, known: { carol: 0 } });
    for (const all of [
      [down, up],
      [up, down],
    ]) {
      assert.ok(!counts(all, ROOT_CAP, { log: 'creator', seq: 2 }));
      assert.ok(counts(all, toAlice, { log: 'alice', seq: 9 }) === false); // is based on the root
      assert.ok(counts(all, recovered, { log: 'carol', seq: 9 }));
    }
  });

  it('one that its author could not make any more ends nothing, and counts again if that falls', () => {
    const ofMallory = revoked(toBob, toMallory, { log: 'bob', seq: 5, known: { mallory: 3 } });
    const ofBob = revoked(toAlice, toBob, { log: 'alice', seq: 2, known: { bob: 4 } });
    // An equal can't do this: such a commit is void and never gets here. A senior can.
    const bySenior = revoked(ROOT_CAP, toBob, { log: 'creator', seq: 3, known: { bob: 4 } });
    assert.equal(whyMayNotRevoke(ofBob.by, chain(toBob), false)?.why, 'may_not_revoke');
    const late = { log: 'mallory', seq: 2 };
    assert.ok(counts([ofMallory], toMallory, late));
    assert.ok(!stands(ofMallory, [ofMallory, bySenior]));
    const known = { creator: 2, bob: 5 };
    const first = revoked(recovered, ROOT_CAP, { log: 'carol', seq: 1, known });
    const all = [ofMallory, bySenior, first];
    assert.ok(stands(ofMallory, all));
    assert.ok(!stands(bySenior, all));
  });
});
