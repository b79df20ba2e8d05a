/** Revokes a ticket that nobody received, so that no right exists without its ticket. */
import { WnError } from '../../core/errors.js';
import { showId, type CapId } from '../../core/model/ids.js';
import type { Context } from '../workspace/context.js';
import { toFailure } from '../workspace/failure.js';
import type { Location } from '../workspace/location.js';
import { workingIn } from '../workspace/repository.js';

const ALONE = { since: null, withInvited: false, withTickets: false, force: true } as const;

/** Notes a committed ticket that the command is about to print. If printing fails, wn revokes it. */
export function revokeUnlessPrinted(context: Context, location: Location, cap: CapId): void {
  context.shared.unprinted ??= [];
  context.shared.unprinted.push({ revoke: (why) => revokeLost(context, location, cap, why) });
}

async function revokeLost(
  context: Context,
  location: Location,
  cap: CapId,
  failure: WnError,
): Promise<WnError> {
  const id = showId(cap);
  let hint = 'nobody got the ticket, so wn revoked it; mend the output, then run the command again';
  try {
    const { capByPrefix } = await import('./chains.js');
    const { revoke } = await import('./revoke.js');
    await workingIn({ ...context, inBatch: false }, location, (repository) =>
      revoke(context, repository, [capByPrefix(repository.replica, id)], 'a lost ticket', ALONE),
    );
  } catch (error) {
    const why = toFailure(error).message;
    hint = `nobody got the ticket, but its right is still listed (${why}); to end it: wn cap revoke ${id}`;
  }
  return new WnError(failure.code, failure.message, { hint, cause: failure });
}
