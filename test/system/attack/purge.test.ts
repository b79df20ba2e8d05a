/** Purges and stand-ins that no copy may accept. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ConsensusClient } from '../../../src/app/group/client.js';
import { newNonce, signProposal } from '../../../src/app/group/requests/requests.js';
import { lastOrderIndex, planOrders, sendOrders } from '../../../src/app/strong/purgeOrders.js';
import { findNodes, selectNodes } from '../../../src/app/purge/select.js';
import { ledgerStoreOf, openLedger } from '../../../src/app/workspace/ledger.js';
import { recordsForSync, takeFromSync } from '../../../src/app/workspace/ledgerSync.js';
import { withRepositoryAt, type Repository } from '../../../src/app/workspace/repository.js';
import { decideAsLoneVoter } from '../../../src/consensus/ledger/loneVoter.js';
import { decodeLedgerRecord, encodeLedgerRecord } from '../../../src/consensus/ledger/records.js';
import { encodeEntryStandIn, readEntryStandIn } from '../../../src/consensus/strong/standIn.js';
import type { Commit } from '../../../src/core/model/commit.js';
import * as format from '../../../src/core/model/purge.js';
import { nodeClock } from '../../../src/node/clock.js';
import { ingestRuns, runsMissingFromPeer } from '../../../src/repo/runs.js';
import { memoryContext } from '../../cli/memory.js';
import { alterBundle, alterRun } from '../../support/alteredBundle.js';
import { discard, PRODUCT_TEST_MS, scratch, type Device } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

const contextOf = ({ home }: Device) => memoryContext({ env: { WN_HOME: home }, clock: nodeClock });

function open<T>(device: Device, work: (repository: Repository) => Promise<T>): Promise<T> {
  const location = { root: device.root, data: join(device.root, '.wn') };
  return withRepositoryAt(contextOf(device), location, work);
}

const selectSecret = (repository: Repository) =>
  selectNodes(repository, findNodes(repository.replica, 'secret.md', false), false);

const read = ({ root }: Device, path: string): string => readFileSync(join(root, path), 'utf8');

/** Replaces the price in a commit's text, and calls the result a stand-in. */
function withOtherPrice(commit: Commit): Commit {
  const groups = commit.groups.map((bytes) =>
    Buffer.from(Buffer.from(bytes!).toString('latin1').replace('costs 10', 'costs 99'), 'latin1'),
  );
  const refs = commit.header.groups.map((ref, at) =>
    groups[at]!.equals(commit.groups[at]!) ? ref : { ...ref, isStandIn: true },
  );
  return { ...commit, header: { ...commit.header, groups: refs }, groups };
}

