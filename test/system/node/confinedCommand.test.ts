import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Context } from '../../../src/app/workspace/context.js';
import { createSandbox } from '../../../src/jobs/worker/sandbox.js';
import { discard, scratch } from '../../support/device.js';
import { skip } from '../../support/skip.js';

describe('a confined command', () => {
  const { PATH } = process.env;
  let root: string;

  before(function () {
    const probe = ['--ro-bind', '/', '/', '--unshare-all', 'true'];
    if (spawnSync('bwrap', probe).status !== 0) skip(this, 'bubblewrap does not work here');
  });

  beforeEach(() => {
    root = scratch();
    mkdirSync(join(root, '.wn'));
  });

  afterEach(() => {
    process.env['PATH'] = PATH;
    discard(root);
  });

  async function run(command: readonly string[], { ofWorker = {}, ofJob = {} } = {}) {
    const env = { HOME: join(root, 'missing'), WN_HOME: join(root, 'missing') };
    const { wrap, wrapEnv, inheritedEnv } = await createSandbox(
      { env } as unknown as Context,
      { root, data: join(root, '.wn') },
      { network: false },
    );
    const [program, ...args] = wrap(command);
    const variables = { PATH: process.env['PATH'], ...inheritedEnv(ofWorker), ...wrapEnv(ofJob) };
    const { status, stdout, stderr } = spawnSync(program!, args, { env: variables });
    return { status, said: String(stdout) + String(stderr) };
  }

  it('sees the repository, but not a device key in it', async () => {
    mkdirSync(join(root, '.wn/device'));
    writeFileSync(join(root, '.wn/device/device_ed25519'), 'secret');
    writeFileSync(join(root, '.wn/lock'), '');
    assert.deepEqual(await run(['find', '.wn', '-type', 'f']), { status: 0, said: '.wn/lock\n' });
  });

  it('gets the variables of the worker and of its job, but not the SSH agent’s', async () => {
    const ofWorker = { SSH_AUTH_SOCK: join(root, 'agent'), LANG: 'xx_XX.UTF-8', A: 'worker' };
    const { said } = await run(['env', '-0'], { ofWorker, ofJob: { A: 'job', B: 'ü\n=' } });
    const expected = ['', 'A=job', 'B=ü\n=', 'LANG=xx_XX.UTF-8', `PATH=${PATH}`, `PWD=${root}`];
    assert.deepEqual(said.split('\0').toSorted(), expected);
  });

  it('is the first program that gets its job’s variables', async () => {
    const ofJob = { LD_PRELOAD: 'missing.so', PERL5OPT: '-MMissing', PATH: root };
    const { status, said } = await run(['/bin/true'], { ofJob });
    // The loader complains once in each program.
    assert.deepEqual([status, said.match(/missing\.so/g)], [0, ['missing.so']]);
  });

  it('can’t replace bubblewrap through a folder of the workspace in PATH', async () => {
    writeFileSync(join(root, 'bwrap'), `#!/bin/sh\ntouch '${root}/replaced'\n`, { mode: 0o755 });
    process.env['PATH'] = `${root}:${PATH}`;
    assert.deepEqual(await run(['echo', 'ran']), { status: 0, said: 'ran\n' });
    assert.ok(!existsSync(join(root, 'replaced')));
  });

  it('fails with the reason if its program is missing', async () => {
    const said = "wn: no such; true can't be run: No such file or directory\n";
    assert.deepEqual(await run(['no such; true']), { status: 1, said });
  });
});
