import assert from 'node:assert/strict';

import { childProcessEngine } from '../../src/jobs/engineServer/chooseEngine.js';
import { createScriptEngine } from '../../src/jobs/engineServer/serveScripts.js';
import type { Engine, RecordedStep, ExecutionState } from '../../src/jobs/engine/engine.js';
import { nodeClock } from '../../src/node/clock.js';
import { nodeRng } from '../../src/node/rng.js';
import { answer, play, startOf, stepsOf } from './scripts.js';

const source = `
  const seen = [], late = job.run(['late']).then((value) => seen.push(value))
  for (let i = 0; i < 3; i++) seen.push(await job.run([i]), Math.random(), Date.now())
  await late
  return seen`;

describe('a snapshot', function () {
  it('goes on as the script would have, with its open steps', async () => {
    const engine = await createScriptEngine();
    const execution = await engine.start(startOf(source));
    const [late, first] = stepsOf(execution.first);
    const [second] = stepsOf(await execution.next([answer(first!, 1)]));
    const snapshot = await execution.snapshot!();
    assert.ok(snapshot !== null);
    const restored = await engine.start({ ...startOf(source), snapshot });
    assert.deepEqual(stepsOf(restored.first), [late, second]);
    const ends = [execution, restored].map(async (one): Promise<ExecutionState> => {
      const [third] = stepsOf(await one.next([answer(late!, 'late'), answer(second!, 2, 3_000)]));
      return one.next([answer(third!, 3)]);
    });
    const [original, again] = await Promise.all(ends);
    assert.equal(original!.state, 'done');
    assert.deepEqual(again, original);
    const other = { ...startOf(source), snapshot: Buffer.from('damaged') };
    await assert.rejects(engine.start(other), /no longer in memory/);
    await engine.close();
  });

  it('spares a long script its replay, unless the record is another', async () => {
    const engine: Engine = childProcessEngine({ clock: nodeClock, rng: nodeRng });
    const long = `for (let i = 0; i < 1500; i++) await job.run([i]); return Math.random()`;
    const execution = await engine.start(startOf(long));
    const records: RecordedStep[] = [];
    let turn = execution.first;
    while (records.length < 1_200) {
      const given = stepsOf(turn).map((step) => answer(step, records.length));
      records.push(...given);
      turn = await execution.next(given);
    }
    await execution.close();
    const resumed = await engine.start(startOf(long, { records }));
    assert.deepEqual(stepsOf(resumed.first), stepsOf(turn));
    const { turn: end } = await play(resumed);
    assert.deepEqual(end, (await play(await engine.start(startOf(long)))).turn);
    const forged = records.map((record, at) => (at === 7 ? { ...record, call: 'read' } : record));
    const { first } = await engine.start(startOf(long, { records: forged }));
    assert.equal(first.state, 'diverged');
    await engine.close();
  });
});
