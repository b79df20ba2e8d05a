/** A worker runs only commands of devices with the right, whatever the jobs' files say. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeClock } from '../../../src/node/clock.js';
import type { WorkerEvent } from '../../../src/jobs/worker/worker.js';
import { memoryContext } from '../../cli/memory.js';
import { finished, startWn } from '../../support/program.js';
import { eventually } from '../../support/anchor.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

describe('a device that may write, but not execute', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  let lap: Device;

  before(async () => {
    folder = scratch();
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    lap = new InProcessDevice(join(folder, 'lap'), 'lap');
    mkdirSync(desk.root);
    await desk.json(['init']);
    await desk.json(['job', 'submit', '--name', 'done', '--', 'true']);
    await desk.json(['job', 'submit', '--name', 'good', '--', 'true']);
    await desk.json(['job', 'submit', '--name', 'open', '--', 'true']);
    await desk.json(['job', 'cancel', 'open']);
    for (let jobs = 0; jobs < 2; jobs++) {
      assert.equal((await desk.run(['worker', '--once'])).status, 0);
    }
    const ticket = join(folder, 'ticket');
    await desk.json(['invite', '--act', 'write,strong', '--via', desk.root, '--out', ticket]);
    await lap.in(folder).json(['join', ticket, lap.root]);
  });
  after(() => discard(folder));

  const evidence = (): string => join(folder, 'evidence');

  /** The worker leaves a waiting job alone, and gives the reason. */
  async function isRefused(job: string, why: RegExp): Promise<void> {
    await lap.json(['push']);
    const { status, stdout } = await desk.run(['worker', '--once']);
    assert.equal(status, 4, stdout);
    const [line = ''] = stdout.split('\n').filter((text) => text.startsWith(`${job} `));
    assert.match(line, why, stdout);
    assert.equal(existsSync(evidence()), false);
  }

  /** Opens the repository in this process. */
  async function open(device: Device, clock = nodeClock) {
    const { openRepositoryAt } = await import('../../../src/app/workspace/repository.js');
    const { findRepository } = await import('../../../src/app/workspace/location.js');
    const env = { WN_HOME: device.home };
    const context = memoryContext({ cwd: device.root, env, clock, lockTimeoutMs: 9_000 });
    return {
      context,
      repository: await openRepositoryAt(context, findRepository(device.root, env)),
    };
  }

  /** The same device with a program that skips all checks. */
  async function forge(device: Device, path: string): Promise<void> {
    const { registerWriteOp } = await import('../../../src/tree/fields/fieldOps.js');
    const { repository } = await open(device);
    const { replica, own } = repository;
    const [top = '', name = ''] = path.split('/');
    await own.change(null, (draft) => {
      const parent = replica.view.entry(top)?.node ?? draft.create(replica.root, top, 'folder');
      const node = replica.view.entry(path)?.node ?? draft.create(parent, name, 'file');
      const run = new Map([['command', ['touch', evidence()]]]);
      draft.add(registerWriteOp(replica, node, ['run'], run, undefined));
    });
    await repository.close();
  }

  it('is refused when it submits a job, or has one run again', async () => {
    await lap.refuses(['job', 'submit', '--', 'true'], 12, 'denied');
    await lap.refuses(['job', 'retry', 'done'], 12, 'denied');
  });

  it('gets no job run that it forged', async () => {
    await forge(lap, 'jobs/forged.md');
    await isRefused('forged', /written by \S+, who has no right to execute/);
  });

  it('gets no command run that it put into the job of another', async () => {
    await desk.json(['job', 'submit', '--name', 'edited', '--after', 'open', '--', 'true']);
    await lap.json(['pull']);
    await edit('edited', `touch, ${evidence()}`);
    await isRefused('edited', /its run was written by/);
  });

  /** Puts another command into a job. */
  async function edit(job: string, command: string): Promise<string> {
    const path = `jobs/${job}.md`;
    const text = readFileSync(join(lap.root, path), 'utf8');
    lap.write(path, text.replace(/^run: .*$/m, `run: {command: [${command}]}`));
    const { result } = await lap.json(['commit']);
    return result?.['commit'] as string;
  }

  it('gets no command run that somebody brings back who undoes what it did next', async () => {
    await desk.json(['job', 'submit', '--name', 'undone', '--after', 'open', '--', 'true']);
    await lap.json(['pull']);
    await edit('undone', `touch, ${evidence()}`);
    const next = await edit('undone', 'echo');
    await lap.json(['push']);
    await desk.json(['undo', next]);
    await isRefused('undone', /its run field was changed after it was submitted/);
  });

  it('gets no job run that somebody adopts', async () => {
    const agent = desk.in(join(folder, 'late'));
    await desk.json(['clone', '.', agent.root, '--as', 'late', '--act', 'write,execute']);
    await desk.json(['device', 'revoke', 'late']);
    await agent.json(['job', 'submit', '--name', 'adopted', '--', 'touch', evidence()]);
    const bundle = join(folder, 'bundle');
    await agent.json(['bundle', bundle]);
    await desk.json(['unbundle', bundle]);
    await desk.json(['quarantine', 'adopt', '--all']);
    await isRefused('adopted', /its run field was changed after it was submitted/);
  });

  it('gets no job run again that had ended', async () => {
    await lap.json(['set', 'jobs/done.md', 'state=queued', '--strong']);
    await isRefused('done', /its state was written by/);
    await lap.json(['strong', 'release', 'jobs/done.md', 'state']);
    await isRefused('done', /its state was released/);
  });

  it('frees no job by saying that another has succeeded', async () => {
    await desk.json([
      'job',
      'submit',
      '--name',
      'behind',
      '--after',
      'open',
      '--',
      'touch',
      evidence(),
    ]);
    await lap.json(['pull']);
    await lap.json(['set', 'jobs/open.md', 'state=succeeded', '--strong']);
    assert.equal((await desk.run(['worker', '--once'])).status, 4);
    await lap.json(['mv', 'jobs/open.md', 'jobs/other.md']);
    await lap.json(['mv', 'jobs/good.md', 'jobs/open.md']);
    await lap.json(['push']);
    assert.equal((await desk.run(['worker', '--once'])).status, 4);
    assert.equal(existsSync(evidence()), false);
  });

  it('frees no job by putting an old one in the place of that which it waits for', async () => {
    await desk.json(['job', 'submit', '--name', 'same', '--', 'true']);
    assert.equal((await desk.run(['worker', '--once'])).status, 0);
    await desk.json(['mv', 'jobs/same.md', 'same.md']);
    await desk.json(['job', 'submit', '--name', 'same', '--queue', 'other', '--', 'true']);
    const line = ['job', 'submit', '--name', 'next', '--after', 'same', '--'];
    await desk.json([...line, 'touch', evidence()]);
    await lap.json(['pull']);
    await lap.json(['mv', 'jobs/same.md', 'away.md']);
    await lap.json(['mv', 'same.md', 'jobs/same.md']);
    await lap.json(['push']);
    assert.equal((await desk.run(['worker', '--once'])).status, 4);
    assert.equal(existsSync(evidence()), false);
  });

  it('ends no waiting for a job by saying that it has succeeded', async () => {
    const line = ['job', 'submit', '--name', 'awaited', '--after', 'open', '--wait', '--', 'true'];
    const env = { WN_HOME: desk.home };
    const waiting = startWn(['-C', desk.root, ...line], { env });
    let said = '';
    waiting.stderr.on('data', (text: Buffer) => (said += text.toString()));
    const ended = finished(waiting);
    await eventually('the job', () => said.includes('awaited'));
    await lap.json(['pull']);
    await lap.json(['set', 'jobs/awaited.md', 'state=succeeded', '--strong']);
    await Promise.race([ended, eventually('a word of it', () => said.includes('its state was'))]);
    waiting.kill('SIGTERM');
    assert.equal((await ended).status, 130);
  });

  it('is what one becomes whose right was taken away, with what it had submitted', async () => {
    const agent = desk.in(join(folder, 'agent'));
    await desk.json(['clone', '.', agent.root, '--as', 'agent', '--act', 'write,execute']);
    await agent.json(['job', 'submit', '--name', 'revoked', '--', 'touch', evidence()]);
    await agent.json(['sync']);
    await desk.json(['device', 'revoke', 'agent']);
    await isRefused('revoked', /its run was written by agent, who has no right/);
  });

  it('frees no job by its results after it was revoked, in a worker that runs on', async () => {
    const helper = desk.in(join(folder, 'helper'));
    const acts = 'write,strong,execute';
    await desk.json(['clone', '.', helper.root, '--as', 'helper', '--act', acts]);
    const running = startWn(['-C', desk.root, 'worker'], {
      env: { WN_HOME: desk.home },
      timeoutMs: PRODUCT_TEST_MS,
    });
    const end = finished(running);
    const state = async (job: string): Promise<unknown> =>
      (await desk.json(['job', 'show', job])).result?.['state'];
    const submit = (name: string, ...words: readonly string[]): Promise<unknown> =>
      desk.json(['job', 'submit', '--name', name, ...words]);
    try {
      await submit('worked', '--queue', 'theirs', '--', 'true');
      await helper.json(['sync']);
      assert.equal((await helper.run(['worker', '--queue', 'theirs', '--once'])).status, 0);
      await submit('counted', '--after', 'worked', '--', 'true');
      await eventually('its result counts', async () => (await state('counted')) === 'succeeded');
      await desk.json(['device', 'revoke', 'helper']);
      await submit('unfreed', '--after', 'worked', '--', 'touch', evidence());
      await submit('later', '--', 'true');
      await eventually('the worker runs on', async () => (await state('later')) === 'succeeded');
      assert.deepEqual([await state('unfreed'), existsSync(evidence())], ['queued', false]);
    } finally {
      running.kill('SIGTERM');
      await end;
    }
  });

  it('gets nothing run by moving it among the jobs', async () => {
    await forge(desk, 'notes/moved.md');
    await lap.json(['pull']);
    await lap.json(['mv', 'notes/moved.md', 'jobs/']);
    await isRefused('moved', /made elsewhere/);
  });

  it('is what one becomes whose right ends while his job waits', async () => {
    const { Worker } = await import('../../../src/jobs/worker/worker.js');
    const agent = desk.in(join(folder, 'guest'));
    const rights = ['--act', 'write,execute', '--for', '1h'];
    await desk.json(['clone', '.', agent.root, '--as', 'guest', ...rights]);
    await agent.json(['job', 'submit', '--name', 'waits', '--', 'touch', evidence()]);
    await agent.json(['sync']);
    const due = new Date(Date.now() + 5_400_000).toISOString();
    await desk.json(['set', 'jobs/waits.md', `due=${due}`]);
    await desk.json(['job', 'submit', '--name', 'first', '--', 'true']);
    let aheadMs = 0;
    const clock = { ...nodeClock, wallMs: () => nodeClock.wallMs() + aheadMs };
    const { context, repository } = await open(desk, clock);
    Object.assign(repository.replica.ports, { clock });
    const told: string[] = [];
    const tell = ({ job, state, reason }: WorkerEvent): Promise<void> => {
      told.push(`${job} ${state} ${reason}`);
      // By then the worker has checked all jobs, and finds nothing new.
      if (job === 'first' && state === 'succeeded') setTimeout(() => (aheadMs = 7_200_000), 500);
      return Promise.resolve();
    };
    const wish = { name: 'desk', queue: 'default', slots: 1, once: false };
    const terms = { leaseMs: 30_000, timeoutMs: 5_000 };
    const worker = new Worker(context, repository, { ...wish, ...terms }, tell, async () => {});
    const ended = worker.run();
    const word = await eventually('a word of it', () => told.find((text) => /^waits/.test(text)));
    context.interruption.interrupt('SIGTERM');
    await ended;
    await repository.close();
    assert.match(word, /^waits refused its run was written by guest/);
  });
});
