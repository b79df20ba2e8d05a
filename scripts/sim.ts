/**
 * `npm run sim -- --hours N [--seed S] [--nodes 3|5|7] [--trace FILE]` simulates whole consensus
 * groups with the product's own code, in virtual time and with all kinds of faults. Each history
 * takes a few minutes of virtual time and depends only on its seed. Seeds count up from the first
 * one. For a failed history, it prints the seed that repeats it and the last events, and continues
 * with the next one. With `--trace`, it instead writes one short history for etcd's TLA+
 * specification (docs/design/consensus.md).
 */
import { createWriteStream } from 'node:fs';
import { parseArgs } from 'node:util';
import { runTraced } from '../test/consensus/driver/traced.js';
import { runHistory, type HistoryCounts } from '../test/consensus/driver/history.js';
import { withThresholds } from '../test/support/thresholds.js';

const HISTORY_MINUTES = 3;
const PROGRESS_EVERY_MS = 10_000;
/** Stops after this many failures. */
const FAILURES_MAX = 20;
const STORY_LINES = 25;
/** The model checker takes minutes for this many events. */
const TRACE_EVENTS = 2_000;

const { values } = parseArgs({
  options: {
    hours: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 2 ** 31)) },
    nodes: { type: 'string', default: '3' },
    trace: { type: 'string' },
  },
});
const [hours, first, nodes] = [values.hours, values.seed, values.nodes].map(Number) as [
  number,
  number,
  number,
];
if (!(hours > 0) || !Number.isSafeInteger(first) || ![1, 3, 5, 7].includes(nodes)) {
  console.error('npm run sim -- --hours N [--seed S] [--nodes 3|5|7] [--trace FILE]');
  process.exitCode = 2;
} else if (values.trace !== undefined) {
  await writeTrace(values.trace);
} else {
  process.exitCode = await simulate();
}

async function writeTrace(path: string): Promise<void> {
  const file = createWriteStream(path);
  await runTraced(first, { nodes, events: TRACE_EVENTS }, (line) => file.write(`${line}\n`));
  file.end();
  console.log(`a history of a group of ${nodes}, seed ${first}: ${path}`);
}

async function simulate(): Promise<number> {
  const histories = Math.ceil((hours * 60) / HISTORY_MINUTES);
  console.log(`${hours} h of groups of ${nodes}: ${histories} histories, seeds from ${first}`);
  const totals = new Map<string, number>();
  const failed: number[] = [];
  let toldMs = performance.now();
  for (let seed = first; seed < first + histories && failed.length < FAILURES_MAX; seed++) {
    const counts = await simulateOne(seed);
    if (counts === null) failed.push(seed);
    for (const [name, count] of Object.entries<number>({ ...counts })) {
      totals.set(name, (totals.get(name) ?? 0) + count);
    }
    if (performance.now() - toldMs < PROGRESS_EVERY_MS) continue;
    toldMs = performance.now();
    console.log(`${seed - first + 1} of ${histories}, ${failed.length} failed`);
  }
  const { user, system } = process.cpuUsage();
  console.log([...totals].map(([name, count]) => `${count} ${name}`).join(', '));
  const result = failed.length === 0 ? 'no failure' : `failed: seeds ${failed.join(', ')}`;
  console.log(
    `${hours} h from seed ${first}, ${((user + system) / 1e6).toFixed(0)} s CPU: ${result}`,
  );
  return failed.length === 0 ? 0 : 1;
}

async function simulateOne(seed: number): Promise<HistoryCounts | null> {
  const story: string[] = [];
  try {
    return await withThresholds(seed, () =>
      runHistory(seed, { minutes: HISTORY_MINUTES, nodes }, story),
    );
  } catch (error) {
    console.log([`FAILED seed ${seed}`, ...story.slice(-STORY_LINES)].join('\n'));
    console.log(error);
    return null;
  }
}
