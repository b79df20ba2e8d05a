/** How a worker records the steps of many jobs at once. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { claimJob, writeResultAndRelease } from '../../src/jobs/client/transitions.js';
import { findJobOrThrow } from '../../src/jobs/client/findByName.js';
import {
  stepHistoryStartWrite,
  StepRecorder,
  loadStepHistory,
} from '../../src/jobs/client/recorder.js';
import { sharedConsensusClient } from '../../src/app/live/liveGroup.js';
import { LiveWorkspace } from '../../src/app/live/liveWorkspace.js';
import { fileEventsSince, currentReplicaPosition } from '../../src/app/live/changes.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import type { WnError } from '../../src/core/errors.js';
import { changesForStart } from '../../src/jobs/model/job.js';
import type { StepHistoryEvent } from '../../src/jobs/model/record.js';
import { nodeClock } from '../../src/node/clock.js';
import { memoryContext } from '../cli/memory.js';
import { wn } from '../support/program.js';
import { workspaceOfOne } from './machine.js';

const TERMS = { leaseMs: 600_000, timeoutMs: 10_000 };

const step = (number: number, result: unknown): StepHistoryEvent => ({
  ended: { step: number, call: 'read', args: [], fromMs: 0, timeMs: 0, result },
});

/** A worker that has claimed so many scripts. */
async function working(count: number) {
  const { desk, dispose } = await workspaceOfOne({ 'a.js': 'export default () => 1;\n' });
  const names = Array.from({ length: count }, (_, at) => `job${at}`);
  for (const name of names) await desk.ok('job', 'submit', 'a.js', '--name', name);
  const env = { WN_HOME: desk.home, CI: 'true' };
  const context = memoryContext({ cwd: desk.folder, env, clock: nodeClock });
  const repository = await openCurrentRepository(context);
  const group = sharedConsensusClient(new LiveWorkspace(context, repository));
  const jobs = await Promise.all(
    names.map(async (name) => {
      const found = findJobOrThrow(repository.replica, name);
      const first = [stepHistoryStartWrite(found.node, 0)];
      const { claim } = await claimJob(
        group,
        found,
        changesForStart(found.job, 'w', 0),
        TERMS,
        first,
      );
      const recorder = new StepRecorder(
        group,
        { ...found, ...TERMS, token: claim.token },
        claim.entry,
      );
      const results = async (): Promise<unknown> =>
        (await loadStepHistory(group, found)).ended.map(({ result }) => result);
      return { name, token: claim.token, recorder, results };
    }),
  );
  const entries = async (): Promise<number> => (await group.ledger()).head().index;
  const end = (): Promise<void> => closeRepositorySession(context).finally(dispose);
  return { desk, group, jobs, entries, end };
}

describe('the result of an attempt', function () {
  it('can’t let a job go on that was cancelled just before', async () => {
    const { desk, group, jobs, end } = await working(1);
    try {
      const { name, token } = jobs[0]!;
      const found = findJobOrThrow(group.repository.replica, name);
      assert.equal((await desk.ok('job', 'cancel', name)).state, 'cancelling');
      const write = (state: string): Promise<void> =>
        writeResultAndRelease(group, { ...found, ...TERMS, token }, { state });
      for (const state of ['waiting', 'queued'])
        await assert.rejects(write(state), { code: 'conflict' });
      await write('cancelled');
      assert.equal((await desk.ok('job', 'show', name)).state, 'cancelled');
    } finally {
      await end();
    }
  });
});

describe('the ledger of a worker with a leader', function () {
  it('is checked again only once the copy has changed', async () => {
    const { desk, group, jobs, entries, end } = await working(1);
    try {
      group.direct = { isActive: true, settle: () => Promise.resolve(null) };
      const before = await entries();
      await desk.ok('job', 'cancel', jobs[0]!.name);
      assert.equal(await entries(), before);
      group.repository.replica.catchUp();
      assert.equal(await entries(), before + 1);
    } finally {
      await end();
    }
  });
});

