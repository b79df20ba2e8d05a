/** Outside of Raft, too, half of the voters are no majority. Here no other voter answers. */
import assert from 'node:assert/strict';
import { untilMajorityHas } from '../../src/app/anchors/changeMembers.js';
import { lacksMajorityWithout } from '../../src/app/group/membership.js';
import { RemoteDecider } from '../../src/app/group/remote.js';
import { VoterCommits } from '../../src/app/group/voterCommits.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { keepIfFork } from '../../src/app/workspace/ledgerForks.js';
import { LedgerStore } from '../../src/app/workspace/ledger.js';
import { takeFromSync } from '../../src/app/workspace/ledgerSync.js';
import { rethrowIfBug, WnError } from '../../src/core/errors.js';
import { openCurrentRepository, type Repository } from '../../src/app/workspace/repository.js';
import type { Configuration } from '../../src/consensus/strong/types.js';
import { showDevice, showId } from '../../src/core/model/ids.js';
import type { Replica } from '../../src/repo/replica.js';
import { SharedReplica } from '../../src/sync/shared.js';
import { genesis } from '../caps/fixtures.js';
import type { MemoryContext } from '../cli/memory.js';
import { workspaceOfOne } from '../commands/machine.js';
import {
  A,
  ALICE,
  GENESIS,
  memberOf,
  NOW_MS,
  payloads,
  set,
  TestLog,
} from '../consensus/strong/fixtures.js';
import { certify, ledgerOn } from '../consensus/strong/ledgers.js';

const TIMEOUT_MS = 170_000;

describe('one of two voters', () => {
  let context: MemoryContext;
  let repository: Repository;
  let dispose: () => void;
  let two: Configuration;
  const alone = (): Configuration => ({ ...two, voters: two.voters.slice(0, 1) });

  before(async () => {
    const workspace = await workspaceOfOne({});
    const dial = () => Promise.reject(new WnError('unreachable', 'it is switched off'));
    const { desk } = workspace;
    context = desk.context({ network: { ...desk.context().network, dial } });
    [repository, dispose] = [await openCurrentRepository(context), workspace.dispose];
    const { device, ws } = repository.replica;
    const key = showDevice(memberOf(2).device).replace('did:key:', '');
    const other = { ...memberOf(2), address: `wn://${key}@127.0.0.1:1/${showId(ws)}` };
    two = { index: 1, voters: [{ ...memberOf(1), device }, other], outgoing: [], learners: [] };
  });
  after(async () => {
    await closeRepositorySession(context);
    dispose();
  });

  it('can’t go on without the other', () => {
    assert.equal(lacksMajorityWithout(two, []), false);
    assert.equal(lacksMajorityWithout(two, [memberOf(2)]), true);
  });

  it('doesn’t make a request’s commits safe, nor know that missing commits are lost', async () => {
    const { replica } = repository;
    const commits = new VoterCommits(context, new SharedReplica(replica, context.clock));
    const own = new Map([[replica.genesis!.log, 0]]);
    assert.equal(await commits.spread(alone(), own, TIMEOUT_MS), true);
    assert.equal(await commits.spread(two, own, TIMEOUT_MS), false);
    assert.equal(await commits.fetch(two, new Map([['ab'.repeat(16), 0]])), false);
  });

  it('can’t attest that an entry is the latest', async () => {
    const own = [{ member: 1, configuration: 1, index: 1, last: 0, sig: new Uint8Array(64) }];
    const attest = (configuration: Configuration) => {
      const copy = {
        repository,
        open: async () => ({ state: { configuration, nodes: new Map() } }),
      };
      const decider = new RemoteDecider(context, copy as never, {} as never);
      Object.assign(decider, { ask: () => Promise.reject(new Error('asks the others')) });
      return decider.attest({ nonce: 'n', node: A }, { timeoutMs: TIMEOUT_MS, hops: 0 }, own);
    };
    assert.deepEqual(await attest(alone()), own);
    await assert.rejects(attest(two), /asks the others/);
  });

  it('doesn’t finish a change of the anchors that the other lacks', async () => {
    const waited = untilMajorityHas({ context, repository } as never, two.voters.slice(1), 1, -1);
    await assert.rejects(waited, { code: /unknown_outcome|no_quorum/ });
  });
});

describe('a certificate with a voter’s own name, beyond its log', () => {
  it('stops the voter only if its signatures are true', async () => {
    const [log, { disk, ledger }] = [new TestLog(), await ledgerOn()];
    log.ask(ALICE, [set(A, 1)]);
    const ports = { storage: disk.open(), clock: { wallMs: () => NOW_MS } };
    const authority = { roster: { isStarted: false }, roots: [] };
    const stops: string[] = [];
    const voter = {
      id: 1,
      ledger,
      lastIndex: () => 0,
      supersede: async (why: string) => stops.push(why),
    };
    const replica = {
      ws: GENESIS.ws,
      genesis,
      authority,
      ports,
      strong: { index: 0 },
    } as unknown as Replica;
    const store = new LedgerStore(replica);
    Object.assign(replica, { ledger: store });
    Object.assign(store, {
      voter,
      open: async () => ledger,
      checkStandIns: () => undefined,
    });
    const forged = log.certificate([1], { signatures: [{ member: 1, sig: new Uint8Array(64) }] });
    await takeFromSync(replica, 0, payloads(log, 0, forged)).catch(rethrowIfBug);
    assert.deepEqual(stops, []);
    await takeFromSync(replica, 0, payloads(log));
    assert.match(stops.join(), /a backup was restored/);
  });
});

describe('another branch of the strong log', () => {
  async function ledgerWith(value: number) {
    const [log, held] = [new TestLog(), await ledgerOn()];
    log.ask(ALICE, [set(A, value)]);
    await certify(held.ledger, log);
    return held;
  }

  it('proves a fork only while a majority of its voters has a right', async () => {
    const [own, other] = [await ledgerWith(1), await ledgerWith(2)];
    const branch = { after: 0, records: await other.ledger.records(0, Infinity) };
    const provesFork = (cap: object | null): Promise<boolean> => {
      const ports = { storage: own.disk.open(), clock: { wallMs: () => NOW_MS } };
      const replica = { ws: GENESIS.ws, genesis, authority: { actingCap: () => cap }, ports };
      return keepIfFork(replica as unknown as Replica, own.ledger, branch);
    };
    assert.equal(await provesFork(null), false);
    assert.equal(await provesFork({}), true);
  });
});
