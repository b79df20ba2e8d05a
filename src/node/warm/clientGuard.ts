/**
 * Makes the warm process share the fate of its client while a command runs. A stopped client (Ctrl-Z)
 * stops the process, and a dead one (Ctrl-\, `kill -9`) kills it. A small shell does that, because the
 * process can't act in an endless loop, or while it is stopped.
 */
import type { ChildProcess } from 'node:child_process';
import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { spawn } from '../system/childProcess.js';
import { SYSTEM } from '../system/current.js';

/** Each write replaces the whole line, so the file is never cut short. */
const LINE_CHARS = 16;

export class ClientGuard {
  private readonly running: { readonly shell: ChildProcess; readonly fd: number } | null = null;

  /** `folder` is private and local. `onLost` is called when the shell has ended, or can't start. */
  constructor(folder: string, onLost: () => void) {
    const file = join(folder, `client-${process.pid}`);
    const [program, ...words] = SYSTEM.programs.guardCommand(process.pid, file) ?? [];
    if (program === undefined) return;
    const fd = openSync(file, 'w', 0o600);
    const shell = spawn(program, words, { cwd: '/', stdio: ['pipe', 'ignore', 'ignore'] });
    shell.on('error', onLost).on('exit', onLost);
    shell.stdin?.on('error', onLost);
    this.running = { shell, fd };
  }

  /** Tell the client that its command has ended only after this has resolved. */
  async during<T>(client: number, command: () => Promise<T>): Promise<T> {
    if (this.running === null) return command();
    const { shell, fd } = this.running;
    const name = (text: string): number => writeSync(fd, `${text.padEnd(LINE_CHARS)}\n`, 0);
    name(String(client));
    shell.stdin?.write('\n');
    try {
      return await command();
    } finally {
      name('');
    }
  }

  close(): void {
    if (this.running === null) return;
    closeSync(this.running.fd);
    this.running.shell.stdin?.end();
  }
}
