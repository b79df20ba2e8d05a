/** The roster between whole replicas: which commits count, in any order of arrival, and who is admitted. */
import assert from 'node:assert/strict';
import { commitCut } from '../../../src/app/group/roster/cut.js';
import { capForRosterRequest, previewRosterChanges } from '../../../src/app/group/roster/plan.js';
import type { Repository } from '../../../src/app/workspace/repository.js';
import { parseRights } from '../../../src/caps/acts.js';
import { leafOf } from '../../../src/caps/attenuate.js';
import { encodeSignedCap, type SignedCap } from '../../../src/caps/cap.js';
import type { MemberRole } from '../../../src/caps/enrolment.js';
import { newKey, type RosterChange, type NewKey } from '../../../src/caps/roster/changes.js';
import { planRosterChanges } from '../../../src/caps/roster/rules.js';
import { ROLE_RIGHTS, type MemberTerms } from '../../../src/caps/roster/terms.js';
import { fromHex, toHex } from '../../../src/core/bytes.js';
import { encodeCanonical } from '../../../src/core/encoding/canonical.js';
import type { DeviceId } from '../../../src/core/model/ids.js';
import { FORMAT_FOR_TEAMS } from '../../../src/core/model/op.js';
import { createEmptyReplica } from '../../../src/repo/create.js';
import { frontierNow, type Frontier } from '../../../src/repo/history/frontier.js';
import type { Replica } from '../../../src/repo/replica.js';
import { advertisedLogHeads, ingestRuns, runsMissingFromPeer } from '../../../src/repo/runs.js';
import type { RosterEntry } from '../../../src/repo/strong/strongLog.js';
import { syncStores } from '../../../src/sync/inProcess.js';
import { ReplicaStore } from '../../../src/sync/replicaStore.js';
import type { Device } from '../../simulation/device.js';
import { World } from '../../simulation/world.js';

const remove = (name: string): RosterChange => ({ change: 'remove', name });

async function hear({ replica }: Device, from: Device): Promise<void> {
  const heads = advertisedLogHeads(replica.history);
  await ingestRuns(replica, [...runsMissingFromPeer(from.replica, heads)]);
}

async function write(device: Device, path: string): Promise<void> {
  device.files.save(path, Buffer.from(`${path}\n`));
  await device.work.commit({ message: null });
}

async function namesIn(device: Device): Promise<string> {
  await device.work.updateFiles();
  return [...(device.files.find('')?.children.keys() ?? [])].sort().join(' ');
}

function admits(host: Device, guest: Device, shown?: readonly SignedCap[]): boolean {
  const links = shown?.map(encodeSignedCap).map(({ cap, sig }) => [cap, sig]);
  const credential = links ? encodeCanonical(links) : new ReplicaStore(guest.replica).credential();
  return new ReplicaStore(host.replica).admit(guest.signer.publicKey, credential).ok;
}

/** Runs the rules in place of a group, so that a test decides when each device gets an entry. */
class Team {
  readonly log: RosterEntry[] = [];
  readonly ann: Device;

  private constructor(readonly world: World) {
    this.ann = world.first;
  }

  static async begin(before?: (world: World) => Promise<void>): Promise<Team> {
    const team = new Team(await World.begin(3, 1));
    const { ann } = team;
    await before?.(team.world);
    await ann.work.change(null, (draft) => draft.add({ op: 'format', version: FORMAT_FOR_TEAMS }));
    await team.change(ann, {
      change: 'start',
      name: 'ann',
      keys: [newKey('device', ann.replica.device)],
    });
    return team;
  }

  terms(role: MemberRole, more: Partial<MemberTerms> = {}): MemberTerms {
    return { role, act: ROLE_RIGHTS[role], scope: [this.ann.replica.root], exp: null, ...more };
  }

