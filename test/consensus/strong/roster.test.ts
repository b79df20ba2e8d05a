import assert from 'node:assert/strict';
import { ALL_RIGHTS, RIGHT_BITS } from '../../../src/caps/acts.js';
import { encodeSignedCap, type SignedCap } from '../../../src/caps/cap.js';
import { newKey, type RosterChange } from '../../../src/caps/roster/changes.js';
import { PROPOSAL_LIFE_MS } from '../../../src/caps/roster/roster.js';
import { proposalId } from '../../../src/caps/roster/rules.js';
import type { Ledger } from '../../../src/consensus/ledger/ledger.js';
import { decodeState, encodeState } from '../../../src/consensus/ledger/snapshot.js';
import {
  prepareReplacementLedger,
  recoverGroup,
} from '../../../src/consensus/ledger/succession.js';
import { verifyReceipt } from '../../../src/consensus/receipts/receipt.js';
import { decodeReceipt, encodeReceipt } from '../../../src/consensus/receipts/receiptText.js';
import { linksFor } from '../../../src/consensus/strong/deviceProof.js';
import { encodeMove } from '../../../src/consensus/strong/move.js';
import { rootOf } from '../../../src/consensus/strong/merkle.js';
import { encodeRecovery } from '../../../src/consensus/strong/recovery.js';
import { encodeEntryStandIn } from '../../../src/consensus/strong/standIn.js';
import type { Signer } from '../../../src/core/model/crypto.js';
import { forge, genesis, keyOf, recovery } from '../../caps/fixtures.js';
import { A, ALICE, ALICE_CAP, B, creator, CREATOR, GENESIS, GROUP } from './fixtures.js';
import { memberKey, memberOf, NOW_MS, ROOT, ROOT_CAP, set, word } from './fixtures.js';
import { certify, ledgerOn, type Held } from './ledgers.js';
import { device, invitation, person, RosterLog, SOME_CUT, START, termsOf } from './rosterLog.js';

const [ben, cy, dan, eve, spare, secret] = ['ben', 'cy', 'dan', 'eve', 'spare', 'secret'].map(
  keyOf,
) as [Signer, Signer, Signer, Signer, Signer, Signer];
const remove = (name: string): RosterChange => ({ change: 'remove', name });
const join = ({ publicKey }: Signer): RosterChange => ({
  change: 'join',
  key: publicKey,
  label: '',
});
const addKeys = (name: string, ...keys: ReturnType<typeof newKey>[]): RosterChange => ({
  change: 'addKeys',
  name,
  keys,
});
const removeKey = (name: string, key: Signer, ...keep: readonly Signer[]): RosterChange => ({
  change: 'removeKeys',
  name,
  keys: [key.publicKey],
  keep: keep.map(({ publicKey }) => publicKey),
});
const newRecoveryKey = ({ publicKey }: Signer): RosterChange => ({
  change: 'replaceRecoveryKey',
  key: publicKey,
});

/** Ann, Ben and Cy are owners, Dan is an admin and Eve a writer. */
function company(): RosterLog {
  const log = new RosterLog();
  const owners = [person('ben', 'owner', ben), person('cy', 'owner', cy)];
  const others = [person('dan', 'admin', dan), person('eve', 'writer', eve)];
  assert.equal(log.change(creator, START, ...owners, ...others), 'accepted');
  return log;
}

const writes = (log: RosterLog, key: Signer): string => word(log.ask(log.who(key), [set(A, 1)]));

