/** Each way by which commits and chunks reach a copy, or come back from its disk, checks them. */
import assert from 'node:assert/strict';
import { encodeCap } from '../../src/caps/cap.js';
import { hashHex } from '../../src/core/model/crypto.js';
import { decodePayload, encodePayload } from '../../src/core/model/frame.js';
import { logId } from '../../src/core/model/ids.js';
import { salvage } from '../../src/repo/damage/cutLogs.js';
import { SET_ASIDE_FOLDER } from '../../src/repo/damage/record.js';
import { rivalIn } from '../../src/repo/forks/rival.js';
import { encodeSegment, segmentPath } from '../../src/repo/log/segment.js';
import { dropOriginals } from '../../src/repo/moveBranch.js';
import { ingestRuns } from '../../src/repo/runs.js';
import { fsck } from '../../src/repo/upkeep/checkAndRepair.js';
import { examineSegments, healSegments } from '../../src/repo/upkeep/healSegments.js';
import { checkBackup, writeBackup } from '../../src/sync/backup.js';
import { mallory } from '../caps/fixtures.js';
import { Seeded } from '../sim/random.js';
import { Hostile } from '../simulation/hostile.js';
import { World } from '../simulation/world.js';
import type { Wish } from '../support/forger.js';

const FORGED: Wish = { sign: (id) => mallory.sign(Buffer.from(id, 'hex')) };
const named = (name: string): Wish => ({ form: 'control', ops: [{ op: 'device', name }] });

async function setUp() {
  const world = await World.begin(1, 2);
  const hostile = await Hostile.in(world);
  const forger = hostile.log();
  const start = forger.at;
  const { victim } = hostile;
  const [log, file] = [logId(start.dev, start.epoch), segmentPath(start, 0, 'tail')];
  return { world, hostile, victim, replica: victim.replica, forger, start, log, file };
}

/** A copy whose only commit of a log has got another signature on disk, with a valid checksum. */
async function withForgedCommitOnDisk() {
  const scene = await setUp();
  const { victim, forger, start, file } = scene;
  const run = forger.run([named('honest')]);
  await ingestRuns(victim.replica, [run]);
  const commit = decodePayload(run.payloads[0]!, start);
  const payloads = [encodePayload({ ...commit, sig: FORGED.sign!(commit.id) }, start)];
  await victim.ports.storage.replace(file, encodeSegment(start, payloads));
  await victim.reopen();
  return { ...scene, replica: victim.replica, run, forgedRun: { ...run, payloads } };
}

describe('a commit that its device hasn’t signed', () => {
  it('is not stored', async () => {
    const { replica, forger, log } = await setUp();
    const { added, rejected } = await ingestRuns(replica, [forger.run([{}, FORGED])]);
    assert.deepEqual([added, rejected.length, replica.history.log(log)?.stored.seq], [1, 1, 0]);
  });

  it('loses its false signature if a later commit vouches for it', async () => {
    const { replica, forger, log } = await setUp();
    assert.equal((await ingestRuns(replica, [forger.run([FORGED, {}])])).added, 2);
    assert.equal(replica.history.commit({ log, seq: 0 }).sig, null);
  });

  it('proves no fork', async () => {
    const { replica, forger } = await setUp();
    await ingestRuns(replica, [forger.run([{}])]);
    const fork = forger.at;
    await ingestRuns(replica, [forger.run([named('held')])]);
    const rivalOf = (wish: Wish) => {
      forger.at = fork;
      return rivalIn(replica.history, forger.run([{ ...named('other'), ...wish }]));
    };
    assert.equal(rivalOf({})?.branch?.seq, 1);
    assert.equal(rivalOf(FORGED), null);
    assert.equal(rivalOf({ sign: null }), null);
  });

  it('can’t become the end of a log that moves', async () => {
    const { replica, forger, log } = await setUp();
    await ingestRuns(replica, [forger.run([{}, {}])]);
    const endSignature = FORGED.sign!(replica.history.record({ log, seq: 0 })!.id);
    const move = { log, seq: 1, epoch: 'ab'.repeat(8), into: 'cd'.repeat(16), endSignature };
    assert.equal(await replica.transact(() => dropOriginals(replica, [move], [])), false);
  });

  it('is not salvaged from a damaged log', async () => {
    const { replica, forger, start, file } = await setUp();
    const { payloads } = forger.run([{}, FORGED]);
    await replica.ports.storage.replace(
      `${SET_ASIDE_FOLDER}/${file}`,
      encodeSegment(start, payloads),
    );
    const { runs } = await salvage(replica, { ...start, firstSeq: 0, lastSeq: 1 });
    assert.equal(runs.flatMap((run) => run.payloads).length, 1);
  });

  it('is found by a full check', async () => {
    const { replica } = await withForgedCommitOnDisk();
    const { problems } = await fsck(replica, { full: true });
    assert.match(JSON.stringify(problems), /its signature does not verify/);
  });

  it('counts as damage, and a peer can’t heal it with a false signature', async () => {
    const { replica, file, log, forgedRun } = await withForgedCommitOnDisk();
    await replica.transact(() => examineSegments(replica, [file]));
    assert.deepEqual(replica.knownDamage.state.segments[0]?.missing, [[0, 0]]);
    await replica.transact(() => healSegments(replica, [forgedRun]));
    const replacements = [...replica.knownDamage.replacements.values()];
    const isHealed = replica.knownDamage.state.segments.length === 0;
    const kept = isHealed ? [replica.history.commitOnce({ log, seq: 0 })] : replacements;
    assert.deepEqual(
      kept.map(({ sig }) => sig),
      [null],
    );
  });
});

describe('a capability with a false signature', () => {
  it('doesn’t replace the true one', async () => {
    const { victim, replica, forger, start } = await setUp();
    const { id, cap, sig } = replica.authority.actingCap(start.dev, victim.clock.wallMs())!;
    const grant = { op: 'grant', cap: encodeCap(cap), sig: FORGED.sign!(id) } as const;
    await ingestRuns(replica, [forger.run([{ form: 'control', ops: [grant] }])]);
    await victim.reopen();
    assert.deepEqual([...victim.replica.authority.signedCap(id)!.sig!], [...sig!]);
  });
});

describe('a chunk that doesn’t match its hash', () => {
  it('makes a backup count as damaged', async () => {
    const { victim, replica } = await setUp();
    victim.files.save('photo.bin', new Seeded(1).bytes(17_000));
    await victim.work.commit({ message: null });
    const { deflate } = replica.ports;
    await checkBackup(writeBackup(replica), deflate);
    async function* altered() {
      yield { hash: hashHex('wn/blob/1', Buffer.from('content')), bytes: Buffer.from('altered') };
    }
    await assert.rejects(checkBackup(writeBackup(replica, altered()), deflate), { code: 'damage' });
  });

  it('is neither stored nor read', async () => {
    const { victim, replica } = await setUp();
    const [bytes, other] = [Buffer.from('content'), Buffer.from('altered')];
    const hash = hashHex('wn/blob/1', bytes);
    assert.equal(await replica.takeBlobs([{ hash, bytes: other }]), 1);
    assert.equal(replica.blobs.holds(hash), false);
    await replica.takeBlobs([{ hash, bytes }]);
    assert.equal(Buffer.from(replica.blobs.read(hash)!).toString(), 'content');
    const [file = ''] = await victim.ports.storage.list('blobs');
    await victim.ports.storage.replace(file, other);
    assert.equal(replica.blobs.read(hash), null);
  });
});
