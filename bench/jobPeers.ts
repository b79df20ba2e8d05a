/** Other engines of durable jobs, each with a job of three recorded steps. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { freePort } from '../test/system/support/freePort.js';
import { library, program } from './needs.js';
import { PeerProcess } from './peerProcess.js';

export const JOB_PEER_NEEDS = [
  program('redis-server', 'redis-server'),
  ...['bullmq', '@restatedev/restate-sdk', '@restatedev/restate-server'].map(library),
];

export interface JobPeer {
  /** Submits so many jobs and waits until all have ended. Returns the milliseconds. */
  run(count: number): Promise<number>;
  end(): Promise<void>;
}

/** Only the benchmarks install these packages. */
const require = createRequire(join(import.meta.dirname, 'package.json'));

interface Job {
  updateData(data: object): Promise<void>;
  waitUntilFinished(events: object): Promise<unknown>;
}

interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => Closable & {
    add(name: string, data: object): Promise<Job>;
  };
  readonly Worker: new (
    name: string,
    work: (job: Job) => Promise<unknown>,
    options: object,
  ) => Closable;
  readonly QueueEvents: new (name: string, options: object) => Closable;
}

interface Closable {
  close(): Promise<void>;
}

/** BullMQ's pattern for steps: the job's data tells the step, and is written after each. */
export async function startBullMq(folder: string): Promise<JobPeer> {
  const port = await freePort();
  const durable = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  const redis = new PeerProcess([
    'redis-server',
    '--port',
    String(port),
    '--bind',
    '127.0.0.1',
    '--dir',
    folder,
    ...durable,
  ]);
  await listening(port);
  const { Queue, Worker, QueueEvents } = require('bullmq') as BullMq;
  const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null };
  const queue = new Queue('steps', { connection });
  const events = new QueueEvents('steps', { connection });
  const work = async (job: Job): Promise<number> => {
    for (let step = 1; step <= 3; step++) await job.updateData({ step });
    return 3;
  };
  const worker = new Worker('steps', work, { connection, concurrency: 50 });
  return {
    run: async (count) => {
      const startedMs = performance.now();
      const jobs = await Promise.all(Array.from({ length: count }, () => queue.add('job', {})));
      await Promise.all(jobs.map((job) => job.waitUntilFinished(events)));
      return performance.now() - startedMs;
    },
    end: async () => {
      for (const one of [worker, events, queue]) await one.close();
      await redis.stop();
    },
  };
}

interface Restate {
  service(definition: object): object;
  serve(options: object): Promise<number>;
}

interface Steps {
  run(name: string, work: () => unknown): Promise<unknown>;
}

export async function startRestate(folder: string): Promise<JobPeer> {
  const [ingress, admin, node, own] = await Promise.all([
    freePort(),
    freePort(),
    freePort(),
    freePort(),
  ]);
  const script = join(import.meta.dirname, 'node_modules/@restatedev/restate-server/lib/index.js');
  const server = new PeerProcess(
    [process.execPath, script, '--base-dir', join(folder, 'restate')],
    {
      env: {
        ...process.env,
        DO_NOT_TRACK: '1',
        RESTATE_INGRESS__BIND_ADDRESS: `127.0.0.1:${ingress}`,
        RESTATE_ADMIN__BIND_ADDRESS: `127.0.0.1:${admin}`,
        RESTATE_BIND_ADDRESS: `127.0.0.1:${node}`,
        RESTATE_ADVERTISED_ADDRESS: `http://127.0.0.1:${node}`,
      },
    },
  );
  // Two lines of log for each job would slow it down.
  process.env['RESTATE_LOGGING'] = 'WARN';
  const sdk = require('@restatedev/restate-sdk') as Restate;
  const run = async (steps: Steps): Promise<number> => {
    for (let n = 0; n < 3; n++) await steps.run(`step ${n}`, () => n);
    return 3;
  };
  await sdk.serve({ services: [sdk.service({ name: 'steps', handlers: { run } })], port: own });
  await Promise.all([listening(ingress), listening(admin)]);
  await post(`http://127.0.0.1:${admin}/deployments`, { uri: `http://127.0.0.1:${own}` });
  return {
    run: async (count) => {
      const startedMs = performance.now();
      const calls = Array.from({ length: count }, () =>
        post(`http://127.0.0.1:${ingress}/steps/run`),
      );
      await Promise.all(calls);
      return performance.now() - startedMs;
    },
    end: () => server.stop(),
  };
}

async function post(url: string, body?: object): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const sent = body === undefined ? {} : { body: JSON.stringify(body), headers };
  const answer = await fetch(url, { method: 'POST', ...sent });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${url}: ${answer.status} ${text}`);
}

async function listening(port: number): Promise<void> {
  for (let tries = 0; tries < 300; tries++) {
    const answer = await fetch(`http://127.0.0.1:${port}/`).catch((error: Error) => error);
    const refused =
      answer instanceof Error &&
      String((answer.cause as Error | undefined)?.message).includes('ECONNREFUSED');
    if (!refused) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error(`nothing listens at port ${port}`);
}
