import assert from 'node:assert/strict';
import type { Canonical } from '../../src/core/encoding/canonical.js';
import { HLC_MAX } from '../../src/core/model/hlc.js';
import { nodeId, type NodeId } from '../../src/core/model/ids.js';
import { ATTRIBUTE, isControlOp, NODE_TYPES, type Op } from '../../src/core/model/op.js';
import { ingestRuns } from '../../src/repo/runs.js';
import { Seeded } from '../sim/random.js';
import { Hostile, worksOn } from '../simulation/hostile.js';
import { World } from '../simulation/world.js';
import type { Forger } from '../support/forger.js';

const HISTORIES = 30;
const COMMITS = 15;

const NUMBERS = [0, 1, 5, 2 ** 16, 2 ** 32, 2 ** 48, Number.MAX_SAFE_INTEGER];
const NAMES = [
  ...['', '.', '..', '../x', '/etc', 'a/b', 'a\0b', '\u001b[2J', 'CON', 'a:b', '__proto__'],
  ...['.git', '.GIT', '.wn', '.wnignore', 'wn.yaml', 'a', 'A', 'a.md', 'b.md', 'é'.repeat(127)],
];
const STAMP = [new Uint8Array(16), HLC_MAX];
const ARGUMENTS: readonly Canonical[] = [
  ...[null, true, -1, HLC_MAX, -HLC_MAX, 1.5, '', [], [[]], new Uint8Array(3)],
  ...[
    [[], []],
    [[['x']], [['x', []]]],
    [[HLC_MAX], 'later'],
    [[STAMP], 'x'],
    [[], true],
  ],
  ...[
    [[], '../../etc/passwd'],
    [[], 'crlf'],
    [[], 'whole'],
    [[], new Uint8Array(20)],
  ],
  [[], [Number.MAX_SAFE_INTEGER, new Uint8Array(32), [new Uint8Array(32)]]],
  [[], new Map([['__proto__', 1]])],
];

/**
 * Ops that decode correctly but that only a malicious program creates, on existing and missing
 * worknodes.
 */
class Inventor {
  constructor(
    private readonly random: Seeded,
    private readonly nodes: NodeId[],
  ) {}

  ops(forger: Forger): readonly Op[] {
    const { random } = this;
    if (random.chance(0.1)) return [this.control()];
    return Array.from({ length: random.int(1, 6) }, (_, index) => {
      const op = this.op();
      if (op.op === 'create') {
        this.nodes.push(nodeId(forger.at.dev, forger.salt, index, op.parent));
      }
      return op;
    });
  }

  private control(): Op {
    const { random } = this;
    return random.pick<Op>([
      { op: 'device', name: random.pick(NAMES) },
      { op: 'seen', index: random.pick(NUMBERS) },
      { op: 'grant', cap: random.bytes(40), sig: random.bytes(64) },
      { op: 'genesis', name: '', clockAheadMaxMs: random.pick(NUMBERS), recovery: null },
    ]);
  }

  private op(): Op {
    const { random } = this;
    const [node, parent] = [random.pick(this.nodes), random.pick(this.nodes)];
    const name = random.pick(NAMES);
    const at = random.pick(NUMBERS);
    const path = random.pick([[random.pick([...Object.values(ATTRIBUTE), 99])], [name, 'x']]);
    const arg = random.chance(0.3) ? at : random.pick(ARGUMENTS);
    const base = random.pick([null, [{ log: null, seq: random.pick(NUMBERS) }]]);
    const create: Op = { op: 'create', parent, name, type: random.pick(NODE_TYPES) };
    return random.pick<Op>([
      create,
      create,
      create,
      { op: 'place', node, parent, name },
      { op: 'delete', node },
      { op: 'revive', node },
      { op: 'field', node, path, type: random.int(0, 3), arg },
      { op: 'text', node, base, runs: [[at, 'text\0']], tombstones: random.bool() },
      { op: 'text', node, base, runs: [[0, 'a'], [0, at]], tombstones: random.bool() }, // prettier-ignore
    ]);
  }
}

describe('repo, told what no honest program says', function () {
  const came = { added: 0, pending: 0, rejected: 0 };

  for (let seed = 1; seed <= HISTORIES; seed++) {
    it(`works on, and shows the same once its index is built anew (seed ${seed})`, async () => {
      const world = await World.begin(seed, 2);
      const random = new Seeded(seed);
      const hostile = await Hostile.in(world);
      const { victim } = hostile;
      const forger = hostile.log();
      const inventor = new Inventor(random, [victim.replica.root, 'ab'.repeat(16)]);
      for (let at = 0; at < COMMITS; at++) {
        forger.salt[0] = at;
        const ops = inventor.ops(forger);
        const form = ops.some(isControlOp) ? 'control' : 'plain';
        const taken = await ingestRuns(victim.replica, [forger.run([{ ops, form }])]);
        came.added += taken.added;
        came.pending += taken.pending;
        came.rejected += taken.rejected.length;
      }
      await victim.work.updateFiles();
      await worksOn(victim);
      const before = victim.replica.view.hash();
      await victim.reindex();
      assert.equal(victim.replica.view.hash(), before);
    });
  }

  it('has seen commits of each kind: taken in, waiting, rejected', () => {
    assert.ok(Math.min(came.added, came.pending, came.rejected) > 10, JSON.stringify(came));
  });

  it('refuses operations beyond the end of time, and keeps those far ahead waiting', async () => {
    const hostile = await Hostile.in(await World.begin(1, 2));
    const { victim } = hostile;
    const forger = hostile.log();
    const op: Op = { op: 'create', parent: victim.replica.root, name: 'a', type: 'file' };
    const { at } = forger;
    const late = forger.run([{ ops: [op, op], header: { hlc: HLC_MAX } }]);
    const [rejection] = (await ingestRuns(victim.replica, [late])).rejected;
    assert.match(rejection?.why ?? '', /end of time/);
    forger.at = at;
    const last = forger.run([{ ops: [op], header: { hlc: HLC_MAX } }]);
    assert.equal((await ingestRuns(victim.replica, [last])).pending, 1);
    await worksOn(victim);
  });
});
