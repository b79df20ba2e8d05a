/** Runs a command line to its end, and prints the ending. A cold and a warm command share this. */
import { EXIT, withHint } from '../core/errors.js';
import { closeRepositorySession, type RepositorySession } from '../app/workspace/context.js';
import { interruptedError, toWnError } from '../app/workspace/failure.js';
import { endingOfError, type CommandEnding } from '../app/workspace/outcome.js';
import { deliverPendingSigint } from '../node/breakOnSigint.js';
import type { ProcessInterruption } from './interrupt.js';
import { refusesPager, typedDirectory } from './locate.js';
import { TextOutput } from './output.js';
import { showInPager } from './pager.js';
import { printCommandOutcome, printFailure } from './present.js';
import type { ProcessContext } from './processContext.js';
import type { PreparedCommand } from './run.js';
import {
  hasUnprintedTickets,
  printOrRevokeTickets,
  revokeUnprintedTickets,
} from './unprintedTickets.js';

export interface EndedLine {
  /** Undefined if the line names no command. */
  readonly prepared: PreparedCommand | undefined;
  readonly ending: CommandEnding;
  /** The repository that the command has used. It is closed. */
  readonly session: RepositorySession | undefined;
  /** True if the command was interrupted, and still runs. */
  readonly isAbandoned: boolean;
  /** True if no signal changes the ending any more. */
  readonly isFinal: boolean;
}

/** Never rejects. Recorded changes are durable when this resolves. */
export async function runToEnding(
  context: ProcessContext,
  find: () => Promise<PreparedCommand>,
): Promise<EndedLine> {
  let prepared: PreparedCommand | undefined;
  let ending: CommandEnding | null;
  try {
    prepared = await find();
    context.interruption.commandGraceMs = prepared.class.graceMs;
    ending = await untilInterrupted(prepared.command.run(), context.interruption);
  } catch (error) {
    ending = endingOfError(toWnError(error));
  }
  context.earlyLogin?.letGo();
  const [isAbandoned, { session }] = [ending === null, context.shared];
  const isFinal = prepared?.class.hasFinalResult === true && ending?.result !== undefined;
  ending = await settle(ending ?? endingOfError(interruptedError()), context, isFinal);
  const hint = context.shared.command?.hintIfInterrupted;
  if (hint !== undefined && ending.failure?.code === 'interrupted')
    ending = {
      ...ending,
      failure: withHint(ending.failure, ending.failure.wording.hint ?? hint).printedFor({
        directory: typedDirectory(prepared?.command.argv ?? []),
      }),
    };
  if (ending.result === undefined && hasUnprintedTickets(context)) {
    ending = endingOfError(
      await revokeUnprintedTickets(context, ending.failure ?? interruptedError()),
    );
  }
  context.progress.clear();
  return { prepared, ending, session, isAbandoned, isFinal };
}

/** Never rejects. If the printing fails, returns the exit code for that. */
export async function printEnding(
  context: ProcessContext,
  argv: readonly string[],
  { prepared, ending }: EndedLine,
): Promise<number | null> {
  try {
    // If no command was found, there is no result to render.
    const text = (): TextOutput => prepared?.command.text(ending) ?? new TextOutput();
    const show = prepared?.class.paged === true && !refusesPager(argv) ? showInPager : undefined;
    await printOrRevokeTickets(context, () => printCommandOutcome(context, ending, text, show));
    return null;
  } catch (error) {
    const failure = toWnError(error);
    await printFailure(context, failure).catch(() => undefined);
    return failure.exit;
  }
}

/** Makes recorded changes durable before the result is printed. */
async function settle(
  ending: CommandEnding,
  context: ProcessContext,
  isFinal: boolean,
): Promise<CommandEnding> {
  const { interruption } = context;
  // Ctrl-C also reaches child processes such as ssh, whose end may have ended the command.
  deliverPendingSigint();
  if (interruption.reason !== undefined) await interruption.cleanUp();
  try {
    await closeRepositorySession(context);
  } catch (error) {
    if (ending.failure === undefined) return endingOfError(toWnError(error));
  }
  if (interruption.reason === 'SIGINT' && !isFinal) {
    const hint = ending.failure?.code === 'interrupted' ? ending.failure.hint : undefined;
    return { ...ending, failure: interruptedError(hint), exit: EXIT.interrupted };
  }
  if (interruption.reason !== 'EPIPE') return ending;
  return { exit: ending.failure?.code === 'interrupted' ? EXIT.done : ending.exit };
}

/** Returns the command's ending, or null if it is interrupted and doesn't end in time. */
async function untilInterrupted(
  running: Promise<CommandEnding>,
  interruption: ProcessInterruption,
): Promise<CommandEnding | null> {
  const expired = interruption.happened.then(
    () =>
      new Promise<null>((resolve) => {
        setTimeout(() => resolve(null), interruption.graceMs).unref();
      }),
  );
  return Promise.race([running, expired]);
}