  async plan(by: Device, changes: readonly RosterChange[], since: Frontier | null = null) {
    const { replica, signer, work } = by;
    await by.takeRoster(this.log);
    const preview = previewRosterChanges(replica, changes);
    const repository = { replica, own: work } as Repository;
    const cut = preview.after.needsCut
      ? (await commitCut(repository, preview, 'cut', since)).cut
      : null;
    const { roster, roots } = replica.authority;
    return planRosterChanges(roster, changes, {
      ...{ index: this.log.length + 1, timeMs: by.clock.wallMs(), roots, cut },
      by: capForRosterRequest(replica, roster, replica.device),
      nonce: toHex(replica.ports.rng.bytes(16)),
      signatureOf: (id) => signer.sign(fromHex(id)),
    });
  }

  async change(by: Device, change: RosterChange, since?: Frontier): Promise<void> {
    const { records } = await this.plan(by, [change], since);
    this.log.push({ index: this.log.length + 1, records });
    await by.takeRoster(this.log);
  }

  async emptyCopy(): Promise<Device> {
    const device = this.world.addDevice();
    const [workspace, key] = [this.ann.replica.ws, device.signer.publicKey];
    const config = { workspace, name: 'sim', device: key, remotes: [], settings: {} };
    device.run(
      await createEmptyReplica(device.ports, config, { deviceName: device.name, caps: [] }),
    );
    return device;
  }

  adding(device: Device, terms: MemberTerms): RosterChange {
    const keys = [newKey('device', device.signer.publicKey)];
    return { change: 'add', name: device.name, kind: 'person', terms, keys };
  }

  async hire(by: Device, role: MemberRole, more?: Partial<MemberTerms>): Promise<Device> {
    const device = await this.emptyCopy();
    await this.change(by, this.adding(device, this.terms(role, more)));
    await this.catchUp(device, by);
    return device;
  }

  async catchUp(device: Device, ...others: readonly Device[]): Promise<void> {
    for (const other of others) await hear(device, other);
    await device.takeRoster(this.log);
  }

  /** Checks the files of copies that get commits and entries in different orders, or rebuild their index. */
  async assertEverywhere(expected: string): Promise<void> {
    const authors = [...this.world.devices];
    const [late, early, stepwise] = [
      await this.emptyCopy(),
      await this.emptyCopy(),
      await this.emptyCopy(),
    ];
    await early.takeRoster(this.log);
    // An anchor's copy lets no commit wait for an entry.
    Object.assign(stepwise.replica.ports, { isBare: true });
    for (const device of [late, early, stepwise])
      for (const other of authors) await hear(device, other);
    for (let end = 1; end <= this.log.length; end++)
      await stepwise.takeRoster(this.log.slice(0, end));
    await this.catchUp(this.ann, ...authors);
    await this.catchUp(late);
    const copies = { late, early, stepwise, ann: this.ann };
    for (const [name, device] of Object.entries(copies)) {
      assert.equal(await namesIn(device), expected, name);
      assert.equal(device.replica.view.waiting().pending, 0, name);
    }
    await late.reindex();
    assert.equal(await namesIn(late), expected, 'rebuilt');
  }
}

/** Commits a revocation without the author's own check that it has an effect. */
async function forceRevocation(by: Device, cap: string, cut: [] | null = null): Promise<void> {
  const { authority } = by.replica;
  authority.judgeOwn = (commit, groups) => authority.judge(commit, groups);
  await by.work.change(null, (draft) => draft.add({ op: 'revoke', cap, cut, spared: [] }));
}

const capOf = ({ replica }: Device): string => replica.author.held[0]!.id;

