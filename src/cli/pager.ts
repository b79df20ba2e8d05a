/** Shows long text in the user's pager: `$WN_PAGER`, `$PAGER`, or `less -FRX`. */
import type { ChildProcess, SpawnOptions } from 'node:child_process';
import type { CommandContext } from './context.js';
import { withTerminal } from '../core/terminal.js';
import { SYSTEM } from '../node/system/current.js';
import { outlivingKeys, spawn, spawnShell } from '../node/system/childProcess.js';

/** The defaults that Git sets, too. These pagers need them to show colours. */
const PAGER_DEFAULTS = { LESS: 'FRX', LV: '-c' };

/** A pipeline, a redirection, a variable or `~`, which only a shell understands. */
const SHELL_SYNTAX = /[|&;<>$`]|^~|^\w+=/;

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
  const page = async (): Promise<boolean> => {
    const pager = startPager(context);
    return pager !== null && feedPager(pager, chunks);
  };
  if (context.stdout.isTty && context.interactive) {
    if (context.warm !== undefined) return context.warm.page(chunks);
    if (await withTerminal(context, 'program', page)) return;
  }
  for await (const chunk of chunks) await context.stdout.write(chunk);
}

/** Null if the user wants no pager. */
function startPager({ env, cwd }: CommandContext): ChildProcess | null {
  const line = env['WN_PAGER'] ?? env['PAGER'] ?? 'less -FRX';
  const options: SpawnOptions = {
    stdio: ['pipe', 'inherit', 'inherit'],
    cwd,
    env: { ...PAGER_DEFAULTS, ...env },
  };
  if (SHELL_SYNTAX.test(line)) return spawnShell(outlivingKeys(line), {}, options);
  const [program, ...args] = SYSTEM.programs.splitCommand(line);
  return program === undefined || program === 'cat' ? null : spawn(program, args, options);
}

/** Returns false if the pager couldn't be started. */
async function feedPager(
  child: ChildProcess,
  chunks: Iterable<Chunk> | AsyncIterable<Chunk>,
): Promise<boolean> {
  const closed = new Promise((resolve) => child.once('error', resolve).once('close', resolve));
  const { pid, stdin } = child;
  if (pid === undefined || stdin === null) return false;
  // The user may close the pager (`q`) before it has read everything, which is no error.
  stdin.on('error', () => undefined);
  try {
    for await (const chunk of chunks) {
      const error = await new Promise((resolve) => stdin.write(chunk, resolve));
      if (error != null) break;
    }
    return true;
  } finally {
    stdin.end();
    await closed;
  }
}
