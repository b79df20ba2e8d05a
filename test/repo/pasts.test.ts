import assert from 'node:assert/strict';
import { SYNC_HEADS_MAX } from '../../src/core/limits.js';
import { PastIndex } from '../../src/repo/index/pasts.js';
import { key, Tables } from '../../src/repo/index/tables.js';
import { SimKeyValue } from '../sim/keyvalue.js';
import { Seeded } from '../sim/random.js';
import { SEED } from '../support/seed.js';
import { varyThresholds } from '../support/thresholds.js';

describe('the index of pasts', () => {
  varyThresholds();

  it('equals plain vectors while its trees grow to their greatest height', () => {
    const [random, tables] = [new Seeded(SEED), new Tables(new SimKeyValue())];
    const index = new PastIndex(tables);
    const logs = [1, 2, 31, 32, 33, 64, 1_023, 1_024, 1_025, 2_080, 32_767, SYNC_HEADS_MAX];
    const commits: { log: number; seq: number; past: Map<number, number> }[] = [];
    for (let made = 0; made < 400; made++) {
      const log = random.pick(logs.slice(0, 2 + made / 20));
      const before = commits.findLast((commit) => commit.log === log);
      const deps = commits.slice(-12).filter((dep) => dep.log !== log && random.chance(0.1));
      const parents = before === undefined ? deps : [...deps, before];
      const commit = { log, seq: (before?.seq ?? -1) + 1, past: new Map<number, number>() };
      for (const [other, seq] of parents.flatMap(({ past }) => [...past]))
        commit.past.set(other, Math.max(commit.past.get(other) ?? -1, seq));
      commit.past.set(log, commit.seq);
      commits.push(commit);
      if (deps.length === 0 && before !== undefined) index.addSuccessor(commit);
      else index.add(commit, parents);
      if (random.chance(0.1)) tables.flush();
      if (random.chance(0.1)) index.refresh();
    }
    index.refresh();
    for (const commit of commits) {
      const [past, listed] = [index.of(commit), new Map<number, number>()];
      index.forEachIn(past, (log, seq) => listed.set(log, seq));
      assert.deepEqual(listed.set(commit.log, commit.seq), commit.past);
      for (const log of [...logs, 3, 40, 5_000].filter((other) => other !== commit.log))
        assert.equal(index.seqIn(past, log), commit.past.get(log) ?? -1);
    }
  });

  it('takes less than 400 bytes for a commit after 2,000 logs', () => {
    const tables = new Tables(new SimKeyValue());
    const index = new PastIndex(tables);
    for (let log = 1; log <= 2_000; log++)
      index.add({ log, seq: 0 }, log === 1 ? [] : [{ log: log - 1, seq: 0 }]);
    const rows = [...tables.prefix(key.table('past')), ...tables.prefix(key.table('pastNode'))];
    assert(rows.reduce((sum, [, value]) => sum + value.byteLength, 0) < 2_000 * 400);
  });
});