describe('the steps that a worker records', function () {
  it('share an entry, and each job finds only its own', async () => {
    const { desk, group, jobs, entries, end } = await working(4);
    try {
      const before = await entries();
      const log = await desk.text('log');
      for (const number of [1, 2]) {
        await Promise.all(jobs.map((job) => job.recorder.append([step(number, job.name)], [])));
      }
      assert.equal(await entries(), before + 2);
      for (const { name, results } of jobs) assert.deepEqual(await results(), [name, name]);
      await group.refresh(TERMS.timeoutMs);
      assert.equal(await desk.text('log'), log, 'steps are no commits');
    } finally {
      await end();
    }
  });

  it('are refused for a job whose claim has ended, and count for the others', async () => {
    const { desk, jobs, end } = await working(3);
    try {
      await desk.ok('release', '--token', String(jobs[1]?.token));
      const appended = jobs.map(({ recorder }) =>
        recorder.append([step(1, 'late')], []).catch((error: WnError) => error.code),
      );
      assert.deepEqual(await Promise.all(appended), [undefined, 'fenced', undefined]);
      const results = await Promise.all(jobs.map((job) => job.results()));
      assert.deepEqual(results, [['late'], [], ['late']]);
    } finally {
      await end();
    }
  });

  it('take several requests where they are too large for one', async () => {
    const { jobs, end } = await working(6);
    try {
      const long = ({ name }: { readonly name: string }): string => name.repeat(40_000);
      await Promise.all(jobs.map((job) => job.recorder.append([step(1, long(job))], [])));
      for (const job of jobs) assert.deepEqual(await job.results(), [long(job)]);
    } finally {
      await end();
    }
  });

  it('are in the index at once where a step begins that must not be repeated', async () => {
    const { group, jobs, entries, end } = await working(1);
    try {
      await jobs[0]?.recorder.append(
        [{ begun: { step: 1, call: 'http', args: [], fromMs: 0 } }],
        [],
      );
      assert.equal(group.repository.replica.strong.index, await entries());
    } finally {
      await end();
    }
  });

  it('give way to a recovery that was made without them', async () => {
    const { desk, jobs, end } = await working(1);
    try {
      const [copy, away] = [join(desk.root, 'copy'), join(desk.root, 'away')];
      await desk.ok('clone', '.', copy);
      for (const number of [1, 2]) await jobs[0]?.recorder.append([step(number, 'lost')], []);
      renameSync(desk.folder, away);
      await desk.ok('-C', copy, 'anchors', 'recover', '--timeout', '1s');
      renameSync(away, desk.folder);
      await desk.ok('remote', 'add', 'copy', copy);
      await desk.ok('sync');
      assert.deepEqual((await desk.ok('job', 'show', 'job0')).steps, []);
    } finally {
      await end();
    }
  });

  it('end their job with a clear error if they are forged, and the worker goes on', async () => {
    const { desk, jobs, end } = await working(3);
    try {
      await jobs[0]?.recorder.append([{ forged: true } as unknown as StepHistoryEvent], []);
      await jobs[1]?.recorder.append([step(1, 'a step that the script never makes')], []);
      for (const { token } of jobs) await desk.ok('release', '--token', String(token));
      const worker = ['-C', desk.folder, 'worker', '--once', '--slots', '3'];
      const { status, stdout } = await wn(worker, { env: { WN_HOME: desk.home } });
      assert.equal(status, 0);
      assert.match(stdout, /job0 \(1\): failed: the record of its steps is damaged/);
      assert.match(stdout, /job1 \(1\): failed: diverged at step 1/);
      assert.match(stdout, /job2 \(1\): succeeded/);
    } finally {
      await end();
    }
  });

  it('are there for other commands before the index has them, and are told once', async () => {
    const { desk, group, jobs, entries, end } = await working(1);
    try {
      const { replica } = group.repository;
      const before = { ...currentReplicaPosition(replica), strong: 0 };
      const told = (await fileEventsSince(replica, before)).length;
      await jobs[0]?.recorder.append([step(1, 'seen')], []);
      assert.equal(replica.strong.index, (await entries()) - 1);
      assert.equal((await fileEventsSince(replica, before)).length, told);
      await desk.ok('fsck', '--full');
      const { steps } = await desk.ok('job', 'show', 'job0');
      assert.equal(steps.length, 1);
      await group.refresh(TERMS.timeoutMs);
      replica.catchUp();
      assert.equal(replica.strong.index, await entries());
      assert.equal((await fileEventsSince(replica, before)).length, told + 1);
    } finally {
      await end();
    }
  });
});
