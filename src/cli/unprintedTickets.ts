/** Makes sure that a ticket which a command has committed is either printed or revoked. */
import { closeRepositorySession, type Context } from '../app/workspace/context.js';
import { toWnError } from '../app/workspace/failure.js';
import { WnError } from '../core/errors.js';
import type { CommandContext } from './context.js';

/**
 * Runs `print`, which writes the unprinted tickets. If it fails, or nobody reads the output, revokes
 * them and throws.
 */
export async function printOrRevokeTickets(
  context: CommandContext,
  print: () => Promise<void>,
): Promise<void> {
  // A closed pipe is a failure here, not a quiet end.
  if (hasUnprintedTickets(context)) context.interruption.ignoreClosedOutput();
  try {
    await print();
    if (context.stdout.isClosed === true && hasUnprintedTickets(context)) {
      throw new WnError('failed', 'cannot write to standard output: its reader has closed it');
    }
    context.shared.unprinted?.splice(0);
  } catch (error) {
    throw await revokeUnprintedTickets(context, toWnError(error));
  }
}

export function hasUnprintedTickets({ shared }: Context): boolean {
  return (shared.unprinted?.length ?? 0) > 0;
}

/**
 * Revokes the tickets that were never printed. Returns `failure`, with another hint if there was
 * such a ticket.
 */
export async function revokeUnprintedTickets(context: Context, failure: WnError): Promise<WnError> {
  let reported = failure;
  for (const ticket of context.shared.unprinted?.splice(0) ?? []) {
    // A batch may still hold the lock.
    await closeRepositorySession(context).catch(() => undefined);
    reported = await ticket.revoke(failure);
  }
  return reported;
}
