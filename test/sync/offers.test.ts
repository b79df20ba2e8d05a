/** Sessions that share a store fetch each commit once, and don't wait long for a peer that stalls. */
import assert from 'node:assert/strict';
import { runSync, type SyncReport } from '../../src/sync/driver.js';
import { CommitSources } from '../../src/sync/session/commitSources.js';
import { encodeMessage, peekMessageType } from '../../src/sync/session/frames.js';
import { fetchFrames } from '../../src/sync/session/offers.js';
import { countCommitsInRuns } from '../../src/sync/session/pack.js';
import { linked, seededRng, settle, TestClock } from './channels.js';
import type { Link, LinkOptions } from './channels.js';
import type { MemoryStore } from './memory-store.js';
import { workspaceOf } from './workspace.js';

/** Stores that follow each other over links that the test makes. */
class Mesh {
  readonly clock = new TestClock();
  readonly stores: readonly MemoryStore[];
  readonly links: Link[] = [];
  readonly ended: SyncReport[] = [];
  readonly sources: CommitSources[] = [];
  private readonly listeners = new Map<MemoryStore, Set<() => void>>();
  private readonly peerHolds: (() => readonly { readonly seq: number }[])[] = [];

  constructor(count: number, anchor = -1) {
    this.stores = workspaceOf(Array.from({ length: count }, (_, at) => `m${at}`));
    for (const [at, store] of this.stores.entries()) {
      const sources = new CommitSources({
        isAnchorHere: at === anchor,
        isAnchor: (device) => device === this.stores[anchor]?.device,
        headOf: ({ dev, epoch }) =>
          store.have().find((head) => head.dev === dev && head.epoch === epoch) ?? null,
      });
      Object.assign(store, { sources });
      this.sources.push(sources);
      this.listeners.set(store, new Set());
    }
  }

  /** The commits that have crossed any link. */
  get carried(): number {
    const runs = this.links.flatMap(({ passed }) =>
      passed.flatMap(({ message }) => (message?.type === 'runs' ? message.runs : [])),
    );
    return countCommitsInRuns(runs);
  }

  get counts(): readonly number[] {
    return this.stores.map((store) => store.contents().length);
  }

  /** For each session, the commits that its peer is known to have. */
  get confirmed(): readonly number[] {
    return this.peerHolds.map((holds) => holds().reduce((sum, { seq }) => sum + seq + 1, 0));
  }

  said(type: string, links = this.links): number {
    return links.flatMap(({ passed }) => passed).filter(({ message }) => message?.type === type)
      .length;
  }

  link(from: number, to: number, options: LinkOptions = {}): Link {
    const link = linked(options);
    this.links.push(link);
    for (const [at, mode] of [
      [from, 'follow'],
      [to, 'answer'],
    ] as const) {
      const store = this.stores[at]!;
      const listeners = this.listeners.get(store)!;
      const ports = { clock: this.clock, rng: seededRng(this.links.length) };
      void runSync(store, mode === 'follow' ? link.near : link.far, ports, {
        mode,
        live: {
          listen: (listener) => (listeners.add(listener), () => void listeners.delete(listener)),
          settled: (_, holds) => (this.peerHolds.push(holds), this.announce(store)),
          moved: (received) => void (received > 0 && this.announce(store)),
        },
      }).then((report) => this.ended.push(report));
    }
    return link;
  }

  async save(at: number): Promise<void> {
    await settle(60);
    this.stores[at]!.commit();
    this.announce(this.stores[at]!);
    await settle(60);
  }

  async wait(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      this.clock.advance(1_000);
      await settle();
    }
  }

  private announce(store: MemoryStore): void {
    setImmediate(() => [...this.listeners.get(store)!].forEach((listener) => listener()));
  }
}

/** The commit of 0 reaches 3 through 1, which offers first, or through 2 and 4. */
function twoPaths(options: LinkOptions): Mesh {
  const mesh = new Mesh(5);
  for (const [from, to] of [
    [0, 1],
    [0, 2],
    [2, 4],
    [4, 3],
  ] as const)
    mesh.link(from, to);
  mesh.link(1, 3, options);
  return mesh;
}

