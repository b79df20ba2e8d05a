import assert from 'node:assert/strict';
import * as fc from 'fast-check';

import { createScriptEngine } from '../../src/jobs/engineServer/serveScripts.js';
import type { Engine, RecordedStep, Step, ExecutionState } from '../../src/jobs/engine/engine.js';
import { startOf } from './scripts.js';

/** Statements that ask for steps in every way. `log` prints, so that all values count. */
const statement = fc.letrec<{ readonly one: string; readonly all: string }>((tie) => ({
  one: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(
      'seen.push(await run())',
      'job.log(seen.length, Math.random())',
      'seen.push(Math.random() < 0.5, Date.now())',
      'later.push(run().catch((error) => error.message))',
      'seen.push(...(await Promise.all(later.splice(0))))',
      'if (seen.length > 12) return seen',
    ),
    tie('all').map((body) => `try { ${body} } catch (error) { seen.push(error.exit) }`),
    tie('all').map((body) => `for (let i = 0; i < 2; i++) { ${body} }`),
    tie('all').map((body) => `if (Math.random() < 0.5) { ${body} }`),
    tie('all').map((body) => `later.push((async () => { ${body} })().catch(String))`),
    tie('all').map((body) => `await Promise.race([run(), (async () => { ${body} })()])`),
  ),
  all: fc.array(tie('one'), { minLength: 1, maxLength: 4 }).map((parts) => parts.join('; ')),
})).all;

const setup = `const seen = [], later = []; let count = 0; const run = () => job.run([String(count++)]);`;

interface Look {
  readonly records: readonly RecordedStep[];
  /** Steps without an outcome at this time. */
  readonly open: readonly Step[];
  readonly turn: ExecutionState;
}

/** Plays a worker that finishes open steps in an order given by `picks`. */
async function live(
  engine: Engine,
  source: string,
  picks: readonly number[],
): Promise<readonly Look[]> {
  const execution = await engine.start(startOf(source));
  const looks: Look[] = [];
  let [open, records, turn]: [readonly Step[], readonly RecordedStep[], ExecutionState] = [
    [],
    [],
    execution.first,
  ];
  for (let round = 0; ; round++) {
    if (turn.state === 'waits') open = [...open, ...turn.steps];
    looks.push({ records, open, turn });
    if (turn.state !== 'waits') return looks;
    const pick = picks[round % picks.length]!;
    const step = open[pick % open.length]!;
    const outcome =
      pick % 3 === 0 ? { error: { name: 'E', message: `${pick}`, exit: pick } } : { result: pick };
    const record = { ...step, timeMs: 2_000 + round, ...outcome };
    open = open.filter((one) => one !== step);
    records = [...records, record];
    turn = await execution.next([record]);
  }
}

describe('a replay', function () {
  let engine: Engine;

  before(async () => {
    engine = await createScriptEngine();
  });

  after(() => engine.close());

  it('from any part of the record asks for the same steps', async () => {
    const picks = fc.array(fc.nat(30), { minLength: 5, maxLength: 20 });
    await fc.assert(
      fc.property(statement, picks, fc.nat(), async (body, order, at) => {
        const source = `${setup} ${body}; return seen`;
        const looks = await live(engine, source, order);
        for (const { records, open, turn } of [looks[at % looks.length]!, looks.at(-1)!]) {
          const execution = await engine.start(startOf(source, { records }));
          const expected = turn.state === 'waits' ? { state: 'waits', steps: open } : turn;
          assert.deepEqual(execution.first, expected, source);
          await execution.close();
        }
      }),
      { numRuns: 60 },
    );
  });
});