describe('the roster', () => {
  it('is started by the creator or the recovery key, once', () => {
    const log = new RosterLog();
    const all = forge(ROOT_CAP, creator, ben, { act: ALL_RIGHTS });
    const asBen: RosterChange = { change: 'start', name: 'ben', keys: [device(ben)] };
    assert.equal(log.change({ key: ben, cap: all }, asBen), 'roster');
    assert.equal(log.change(creator, person('ben', 'owner', ben)), 'roster');
    assert.equal(log.change(recovery, asBen), 'accepted');
    assert.equal(log.change(CREATOR, START), 'roster');
    assert.deepEqual(log.owners, ['ben']);
  });

  it('refuses a request whose records exceed the limit of an outcome', () => {
    const log = new RosterLog();
    assert.equal(log.change(creator, START), 'accepted');
    const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
    for (const name of names) {
      const keys = Array.from({ length: 256 }, (_, at) => keyOf(`${name}${at}`));
      assert.equal(log.change(creator, person(name, 'writer', ...keys)), 'accepted');
    }
    assert.equal(log.change(creator, ...names.map(remove)), 'roster');
    for (const half of [names.slice(0, 4), names.slice(4)])
      assert.equal(log.change(creator, ...half.map(remove)), 'accepted');
  });

  it('lets each role change only those below it', () => {
    const log = company();
    const refused: readonly (readonly [Signer, RosterChange])[] = [
      [eve, person('x', 'reader', spare)],
      [eve, { change: 'set', name: 'eve', terms: termsOf('admin') }],
      [eve, addKeys('dan', device(spare))],
      [dan, person('x', 'admin', spare)],
      [dan, { change: 'set', name: 'eve', terms: termsOf('owner') }],
      [dan, { change: 'set', name: 'eve', terms: termsOf('writer', { act: ALL_RIGHTS - 32 }) }],
      [dan, { change: 'set', name: 'eve', terms: termsOf('writer', { act: 33 }) }],
      [dan, remove('ben')],
      [dan, addKeys('ben', device(spare))],
      [dan, newRecoveryKey(spare)],
      [dan, person('EVE', 'reader', spare)],
      [dan, person('x', 'reader', eve)],
    ];
    for (const [by, change] of refused)
      assert.equal(log.change(by, change), 'roster', JSON.stringify(change));
    assert.equal(log.change(ALICE, person('x', 'reader', spare)), 'roster');
    assert.equal(log.change(dan, remove('eve')), 'accepted');
    assert.equal(log.change(ben, remove('dan')), 'accepted');
    assert.deepEqual([writes(log, eve), writes(log, dan)], ['capability', 'capability']);
  });

  it('keeps an admin within its folder', () => {
    const log = company();
    const scope = [ROOT, A];
    log.change(ben, { change: 'set', name: 'dan', terms: termsOf('admin', { scope }) });
    assert.equal(log.change(dan, remove('eve')), 'roster');
    const add = { change: 'add', name: 'x', kind: 'person', keys: [] } as const;
    assert.equal(log.change(dan, { ...add, terms: termsOf('writer') }), 'roster');
    assert.equal(log.change(dan, { ...add, terms: termsOf('writer', { scope }) }), 'accepted');
  });

  it('keeps a member whose granter expires and is removed', () => {
    const log = company();
    log.change(ben, { change: 'set', name: 'dan', terms: termsOf('admin', { exp: NOW_MS + 9 }) });
    log.change(dan, person('x', 'writer', spare));
    log.timeMs += 10;
    assert.equal(writes(log, dan), 'capability');
    log.change(ben, remove('dan'));
    assert.equal(writes(log, spare), 'accepted');
  });

  it('lets an invitation join one device, and do nothing else', () => {
    const log = company();
    log.change(dan, addKeys('eve', invitation(secret)));
    assert.equal(writes(log, secret), 'capability');
    assert.equal(log.change(secret, addKeys('eve', device(spare))), 'roster');
    assert.equal(log.change(secret, join(spare), join(keyOf('second'))), 'roster');
    const late = log.sign(secret, [join(keyOf('second'))]);
    assert.equal(log.change(secret, join(spare)), 'accepted');
    assert.equal(late(), 'capability');
    assert.equal(writes(log, spare), 'accepted');
  });

  it('ends an invitation with its maker, and before its member gets another role', () => {
    const log = company();
    log.change(dan, addKeys('eve', invitation(secret)));
    log.change(ben, { change: 'set', name: 'eve', terms: termsOf('admin') });
    assert.equal(log.change(secret, join(spare)), 'capability');
    const other = keyOf('other');
    log.change(dan, person('x', 'writer'), addKeys('x', invitation(other)));
    log.change(ben, remove('dan'));
    assert.equal(log.change(other, join(spare)), 'capability');
  });

  it('gives a capability that was signed but not enrolled no right', () => {
    const log = company();
    const [link] = log.sign(dan, [person('x', 'writer', spare)]).issued;
    assert.equal(word(log.ask({ key: spare, cap: link! }, [set(A, 1)])), 'capability');
  });

  it('lets a reader add a device, but no ticket of a CI system', () => {
    const log = company();
    const keys = [newKey('ticket', secret.publicKey)];
    log.change(dan, { change: 'set', name: 'eve', terms: termsOf('reader') });
    log.change(dan, { change: 'add', name: 'ci', kind: 'ci', terms: termsOf('writer'), keys });
    assert.equal(log.change(eve, addKeys('eve', device(spare))), 'accepted');
    assert.equal(writes(log, spare), 'right');
    assert.equal(log.change(secret, addKeys('ci', device(keyOf('x')))), 'roster');
  });

  it('removes with a device those that it has added, also after the request was signed', () => {
    const log = company();
    const [first, second] = [keyOf('first'), keyOf('second')];
    log.change(eve, addKeys('eve', device(spare)));
    const removal = log.sign(dan, [removeKey('eve', eve, spare)]);
    log.change(eve, addKeys('eve', device(first), invitation(secret)));
    log.change(first, addKeys('eve', device(second)));
    log.change(second, removeKey('eve', first));
    assert.equal(removal(), 'accepted');
    assert.deepEqual(
      [eve, second, secret, spare].map((key) => log.has(key)),
      [false, false, false, true],
    );
  });

  it('gives a removed member’s device to another member only at an admin’s request', () => {
    const log = company();
    log.change(creator, remove('ann'));
    log.change(eve, addKeys('eve', invitation(secret)));
    assert.equal(log.change(eve, addKeys('eve', device(creator))), 'roster');
    assert.equal(log.change(secret, join(creator)), 'roster');
    assert.equal(log.change(dan, addKeys('eve', device(creator))), 'accepted');
    assert.equal(word(log.ask(CREATOR, [set(A, 1)])), 'capability');
  });

  it('gives a removed member’s name to another member only at an admin’s request', () => {
    const log = company();
    log.change(creator, remove('ann'));
    const rename: RosterChange = { change: 'rename', name: 'eve', to: 'Ann' };
    assert.deepEqual([log.change(eve, rename), log.change(dan, rename)], ['roster', 'accepted']);
  });

  it('refuses a new role that was signed before the member added a device', () => {
    const log = company();
    const demotion = log.sign(ben, [{ change: 'set', name: 'dan', terms: termsOf('reader') }]);
    log.change(dan, addKeys('dan', device(spare)));
    assert.equal(demotion(), 'roster');
  });

  it('needs a cut that the request rests on, and lets nobody void own work by leaving', () => {
    const log = company();
    assert.equal(log.sign(eve, [addKeys('eve', device(spare))], null)(), 'accepted');
    assert.equal(log.sign(eve, [remove('eve')], null)(), 'roster');
    assert.equal(log.sign(eve, [remove('eve')])({ expects: [] }), 'roster');
    assert.equal(
      log.sign(eve, [remove('eve')], { ...SOME_CUT, voidFrom: [SOME_CUT.at] })(),
      'roster',
    );
    assert.equal(log.change(eve, remove('eve')), 'accepted');
  });

  it('ends classic rights with the member above them, unless an owner has adopted them', () => {
    const log = company();
    const classic = forge(ROOT_CAP, creator, spare, { act: ALICE_CAP.cap.act });
    const adopted = newKey('device', spare.publicKey, { adopted: [encodeSignedCap(classic)] });
    assert.equal(log.change(dan, addKeys('eve', adopted)), 'roster');
    assert.equal(log.change(ben, addKeys('eve', adopted)), 'accepted');
    log.change(creator, remove('ann'));
    assert.equal(word(log.ask(ALICE, [set(B, 1)])), 'capability');
    assert.equal(word(log.ask({ key: spare, cap: classic }, [set(B, 1)])), 'accepted');
  });

  it('enrols no capability with a false signature', () => {
    const log = company();
    const forged = forge(ROOT_CAP, eve, spare, { iss: creator.publicKey });
    const adopted = newKey('device', spare.publicKey, { adopted: [encodeSignedCap(forged)] });
    assert.equal(log.change(ben, addKeys('eve', adopted)), 'roster');
    const changes = [addKeys('eve', device(spare))];
    const send = log.sign(ben, changes);
    const [{ id, sig }] = send.issued as [SignedCap];
    const withSignatures = (...sigs: readonly Uint8Array[]): string =>
      log.sign(ben, changes)({ actions: [{ action: 'roster', changes, sigs, cut: SOME_CUT }] });
    assert.equal(withSignatures(eve.sign(Buffer.from(id, 'hex'))), 'roster');
    assert.equal(withSignatures(sig!), 'roster', 'signed for another nonce');
    assert.equal(withSignatures(), 'roster');
    assert.equal(send(), 'accepted');
  });

  it('is the same after a checkpoint, whenever that was made', () => {
    const [log, other] = [company(), new RosterLog()];
    const stored = log.state.index;
    log.change(dan, remove('eve'), person('x', 'reader', spare));
    for (const { entry } of log.entries) {
      other.append(entry.data);
      if (entry.index === stored) other.state = decodeState(encodeState(other.state), GROUP);
    }
    assert.deepEqual(encodeState(other.state), encodeState(log.state));
    assert.equal(other.roster.memberNamed('ben')?.terms.role, 'owner');
  });

  it('takes nothing from a stand-in', () => {
    const { entries } = company();
    const { outcome } = entries[0]!.evaluation;
    const hashes = { entryHash: '00'.repeat(32), outcomeHash: '00'.repeat(32) };
    const rest = { term: 1, timeMs: NOW_MS, asked: null, nonce: new Uint8Array(16), basis: [] };
    const forged = new RosterLog().append(encodeEntryStandIn({ ...hashes, ...rest, outcome }));
    assert.equal(word(forged.outcome), 'malformed');
  });
});

