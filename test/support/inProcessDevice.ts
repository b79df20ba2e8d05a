/**
 * A device for tests whose subject is a server, a worker or the data, not the client's process.
 * `json` and `refuses` run their command in the test's process, which costs about an eighth as much.
 * Disk, clock and sockets are real. `run` still starts the built program, and so does every command
 * of a device with its own environment or launcher. `npm run soak -- processes` starts it for all.
 */
import { setImmediate } from 'node:timers/promises';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { toWnError } from '../../src/app/workspace/failure.js';
import { endingOfError, type CommandEnding } from '../../src/app/workspace/outcome.js';
import { TextOutput } from '../../src/cli/output.js';
import { printCommandOutcome } from '../../src/cli/present.js';
import { prepareCommand } from '../../src/cli/run.js';
import { LOCK_TIMEOUT_MS } from '../../src/core/limits.js';
import { nodeClock } from '../../src/node/clock.js';
import { memoryContext } from '../cli/memory.js';
import { Device } from './device.js';
import { environment, type Finished } from './program.js';

export class InProcessDevice extends Device {
  protected needsProcess(_line: readonly string[]): boolean {
    return this.launcher.length > 0 || Object.keys(this.env).length > 0;
  }

  override async runJson(line: readonly string[]): Promise<Finished> {
    if (this.needsProcess(line) || process.env['PROCESSES'] === '1') return super.runJson(line);
    // A command may end without a turn of the event loop, so polling would starve sockets.
    await setImmediate();
    const context = memoryContext({
      env: environment({ WN_HOME: this.home, ...this.env }),
      json: true,
      lockTimeoutMs: LOCK_TIMEOUT_MS,
      clock: nodeClock,
    });
    let ending: CommandEnding;
    try {
      const { command } = await prepareCommand(['-C', this.root, '--json', ...line], context);
      ending = await command.run();
    } catch (error) {
      ending = endingOfError(toWnError(error));
    }
    await closeRepositorySession(context).catch((error: unknown) => {
      if (ending.failure === undefined) ending = endingOfError(toWnError(error));
    });
    await printCommandOutcome(context, ending, () => new TextOutput());
    const { stdout, stderr } = context;
    return this.asInFolder({
      status: ending.exit,
      signal: null,
      stdout: stdout.text,
      stderr: stderr.text,
    });
  }
}

const LOCAL_COMMAND = /^(init|id|log|list|remote|config|commit(?!.* --(strong|token|resume)))( |$)/;

/**
 * A device for tests whose subject is the client's connection. It starts the built program for each
 * command that may connect, and runs the others in the test's process.
 */
export class ConnectingDevice extends InProcessDevice {
  protected override needsProcess(line: readonly string[]): boolean {
    return !LOCAL_COMMAND.test(line.join(' '));
  }
}
