import assert from 'node:assert/strict';
import { toHex } from '../../../src/core/bytes.js';
import type { Ledger } from '../../../src/consensus/ledger/ledger.js';
import { decideAsLoneVoter } from '../../../src/consensus/ledger/loneVoter.js';
import { encodeRequest, signRequests } from '../../../src/consensus/strong/request.js';
import type { Action, SignedRequest } from '../../../src/consensus/strong/types.js';
import { A, ALICE, B, BOB, creator, NOW_MS, request, set, word, type Who } from './fixtures.js';
import { ledgerOn } from './ledgers.js';

const VOTER = { member: 1, signer: creator, term: 1, nowMs: NOW_MS };

function signed(who: Who, ...actions: readonly Action[]): SignedRequest {
  const [made] = signRequests([encodeRequest(request(who, actions))], who.key);
  assert(made !== undefined);
  return made;
}

function headOf(ledger: Ledger): readonly [index: number, root: string] {
  const { index, certificate } = ledger.head();
  return [index, toHex(certificate?.root ?? new Uint8Array())];
}

describe('a lone voter', () => {
  it('decides in the order of the requests, and certifies it for everybody', async () => {
    const { ledger, disk } = await ledgerOn();
    const claim = { action: 'claim', nodes: [A], leaseMs: 60_000 } as const;
    const settled = await decideAsLoneVoter(ledger, VOTER, [
      signed(ALICE, set(B, 'first')),
      signed(ALICE, claim),
      signed(BOB, claim),
    ]);
    assert.deepEqual(
      settled.map(({ index, outcome }) => [index, word(outcome)]),
      [
        [1, 'accepted'],
        [2, 'accepted'],
        [3, 'claimed'],
      ],
    );
    const other = await ledgerOn();
    await other.ledger.take(0, await ledger.records(0, Infinity));
    assert.deepEqual(headOf(other.ledger), headOf(ledger));
    disk.crash();
    assert.deepEqual(headOf((await ledgerOn(disk)).ledger), headOf(ledger));
  });

  it('gives a repeated request the same answer', async () => {
    const { ledger } = await ledgerOn();
    const again = signed(ALICE, set(A, 'once'));
    const [first, twice] = await decideAsLoneVoter(ledger, VOTER, [again, again]);
    const [later] = await decideAsLoneVoter(ledger, { ...VOTER, term: 2 }, [again]);
    assert.deepEqual([twice, later], [first, first]);
    assert.equal(ledger.head().index, 1);
  });
});