describe('the owners', () => {
  it('remove the founder by a majority of people, which ends the root and the recovery key', () => {
    const log = company();
    log.change(ben, addKeys('ben', device(spare)));
    for (const by of [ben, spare]) assert.equal(log.change(by, remove('ann')), 'accepted');
    assert.deepEqual(log.owners, ['ann', 'ben', 'cy']);
    log.change(cy, remove('ann'));
    assert.deepEqual([log.owners, log.roster.head?.recovery], [['ben', 'cy'], null]);
    assert.equal(word(log.ask(CREATOR, [set(A, 1)])), 'capability');
    assert.equal(log.change(recovery, person('ann', 'owner', creator)), 'capability');
  });

  it('give one of them no way around the majority', () => {
    const log = company();
    const alone: readonly RosterChange[] = [
      person('puppet', 'owner', spare),
      { change: 'set', name: 'eve', terms: termsOf('owner') },
      { change: 'set', name: 'ben', terms: termsOf('admin') },
      { change: 'rename', name: 'ann', to: 'other' },
      addKeys('ben', invitation(secret)),
      removeKey('ben', ben),
      newRecoveryKey(spare),
    ];
    const before = [...log.roster.members()];
    for (const change of alone) assert.equal(log.change(creator, change), 'accepted');
    assert.deepEqual([...log.roster.members()], before);
    assert.equal(log.roster.head?.recovery?.key, recovery.publicKey);
    assert.equal(log.roster.proposals(NOW_MS).length, alone.length);
  });

  it('get one order if they remove each other at once', () => {
    const log = company();
    const votes = [ben, creator, cy, cy].map((by, at) =>
      log.sign(by, [remove(at % 2 ? 'ben' : 'ann')]),
    );
    for (const vote of votes) vote();
    assert.deepEqual(log.owners, ['ben', 'cy']);
  });

  it('count no vote that is old, withdrawn, or from a removed device', () => {
    const log = company();
    log.change(ben, addKeys('ben', device(spare)));
    const endings = [
      () => void (log.timeMs += PROPOSAL_LIFE_MS),
      () => log.change(ben, { change: 'withdraw', proposal: proposalId([remove('ann')]) }),
      () => log.change(ben, removeKey('ben', spare)),
    ];
    for (const end of endings) {
      log.change(spare, remove('ann'));
      end();
      log.change(cy, remove('ann'));
      assert.deepEqual(log.owners, ['ann', 'ben', 'cy']);
      log.change(cy, { change: 'withdraw', proposal: proposalId([remove('ann')]) });
    }
  });

  it('keep their votes while the owner in question adds and removes devices', () => {
    const log = company();
    log.change(ben, remove('ann'));
    log.change(creator, addKeys('ann', device(spare)), removeKey('ann', spare));
    log.change(cy, remove('ann'));
    assert.deepEqual(log.owners, ['ben', 'cy']);
  });

  it('lose their votes for a new owner if another one puts a puppet in that place', () => {
    const promotion: RosterChange = { change: 'set', name: 'eve', terms: termsOf('owner') };
    const swaps: readonly ((log: RosterLog) => string)[] = [
      (log) => log.change(cy, remove('eve'), person('eve', 'writer', spare)),
      (log) =>
        log.change(cy, { change: 'rename', name: 'eve', to: 'x' }, person('eve', 'writer', spare)),
      (log) => log.change(cy, addKeys('eve', device(spare))),
      (log) => log.change(secret, join(spare)),
    ];
    for (const swap of swaps) {
      const log = company();
      log.change(cy, addKeys('eve', invitation(secret)));
      log.change(ben, promotion);
      assert.equal(swap(log), 'accepted');
      log.change(cy, promotion);
      assert.deepEqual(log.owners, ['ann', 'ben', 'cy']);
    }
  });

  it('keep their votes for a new owner who adds a device', () => {
    const log = company();
    const promotion: RosterChange = { change: 'set', name: 'eve', terms: termsOf('owner') };
    log.change(ben, promotion);
    log.change(eve, addKeys('eve', device(spare)));
    log.change(cy, promotion);
    assert.deepEqual(log.owners, ['ann', 'ben', 'cy', 'eve']);
  });

  it('can’t pass their recovery key off as another owner’s by withdrawing the first vote', () => {
    const log = company();
    for (const by of [ben, cy]) log.change(by, person('fay', 'owner', spare));
    const change = newRecoveryKey(secret);
    for (const by of [cy, ben]) log.change(by, change);
    log.change(cy, { change: 'withdraw', proposal: proposalId([change]) });
    for (const by of [cy, spare, creator]) log.change(by, change);
    assert.equal(log.roster.head?.recovery?.key, secret.publicKey);
    log.change(cy, remove('cy'));
    assert.equal(log.has(secret), false);
  });

  it('count only once they have joined, and the last can’t leave', () => {
    const log = new RosterLog();
    log.change(creator, START, person('ben', 'owner'), addKeys('ben', invitation(secret)));
    assert.equal(log.change(creator, remove('ann')), 'roster');
    log.change(secret, join(ben));
    assert.equal(log.change(creator, remove('ann')), 'accepted');
    assert.deepEqual(log.owners, ['ben']);
  });

  it('replace the recovery key, which then stands in for a lost majority', () => {
    const log = company();
    for (const by of [ben, cy]) log.change(by, newRecoveryKey(secret));
    assert.equal(log.change(recovery, remove('ben')), 'capability');
    log.change(secret, remove('ann'), remove('cy'));
    assert.deepEqual([log.owners, log.has(secret)], [['ben'], true]);
    log.change(secret, person('x', 'owner', spare), remove('ben'));
    assert.deepEqual([log.owners, log.has(secret)], [['x'], false]);
  });
});