/** 0 is the hub. Each of 1 to 7 dials it, and then the next in a ring. */
async function ringWithHub(isLosing: (at: number) => boolean): Promise<Mesh> {
  const mesh = new Mesh(8);
  let isUp = false;
  for (let at = 1; at < 8; at++) {
    mesh.link(at, 0, { meddle: (frame) => (isUp && isLosing(at) ? [] : frame) });
    mesh.link(at, (at % 7) + 1);
  }
  await settle(60);
  for (const sources of mesh.sources.slice(1)) sources.setHub(mesh.stores[0]!.device);
  await settle(60);
  for (const { passed } of mesh.links) passed.length = 0;
  isUp = true;
  return mesh;
}

describe('offers', () => {
  it('bring each commit once to each device, in random groups, and every device learns who has it', async () => {
    for (let seed = 1; seed <= 3; seed++) {
      const [mesh, rng] = [new Mesh(7), seededRng(seed * 7919)];
      for (let at = 0; at < 7; at++) {
        mesh.link(at, (at + 1) % 7);
        if (rng.below(2) === 0) mesh.link(at, (at + 2) % 7);
      }
      for (let saves = 0; saves < 5; saves++) await mesh.save(rng.below(7));
      assert.deepEqual(new Set([...mesh.counts, ...mesh.confirmed]), new Set([5]));
      assert.deepEqual([mesh.carried, mesh.ended], [5 * 6, []]);
    }
  });

  it('cost no round trip from the author, from an only peer, or from an anchor', async () => {
    const mesh = new Mesh(5, 1);
    const links = [mesh.link(0, 1), mesh.link(2, 1), mesh.link(3, 1), mesh.link(3, 4)];
    await settle(60);
    for (const { passed } of links) passed.length = 0;
    await mesh.save(0);
    assert.deepEqual(mesh.counts, [1, 1, 1, 1, 1]);
    for (const { passed } of links) assert.equal(passed[0]?.message?.type, 'runs');
    assert.equal(mesh.carried, 4);
  });

  it('cost no round trip from a hub, and one second if it stalls', async () => {
    let isLosing = false;
    const mesh = await ringWithHub(() => isLosing);
    for (const at of [1, 3]) await mesh.save(at);
    assert.deepEqual([mesh.carried, mesh.said('fetch')], [2 * 7, 0]);
    isLosing = true;
    await mesh.save(1);
    await mesh.wait(2);
    assert.deepEqual(mesh.counts, [2, 3, 3, 3, 3, 3, 3, 3]);
    await mesh.save(1);
    assert.deepEqual(mesh.counts, [2, 4, 4, 4, 4, 4, 4, 4]);
  });

  it('share one message for what a hub has sent, and then tell who has it', async () => {
    const mesh = await ringWithHub(() => false);
    for (const at of [1, 2, 1]) await mesh.save(at);
    const farLink = [mesh.links[9]!];
    assert.equal(mesh.said('offer', farLink), 0);
    await mesh.wait(5);
    assert.equal(mesh.said('offer', farLink), 2);
    assert.deepEqual(new Set([...mesh.counts, ...mesh.confirmed]), new Set([3]));
  });

  it('reach a device whose link to the hub stalls, and at once when that link closes', async () => {
    const mesh = await ringWithHub((at) => at === 5);
    await mesh.save(1);
    await mesh.wait(6);
    assert.equal(mesh.counts[5], 1);
    await mesh.save(2);
    assert.equal(mesh.counts[5], 1);
    await mesh.links[8]!.near.close();
    await settle(60);
    assert.equal(mesh.counts[5], 2);
  });

  it('are needed only for an author’s first commit, as long as its path works', async () => {
    let isLosing = false;
    const mesh = twoPaths({ meddle: (frame) => (isLosing ? [] : frame) });
    await mesh.save(0);
    for (const { passed } of mesh.links) passed.length = 0;
    await mesh.save(0);
    const types = mesh.links.flatMap(({ passed }) => passed.map(({ message }) => message?.type));
    assert.deepEqual([mesh.carried, types.includes('fetch')], [4, false]);
    isLosing = true;
    await mesh.save(0);
    await mesh.wait(1);
    assert.deepEqual(mesh.counts, [3, 3, 3, 3, 3]);
  });

  it('keep nothing of logs that a peer makes up', async () => {
    const mesh = new Mesh(2);
    const { near } = mesh.link(0, 1);
    await mesh.save(0);
    const log = { dev: 'ab'.repeat(32), epoch: 'cd'.repeat(8), seq: 9, head: 'ef'.repeat(8) };
    await near.send(fetchFrames([log])[0]!);
    await settle();
    assert.deepEqual([mesh.confirmed, mesh.ended], [[1, 1], []]);
  });

  it('end a session whose peer keeps asking, and reads no answer', async () => {
    const mesh = new Mesh(2);
    const { near, far } = mesh.link(0, 1);
    await mesh.save(0);
    Object.assign(far, { send: () => new Promise(() => undefined) });
    const question = encodeMessage({ type: 'confirm', id: 1, withChunks: false, pending: [] });
    for (let asked = 0; asked < 17_000; asked++) void near.send(question).catch(() => undefined);
    await settle();
    await mesh.wait(10);
    assert.ok(mesh.ended.some(({ error }) => error?.message === 'too many unread answers'));
  });

  it('keep an anchor from sending what a linked author sends', async () => {
    const mesh = new Mesh(3, 2);
    for (const [from, to] of [
      [0, 1],
      [0, 2],
      [1, 2],
    ] as const)
      mesh.link(from, to);
    await mesh.save(0);
    assert.deepEqual([mesh.counts, mesh.carried], [[1, 1, 1], 2]);
  });

  it('let a device that is behind fetch once, although all its links come up together', async () => {
    const mesh = new Mesh(5);
    for (let at = 2; at < 5; at++) mesh.link(at, 1);
    for (let saves = 0; saves < 3; saves++) await mesh.save(1);
    const before = mesh.carried;
    for (const [from, to] of [
      [0, 1],
      [2, 0],
      [0, 3],
      [4, 0],
    ] as const)
      mesh.link(from, to);
    await settle(100);
    assert.deepEqual([mesh.counts[0], mesh.carried - before, mesh.ended], [3, 3, []]);
  });

  it('let that device turn to another link if the first stalls', async () => {
    const mesh = new Mesh(3);
    mesh.link(2, 1);
    await mesh.save(1);
    mesh.link(0, 1, { meddle: (frame) => (/runs|end/.test(peekMessageType(frame)!) ? [] : frame) });
    await settle();
    mesh.link(0, 2);
    await mesh.wait(4);
    assert.equal(mesh.counts[0], 1);
  });

  it('hold a commit back for three seconds if the peer never delivers, and only once', async () => {
    const mesh = twoPaths({ meddle: (frame) => (peekMessageType(frame) === 'runs' ? [] : frame) });
    await mesh.save(0);
    assert.equal(mesh.counts[3], 0);
    await mesh.wait(3);
    assert.equal(mesh.counts[3], 1);
    await mesh.save(0);
    assert.equal(mesh.counts[3], 2);
  });

  for (const type of ['offer', 'fetch', 'runs']) {
    it(`take another way if a connection is cut at its ${type.toUpperCase()}`, async () => {
      let isFollowing = false;
      const mesh = twoPaths({
        meddle: (frame) => (isFollowing && peekMessageType(frame) === type ? null : frame),
      });
      await settle(60);
      isFollowing = true;
      await mesh.save(0);
      // The side whose send has failed waits briefly for the peer's reason.
      await mesh.wait(type === 'fetch' ? 3 : 0);
      assert.deepEqual(mesh.counts, [1, 1, 1, 1, 1]);
    });
  }
});
