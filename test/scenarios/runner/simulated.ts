/** Runs scenarios in the simulated world. */
import { skip } from '../../support/skip.js';
import { inWorld } from '../../world/load.js';
import type { SimCommand, SimWorld } from '../../world/world.js';
import { assertHelpNamesFields } from './resultFields.js';
import { runScenario, scenariosIn } from './run.js';
import {
  exitLine,
  NoShellError,
  type Invocation,
  type Printed,
  type ScenarioHost,
} from './shell.js';

/** A command that was started with `&` gets this long to print its first lines. */
const START_MS = 200;
const UNIT_MS: Readonly<Record<string, number>> = { s: 1e3, m: 6e4, h: 36e5, d: 864e5 };

function millisecondsOf(duration = ''): number {
  const ms = Number(duration.slice(0, -1)) * (UNIT_MS[duration.slice(-1)] ?? NaN);
  if (Number.isNaN(ms)) throw new Error(`${duration} is no duration in s, m, h or d`);
  return ms;
}

export class SimulatedHost implements ScenarioHost {
  readonly knowsErrorCodes = true;
  /** The commands that were started with `&` and haven't been shown to end, with what was shown. */
  readonly #background = new Map<SimCommand, number>();

  /** The answers to the next questions. Null until `@terminal`. */
  #answers: string[] | null = null;

  constructor(private readonly world: SimWorld) {}

  get root(): string {
    return this.world.root;
  }

  folderOf(machine: string): string {
    return this.world.machine(machine).folder;
  }

  async wn({
    machine,
    cwd,
    env,
    argv,
    redirectsStdout,
    isBackground,
  }: Invocation): Promise<Printed> {
    const answers = this.#answers;
    const terminal = answers && { terminal: { hasStdout: !redirectsStdout, answers } };
    const command = this.world.machine(machine).startWith({ cwd, env, ...terminal }, argv);
    if (isBackground) {
      this.#background.set(command, 0);
      await this.world.advance(START_MS);
      if (command.isRunning)
        return { exit: 0, output: this.#newOutput(command), isTerminal: answers !== null };
      this.#background.delete(command);
    }
    const { exit, failure } = await command.wait();
    const output = redirectsStdout ? command.stderr : command.output;
    return {
      exit,
      code: failure?.code,
      output,
      redirected: command.stdout,
      isTerminal: answers !== null,
    };
  }

  async control(directive: string, [first = '', second = '']: readonly string[]): Promise<string> {
    const { world } = this;
    if (directive === 'log') return this.#logLine(first, second);
    if (directive === 'advance') await world.advance(millisecondsOf(first));
    else if (directive === 'terminal') this.#answers = first === 'off' ? null : [];
    else if (directive === 'answer') this.#answers!.push(first);
    else if (directive === 'cut') world.network.cut(first, second);
    else if (directive === 'heal') world.network.heal();
    else if (directive === 'clock') world.machine(first).clock.jump(millisecondsOf(second));
    else if (directive === 'stop') await this.#startedOn(first).stop();
    else if (directive === 'wait') await this.#startedOn(first).wait();
    else if (directive === 'kill') await this.#startedOn(first).kill();
    else if (directive === 'suspend') this.#startedOn(first).process.suspend();
    else if (directive === 'resume') this.#startedOn(first).process.resume();
    else throw new Error(`scenarios have no @${directive}`);
    return [...this.#background.keys()]
      .map((command) => this.#newOutput(command).replace(/^(?=.)/gm, `${command.machine.name}: `))
      .join('');
  }

  #startedOn(machine: string): SimCommand {
    const command = [...this.#background.keys()].findLast((each) => each.machine.name === machine);
    if (command === undefined) throw new Error(`${machine} has started no command with &`);
    return command;
  }

  #logLine(machine: string, text: string): string {
    const lines = this.#startedOn(machine).stderr.split('\n');
    return lines.findLast((line) => line.includes(text))?.replace(/"time":"[^"]*",/, '') ?? '';
  }

  /** Leaves out a server's log, whose lines depend on each detail of timing. */
  #newOutput(command: SimCommand): string {
    const output = command.output.slice(this.#background.get(command));
    this.#background.set(command, command.output.length);
    if (!command.isRunning) this.#background.delete(command);
    const { answer } = command;
    const end = answer === null ? '' : exitLine({ exit: answer.exit, code: answer.failure?.code });
    return output.replace(/^\{"time":.*\n/gm, '') + end;
  }
}

/** Defines a test for each scenario in a folder of `test/scenarios`. */
export function describeScenarios(folder: string): void {
  describe('scenario', () => {
    for (const path of scenariosIn(folder)) {
      const update = process.env['UPDATE'] === '1';
      it(path, async function () {
        try {
          await inWorld(async (world) => {
            await runScenario(path, new SimulatedHost(world), update);
            await assertHelpNamesFields(world.commands);
          });
        } catch (error) {
          if (error instanceof NoShellError) skip(this, error.message);
          throw error;
        }
      });
    }
  });
}
