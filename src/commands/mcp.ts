/** Serves the tasks to a coding agent by the Model Context Protocol. */
import { ServerCommand, WnError } from '../cli/command.js';
import { leaseFlag, timeoutFlag } from '../cli/options/groupFlags.js';
import { serveMcp } from '../mcp/server.js';
import { wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';

export default class Mcp extends ServerCommand<typeof Mcp> {
  static override readonly summary = 'Serve the tasks to a coding agent';
  static override readonly purpose = 'tasks';
  static override readonly asksInPipes = false;
  static override readonly description =
    'A server of the Model Context Protocol on standard input and output. The agent starts it, ' +
    'and gets seven tools: list, show, add, claim, note, finish and release.\n\n' +
    'The server renews its claims while it runs, and releases them when it ends, even if it is ' +
    'killed. If the whole machine stops, they run out after the time in --for. When its input ends, it ' +
    'first answers the requests that it has read.';
  static override readonly flags = { for: leaseFlag, timeout: timeoutFlag };
  static override readonly examples = ['claude mcp add wn -- wn mcp', 'wn -C ~/tasks mcp --for 2m'];
  static override readonly result = 'messages of the Model Context Protocol';

  protected async execute(): Promise<void> {
    if (this.context.inBatch) {
      throw new WnError('usage', 'a batch can’t serve an agent', {
        hint: say`let the agent start ${wn('mcp')}`,
      });
    }
    const { for: leaseMs, timeout: timeoutMs } = this.flags;
    await serveMcp(this.context, { leaseMs, timeoutMs, version: this.config.version });
  }
}
