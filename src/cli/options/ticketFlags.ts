/** The flags of commands that also work without a copy, in a CI job. */
import { needsCopyError, type RunnerAccess } from '../../app/runner/access.js';
import { runnerOfTicket, type Runner } from '../../app/runner/identity.js';
import { withRunnerAccess } from '../../app/runner/open.js';
import { tokenInWorkspace } from '../../app/claims/token.js';
import type { Context } from '../../app/workspace/context.js';
import { WnError } from '../../core/errors.js';
import { Flags } from '../flags.js';

export const ticketFlags = {
  ticket: Flags.string({
    helpValue: 'SOURCE',
    description:
      'Work without a copy, with the ticket in a file, in standard input (-) or in a variable (env:NAME).',
  }),
  as: Flags.string({
    dependsOn: ['ticket'],
    helpValue: 'NAME',
    description: 'With --ticket: the name in wn log. Default: WN_RUNNER, or else ci.',
  }),
};

interface GivenTicketFlags {
  readonly ticket: string | undefined;
  readonly as: string | undefined;
  readonly token?: number | undefined;
}

export interface TicketSession {
  readonly runner: Runner;
  readonly access: RunnerAccess;
  /** From `--token` or WN_TOKEN. */
  readonly token: number | undefined;
}

/** Runs a command with `--ticket`. Throws `usage` if one of `flagsForCopy` is given, too. */
export async function withTicket<Given extends GivenTicketFlags, Result>(
  context: Context,
  flags: Given,
  flagsForCopy: readonly (keyof Given & string)[],
  work: (session: TicketSession) => Promise<Result>,
): Promise<Result> {
  const refused = flagsForCopy.find((name) => flags[name] !== undefined && flags[name] !== false);
  if (refused !== undefined) throw needsCopyError(`--${refused}`);
  const runner = await runnerOfTicket(context, flags.ticket ?? '', flags.as);
  const token = tokenInWorkspace(context, runner.ticket.ws, flags.token);
  return withRunnerAccess(context, runner, (access) => work({ runner, access, token }));
}

/** The token of the claim that `wn renew` or `wn release` means. Throws `usage`. */
export function requireToken({ token }: TicketSession, path: string | undefined): number {
  if (token !== undefined && path === undefined) return token;
  // All jobs of a ticket are one device, so the claim on a path may be another job's.
  throw new WnError('usage', 'with --ticket, only its token names a claim', {
    safe: 'nothing was changed',
    hint: 'give --token N or set WN_TOKEN, and leave out the path',
  });
}
