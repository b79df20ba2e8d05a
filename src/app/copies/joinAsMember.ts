/** The steps of `wn join` that only a member's invitation needs. */
import { isInvitation, type Ticket } from '../../caps/ticket.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { WnError, hasReason, nextStepOf } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import {
  readJoinCredentials,
  removeJoinCredentials,
  writeJoinCredentials,
  type Remote,
} from '../../repo/config/api.js';
import { ConsensusClient } from '../group/client.js';
import { acceptInvitation } from '../group/roster/invitations.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { currentRemotes } from '../remotes/learnedRemotes.js';
import { isDeviceRefused } from '../remotes/refusals.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { createDiskPorts, type Repository } from '../workspace/repository.js';

const ASK_AGAIN = say`ask for a new one: ${elsewhere(wn('member invite', ['NAME']))}`;

/** Enrols this device, and tells the others its name. The copy must have the workspace. */
export async function enrolDevice(
  context: Context,
  repository: Repository,
  invitation: Ticket,
  deviceName: string,
  remotes: readonly Remote[],
): Promise<void> {
  await currentRemotes(repository.replica);
  const group = new ConsensusClient(context, repository);
  // wn join has no flag for the time-out, so this one is generous.
  await acceptInvitation(group, invitation, deviceName, 4 * STRONG_TIMEOUT_MS);
  await exchangeWithRemotes(context, repository, remotes, 'sync', 'bestEffort', {
    withFailover: true,
  });
}

/** An invitation is for one person's device, so CI jobs would use it up. Throws `usage`. */
export function checkNoRunner(ticket: Ticket, runnerName: string | undefined): void {
  if (runnerName === undefined || !isInvitation(ticket)) return;
  throw new WnError(
    'usage',
    'this is an invitation for one device, not the secret of a CI system',
    {
      safe: 'nothing was changed',
      hint: say`join without --as, or ask for such a secret: ${elsewhere(wn('member add', ['NAME'], { ci: true }))}`,
    },
  );
}

/**
 * Runs a join with an invitation. If that fails, an existing copy gets its earlier credentials back,
 * because it would otherwise try to commit under the invitation, which allows no commit.
 */
export async function asInvited<Result>(
  context: Context,
  copy: RepositoryLocation | null,
  join: () => Promise<Result>,
): Promise<Result> {
  const storage = copy && createDiskPorts(context, copy).storage;
  const former = storage && (await readJoinCredentials(storage));
  try {
    return await join();
  } catch (error) {
    if (storage !== null)
      await (former === null
        ? removeJoinCredentials(storage)
        : writeJoinCredentials(storage, former));
    throw inWordsOfInvitation(error);
  }
}

/** A remote doesn't tell a stranger why it refuses, so this names the usual reasons. */
function inWordsOfInvitation(error: unknown): unknown {
  if (!(error instanceof WnError)) return error;
  if (isDeviceRefused(error)) {
    return new WnError('denied', 'this invitation was used already, or has been withdrawn', {
      hint: say`it works for one device; if you didn’t use it, tell its maker; ${ASK_AGAIN}`,
      details: error.details,
      cause: error,
    });
  }
  if (!['no_quorum', 'unknown_outcome'].includes(error.code)) return error;
  // Waiting doesn't help if the place of the invitation can't decide. The cause has the hint for that.
  const lasting = [error.cause, error].find((one) => hasReason(one, 'no_decider'));
  const step = lasting instanceof WnError ? nextStepOf(lasting) : undefined;
  const next =
    step === undefined
      ? say`run the same ${wn('join')} again when the group can decide`
      : say`${step}; then run the same ${wn('join')} again`;
  return new WnError(error.code, `this device is no member yet: ${error.message}`, {
    hint: say`what arrived is kept; ${next}`,
    details: error.details,
    cause: error,
  });
}
