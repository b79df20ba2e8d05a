/** Logins at a real sshd that is slow to ask, busy, refusing, behind a jump host, or gone silent. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../support/anchor.js';
import { discard, scratch } from '../support/device.js';
import { skip } from '../support/skip.js';
import { createHosts, whyNoHosts, type Host } from './support/hosts.js';
import { addSshSettings, protectSshKey, requireJumpHost } from './support/loginSetups.js';
import { Network } from './support/namespaces.js';
import { SECRET, typeLine } from './support/terminalUser.js';

const PATIENT = '--timeout 60s';

describe('a login by ssh', function () {
  this.timeout(600_000);
  let top: string;
  let network: Network;
  let desk: Host;
  let server: Host;
  let gate: Host;
  let bareKey: Buffer;
  let port = 22;
  /** Each test has a server of its own, and begins without an open login. */
  let variables: Record<string, string>;

  const inNotes = (script: string) => desk.run(`cd notes; ${script}`, variables);
  const typed = (line: string, typing = {}) =>
    typeLine(desk, `cd notes; ${line}`, { variables, ...typing });
  const atServer = (name: string) => fs.readFileSync(join(server.home, 'notes', name), 'utf8');
  const count = (log: string, words: string) => log.split(words).length - 1;
  const serve = (options = '') => server.startSshd(port, options);

  before(async function () {
    const why = whyNoHosts();
    if (why !== null) skip(this, why);
    [top, network] = [scratch(), new Network()];
    const hosts = createHosts(network, top, ['desk', 'server', 'gate']);
    [desk, server, gate] = [hosts.get('desk')!, hosts.get('server')!, hosts.get('gate')!];
    bareKey = fs.readFileSync(join(desk.home, '.ssh/id_ed25519'));
    await Promise.all([server.startSshd(), gate.startSshd()]);
    await desk.run(`mkdir notes; cd notes; echo lock > lock.md; wn init --no-recovery-key
      wn commit -m start; wn clone . server:notes; wn anchors add origin ${PATIENT}
      wn invite --act write,strong --out ~/ticket`);
  });
  beforeEach(async () => {
    variables = { XDG_RUNTIME_DIR: `/run/user/${++port}` };
    fs.writeFileSync(join(desk.home, '.ssh/id_ed25519'), bareKey);
    fs.rmSync(join(desk.home, '.ssh/config'), { force: true });
    addSshSettings(desk, 'Host server', `Port ${port}`);
    await desk.run(`mkdir ${variables['XDG_RUNTIME_DIR']}`);
  });
  after(() => {
    if (top === undefined) return;
    network.close();
    discard(top);
  });

  it('lasts for a whole claim, also if none may stay open afterwards', async () => {
    const log = await serve();
    protectSshKey(desk);
    await inNotes('wn config core.sshPersist 0');
    const end = await typed(`wn claim lock.md --commit ${PATIENT} -- sh -c 'echo done >> lock.md'`);
    assert.deepEqual([end.exit, end.questions.length], [0, 1], end.screen);
    assert.equal(atServer('lock.md'), 'lock\ndone\n');
    assert.equal(count(log(), 'Accepted'), 1);
    assert.equal(await inNotes('ls $XDG_RUNTIME_DIR/wn'), '');
    await inNotes('wn config core.sshPersist --unset');
  });

  it('outlives its idle time and a Ctrl-C while a command needs it, also behind a jump host', async () => {
    await serve();
    requireJumpHost(gate, server, [desk]);
    protectSshKey(desk);
    addSshSettings(desk, 'ControlMaster auto', 'ControlPath /run/user/%C', 'ControlPersist 2');
    const command = `sh -c 'sleep 3; echo running; sleep 600'`;
    const end = await typed(`wn claim lock.md ${PATIENT} -- ${command}`, {
      keys: [['running', '\x03']],
    });
    assert.deepEqual([end.exit, end.questions.length], [130, 2], end.screen);
    assert.equal((await typed(`wn claim lock.md ${PATIENT} -- true`)).exit, 0);
  });

  it('shows the server’s notice and doesn’t count the typing', async () => {
    fs.writeFileSync(join(server.home, 'notice'), 'Open https://login.example/4711\n');
    await serve('-o Banner=$HOME/notice');
    protectSshKey(desk);
    const end = await typed('wn claim lock.md --for 12s --timeout 10s -- true', {
      thinkMs: 21_000,
    });
    assert.deepEqual([end.exit, end.questions.length], [0, 1], end.screen);
    assert.match(end.screen, /^Open https:\/\/login\.example\/4711$/m);
  });

  for (const jumps of ['gate', 'gate,gate.example']) {
    it(`is given up at Ctrl-C, and never asks in CI: ProxyJump ${jumps}`, async () => {
      await serve();
      addSshSettings(desk, `ProxyJump ${jumps}`);
      protectSshKey(desk);
      // An ssh that is left in the terminal's session would take the keys meant for the shell.
      const hasSsh = 'grep -s "(ssh) [^Z] [0-9]* [0-9]* $$ " /proc/[0-9]*/stat';
      const isGone = `[ -z "$(${hasSsh})" ]`;
      const line = `wn sync; e=$?; for i in {1..300}; do ${isGone} && exit $e; sleep 0.1; done; ${hasSsh}`;
      const stopped = await typed(line, { answer: '\x03' });
      assert.deepEqual([stopped.exit, stopped.questions.length], [130, 1], stopped.screen);
      const inCi = await typed('CI=true wn sync');
      assert.deepEqual([inCi.exit, inCi.questions], [15, []]);
      assert.match(inCi.screen, /ssh-add/);
    });
  }

  it('is tried once by each command that the server refuses', async () => {
    const log = await serve('-o AuthorizedKeysFile=none');
    const waits = 'claim lock.md --wait 10m';
    const lines = [
      `${waits} -- true`,
      `${waits} --ticket ~/ticket -- true`,
      'set lock.md k=1 --strong',
      'sync --retry 10m',
    ];
    for (const [at, line] of lines.entries()) {
      const { exit, stderr } = await desk.attempt(`cd notes; wn ${line}`, variables);
      assert.notEqual(exit, 0);
      assert.match(stderr, /Permission denied[^]*try by hand: ssh server/, line);
      await eventually('the log has it', () => count(log(), 'authenticating user') > at);
      assert.equal(count(log(), 'authenticating user'), at + 1, line);
    }
  });

  for (const line of ['sync', `claim lock.md --ticket ~/ticket --wait 10m ${PATIENT} -- true`]) {
    it(`is tried again at a server that is busy: wn ${line}`, async () => {
      const log = await serve('-o MaxStartups=1');
      const { child } = await desk.start(`cat < /dev/tcp/server/${port}`, /SSH-2/);
      const dropped = eventually('a login is dropped', () => log().includes('past MaxStartups'));
      await Promise.all([inNotes(`wn ${line}`), dropped.finally(() => child.kill())]);
    });
  }

  for (const owner of ['wn', 'the user']) {
    it(`of ${owner} that has died is replaced`, async () => {
      const log = await serve();
      if (owner === 'the user')
        addSshSettings(desk, 'ControlMaster auto', 'ControlPath /run/user/%C', 'ControlPersist 1h');
      for (const line of ['sync', `claim lock.md ${PATIENT} -- true`]) {
        await inNotes('wn sync');
        const [, from] = [...log().matchAll(/Accepted.* port (\d+)/g)].at(-1)!;
        await server.run(`nft 'add table ip t; add chain ip t c { type filter hook input priority 0; };
          add rule ip t c tcp sport ${from} drop'`);
        const accepted = count(log(), 'Accepted');
        await inNotes(`wn ${line}`);
        await eventually('a new login', () => count(log(), 'Accepted') > accepted);
      }
      if (owner === 'the user') await inNotes('ssh -O check server');
    });
  }

  it('that wn up can’t make is reported, with a repair that works', async () => {
    await serve();
    protectSshKey(desk);
    variables['WN_SERVICE'] = 'none';
    const up = 'wn up --listen 127.0.0.1:0';
    const asksForRepair = async (warning = /can’t sync with origin[^]*ssh-add/) => {
      const { exit, stdout, stderr } = await desk.attempt(`cd notes; ${up}`, variables);
      assert.equal(exit, 3);
      assert.match(stdout + stderr, warning);
    };
    await asksForRepair();
    const hasRepair = async () =>
      /ssh-add/.test((await desk.attempt('wn -C notes status --json', variables)).stdout);
    await eventually('the status has the repair', hasRepair);
    await asksForRepair();
    const { child: agent } = await desk.start('ssh-agent -D -a /run/up-agent', /Agent pid/);
    variables['SSH_AUTH_SOCK'] = '/run/up-agent';
    await typed('ssh-add');
    await asksForRepair(/only through your ssh agent/);
    await inNotes('echo saved > up.md');
    await eventually('the save arrives', () => fs.existsSync(join(server.home, 'notes/up.md')));
    await inNotes('wn down');
    agent.kill();
  });

  it('is tried once if the jump host refuses it, and shows that host’s notice', async () => {
    fs.writeFileSync(join(gate.home, 'notice'), 'Ask for access at the desk\n');
    const log = await gate.startSshd(port, '-o AuthorizedKeysFile=none -o Banner=$HOME/notice');
    const proxies = [`ProxyJump gate:${port}`, `ProxyCommand ssh -p ${port} -W %h:%p gate`];
    for (const [at, proxy] of proxies.entries()) {
      fs.writeFileSync(join(desk.home, '.ssh/config'), `Host server\n${proxy}\n`);
      const noPassword = `PasswordAuthentication no\nKbdInteractiveAuthentication no`;
      addSshSettings(desk, 'Host gate', noPassword);
      const { exit, screen } = await typed('wn claim lock.md --wait 10m -- true');
      assert.equal(exit, 13, screen);
      assert.match(screen, /^Ask for access at the desk$[^]*Permission\s+denied/m);
      await eventually('the log has it', () => count(log(), 'authenticating user') > at);
      assert.equal(count(log(), 'authenticating user'), at + 1);
    }
  });

  it('ignores the settings that are meant for a shell', async () => {
    await serve();
    addSshSettings(desk, 'RequestTTY force', 'RemoteCommand tmux attach', 'StdinNull yes');
    addSshSettings(desk, 'ExitOnForwardFailure yes', `RemoteForward ${port} localhost:1`);
    await inNotes('echo one > shell.md; wn sync -m shell');
    assert.equal(atServer('shell.md'), 'one\n');
  });

  it('of a schedule gets through a jump host, after the repair that wn has printed', async () => {
    await serve();
    requireJumpHost(gate, server, [desk]);
    const { child: agent } = await desk.start('ssh-agent -D -a /run/agent', /Agent pid/);
    variables['SSH_AUTH_SOCK'] = '/run/agent';
    await inNotes('ssh-add -q');
    protectSshKey(desk);
    const { result } = JSON.parse(
      await inNotes('wn schedule --using cron --jitter 0s --commit --json || [ $? = 3 ]'),
    );
    await inNotes(/ssh-keygen[^"]*/.exec(JSON.stringify(result.warnings))![0]);
    agent.kill();
    await desk.run(`echo ${SECRET} > notes/cron.md
      env -i HOME=$HOME PATH=/usr/bin:/bin sh -c "$(crontab -l | grep 'schedule run' | cut -d ' ' -f 6-)"`);
    assert.equal(atServer('cron.md'), `${SECRET}\n`);
  });
});
