/** The warm process lives as long as its terminals, and shares the fate of a command's client. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually, textOf } from '../../support/anchor.js';
import { discard, scratch, twoDevices, type Device } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { CTRL_BACKSLASH, CTRL_C, needsShellWindow, ShellWindow } from '../support/shellWindow.js';
import { isRunning, isStopped, untilEnded, WarmProbe } from '../support/warmProbe.js';

const CTRL_Z = '\u001a';
/** On the sentence in `note.md`, this pattern would need years. */
const ENDLESS = String.raw`wn log -G '^(\w+ ?)+\.$'`;
/** Longer than the process needs to notice a closed terminal. */
const NOTICE_MS = 2_500;

/** In hundredths of a second. */
const userTimeOf = (pid: number): number =>
  Number(textOf(`/proc/${pid}/stat`).split(') ')[1]?.split(' ')[11]);

describe('the warm process and its terminals', () => {
  let folder: string;
  let probe: WarmProbe;
  let lap: Device;
  let windows: ShellWindow[];

  async function type(window: ShellWindow, line: string): Promise<string> {
    await window.run(line);
    await window.exits(0);
    return window.text.replace(/\s+/g, ' ');
  }

  /** Opens a terminal, and runs a warm command there. */
  async function open(setting = 'unset WN_KEEP_WARM'): Promise<ShellWindow> {
    const window = new ShellWindow(probe.warm(lap).with({ PAGER: 'cat' }), join(folder, 'bin'));
    windows.push(window);
    const served = probe.served.length;
    await type(window, `${setting}; wn status; wn status`);
    assert.ok(probe.served.length > served, window.text);
    return window;
  }

  /** Starts the endless search, and waits until the process with that id is in the middle of it. */
  async function search(window: ShellWindow, prefix = '', pid = () => probe.pid): Promise<void> {
    const before = userTimeOf(pid()) || 0;
    await window.run(`${prefix}${ENDLESS}`);
    await eventually('the search runs', () => userTimeOf(pid()) > before + 100);
  }

  /** Runs the command that follows, and leaves its process id for `client`. */
  const NOTING = `sh -c 'echo $$ >../client; exec "$@"' sh `;
  const client = (): number => Number(textOf(join(lap.root, '../client')));

  before(function () {
    needsShellWindow(this);
  });
  beforeEach(async () => {
    [folder, probe, windows] = [scratch(), new WarmProbe(), []];
    [, lap] = await twoDevices(folder, InProcessDevice);
    lap.write(
      'note.md',
      `${'Please call the office about the new contract '.repeat(2)}, thanks!\n`,
    );
    await lap.json(['commit', '-m', 'note']);
  });
  afterEach(async () => {
    // A cold search wouldn't notice that its terminal has closed.
    if (textOf(`/proc/${client()}/cmdline`).includes('-G')) process.kill(client(), 'SIGKILL');
    await Promise.all(windows.map((window) => window.close()));
    await probe.close();
    discard(folder);
  });

  it('ends with the last terminal that has used it, and says so', async () => {
    const [first, second] = [await open(), await open()];
    const said =
      /last scan for \d+ minutes from now, or until the terminals that used it are closed/;
    assert.match(await type(first, 'wn doctor'), /keeps the last scan for up to \d+ minutes/);
    for (const line of ['wn config', 'wn config core.keepWarm'])
      assert.match(await type(first, line), said);
    await first.close();
    await pause(NOTICE_MS);
    assert.deepEqual(probe.started.map(isRunning), [true]);
    await second.close();
    await untilEnded(probe.pid);
  });

  it('ends with a terminal whose shell lives on', async () => {
    const window = await open();
    await window.run(`trap '' HUP; echo shell $$; exec sleep 600`);
    const [, shell] = await window.shows(/shell (\d+)/);
    try {
      await window.close();
      await untilEnded(probe.pid);
    } finally {
      process.kill(Number(shell), 'SIGKILL');
    }
  });

  it('outlives its terminal if the user has chosen a time', async () => {
    await (await open('export WN_KEEP_WARM=600')).close();
    await pause(NOTICE_MS);
    assert.ok(isRunning(probe.pid));
  });

  it('stops at Ctrl-Z and continues at fg, while other commands run cold', async () => {
    const window = await open();
    await search(window);
    window.type(CTRL_Z);
    await window.exits(148);
    await eventually('the process stops', () => isStopped(probe.pid));
    await type(window, 'IMPATIENT=1 wn status');
    await window.run('fg');
    await eventually('the process continues', () => !isStopped(probe.pid));
    assert.deepEqual(probe.started.map(isRunning), [true]);
    window.type(CTRL_C);
    await window.exits(130);
  });

  for (const [name, key, exit] of [
    ['Ctrl-C', CTRL_C, 130],
    ['Ctrl-\\', CTRL_BACKSLASH, 131],
  ] as const) {
    it(`ends an endless loop at ${name}, with the screen of a cold command`, async () => {
      const window = await open();
      const screenAtKey = async (): Promise<string> => {
        const from = window.text.length;
        window.type(key);
        await window.exits(exit);
        return window.text.slice(from);
      };
      await search(window, `WN_KEEP_WARM=0 ${NOTING}`, client);
      const cold = await screenAtKey();
      await search(window);
      assert.equal(await screenAtKey(), cold);
      await untilEnded(probe.pid);
    });
  }

  for (const state of ['running', 'stopped']) {
    it(`ends an endless loop if its ${state} client is killed`, async () => {
      await search(await open(), NOTING);
      if (state === 'stopped') {
        process.kill(client(), 'SIGSTOP');
        await eventually('the process stops', () => isStopped(probe.pid));
      }
      process.kill(client(), 'SIGKILL');
      await untilEnded(probe.pid);
    });
  }
});
