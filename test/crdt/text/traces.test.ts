/**
 * Recorded real editing sessions (josephg/editing-traces, CC BY 4.0). Each must end with exactly
 * its `endContent`, for every way in which we can compute it.
 */
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { TextBuffer } from '../../../src/crdt/text/buffer.js';
import type { DiamondTypes } from '../../../src/crdt/text/diamond.js';
import { TextDocument } from '../../../src/crdt/text/document.js';
import { ConcurrentText } from '../../../src/crdt/text/merged.js';
import type { TextOp } from '../../../src/crdt/text/op.js';
import { ALL_ROUNDS } from '../../support/seed.js';
import { NO_REFERENCE_DATA, skip } from '../../support/skip.js';
import { GENERATED_TRACES, loadTrace, traceNames } from '../../support/traces.js';
import { StoredDocument } from './storedDocument.js';
import { logOf, opsOf } from './traceops.js';

const require = createRequire(import.meta.url);
const diamondTypes = () => require('diamond-types-node') as DiamondTypes;

/** Loads a trace as ops for the duration of one `describe` block. */
function loadedBefore(name: string): { ops: readonly TextOp[]; endContent: string } {
  const loaded: { ops: readonly TextOp[]; endContent: string } = { ops: [], endContent: '' };
  before(function () {
    if (!(name in GENERATED_TRACES) && !traceNames().includes(name)) skip(this, NO_REFERENCE_DATA);
    const trace = loadTrace(name);
    loaded.ops = opsOf(trace);
    loaded.endContent = trace.endContent;
  });
  after(() => {
    loaded.ops = [];
  });
  return loaded;
}

/** Alternates between two devices. Each goes on until it needs the other's next op. */
function byDevice(ops: readonly TextOp[]): TextOp[] {
  const queues = [0, 1].map((agent) => ops.filter((op) => op.log === logOf(agent)));
  const arrived = new Set<number>();
  const order: TextOp[] = [];
  for (let at = 0; order.length < ops.length; at = 1 - at) {
    const queue = queues[at]!;
    let taken = 0;
    while (queue[taken]?.base.every((head) => arrived.has(head.seq)) === true) {
      arrived.add(queue[taken]!.seq);
      taken += 1;
    }
    order.push(...queue.splice(0, taken));
  }
  return order;
}

describe('editing traces', function () {
  it('the walker merges a text as long as a recorded paper', () => {
    const paper = Array.from({ length: 20_000 }, (_, line) => `${line}\n`).join('');
    const txns = [
      { agent: 0, parents: [], patches: [[0, 0, paper]] },
      { agent: 0, parents: [0], patches: [[10, 0, '*']] },
      { agent: 1, parents: [0], patches: [[90_000, 0, '*']] },
    ] as const;
    const text = new ConcurrentText('', {});
    for (const op of opsOf({ txns, endContent: '' })) text.add(op);
    const parts = [paper.slice(0, 10), paper.slice(10, 90_000), paper.slice(90_000)];
    assert.equal(text.text(), parts.join('*'));
  });

  for (const name of ['generated-together', 'friendsforever']) {
    describe(`${name}, two people at once`, () => {
      const trace = loadedBefore(name);
      for (const [engine, options] of [
        ['Diamond Types', { diamondTypes }],
        ['the walker', {}],
      ] as const) {
        it(`ends as recorded, by ${engine}, in either order of arrival`, () => {
          for (const ops of [trace.ops, byDevice(trace.ops)]) {
            const document = TextDocument.open(options);
            for (const op of ops) if (!document.add(op).ok) assert.fail(`op ${op.seq} is refused`);
            assert.ok(!document.isLinear);
            assert.equal(document.text(), trace.endContent);
            document.free();
          }
        });
      }

      it('ends as recorded with a checkpoint after every 500 ops', () => {
        const stored = new StoredDocument('', 500);
        for (const op of trace.ops) stored.add(op);
        assert.equal(stored.document.text(), trace.endContent);
      });
    });
  }

  for (const name of ['generated-alone', 'automerge-paper', ...(ALL_ROUNDS ? ['rustcode'] : [])]) {
    describe(`${name}, one person`, () => {
      const trace = loadedBefore(name);

      it('ends as recorded, by the buffer', () => {
        const buffer = new TextBuffer();
        for (const op of trace.ops) for (const run of op.runs) buffer.apply(run);
        assert.equal(buffer.toString(), trace.endContent);
      });

      it('ends as recorded, by a document that stays linear', () => {
        const document = TextDocument.open({ diamondTypes: () => assert.fail('not needed') });
        for (const op of trace.ops) document.add(op);
        assert.ok(document.isLinear);
        assert.equal(document.text(), trace.endContent);
      });

      for (const engine of ['Diamond Types', 'the walker']) {
        it(`ends as recorded, by ${engine}`, () => {
          const text = new ConcurrentText('', engine === 'the walker' ? {} : { diamondTypes });
          for (const op of trace.ops) text.add(op);
          // A concurrent op without runs makes the history need a merge.
          text.add({ log: 'f'.repeat(32), seq: 1, index: 0, base: [], runs: [], live: true });
          assert.equal(text.text(), trace.endContent);
          text.free();
        });
      }
    });
  }
});
