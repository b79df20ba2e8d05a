/**
 * Kills workers at random moments of a script with twenty steps. The job must end, with each step
 * recorded once, and without a second request where the script forbids it.
 */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { finished, startWn } from '../../support/program.js';
import { Machine } from '../../commands/machine.js';
import { discard, scratch } from '../../support/device.js';
import { Seeded } from '../../sim/random.js';

const STEPS = 20;
/**
 * The longest time between a worker's first step and its death. A job that loses three workers
 * without a step between is quarantined.
 */
const KILL_MS_MAX = 100;
const POLL_MS = 10;

const SCRIPT = `export default async function (job, { url }) {
  const outcomes = [];
  for (let n = 0; n < ${STEPS}; n++) {
    if (n % 4 === 0) {
      const answer = job.http.post(url + n).then(({ status }) => status);
      outcomes.push(await answer.catch(({ name }) => name));
    } else {
      outcomes.push((await job.run(['true'])).exit);
    }
  }
  return outcomes;
}
`;

type Run = ((seed: number) => Promise<string>) & { readonly end: () => void | Promise<void> };

/** A call is one job. */
export function runScriptKills(): Run {
  let ground: Promise<Run> | null = null;
  const run = async (seed: number): Promise<string> => (await (ground ??= lay()))(seed);
  return Object.assign(run, { end: async () => (await ground)?.end() });
}

async function lay(): Promise<Run> {
  const folder = scratch();
  const desk = new Machine(folder, 'desk');
  mkdirSync(desk.folder);
  await desk.ok('init');
  writeFileSync(join(desk.folder, 'script.js'), SCRIPT);
  const requests = new Map<string, number>();
  const server = createServer(({ url = '' }, response) => {
    requests.set(url, (requests.get(url) ?? 0) + 1);
    response.end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const place = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const figures = { jobs: 0, kills: 0, interrupted: 0 };

  const run = async (seed: number): Promise<string> => {
    const random = new Seeded(seed);
    const name = `job${(figures.jobs += 1)}`;
    requests.clear();
    const input = ['--input', `url=${place}/${name}/`];
    await desk.ok('job', 'submit', 'script.js', '--name', name, ...input);
    for (;;) {
      const child = startWn(['-C', desk.folder, 'worker'], { env: { WN_HOME: desk.home } });
      const end = finished(child);
      const kill = (): boolean => child.kill('SIGKILL');
      let timer: NodeJS.Timeout | undefined;
      const { result } = await untilEnded(desk, name, end, () => {
        timer ??= setTimeout(kill, random.int(0, KILL_MS_MAX));
      });
      clearTimeout(timer);
      if (result === null) {
        figures.kills += 1;
        continue;
      }
      child.kill('SIGTERM');
      await end;
      return check(result, seed);
    }
  };

  const check = (shown: Readonly<Record<string, unknown>>, seed: number): string => {
    const { state, steps, result } = shown;
    const what = `seed ${seed}: ${JSON.stringify(shown)}`;
    assert.equal(state, 'succeeded', what);
    const numbers = (steps as readonly { readonly step: number }[]).map(({ step }) => step);
    assert.deepEqual(
      numbers,
      Array.from({ length: STEPS }, (_, at) => at + 1),
      what,
    );
    for (const count of requests.values()) assert.equal(count, 1, `sent twice; ${what}`);
    figures.interrupted += (result as readonly unknown[]).filter(
      (one) => one === 'Interrupted',
    ).length;
    const { jobs, kills, interrupted } = figures;
    return `${jobs} jobs, ${kills} workers killed, ${interrupted} requests cut off`;
  };

  const end = (): void => {
    server.closeAllConnections();
    server.close();
    discard(folder);
  };
  return Object.assign(run, { end });
}

/**
 * The job once it has ended, or null if the worker died before. Calls `hasMoved` once the worker has
 * recorded a step.
 */
async function untilEnded(
  desk: Machine,
  name: string,
  end: Promise<unknown>,
  hasMoved: () => void,
): Promise<{ readonly result: Readonly<Record<string, unknown>> | null }> {
  let isDead = false;
  let before: number | null = null;
  void end.then(() => (isDead = true));
  for (;;) {
    const wasDead = isDead;
    const result = (await desk.ok('job', 'show', name)) as Readonly<Record<string, unknown>>;
    if (result['finished'] !== undefined) return { result };
    const steps = (result['steps'] ?? []) as readonly { readonly ms?: number }[];
    const done = steps.filter(({ ms }) => ms !== undefined).length;
    before ??= done;
    if (done > before) hasMoved();
    if (wasDead) return { result: null };
    await pause(POLL_MS);
  }
}
