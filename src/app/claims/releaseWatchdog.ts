/**
 * Releases the claims of a server that was killed. Clients give a server as little as half a second
 * to end, and a release through a bucket or a Git host takes longer.
 */
import type { ChildProcess } from 'node:child_process';
import type { Context } from '../workspace/context.js';
import { spawn } from '../../node/system/childProcess.js';

/**
 * Reads lines of tokens until the server's end closes the pipe. Then it runs its arguments once for
 * each token of the last line. `wn release` refuses a token whose claim is over.
 */
const SCRIPT = `
let tokens = [];
require('node:readline').createInterface({ input: process.stdin })
  .on('line', (line) => (tokens = JSON.parse(line)))
  .on('close', () => tokens.forEach((token) => require('node:child_process').spawnSync(
    process.execPath, [...process.argv.slice(1), String(token)], { windowsHide: true })));
`;

export class ReleaseWatchdog {
  private child: ChildProcess | null = null;

  constructor(
    private readonly context: Context,
    private readonly timeoutMs: number,
  ) {}

  /** Replaces the tokens to release. The first token starts the process. */
  watch(tokens: readonly number[]): void {
    if (tokens.length > 0) this.child ??= this.start();
    this.child?.stdin?.write(`${JSON.stringify(tokens)}\n`);
  }

  /** Lets the process release what is left, and end. */
  close(): void {
    this.child?.stdin?.end();
  }

  /** If the process fails, the claims of a killed server still run out. */
  private start(): ChildProcess {
    const { cwd, env } = this.context;
    const release = [process.argv[1] ?? '', 'release', `--timeout=${this.timeoutMs}ms`, '--token'];
    const child = spawn(process.execPath, ['-e', SCRIPT, '--', ...release], {
      cwd,
      env,
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
      windowsHide: true,
    });
    for (const source of [child, child.stdin]) source.on('error', () => undefined);
    child.unref();
    return child;
  }
}
