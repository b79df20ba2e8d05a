/**
 * Prints a command's ending. With `--json`, it is one JSON document. Otherwise text goes to stdout,
 * and an error with its hint to stderr.
 */
import { EXIT, type WnError } from '../core/errors.js';
import type { CommandContext } from './context.js';
import { isDebugging } from '../app/workspace/debugLog.js';
import { jsonDocumentOf, encodeJson, type CommandEnding } from '../app/workspace/outcome.js';
import type { TextOutput } from './output.js';
import { messageLine } from '../app/workspace/context.js';
import { escapeTerminal } from '../core/text/escapeTerminal.js';
import { printText, say } from '../core/phrase.js';

/** Writes the text. A pager can do it, too. */
type Show = (context: CommandContext, content: string | Uint8Array) => Promise<void>;

const onStdout: Show = ({ stdout }, content) => stdout.write(content);

/**
 * Prints nothing if there is neither a result nor a failure, because a stream has printed its own
 * lines. `text` renders the result, if there is one and text is wanted.
 */
export async function printCommandOutcome(
  context: CommandContext,
  ending: CommandEnding,
  text: () => TextOutput,
  show: Show = onStdout,
): Promise<void> {
  const { failure, result } = ending;
  if (result !== undefined && !context.json) await show(context, text().content());
  else if (context.json && (failure ?? result) !== undefined)
    await context.stdout.write(`${encodeJson(jsonDocumentOf(ending))}\n`);
  if (failure !== undefined && !context.json) await printFailure(context, failure);
  if (context.stdout.isClosed !== true) await ending.markTold?.();
}

/**
 * Prints `wn: message` and `hint: …`. With WN_LOG=debug, adds the stack of an unexpected failure.
 */
export async function printFailure(context: CommandContext, failure: WnError): Promise<void> {
  const { hint, message } = failure.wording;
  // The parser rewrites the message of an error that a flag has thrown.
  let text = messageLine(
    context.stderr,
    say`wn: ${printText(message) === failure.message ? message : failure.message}`,
  );
  if (hint !== undefined) text += messageLine(context.stderr, say`hint: ${hint}`);
  if (failure.exit === EXIT.failed && isDebugging(context)) {
    text += `${stackOf(failure)}\n`;
  }
  await context.stderr.write(text);
}

function stackOf(failure: WnError): string {
  const source = failure.cause instanceof Error ? failure.cause : failure;
  const lines = (source.stack ?? source.message).split('\n');
  return lines.map((line) => escapeTerminal(line)).join('\n');
}
