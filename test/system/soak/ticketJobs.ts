/**
 * Real processes with `--ticket` and without a home draw numbers at three anchors, while leaders and
 * followers are killed. `test/world/runner/anchors.test.ts` has a small form on virtual time.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Seeded } from '../../sim/random.js';
import { eventually } from '../../support/anchor.js';
import { finished, startWn } from '../../support/program.js';
import { AnchorGroup } from '../support/anchorgroup.js';

const RUN_MS_MAX = 30 * 60_000;
/** Twenty busy processes on a small machine need longer than the usual time-out. */
const FLAGS = ['--ticket', 'env:WN_TICKET', '--timeout', '60s'];
const DRAW = ['set', 'tasks/1.md', 'build++', '--strong', '--get', 'values.build'];
/** An anchor dies after this many draws, and comes back after half as many. */
const DRAWS_PER_KILL = 60;

export async function runTicketJobs(seed: number, { jobs = 20, draws = 1_000 }): Promise<string> {
  const group = await AnchorGroup.begin(3, 1);
  try {
    const { desk, folder } = group;
    const [ticket, empty] = [join(folder, 'ticket'), join(folder, 'empty')];
    mkdirSync(empty);
    const invited = await desk.json(['invite', '--act', 'write,strong', '--out', ticket]);
    const env = {
      WN_TICKET: readFileSync(ticket, 'utf8'),
      HOME: empty,
      WN_HOME: '',
      TMPDIR: empty,
    };
    const wn = (line: readonly string[]) =>
      finished(startWn(['-C', empty, ...line, ...FLAGS], { env, timeoutMs: RUN_MS_MAX }));
    const drawn: number[] = [];
    let [begun, isOver, kills] = [0, false, 0];
    const runJob = async (): Promise<void> => {
      while (begun++ < draws) {
        const { status, stdout, stderr } = await wn(DRAW);
        assert.equal(status, 0, stderr);
        drawn.push(Number(stdout));
      }
    };
    const reach = (count: number): Promise<unknown> =>
      eventually(`draw ${count}`, () => isOver || drawn.length >= count, RUN_MS_MAX);
    const kill = async (random: Seeded): Promise<void> => {
      for (let at = DRAWS_PER_KILL / 2; at < draws; at += DRAWS_PER_KILL) {
        await reach(at);
        if (isOver) return;
        const victim = kills++ % 2 === 0 ? await group.leader() : random.pick(group.anchors);
        await victim.stop('SIGKILL');
        await reach(at + DRAWS_PER_KILL / 2);
        await group.restart(victim);
      }
    };
    const startMs = performance.now();
    const drawing = Promise.allSettled(Array.from({ length: jobs }, runJob));
    void drawing.then(() => (isOver = true));
    const ends = [...(await Promise.allSettled([kill(new Seeded(seed))])), ...(await drawing)];
    for (const end of ends) if (end.status === 'rejected') throw end.reason;
    const seconds = Math.round((performance.now() - startMs) / 1_000);
    const inOrder = Array.from({ length: draws }, (_, at) => at + 1);
    assert.deepEqual(
      drawn.toSorted((a, b) => a - b),
      inOrder,
    );

    await desk.json(['sync']);
    await desk.json(['cap', 'revoke', String(invited.result?.['cap']), '--with-invited']);
    await desk.json(['sync']);
    for (const line of [DRAW, ['show', 'tasks/1.md'], ['claim', 'tasks/1.md'], ['new', 'a.md']]) {
      const { status, stdout } = await wn(line);
      assert.deepEqual([status, stdout], [12, ''], `a revoked ticket ran wn ${line[0]}`);
    }
    assert.deepEqual(readdirSync(empty), []);
    return `${jobs} jobs drew 1 to ${draws} in ${seconds} s, each number once; ${kills} anchors killed; the revoked ticket got nothing`;
  } finally {
    await group.clear();
  }
}
