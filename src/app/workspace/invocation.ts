/** Says how the user has started the running command, so that the commands in its hints work there. */
import { resolve } from 'node:path';
import type { Invocation, RepeatedFlags, TypedCommandLine } from '../../core/phrase.js';

export interface InvokedCommand {
  /** Such as `remote add`. */
  readonly name?: string | undefined;
  /** For hints to repeat. */
  flags?: RepeatedFlags;
  readonly typedLine?: () => TypedCommandLine;
  /** The workspace that hints are about, if it isn't the one around the current folder. */
  otherFolder?: string;
}

/** The part of a command's context that hints depend on. */
interface Context {
  readonly stdout?: { readonly isTty: boolean };
  readonly stderr?: { readonly isTty: boolean };
  readonly json?: boolean;
  readonly verbose?: boolean;
  readonly cwd: string;
  readonly directory?: string | undefined;
  readonly shared: {
    readonly session: { pathFromCurrentFolder?(path: string): string } | undefined;
    readonly command?: InvokedCommand | undefined;
  };
}

/** `--expect` is left out, because it is outdated once the command has written. */
export function invocationOf(context: Context): Invocation {
  const invocation = invocationToRetry(context);
  return { ...invocation, flags: { ...invocation.flags, expect: undefined } };
}

/** For the hint of a failure, which may name the same change again. */
export function invocationToRetry(context: Context): Invocation {
  const { directory, shared, stdout, stderr, json, verbose } = context;
  const isPlain = stdout?.isTty === true && stderr?.isTty === true && !json && verbose !== true;
  const { session, command } = shared;
  const given = { command: command?.name, flags: command?.flags, isPlain };
  if (command?.otherFolder !== undefined) return { ...given, directory: command.otherFolder };
  const pathFromHere = session?.pathFromCurrentFolder?.bind(session);
  return { ...given, directory, pathFromHere, typedLine: command?.typedLine };
}

/** For a command such as `wn init DIR`, whose hints are about the workspace in that folder. */
export function pointHintsAt({ cwd, directory, shared }: Context, folder: string): void {
  if (shared.command === undefined || resolve(cwd, folder) === cwd) return;
  shared.command.otherFolder = directory === undefined ? folder : resolve(cwd, folder);
}

/** Later hints don't repeat `--token`, because that claim has ended. */
export function dropTokenFromHints({ shared: { command } }: Context): void {
  if (command !== undefined) command.flags = { ...command.flags, token: undefined };
}
