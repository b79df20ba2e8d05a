/** A job that is cancelled or killed stops, and leaves nothing. One that was meant to go on does. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, textOf } from '../../support/anchor.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';
import { environment, ROOT } from '../../support/program.js';
import { serveGroup, type ServedGroup } from './servedgroup.js';

/** Says that it runs, and ends once the file `go` exists. */
const WORK = `sh -c 'echo $PPID > started; until [ -f go ]; do sleep 0.05; done; touch done'`;
/** Longer than the time between two looks of `wn` at its callers. */
const CHECK_MS = 250;
/** Gives `wn` the time to stop by mistake. No test needs it to act within this time. */
const STOP_MS = 1_500;

describe('a CI job with a claim', function () {
  this.timeout(PRODUCT_TEST_MS);
  let group: ServedGroup;
  let dir: string;

  before(async () => void (group = await serveGroup()));
  after(() => group.stop());
  beforeEach(() => fs.mkdirSync(join((dir = fs.mkdtempSync(join(group.folder, 'job-'))), 'tmp')));
  afterEach(() => fs.writeFileSync(join(dir, 'go'), ''));

  function step(script: string, shell = 'bash'): ChildProcess {
    const env = environment({
      WN: `${process.execPath} ${ROOT}/bin/wn.js`,
      TICKET: `--ticket ${join(group.folder, 'ticket')} --timeout 60s`,
      TMPDIR: join(dir, 'tmp'),
    });
    return spawn(shell, ['-c', script], { cwd: dir, env, stdio: 'ignore', detached: true });
  }

  const has = (name: string): boolean => fs.existsSync(join(dir, name));
  const appears = (name: string) => eventually(name, () => Promise.resolve(has(name)));
  const exitOf = async (script: string): Promise<unknown> => (await once(step(script), 'exit'))[0];

  /** Waits until `wn` has looked at its callers several times. A busy machine may not run it for long. */
  async function looksAtCallers(): Promise<void> {
    const pid = await eventually(
      'wn runs the work',
      () => textOf(join(dir, 'started')).trim() || null,
    );
    const reads = (): string => /syscr: \d+/.exec(fs.readFileSync(`/proc/${pid}/io`, 'utf8'))![0];
    for (let look = 0; look < 5; look++) {
      await sleep(CHECK_MS);
      const before = reads();
      await eventually('wn looks at its callers', () => reads() !== before);
    }
  }

  async function isFreed(path: string): Promise<void> {
    await group.desk.json(['claim', path, '--wait', '60s']);
    await group.desk.json(['release', path]);
  }

  const CLAIM = `$WN claim a.md $TICKET -- ${WORK}`;
  for (const [how, script] of Object.entries({
    directly: `${CLAIM}; echo next`,
    'in a pipeline': `${CLAIM} | cat; echo next`,
    'for its output': `out=$(${CLAIM}); echo next`,
    'through a script': `(${CLAIM}; echo next); echo next`,
  })) {
    it(`stops if the shell that runs it ${how} is killed`, async () => {
      const shell = step(script);
      await looksAtCallers();
      shell.kill('SIGKILL');
      await isFreed('a.md');
      assert.ok(!has('done'));
    });
  }

  for (const shell of ['bash', 'sh']) {
    for (const start of ['nohup ', '']) {
      it(`goes on after ${shell} has run ${start}wn claim & and has ended`, async () => {
        const script = `${start}${CLAIM} & until [ -f started ]; do sleep 1; done; sleep 1`;
        await once(step(script, shell), 'exit');
        await sleep(STOP_MS);
        fs.writeFileSync(join(dir, 'go'), '');
        await appears('done');
        await isFreed('a.md');
      });
    }
  }

  it('goes on under nohup, if it gets SIGHUP and its shell is killed', async () => {
    const shell = step(`nohup ${CLAIM}; echo next`);
    await appears('started');
    await sleep(STOP_MS);
    process.kill(-shell.pid!, 'SIGHUP');
    await sleep(STOP_MS);
    fs.writeFileSync(join(dir, 'go'), '');
    await appears('done');
    await isFreed('a.md');
  });

  it('may release its own claim, but stops if another job releases it', async () => {
    const claim = '$WN claim b.md --for 9s $TICKET -- sh -c';
    for (const pause of [0, 5])
      assert.equal(await exitOf(`${claim} '$WN release $TICKET && sleep ${pause} && exit 7'`), 7);
    const holder = exitOf(`${claim} 'echo $WN_TOKEN > t; mv t token; sleep 100'`);
    await appears('token');
    assert.equal(await exitOf('$WN release --token $(cat token) $TICKET'), 0);
    assert.equal(await holder, 14);
    assert.deepEqual(fs.readdirSync(join(dir, 'tmp')), []);
  });
});
