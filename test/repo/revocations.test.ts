/**
 * Revocations between whole replicas: the commits that they void or leave valid, and the devices
 * that learn of them.
 */
import assert from 'node:assert/strict';
import { parseRights } from '../../src/caps/acts.js';
import { delegateCap } from '../../src/caps/attenuate.js';
import { encodeCap } from '../../src/caps/cap.js';
import { hlcFromMs } from '../../src/core/model/hlc.js';
import type { CapId, CommitId } from '../../src/core/model/ids.js';
import { WnError } from '../../src/core/errors.js';
import type { Op } from '../../src/core/model/op.js';
import { advertisedLogHeads, ingestRuns, runsMissingFromPeer } from '../../src/repo/runs.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import type { AdmissionVerdict, CommitRun } from '../../src/sync/session/store.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { Forger, type Wish } from '../support/forger.js';

const ADMIN = parseRights('write,delegate,admin');

/** A store that accepts every peer, like a connection through a third device. */
class OpenStore extends ReplicaStore {
  override admit(): AdmissionVerdict {
    return { ok: true };
  }
}

async function exchange(world: World, near: Device, far: Device): Promise<void> {
  await world.exchange(new OpenStore(near.replica), new OpenStore(far.replica), near.clock);
  for (const { work } of [near, far]) await work.updateFiles();
}

async function write(device: Device, name: string, text = name): Promise<void> {
  device.clock.jump(5_000);
  device.files.save(name, Buffer.from(`${text}\n`));
  await device.work.commit({ message: null });
}

function rightOf(device: Device, as: Device): CapId {
  const [cap] = as.replica.authority.deviceOf(device.signer.publicKey).caps;
  assert(cap !== undefined, `${as.name} knows no right of ${device.name}`);
  return cap;
}

async function revoke(by: Device, of: Device): Promise<void> {
  const cap = rightOf(of, by);
  await by.work.change(null, (draft) => draft.add({ op: 'revoke', cap, cut: null, spared: [] }));
}

/** Grants a new capability to a device, in a commit by `by`. */
function newRight(by: Device, of: Device): Op {
  const own = by.replica.authority.actingCap(by.replica.device, by.clock.wallMs());
  assert(own !== null);
  const { scope } = own.cap;
  const terms = { scope, act: parseRights('write'), nbf: null, exp: null, fields: null };
  const aud = of.signer.publicKey;
  const { cap, sig } = delegateCap(own, { aud, ...terms }, by.signer, by.replica.ports.rng);
  return { op: 'grant', cap: encodeCap(cap), sig: sig ?? new Uint8Array() };
}

/** A manually written log of a device, whose first commit has these deps. */
function byHand(
  of: Device,
  as: Device,
  deps: readonly CommitId[],
  wishes: readonly Wish[],
): CommitRun {
  const { device: dev, ws } = of.replica;
  const place = { ws, dev, epoch: 'aa'.repeat(8), seq: 0, prev: null, cap: null };
  const hlc = hlcFromMs(of.clock.wallMs() + 30_000);
  const forger = new Forger(place, rightOf(of, as), of.signer, hlc);
  return forger.run(wishes.map((wish, at) => (at > 0 ? wish : { ...wish, header: { deps } })));
}

/** Copies commits in one direction, because other devices refuse manually written ones. */
async function hear({ replica }: Device, from: Device): Promise<void> {
  await ingestRuns(replica, [
    ...runsMissingFromPeer(from.replica, advertisedLogHeads(replica.history)),
  ]);
}

function headOf({ replica: { history, device } }: Device): CommitId {
  const id = history.allLogs().find(({ dev }) => dev === device)?.stored.id;
  assert(id !== undefined);
  return id;
}

function namesIn({ files }: Device): readonly string[] {
  return [...(files.find('')?.children.keys() ?? [])].sort();
}

async function people(): Promise<readonly [World, Device, Device, Device]> {
  const world = await World.begin(5, 1);
  const ann = world.first;
  const bea = await world.admit(ann, ADMIN);
  const cid = await world.admit(ann, parseRights('write'));
  await write(bea, 'bea');
  await write(cid, 'cid');
  for (const one of [bea, cid, bea]) await world.sync(ann, one);
  return [world, ann, bea, cid];
}

