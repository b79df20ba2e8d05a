/** The context of a command, with its output streams and colours. */
import { statSync } from 'node:fs';
import type { Context, OutputSink } from '../app/workspace/context.js';
import { WnError } from '../core/errors.js';
import { wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import type { GlobalFlags } from './flags.js';
import type { CommandTable } from './table.js';
import type { Style } from './output.js';
import { resolveTyped } from '../node/disk/nativePaths.js';

export interface CommandContext extends Context {
  readonly table: CommandTable;
  readonly stdout: OutputSink;
  /** Colours for stdout. Returns text unchanged if colours are off. */
  readonly style: Style;
  /** True with `--verbose`. */
  readonly verbose?: boolean;
}

/**
 * Applies global flags. Throws `usage` if `-C` doesn't name a folder or is on a line of a batch.
 * Colours are already set, because the output streams need them earlier.
 */
export function withGlobalFlags(
  context: CommandContext,
  flags: GlobalFlags,
  allowsMissingFolder = false,
): CommandContext {
  if (context.inBatch && flags.directory !== undefined) {
    throw new WnError('usage', 'all lines of a batch work in the folder of the batch', {
      hint: say`give it once: ${wn('batch', { C: 'DIR' })}`,
    });
  }
  if (flags.get !== undefined && (context.json || flags.json)) {
    const other = context.inBatch ? 'a batch prints JSON' : '--json prints all of them';
    throw new WnError('usage', `--get prints one value of the result, and ${other}`, {
      safe: 'nothing was changed',
      hint: 'leave one of the two out',
    });
  }
  // Some results have more fields in JSON, and other programs must keep off standard output.
  const json = context.json || flags.json || flags.get !== undefined;
  const lockTimeoutMs = flags['lock-timeout'] ?? context.lockTimeoutMs;
  const isSame = json === context.json && !flags.quiet && lockTimeoutMs === context.lockTimeoutMs;
  // Copying the context for each of thousands of lines per second would slow a batch down.
  if (context.inBatch && isSame) return context;
  return {
    ...context,
    cwd:
      flags.directory === undefined
        ? context.cwd
        : (allowsMissingFolder ? resolveTyped : folder)(context.cwd, flags.directory),
    directory: flags.directory ?? context.directory,
    json,
    quiet: context.quiet || flags.quiet,
    verbose: flags.verbose,
    interactive: context.interactive && !json,
    lockTimeoutMs,
  };
}

function folder(cwd: string, directory: string): string {
  const path = resolveTyped(cwd, directory);
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) {
    throw new WnError('usage', `no such folder: ${directory}`, { hint: '-C takes a folder' });
  }
  return path;
}
