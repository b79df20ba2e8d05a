/**
 * The functions of `node:child_process`, with programs found and started in the same way on every
 * system. Each takes a program, its arguments and options, and may throw as `launch` does.
 */
import * as childProcess from 'node:child_process';
import { closeSync, openSync, readdirSync } from 'node:fs';
import { devNull } from 'node:os';
import { tryOr } from '../../core/errors.js';
import { SYSTEM } from './current.js';
import type { ProgramPlace } from './operatingSystem.js';

function portable<Start extends (...given: never[]) => unknown>(start: Start): Start {
  const launch = (
    program: string,
    words: readonly string[],
    place: ProgramPlace = {},
    ...rest: unknown[]
  ): unknown => {
    const { file, args, ...options } = SYSTEM.programs.launch(program, words, place);
    return Reflect.apply(start, undefined, [file, args, { ...place, ...options }, ...rest]);
  };
  return launch as unknown as Start;
}

export const spawn = portable(childProcess.spawn);
export const spawnSync = portable(childProcess.spawnSync);
export const execFile = portable(childProcess.execFile);
export const execFileSync = portable(childProcess.execFileSync);

/**
 * Starts a program that outlives this process, and ignores a failure to start. It gets none of our
 * caller's descriptors: with `( flock 200 && wn sync ) 200>FILE`, it would hold that lock for good.
 */
export function spawnInBackground(
  program: string,
  words: readonly string[],
  { output = 'ignore', ...place }: ProgramPlace & { readonly output?: number | 'ignore' },
): void {
  const stdio: (number | 'ignore')[] = ['ignore', output, output];
  // Node.js marks only descriptors up to 15 as not to be inherited, and can't close others in a child.
  const open = tryOr([], () => readdirSync('/dev/fd').map(Number)).filter((fd) => fd > 15);
  const nothing = openSync(devNull, 'r');
  try {
    for (let fd = stdio.length; fd <= Math.max(...open); fd++)
      stdio.push(open.includes(fd) ? nothing : 'ignore');
    spawn(program, words, { ...place, stdio, detached: true, windowsHide: true })
      .on('error', () => undefined)
      .unref();
  } finally {
    closeSync(nothing);
  }
}

/** Runs a line in the system's shell. The line must use `variables` in double quotes. */
export function spawnShell(
  line: string,
  variables: Readonly<Record<string, string>>,
  options: childProcess.SpawnOptions,
): childProcess.ChildProcess {
  const env = { ...options.env };
  for (const [name, text] of Object.entries(variables))
    env[name] = SYSTEM.programs.shellVariable(text);
  return childProcess.spawn(line, { ...options, env, shell: true });
}

/**
 * Makes the shell of a line outlive Ctrl-C and Ctrl-\. Otherwise it would report a failure although
 * its program, such as an editor, has handled the key.
 */
export function outlivingKeys(line: string): string {
  return SYSTEM.programs.hasProcessGroups ? `trap : INT QUIT; ${line}` : line;
}
