/** Starts `child.ts` and reads its output. */
import { execFileSync, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const CHILD = fileURLToPath(new URL('child.ts', import.meta.url));
const LOADER = new URL('../support/typescript.mjs', import.meta.url).href;

export interface Child {
  readonly process: ChildProcess;
  /** The next value that it prints; undefined at its end. */
  next(): Promise<unknown>;
  /** Kills it with SIGKILL, and resolves once it is gone. */
  kill(): Promise<void>;
}

/** Runs it to its end while this process does nothing else. */
export function runChild(what: string, root: string): void {
  execFileSync(process.execPath, ['--import', LOADER, CHILD, what, root]);
}

/** `before` is a command that runs it, such as strace. */
export function startChild(what: string, root: string, before: readonly string[] = []): Child {
  const [command = '', ...args] = [
    ...before,
    process.execPath,
    '--import',
    LOADER,
    CHILD,
    what,
    root,
  ];
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  return {
    process: child,
    async next() {
      const line = await lines.next();
      return line.done === true ? undefined : (JSON.parse(line.value) as unknown);
    },
    async kill() {
      child.kill('SIGKILL');
      await gone;
    },
  };
}
