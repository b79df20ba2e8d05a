/** In a real terminal: who gets the keys, and where `wn` asks. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SIGNAL_REPEAT_MS } from '../../../src/core/terminal.js';
import { eventually, textOf } from '../../support/anchor.js';
import { discard, scratch, twoDevices, type Device } from '../../support/device.js';
import { GIT_LOGIN, gitServer, whyNoGitServer } from '../../support/gitserver.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { skip } from '../../support/skip.js';
import { readLineWithTraps } from '../support/readLine.js';
import {
  CTRL_BACKSLASH,
  CTRL_C,
  CTRL_D,
  needsShellWindow,
  ShellWindow,
} from '../support/shellWindow.js';

/** Prints each signal, and ends with the line that the user types. */
const LISTENS = `for s in INT QUIT TERM; do trap "echo got $s >/dev/tty" $s; done
exec </dev/tty; ${readLineWithTraps('echo ready >/dev/tty')}`;

describe('a real terminal', () => {
  let folder: string;
  let desk: Device;
  let lap: Device;
  let window: ShellWindow;

  function program(name: string, script: string): void {
    fs.writeFileSync(join(folder, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  async function pressBothKeys(): Promise<void> {
    await window.shows(/ready/);
    window.type(CTRL_C);
    await window.shows(/got INT/);
    window.type(CTRL_BACKSLASH);
    await window.shows(/got QUIT/);
  }

  const log = async (): Promise<string> => (await desk.runJson(['log'])).stdout;

  before(function () {
    needsShellWindow(this);
  });
  beforeEach(async () => {
    folder = scratch();
    [desk, lap] = await twoDevices(folder, InProcessDevice);
    window = new ShellWindow(desk, join(folder, 'bin'));
  });
  afterEach(async () => {
    await window.close();
    discard(folder);
  });

  describe('leaves the keys to', () => {
    it('the editor, and wn is interrupted only if the editor ends by them', async () => {
      desk.write('b.md', 'b\n');
      program('edit', `${LISTENS}; echo "$line" >"$1"`);
      program('dies', 'echo ready; exec sleep 100');
      await window.run('EDITOR=dies wn commit');
      await window.shows(/ready/);
      window.type(CTRL_C);
      await window.exits(130);
      await window.run('EDITOR=edit wn commit');
      await pressBothKeys();
      window.type('a long message\n');
      await window.exits(0);
      assert.match(await log(), /a long message/);
    });

    it('the pager', async () => {
      program('page', LISTENS);
      await window.run(`PAGER='A=1 page' wn log`);
      await pressBothKeys();
      window.type('q\n');
      await window.exits(0);
    });

    it('a merge tool', async () => {
      for (const device of [desk, lap]) {
        device.write('a.md', `---\nstatus: todo\n---\none\n\n${device.name}\n\nthree\n`);
        await device.json(['commit', '-m', 'edit']);
      }
      await lap.runJson(['sync']);
      program('merge', `${LISTENS}; echo "$line" >"$1"`);
      fs.writeFileSync(join(folder, 'bin/.gitconfig'), '[mergetool "t"]\ncmd = merge $MERGED\n');
      await window.run('wn conflicts a.md --tool t');
      await pressBothKeys();
      window.type('merged\n');
      await window.exits(0);
      assert.equal(textOf(join(desk.root, 'a.md')), 'merged\n');
    });

    it('a hook, which may ask there', async () => {
      desk.write('b.md', 'b\n');
      program('check', `${LISTENS}; [ "$line" = yes ]`);
      await desk.json(['config', 'hooks.check', 'exec check']);
      for (const [answer, exit] of [
        ['no', 130],
        ['yes', 0],
      ] as const) {
        await window.run('wn commit -m checked');
        await pressBothKeys();
        window.type(`${answer}\n`);
        await window.exits(exit);
        assert.equal((await log()).includes('checked'), exit === 0);
      }
    });
  });

  it('doesn’t keep wn from ending all processes of a hook that is late', async () => {
    desk.write('b.md', 'b\n');
    await desk.json([
      'config',
      'hooks.check',
      `(trap '' TERM; exec sleep 100) & echo $! >../pid; wait`,
    ]);
    await desk.json(['config', 'hooks.timeout', '1']);
    await window.run('wn commit -m late');
    await window.exits(1);
    const stat = `/proc/${textOf(join(folder, 'pid')).trim()}/stat`;
    await eventually('it is gone', () => !/\) [^Z]/.test(textOf(stat)), 10_000);
  });

  describe('with a claimed command', () => {
    const rivalExit = async (): Promise<number | null> =>
      (await lap.runJson(['claim', 'a.md', '--ticket', join(folder, 'job'), '--as', 'rival']))
        .status;
    const signals = (): string[] => window.text.match(/got \w+/g) ?? [];

    beforeEach(async () => {
      await desk.json([
        'invite',
        '--act',
        'write,strong',
        '--via',
        desk.root,
        '--out',
        join(folder, 'job'),
      ]);
      program('apply', `${LISTENS}; echo "$line" >state.md`);
    });

    it('waits after Ctrl-C, keeps the claim, and checks and commits the work', async () => {
      await desk.json(['config', 'hooks.check', 'true']);
      await window.run('wn claim a.md --for 4s --kill-after 1ms --commit -- apply');
      await window.shows(/ready/);
      window.type(CTRL_C);
      await sleep(4_500);
      assert.equal(await rivalExit(), 14);
      window.type('saved\n');
      await window.exits(130);
      assert.deepEqual(signals(), ['got INT']);
      assert.match(await log(), /apply under the claim/);
      assert.equal(await rivalExit(), 0);
    });

    it('waits for the program of a script that Ctrl-C has ended, until a second Ctrl-C', async () => {
      program('deploy', 'sleep 100 & apply; echo on');
      await window.run('wn claim a.md --ticket ../job -- deploy');
      await window.shows(/ready/);
      window.type(CTRL_C);
      await sleep(2 * SIGNAL_REPEAT_MS);
      assert.doesNotMatch(window.text, /\[exit/);
      window.type(CTRL_C);
      await window.exits(130);
      assert.equal(await rivalExit(), 0);
    });

    it('has its time, and the claim is released, if the window closes', async () => {
      const cleanUp = 'sleep 1; echo saved >state.md; exit';
      program(
        'apply',
        `trap '' HUP; trap '${cleanUp}' TERM; echo ready; while :; do sleep 0.1; done`,
      );
      await window.run('wn claim a.md --commit -- apply');
      await window.shows(/ready/);
      await window.close();
      await eventually('the work is committed', async () => /apply under/.test(await log()));
      await eventually('the claim is free', async () => (await rivalExit()) === 0);
    });

    for (const [name, line] of [
      ['the whole job', 'kill -TERM $PPID 0'],
      ['wn alone', 'kill -TERM $PPID'],
    ]) {
      it(`gets one SIGTERM if ${name} gets one`, async () => {
        program('apply', `trap 'echo got TERM' TERM; ${line}; while :; do read line; done`);
        await window.run('wn claim a.md --kill-after 1500ms -- apply');
        await window.exits(130);
        assert.deepEqual([signals(), await rivalExit()], [['got TERM'], 0]);
      });
    }
  });

  describe('with a protected device key', () => {
    const QUESTION = /Passphrase of this device’s key:/;

    beforeEach(async () => {
      await window.run('wn id --passphrase --json | cat');
      await window.answer(/New passphrase:/, 'sésame');
      await window.answer(/Repeat it:/, 'sésame');
      await window.exits(0);
    });

    it('is where wn asks once, whatever is redirected', async () => {
      await window.run('N=$(wn claim a.md --get token 2>&1 </dev/null) && echo "token=$N"');
      await window.answer(QUESTION, 'wrong');
      await window.answer(/Try again:/, 'sésame');
      await window.shows(/token=\d+\r/);
      await window.exits(0);
      assert.doesNotMatch(window.text, /sésame/);

      desk.write('b.md', 'b\n');
      program('store', 'printf "PIN:" >&2; read -r pin; echo "$pin"');
      await window.run('echo piped | WN_PASSPHRASE_COMMAND=store wn commit -F - | cat');
      await window.answer(/PIN:/, 'sésame');
      await window.exits(0);
      assert.match(await log(), /piped/);
    });

    it('lets Ctrl-C and Ctrl-D end the question', async () => {
      for (const key of [CTRL_C, CTRL_D]) {
        await window.run('wn claim a.md </dev/null');
        await window.shows(QUESTION);
        window.type(key);
        await window.exits(130);
      }
    });

    it('gets no question from CI, a background job, or a batch', async () => {
      for (const line of [
        'CI=1 wn claim a.md',
        'wn claim a.md & wait $!',
        'echo claim a.md | wn batch',
      ]) {
        await window.run(line);
        await window.shows(/there is no passphrase/);
        await window.shows(/\[exit [1-9]/);
      }
    });
  });

  it('is where Git asks once for a host’s password, also in a pipe', async function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    const server = await gitServer(join(folder, 'git'), { login: GIT_LOGIN });
    const [name = '', password = ''] = GIT_LOGIN.split(':');
    try {
      await desk.json(['remote', 'add', 'host', server.create('w.git')]);
      await window.run('set -o pipefail; wn sync </dev/null 2>&1 | cat');
      await window.answer(/Username for/, name);
      await window.answer(/Password for/, password);
      await window.exits(0);
      // Once the host decides, a claim logs in before and after its command.
      for (const line of [
        'wn anchors add host',
        'wn claim a.md --timeout 3s --commit -- touch b.md',
      ]) {
        await window.run(`${line} | cat`);
        await window.answer(/Username for/, name);
        if (line.includes('--timeout')) await sleep(3_500);
        await window.answer(/Password for/, password);
        await window.exits(0);
      }
    } finally {
      await server.close();
    }
  });
});
