/** Jobs run by real workers: once if many want one, and again if a worker is gone. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SIGNAL_REPEAT_MS } from '../../../src/core/terminal.js';
import { finished, startWn, type Document, type Finished } from '../../support/program.js';
import { eventually, textOf } from '../../support/anchor.js';
import { AnchorGroup } from '../support/anchorgroup.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { suspendBetweenWrites } from './suspend.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

/** Only for tests of leases that end or are renewed. A busy machine can lose so short a lease. */
const SHORT_LEASE = ['--for', '3s'];

describe('a job', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  const agents: Device[] = [];

  before(async () => {
    folder = scratch();
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    mkdirSync(desk.root);
    await desk.json(['init']);
    for (const name of ['a1', 'a2', 'a3', 'a4']) {
      const agent = desk.in(join(folder, name));
      const rights = ['--as', name, '--act', 'write,strong,execute'];
      await desk.json(['clone', '.', agent.root, ...rights]);
      agents.push(agent);
    }
  });
  after(() => discard(folder));

  /** A worker that a failed test leaves would take the jobs of later tests. */
  const workers: ReturnType<typeof startWn>[] = [];
  afterEach(() => workers.splice(0).forEach((worker) => worker.kill('SIGKILL')));

  /** Whole lines that commands have written outside of the workspace. A new file is empty at first. */
  const traces = (name: string): readonly string[] =>
    textOf(join(folder, name)).split('\n').slice(0, -1);

  async function submit(name: string, script: string, ...flags: readonly string[]): Promise<void> {
    const trace = `TRACE=${join(folder, name)}`;
    await desk.json([
      'job',
      'submit',
      '--name',
      name,
      '--env',
      trace,
      ...flags,
      '--',
      'sh',
      '-c',
      script,
    ]);
  }

  function work(device: Device, ...flags: readonly string[]) {
    const env = { WN_HOME: device.home };
    const child = startWn(['-C', device.root, 'worker', ...flags], { env });
    workers.push(child);
    let said = '';
    child.stderr.on('data', (text: Buffer) => (said += text.toString()));
    return { child, end: finished(child), said: () => said };
  }

  const once = (device: Device): Promise<Finished> => work(device, '--once').end;

  const show = async (name: string): Promise<Readonly<Record<string, unknown>>> =>
    (await desk.json(['job', 'show', name])).result ?? {};

  const begun = (name: string, count = 1): Promise<unknown> =>
    eventually(`${name} begins`, () => Promise.resolve(traces(name).length >= count));

  it('runs once where five workers want it', async () => {
    await submit('wanted', 'echo $WN_JOB >> $TRACE');
    // All five need the desk's lock, and a busy machine may keep the last one waiting for long.
    const flags = ['--once', '--lock-timeout', '60s', '--timeout', '60s'];
    const ends = await Promise.all([desk, ...agents].map((device) => work(device, ...flags).end));
    assert.deepEqual(ends.map(({ status }) => status).sort(), [0, 4, 4, 4, 4]);
    assert.deepEqual(traces('wanted'), ['wanted']);
    const { state, attempt, exit } = await show('wanted');
    assert.deepEqual([state, attempt, exit], ['succeeded', 1, 0]);
  });

  it('runs again where its worker is killed, and has one result', async () => {
    await submit('orphan', 'echo $WN_ATTEMPT >> $TRACE; [ $WN_ATTEMPT = 2 ] || sleep 60');
    const { child, end } = work(desk, ...SHORT_LEASE);
    await begun('orphan');
    child.kill('SIGKILL');
    await end;
    const other = work(agents[0] ?? desk);
    await eventually('its result', async () => (await show('orphan'))['state'] === 'succeeded');
    other.child.kill('SIGTERM');
    assert.equal((await other.end).status, 0);
    assert.deepEqual(traces('orphan'), ['1', '2']);
  });

  it('goes on at once in a worker beside the killed one', async () => {
    await submit('adopted', 'echo $WN_ATTEMPT >> $TRACE; [ $WN_ATTEMPT = 2 ] || sleep 600');
    const holder = work(desk, '--for', '10m');
    await begun('adopted');
    const other = work(desk, '--for', '10m');
    await eventually('the other', () => Promise.resolve(other.said().includes('waiting')));
    holder.child.kill('SIGKILL');
    await eventually('its result', async () => (await show('adopted'))['state'] === 'succeeded');
    other.child.kill('SIGTERM');
    assert.equal((await other.end).status, 0);
    assert.deepEqual(traces('adopted'), ['1', '2']);
  });

  it('has its end reported once, though its worker is killed afterwards', async () => {
    await submit('reported', 'true');
    const { child, end } = work(desk);
    let printed = '';
    child.stdout.on('data', (text: Buffer) => (printed += text.toString()));
    await eventually('its report', () => printed.includes('reported (1): succeeded'));
    child.kill('SIGKILL');
    await end;
    assert.equal((await once(desk)).stdout, '');
  });

  it('runs under the name of one that was deleted while it ran', async () => {
    const gate = join(folder, 'gate');
    await submit('twin', `echo first >> $TRACE; until [ -e '${gate}' ]; do sleep 0.1; done`);
    const { child, end } = work(desk, '--for', '10m', '--slots', '2');
    await begun('twin');
    await desk.json(['rm', '--strong', 'jobs/twin.md']);
    await submit('twin', 'echo second >> $TRACE');
    // Once the worker has run a later job, it has seen the second one.
    await submit('witness', 'echo seen >> $TRACE');
    await begun('witness');
    mkdirSync(gate);
    await begun('twin', 2);
    child.kill('SIGTERM');
    assert.equal((await end).status, 0);
    assert.deepEqual(traces('twin'), ['first', 'second']);
  });

  it('has no result of a worker that was stopped until its time was over', async () => {
    const wait = 'while [ ! -e $TRACE.go ]; do sleep 0.05; done';
    await submit('late', `echo $WN_ATTEMPT >> $TRACE; ${wait}; exit $((2 - WN_ATTEMPT))`);
    const { child, end } = work(desk, '--once', ...SHORT_LEASE);
    await begun('late');
    await suspendBetweenWrites(child, desk);
    desk.write('../late.go', '');
    try {
      await eventually('another', async () => (await once(agents[1] ?? desk)).status === 0);
    } finally {
      child.kill('SIGCONT');
    }
    assert.match((await end).stdout, /late \(1\): lost/);
    const { state, attempt, exit } = await show('late');
    assert.deepEqual([state, attempt, exit], ['succeeded', 2, 0]);
  });

  it('comes to be once for a key that two submit at once', async () => {
    const line = ['job', 'submit', '--key', 'nightly', '--', 'true'];
    const [first, second] = await Promise.all([desk.json(line), agents[2]?.json(line)]);
    const created = [first, second].map((answer) => answer?.result?.['created']);
    assert.deepEqual(created.sort(), [false, true], JSON.stringify([first, second]));
    const { result } = await desk.json(['list', 'jobs/', 'name~nightly']);
    assert.equal(result?.['total'], 1);
    await once(desk);
  });

  it('that fails is tried again as often as was asked, and gives its exit code', async () => {
    const worker = work(desk);
    const line = ['job', 'submit', '--name', 'bad', '--retries', '1', '--wait', '--'];
    const { status, stderr } = await desk.run([...line, 'sh', '-c', 'echo out; exit 7']);
    worker.child.kill('SIGTERM');
    await worker.end;
    assert.equal(status, 7, stderr);
    const { state, attempt, failures } = await show('bad');
    assert.deepEqual([state, attempt, failures], ['failed', 2, undefined]);
    assert.equal((await desk.run(['job', 'logs', 'bad'])).stdout, 'out\n');
  });

  it('has its output once its submitter has waited for it, wherever it ran', async () => {
    const worker = work(agents[3] ?? desk);
    for (const name of ['told1', 'told2', 'told3']) {
      const line = ['job', 'submit', '--name', name, '--wait', '--', 'echo', name];
      const { status, stderr } = await desk.run(line);
      assert.equal(status, 0, stderr);
      const output = await desk.json(['list', `jobs/${name}.1.txt`, '--fields', 'body']);
      assert.match(JSON.stringify(output.result), new RegExp(`"body":"${name}`));
      assert.equal((await desk.run(['job', 'logs', name])).stdout, `${name}\n`);
    }
    worker.child.kill('SIGTERM');
    await worker.end;
  });

  it('that prints without end has its beginning and end kept', async () => {
    await submit('loud', 'seq 200000');
    assert.equal((await once(desk)).status, 0);
    const { stdout } = await desk.run(['job', 'logs', 'loud']);
    assert.match(stdout, /^1\n2\n[^]*characters are left out here[^]*\n200000\n$/);
    assert.ok(stdout.length < 300_000);
  });

  it('has one text of what it prints, also where its folder is moved meanwhile', async () => {
    await submit('moved', 'echo one; while [ ! -e $TRACE.go ]; do sleep 0.05; done; echo two');
    const worker = work(desk, '--once');
    const found = async (): Promise<Document> => desk.json(['list', 'name~moved.1']);
    await eventually('its output', async () => (await found()).result?.['total'] === 1);
    await desk.json(['mv', 'jobs', 'old']);
    try {
      desk.write('../moved.go', '');
      assert.equal((await worker.end).status, 0);
      assert.equal((await found()).result?.['total'], 1);
      assert.equal(readFileSync(join(desk.root, 'old/moved.1.txt'), 'utf8'), 'one\ntwo\n');
    } finally {
      await desk.json(['mv', 'old', 'jobs']);
    }
  });

  it('waits while nobody can be asked who has it, and is run then', async () => {
    await submit('patient', 'echo >> $TRACE');
    const agent = agents[3] ?? desk;
    await agent.json(['sync']);
    const away = `${desk.root}-away`;
    renameSync(desk.root, away);
    const worker = work(agent, '--timeout', '1s');
    try {
      await Promise.race([
        eventually('a word of it', () => Promise.resolve(worker.said().includes('no job can be'))),
        worker.end,
      ]);
    } finally {
      renameSync(away, desk.root);
    }
    await begun('patient');
    worker.child.kill('SIGTERM');
    assert.equal((await worker.end).status, 0);
  });

  it('is cancelled before it begins, while it runs, and not once it has ended', async () => {
    const cancel = async (name: string): Promise<unknown> =>
      (await desk.json(['job', 'cancel', name])).result?.['state'];
    await submit('waiting', 'echo >> $TRACE');
    await submit('blocked', 'echo >> $TRACE', '--after', 'waiting');
    assert.deepEqual(
      [await cancel('waiting'), await cancel('blocked')],
      ['cancelled', 'cancelled'],
    );
    await submit('going', 'echo >> $TRACE; sleep 60; echo >> $TRACE');
    const worker = work(desk, '--once');
    await begun('going');
    assert.equal(await cancel('going'), 'cancelling');
    assert.match((await worker.end).stdout, /going \(1\): cancelled/);
    assert.equal(await cancel('going'), 'cancelled');
    await desk.refuses(['job', 'cancel', 'wanted'], 14, 'conflict');
    assert.deepEqual([traces('waiting'), traces('blocked')], [[], []]);
    assert.equal(traces('going').length, 1);
  });

  it('is finished by a worker that is told to end, and given back by one that is told twice', async () => {
    const script = 'echo $WN_ATTEMPT >> $TRACE; while [ ! -e $TRACE.go ]; do sleep 0.05; done';
    // The kernel merges two equal signals if the worker doesn't run between them.
    const drain = async ({ child, said }: ReturnType<typeof work>): Promise<void> => {
      child.kill('SIGTERM');
      await eventually('the worker drains', () => said().includes('finishing the running jobs'));
    };
    await submit('drained', script);
    const first = work(desk);
    await begun('drained');
    await drain(first);
    await submit('next', 'echo >> $TRACE');
    await sleep(SIGNAL_REPEAT_MS);
    first.child.kill('SIGTERM');
    await first.end;
    const { state, reason } = await show('drained');
    assert.deepEqual([state, reason], ['queued', 'its worker was stopped']);
    const second = work(desk);
    await begun('drained', 2);
    await drain(second);
    desk.write(`../drained.go`, '');
    const { status, stdout } = await second.end;
    assert.deepEqual([status, /drained \(2\): succeeded/.test(stdout)], [0, true], stdout);
    assert.deepEqual(traces('next'), []);
  });
});

