/** A schedule by systemd, with stand-ins for `systemctl`, `loginctl` and `ssh`. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { ROOT, wn } from '../../support/program.js';

const STAND_INS = {
  systemctl: 'case "$*" in *show-environment) cat ~/environment ;; esac',
  loginctl: `case "$*" in
show-user*) [ -f ~/lingers ] && echo Linger=yes || echo Linger=no ;;
*enable-linger*) [ -n "$MAY_LINGER" ] && : > ~/lingers ;;
esac`,
  sudo: 'MAY_LINGER=1 exec "$@"',
  login: `[ "$TOKEN" = "it's me" ] || { echo 'Permission denied' >&2; exit 255; }
for last; do :; done; WN_HOME=~/server-device exec sh -c "$last"`,
  wn: `exec '${process.execPath}' '${ROOT}/bin/wn.js' "$@"`,
};

describe('a schedule by systemd', function () {
  let root = '';
  const variables = () => ({
    HOME: root,
    WN_HOME: join(root, 'device'),
    PATH: `${root}/bin:/usr/bin:/bin`,
    WN_SSH_COMMAND: 'login',
    TOKEN: "it's me",
  });
  const type = (line: string, env = {}) =>
    wn(['-C', join(root, 'notes'), ...line.split(' ')], { env: { ...variables(), ...env } });
  const diagnosis = async () =>
    JSON.parse((await type('doctor --json')).stdout).result.findings.find(
      ({ check }: { check: string }) => check === 'schedule',
    );
  const lingers = (): boolean => fs.existsSync(join(root, 'lingers'));

  beforeEach(async () => {
    root = tempFolder();
    for (const folder of ['bin', 'notes']) fs.mkdirSync(join(root, folder));
    for (const [name, text] of Object.entries(STAND_INS))
      fs.writeFileSync(join(root, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    await type('init');
  });
  afterEach(() => removeFolder(root));

  it('goes on after the logout from a server, and leaves a desktop as it is', async () => {
    const desktop = await type('schedule --using systemd', { MAY_LINGER: '1', DISPLAY: ':0' });
    assert.deepEqual([desktop.stderr, lingers()], ['', false]);
    const { stderr } = await type('schedule --using systemd', { MAY_LINGER: '1' });
    assert.match(stderr, /^your services now also run while you are logged out[^\n]*\n$/);
    assert.equal(lingers(), true);
  });

  it('names the command for root where the user may not linger', async () => {
    const { stderr, status } = await type('schedule --using systemd');
    const { level, message, repair } = await diagnosis();
    assert.deepEqual([level, status], ['warning', 3]);
    assert.ok(stderr.startsWith(`warning: ${message}\nrepair: ${repair}\n`), stderr);
    execFileSync('sh', ['-c', repair], { env: variables() });
    assert.equal((await diagnosis()).level, 'ok');
  });

  it('outlives a link in the login’s folder, and warns of a program that is there', async () => {
    const XDG_RUNTIME_DIR = join(root, 'run');
    const [link, copy] = [join(XDG_RUNTIME_DIR, 'link.js'), join(XDG_RUNTIME_DIR, 'copy.mjs')];
    fs.mkdirSync(XDG_RUNTIME_DIR);
    fs.symlinkSync(join(ROOT, 'bin/wn.js'), link);
    fs.writeFileSync(copy, `import '${ROOT}/bin/wn.js';`);
    const scheduleBy = (program: string): { repair: string }[] => {
      const line = [program, '-C', join(root, 'notes'), 'schedule', '--using', 'systemd', '--json'];
      const env = { ...variables(), XDG_RUNTIME_DIR, MAY_LINGER: '1' };
      return JSON.parse(spawnSync(process.execPath, line, { env }).stdout.toString()).result
        .warnings;
    };
    assert.match(
      scheduleBy(copy)[0]!.repair,
      /^install it in a folder that stays, then: wn -C \S+ schedule/,
    );
    assert.deepEqual(scheduleBy(link), []);
    removeFolder(XDG_RUNTIME_DIR);
    assert.equal((await diagnosis()).level, 'ok');
  });

  it('is tried with the variables of systemd, not with those of the terminal', async () => {
    assert.equal((await type(`clone . server:${root}/server`)).status, 0);
    await type('schedule --using systemd', { MAY_LINGER: '1' });
    assert.match((await diagnosis()).message, /^scheduled runs can’t log in at origin/);
    fs.writeFileSync(join(root, 'environment'), "LANG=C\nTOKEN=$'it\\'s me'\n");
    assert.equal((await diagnosis()).level, 'ok');
  });
});
