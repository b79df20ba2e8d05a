/** Compares touches in runs with a plain sorted list. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { hlcFromMs } from '../../../src/core/model/hlc.js';
import { Tables } from '../../../src/repo/index/tables.js';
import {
  NodeOpIndexWriter,
  newestOpRefsOfNode,
  opRefsOfNode,
  type NodeOpRef,
} from '../../../src/repo/index/touches.js';
import { SimKeyValue } from '../../sim/keyvalue.js';

const NODES = ['0a'.repeat(16), '0b'.repeat(16)] as const;
const START = 1_790_000_000_000n << 16n;

function inOrder(touches: readonly NodeOpRef[]): readonly NodeOpRef[] {
  return [...touches].sort((a, b) =>
    a.time === b.time ? a.log - b.log : a.time < b.time ? -1 : 1,
  );
}

const STEP = fc.oneof(
  {
    weight: 20,
    arbitrary: fc.record({ node: fc.constantFrom(...NODES), log: fc.integer({ min: 1, max: 3 }) }),
  },
  { weight: 1, arbitrary: fc.constant('flush' as const) },
);

describe('repo/index/touches', () => {
  it('are all there, in the order of time, however runs overlap', async () => {
    await fc.assert(
      fc.property(fc.array(STEP, { maxLength: 200 }), (steps) => {
        const tables = new Tables(new SimKeyValue());
        const log = new NodeOpIndexWriter(tables);
        const model = new Map<string, NodeOpRef[]>(NODES.map((node) => [node, []]));
        steps.forEach((step, index) => {
          if (step === 'flush') return tables.flush();
          // Different clocks: times increase within each log, but differ between logs.
          const time = START + hlcFromMs(5 * (index + step.log * 7));
          const contentMs = index % 4 === 1 ? null : index * 9_000_000_000;
          const touch = { time, log: step.log, seq: index, isText: index % 3 === 0, contentMs };
          log.add(step.node, touch);
          model.get(step.node)?.push(touch);
        });
        for (const node of NODES) {
          assert.deepEqual(opRefsOfNode(tables, node), inOrder(model.get(node) ?? []));
          assert.deepEqual(
            [...newestOpRefsOfNode(tables, node)].reverse(),
            opRefsOfNode(tables, node),
          );
        }
      }),
    );
  });

  it('fill more runs than one, each of a bounded size', () => {
    const store = new SimKeyValue();
    const tables = new Tables(store);
    const log = new NodeOpIndexWriter(tables);
    const touches = Array.from({ length: 1_000 }, (_, seq) => ({
      time: START + BigInt(seq),
      log: 1,
      seq,
      isText: true,
      contentMs: null,
    }));
    for (const touch of touches) log.add(NODES[0], touch);
    tables.flush();
    const pairs = [...store.range({ from: Uint8Array.of(0), to: Uint8Array.of(255) })];
    assert.equal(pairs.length, Math.ceil(1_000 / 64));
    assert.ok(pairs.every(([, run]) => run.byteLength <= 64 * 21));
    assert.deepEqual(opRefsOfNode(tables, NODES[0]), touches);
  });

  it('of a log that stamps backwards replace none that are there', () => {
    const tables = new Tables(new SimKeyValue());
    const log = new NodeOpIndexWriter(tables);
    const first = { time: START, log: 1, seq: 0, isText: false, contentMs: null };
    const second = { time: START + 1n, log: 1, seq: 1, isText: false, contentMs: null };
    const again = { time: START, log: 1, seq: 2, isText: false, contentMs: null };
    log.add(NODES[0], first);
    log.add(NODES[0], second);
    tables.flush();
    log.add(NODES[0], again);
    assert.deepEqual(opRefsOfNode(tables, NODES[0]), [first, again, second]);
  });

  for (const isRefreshed of [false, true]) {
    it(`replace none after a step back and one forward${isRefreshed ? ', by another process' : ''}`, () => {
      const tables = new Tables(new SimKeyValue());
      const log = new NodeOpIndexWriter(tables);
      const add = (writer: NodeOpIndexWriter, seq: number, time: bigint) => {
        writer.beginCommit(1, seq === 0, time, time);
        writer.add(NODES[0], { time, log: 1, seq, isText: false, contentMs: null });
        tables.flush();
      };
      add(log, 0, START);
      add(isRefreshed ? new NodeOpIndexWriter(tables) : log, 1, START + 9n);
      if (isRefreshed) log.refresh();
      add(log, 2, START + 5n);
      add(log, 3, START + 9n);
      const seqs = opRefsOfNode(tables, NODES[0]).map(({ seq }) => seq);
      assert.deepEqual(seqs, [0, 2, 1, 3]);
    });
  }

  it('that were discarded are forgotten', () => {
    const tables = new Tables(new SimKeyValue());
    const log = new NodeOpIndexWriter(tables);
    log.add(NODES[0], { time: START, log: 1, seq: 0, isText: false, contentMs: null });
    tables.discard();
    const kept = { time: START + 1n, log: 1, seq: 1, isText: false, contentMs: null };
    log.add(NODES[0], kept);
    assert.deepEqual(opRefsOfNode(tables, NODES[0]), [kept]);
  });
});
