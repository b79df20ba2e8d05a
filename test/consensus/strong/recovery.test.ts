import assert from 'node:assert/strict';
import type { Signer } from '../../../src/core/model/crypto.js';
import { compareSuccessions } from '../../../src/core/model/successions.js';
import type { Ledger } from '../../../src/consensus/ledger/ledger.js';
import { Ledger as Opened } from '../../../src/consensus/ledger/ledger.js';
import { encodeLedgerRecord } from '../../../src/consensus/ledger/records.js';
import { encodeRecovery } from '../../../src/consensus/strong/recovery.js';
import { verifyReceipt } from '../../../src/consensus/receipts/receipt.js';
import { decodeReceipt, encodeReceipt } from '../../../src/consensus/receipts/receiptText.js';
import {
  containsNewRecovery,
  listLostEntries,
  recoverGroup,
  prepareReplacementLedger,
  type OfferedRecords,
} from '../../../src/consensus/ledger/succession.js';
import type { Receipt } from '../../../src/consensus/strong/types.js';
import type { SimDisk } from '../../sim/disk.js';
import { genesis, mallory, recovery } from '../../caps/fixtures.js';
import {
  A,
  ALICE,
  B,
  creator,
  GENESIS,
  memberKey,
  memberOf,
  NOW_MS,
  set,
  word,
} from './fixtures.js';
import type { TestLog } from './fixtures.js';
import { certify, grown, ledgerOn } from './ledgers.js';

const CONTROL = genesis.groups[0] ?? null;
/** The next member id in a grown group. */
const VOTER = 5;

function recover(ledger: Ledger, key: Signer = creator): Promise<void> {
  const { id: _id, ...voter } = memberOf(VOTER);
  const by = { key, control: key === recovery ? CONTROL : null };
  return recoverGroup(ledger, { nowMs: NOW_MS, voter, signer: memberKey(VOTER), by });
}

const verdict = (receipt: Receipt): string => {
  const result = verifyReceipt(receipt, { from: 'workspace', ws: GENESIS.ws });
  return result.ok ? 'holds' : result.fault;
};

const everything = async (ledger: Ledger, after = 0): Promise<readonly Uint8Array[]> =>
  ledger.records(after, Infinity);

/** Returns the new last index, or null if the offered ledger doesn't take precedence. */
async function succeed(offered: OfferedRecords): Promise<number | null> {
  const successor = await prepareReplacementLedger(offered);
  await successor?.put();
  return successor?.index ?? null;
}

