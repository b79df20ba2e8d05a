/** CI jobs beside the people of a run. Each joins as a runner, draws a number, and works at random. */
import { join } from 'node:path';
import type { SimCommand, SimMachine, SimWorld } from '../world.js';
import type { Cluster } from './cluster.js';
import type { RunRecord } from './record.js';
import { attempt, dropPendingCommits, insist, Script, waitUntil, type Steps } from './script.js';
import { DRAW, Person } from './workload.js';

const PIPELINES = ['test', 'deploy'];
const JOBS_PER_PIPELINE = 2;
const COMMANDS_PER_JOB = 4;

export async function addRunners(
  world: SimWorld,
  cluster: Cluster,
  record: RunRecord,
): Promise<void> {
  const [ann, ticket] = [cluster.people[0]!, join(world.root, 'ci.ticket')];
  await ann.ok('invite', '--act', 'write,strong', '--out', ticket);
  await ann.ok('sync');
  function* pipeline(name: string): Steps {
    for (let number = 1; number <= JOBS_PER_PIPELINE; number++)
      yield* job(world.machine(`${name}${number}`), ticket, cluster, record);
  }
  cluster.scripts.push(...PIPELINES.map((name) => new Script(world, pipeline(name))));
}

function* job(runner: SimMachine, ticket: string, cluster: Cluster, record: RunRecord): Steps {
  while ((yield* attempt(runner, 'join', ticket, '.', '--as', 'ci'))?.exit !== 0) {
    runner.emptyFolder();
    yield 2_000;
  }
  cluster.devices.push(runner);
  record.noteDraw(yield* attempt(runner, ...DRAW));
  const person = new Person(runner, cluster, record, runner.world.random.fork());
  for (let count = 0; count < COMMANDS_PER_JOB; count++) {
    let command: SimCommand | null = null;
    yield person.act().then((typed) => void (command = typed));
    yield command ?? 0;
    yield person.poll();
  }
  yield* waitUntil(() => person.running.length === 0);
  yield* dropPendingCommits(runner);
  yield* insist(runner, 'sync', '--commit');
  // Leaves a starting point for the next job, if one is due.
  yield* attempt(cluster.people[0]!, 'sync');
}
