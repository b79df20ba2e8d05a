/**
 * A device for tests whose subject is a server, a worker or the data, not the client's process.
 * `json` and `refuses` run their command in the test's process, which costs about an eighth as much.
 * Disk, clock and sockets are real. `run` still starts the built program, and so does every command
 * of a device with its own environment or launcher. `npm run soak -- processes` starts it for all.
 * Tests of mailboxes need `Device`: a process remembers which mail it has read, for all its devices.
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
  protected override async runJson(line: readonly string[]): Promise<Finished> {
    const needsProcess = this.launcher.length > 0 || Object.keys(this.env).length > 0;
    if (needsProcess || process.env['PROCESSES'] === '1') return super.runJson(line);
    // A command may end without a turn of the event loop, so polling would starve sockets.
    await setImmediate();
    const context = memoryContext({
      env: environment({ WN_HOME: this.home }),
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
    return { status: ending.exit, signal: null, stdout: stdout.text, stderr: stderr.text };
  }
}