describe('a false purge', function () {
  this.timeout(PRODUCT_TEST_MS);
  let top: string;
  let ann: Device;
  let ben: Device;

  beforeEach(async () => {
    top = scratch();
    ann = new InProcessDevice(join(top, 'ann'), 'ann');
    ben = new InProcessDevice(join(top, 'ben'), 'ben');
    mkdirSync(ben.root);
    ann.write('secret.md', 'A secret.\n');
    await ann.json(['init', '--no-recovery-key']);
    await ann.json([
      'invite',
      '--act',
      'write,strong',
      '--via',
      ann.root,
      '--out',
      join(top, 'ticket'),
    ]);
    await ben.json(['join', join(top, 'ticket'), '.']);
    ann.write('price.md', 'It costs 10.\n');
    await ann.json(['commit']);
  });
  afterEach(() => discard(top));

  async function assertNothingErased(): Promise<void> {
    for (const device of [ben, ann]) {
      await device.json(['sync']);
      assert.deepEqual((await device.json(['purge', '--status'])).result?.['purges'], []);
      assert.equal(read(device, '.wn/format'), 'wn repository 1\n');
      assert.equal(
        read(device, 'price.md') + read(device, 'secret.md'),
        'It costs 10.\nA secret.\n',
      );
    }
  }

  it('by a member without the right is refused by its command, by the group and by each copy', async () => {
    await ben.json(['sync']);
    assert.match(
      await ben.refuses(['purge', 'secret.md', '--yes'], 12, 'denied'),
      /no right to purge/,
    );
    const signed = await open(ben, async (repository) => {
      const { replica, signer } = repository;
      const ledger = await openLedger(replica);
      const planned = planOrders(replica, ledger, selectSecret(repository));
      const group = new ConsensusClient(contextOf(ben), repository);
      await assert.rejects(sendOrders(group, planned, null, 5_000), /no right to purge/);
      const value = format.encodePurgeOrder(planned[0]!.order);
      const node = format.purgePlaceholderId(replica.root);
      return signProposal(replica, ledger, await signer(), {
        actions: [{ action: 'set', node, path: format.PURGE_ORDER_PATH, type: 0, value }],
        placeholders: [{ parent: replica.root, name: format.PURGE_PLACEHOLDER_NAME }],
        expects: [],
        nonce: newNonce(replica),
      });
    });
    // A voter of an earlier version takes the order for an ordinary write.
    await open(ann, async ({ replica, signer }) => {
      const voter = { member: 1, signer: await signer(), term: 1, nowMs: Date.now() };
      const [settled] = await ledgerStoreOf(replica).grow(1_000, (ledger) =>
        decideAsLoneVoter(ledger, voter, [signed]),
      );
      assert.equal(settled?.outcome.outcome, 'accepted');
      const receipt = await (await replica.purgeLedger()).receiptOf(settled.index);
      const run = {
        dev: '0'.repeat(64),
        epoch: '0'.repeat(16),
        firstSeq: 0,
        prev: null,
        cap: null,
      };
      const { rejected } = await ingestRuns(replica, [{ ...run, payloads: [receipt] }]);
      assert.match(rejected[0]!.why, /without that right/);
    });
    await assertNothingErased();
  });

  it('that lists a change of another file is refused by each copy that has the original', async () => {
    await ben.json(['sync']);
    await open(ann, async (repository) => {
      const { replica } = repository;
      const ledger = await openLedger(replica);
      const [planned] = planOrders(replica, ledger, selectSecret(repository));
      const log = replica.author.log!;
      const { header, groups } = withOtherPrice(
        replica.history.commit({ log, seq: replica.history.log(log)!.stored.seq }),
      );
      const at = header.groups.findIndex(({ isStandIn }) => isStandIn);
      const original = format.groupKey(header.dev, header.groups[at]!);
      const order = {
        ...planned!.order,
        standIns: [{ original, standIn: format.standInHash(groups[at]!) }],
      };
      const group = new ConsensusClient(contextOf(ann), repository);
      await sendOrders(
        group,
        [{ order, actions: [], placeholders: [] }],
        lastOrderIndex(replica, ledger),
        5_000,
      );
    });
    await assertNothingErased();
  });

  it('doesn’t make a changed stand-in count, neither in a commit nor in the strong log', async () => {
    ann.write('secret.md', 'Another secret.\n');
    ann.write('made.md', 'It costs 10.\n');
    await ann.json(['commit', '--strong']);
    const bundle = join(top, 'bundle');
    await ann.json(['bundle', bundle]);
    writeFileSync(bundle, alterBundle(readFileSync(bundle), withOtherPrice));
    assert.match(
      JSON.stringify(await ben.json(['unbundle', bundle], 3)),
      /no purge here allows that/,
    );

    await ann.json(['purge', 'secret.md', '--yes']);
    const { runs, records } = await open(ann, async ({ replica }) => ({
      runs: [...runsMissingFromPeer(replica, [])],
      records: (await recordsForSync(replica, 0)).records,
    }));
    const changed = records.map((payload) => {
      const record = decodeLedgerRecord(payload);
      const standIn = record.record === 'entry' && readEntryStandIn(record.data);
      if (!standIn) return payload;
      const data = encodeEntryStandIn({
        ...standIn,
        outcome: { outcome: 'accepted', effects: [] },
      });
      return encodeLedgerRecord({ record: 'entry', entry: { ...record, index: 0, data } });
    });
    await open(ben, async ({ replica }) => {
      const forged = runs.map((run) => alterRun(run, replica.ws, withOtherPrice));
      assert.match(
        (await ingestRuns(replica, forged)).rejected[0]!.why,
        /no purge here allows that/,
      );
      await assert.rejects(takeFromSync(replica, 0, changed), /no purge here allows that/);
      // A push receives no commits, so the order may be missing for a good reason.
      assert.equal((await takeFromSync(replica, 0, changed, true)).count, 0);
    });
    await ben.json(['sync']);
    assert.equal(read(ben, 'price.md') + read(ben, 'made.md'), 'It costs 10.\nIt costs 10.\n');
  });
});