describe('the roster between replicas', () => {
  it('keeps what the remover had, and those whom the removed admin had added', async () => {
    const team = await Team.begin();
    const bea = await team.hire(team.ann, 'admin');
    const cid = await team.hire(bea, 'writer');
    await write(bea, 'delivered');
    await hear(team.ann, bea);
    await team.change(team.ann, remove('bea'));
    await write(bea, 'late');
    await write(cid, 'cid');
    assert.deepEqual([admits(team.ann, bea), admits(team.ann, cid)], [false, true]);
    await team.assertEverywhere('cid delivered');
  });

  it('ends the founder’s root and classic grants, but not the adopted ones', async () => {
    const team = await Team.begin(async (world) => {
      for (const _ of ['bea', 'cid']) await world.admit(world.first, parseRights('write'));
    });
    const [ann, bea, cid] = team.world.devices as [Device, Device, Device];
    for (const device of [bea, cid]) await write(device, `${device.name}-1`);
    await team.catchUp(ann, bea, cid);
    const keys = [keyWithItsRights(ann.replica, 'device', bea.replica.device)];
    await team.change(ann, {
      change: 'add',
      name: 'bea',
      kind: 'person',
      terms: team.terms('writer'),
      keys,
    });
    const dan = await team.hire(ann, 'owner');
    await team.change(ann, remove('ann'));
    // Neither has heard of the roster, so both still cite their classic capabilities.
    for (const device of [bea, cid]) await write(device, `${device.name}-2`);
    await team.catchUp(dan, ann);
    assert.deepEqual(
      [ann, bea, cid].map((device) => admits(dan, device)),
      [false, true, false],
    );
    await team.assertEverywhere('bea-1 bea-2 cid-1');
  });

  it('keeps the unsent work that a new role allows, until the member is removed', async () => {
    const team = await Team.begin();
    const { ann } = team;
    const [bea, cid] = [await team.hire(ann, 'admin'), await team.hire(ann, 'admin')];
    await team.change(ann, { change: 'set', name: 'bea', terms: team.terms('writer') });
    await team.change(ann, { change: 'set', name: 'cid', terms: team.terms('reader') });
    for (const device of [bea, cid]) await write(device, device.name);
    await team.catchUp(ann, bea, cid);
    assert.equal(await namesIn(ann), 'bea');
    await write(bea, 'late');
    const witness = await team.hire(ann, 'reader');
    await hear(witness, bea);
    await team.change(ann, remove('bea'));
    await team.catchUp(witness, ann);
    assert.equal(await namesIn(witness), 'bea');
    await team.assertEverywhere('bea');
  });

  it('voids a thief’s work and revocations since a time, also on an owner’s device', async () => {
    const team = await Team.begin();
    const { ann } = team;
    const [cid, stolen] = [await team.hire(ann, 'writer'), await team.emptyCopy()];
    const key = stolen.signer.publicKey;
    await team.change(ann, { change: 'addKeys', name: 'ann', keys: [newKey('device', key)] });
    await write(cid, 'cid');
    await team.catchUp(stolen, ann, cid);
    await write(stolen, 'honest');
    const since = frontierNow(stolen.replica.history);
    await write(stolen, 'thief');
    await forceRevocation(stolen, capOf(cid), []);
    await hear(ann, stolen);
    assert.equal(await namesIn(ann), 'honest thief');
    await team.change(ann, { change: 'removeKeys', name: 'ann', keys: [key], keep: [] }, since);
    await team.assertEverywhere('cid honest');
  });

  it('lets no owner, granter or peer revoke a member', async () => {
    const team = await Team.begin();
    const { ann } = team;
    const [bea, cid] = [await team.hire(ann, 'admin'), await team.hire(ann, 'admin')];
    const dan = await team.hire(ann, 'owner');
    for (const device of [bea, cid, dan]) await write(device, device.name);
    for (const device of [ann, bea]) await team.catchUp(device, dan, cid, bea);
    const op = { op: 'revoke', cap: capOf(dan), cut: null, spared: [] } as const;
    await assert.rejects(
      async () => ann.work.change(null, (draft) => draft.add(op)),
      /senior role/,
    );
    await forceRevocation(ann, capOf(dan), []);
    await forceRevocation(bea, capOf(cid), []);
    await forceRevocation(bea, ann.replica.authority.roots[0]!.id, []);
    await team.assertEverywhere('bea cid dan');
  });

  it('keeps a removal whose entry is lost, and leaves nothing pending', async () => {
    const team = await Team.begin();
    const [bea, cid] = [await team.hire(team.ann, 'writer'), await team.hire(team.ann, 'writer')];
    await team.plan(team.ann, [remove('bea'), remove('cid')]);
    await write(bea, 'late');
    assert.equal(admits(team.ann, cid), false);
    await team.assertEverywhere('');
    const without = await team.emptyCopy();
    Object.assign(without.replica.ports, { isBare: true });
    await hear(without, team.ann);
    assert.equal(without.replica.view.waiting().pending, 0);
  });

  it('refuses a removed member as soon as the entry is here, even before its cut', async () => {
    const team = await Team.begin();
    const [bea, cid] = [await team.hire(team.ann, 'writer'), await team.hire(team.ann, 'writer')];
    await team.change(team.ann, remove('bea'));
    assert.ok(admits(cid, bea));
    await team.catchUp(cid);
    assert.equal(admits(cid, bea), false);
  });

  it('admits a new member by its links, as long as those are in force', async () => {
    const team = await Team.begin();
    const { ann } = team;
    const stale = await team.hire(ann, 'reader');
    const bea = await team.hire(ann, 'admin', { exp: ann.clock.wallMs() + 3_600_000 });
    const cid = await team.hire(bea, 'reader');
    assert.ok(admits(stale, cid));
    stale.clock.jump(7_200_000);
    assert.equal(admits(stale, cid), false);
    await team.catchUp(stale);
    assert.ok(admits(stale, cid));
  });

  it('admits nobody by an unused link after the removal of its holder or its issuer', async () => {
    const team = await Team.begin();
    const { ann } = team;
    const [bea, cid] = [await team.hire(ann, 'admin'), await team.hire(ann, 'writer')];
    const stranger = await team.emptyCopy();
    const forCid = await team.plan(ann, [
      { change: 'set', name: 'cid', terms: team.terms('admin') },
    ]);
    const byBea = await team.plan(bea, [team.adding(stranger, team.terms('reader'))]);
    assert.ok(admits(ann, stranger, byBea.after.issued));
    for (const name of ['bea', 'cid']) await team.change(ann, remove(name));
    assert.equal(admits(ann, stranger, byBea.after.issued), false);
    assert.equal(admits(ann, cid, forCid.after.issued), false);
  });

  it('only pulls from a member whom it can’t place, and gives it no entry', async () => {
    const team = await Team.begin();
    const { ann, world } = team;
    const stale = await team.hire(ann, 'writer');
    const bea = await team.hire(ann, 'admin', { exp: ann.clock.wallMs() + 3_600_000 });
    const cid = await team.hire(bea, 'writer');
    for (const { clock } of world.devices) clock.jump(7_200_000);
    await write(stale, 'secret');
    await write(cid, 'cid');
    const withLog = ({ replica }: Device, index: number): ReplicaStore => {
      const refuse = (): never => assert.fail('records were read or sent');
      const strong = { index: () => index, successions: () => [], read: refuse, take: refuse };
      return Object.defineProperty(new ReplicaStore(replica), 'strong', {
        value: strong,
      });
    };
    const exchange = async (mode: 'sync' | 'pull', farIndex: number) => {
      const stores = [withLog(stale, 2), withLog(cid, farIndex)] as const;
      return (await syncStores(...stores, mode, stale.replica.ports)).near;
    };
    assert.equal((await exchange('sync', 2)).error?.details['reason'], 'unknown_member');
    // These stores send no entries, so the pull doesn't confirm the member.
    const pulled = await exchange('pull', 2);
    assert.deepEqual([pulled.received > 0, pulled.error?.code], [true, 'denied']);
    assert.equal((await exchange('pull', 0)).error?.code, 'denied');
    assert.equal(await namesIn(cid), 'cid');
  });
});

/** A device or ticket with the rights that it has today, so that they no longer depend on their granter. */
function keyWithItsRights(
  { authority, ports }: Replica,
  kind: 'device' | 'ticket',
  key: DeviceId,
): NewKey {
  const adopted = authority
    .capsInForce(key, ports.clock.wallMs())
    .map(({ id }) => leafOf(authority.chainOf(id)!))
    .filter(({ sig, enrolment }) => sig !== null && enrolment === undefined)
    .map(encodeSignedCap);
  return newKey(kind, key, { label: authority.deviceOf(key).name ?? '', adopted });
}
