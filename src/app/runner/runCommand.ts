/** Runs the command of `wn claim --ticket … -- COMMAND`. */
import type { ClaimConflicts } from '../claims/claimConflicts.js';
import { errorAfterRelease, type ClaimResult } from '../claims/claims.js';
import { COMMAND_NOT_RUN, hidingConflictError } from '../claims/hiddenWork.js';
import type { ClaimWithLease, KeptClaim } from '../claims/keeper.js';
import { variablesOfClaim } from '../claims/token.js';
import { openConflictsText } from '../results/openConflicts.js';
import { commandEnding, runWhileKept } from '../strong/runUnderClaim.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { ResultWithExitCode } from '../workspace/outcome.js';
import type { RunnerAccess } from './access.js';
import type { Runner } from './identity.js';
import { OwnReleaseMark } from './ownRelease.js';
import { say } from '../../core/phrase.js';

/**
 * Returns the command's own exit code. Throws `conflict` if a conflict keeps the command from
 * starting, and `fenced` if the claim was lost.
 */
export async function runUnderRunnersClaim(
  context: Context,
  { ticket, name }: Runner,
  access: RunnerAccess,
  held: ClaimWithLease & { readonly conflicts: ClaimConflicts },
  command: readonly string[],
): Promise<ResultWithExitCode<ClaimResult>> {
  const { path, token } = held.claimed;
  const { hiding, open } = held.conflicts;
  if (hiding !== null) {
    const cause = hidingConflictError(null, hiding, COMMAND_NOT_RUN);
    throw await errorAfterRelease(held.claimed, cause, access.release(token, held.timeoutMs));
  }
  if (open.length > 0) await warnEvenIfQuiet(context, say`wn: ${openConflictsText(null, open)}`);
  const released = new OwnReleaseMark(context, token);
  const kept: KeptClaim = {
    async renew(timeoutMs) {
      const sinceMs = context.clock.monotonicMs();
      await access.renew(token, { leaseMs: held.leaseMs, timeoutMs });
      return sinceMs;
    },
    giveUp: async (timeoutMs) => void (await access.release(token, timeoutMs)),
    wasEndedHere: () => Promise.resolve(released.isSet),
  };
  const variables = {
    ...variablesOfClaim(ticket.ws, token),
    ...released.variables,
    WN_TASK: path,
    WN_RUNNER: name,
  };
  const { exit } = await runWhileKept(context, kept, held, { command, variables }).finally(() =>
    released.remove(),
  );
  return commandEnding(held, command, exit);
}
