/**
 * `wn leave`: revokes this device's rights, then tells the remotes. Can be repeated until all
 * remotes know.
 */
import { hasCode, WnError, rethrowIfBug } from '../../core/errors.js';
import type { UserText } from '../../core/phrase.js';
import type { Context } from '../workspace/context.js';
import { resultOf, ResultWithExitCode, type Outcome } from '../workspace/outcome.js';
import { remoteStatuses } from '../remotes/remotes.js';
import { synchronise } from '../sync/synchronise.js';
import type { SyncResult } from '../sync/types.js';
import { openCurrentRepository, type Repository } from '../workspace/repository.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { retireOwnDevice, type EndingOptions, type RevokeResult } from './endRights.js';

export interface LeaveResult extends SyncResult {
  /** Absent if this device had no right any more. */
  readonly ending?: RevokeResult;
  readonly dryRun?: true;
}

export async function leaveWorkspace(
  context: Context,
  options: EndingOptions & { readonly force: boolean },
  /** Returns a note on what `wn up` has done, if the workspace was up. */
  endBackgroundSync: (context: Context, repository: Repository) => Promise<UserText | null>,
): Promise<Outcome<LeaveResult>> {
  const repository = await openCurrentRepository(context);
  const hasRight = (): boolean => repository.replica.author.held.length > 0;
  const retiring = hasRight() ? retireOwnDevice(context, repository, options) : undefined;
  const ending = await retiring?.catch((error: unknown) => {
    // The fetch has brought this device's revocation.
    if (hasCode(error, 'invalid') && !hasRight()) return undefined;
    throw error;
  });
  const more = ending === undefined ? {} : { ending: withoutUnsent(ending) };
  if (options.dryRun) return { ...nothingExchanged(repository), ...more, dryRun: true };
  const told = await tellRemotes(context, repository, await endBackgroundSync(context, repository));
  if (!(told instanceof ResultWithExitCode)) return { ...told, ...more };
  return new ResultWithExitCode({ ...told.result, ...more }, told.exit, told.message);
}

/** The push comes later, and its result says which remotes still lack the revocation. */
function withoutUnsent({ unsent: _, ...ending }: RevokeResult): RevokeResult {
  return ending;
}

function nothingExchanged({ replica }: Repository): SyncResult {
  const nothing = { remotes: [], merged: [], waiting: [], unwritten: [], refused: [] };
  return { ...nothing, applied: 0, conflicts: countConflicts(replica) };
}

async function tellRemotes(
  context: Context,
  repository: Repository,
  upNote: UserText | null,
): Promise<Outcome<SyncResult>> {
  const { replica } = repository;
  const nothingSent = (note: UserText): SyncResult => ({ ...nothingExchanged(repository), note });
  const remotes = await remoteStatuses(replica);
  if (remotes.length === 0) return nothingSent(upNote ?? NO_REMOTE);
  // A remote that already knows refuses this device, so it isn't asked again.
  const unaware = remotes.filter(({ ahead }) => ahead > 0).map(({ name }) => name);
  if (unaware.length === 0)
    return nothingSent('all remotes know already that this device has left');
  const ending = await synchronise(context, {
    mode: 'push',
    remotes: unaware,
    lan: false,
    commit: null,
    failOnConflict: false,
  }).catch(rethrowIfBug);

  // A remote may have heard of it another way: at a second address, from an anchor, or from
  // `wn up`. It then refuses this device, which is what leaving asks for.
  const unconfirmed = (await remoteStatuses(replica)).filter(({ ahead }) => ahead > 0);
  const refusing = unconfirmed.filter(({ refusedAt }) => refusedAt !== undefined);
  const hasSpread = upNote !== null || unconfirmed.length < remotes.length;
  if (hasSpread && refusing.length > 0 && refusing.length === unconfirmed.length) {
    const note = `this device is already shut out at ${refusing.map(({ name }) => name).join(', ')}`;
    if (ending instanceof WnError) return nothingSent(note);
    const result = resultOf(ending);
    return { ...result, remotes: result.remotes.filter(({ ok }) => ok), note };
  }
  if (ending instanceof WnError) throw ending;
  return ending;
}

const NO_REMOTE =
  'this copy has no remote to tell; the others hear of it when they sync with this copy';