describe('a group that was recovered', () => {
  let ledger: Ledger;
  let disk: SimDisk;
  let log: TestLog;

  beforeEach(async () => {
    ({ ledger, disk } = await ledgerOn());
    log = await grown(ledger);
    log.ask(ALICE, [{ action: 'claim', nodes: [B], leaseMs: 60_000 }]);
    await certify(ledger, log);
  });

  const reopened = (): Promise<Ledger> =>
    Opened.open({ storage: disk.open(), genesis: GENESIS, writer: true });

  it('goes on with one voter under another id; fields, claims and indexes stay', async () => {
    for (const key of [creator, recovery]) {
      const { ledger: own } = await ledgerOn();
      await own.take(0, await everything(ledger));
      const before = own.state;
      await recover(own, key);
      const { state } = own;
      assert.notEqual(state.group.id, before.group.id);
      assert.deepEqual(state.configuration.voters, [memberOf(VOTER)]);
      assert.equal(state.index, before.index + 1);
      assert.equal(state.nodes.get(A)?.fields.size, 1);
      assert.equal(state.nodes.get(B)?.claim?.token, before.index);
      assert.equal(state.successions.at(-1)?.chosen, key === recovery);
    }
    await assert.rejects(recover(ledger, mallory), /rejects the recovery entry/);
  });

  it('takes no request that was made for the old one, and answers those it had answered', async () => {
    const old = ledger.state.group.id;
    const asked = log.entries[0]?.entry.data ?? new Uint8Array();
    await recover(ledger);
    log.follow(ledger);
    assert.equal(word(log.ask(ALICE, [set(A, 'late')], { group: old })), 'group');
    assert.equal(word(log.append(asked).outcome), 'repeat');
    assert.equal(word(log.ask(ALICE, [set(A, 'new')])), 'accepted');
  });

  it('is opened again as it was, with its checkpoint and without', async () => {
    await recover(ledger);
    log.follow(ledger);
    log.ask(ALICE, [set(A, 'new')]);
    await certify(ledger, log);
    const { group, index } = ledger.state;
    assert.deepEqual([(await reopened()).state.group.id, index], [group.id, log.state.index]);
    await ledger.checkpoint();
    assert.deepEqual((await reopened()).state.group, group);
  });

  it('has receipts from before and after, which a stranger’s recovery has not', async () => {
    const older = await ledger.receipt(1);
    await recover(ledger, recovery);
    log.follow(ledger);
    log.ask(ALICE, [set(A, 'new')]);
    await certify(ledger, log);
    const { index } = ledger.state;
    for (const receipt of [older, await ledger.receipt(1), await ledger.receipt(8)]) {
      assert.equal(verdict(receipt), 'holds');
    }
    const newer = decodeReceipt(encodeReceipt(await ledger.receipt(index)));
    assert.equal(verdict(newer), 'holds');
    assert.equal(newer.history.length, 1);
    assert.equal(verdict({ ...newer, group: older.group }), 'wrong_group');
    assert.equal(verdict({ ...newer, history: [] }), 'wrong_group');
    const [step] = newer.history;
    assert.ok(step !== undefined);
    const data = step.entry.data.with(-70, (step.entry.data.at(-70) ?? 0) ^ 1);
    const forged = { ...step, entry: { ...step.entry, data } };
    assert.equal(verdict({ ...newer, history: [forged] }), 'broken_history');
  });

  it('comes to who was behind like any other entries', async () => {
    const { ledger: other } = await ledgerOn();
    await other.take(0, await everything(ledger));
    await recover(ledger);
    log.follow(ledger);
    log.ask(ALICE, [set(A, 'new')]);
    await certify(ledger, log);
    const { index } = other.head();
    await other.take(index, await everything(ledger, index));
    assert.deepEqual(other.state.group, ledger.state.group);
  });

  it('takes the place of what the old majority certified behind it, which is kept', async () => {
    const { ledger: other, disk: otherDisk } = await ledgerOn();
    await other.take(0, await everything(ledger));
    log.ask(ALICE, [set(A, 'lost')]);
    log.ask(ALICE, [set(A, 'lost, too')]);
    const late = log.certificate();
    await certify(ledger, log, late);
    const lost = await everything(ledger);
    await recover(other);
    const after = other.head().index - 1;
    const records = await everything(other, after);
    assert.equal(containsNewRecovery(ledger, { after, records }), true);
    assert.equal(containsNewRecovery(other, { after, records }), false);
    const storage = disk.open();
    assert.equal(await succeed({ storage, genesis: GENESIS, after, records }), after + 1);
    const now = await reopened();
    assert.deepEqual(now.state.group, other.state.group);
    const [lostHere] = await listLostEntries(storage);
    assert.deepEqual([lostHere?.from, lostHere?.entries], [after + 1, 2]);
    assert.equal((await storage.list('strong/next')).length, 0);
    assert.equal(verdict(await now.receipt(1)), 'holds');
    // The old majority returns with its certified entries, and with more.
    const old = { storage: otherDisk.open(), genesis: GENESIS, after: 0 };
    assert.equal(await succeed({ ...old, records: lost }), null);
    await assert.rejects(now.take(0, lost), { code: 'invalid' });
  });

  for (const dropped of [0, 1]) {
    it(`counts ${dropped} as lost if the offer repeats all other entries`, async () => {
      const { ledger: other } = await ledgerOn();
      await other.take(0, await everything(ledger));
      if (dropped > 0) {
        log.ask(ALICE, [set(A, 'lost')]);
        await certify(ledger, log);
      }
      await recover(other);
      const { index } = other.head();
      const storage = disk.open();
      const records = await everything(other);
      assert.equal(await succeed({ storage, genesis: GENESIS, after: 0, records }), index);
      const lost = (await listLostEntries(storage)).map(({ from, entries }) => [from, entries]);
      assert.deepEqual(lost, dropped > 0 ? [[index, dropped]] : []);
    });
  }

  it('is looked into only if somebody signed it who may', async () => {
    const { ledger: other } = await ledgerOn();
    await other.take(0, await everything(ledger));
    const { index, entryHash: prev, group, term } = ledger.state;
    const place = { ws: GENESIS.ws, index: index + 1, prev };
    const brings = (key: Signer, control: Uint8Array | null): boolean => {
      const made = { timeMs: NOW_MS, predecessor: group.id, member: memberOf(VOTER), control };
      const data = encodeRecovery(place, made, key);
      const entry = { index: index + 1, term, type: 'recovery', data } as const;
      const records = [encodeLedgerRecord({ record: 'entry', entry })];
      return containsNewRecovery(ledger, { after: index, records });
    };
    assert.deepEqual([brings(creator, null), brings(recovery, CONTROL)], [true, true]);
    assert.deepEqual([brings(mallory, null), brings(creator, CONTROL)], [false, false]);
    await recover(other);
    const records = await everything(other, 3);
    assert.equal(containsNewRecovery(ledger, { after: 3, records }), true);
    assert.equal(containsNewRecovery(ledger, { after: 2, records }), false);
    assert.equal(containsNewRecovery(ledger, { after: index + 1, records }), false);
  });

  it('of two recoveries follows the one of the recovery key, wherever it is heard of first', async () => {
    const { ledger: other, disk: otherDisk } = await ledgerOn();
    await other.take(0, await everything(ledger));
    log.ask(ALICE, [set(A, 'one more')]);
    await certify(ledger, log);
    await recover(ledger); // by the creator, and it kept more
    await recover(other, recovery);
    const { upTo, counts } = compareSuccessions(ledger.state.successions, other.state.successions);
    assert.deepEqual([upTo, counts], [other.head().index - 1, 'theirs']);
    const [ours, theirs] = [await everything(ledger, upTo), await everything(other, upTo)];
    const at = { genesis: GENESIS, after: upTo };
    assert.equal(await succeed({ ...at, storage: otherDisk.open(), records: ours }), null);
    assert.equal(await succeed({ ...at, storage: disk.open(), records: theirs }), upTo + 1);
    assert.deepEqual((await reopened()).state.group, other.state.group);
  });
});
