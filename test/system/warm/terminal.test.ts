/** In a real terminal, a user can't tell whether the warm process runs a command or hands it back. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { showDevice } from '../../../src/core/model/ids.js';
import { Placeholders } from '../../scenarios/runner/script.js';
import { eventually, textOf } from '../../support/anchor.js';
import { discard, scratch, twoDevices, type Device } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { readLineWithTraps } from '../support/readLine.js';
import { CTRL_C, needsShellWindow, ShellWindow } from '../support/shellWindow.js';
import { WarmProbe } from '../support/warmProbe.js';

/** The bars of progress that a slow command draws and erases. */
const PROGRESS = new RegExp(String.raw`[^\n]*\r\x1b\[2K`, 'g');
const COLOUR = new RegExp(String.raw`\x1b\[(\d+)m`, 'g');

describe('the warm process at a terminal', () => {
  let folder: string;
  let probe: WarmProbe;
  let desk: Device;
  let lap: Device;
  let window: ShellWindow;
  let edits = 0;

  function program(name: string, script: string): void {
    fs.writeFileSync(join(folder, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  async function type(line: string): Promise<void> {
    await window.run(line);
    await window.exits(0);
  }

  const edit = (): void => lap.write('a.md', `---\nstatus: todo\n---\nedit ${++edits}\n`);

  /** Types the line without and with the process, and compares the screens. */
  async function assertSameScreen(
    way: 'warm' | 'cold',
    line: string,
    { prepare = edit, act = async () => {}, exit = 0 }: Session = {},
  ): Promise<void> {
    const screens: string[] = [];
    for (const setting of ['export WN_KEEP_WARM=0', 'unset WN_KEEP_WARM']) {
      await prepare();
      await type(setting);
      const served = probe.served.length;
      await window.run(line);
      await act();
      await window.exits(exit);
      const screen = window.text.replace(PROGRESS, '').replace(COLOUR, '<$1>');
      screens.push(new Placeholders(folder).hide(screen));
      const wanted = setting.startsWith('unset') ? way : 'cold';
      assert.equal(probe.served.length > served ? 'warm' : 'cold', wanted, window.text);
    }
    assert.equal(screens[1], screens[0]);
  }

  interface Session {
    readonly prepare?: () => unknown;
    readonly act?: () => Promise<unknown>;
    readonly exit?: number;
  }

  before(async function () {
    needsShellWindow(this);
    [folder, probe] = [scratch(), new WarmProbe()];
    [desk, lap] = await twoDevices(folder, InProcessDevice);
    edit();
    await lap.json(['commit', '-m', 'first edit']);
    window = new ShellWindow(probe.warm(lap).with({ PAGER: 'cat' }), join(folder, 'bin'));
    await type('unset WN_KEEP_WARM');
    for (const line of ['wn status | cat', 'wn status < /dev/null', 'CI=true wn status'])
      await type(line);
    assert.deepEqual(probe.started, [], 'a pipe, a script or CI has started the process');
    await type('wn status');
    assert.equal(probe.started.length, 1, 'a command at a terminal hasn’t started the process');
  });
  after(async () => {
    await window?.close();
    await probe?.close();
    if (folder !== undefined) discard(folder);
  });

  it('shows the same colours and widths', async () => {
    await assertSameScreen('warm', 'wn commit -m edit');
    await assertSameScreen('warm', 'stty cols 40; wn show missing.md; stty cols 200');
  });

  it('hands back for the editor and for standard input', async () => {
    program('edit', 'echo ready; read -r line; echo "$line" >"$1"');
    const act = () => window.answer(/ready\r\n/, 'typed');
    await assertSameScreen('cold', 'EDITOR=edit wn commit', { act });
    await assertSameScreen('cold', 'echo piped | wn commit -F -');
    const { stdout } = await lap.runJson(['log']);
    assert.deepEqual(stdout.match(/typed|piped/g), ['piped', 'piped', 'typed', 'typed']);
  });

  it('asks before it commits a file that the editor’s list didn’t show', async () => {
    program('slow', 'echo private >later.md; echo listed >"$1"');
    const act = () => window.answer(/changed too: later\.md\. Commit it as well\? \[y\/N\] /, 'n');
    const prepare = () => (edit(), fs.rmSync(join(lap.root, 'later.md'), { force: true }));
    await assertSameScreen('cold', 'EDITOR=slow wn commit', { prepare, act, exit: 1 });
    assert.match(window.text, /your message was:\r\nlisted/);
    assert.doesNotMatch((await lap.runJson(['log'])).stdout, /listed/);
    prepare();
  });

  it('hands back before its commit if the remote has a hook, so that it reports all', async () => {
    await desk.json(['config', 'hooks.arrived', 'true']);
    const prepare = async () => (edit(), await lap.json(['sync', '-m', 'before']), edit());
    await assertSameScreen('cold', 'wn sync -m hooked', { prepare });
    assert.match(window.text, /1 file changed/);
    await desk.json(['config', '--unset', 'hooks.arrived']);
  });

  it('hands back for a hook, which may ask', async () => {
    program('check', 'echo ready >/dev/tty; read -r line </dev/tty; [ "$line" = yes ]');
    await lap.json(['config', 'hooks.check', 'exec check']);
    const act = () => window.answer(/ready\r\n/, 'yes');
    await assertSameScreen('cold', 'wn commit -m checked', { act }).finally(() =>
      lap.json(['config', 'hooks.check', '--unset']),
    );
  });

  describe('with a long text', () => {
    const prepare = (): void => undefined;
    before(async () => {
      for (let at = 0; at < 4; at++) {
        lap.write(`long${at}.txt`, `line ${at}\n`.repeat(15_000));
        await lap.json(['commit', '-m', 'long']);
      }
    });

    it('gives the pager all of it, or as much as it reads', async () => {
      await assertSameScreen('warm', 'PAGER=cksum wn log -p', { prepare });
      await assertSameScreen('warm', `PAGER='head -n 1' wn log -p`, { prepare });
    });

    it('leaves Ctrl-C to the pager', async () => {
      const waits = `exec </dev/tty; ${readLineWithTraps('echo ready')}`;
      program('page', `trap "echo got it" INT; cat >/dev/null; ${waits}`);
      const act = async (): Promise<void> => {
        await window.shows(/ready\r\n/);
        window.type(CTRL_C);
        await window.answer(/got it\r\n/, 'q');
      };
      await assertSameScreen('warm', 'PAGER=page wn log -p', { prepare, act });
    });

    it('stops at Ctrl-C without a pager', async () => {
      // The log writes what it computes in 100 ms at once, and a fast machine gets through all above.
      for (let at = 0; at < 6; at++) {
        lap.write(`longer${at}.txt`, `more ${at}\n`.repeat(120_000));
        await lap.json(['commit', '-m', 'longer']);
      }
      window.typeAt(/more 5/, CTRL_C);
      await window.run('wn log -p');
      await window.exits(130);
      assert.doesNotMatch(window.text.slice(-1_000), /\+one/);
    });
  });

  it('stops at Ctrl-C while it waits for a remote', async () => {
    let calls = 0;
    const silent = createServer((socket) => ((calls += 1), socket.on('error', () => {}).resume()));
    await once(silent.listen(0, '127.0.0.1').unref(), 'listening');
    const { port } = silent.address() as AddressInfo;
    const url = `wn://${showDevice('ab'.repeat(32)).replace('did:key:', '')}@127.0.0.1:${port}`;
    await lap.json(['remote', 'add', 'far', url]);
    const act = async (): Promise<void> => {
      await eventually('wn calls', () => calls > 0);
      window.type(CTRL_C);
    };
    await assertSameScreen('warm', 'wn pull far', { prepare: () => (calls = 0), act, exit: 130 });
    silent.close();
    await lap.json(['remote', 'remove', 'far']);
    // On a busy machine, the process may have ended with the command.
    await type('wn status');
    await assertSameScreen('warm', 'wn sync -m edit', {
      prepare: async () => (await lap.json(['sync']), edit()),
    });
    assert.equal(textOf(join(desk.root, 'a.md')), textOf(join(lap.root, 'a.md')));
  });

  // Last, because the key stays protected.
  describe('with a protected key', () => {
    it('hands back what must sign', async () => {
      await type('echo sesame | wn id --passphrase');
      const act = () => window.answer(/Passphrase of this device’s key: /, 'sesame');
      await assertSameScreen('cold', 'wn commit -m locked', { act });
      await assertSameScreen('warm', 'wn status --short');
    });
  });
});
