/** The service of `wn up`, with stand-ins for the managers, and for `wn` itself. */
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { lastingPath } from '../../../src/app/schedule/systemJob.js';
import {
  installService,
  removeService,
  storeLoginVariables,
  untilUpgrade,
  withLoginVariables,
} from '../../../src/app/up/service.js';
import { printText } from '../../../src/core/phrase.js';
import { memoryContext } from '../../cli/memory.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { SimClock } from '../../sim/clock.js';
import { READ_PLIST, READ_TASK } from '../../support/schedulers.js';
import { eventually } from '../../support/anchor.js';
import { skip, whyNo } from '../../support/skip.js';

/** Is killed at its first start, and ends well at its second. */
const CRASHES_ONCE = `const fs = require('node:fs');
const file = process.env.WN_HOME + '/starts';
const isFirst = !fs.existsSync(file);
fs.appendFileSync(file, process.argv.slice(2).join(' ') + '\\n');
if (isFirst) process.kill(process.pid, 'SIGKILL');`;
const TWO_STARTS = 'up --service\nup --service\n';

describe('the service of wn up', function () {
  const script = process.argv[1]!;
  let [root, home] = ['', ''];

  const read = (file: string): string => (fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '');
  const standIn = (name: string, text = ''): void =>
    fs.writeFileSync(join(root, 'bin', name), `#!/bin/sh\necho "$*" >> ~/calls\n${text}\n`, {
      mode: 0o755,
    });
  /** The calls since the last look, without the hash in the service's name. */
  function calls(): string[] {
    const text = read(join(root, 'calls'));
    fs.writeFileSync(join(root, 'calls'), '');
    return text
      .replace(/--user --quiet |-[0-9a-f]{16}/g, '')
      .trim()
      .split('\n');
  }
  const context = (WN_SERVICE: string, env = {}) =>
    memoryContext({
      env: { HOME: root, WN_HOME: home, PATH: `${root}/bin:/usr/bin:/bin`, WN_SERVICE, ...env },
    });
  const parsed = (reader: string) =>
    JSON.parse(execFileSync('python3', ['-c', reader, join(root, 'loaded')], { encoding: 'utf8' }));
  async function untilStartedTwice(): Promise<void> {
    while (read(join(home, 'starts')) !== TWO_STARTS) await sleep(50);
  }

  before(function () {
    const why =
      whyNo('python3', '--version', 'python3') ?? whyNo('systemd-analyze', '--version', 'systemd');
    if (why !== null) skip(this, why);
  });
  beforeEach(() => {
    root = tempFolder();
    home = join(root, `it's "ü" <a> & 100% $HOME`);
    fs.mkdirSync(join(root, 'bin'));
    for (const name of ['systemctl', 'loginctl', 'launchctl', 'schtasks']) standIn(name);
    process.argv[1] = join(root, 'wn.cjs');
    fs.writeFileSync(process.argv[1], CRASHES_ONCE);
  });
  afterEach(() => {
    process.argv[1] = script;
    removeFolder(root);
  });

  it('is a unit that systemd accepts, and that a second wn up leaves running', async () => {
    const desktop = context('systemd', { DISPLAY: ':0' });
    assert.deepEqual(await installService(desktop), { kind: 'systemd' });
    assert.deepEqual(calls().slice(1), [
      'daemon-reload',
      'enable wn-up.service',
      'restart wn-up.service',
    ]);
    await installService(desktop);
    assert.equal(calls().at(-1), 'start wn-up.service');
    const folder = join(root, '.config/systemd/user');
    const unit = join(folder, fs.readdirSync(folder)[0]!);
    assert.match(read(unit), /^Restart=on-failure$/m);
    const { status, stderr } = spawnSync(
      'systemd-analyze',
      ['verify', '--man=no', '--user', unit],
      {
        encoding: 'utf8',
        env: { ...process.env, XDG_RUNTIME_DIR: root },
      },
    );
    assert.deepEqual([status, stderr], [0, '']);
    await removeService(desktop);
    assert.deepEqual([calls()[0], fs.existsSync(unit)], ['disable --now wn-up.service', false]);
  });

  it('lingers on a server, or says how to', async () => {
    const note = async () => (await installService(context('systemd'))).note;
    assert.match(printText((await note())!), /also run while you are logged out/);
    assert.match(calls().at(-1)!, /enable-linger \d+$/);
    standIn('loginctl', 'exit 1');
    assert.match(
      printText((await note())!),
      /only while you are logged in.*sudo loginctl enable-linger/,
    );
    standIn('loginctl', 'echo Linger=yes');
    assert.equal(await note(), undefined);
  });

  it('is an agent that launchd restarts after a failure', async () => {
    standIn('launchctl', '[ "$1" != bootstrap ] || cp "$3" ~/loaded');
    assert.deepEqual(await installService(context('launchd')), { kind: 'launchd' });
    const { KeepAlive, ProgramArguments, EnvironmentVariables } = parsed(READ_PLIST);
    assert.deepEqual(
      [KeepAlive, ProgramArguments.slice(2), EnvironmentVariables],
      [{ SuccessfulExit: false }, ['up', '--service'], { WN_HOME: home }],
    );
    assert.equal(parsed(READ_PLIST).MaterializeDatalessFiles, true);
    calls();
    await installService(context('launchd'));
    await removeService(context('launchd'));
    assert.deepEqual(
      calls().map((call) => call.split(' ')[0]),
      ['kickstart', 'bootout'],
    );
    assert.deepEqual(fs.readdirSync(join(root, 'Library/LaunchAgents')), []);
  });

  it('is a task of Windows without a window or a time limit, which restarts after a crash', async () => {
    standIn('schtasks', '[ "$1" != /create ] || cp "$5" ~/loaded');
    const windows = context('windows', { USERDOMAIN: 'R&D', USERNAME: 'ann' });
    assert.deepEqual(await installService(windows), { kind: 'windows' });
    assert.equal(calls().at(-1), '/run /tn wn-up');
    const { UserId, ExecutionTimeLimit, Arguments } = parsed(READ_TASK);
    assert.deepEqual([UserId, ExecutionTimeLimit], ['R&D\\ann', 'PT0S']);
    const [, program = '', task = ''] = /^--headless "(.*)" "(.*)"$/.exec(Arguments) ?? [];
    execFileSync(program, [task], { env: {} });
    assert.equal(read(join(home, 'starts')), TWO_STARTS);
    await removeService(windows);
    assert.deepEqual(
      [calls(), fs.existsSync(task)],
      [['/end /tn wn-up', '/delete /tn wn-up /f'], false],
    );
  });

  it('ends on Windows even if the scheduler ends only the task’s top process', async () => {
    standIn('schtasks', '[ "$1" != /create ] || cp "$5" ~/loaded');
    const job = `process.on('SIGTERM', () => process.exit(console.log('ended')));
      console.log('started');
      setTimeout(() => {}, 30_000);`;
    fs.writeFileSync(process.argv[1]!, job);
    await installService(context('windows'));
    const words = /^--headless "(.*)" "(.*)"$/.exec(parsed(READ_TASK).Arguments)!.slice(1);
    const top = spawn('sh', ['-c', '"$0" "$1" & wait', ...words], { stdio: 'ignore' });
    await eventually('the start', () => read(join(home, 'up/log')) === 'started\n');
    top.kill('SIGKILL');
    await eventually('the end', () => read(join(home, 'up/log')) === 'started\nended\n');
  });

  it('is a detached process that restarts after a crash, where systemd doesn’t run', async () => {
    standIn('systemctl', 'exit 1');
    const { kind, note } = await installService(context('systemd'));
    assert.deepEqual([kind, fs.existsSync(join(root, '.config'))], ['detached', false]);
    assert.match(printText(note!), /ends when this machine restarts/);
    await untilStartedTwice();
  });

  it('gives each workspace the login of the shell in which it came up', async () => {
    const login = { AWS_PROFILE: 'work', GH_TOKEN: 'secret', HTTPS_PROXY: 'http://127.0.0.1:9' };
    await storeLoginVariables(context('', login), '/work');
    const temporary = context('', { AWS_ACCESS_KEY_ID: 'a', AWS_SESSION_TOKEN: 'b' });
    assert.match(printText((await storeLoginVariables(temporary, '/notes'))!), /these keys expire/);
    const before = { ...process.env };
    const loginOf = (folder: string) =>
      Object.keys(withLoginVariables(context(''), folder).env).filter(
        (name) => name in login || name.startsWith('AWS_'),
      );
    const names = [loginOf('/work'), loginOf('/notes')];
    process.env['PATH'] = before['PATH'];
    assert.deepEqual(names, [Object.keys(login), []]);
    assert.deepEqual({ ...process.env }, before);
  });

  it('names the Node.js that Homebrew keeps after an upgrade', () => {
    const versioned = join(root, 'Cellar/node/22.1.0/node');
    fs.mkdirSync(join(versioned, '..'), { recursive: true });
    fs.writeFileSync(versioned, '');
    assert.equal(lastingPath(versioned), versioned);
    fs.mkdirSync(join(root, 'opt'));
    fs.symlinkSync('../Cellar/node/22.1.0', join(root, 'opt/node'));
    assert.equal(lastingPath(versioned), join(root, 'opt/node/node'));
  });

  it('names the link that pnpm points at the newest version', () => {
    for (const store of ['global/.pnpm', 'project/node_modules/.pnpm']) {
      const versioned = join(root, store, 'wn@0.1.0/node_modules/wn');
      const modules = join(root, store.split('/')[0]!, 'node_modules');
      for (const folder of [versioned, modules]) fs.mkdirSync(folder, { recursive: true });
      fs.symlinkSync(versioned, join(modules, 'wn'));
      assert.equal(lastingPath(versioned), join(modules, 'wn'));
    }
  });

  it('ends for an upgrade only when the new program is whole', async () => {
    const clock = new SimClock();
    const versions = ['old', 'old', null, null, 'half', 'new', 'new', 'unread'];
    const upgraded = untilUpgrade(memoryContext({ clock }), () => versions.shift() ?? null);
    await clock.advance(60_000);
    assert.deepEqual([await upgraded, versions], [true, ['unread']]);
  });
});
