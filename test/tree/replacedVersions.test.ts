import assert from 'node:assert/strict';
import { fromHex, toHex } from '../../src/core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../../src/core/encoding/canonical.js';
import { encodeRecord, payloadsIn } from '../../src/core/model/frame.js';
import type { TreeEntry } from '../../src/tree/snapshot/entry.js';
import {
  forgetReplacedVersions,
  noteReplacedVersions,
  readReplacedVersions,
  replacedBasesOfAnyAge,
} from '../../src/tree/text/staleSave.js';
import { SimDisk } from '../sim/disk.js';
import { Seeded } from '../sim/random.js';

const FILE = 'tree/replaced';
const NOW_MS = 1e12;
const NODES = Array.from({ length: 150 }, (_, at) => toHex(new Seeded(at).bytes(16)));
const [ONE, OTHER] = NODES as [string, string];

function begin() {
  const storage = new SimDisk({ random: new Seeded(1) }).open();
  const note = async (nodes: readonly string[], base: Uint8Array, ms = NOW_MS) => {
    const entries = nodes.map((node) => ({ node, base }) as TreeEntry);
    await storage.appendAll(await noteReplacedVersions(storage, entries, ms));
  };
  const basesOf = (node: string, read = readReplacedVersions(storage, NOW_MS)) =>
    (read.get(node) ?? []).flatMap(({ base, isOld }) => (isOld ? [] : toHex(base)));
  return { storage, note, basesOf };
}

describe('tree/staleSave: the stored versions', () => {
  it('are those that were noted and not forgotten, whether few or many are asked for', async () => {
    const { storage, note, basesOf } = begin();
    const random = new Seeded(2);
    const wanted = new Map(NODES.map((node) => [node, [] as string[]]));
    await note(NODES, Uint8Array.of(0), NOW_MS - 25 * 3_600_000);
    for (let step = 1; step <= 60; step++) {
      const nodes = random.shuffle(NODES).slice(0, random.pick([1, 3, 40, 140]));
      // A base may contain the id of another worknode.
      const base = Uint8Array.of(step, ...fromHex(random.pick(NODES)));
      const forgets = random.chance(0.3);
      await (forgets ? forgetReplacedVersions(storage, new Set(nodes)) : note(nodes, base));
      for (const node of nodes)
        wanted.set(node, forgets ? [] : [...wanted.get(node)!, toHex(base)]);
      const shared = readReplacedVersions(storage, NOW_MS);
      for (const node of random.shuffle(NODES).slice(0, 50))
        assert.deepEqual(basesOf(node, shared), wanted.get(node), `step ${step}`);
    }
  });

  it('are read from one large record of 0.4.0, and written as records of its form', async () => {
    const { storage, basesOf } = begin();
    const texts = NODES.map((node) => [fromHex(node), Uint8Array.of(7)]);
    await storage.append(FILE, encodeRecord(encodeCanonical([NOW_MS, texts])));
    assert.deepEqual(basesOf(NODES.at(-1)!), ['07']);
    await forgetReplacedVersions(storage, new Set([ONE]));
    const records = payloadsIn(storage.readSync(FILE)).map((payload) => decodeCanonical(payload));
    const stored = (records as [number, Uint8Array[][]][]).flatMap(([, each]) => each);
    assert.deepEqual(
      stored.map(([id]) => toHex(id!)),
      NODES.slice(1),
    );
    assert.deepEqual([...replacedBasesOfAnyAge(storage).keys()], NODES.slice(1));
  });

  it('of other files are neither decoded nor written again by a commit', async () => {
    const { storage, note, basesOf } = begin();
    const undecodable = encodeRecord(Uint8Array.of(0xff));
    await storage.append(FILE, undecodable);
    await note([ONE], Uint8Array.of(1));
    assert.deepEqual([basesOf(ONE), basesOf(OTHER)], [['01'], []]);
    await forgetReplacedVersions(storage, new Set([ONE, OTHER]));
    assert.equal(toHex(storage.readSync(FILE)!), toHex(undecodable));
  });

  it('stay for longer than a day in a limited number, in which other files push no strong one out', async () => {
    const { storage, note } = begin();
    const oldMs = NOW_MS - 72 * 3_600_000;
    await note([ONE], Uint8Array.of(1), oldMs);
    const others = Array.from({ length: 600 }, (_, at) => `f${at}`.padEnd(32, 'a'));
    const texts = others.map((node) => [fromHex(node), Uint8Array.of(1)]);
    await storage.append(FILE, encodeRecord(encodeCanonical([oldMs, texts])));
    const large = { node: OTHER, base: new Uint8Array(8192) } as TreeEntry;
    await noteReplacedVersions(storage, [large], NOW_MS, (node) => node === ONE);
    assert.deepEqual([...replacedBasesOfAnyAge(storage).keys()], [ONE, ...others.slice(0, 500)]);
    assert.equal(readReplacedVersions(storage, NOW_MS).get(ONE)?.[0]?.isOld, true);
  });

  for (const [how, spoil] of [
    ['torn', (bytes: Uint8Array) => bytes.subarray(0, -1)],
    ['damaged', (bytes: Uint8Array) => Uint8Array.of(...bytes.subarray(0, -1), 9)],
  ] as const) {
    it(`leave out a ${how} record, whose bytes go when its file is forgotten`, async () => {
      const { storage, note, basesOf } = begin();
      await note([OTHER], Uint8Array.of(1));
      const whole = toHex(storage.readSync(FILE)!);
      await note([ONE], Uint8Array.of(2));
      await storage.replace(FILE, spoil(storage.readSync(FILE)!));
      assert.deepEqual([basesOf(ONE), basesOf(OTHER)], [[], ['01']]);
      await forgetReplacedVersions(storage, new Set([ONE]));
      assert.equal(toHex(storage.readSync(FILE)!), whole);
    });
  }
});