describe('a group with a roster', () => {
  const CONTROL = genesis.groups[0] ?? null;

  function rightOf(log: RosterLog, key: Signer) {
    if (key === creator || key === recovery)
      return { key, control: key === creator ? null : CONTROL };
    const cap = encodeSignedCap(log.who(key).cap);
    return { key, control: null, holder: { cap, links: linksFor(log.roster, [cap]).links! } };
  }

  function recover(ledger: Ledger, log: RosterLog, by: Signer): Promise<void> {
    const { id: _id, ...voter } = memberOf(2);
    return recoverGroup(ledger, {
      nowMs: NOW_MS,
      voter,
      signer: memberKey(2),
      by: rightOf(log, by),
    });
  }

  async function offer({ ledger }: Held, { disk }: Held) {
    const records = await ledger.records(0, Infinity);
    return prepareReplacementLedger({ storage: disk.open(), genesis: GENESIS, after: 0, records });
  }

  function tryRecovery(log: RosterLog, by: Signer): string {
    const { index, entryHash: prev, group, nextMember } = log.state;
    const { key, ...right } = rightOf(log, by);
    const recovered = {
      timeMs: NOW_MS,
      predecessor: group.id,
      member: memberOf(nextMember),
      ...right,
    };
    const data = encodeRecovery({ ws: GENESIS.ws, index: index + 1, prev }, recovered, key);
    return word(log.append(data, 'recovery').outcome);
  }

  it('is recovered only by a present owner or the present recovery key', () => {
    const log = company();
    log.change(ben, { change: 'set', name: 'dan', terms: termsOf('admin', { act: ALL_RIGHTS }) });
    log.change(creator, remove('ann'));
    for (const by of [creator, recovery, dan]) assert.equal(tryRecovery(log, by), 'signature');
    assert.equal(tryRecovery(log, ben), 'accepted');
  });

  it('follows no links when it evaluates a move', () => {
    const log = company();
    const act = RIGHT_BITS.read | RIGHT_BITS.admin | RIGHT_BITS.delegate;
    const terms = termsOf('admin', { act });
    const add = { change: 'add', name: 'x', kind: 'person', terms, keys: [device(spare)] } as const;
    const link = log.sign(ben, [add]).issued[0]!;
    const by = {
      signer: spare,
      cap: link.id,
      caps: [encodeSignedCap(link)],
      control: null,
      links: [],
    };
    const move = { timeMs: NOW_MS, root: rootOf(log.state.tree), member: memberOf(2) };
    const data = encodeMove(GENESIS.ws, log.state.index + 1, move, by);
    assert.equal(word(log.append(data, 'move').outcome), 'signature');
  });

  it('refuses a recovery from an old copy that would undo a change of the owners', async () => {
    const log = company();
    const [current, old, withKey] = [await ledgerOn(), await ledgerOn(), await ledgerOn()];
    for (const by of [ben, cy]) log.change(by, newRecoveryKey(secret));
    for (const { ledger } of [current, old, withKey]) await certify(ledger, log);
    await recover(old.ledger, log, creator);
    await recover(withKey.ledger, log, secret);
    for (const by of [ben, cy]) log.change(by, remove('ann'));
    await certify(current.ledger, log);
    await assert.rejects(offer(old, current), /would undo a change of the owners/);
    assert.equal((await offer(withKey, current))?.loses, true);
  });

  it('refuses the recovery of an owner’s removed device, but not that of another owner', async () => {
    const log = company();
    log.change(ben, addKeys('ben', device(spare)));
    const [current, byThief, byCy] = [await ledgerOn(), await ledgerOn(), await ledgerOn()];
    for (const { ledger } of [current, byThief, byCy]) await certify(ledger, log);
    await recover(byThief.ledger, log, spare);
    await recover(byCy.ledger, log, cy);
    log.change(ben, removeKey('ben', spare));
    await certify(current.ledger, log);
    await assert.rejects(offer(byThief, current), /would undo a change of the owners/);
    assert.equal((await offer(byCy, current))?.loses, true);
  });

  it('has receipts after 100 hand-overs and a recovery, and its requests haven’t grown', async () => {
    const log = new RosterLog();
    log.change(creator, START);
    let owner = { name: 'ann', key: creator };
    for (let turn = 0; turn < 100; turn++) {
      const next = { name: `owner ${turn + 100}`, key: keyOf(`owner ${turn}`) };
      log.change(owner.key, person(next.name, 'owner', next.key), remove(owner.name));
      owner = next;
    }
    assert.deepEqual(log.owners, [owner.name]);
    const sizes = log.entries.map(({ entry }) => entry.data.byteLength);
    assert.equal(sizes.at(-1), sizes[3]);
    const { ledger } = await ledgerOn();
    await certify(ledger, log);
    await recover(ledger, log, owner.key);
    const receipt = decodeReceipt(encodeReceipt(await ledger.receipt(ledger.state.index)));
    assert.ok(verifyReceipt(receipt, { from: 'workspace', ws: GENESIS.ws }).ok);
  });
});
