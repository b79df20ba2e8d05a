/** The record of the working directory, while several processes write it in turns. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { TreeEntry } from '../../src/tree/snapshot/entry.js';
import { TreeState } from '../../src/tree/snapshot/state.js';
import { SimDisk } from '../sim/disk.js';
import { Seeded } from '../sim/random.js';
import { varyThresholds } from '../support/thresholds.js';

const PATHS = ['a', 'b', 'c'];
const STEP = fc.record({
  process: fc.nat(1),
  does: fc.constantFrom('put', 'put', 'put', 'remove', 'intend', 'compact', 'tear'),
  path: fc.constantFrom(...PATHS),
});
const holds = (): boolean => true;

function entryOf(path: string, version: number): TreeEntry {
  const [node, hash] = [path.repeat(32), String(version + 1).padStart(64, '0')];
  return { path, node, hash, type: 'file', stamp: null, base: null, invalid: version % 3 === 0 };
}

function shown({ entries, intents }: TreeState): unknown {
  return [PATHS.map((path) => entries.get(path)?.hash), [...intents.keys()].sort()];
}

describe('tree/state', () => {
  varyThresholds();

  it('is the same after catching up as after loading, and knows its invalid files without the snapshot', async () => {
    let caughtUp = 0;
    const property = fc.property(fc.array(STEP, { maxLength: 40 }), async (steps) => {
      const storage = new SimDisk({ random: new Seeded(1) }).open();
      const load = (): Promise<TreeState> => TreeState.load(storage, holds);
      const states = [await load(), await load()];
      for (const [version, { process, does, path }] of steps.entries()) {
        const before = shown(states[process]!);
        if (!(await states[process]!.catchUp(holds))) states[process] = await load();
        else if (JSON.stringify(before) !== JSON.stringify(shown(states[process]!))) caughtUp += 1;
        const state = states[process]!;
        assert.deepEqual(shown(state), shown(await load()));
        assert.deepEqual(
          (await TreeState.invalidPaths(storage, holds)).toSorted(),
          state.entries.invalidPaths().toSorted(),
        );
        await state.cutTornEnd();
        const entry = entryOf(path, version);
        const write = {
          put: () => state.record({ put: [entry], removed: [] }, null),
          remove: () => state.record({ put: [entryOf('c', version)], removed: [path] }, null),
          intend: () => state.intentRecord([{ entry, hash: entry.hash }], []),
          tear: () => ({ path: 'tree/journal', bytes: Uint8Array.of(90, 0, 0) }),
          compact: null,
        }[does];
        await (write === null ? state.compact(true) : storage.appendAll([write()]));
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
    assert.ok(caughtUp > 100, `only ${caughtUp} times`);
  });

  it('keeps the journal much shorter than a large snapshot, since each command reads it', async () => {
    const storage = new SimDisk({ random: new Seeded(1) }).open();
    const state = await TreeState.load(storage, holds);
    for (const count of [5_000, 500]) {
      const put = Array.from({ length: count }, (_, at) => ({
        ...entryOf('a', count),
        path: `${at}`,
        node: `${at}`.padStart(32, '0'),
      }));
      await storage.appendAll([state.record({ put, removed: [] }, null)]);
      await state.compact();
      assert.ok(state.isCompact, `after ${count} entries`);
    }
  });
});
