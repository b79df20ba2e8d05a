/**
 * The program: runs one command line and sets the exit code. Never calls `process.exit`, which
 * could cut off output that is still on its way to a pipe. Instead it releases everything that
 * keeps the process alive.
 */
import { startEarlySshLogin } from '../app/remotes/connect/earlyLogin.js';
import { startWarmProcess } from '../app/warm/keepWarm.js';
import { Repository } from '../app/workspace/repository.js';
import { WnError, tryOr } from '../core/errors.js';
import { hasFlag } from '../core/text/shellWords.js';
import { prepareExit, untilDiskAnswers } from '../node/beforeExit.js';
import type { ColdStart, PagedText } from '../node/warm/protocol.js';
import type { CommandContext } from './context.js';
import type { CommandTable } from './table.js';
import { showInPager } from './pager.js';
import { processContext, type ProcessContext } from './processContext.js';
import { isEndless, prepareCommand, rerouteHelp, type PreparedCommand } from './run.js';
import { printEnding, runToEnding, type EndedLine } from './runLine.js';
import { SignalListener } from './signals.js';
import { typedDirectory } from './locate.js';
import { wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';

/** Finds the command of a line. Throws `usage`. */
type Find = (
  argv: readonly string[],
  context: CommandContext,
) => PreparedCommand | Promise<PreparedCommand>;

/** Never rejects. Only tests pass another `find`. Without `start`, nothing is ever warm. */
export async function main(
  table: CommandTable,
  argv: readonly string[],
  find: Find = prepareCommand,
  start?: ColdStart,
): Promise<void> {
  const mayHaveRun = start?.mayHaveRun === true;
  const earlyLogin = !mayHaveRun && isExchange(argv, table) ? startEarlySshLogin(argv) : null;
  const context = await processContext(table, argv, earlyLogin, start);
  const signals = new SignalListener(context);
  const line = await runToEnding(context, async () => {
    if (mayHaveRun)
      throw warmProcessDiedError(argv).printedFor({ directory: typedDirectory(argv) });
    const prepared = await find(argv, context);
    if (isEndless(prepared.class, argv)) context.progress.becomeEndless();
    context.progress.makesCopy = prepared.id === 'clone' || prepared.id === 'join';
    if (prepared.id === 'claim' || prepared.id === 'deploy') signals.listenAsClaim();
    return prepared;
  });
  process.exitCode = line.ending.exit;
  signals.keepsExitCode = line.isFinal;
  const failed = await printEnding(context, argv, line);
  if (failed !== null) process.exitCode = failed;
  if (start !== undefined) await keepWarmAfter(context, line);
  await prepareExit();
  // If the disk hangs, the signal's default action ends this wait.
  if (context.interruption.reason !== undefined) await untilDiskAnswers();
}

/** Runs the pager for the client of a warm command. */
export async function page(
  table: CommandTable,
  argv: readonly string[],
  { chunks, interrupt }: PagedText,
): Promise<void> {
  const context = await processContext(table, argv, null);
  const { interruption } = context;
  new SignalListener(context);
  void interruption.happened.then(() => {
    const { reason } = interruption;
    if (reason !== undefined && reason !== 'EPIPE') interrupt(reason);
  });
  await showInPager(context, chunks);
}

/** Whether the line runs a command that may have to wait for an SSH login. */
function isExchange(argv: readonly string[], table: CommandTable): boolean {
  // `find` reports a line that names no command.
  return tryOr(false, () => ['pull', 'push', 'sync'].includes(rerouteHelp(argv, table, '.').id));
}

/** Running the command again could commit twice, or repeat output. */
function warmProcessDiedError(argv: readonly string[]): WnError {
  const message = 'the background process has ended in the middle of this command';
  if (hasFlag(argv, '--strong') && !argv.includes('show')) {
    return new WnError('unknown_outcome', message, {
      hint: say`nothing is lost, but the outcome is unknown; to finish the request: ${wn('commit', { resume: true })}`,
    });
  }
  return new WnError('failed', message, {
    hint: say`nothing is lost, but the command may have taken effect; before you run it again, see: ${wn('log', { n: 1 })}`,
  });
}

/** Most commands of scripts end here without loading any code for it. */
async function keepWarmAfter(context: ProcessContext, { session }: EndedLine): Promise<void> {
  const { env, interactive, interruption, progress } = context;
  if (session === undefined || env['WN_KEEP_WARM'] === '0' || interruption.reason !== undefined)
    return;
  if (!progress.stopsSynchronousWork || !(session instanceof Repository)) return;
  const isSet =
    env['WN_KEEP_WARM'] !== undefined || 'core.keepWarm' in session.replica.config.settings;
  if (interactive || isSet) await startWarmProcess(context, session);
}
