/** Drives the real `sqlite3` program. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

/** Opens the database, runs `sql`, and closes it. Returns the printed lines. */
export function query(file: string, sql: string): string[] {
  const printed = execFileSync('sqlite3', [file, sql], { encoding: 'utf8' });
  return printed.split('\n').slice(0, -1);
}

/** A process that stays, and ends at its first error. */
export class SqliteShell {
  private readonly child = spawn('sqlite3', ['-bail'], { stdio: ['pipe', 'pipe', 'inherit'] });
  private readonly lines = createInterface(this.child.stdout)[Symbol.asyncIterator]();
  private readonly closed = once(this.child, 'close');

  /** Resolves once the commands have succeeded. */
  async run(...commands: readonly string[]): Promise<void> {
    this.child.stdin.write([...commands, '.print done', ''].join('\n'));
    for (let line = await this.lines.next(); line.value !== 'done'; line = await this.lines.next())
      assert.ok(line.done !== true, `sqlite3 failed at: ${commands.join(' ')}`);
  }

  open(file: string): Promise<void> {
    return this.run(`.open '${file}'`, '.timeout 5000');
  }

  close(): Promise<void> {
    return this.open(':memory:');
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.closed;
  }
}
