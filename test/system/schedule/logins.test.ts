/** Schedules whose runs can't log in, with real sshd, agents and crontab. Each test follows the hints. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { discard, scratch } from '../../support/device.js';
import { ROOT } from '../../support/program.js';
import { skip } from '../../support/skip.js';
import { createHosts, whyNoHosts, type Host } from '../support/hosts.js';
import { Network } from '../support/namespaces.js';

const SCHEDULE = 'wn schedule --every 15m --jitter 0s --tolerate 0 --commit';
/** Runs the table's line as cron does. The daemon would wait for its minute. */
const CRON_RUN = `line=$(crontab -l | tail -n 1 | cut -d ' ' -f 6-); cd; env -i HOME="$HOME" PATH=/usr/bin:/bin sh -c "$line"`;

describe('a schedule on a host', function () {
  this.timeout(240_000);
  let top: string;
  let network: Network;
  let desk: Host;
  let server: Host;
  /** The variables of the user's current login. */
  let shell: Record<string, string>;
  let notes = 0;

  const type = (line: string) => desk.run(`cd ~/notes; ${line}`, shell);
  const attempt = (line: string) => desk.attempt(`cd ~/notes; ${line}`, shell);
  const commandIn = (hint: string): string => hint.trim().split(': ').at(-1)!;
  const repairIn = (stderr: string): string => commandIn(/^repair: .*/m.exec(stderr)![0]);

  async function diagnosis(): Promise<{ level: string; message: string; repair: string }> {
    const { findings } = JSON.parse((await attempt('wn doctor --json')).stdout).result;
    return findings.find(({ check }: { check: string }) => check === 'schedule');
  }

  async function doesCronSync(): Promise<boolean> {
    const name = `note-${++notes}.md`;
    await attempt(`echo new > ${name}; ${CRON_RUN}`);
    return fs.existsSync(join(server.home, 'notes', name));
  }

  /** Starts an agent that alone has the user's key. Returns the logout, which ends its open logins too. */
  async function logIn(day: string): Promise<() => Promise<void>> {
    fs.rmSync(join(desk.home, '.ssh/id_ed25519'), { force: true });
    const { child } = await desk.start(`ssh-agent -D -a /run/${day}`, /Agent pid/);
    shell = { SSH_AUTH_SOCK: `/run/${day}` };
    await type(`ssh-add ${top}/user-key`);
    return async () => {
      child.kill();
      await once(child, 'exit');
      await type('rm -rf /run/user/*');
      shell = {};
    };
  }

  beforeEach(async function () {
    const why = whyNoHosts();
    if (why !== null) skip(this, why);
    [top, network, shell] = [scratch(), new Network(), {}];
    [desk, server] = [...createHosts(network, top, ['desk', 'server']).values()] as [Host, Host];
    await server.startSshd();
    await desk.run('mkdir notes; cd notes; wn init; wn clone . server:notes');
  });

  afterEach(() => {
    network?.close();
    if (top) discard(top);
  });

  it('warns of an agent that ends, and the key that it suggests outlives the login', async () => {
    const logOut = await logIn('monday');
    const { stderr, exit } = await attempt(SCHEDULE);
    assert.equal(exit, 3);
    assert.match(stderr, /^warning: scheduled runs log in at origin only through your ssh agent/);
    await type(repairIn(stderr));
    await logOut();
    assert.equal(await doesCronSync(), true);
    await type('wn schedule --remove');
    assert.deepEqual(fs.readdirSync(join(desk.home, '.config/wn/schedules')), []);
  });

  it('gets a key for a Git host too, which the user adds there', async () => {
    await server.run('git init -q --bare hub.git');
    await type('wn remote remove origin; wn remote add hub root@server:hub.git');
    const logOut = await logIn('monday');
    const { stderr } = await attempt(SCHEDULE);
    const [, keygen, key, again] =
      /passphrase: (.*); add (\S+) at hub .*then: (.*)/.exec(stderr) ?? [];
    await type(`${keygen}; ssh server 'cat >> .ssh/authorized_keys' < ${key}`);
    assert.doesNotMatch((await attempt(again!)).stderr, /warning:/);
    await logOut();
    await type(`echo new > hub.md; ${CRON_RUN}`);
    assert.notEqual(await server.run('git -C hub.git branch'), '');
  });

  it('is reported once its agent has ended, though a sync by hand works, and the repair ends the pause', async () => {
    const logOut = await logIn('monday');
    await attempt(SCHEDULE);
    assert.equal((await diagnosis()).level, 'ok');
    await logOut();
    await logIn('tuesday');
    assert.equal(await doesCronSync(), false);
    await type('wn sync');
    const { level, message, repair } = await diagnosis();
    assert.equal(level, 'problem');
    assert.match(message, /^scheduled runs can’t log in at origin: .*Permission denied/);
    assert.equal(await doesCronSync(), false);
    // Tuesday's agent will end, too.
    assert.equal((await attempt(repair)).exit, 3);
    assert.equal(await doesCronSync(), true);
    assert.equal((await diagnosis()).level, 'ok');
  });

  it('syncs again once a login that failed in the terminal, too, is repaired', async () => {
    await type(`${SCHEDULE}; mv ~/.ssh/id_ed25519 ~/key; rm -rf /run/user/*`);
    assert.equal(await doesCronSync(), false);
    const { level, message, repair } = await diagnosis();
    assert.equal(level, 'problem');
    assert.equal(message, 'scheduled runs can’t log in at origin either');
    assert.match(repair, /^repair origin for this terminal, then: /);
    await type(`mv ~/key ~/.ssh/id_ed25519; ${commandIn(repair)}`);
    assert.equal(await doesCronSync(), true);
    assert.equal((await diagnosis()).level, 'ok');
  });

  it('is not excused by a login that the user’s ssh keeps open', async () => {
    const config = 'ControlMaster auto\nControlPath /run/shared\nControlPersist 10m\n';
    fs.writeFileSync(join(desk.home, '.ssh/config'), config);
    await type('ssh server true; rm ~/.ssh/id_ed25519');
    const { stderr, exit } = await attempt(SCHEDULE);
    assert.equal(exit, 3);
    assert.match(stderr, /^warning: scheduled runs can’t log in at origin/);
    assert.equal((await diagnosis()).level, 'problem');
    await type(`${repairIn(stderr)}; ssh -O exit server`);
    assert.equal(await doesCronSync(), true);
  });

  it('warns of each login that fails or hangs, unless the network has failed', async () => {
    const config =
      'Host proxied\nProxyCommand no-such-proxy\nHost odd\nHostName server\nCiphers 3des-cbc\n';
    fs.writeFileSync(join(desk.home, '.ssh/config'), config);
    await type(`wn remote set-url origin nobody@server:notes
      wn remote add slow server:notes --serve-command 'sh -c "cat > /dev/null"'
      wn remote add proxied proxied:notes; wn remote add odd odd:notes
      wn remote add away ssh://server:23/notes; wn remote add hub http://127.0.0.1:1/hub.git
      wn remote add nas sftp://server:24/notes`);
    const { stderr } = await attempt(SCHEDULE);
    assert.match(stderr, /can’t log in at origin: .*Permission denied/);
    assert.match(stderr, /may fail at slow: .*didn’t end within/);
    assert.match(stderr, /may fail at proxied: .*no-such-proxy/);
    assert.match(stderr, /may fail at odd: .*no matching cipher/);
    assert.doesNotMatch(stderr, / at (away|hub|nas)/);
  });

  it('is reported if its own variables or its own wn are broken', async () => {
    const otherWn = join(top, 'other/wn.js');
    fs.mkdirSync(join(otherWn, '..'));
    fs.symlinkSync(join(ROOT, 'bin/wn.js'), otherWn);
    for (const [breakIt, message] of [
      [`WN_SSH_COMMAND='ssh -p 23' ${SCHEDULE}`, /can’t reach origin: .*Connection refused/],
      [`${SCHEDULE}; echo '{' | tee ~/.config/wn/schedules/*.json`, /can’t start: .*variables/],
      [
        `${otherWn} ${SCHEDULE.slice(3)}; rm ${otherWn}; echo 'require("./load")' > ${otherWn}`,
        /can’t start: .*Cannot find module/,
      ],
      [`${SCHEDULE}; crontab -l | sed 's/^/# /' | crontab -`, /cron doesn’t run the schedule/],
    ] as const) {
      await type(breakIt);
      const finding = await diagnosis();
      assert.match(finding.message, message);
      await type(commandIn(finding.repair));
      assert.equal(await doesCronSync(), true);
    }
  });

  it('says that no cron daemon runs, and how to start it', async () => {
    // In a process namespace, so that no other daemon shows.
    const script = `${SCHEDULE} 2> ~/said || echo $? > ~/exit; wn doctor > ~/before || :
      $(sed -n 's/^repair: sudo //p' ~/said); wn doctor > ~/after`;
    await desk.run(
      'cd notes; rm -f /run/crond.pid; unshare --pid --fork --mount-proc bash -ec "$SCRIPT"',
      { SCRIPT: script },
    );
    const read = (name: string): string => fs.readFileSync(join(desk.home, name), 'utf8');
    assert.equal(read('exit'), '3\n');
    assert.match(read('said'), /^warning: the cron daemon isn’t running/);
    assert.match(read('before'), /^problem +schedule +the cron daemon isn’t running/m);
    assert.match(read('after'), /^ok +schedule/m);
  });

  it('leads from a host’s changed key back to syncing', async () => {
    const known = 'echo "[server]:2222 $(cat ~/.ssh/authorized_keys)" > ~/.ssh/known_hosts';
    await server.startSshd(2222);
    await type(`${known}; wn remote set-url origin ssh://server:2222/~/notes`);
    const changed = await attempt('wn sync --json');
    await type(commandIn(JSON.parse(changed.stdout).error.hint));
    const { warnings } = JSON.parse((await attempt(`${SCHEDULE} --json`)).stdout).result;
    const [, byHand, again = ''] = /: ssh ([^:]*); then: (.*)$/.exec(warnings[0].repair) ?? [];
    await type(`ssh -o StrictHostKeyChecking=accept-new ${byHand} true; ${again}`);
    assert.equal(await doesCronSync(), true);
  });
});