describe('a job in a folder of another', function () {
  this.timeout(PRODUCT_TEST_MS);

  it('is left to others by a worker whose right doesn’t reach there', async () => {
    const folder = scratch();
    try {
      const desk = new InProcessDevice(join(folder, 'desk'), 'desk');
      mkdirSync(desk.root);
      await desk.json(['init']);
      const [lap, agent] = [desk.in(join(folder, 'lap')), desk.in(join(folder, 'agent'))];
      await desk.json(['clone', '.', lap.root, '--as', 'lap', '--act', 'write,execute']);
      await desk.json(['job', 'submit', '--name', 'near', '--', 'true']);
      const rights = ['--act', 'write,strong,execute', '--path', 'jobs/'];
      await desk.json(['clone', '.', agent.root, '--as', 'agent', ...rights]);
      // Without hearing from the desk, it makes a folder of its own. The two folders show as one.
      await lap.json(['job', 'submit', '--name', 'far', '--priority', '1', '--', 'true']);
      await lap.json(['sync']);
      const { status, stdout } = await agent.run(['worker', '--once']);
      assert.equal(status, 0, stdout);
      assert.match(stdout, /near \(1\): succeeded/);
      assert.match(
        (await agent.run(['worker', '--once'])).stdout,
        /far \(0\): refused: this device/,
      );
    } finally {
      discard(folder);
    }
  });
});

