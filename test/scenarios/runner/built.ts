/** Runs a scenario against the built program, with a process for each command. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Machine } from '../../commands/machine.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { runScenario } from './run.js';
import type { Invocation, Printed, ScenarioHost } from './shell.js';

const PROGRAM = join(import.meta.dirname, '../../../bin/wn.js');

class BuiltHost implements ScenarioHost {
  readonly root = tempFolder();
  readonly knowsErrorCodes = false;
  /** The words of each command so far. */
  readonly lines: (readonly string[])[] = [];
  readonly #machines = new Map<string, Machine>();

  constructor(private readonly variables: Readonly<Record<string, string>>) {}

  folderOf(name: string): string {
    const machine = this.#machines.get(name) ?? new Machine(this.root, name);
    if (!this.#machines.has(name)) fs.mkdirSync(machine.folder, { recursive: true });
    this.#machines.set(name, machine);
    return machine.folder;
  }

  async wn({ machine, cwd, env, argv, redirectsStdout }: Invocation): Promise<Printed> {
    const home = this.#machines.get(machine)?.home;
    const own = { PATH: process.env['PATH'], WN_HOME: home, HOME: home, CI: 'true' };
    this.lines.push(argv);
    // One file for both streams keeps their order.
    const file = join(this.root, 'output');
    const fd = fs.openSync(file, 'w');
    const { status, stdout } = spawnSync(process.execPath, [PROGRAM, ...argv], {
      cwd,
      env: { ...own, ...this.variables, ...env },
      stdio: ['ignore', redirectsStdout ? 'pipe' : fd, fd],
    });
    fs.closeSync(fd);
    // Scenarios are written in virtual time, where no second passes between two commands.
    const output = fs.readFileSync(file, 'utf8').replace(/synced \d+s ago/g, 'synced just now');
    fs.rmSync(file);
    return { output, redirected: String(stdout ?? ''), exit: status ?? -1 };
  }

  control(directive: string): never {
    throw new Error(`@${directive} needs the simulated world`);
  }
}

/** Each command gets `variables`. Returns the words of each command. */
export async function runWithBuiltProgram(
  path: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<readonly (readonly string[])[]> {
  const host = new BuiltHost(variables);
  await runScenario(path, host).finally(() => removeFolder(host.root));
  return host.lines;
}
