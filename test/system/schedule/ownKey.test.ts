/** The SSH key of a schedule or of `wn up`, with real cron and sshd: what it may do, and what it may not. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../support/anchor.js';
import { discard, scratch } from '../../support/device.js';
import { skip } from '../../support/skip.js';
import { createHosts, whyNoHosts, type Host } from '../support/hosts.js';
import { addSshSettings, protectSshKey, requireJumpHost } from '../support/loginSetups.js';
import { Network } from '../support/namespaces.js';
import { typeLine } from '../support/terminalUser.js';

/** The tutorial's line, without the random wait. */
const SCHEDULE = 'wn schedule --every 15m --commit --jitter 0s';
const CRON_RUNS = `cd; crontab -l | grep 'schedule run' | cut -d ' ' -f 6- | while read -r line; do
  env -i HOME="$HOME" PATH=/usr/bin:/bin sh -c "$line" < /dev/null; done`;

describe('the key of an unattended login', function () {
  this.timeout(300_000);
  let top: string;
  let network: Network;
  let desk: Host;
  let server: Host;
  let gate: Host;
  let serverLog: () => string;

  const logOut = () => desk.run('rm -rf /run/user/*');
  const typed = (line: string, answer = 'y') =>
    typeLine(desk, `cd ~/notes; ${line}`, { keys: [['[y/N]', `${answer}\n`]] });
  const authorized = (host: Host) =>
    fs.readFileSync(join(host.home, '.ssh/authorized_keys'), 'utf8');
  const isAtServer = (path: string) => fs.existsSync(join(server.home, path));
  const keyFiles = async () =>
    (await desk.run(`find ~/.config/wn -name '*.key'`)).split('\n').filter(Boolean);
  const withKey = (key: string, words: string) =>
    desk.attempt(`ssh -i ${key} -o BatchMode=yes -S none ${words} < /dev/null`);

  /** Also checks that the exit code is 3 exactly if there is a warning. */
  async function warningsOf(line: string, variables = {}) {
    const { stdout, exit } = await desk.attempt(`${line} --json`, variables);
    const { warnings = [] } = JSON.parse(stdout).result;
    assert.equal(exit, warnings.length > 0 ? 3 : 0);
    return warnings;
  }

  async function followRepair(line: string, variables = {}): Promise<void> {
    const warnings = await warningsOf(line, variables);
    const commands = warnings[0].repair.slice(warnings[0].repair.indexOf('ssh-keygen'));
    const end = await typeLine(desk, `${line.split(';')[0]}; ${commands}`, { variables });
    assert.equal(end.exit, 0, end.screen);
    assert.doesNotMatch(end.screen, /warning|y\/N/);
  }

  beforeEach(async function () {
    const why = whyNoHosts();
    if (why !== null) skip(this, why);
    [top, network] = [scratch(), new Network()];
    const hosts = createHosts(network, top, ['desk', 'server', 'gate']);
    [desk, server, gate] = [hosts.get('desk')!, hosts.get('server')!, hosts.get('gate')!];
    serverLog = await server.startSshd();
    await desk.run('mkdir notes; cd notes; wn init; wn clone . server:notes');
    await logOut();
  });

  afterEach(() => {
    network?.close();
    if (top) discard(top);
  });

  it('lets cron sync after a yes, and gives no shell, files or forwarding', async () => {
    desk.startCron(100);
    protectSshKey(desk);
    addSshSettings(desk, 'ControlMaster auto', 'ControlPath /run/user/%C', 'ControlPersist 10m');
    const before = authorized(server);
    assert.match((await typed(SCHEDULE, 'n')).screen, /y\/N[^]*warning[^]*ssh-keygen/);
    assert.equal((await desk.attempt(`cd notes; ${SCHEDULE}`)).exit, 3);
    assert.deepEqual([authorized(server), await keyFiles()], [before, []]);

    const { exit, screen, questions } = await typed(SCHEDULE);
    assert.deepEqual([exit, questions.length], [0, 1], screen);
    assert.doesNotMatch(screen, /warning/);
    await logOut();
    await desk.run('echo Milk. > notes/todo.md');
    await eventually('cron has synced', () => isAtServer('notes/todo.md'), 200_000);
    const checked = await desk.attempt('cd notes; wn doctor --quiet');
    assert.deepEqual([checked.exit, checked.stdout], [0, ''], checked.stderr);

    // The run has left its login open, and the user's own commands must not end up in it.
    assert.match((await typed('ssh server id')).screen, /uid=0/);
    await desk.run('rm /run/user/[0-9a-f]*');
    assert.equal((await typed('wn clone . server:second')).exit, 0);

    const [key = '', ...others] = await keyFiles();
    assert.deepEqual(others, []);
    for (const line of ['id', 'sh -c id', `sh -c "" sh id`, 'wn serve --stdio notes; id', '']) {
      const { stdout, stderr } = await withKey(key, `server '${line}'`);
      assert.match(stdout, /^wn-frames\//, stderr);
      assert.doesNotMatch(stdout + stderr, /uid=/);
    }
    assert.match((await withKey(key, '-s server sftp')).stdout, /^wn-frames\//);
    assert.match((await withKey(key, '-W localhost:22 server')).stderr, /prohibited/);
    const listen = '-N -o ExitOnForwardFailure=yes -R 4000:localhost:22 server';
    assert.match((await withKey(key, listen)).stderr, /forwarding failed/);
    await desk.run('cd notes; wn schedule --remove');
    assert.deepEqual(await keyFiles(), []);
  });

  it('comes from the printed commands, for each copy at a server, whatever its name', async () => {
    const odd = `it's "$HOME" \\`;
    await desk.run(
      `cd notes; wn clone . "server:$ODD"; mkdir ~/work; cd ~/work; wn init; wn clone . server:work`,
      { ODD: odd },
    );
    protectSshKey(desk);
    fs.writeFileSync(join(server.home, '.ssh/authorized_keys'), authorized(server).trim());
    for (const folder of ['notes', 'work']) await followRepair(`cd ~/${folder}; ${SCHEDULE}`);
    await logOut();
    await desk.run(`echo a > notes/a.md; echo b > work/b.md; ${CRON_RUNS}`);
    const paths = ['notes/a.md', `${odd}/a.md`, 'work/b.md'];
    assert.deepEqual(paths.filter(isAtServer), paths);
  });

  it('outlasts the loss of wn at the server, and finds it in a new place', async () => {
    protectSshKey(desk);
    await typed(SCHEDULE);
    fs.renameSync(join(top, 'bin/wn'), join(top, 'wn'));
    const [key = ''] = await keyFiles();
    const { stdout } = await desk.attempt(`cd notes; ${top}/wn ${SCHEDULE.slice(3)} --json`);
    assert.match(JSON.parse(stdout).result.warnings[0].message, /has Node\.js, but no wn/);
    await server.run(`mkdir bin; ln -s ${top}/wn bin/wn`);
    await desk.run(`echo a > notes/a.md; ${CRON_RUNS}`);
    assert.ok(isAtServer('notes/a.md'));
    assert.doesNotMatch((await withKey(key, `server 'sh -c id'`)).stdout, /uid=/);
  });

  it('leads through a jump host to the server alone, and no password is sent there', async () => {
    const gateLog = await gate.startSshd();
    requireJumpHost(gate, server, [desk]);
    protectSshKey(desk);
    await desk.run('cd notes; wn config core.sshPersist 0');
    const { error } = JSON.parse((await desk.attempt('wn -C notes sync --json')).stdout);
    assert.equal(error.reason, 'login_refused');
    assert.doesNotMatch((await typed(SCHEDULE)).screen, /warning/);
    await desk.run(`echo a > notes/a.md; ${CRON_RUNS}`);
    assert.ok(isAtServer('notes/a.md'));
    assert.doesNotMatch(gateLog(), /Failed (password|none)/);
    for (const key of await keyFiles()) {
      assert.equal((await withKey(key, 'gate id')).stdout, '');
      assert.equal((await withKey(key, '-W localhost:22 gate')).stdout, '');
    }
  });

  it('sends no password if the askpass program fails, or can’t be started', async () => {
    protectSshKey(desk);
    for (const SSH_ASKPASS_REQUIRE of ['prefer', 'force']) {
      const variables = { SSH_ASKPASS: '/bin/false', SSH_ASKPASS_REQUIRE, DISPLAY: ':0' };
      assert.match(
        (await warningsOf(`cd notes; ${SCHEDULE}`, variables))[0].message,
        /can’t log in/,
      );
      await desk.attempt(CRON_RUNS);
      assert.equal((await desk.attempt('wn -C notes sync', variables)).exit, 15);
    }
    const refusals = () => serverLog().split('authenticating user').length - 1;
    await eventually('the log has all logins', () => refusals() >= 6);
    assert.doesNotMatch(serverLog(), /Failed (password|none)/);
  });

  it('isn’t installed for a copy that is the home folder', async () => {
    await server.run('mv notes/.wn .');
    await desk.run('cd notes; wn remote set-url origin server:~');
    protectSshKey(desk);
    const before = authorized(server);
    assert.match((await typed(SCHEDULE)).screen, /can’t\s+be\s+restricted[^]*warning/);
    assert.equal(authorized(server), before);
  });

  it('stays out of the user’s agent, also at a jump host', async () => {
    await gate.startSshd();
    requireJumpHost(gate, server, [desk]);
    protectSshKey(desk);
    await typed(SCHEDULE);
    addSshSettings(desk, 'AddKeysToAgent yes');
    await desk.start('ssh-agent -D -a /run/agent', /Agent pid/);
    const variables = { SSH_AUTH_SOCK: '/run/agent', WN_SSH_COMMAND: 'ssh -o AddKeysToAgent=yes' };
    await desk.run(`cd notes; ${SCHEDULE}; echo a > a.md; ${CRON_RUNS}`, variables);
    assert.ok(isAtServer('notes/a.md'));
    assert.match((await desk.attempt('ssh-add -l', variables)).stdout, /no identities/);
  });

  it('serves its own folder by any name, and no other', async () => {
    await desk.run('mkdir work; cd work; wn init; wn clone . server:work');
    await server.run('ln -s notes link');
    protectSshKey(desk);
    await typed(SCHEDULE);
    const [key = ''] = await keyFiles();
    for (const path of ['~/notes', '~root/notes', './notes/', 'link', `${server.home}/notes`])
      assert.match(
        (await withKey(key, `server 'wn serve --stdio ${path}'`)).stdout,
        /^wn-frames/,
        path,
      );
    const WN_SSH_COMMAND = `ssh -S none -i ${key}`;
    const { stderr } = await desk.attempt('wn clone server:work got', { WN_SSH_COMMAND });
    assert.match(stderr, /on server, this SSH key may only sync notes, not work/);
    assert.equal(fs.existsSync(join(desk.home, 'got')), false);
  });

  it('gets a new launcher by the user’s login, and is printed if the server ignores it', async () => {
    const warnings = async () =>
      (await warningsOf(`cd notes; ${SCHEDULE}`)).filter(
        ({ message }: { message: string }) => !message.includes('daemon'),
      );
    protectSshKey(desk);
    const without = authorized(server);
    await typed(SCHEDULE);
    const current = authorized(server);
    await server.run(
      `sed -i 's#/bin/sh#sh#' .ssh/authorized_keys; echo 'exec "$@"' > .ssh/wn-start`,
    );
    await desk.run(`find ~/.config/wn -name '*.added' -delete`);
    await logOut();
    assert.match((await warnings())[0].message, /still works, but wasn’t renewed/);
    assert.doesNotMatch((await typed(SCHEDULE)).screen, /wasn’t|y\/N/);
    assert.equal(authorized(server), current);
    assert.match(await server.run('cat .ssh/wn-start'), /trusted/);

    fs.writeFileSync(join(server.home, '.ssh/authorized_keys'), without);
    const [{ message, repair }] = await warnings();
    assert.match(message, /server ignores the key/);
    assert.ok(repair.includes(current.slice(without.length).trim()), repair);
  });

  it('isn’t offered for a copy in .ssh', async () => {
    await server.run('mv notes .ssh');
    await desk.run('cd notes; wn remote set-url origin server:.ssh/notes');
    protectSshKey(desk);
    const { screen } = await typed(SCHEDULE);
    assert.match(screen, /can’t\s+be\s+restricted/);
    assert.doesNotMatch(screen, /y\/N|ssh-keygen/);
  });

  it('serves wn up, also for strong commits that the server decides', async () => {
    await desk.run(
      `cd notes; echo lock > lock.md; wn sync -m lock; wn anchors add origin --timeout 60s`,
    );
    protectSshKey(desk);
    const up = 'WN_SERVICE=none wn up --listen 127.0.0.1:0';
    await desk.run('cd notes; wn config discovery.internet false');
    // The login that is still open proves nothing.
    const warnings = await warningsOf(`cd notes; ${up}`);
    assert.match(warnings[0].repair, /ssh-keygen/);
    await logOut();
    assert.doesNotMatch((await typed(up)).screen, /warning/);
    await desk.run('echo saved > notes/up.md');
    await eventually('the save arrives', () => isAtServer('notes/up.md'));
    const WN_SSH_COMMAND = `ssh -i ${(await keyFiles())[0]}`;
    await desk.run('wn -C notes set lock.md k=1 --strong --timeout 60s', { WN_SSH_COMMAND });
    await desk.run('cd notes; wn down');
    assert.deepEqual(await keyFiles(), []);
  });
});
