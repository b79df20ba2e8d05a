/**
 * The programs that a claim, a job or a hook can run in the simulated world:
 *
 *     sleep SECONDS [WORD…]    ends after that much virtual time; the words only label the run
 *     test ! -e PATH           fails if the file exists
 *     build SECONDS            after that time, copies the files of src/ into dist/
 *     look SECONDS [fail]      notes the files of its folder and its variables in its record
 *     cat PATH…
 *     echo WORD…, true, false, exit CODE
 */
import { EventEmitter } from 'node:events';
import { cpSync, rmSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { currentProcess, type ChildRecord } from '../process.js';

export * from 'node:child_process';

class Pipe extends EventEmitter {
  unref(): void {}
}

class Child extends EventEmitter {
  pid: number | undefined;
  exitCode: number | null = null;
  signalCode: string | null = null;
  readonly stdout = new Pipe();
  readonly stderr = new Pipe();

  kill(): void {}
  unref(): void {}
}

export function spawn(
  line: string,
  words: readonly string[] | { shell: true; cwd?: string },
  options?: { cwd?: string; env?: Record<string, string> },
): Child {
  // No keys are pressed here, so a shell's traps don't matter. Nor does its umask.
  const [program = '', ...args] =
    'shell' in words ? line.replace(/^((trap|umask) [^;]*; )+/, '').split(' ') : [line, ...words];
  const child = new Child();
  const parent = currentProcess();
  // The shell that kills a command when `wn` dies. Here the parent's end does that.
  if (program === '/bin/sh') return child;
  if (
    !['sleep', 'echo', 'true', 'false', 'test', 'build', 'look', 'cat', 'exit'].includes(program)
  ) {
    const error = Object.assign(new Error(`spawn ${program} ENOENT`), { code: 'ENOENT' });
    parent.clock.after(0, () => child.emit('error', error));
    return child;
  }
  const { kernel, machine, machineClock: clock } = parent;
  const [pid, argv] = [kernel.newPid(), [program, ...args]];
  const run: ChildRecord = {
    machine,
    argv,
    startMs: clock.monotonicMs(),
    endMs: null,
    signal: null,
    ...(program === 'look' && { files: filesIn(options!.cwd!), env: options!.env! }),
  };
  const end = (code: number | null, signal: string | null): void => {
    cancel();
    kernel.signalHandlers.delete(pid);
    parent.resources.delete(child);
    Object.assign(run, { endMs: clock.monotonicMs(), signal });
    parent.clock.after(0, () => {
      Object.assign(child, { exitCode: code, signalCode: signal });
      if (program === 'echo') child.stdout.emit('data', Buffer.from(`${args.join(' ')}\n`));
      if (program === 'cat' && code === 0)
        for (const path of args) child.stdout.emit('data', readFileSync(resolve(cwd, path)));
      child.emit('exit', code, signal);
      child.emit('close', code, signal);
    });
  };
  const lastsMs = ['sleep', 'build', 'look'].includes(program) ? Number(args[0]) * 1_000 : 1;
  const cwd = ('cwd' in words && words.cwd) || options?.cwd || '/';
  const fails =
    program === 'test'
      ? existsSync(resolve(cwd, args.at(-1)!))
      : program === 'false' || (['build', 'look'].includes(program) && args.includes('fail'));
  const cancel = clock.after(lastsMs, () => {
    if (program === 'build') build(cwd, args);
    const isMissing = program === 'cat' && !args.every((path) => existsSync(resolve(cwd, path)));
    end(program === 'exit' ? Number(args[0]) : fails || isMissing ? 1 : 0, null);
  });
  child.pid = pid;
  kernel.children.push(run);
  kernel.signalHandlers.set(pid, (signal) => typeof signal === 'string' && end(null, signal));
  parent.resources.set(child, () => end(null, 'SIGKILL'));
  return child;
}

function filesIn(folder: string): Record<string, string> {
  const paths = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(folder, resolve(parentPath, name)));
  return Object.fromEntries(
    paths.sort().map((path) => [path, readFileSync(resolve(folder, path), 'utf8')]),
  );
}

/** `build SECONDS [clean] [fail] [only=FOLDER]` copies `src`, or that folder of it, to `dist`. */
function build(cwd: string, args: readonly string[]): void {
  const only = args.find((word) => word.startsWith('only='))?.slice('only='.length) ?? '';
  if (args.includes('clean')) rmSync(resolve(cwd, 'dist'), { recursive: true, force: true });
  cpSync(resolve(cwd, 'src', only), resolve(cwd, 'dist', only), {
    recursive: true,
    verbatimSymlinks: true,
  });
}
