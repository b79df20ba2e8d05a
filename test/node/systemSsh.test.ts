/** Reasons for a missing answer through `ssh`. Questions that nobody can answer end the wait. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { WnError } from '../../src/core/errors.js';
import { isLastingLoginFailure, loginPauseMs, mayBeOverloaded } from '../../src/core/retry.js';
import { sshFailedError } from '../../src/node/ssh/sshFailures.js';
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
    writeFileSync(program, `#!/bin/sh\ncase "$*" in *-G*) exit 1;; esac\n${script}\n`, {
      mode: 0o755,
    });
    const words = [program];
    const terms = {
      user: { canAsk: false },
      keepSeconds: 0,
      askpassMs: 50,
      env: { ...process.env, ...env },
    };
    const line = await openSystemSsh({ words, ...terms }, TARGET, REMOTE).catch(
      (error: WnError) => error,
    );
    if (line instanceof Error) return line;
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

  it('repeats a refusal without another login', async () => {
    const logins = join(folder, 'logins');
    const refusing = `echo >> '${logins}'; echo 'Permission denied (publickey).' >&2; exit 255`;
    for (let tries = 0; tries < 5; tries++)
      assert.equal((await call(refusing, { SSH_ASKPASS: '' }))?.details['reason'], 'login_refused');
    assert.equal(textOf(logins), '\n');
  });
});

describe('the failure of a login', () => {
  const DROPPED = 'kex_exchange_identification: Connection closed by remote host';

  it('is lasting, worth another attempt at once, or a host that is away', () => {
    for (const [said, reason, kind] of [
      ['me@desk.example: Permission denied (publickey).', 'login_refused', 'lasting'],
      ['Received disconnect: 2: Too many authentication failures', 'login_refused', 'lasting'],
      [`me@gate: Permission denied (publickey).\r\n${DROPPED}`, 'login_refused', 'lasting'],
      ['Host key verification failed.', 'host_key', 'lasting'],
      [`${DROPPED}\r\nConnection closed by 10.0.0.1 port 22`, 'no_connection', 'busy'],
      ['kex_exchange_identification: read: Connection reset by peer', 'no_connection', 'busy'],
      ['ssh: connect to host desk.example port 22: Connection refused', 'no_connection', 'away'],
      [
        `channel 0: open failed: connect failed: No route to host\r\n${DROPPED}`,
        'no_connection',
        'away',
      ],
    ] as const) {
      const error = sshFailedError(TARGET, said);
      const found = isLastingLoginFailure(error)
        ? 'lasting'
        : mayBeOverloaded(error)
          ? 'busy'
          : 'away';
      assert.deepEqual([error.details['reason'], found], [reason, kind], said);
    }
  });

  it('is judged by the last message, whatever a banner or a warning has said before', () => {
    const refused = 'me@desk.example: Permission denied (publickey,password).';
    const unknown = 'Host key verification failed.';
    const closed = 'Connection closed by UNKNOWN port 65535';
    const earlier = [
      'Host key fingerprint is SHA256:abc\n+--[ED25519 256]--+\n|  .o.  |\n+----[SHA256]-----+\n',
      'Our host key has changed, and the old one is revoked.\n',
      `If you see "${refused}", call us. Idle? Connection closed by us.\n`,
      `${unknown}\n${refused}\nWelcome`,
    ];
    for (const [last, reason] of [
      [refused, 'login_refused'],
      [`${refused}\r\n${DROPPED}\r\n${closed}`, 'login_refused'],
      [`${refused}\r\n${closed}\r\n${closed}`, 'login_refused'],
      [
        'Received disconnect from ::1 port 22:2: Too many authentication failures\r\nDisconnected from ::1 port 22',
        'login_refused',
      ],
      [`${unknown}\r\n${closed}`, 'host_key'],
      ['Connection closed by 10.0.0.1 port 22', 'no_connection'],
      ['ssh: connect to host desk port 22: Permission denied', 'no_connection'],
      [
        `channel 0: open failed: connect failed: Connection refused\r\nstdio forwarding failed\r\n${closed}`,
        'no_connection',
      ],
      [
        'Unable to negotiate with ::1 port 22: no matching host key type found. Their offer: ssh-rsa',
        undefined,
      ],
    ] as const) {
      for (const said of ['', ...earlier].map((before) => before + last)) {
        const { details, hint = '' } = sshFailedError(TARGET, said);
        assert.equal(details['reason'], reason, said);
        assert.doesNotMatch(hint, /ssh-keygen -R/, said);
      }
    }
    const changed = 'Host key for [desk]:2222 has changed and you have requested strict checking.';
    assert.match(sshFailedError(TARGET, `${changed}\r\n${unknown}`).hint!, /-R '\[desk\]:2222'/);
  });

  it('leads to pauses that allow three logins in ten minutes', () => {
    assert.ok(loginPauseMs(1) + loginPauseMs(2) + loginPauseMs(3) > 600_000);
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
