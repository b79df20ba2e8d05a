/**
 * Runs the shell command of a hook. Paths reach it only on standard input, so that no shell ever
 * reads a file's name.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { canAskNow, endingByKey, withTerminal } from '../../core/terminal.js';
import { onAbort } from '../../core/listeners.js';
import { settingOf, type HookName } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import type { Context } from './context.js';
import { interruptedError } from './failure.js';
import { GuardedCommand } from './guardedCommand.js';
import type { RepositoryLocation } from './location.js';
import { pathWithProgram } from './programForHooks.js';

/** Only the end of a hook's output is kept, since a hook may print without end. */
const OUTPUT_BYTES_MAX = 16 * 1024;
const SUMMARY_LINES = 3;
const SUMMARY_CHARS_MAX = 400;
/** The time between SIGTERM and SIGKILL. */
const STOP_MS = 1_000;

/** Otherwise cmd.exe looks for programs in the current folder first, which others can write to. */
const WITHOUT_SYNCED_PROGRAMS = { NoDefaultCurrentDirectoryInExePath: '1' };

/** A service must be able to read what a hook builds, whoever has run the sync. Windows doesn't publish. */
const FIXED_UMASK = 'umask 022; ';

/** The copy whose settings name the hooks. */
export interface CopyWithHooks {
  readonly location: RepositoryLocation;
  readonly replica: Pick<Replica, 'config' | 'ports'>;
}

export interface HookCall {
  readonly folder: string;
  readonly paths: readonly string[];
  /** True in a published folder. */
  readonly isPublishing: boolean;
  /** The build whose files the hook sees. Null in a server if there is none, and absent elsewhere. */
  readonly build?: string | null | undefined;
  readonly variables?: Readonly<Record<string, string>>;
}

export interface HookFailure {
  /** One line: how the hook ended, and its last words. */
  readonly why: string;
  /** The end of its output. */
  readonly output: string;
  /** Null if it couldn't be started. */
  readonly exit: number | null;
}

export function hasHook({ replica }: CopyWithHooks, name: HookName): boolean {
  return settingOf(replica.config, `hooks.${name}`) !== '';
}

/** The file in the repository's data with the end of the hook's last output. */
export function hookLogPath(name: HookName): string {
  return `hooks/${name}.log`;
}

/** Null if the hook succeeded. Throws `interrupted`. */
export async function runHook(
  context: Context,
  copy: CopyWithHooks,
  name: HookName,
  call: HookCall,
): Promise<HookFailure | null> {
  // As in Git, a hook may ask on the terminal, as `sudo` and `ssh` do.
  const sharesTerminal = canAskNow(context);
  const run = () => startHook(context, copy, name, call, sharesTerminal);
  if (!sharesTerminal) return run();
  const failure = await withTerminal(context, 'program', run, (ended) =>
    ended === null ? undefined : (endingByKey(ended.exit) ?? 'failed'),
  );
  if (context.interruption.signal.aborted) throw interruptedError();
  return failure;
}

async function startHook(
  context: Context,
  { location, replica }: CopyWithHooks,
  name: HookName,
  { folder, paths, isPublishing, build, variables }: HookCall,
  sharesTerminal: boolean,
): Promise<HookFailure | null> {
  const { signal } = context.interruption;
  if (signal.aborted) throw interruptedError();
  // These belong to the command that happens to run the hook, and would mislead a `wn` in the hook.
  const env = { ...context.env, WN_DIR: undefined, WN_TOKEN: undefined, PWD: folder };
  const line = settingOf(replica.config, `hooks.${name}`);
  const PATH = pathWithProgram(context);
  let tail = Buffer.alloc(0);
  const command = new GuardedCommand(
    { ...context, cwd: folder, env },
    { line: isPublishing ? FIXED_UMASK + line : line, input: pathList(paths) },
    {
      ...WITHOUT_SYNCED_PROGRAMS,
      ...(PATH !== undefined && { PATH }),
      WN_HOOK: name,
      WN_WORKSPACE: location.root,
      ...(build !== undefined && { WN_BUILD: build ?? '' }),
      ...variables,
    },
    {
      sharesTerminal,
      onOutput: (more) => void (tail = Buffer.concat([tail, more]).subarray(-OUTPUT_BYTES_MAX)),
    },
  );
  const stop = (): void => command.stop('SIGTERM', STOP_MS);
  const seconds = settingOf(replica.config, 'hooks.timeout');
  let isLate = false;
  const cancelTimer = context.clock.after(seconds * 1_000, () => {
    isLate = true;
    stop();
  });
  const stopWatching = onAbort(signal, stop);
  const ending = await command
    .ended()
    .catch(rethrowIfBug)
    .finally(cancelTimer)
    .finally(stopWatching);
  await replica.ports.storage.replace(hookLogPath(name), tail, false).catch(rethrowIfBug);
  // A hook that handles SIGTERM may exit with 0, although it hasn't done its work.
  if (signal.aborted) throw interruptedError();
  if (ending === 0 && !isLate) return null;
  const output = tail.toString('utf8');
  const end = ending instanceof WnError ? 'it can’t be started' : `exit code ${ending}`;
  const how = isLate ? `it took more than ${seconds} s (hooks.timeout)` : end;
  return {
    why: [how, lastLines(output) || []].flat().join(': '),
    output,
    exit: typeof ending === 'number' ? ending : null,
  };
}

/** As `find -print0` writes them. A program would take a name with a leading dash for a flag. */
function pathList(paths: readonly string[]): Buffer {
  return Buffer.from(paths.map((path) => `${path.startsWith('-') ? './' : ''}${path}\0`).join(''));
}

function lastLines(output: string): string {
  const lines = output.split(/[\r\n]+/).map((line) => line.replace(/\p{C}/gu, ' ').trim());
  const text = lines.filter(Boolean).slice(-SUMMARY_LINES).join(' | ');
  return text.length > SUMMARY_CHARS_MAX ? `…${text.slice(-SUMMARY_CHARS_MAX)}` : text;
}
