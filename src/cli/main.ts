/**
 * The program: runs one command line and sets the exit code. Never calls `process.exit`, which
 * could cut off output that is still on its way to a pipe. Instead it releases everything that
 * keeps the process alive.
 */
import { EXIT } from '../core/errors.js';
import { startEarlySshLogin } from '../app/remotes/connect/earlyLogin.js';
import { closeRepositorySession } from '../app/workspace/context.js';
import { prepareExit, untilDiskAnswers } from '../node/beforeExit.js';
import { deliverPendingSigint } from '../node/breakOnSigint.js';
import type { CommandContext } from './context.js';
import { interruptedError, toWnError } from '../app/workspace/failure.js';
import type { ProcessInterruption } from './interrupt.js';
import { endingOfError, type CommandEnding } from '../app/workspace/outcome.js';
import type { CommandTable } from './table.js';
import { refusesPager } from './locate.js';
import { TextOutput } from './output.js';
import { showInPager } from './pager.js';
import { printCommandOutcome, printFailure } from './present.js';
import { processContext, type ProcessContext } from './processContext.js';
import { isEndless, prepareCommand, rerouteHelp, type PreparedCommand } from './run.js';
import { SignalListener } from './signals.js';
import {
  hasUnprintedTickets,
  printOrRevokeTickets,
  revokeUnprintedTickets,
} from './unprintedTickets.js';

/** Finds the command of a line. Throws `usage`. */
type Find = (
  argv: readonly string[],
  context: CommandContext,
) => PreparedCommand | Promise<PreparedCommand>;

/** Never rejects. Only tests pass another `find`. */
export async function main(
  table: CommandTable,
  argv: readonly string[],
  find: Find = prepareCommand,
): Promise<void> {
  const earlyLogin = isExchange(argv, table) ? startEarlySshLogin(argv) : null;
  const context = await processContext(table, argv, earlyLogin);
  let prepared: PreparedCommand | undefined;
  const signals = new SignalListener(context);
  let ending: CommandEnding;
  try {
    prepared = await find(argv, context);
    context.interruption.commandGraceMs = prepared.class.graceMs;
    context.progress.stopsSynchronousWork = !isEndless(prepared.class, argv);
    context.progress.makesCopy = prepared.id === 'clone' || prepared.id === 'join';
    if (prepared.id === 'claim') signals.listenAsClaim();
    ending = await untilInterrupted(prepared.command.run(), context.interruption);
  } catch (error) {
    ending = endingOfError(toWnError(error));
  }
  earlyLogin?.letGo();
  ending = await settle(ending, context);
  if (ending.result === undefined && hasUnprintedTickets(context)) {
    ending = endingOfError(
      await revokeUnprintedTickets(context, ending.failure ?? interruptedError()),
    );
  }
  context.progress.clear();
  process.exitCode = ending.exit;
  try {
    // If no command was found, there is no result to render.
    const text = (): TextOutput => prepared?.command.text(ending) ?? new TextOutput();
    const show = prepared?.class.paged === true && !refusesPager(argv) ? showInPager : undefined;
    await printOrRevokeTickets(context, () => printCommandOutcome(context, ending, text, show));
  } catch (error) {
    const failure = toWnError(error);
    process.exitCode = failure.exit;
    await printFailure(context, failure).catch(() => undefined);
  }
  await prepareExit();
  // If the disk hangs, the signal's default action ends this wait.
  if (context.interruption.reason !== undefined) await untilDiskAnswers();
}

/** Whether the line runs a command that may have to wait for an SSH login. */
function isExchange(argv: readonly string[], table: CommandTable): boolean {
  try {
    return ['pull', 'push', 'sync'].includes(rerouteHelp(argv, table, '.').id);
  } catch {
    // `find` reports a line that names no command.
    return false;
  }
}

/** Makes recorded changes durable before the result is printed. */
async function settle(ending: CommandEnding, context: ProcessContext): Promise<CommandEnding> {
  const { interruption } = context;
  // Ctrl-C also reaches child processes such as ssh, whose end may have ended the command.
  deliverPendingSigint();
  if (interruption.reason !== undefined) await interruption.cleanUp();
  try {
    await closeRepositorySession(context);
  } catch (error) {
    if (ending.failure === undefined) return endingOfError(toWnError(error));
  }
  if (interruption.reason === 'SIGINT') {
    const hint = ending.failure?.code === 'interrupted' ? ending.failure.hint : undefined;
    return { ...ending, failure: interruptedError(hint), exit: EXIT.interrupted };
  }
  if (interruption.reason !== 'EPIPE') return ending;
  return { exit: ending.failure?.code === 'interrupted' ? EXIT.done : ending.exit };
}

/**
 * Returns the command's ending. If it is interrupted and doesn't end in time, returns
 * `interrupted`.
 */
async function untilInterrupted(
  running: Promise<CommandEnding>,
  interruption: ProcessInterruption,
): Promise<CommandEnding> {
  const expired = interruption.happened.then(
    () =>
      new Promise<CommandEnding>((resolve) => {
        setTimeout(() => resolve(endingOfError(interruptedError())), interruption.graceMs).unref();
      }),
  );
  return Promise.race([running, expired]);
}
