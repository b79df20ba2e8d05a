/** `wn schedule` with stand-ins for the schedulers. The tests run each entry as its scheduler would. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { Bucket } from '../../support/bucket.js';
import { httpProxy } from '../../support/httpproxy.js';
import { onlyDocument, wn } from '../../support/program.js';
import { READ_PLIST, READ_TASK } from '../../support/schedulers.js';
import { skip, whyNo } from '../../support/skip.js';

const run = promisify(execFile);

/** Each keeps what it was given in the user's folder. */
const STAND_INS = {
  crontab: `[ "$1" = -l ] && exec cat ~/table; cat > ~/table`,
  launchctl: `case "$1 $2" in
"bootstrap gui/$(id -u)") [ ! -f ~/loaded ] && cp "$3" ~/loaded ;;
"bootout gui/$(id -u)/wn-sync-"*) rm ~/loaded ;;
"print gui/$(id -u)/wn-sync-"*) [ -f ~/loaded ] ;;
esac`,
  schtasks: `case "$1 $2" in
"/create /tn") [ "$4 $6" = "/xml /f" ] && cp "$5" ~/loaded ;;
"/delete /tn") rm ~/loaded ;;
"/query /tn") cat ~/loaded ;;
esac`,
};

describe('wn schedule on each system', function () {
  let root = '';
  let folder = '';

  const standIn = (name: string, text: string): void =>
    fs.writeFileSync(join(root, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const inFolder = (line: string, env = {}) =>
    wn(['-C', folder, ...line.split(' ')], {
      cwd: root,
      env: { HOME: root, WN_HOME: join(root, 'device'), PATH: `${root}/bin:/usr/bin:/bin`, ...env },
    });
  const result = async (line: string, env = {}) => {
    const { status, stdout } = await inFolder(`--json ${line}`, env);
    assert.equal(status, 0, stdout);
    return JSON.parse(stdout).result;
  };
  const loaded = (reader: string) =>
    JSON.parse(execFileSync('python3', ['-c', reader, join(root, 'loaded')], { encoding: 'utf8' }));
  const table = (): string => fs.readFileSync(join(root, 'table'), 'utf8');
  const asCron = () =>
    run('/bin/sh', ['-c', table().split(' ').slice(5).join(' ')], { env: {}, cwd: '/' });

  async function workspace(name: string): Promise<void> {
    folder = join(root, name);
    fs.mkdirSync(folder);
    fs.writeFileSync(join(folder, 'a.md'), 'one\n');
    await result('init');
  }

  before(function () {
    const why = whyNo('python3', '--version', 'python3');
    if (why !== null) skip(this, why);
  });
  beforeEach(() => {
    root = tempFolder();
    fs.mkdirSync(join(root, 'bin'));
    fs.writeFileSync(join(root, 'table'), '');
    for (const [name, text] of Object.entries(STAND_INS)) standIn(name, text);
  });
  afterEach(() => removeFolder(root));

  it('logs in with the profile, programs and proxy of the shell, and keeps secrets private', async () => {
    await workspace('notes');
    const bucket = await Bucket.open();
    const proxy = await httpProxy({ login: 'me:hush@1' });
    try {
      standIn('keys', `echo '{"Version":1,"AccessKeyId":"a","SecretAccessKey":"b"}'`);
      fs.writeFileSync(join(root, 'aws'), '[profile notes]\ncredential_process = keys\n');
      await result(`remote add origin ${bucket.address}`);
      const { items } = await result('schedule --commit --jitter 0', {
        AWS_PROFILE: 'notes',
        AWS_CONFIG_FILE: 'aws',
        HTTP_PROXY: `http://me:hush%401@127.0.0.1:${proxy.port}`,
        NODE_EXTRA_CA_CERTS: '/dev/null',
        UNRELATED: 'x',
      });
      const { file, names } = items[0].variables;
      assert.deepEqual(names, ['AWS_CONFIG_FILE', 'AWS_PROFILE', 'HOME', 'HTTP_PROXY', 'PATH']);
      assert.doesNotMatch(table() + JSON.stringify(items), /hush/);
      assert.match(table(), / NODE_EXTRA_CA_CERTS=\/dev\/null /);
      assert.equal(fs.statSync(file).mode & 0o777, 0o600);
      assert.deepEqual({ ...(await asCron()) }, { stdout: '', stderr: '' });
      assert.ok(proxy.asked.length > 0);

      const stored = fs.readFileSync(file, 'utf8');
      assert.equal((await inFolder('schedule --every 7m')).status, 2);
      assert.equal(fs.readFileSync(file, 'utf8'), stored);
      fs.writeFileSync(file, '{');
      await assert.rejects(
        asCron(),
        /variables can’t be read[^]*run wn -C \S+\/notes schedule as you did/,
      );
      const temporary = { AWS_ACCESS_KEY_ID: 'hush', AWS_SESSION_TOKEN: 'hush' };
      const { stdout } = await inFolder('schedule', temporary);
      assert.match(stdout, /doesn’t keep AWS_ACCESS_KEY_ID, AWS_SESSION_TOKEN/);
      assert.doesNotMatch(fs.readFileSync(file, 'utf8'), /hush/);
      await result('schedule --remove');
      assert.equal(fs.existsSync(file), false);
    } finally {
      proxy.close();
      bucket.close();
    }
  });

  describe('with a umask', () => {
    const START: Record<string, () => Promise<unknown>> = {
      cron: asCron,
      systemd: () => {
        const units = join(root, '.config/systemd/user');
        const name = fs.readdirSync(units).find((each) => each.endsWith('.service'))!;
        const unit = fs.readFileSync(join(units, name), 'utf8');
        const [, variables, command] = /^Environment=(.*)\nExecStart=(.*)$/m.exec(unit)!;
        return run('/bin/sh', ['-c', `env ${variables} ${command}`], { env: {} });
      },
      launchd: () => {
        const { ProgramArguments: words, EnvironmentVariables: env } = loaded(READ_PLIST);
        return run(words[0], words.slice(1), { env });
      },
      schtasks: () => {
        const [, program = '', script = ''] = /"(.*)" "(.*)"$/.exec(loaded(READ_TASK).Arguments)!;
        return run(program, [script], { env: {} });
      },
    };

    function under<Result>(umask: number, action: () => Promise<Result>): Promise<Result> {
      const before = process.umask(umask);
      return action().finally(() => process.umask(before));
    }
    const schedule = (using: string, umask: number) =>
      under(umask, () =>
        result(`schedule --using ${using} --jitter 0`, { XDG_CONFIG_HOME: join(root, '.config') }),
      );
    async function modesAfterRun(using: string, umask: number): Promise<string[]> {
      await under(umask, START[using]!);
      const modeOf = (path: string): number => fs.statSync(join(folder, path)).mode & 0o777;
      return ['new', 'new/b.md'].map((path) => modeOf(path).toString(8));
    }

    beforeEach(async () => {
      standIn('systemctl', 'exit 0');
      standIn('loginctl', 'echo Linger=yes');
      await workspace('desk');
      await result(`clone ${folder} ${root}/lap`);
      await result('new new/b.md');
      folder = join(root, 'lap');
    });

    for (const using of Object.keys(START))
      it(`keeps the group’s right to write under ${using}`, async () => {
        await schedule(using, 0o002);
        assert.deepEqual(await modesAfterRun(using, 0o022), ['775', '664']);
      });

    it('takes that of the last wn schedule, also a stricter one', async () => {
      await schedule('cron', 0o002);
      await schedule('cron', 0o077);
      assert.deepEqual(await modesAfterRun('cron', 0o022), ['700', '600']);
    });

    it('yields to one in the crontab’s line', async () => {
      await schedule('cron', 0o002);
      fs.writeFileSync(join(root, 'table'), table().replace('/usr/bin/env', 'umask 027; $&'));
      assert.deepEqual(await modesAfterRun('cron', 0o022), ['750', '640']);
    });

    it('refuses a damaged one, and takes the scheduler’s if none is stored, as by 0.6.0', async () => {
      const { file } = (await schedule('cron', 0o002)).items[0].variables;
      const { HOME, PATH } = JSON.parse(fs.readFileSync(file, 'utf8'));
      fs.writeFileSync(file, JSON.stringify({ HOME, PATH, umask: '089' }));
      await assert.rejects(asCron(), /variables can’t be read/);
      fs.writeFileSync(file, JSON.stringify({ HOME, PATH }));
      assert.deepEqual(await modesAfterRun('cron', 0o027), ['750', '640']);
    });
  });

  const AWKWARD = `it's "ü" <a> &amp; %PATH% $HOME \\`;

  it('has launchd load an agent that commits, and replaces and removes it', async () => {
    await workspace(AWKWARD);
    await result('schedule --using launchd');
    const { items } = await result('schedule --using launchd --every 90s --jitter 1s --commit');
    const [{ every, jitter, active, here, at, log }] = items;
    assert.deepEqual([every, jitter, active, here], ['90s', '1s', true, true]);
    const plist = loaded(READ_PLIST);
    assert.equal(at, join(root, 'Library/LaunchAgents', `${plist.Label}.plist`));
    assert.deepEqual([plist.StartInterval, plist.StandardErrorPath], [90, log]);
    await result(`remote add drive file:${root}/drive`);
    const [program, ...args] = plist.ProgramArguments;
    await run(program, args, { env: plist.EnvironmentVariables, cwd: '/' });
    assert.match((await inFolder('show a.md')).stdout, /one/);
    assert.equal((await result('schedule --remove')).removed, 1);
    assert.deepEqual([at, join(root, 'loaded')].filter(fs.existsSync), []);
    standIn('launchctl', 'exit 125');
    assert.match((await inFolder('schedule --using launchd')).stdout, /launchd doesn’t run it now/);
  });

  it('gives Windows a task that commits and logs failures, and removes it', async () => {
    await workspace(AWKWARD);
    await result(`remote add gone ${root}/gone`);
    const line = 'schedule --using schtasks --every 90s --jitter 0 --tolerate 0 --commit';
    const [{ every, active, here, log }] = (await result(line)).items;
    assert.deepEqual([every, active, here], ['90s', true, true]);
    const task = loaded(READ_TASK);
    assert.deepEqual([task.Interval, task.Description], ['PT1M30S', `wn sync of ${folder}`]);
    const [, program = '', script = ''] = /^--headless "(.*)" "(.*)"$/.exec(task.Arguments) ?? [];
    await assert.rejects(run(program, [script], { env: {}, cwd: '/' }), { code: 15, stderr: '' });
    assert.match(fs.readFileSync(log, 'utf8'), /gone/);
    assert.match((await inFolder('show a.md')).stdout, /one/);

    standIn('schtasks', '[ "$1" = /query ] || { echo "ERROR: Access is denied." >&2; exit 1; }');
    for (const refused of ['schedule --using schtasks', 'schedule --remove']) {
      const { error } = onlyDocument((await inFolder(`--json ${refused}`)).stdout);
      assert.equal(error?.message, 'the Task Scheduler refused: ERROR: Access is denied.');
    }
    standIn('schtasks', STAND_INS.schtasks);
    assert.equal((await result('schedule --remove')).removed, 1);
    assert.deepEqual([script, log, join(root, 'loaded')].filter(fs.existsSync), []);
  });
});
