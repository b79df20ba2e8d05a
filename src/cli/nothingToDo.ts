/** The answer to a line of Git's that leaves nothing to do in wn, such as `add`. */
import type { CommandEnding } from '../app/workspace/outcome.js';
import { WnCommand, type CommandClass, type TextOutput } from './command.js';
import { printText, type UserText } from '../core/phrase.js';

interface NothingToDoResult {
  readonly message: string;
}

export function nothingToDoCommand(message: UserText): CommandClass {
  return class NothingToDo extends WnCommand<typeof NothingToDo, NothingToDoResult> {
    /** Parses nothing, so that no flag of Git's causes an error. */
    override run(): Promise<CommandEnding<NothingToDoResult>> {
      this.parsed = true;
      return Promise.resolve({ result: { message: printText(message) }, exit: 0 });
    }

    protected async execute(): Promise<void> {}

    protected render(_result: NothingToDoResult, out: TextOutput): void {
      out.prose(message);
    }
  };
}
