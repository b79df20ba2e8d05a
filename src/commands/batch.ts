/** Runs the commands on standard input. */
import { ServerCommand } from '../cli/command.js';
import { runBatch } from '../cli/batch.js';
import { stdinChunks } from '../app/workspace/input.js';
import { ResultWithExitCode } from '../app/workspace/outcome.js';

export default class Batch extends ServerCommand<typeof Batch> {
  static override readonly summary = 'Run many commands in one process';
  static override readonly purpose = 'care';
  static override readonly asksInPipes = false;
  static override readonly description =
    'Reads one command per line from standard input. Quotes work as in a shell, but no other ' +
    'shell syntax does. A line can also be a JSON array of strings. Blank lines and lines that ' +
    'start with # are skipped. Lines may end in LF, CR LF or CR.\n\n' +
    'wn answers each line with one JSON document, in order, as soon as the result is durable. If ' +
    'a line fails, the next ones still run, and wn exits with 3. All lines run even if nobody ' +
    'reads the answers, as with | head -1.\n\n' +
    'What a command would say on standard error is in its answer, as warnings.\n\n' +
    'Commands that run until you stop them don’t work here. A command after wn claim … -- gets no ' +
    'input.';
  static override readonly examples = [
    "printf 'set a.md status=done\\nset b.md status=done\\n' | wn batch",
    `echo '["new","c.md","--body","two\\nlines"]' | wn batch`,
  ];
  static override readonly result =
    'a line for each command: {ok, line, result | error, warnings?: [text], exit}';

  protected async execute(): Promise<ResultWithExitCode<undefined>> {
    const exit = await runBatch(this.context, stdinChunks(this.context));
    return new ResultWithExitCode(undefined, exit);
  }
}
