/** A workspace with a counter, a lock and a ticket, for jobs without a copy. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../../commands/machine.js';
import type { SimWorld } from '../world.js';

export const TICKET = ['--ticket', 'env:WN_TICKET'];

/** `decider` is the number of anchors, a bucket, or the first copy under `wn serve`. */
export async function setUp(world: SimWorld, decider: number | 'bucket' | 'serve') {
  const desk = world.machine('desk');
  desk.write('counters.md', '---\nbuild: 0\n---\n');
  desk.write('deploy.md', 'The lock.\n');
  desk.write('builds/0.txt', 'first\n');
  await desk.ok('init', '--no-recovery-key');
  await desk.ok('commit', '-m', 'start');
  const anchors = [];
  const via: string[] = [];
  if (decider === 'bucket') {
    await desk.ok('remote', 'add', 'origin', 's3://bucket/state');
    await desk.ok('sync');
    await desk.ok('anchors', 'add', 'origin');
  } else if (decider === 'serve') {
    via.push('--via', (await desk.serve('serve', '--listen', 'desk:5000')).address);
  } else {
    for (let number = 1; number <= decider; number++) {
      anchors.push(await world.machine(`a${number}`).serveAnchor());
      await desk.ok('anchors', 'add', anchors.at(-1)!.address);
    }
  }
  const job = world.machine('job');
  let tickets = 0;
  const invite = async (...flags: string[]): Promise<string> => {
    const file = join(world.root, `ticket${++tickets}`);
    const { cap } = await desk.ok('invite', ...flags, ...via, '--out', file);
    if (decider !== 'serve') await desk.ok('sync');
    await world.advance(1_000);
    job.env.WN_TICKET = readFileSync(file, 'utf8');
    return cap;
  };
  const cap = await invite('--act', 'write,strong', '--expires', '30d');
  const start = (...argv: string[]) => {
    const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
    return job.start(...argv.toSpliced(end, 0, ...TICKET));
  };
  const run = (...argv: string[]) => start(...argv).wait();
  const ok = async (...argv: string[]) => {
    const command = start(...argv);
    const answer = await command.wait();
    assert.equal(answer.exit, 0, `wn ${argv.join(' ')}: ${command.output}`);
    return answer as typeof answer & { result: Json };
  };
  const draw = async (): Promise<number> =>
    Number((await ok('set', 'counters.md', 'build++', '--strong', '--get', 'values.build')).text);
  return { desk, job, anchors, cap, invite, start, run, ok, draw };
}
