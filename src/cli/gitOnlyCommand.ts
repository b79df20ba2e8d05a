/**
 * Makes commands that only Git has. Their answer is one sentence on what to do instead. Their
 * arguments aren't parsed, so that no flag of Git's causes another error.
 */
import { endingOfError, type CommandEnding } from '../app/workspace/outcome.js';
import { WnCommand, WnError, type CommandClass, type TextOutput } from './command.js';

interface GitOnlyAnswer {
  readonly summary: string;
  readonly message: string;
  /** The command to type instead. Without one, nothing is left to do, and the command succeeds. */
  readonly hint?: string;
}

interface GitOnlyResult {
  readonly message: string;
}

export function gitOnlyCommand({ summary, message, hint }: GitOnlyAnswer): CommandClass {
  return class HabitCommand extends WnCommand<typeof HabitCommand, GitOnlyResult> {
    static override readonly summary = summary;
    static override readonly hidden = true;

    override async run(): Promise<CommandEnding<GitOnlyResult>> {
      this.parsed = true;
      if (hint === undefined) return { result: { message }, exit: 0 };
      return endingOfError(new WnError('usage', message, { hint })) as CommandEnding<GitOnlyResult>;
    }

    protected async execute(): Promise<void> {}

    protected render(result: GitOnlyResult, out: TextOutput): void {
      out.line(result.message);
    }
  };
}
