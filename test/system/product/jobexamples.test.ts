/**
 * Runs each example of `wn job`, `wn worker` and `wn engine` as it is written: in the comments of
 * `examples/jobs`, in the guides and in the help. The programs that the examples call are stand-ins.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import EngineCommand from '../../../src/commands/engine.js';
import WorkerCommand from '../../../src/commands/worker.js';
import { SYSTEM } from '../../../src/node/system/current.js';
import { finished, startWn } from '../../support/program.js';
import { eventually } from '../../support/anchor.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

const PROJECT = join(import.meta.dirname, '../../..');
const EXAMPLES = join(PROJECT, 'examples/jobs');
const MODULES = readFileSync(join(PROJECT, 'docs/guide/modules.md'), 'utf8');
const GUIDE = readFileSync(join(PROJECT, 'docs/guide/jobs.md'), 'utf8');
const WORKERS = ['guide/workers.md', 'reference/jobs.md']
  .map((page) => readFileSync(join(PROJECT, 'docs', page), 'utf8'))
  .join('\n');
const TRIGGER = / --(?:on|daily) /;
/** A module whose `_start` does nothing. */
const EMPTY_MODULE =
  '0061736d01000000010401600000030201000503010001071302066d656d6f72790200065f737461727400000a040102000b';

/** The example lines of a text, without a prompt or the times of a cron line, and without what follows the command. */
function linesIn(text: string): string[] {
  const examples = text.matchAll(
    /^(?:\/\/ +| +`|\w+\$ )?(?:0 3 \* \* \* +(?:PATH=\S+ )?\S*)?wn (?:-C \S+ )?(job .*?)(?: +#.*| >.*| --get .*)?$/gm,
  );
  return Array.from(examples, ([, line]) => line!.replace('$(date +\\%F)', '2026-12-26'));
}

async function helpExamples(command: string): Promise<string[]> {
  const { default: type } = await import(`../../../src/commands/job/${command}.js`);
  return linesIn(type.examples.join('\n'));
}

describe('the examples of jobs', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  let worker: ReturnType<typeof startWn>;
  let server: Server;
  let url: string;
  const tries: unknown[] = [];

  before(async () => {
    folder = scratch();
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    mkdirSync(desk.root);
    for (const name of readdirSync(EXAMPLES)) {
      copyFileSync(join(EXAMPLES, name), join(desk.root, name));
    }
    for (const name of ['make', 'convert', 'my-agent', 'backup.sh', 'nightly.sh', 'deploy.sh']) {
      desk.write(name, `#!/bin/sh\necho "$@"\n${name === 'make' ? 'mkdir -p dist site\n' : ''}`);
      chmodSync(join(desk.root, name), 0o755);
    }
    for (const name of ['resize.wasm', 'upper.wasm'])
      writeFileSync(join(desk.root, name), Buffer.from(EMPTY_MODULE, 'hex'));
    for (const path of ['party.md', 'photo.jpg', 'photos/a.jpg', 'photos/b.jpg', 'photos/c.txt'])
      desk.write(path, path);
    for (const path of ['Makefile', 'src/app']) desk.write(path, '');
    desk.write('tasks/a.md', '---\nstatus: todo\ntitle: Write it\n---\n');
    desk.write('tasks/b.md', '---\nstatus: done\n---\n');
    desk.write('people.csv', 'name,note\r\nAda,"first, ""one"""\r\nBob,\r\n');
    await desk.json(['init']);
    await desk.json(['commit']);
    server = createServer((request, response) => {
      tries.push(request.headers['idempotency-key']);
      response.writeHead(tries.length === 1 ? 503 : 200).end();
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const env = { WN_HOME: desk.home, PATH: desk.root + delimiter + process.env['PATH'] };
    worker = startWn(['-C', desk.root, 'worker', '--slots', '4'], { env });
  });
  after(async () => {
    worker.kill('SIGTERM');
    await finished(worker);
    server.close();
    discard(folder);
  });

  const show = async (job: string) => (await desk.json(['job', 'show', job])).result!;

  /** Runs a line, and returns the name of its job. Waits for the question before it answers. */
  async function type(line: string): Promise<string> {
    const words = SYSTEM.programs.splitCommand(line.replace('https://hooks.example', url));
    if (words[1] === 'answer') {
      await eventually(
        'the question',
        async () => (await show(words[2]!))['question'] !== undefined,
      );
    }
    if (words.includes('-f')) {
      const { status, stderr } = await desk.run(words);
      assert.equal(status, 0, stderr);
      return '';
    }
    return String((await desk.json(words)).result?.['job']);
  }

  async function resultOf(job: string): Promise<unknown> {
    const shown = await eventually(`the end of ${job}`, async () => {
      const now = await show(job);
      return now['state'] === 'succeeded' || now['state'] === 'failed' ? now : null;
    });
    assert.equal(shown['state'], 'succeeded', JSON.stringify(shown));
    return shown['result'];
  }

  /** Types the lines in the comment of an example, and returns the name of the job. */
  async function follow(script: string): Promise<string> {
    const lines = linesIn(readFileSync(join(EXAMPLES, script), 'utf8'));
    assert.ok(lines.length > 0);
    let job = '';
    for (const line of lines) job = await type(line);
    return job;
  }

  it('release.js waits for its approval', async () => {
    assert.equal(await resultOf(await follow('release.js')), 'shipped 1.4');
  });

  it('nightly-report.js writes the page of the day', async () => {
    assert.equal(await resultOf(await follow('nightly-report.js')), 2);
    const [page = ''] = readdirSync(join(desk.root, 'reports'));
    const text = readFileSync(join(desk.root, 'reports', page), 'utf8');
    assert.match(text, /## todo: 1\n\n- Write it\n\n## done: 1\n\n- tasks\/b\.md\n$/);
  });

  it('webhook.js tries again with the same key', async () => {
    const script = readFileSync(join(desk.root, 'webhook.js'), 'utf8');
    desk.write('webhook.js', script.replace("'10s'", "'10ms'"));
    assert.equal(await resultOf(await follow('webhook.js')), 200);
    assert.equal(tries.length, 2);
    assert.equal(new Set(tries).size, 1);
  });

  it('import.js makes a file of each row', async () => {
    assert.equal(await resultOf(await follow('import.js')), 2);
    const { result } = await desk.json(['list', 'people/', 'name=Ada']);
    assert.match(JSON.stringify(result), /first, \\"one\\"/);
  });

  it('fan-out.js shares its files between workers', async () => {
    assert.equal(await resultOf(await follow('fan-out.js')), 2);
  });

  it('agent.js works through tasks, asks for each, and waits for more', async () => {
    await follow('agent.js');
    await type('job answer agent yes');
    await eventually('the wait for the next task', async () => {
      return (await show('agent'))['waits'] === 'for a file: tasks/ status=todo';
    });
    const { result } = await desk.json(['list', 'tasks/', 'status=done']);
    assert.equal(result?.['total'], 2);
  });

  it('the guide’s script and lines work', async () => {
    desk.write('release.js', /cat > release\.js << 'END'\n(.*?\n)END\n/s.exec(GUIDE)![1]!);
    if (existsSync(join(desk.root, 'releases'))) await desk.json(['rm', 'releases']);
    // The guide's triggers need its other machines, so only `sessions.test.ts` runs them.
    const lines = linesIn(GUIDE + MODULES).filter((line) => !TRIGGER.test(line));
    assert.ok(lines.length >= 6);
    const jobs = new Set<string>();
    for (const line of lines) jobs.add(await type(line));
    // `wn job logs -f` names no job.
    jobs.delete('');
    for (const job of jobs) await resultOf(job);
    assert.ok(existsSync(join(desk.root, 'releases/1.4.md')));
  });

  it('each example of a worker runs a job, on the engines of the examples', async () => {
    const helps = [WorkerCommand, EngineCommand].flatMap((one) => [
      ...one.examples,
      one.description,
    ]);
    const examples = [GUIDE, WORKERS, ...helps]
      .join('\n')
      .matchAll(/(?:^ *|`|\$ |\/bin\/)wn (?:-C \S+ )?((?:worker|engine --)\b.*?)(?=`| {2}| &|$)/gm);
    // The sandbox needs bubblewrap, so `scripts.test.ts` runs that example.
    const lines = [...new Set(Array.from(examples, ([, line]) => line!))].filter(
      (line) => line !== 'worker --sandbox',
    );
    assert.ok(lines.length >= 11, lines.join('\n'));
    const programs: ReturnType<typeof startWn>[] = [];
    const start = (line: string) => {
      const words = SYSTEM.programs.splitCommand(line);
      programs.push(startWn(['-C', desk.root, ...words], { env: { WN_HOME: desk.home } }));
      return programs.at(-1)!;
    };
    const listen = async (line: string): Promise<string> => {
      const { stdout } = start(`--json ${line.replace(':5002', '127.0.0.1:0')}`);
      return JSON.parse((await once(createInterface(stdout), 'line'))[0]).address;
    };
    // A dozen processes that start in one copy at once may wait long for its lock.
    const patient = '--lock-timeout 60s';
    desk.write('sum.js', 'export default () => 1 + 2;');
    try {
      const addresses = await Promise.all(lines.filter((line) => /^engine/.test(line)).map(listen));
      const work = async (line: string, at: number): Promise<void> => {
        // A queue of its own keeps the other workers from taking the job.
        const queue = /--queue (\S+)/.exec(line)?.[1] ?? `queue-${at}`;
        const job = await type(
          `job submit ${patient} --queue ${queue} ${line.includes('--engine') ? 'sum.js' : '-- true'}`,
        );
        const filled = line.replace('NAME', job).replace(/ADDRESS\S*/, addresses.join(','));
        const typed = `${filled} ${patient}`;
        const child = start(line.includes('--queue') ? typed : `${typed} --queue ${queue}`);
        const end = finished(child);
        await resultOf(job);
        if (!/--once|--job/.test(line)) child.kill('SIGTERM');
        assert.match((await end).stdout, /: succeeded/, line);
      };
      await Promise.all(lines.filter((line) => /^worker/.test(line)).map(work));
    } finally {
      for (const program of programs) program.kill('SIGKILL');
    }
  });

  it('the examples of the help work one after the other', async () => {
    const order = 'submit answer approve replay list show logs wait output retry cancel'.split(' ');
    const commands = readdirSync(join(PROJECT, 'src/commands/job')).map((file) =>
      file.slice(0, -3),
    );
    assert.deepEqual(commands.sort(), order.toSorted());
    // The examples of `wait`, `output` and `retry` name these jobs. The test fails only once.
    const tried = join(folder, 'tried');
    desk.write('once.sh', `mkdir -p report; date > report/a; ! mkdir '${tried}'\n`);
    await desk.json(['commit', 'once.sh']);
    await type('job submit --name build-42 --wait --at HEAD --output built -- touch built');
    await desk.run(
      'job submit --name test-42 --wait --at HEAD --output report -- sh once.sh'.split(' '),
    );
    for (const name of ['test-linux', 'test-mac']) await type(`job submit --name ${name} -- true`);
    const jobs: string[] = [];
    for (const command of order) {
      for (const line of await helpExamples(command)) {
        const job = await type(line.replace('4kq7m2xw9c', 'HEAD'));
        if (command === 'submit' && !line.includes('--queue') && !TRIGGER.test(line))
          jobs.push(job);
      }
      if (command === 'answer') for (const job of jobs) await resultOf(job);
    }
    await eventually('a run', async () => (await desk.run(['job', 'show', 'ci-1'])).status === 0);
    await resultOf('ci-1');
    await eventually(
      'the cancellation',
      async () => (await show('nightly'))['state'] === 'cancelled',
    );
  });
});
