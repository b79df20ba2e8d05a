/** Shows long text in the user's pager: `$WN_PAGER`, `$PAGER`, or `less -FRX`. */
import type { CommandContext } from './context.js';
import { deliverPendingSigint } from '../node/breakOnSigint.js';
import { SYSTEM } from '../node/system/current.js';
import { spawn } from '../node/system/childProcess.js';

/** The defaults that Git sets, too. These pagers need them to show colours. */
const PAGER_DEFAULTS = { LESS: 'FRX', LV: '-c' };

type Chunk = string | Uint8Array;

/**
 * Writes to stdout directly if there is no terminal or the pager can't start. Takes the chunks of a
 * stream only as fast as the user reads them.
 */
export async function showInPager(
  context: CommandContext,
  content: Chunk | AsyncIterable<Chunk>,
): Promise<void> {
  const chunks = typeof content === 'string' || content instanceof Uint8Array ? [content] : content;
  const [program, ...args] = SYSTEM.programs.splitCommand(
    context.env['WN_PAGER'] ?? context.env['PAGER'] ?? 'less -FRX',
  );
  const isPaged =
    context.stdout.isTty && context.interactive && program !== undefined && program !== 'cat';
  if (isPaged && (await runPager(program, args, context, chunks))) return;
  for await (const chunk of chunks) await context.stdout.write(chunk);
}

/** Returns false if the pager couldn't be started. */
async function runPager(
  program: string,
  args: readonly string[],
  context: CommandContext,
  chunks: Iterable<Chunk> | AsyncIterable<Chunk>,
): Promise<boolean> {
  const child = spawn(program, args, {
    stdio: ['pipe', 'inherit', 'inherit'],
    cwd: context.cwd,
    env: { ...PAGER_DEFAULTS, ...context.env },
  });
  const closed = new Promise((resolve) => child.once('error', resolve).once('close', resolve));
  if (child.pid === undefined) return false;
  // While the pager runs, Ctrl-C belongs to it, as in Git. There it ends a search, not the program.
  const listeners = replaceSigintListeners([() => undefined]);
  // The user may close the pager (`q`) before it has read everything, which is no error.
  child.stdin.on('error', () => undefined);
  try {
    for await (const chunk of chunks) {
      const error = await new Promise((resolve) => child.stdin.write(chunk, resolve));
      if (error != null) break;
    }
    return true;
  } finally {
    child.stdin.end();
    await closed;
    replaceSigintListeners(listeners);
  }
}

/** Returns the former listeners. They go last, because without a listener Ctrl-C kills the process. */
function replaceSigintListeners(
  listeners: readonly NodeJS.SignalsListener[],
): NodeJS.SignalsListener[] {
  deliverPendingSigint();
  const former = process.listeners('SIGINT');
  for (const listener of listeners) process.on('SIGINT', listener);
  for (const listener of former) process.off('SIGINT', listener);
  return former;
}
