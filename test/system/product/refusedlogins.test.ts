/** A host that refuses logins: unattended, a device tries less often, until it is let in. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../support/program.js';
import { GIT_LOGIN, gitServer, gitUser, whyNoGitServer } from '../../support/gitserver.js';
import { skip } from '../../support/skip.js';
import { Device, discard, PRODUCT_TEST_MS, scratch, twoDevices } from '../../support/device.js';

describe('a host that refuses logins', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  let lap: Device;
  let logins: string;

  before(async () => {
    folder = scratch();
    [desk, lap] = await twoDevices(folder);
    logins = join(folder, 'logins');
    const ssh = join(folder, 'ssh');
    // Lets callers in once there is a file `open`; then it runs their command, as a host does.
    const script = [
      '#!/bin/sh',
      'case "$*" in *-G*) exit 1;; esac',
      `echo login >> '${logins}'`,
      `if [ ! -e '${folder}/open' ]; then echo 'me@desk: Permission denied (publickey).' >&2; exit 255; fi`,
      'for line; do :; done',
      `export WN_HOME='${desk.home}'; exec sh -c "$line"`,
    ];
    fs.writeFileSync(ssh, `${script.join('\n')}\n`, { mode: 0o755 });
    lap = lap.with({ WN_SSH_COMMAND: ssh });
    const remotes = (await lap.json(['remote', 'list'])).result?.['items'] as { name: string }[];
    for (const { name } of remotes) await lap.json(['remote', 'remove', name]);
    const served = ['--serve-command', `'${process.execPath}' '${ROOT}/bin/wn.js'`];
    await lap.json(['remote', 'add', 'desk', `ssh://desk${desk.root}`, ...served]);
  });
  after(() => discard(folder));

  const count = (): number => fs.readFileSync(logins, 'utf8').split('\n').length - 1;
  const scheduled = ['schedule', 'run', '--quiet'];

  it('is asked less and less often by a schedule, which goes on saying why', async () => {
    const first = await lap.refuses(scheduled, 15, 'unreachable');
    assert.match(first, /Permission denied/);
    for (let run = 0; run < 3; run++) {
      const text = await lap.refuses(scheduled, 15, 'unreachable');
      assert.match(text, /Permission denied[^]*waits 1 min before it tries again[^]*wn sync desk/);
    }
    assert.equal(count(), 1);
  });

  it('is asked at once by who runs wn sync', async () => {
    await lap.refuses(['sync', 'desk'], 15, 'unreachable');
    const asked = count();
    assert.ok(asked > 1);
    assert.match(await lap.refuses(scheduled, 15, 'unreachable'), /waits 3 min/);
    assert.equal(count(), asked);
  });

  it('that lets in again is asked as before', async () => {
    fs.writeFileSync(join(folder, 'open'), '');
    await lap.json(['sync']);
    const before = count();
    await lap.json(scheduled);
    assert.equal(count(), before + 1);
  });
});

it('a Git host that refuses a login is no lost right', async function () {
  this.timeout(PRODUCT_TEST_MS);
  const why = whyNoGitServer();
  if (why !== null) skip(this, why);
  const folder = scratch();
  const server = await gitServer(join(folder, 'server'), { login: GIT_LOGIN });
  try {
    const env = gitUser(folder, server.url, 'ann:expired');
    const desk = new Device(join(folder, 'desk'), 'desk', folder, env);
    desk.write('a.md', 'a\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['remote', 'add', 'origin', server.create('notes.git')]);
    const scheduled = ['schedule', 'run', '--commit', '--quiet'];
    assert.match(await desk.refuses(scheduled, 12, 'denied'), /git ls-remote/);
    assert.match(await desk.refuses(scheduled, 15, 'unreachable'), /waits 1 min/);
    assert.doesNotMatch((await desk.run(['status'])).stdout, /wn request/);
    gitUser(folder, server.url);
    await desk.json(['sync']);
    await desk.json(scheduled);
  } finally {
    await server.close();
    discard(folder);
  }
});
