/** Reasons for a missing answer through `ssh`. Questions that nobody can answer end the wait. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openSystemSsh } from '../../src/node/ssh/systemSsh.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { eventually, textOf } from '../support/anchor.js';
import { needs } from '../support/needs.js';

const TARGET = { user: null, host: 'desk.example', port: null };
const REMOTE = { words: ['wn'], path: '/notes' };

describe('an ssh that brings no answer', () => {
  let folder: string;
  before(function () {
    needs(this, 'a POSIX shell');
  });
  beforeEach(() => void (folder = tempFolder()));
  afterEach(() => removeFolder(folder));

  /** `script` stands for `ssh`. No timer runs until `isReady`, so none ends the script early. */
  async function call(script: string, env: Readonly<Record<string, string>>, isReady = () => true) {
    const program = join(folder, 'ssh');
    writeFileSync(program, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    const words = [program];
    const terms = {
      unattended: true,
      keepSeconds: 0,
      askpassMs: 50,
      env: { ...process.env, ...env },
    };
    const line = await openSystemSsh({ words, ...terms }, TARGET, REMOTE);
    assert.ok(line !== null);
    for (let tries = 0; !isReady(); tries++) {
      assert.ok(tries < 10_000, 'the script doesn’t get ready');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    }
    await assert.rejects(line.channel.frames()[Symbol.asyncIterator]().next());
    return line.fault();
  }

  it('does not wait for an answer that nobody gives, nor leaves the question open', async () => {
    const pid = join(folder, 'pid');
    const asking = `sleep 600 & echo $! > '${pid}'; wait`;
    const fault = await call(asking, { SSH_ASKPASS: '/usr/bin/askpass' }, () => textOf(pid) !== '');
    assert.match(fault?.message ?? '', /desk\.example, and nobody has answered/);
    assert.match(fault?.hint ?? '', /ssh-add/);
    assert.equal(fault?.details['reason'], 'login_refused');
    const asked = readFileSync(pid, 'utf8').trim();
    await eventually('it has ended', () => !isRunning(asked));
  });

  it('tells the error rather than the text of a start-up file', async () => {
    const fault = await call('echo Welcome; echo cut >&2; exit 1', {});
    assert.match(fault?.message ?? '', /doesn’t answer as wn: cut$/);
  });

  it('tells a refused login from a host that is out of reach', async () => {
    for (const [said, reason] of [
      ['me@desk.example: Permission denied (publickey).', 'login_refused'],
      ['Received disconnect: 2: Too many authentication failures', 'login_refused'],
      ['connect to host desk.example port 22: Connection refused', 'no_connection'],
      ['Host key verification failed.', 'host_key'],
    ] as const) {
      const fault = await call(`echo '${said}' >&2; exit 255`, { SSH_ASKPASS: '' });
      assert.equal(fault?.details['reason'], reason, said);
    }
  });
});

function isRunning(pid: string): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch (error) {
    // ESRCH means that the process ended after its file was opened.
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code!)) return false;
    throw error;
  }
}