describe('revocations between replicas', () => {
  it('what the revoker had seen stays; what came after goes, from everywhere', async () => {
    const [world, ann, bea, cid] = await people();
    await write(cid, 'unseen');
    await exchange(world, cid, bea);
    assert.ok(namesIn(bea).includes('unseen'));
    await revoke(ann, cid);
    await world.sync(ann, bea);
    assert.deepEqual(namesIn(bea), ['bea', 'cid']);
    assert.deepEqual(namesIn(ann), ['bea', 'cid']);
  });

  it('who is revoked is refused, here and elsewhere, and may come back with a new right', async () => {
    const [world, ann, , cid] = await people();
    await revoke(ann, cid);
    await assert.rejects(world.sync(cid, ann), /no right to it/);
    await exchange(world, ann, cid);
    await assert.rejects(
      write(cid, 'more'),
      (error) => error instanceof WnError && error.code === 'denied',
    );
    assert.ok(namesIn(cid).includes('more'), 'his file is as he left it');
    const again = newRight(ann, cid);
    await ann.work.change(null, (draft) => draft.add(again));
    await world.sync(cid, ann);
    await write(cid, 'again');
    await world.sync(cid, ann);
    assert.deepEqual(namesIn(ann), ['again', 'bea', 'cid', 'more']);
  });

  it('work comes back where the revoker had no right to revoke any more', async () => {
    const [world, ann, bea, cid] = await people();
    const dan = await world.admit(ann, parseRights('write'));
    await write(cid, 'late');
    await revoke(bea, cid);
    await exchange(world, bea, dan);
    await exchange(world, cid, dan);
    assert.ok(!namesIn(dan).includes('late'));
    await revoke(ann, bea);
    await exchange(world, ann, dan);
    assert.ok(namesIn(dan).includes('late'));
  });

  it('of two administrators who were let in alike none can push out the other', async () => {
    const [world, ann, bea] = await people();
    const eva = await world.admit(ann, ADMIN);
    await write(eva, 'eva');
    for (const one of [bea, ann]) await world.sync(eva, one);
    await assert.rejects(revoke(bea, eva), /outranks/);
    await revoke(ann, eva);
  });

  describe('made by hand', () => {
    /** Commits with a contradictory past: their stamps are earlier than those of their deps. */
    async function impossible(
      by: 'bea' | 'cid',
      op: (ann: Device, cid: Device) => Wish,
    ): Promise<readonly [World, Device, Device, Device]> {
      const [world, ann, bea, cid] = await people();
      const dan = await world.admit(ann, parseRights('write'));
      const author = by === 'bea' ? bea : cid;
      ann.clock.jump(120_000);
      await write(ann, 'ann');
      const run = byHand(author, ann, [headOf(ann)], [op(ann, cid)]);
      const { pending } = await ingestRuns(dan.replica, [run]);
      assert.equal(pending, 1);
      dan.clock.jump(240_000);
      await hear(dan, ann);
      assert.deepEqual(dan.replica.view.waiting(), { pending: 0, held: 0 });
      return [world, ann, bea, dan];
    }

    it('a commit that is void for its past stays so when a revocation falls', async () => {
      const [world, ann, bea, dan] = await impossible('cid', ({ replica }) => ({
        ops: [{ op: 'create', parent: replica.root, name: 'forged', type: 'folder' }],
      }));
      assert.equal(dan.replica.view.entry('forged'), null);
      const cap = rightOf(world.device(2), bea);
      await bea.work.change(null, (draft) =>
        draft.add({ op: 'revoke', cap, cut: null, spared: [] }),
      );
      await hear(dan, bea);
      await revoke(ann, bea);
      await hear(dan, ann);
      assert.equal(dan.replica.view.entry('forged'), null);
    });

    it('and revokes nothing', async () => {
      const [world, , , dan] = await impossible('bea', (ann, cid) => ({
        form: 'control',
        ops: [{ op: 'revoke', cap: rightOf(cid, ann), cut: null, spared: [] }],
      }));
      await write(world.device(2), 'late');
      await hear(dan, world.device(2));
      assert.notEqual(dan.replica.view.entry('late'), null);
    });

    it('what a newer program made is held, be it revoked before it comes or after', async () => {
      const [world, ann, , cid] = await people();
      const dan = await world.admit(ann, parseRights('write'));
      const node = ann.replica.view.entry('cid')?.node ?? '';
      const ops: readonly Op[] = [{ op: 'field', node, path: ['x'], type: 99, arg: 1 }];
      const run = byHand(cid, ann, [headOf(ann), headOf(cid)].sort(), [{ ops }]);
      await ingestRuns(dan.replica, [run]);
      await revoke(ann, cid);
      await hear(dan, ann);
      await ingestRuns(ann.replica, [run]);
      for (const { replica } of [ann, dan]) {
        assert.deepEqual(replica.view.waiting(), { pending: 0, held: 1 });
      }
    });

    it('a thousand edits of one text are voided at once', async function () {
      this.timeout(20_000);
      const [, ann, , cid] = await people();
      const node = ann.replica.view.entry('cid')?.node ?? '';
      const edit: Op = { op: 'text', node, base: null, runs: [[0, 'x']], tombstones: false };
      const wishes = Array.from({ length: 1_000 }, () => ({ ops: [edit] }));
      const deps = [headOf(ann), headOf(cid)].sort();
      const { added } = await ingestRuns(ann.replica, [byHand(cid, ann, deps, wishes)]);
      assert.equal(added, 1_000);
      const { history } = ann.replica;
      const cut = history.allLogs().map((one) => ({ log: history.logIdOf(one), seq: one.folded }));
      const known = cut.filter(({ log }) => history.log(log)?.epoch !== 'aa'.repeat(8));
      const cap = rightOf(cid, ann);
      await ann.work.change(null, (draft) =>
        draft.add({ op: 'revoke', cap, cut: known, spared: [] }),
      );
      assert.equal(ann.replica.view.text(node), 'cid\n');
    });
  });
});
