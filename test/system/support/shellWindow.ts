/** An interactive bash in a real terminal, which util-linux's `script` provides. */
import assert from 'node:assert/strict';
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../support/anchor.js';
import type { Device } from '../../support/device.js';
import { environment, ROOT } from '../../support/program.js';
import { skip } from '../../support/skip.js';

export const [CTRL_C, CTRL_D, CTRL_BACKSLASH] = ['\u0003', '\u0004', '\u001c'];

export function needsShellWindow(context: Mocha.Context): void {
  const { stdout } = spawnSync('script', ['--version'], { encoding: 'utf8' });
  if (!String(stdout).includes('util-linux')) skip(context, 'util-linux has no script here');
}

export class ShellWindow {
  /** All that the terminal has shown since the last command line. */
  text = '';
  private readonly script: ChildProcessWithoutNullStreams;
  /** The part of `text` that `shows` has passed. */
  private seen = 0;

  /** The shell starts in the device's folder. `bin` is in its PATH, and gets a program `wn`. */
  constructor(device: Device, bin: string) {
    mkdirSync(bin, { recursive: true });
    const wn = `#!/bin/sh\nexec '${process.execPath}' '${ROOT}/bin/wn.js' "$@"\n`;
    writeFileSync(join(bin, 'wn'), wn, { mode: 0o755 });
    const line = `ulimit -c 0; stty cols 200; PS1='[exit $?]' exec bash --norc --noediting +o history`;
    const PATH = `${bin}:${process.env['PATH']}`;
    this.script = spawn('script', ['-qc', line, '/dev/null'], {
      cwd: device.root,
      env: environment({ PATH, HOME: bin, TERM: 'xterm', WN_HOME: device.home, ...device.env }),
    });
    this.script.stdout.on('data', (bytes: Buffer) => (this.text += bytes.toString()));
  }

  /** Waits for the shell's prompt, and types a command line. */
  async run(line: string): Promise<void> {
    await eventually('the shell waits', () => /\[exit \d+\]/.test(this.text));
    [this.text, this.seen] = ['', 0];
    this.type(`${line}\n`);
    await this.shows(/\n/);
  }

  type(keys: string): void {
    this.script.stdin.write(keys);
  }

  /** Types as soon as the text arrives. `shows` polls, and a fast command may have ended by then. */
  typeAt(pattern: RegExp, keys: string): void {
    const listen = (bytes: Buffer): void => {
      if (!pattern.test(bytes.toString())) return;
      this.script.stdout.off('data', listen);
      this.type(keys);
    };
    this.script.stdout.on('data', listen);
  }

  /** Waits for new text. Fails if the command ends without it. */
  async shows(pattern: RegExp): Promise<RegExpExecArray> {
    const found = await eventually(`the terminal shows ${pattern}`, () => {
      const match = pattern.exec(this.text.slice(this.seen));
      assert.ok(match !== null || !/\[exit \d+\]/.test(this.text), `no ${pattern}: ${this.text}`);
      return match;
    });
    this.seen += found.index + found[0].length;
    return found;
  }

  async answer(question: RegExp, text: string): Promise<void> {
    await this.shows(question);
    this.type(`${text}\n`);
  }

  async exits(expected: number): Promise<void> {
    const [, exit] = await this.shows(/\[exit (\d+)\]/);
    assert.equal(Number(exit), expected, this.text);
  }

  /** As when the user closes the window. */
  async close(): Promise<void> {
    if (this.script.kill('SIGKILL')) await once(this.script, 'close');
  }
}