describe('a workspace with a file called jobs', function () {
  this.timeout(PRODUCT_TEST_MS);

  it('takes none, and says so', async () => {
    const folder = scratch();
    try {
      const desk = new InProcessDevice(join(folder, 'desk'), 'desk');
      desk.write('jobs', 'mine\n');
      await desk.json(['init']);
      await desk.json(['commit']);
      for (const name of ['--name', '--key']) {
        const said = await desk.refuses(['job', 'submit', name, 'x', '--', 'true'], 1, 'invalid');
        assert.match(said, /jobs is not a folder here/);
      }
      assert.equal((await desk.json(['status'])).result?.['clean'], true);
    } finally {
      discard(folder);
    }
  });
});

describe('a job from another machine, with an anchor between', function () {
  this.timeout(PRODUCT_TEST_MS);

  it('is run, shows what it prints meanwhile, and gives its exit code', async () => {
    const group = await AnchorGroup.begin(1, 0);
    const { desk, folder } = group;
    try {
      const { result } = await desk.json(['remote', 'list']);
      const [origin] = result?.['items'] as readonly { readonly url: string }[];
      const ticket = join(folder, 'ticket');
      const terms = ['--act', 'write,strong,execute', '--via', origin?.url ?? ''];
      await desk.json(['invite', ...terms, '--out', ticket]);
      const lap = new InProcessDevice(join(folder, 'lap'), 'lap');
      await lap.in(folder).json(['join', ticket, lap.root]);
      const env = { WN_HOME: desk.home };
      const worker = startWn(['-C', desk.root, 'worker'], { env });
      const ended = finished(worker);
      const go = join(folder, 'go');
      const script = `echo begun; while [ ! -e ${go} ]; do sleep 0.05; done; echo done; exit 5`;
      const line = ['job', 'submit', '--name', 'far', '--wait', '--', 'sh', '-c', script];
      const waiting = lap.run(line);
      await eventually('its output', async () =>
        (await lap.run(['job', 'logs', 'far'])).stdout.includes('begun'),
      );
      desk.write('../go', '');
      const { status, stderr } = await waiting;
      assert.equal(status, 5, stderr);
      assert.equal((await lap.run(['job', 'logs', 'far', '-f'])).stdout, 'begun\ndone\n');
      worker.kill('SIGTERM');
      assert.equal((await ended).status, 0);
    } finally {
      await group.clear();
    }
  });
});
