/** Finds, creates and runs the command of one line. Both `main.ts` and `wn batch` use this. */
import type { CommandClass, WnCommand } from './command.js';
import type { CommandContext } from './context.js';
import type { CommandTable } from './table.js';
import { locateCommand, typedDirectory, type LocatedCommand } from './locate.js';
import { notice } from '../app/workspace/context.js';
import { rethrowIfBug, orNull } from '../core/errors.js';
import { hasFlag } from '../core/text/shellWords.js';
import { boundTo, type Invocation, type UserText } from '../core/phrase.js';
import { join } from 'node:path';
import { findRepositoryOrNull } from '../app/workspace/location.js';
import { relativeWithSlashes, resolveTyped } from '../node/disk/nativePaths.js';

export type AnyCommand = WnCommand<CommandClass, unknown>;
type RoutedLine = LocatedCommand & { readonly id: string };

export interface PreparedCommand {
  readonly id: string;
  readonly command: AnyCommand;
  readonly class: CommandClass;
}

/** Synchronous if the command's class is loaded. Throws `usage` if the line names no command. */
export function prepareCommand(
  argv: readonly string[],
  context: CommandContext,
): PreparedCommand | Promise<PreparedCommand> {
  const { id, argv: rest, differs, says } = locateFor(argv, context);
  let loading =
    says === undefined
      ? context.table.load(id)
      : loadNothingToDo(boundTo(says, earlyInvocation(argv, context)));
  if (differs !== undefined && !hasFlag(rest, '-q', '--quiet'))
    loading = Promise.all([
      loading,
      notice(context, boundTo(differs, earlyInvocation(argv, context))),
    ]).then(([loaded]) => loaded);
  const instantiate = (commandClass: CommandClass): PreparedCommand => {
    const command = new commandClass([...rest], context.table.oclif, context);
    command.id = id;
    return { id, command, class: commandClass };
  };
  return loading instanceof Promise ? loading.then(instantiate) : instantiate(loading);
}

function earlyInvocation(argv: readonly string[], context: CommandContext): Invocation {
  const typed = typedDirectory(argv);
  const pathFromHere = (path: string): string => {
    const here = resolveTyped(context.cwd, typed ?? '.');
    const root = orNull(() => findRepositoryOrNull(here, context.env))?.root;
    return root === undefined ? path : relativeWithSlashes(here, join(root, path));
  };
  return { directory: typed ?? context.directory, pathFromHere };
}

function locateFor(argv: readonly string[], context: CommandContext): RoutedLine {
  try {
    return rerouteHelp(argv, context.table, context.cwd);
  } catch (error) {
    throw rethrowIfBug(error).printedFor(earlyInvocation(argv, context));
  }
}

/** Imported once, like the commands of the table, so that the lines of a batch don't wait for it. */
let nothingToDo: Promise<typeof import('./nothingToDo.js')> | undefined;

async function loadNothingToDo(message: UserText): Promise<CommandClass> {
  const { nothingToDoCommand } = await (nothingToDo ??= import('./nothingToDo.js'));
  return nothingToDoCommand(message);
}

/** Sends `wn`, `wn --version` and `wn X --help` to the command `help`. */
export function rerouteHelp(argv: readonly string[], table: CommandTable, cwd: string): RoutedLine {
  const located = locateCommand(argv, table, cwd);
  const { id, argv: rest } = located;
  if (id !== undefined && (id === 'help' || !hasFlag(rest, '--help', '-h'))) {
    return { ...located, id };
  }
  const json = hasFlag(argv, '--json') ? ['--json'] : [];
  if (id === undefined) {
    return { id: 'help', argv: hasFlag(argv, '--version') ? ['--version', ...json] : json };
  }
  return { id: 'help', argv: [...id.split(' '), ...json] };
}

/** True if the command never ends by itself, or if the line has the flag that makes it so. */
export function isEndless({ endless, flags }: CommandClass, argv: readonly string[]): boolean {
  if (typeof endless !== 'string') return endless;
  const char = flags[endless]?.char;
  return argv.some((word) => word === `--${endless}` || word === `-${char}`);
}
