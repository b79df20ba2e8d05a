/**
 * Makes commands that only Git has. Their answer is one sentence on what to do instead. Their
 * arguments aren't parsed, so that no flag of Git's causes another error.
 */
import { endingOfError, type CommandEnding } from '../app/workspace/outcome.js';
import { WnCommand, WnError, type CommandClass, type TextOutput } from './command.js';

interface Habit {
  readonly summary: string;
  readonly message: string;
  /** The command to type instead. Without one, nothing is left to do, and the command succeeds. */
  readonly hint?: string;
}

interface HabitResult {
  readonly message: string;
}

export function habit({ summary, message, hint }: Habit): CommandClass {
  return class HabitCommand extends WnCommand<typeof HabitCommand, HabitResult> {
    static override readonly summary = summary;
    static override readonly hidden = true;

    override async run(): Promise<CommandEnding<HabitResult>> {
      this.parsed = true;
      if (hint === undefined) return { result: { message }, exit: 0 };
      return endingOfError(new WnError('usage', message, { hint })) as CommandEnding<HabitResult>;
    }

    protected async execute(): Promise<void> {}

    protected render(result: HabitResult, out: TextOutput): void {
      out.line(result.message);
    }
  };
}
