/** Ends a `wn join` in an existing copy like a first one: with the current files. */
import { isInvitation, type Ticket } from '../../caps/ticket.js';
import { nonEmpty } from '../../core/collections.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { relativeWithSlashes } from '../../node/disk/nativePaths.js';
import {
  removeJoinCredentials,
  writeJoinCredentials,
  type Config,
  type JoinCredentials,
  type Remote,
} from '../../repo/config/api.js';
import { ONLY, WITHOUT } from '../../repo/omittedFolders.js';
import { saveStorageState } from '../../sync/storage/memory.js';
import {
  gapsOfKind,
  gapsOfRefusal,
  gapsOfRight,
  withGaps,
  type Gap,
  type WithGaps,
} from '../remotes/gaps.js';
import { currentRemotes } from '../remotes/learnedRemotes.js';
import { changeRemotes, deleteRemoteState, withRemote } from '../remotes/remotes.js';
import { leaveVoidReminder } from '../remotes/voidReminder.js';
import { adoptedFilesResult, type AdoptedFilesResult } from '../results/adoptedFiles.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { WithRefusedCommits } from '../results/refusedCommits.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { withRepositoryAt, type Repository } from '../workspace/repository.js';
import { storeSettings } from './deliverySettings.js';
import { pullFromAnySource, type CopySource, type FirstPull } from './firstPull.js';
import { remotesOfTicket, sourceOfTicket, type AddressOptions } from './ticketSources.js';

interface Fetched extends WithGaps, Partial<Pick<FirstPull, 'unwritten'>>, WithRefusedCommits {
  readonly commits: number;
  readonly folder?: AdoptedFilesResult;
  readonly note?: UserText;
}

/**
 * Stores the settings that decide what the pull writes. The end of the command adds to the copy's
 * omitted folders, and sets `receive.conflicts`, which `settings` may only have as a default.
 */
export async function addSettings(
  context: Context,
  copy: RepositoryLocation,
  { [WITHOUT]: _omitted, [ONLY]: _chosen, ...settings }: Config['settings'],
): Promise<void> {
  if (Object.keys(settings).length === 0) return;
  await withRepositoryAt(context, copy, (repository) => {
    const conflicts = repository.replica.config.settings['receive.conflicts'];
    const kept = conflicts !== undefined && { 'receive.conflicts': conflicts };
    return storeSettings(repository, { ...settings, ...kept });
  });
}

/**
 * A commit under a member's secret needs its enrolment, which a copy that was cut off lacks. This pulls
 * it by showing that secret. The earlier credentials return, so a bad ticket changes no right.
 */
export async function fetchEnrolment(
  context: Context,
  repository: Repository,
  ticket: Ticket,
  shown: JoinCredentials,
  options: AddressOptions,
): Promise<void> {
  const { author, authority, genesis, ports } = repository.replica;
  const isNew = ticket.caps.some(({ id, cap }) => cap.isMember && !authority.roster.enrolment(id));
  if (!isNew || genesis === null || isInvitation(ticket)) return;
  const former = author.joining;
  const use = async (credentials: JoinCredentials | null): Promise<void> => {
    if (credentials === null) await removeJoinCredentials(ports.storage);
    else await writeJoinCredentials(ports.storage, credentials);
    await author.reloadJoining();
  };
  await use(shown);
  await pullAgain(context, repository, ticket, options).finally(() => use(former));
}

/** Only pulls, so unsent commits stay here. The renewed right holds even if no remote answers. */
export function fetchCurrentFiles(
  context: Context,
  copy: RepositoryLocation,
  ticket: Ticket,
  options: AddressOptions,
): Promise<Fetched> {
  return withRepositoryAt(context, copy, async (repository) => {
    const { replica, work } = repository;
    const pulled = await pullAgain(context, repository, ticket, options).catch(rethrowIfBug);
    if (pulled instanceof WnError && pulled.code === 'interrupted') throw pulled;
    await warnOfDeletes(context, repository).catch(rethrowIfBug);
    if (pulled === null || pulled instanceof WnError) {
      const { unwritten } = await work.updateFiles();
      const ofRight = gapsOfRight(replica);
      const gaps = ofRight.length > 0 || pulled === null ? ofRight : gapsOfFailure(pulled);
      return { commits: 0, ...nonEmpty({ unwritten }), ...withGaps(gaps) };
    }
    await currentRemotes(replica);
    const { received, takenIn, unwritten, refusedCommits, gaps = [] } = pulled;
    // A device that returns after a revocation may learn of it only now. Its join has still succeeded.
    const note = gaps.find(({ kind }) => kind === 'void')?.message;
    if (note !== undefined) await leaveVoidReminder(replica.ports.storage);
    return {
      commits: received,
      ...(takenIn && { folder: await adoptedFilesResult(work, takenIn) }),
      ...nonEmpty({ unwritten }),
      ...(refusedCommits && { refusedCommits }),
      ...withGaps(gaps.filter(({ kind }) => kind !== 'void')),
      ...(note !== undefined && { note }),
    };
  });
}

/** After `rm -r DIR/*`, a job would take the folder for a current one, and its sync would delete all. */
async function warnOfDeletes(context: Context, { work, location }: Repository): Promise<void> {
  const { changes } = await work.status();
  const deleted = changes.flatMap(({ path, change }) => (change === 'deleted' ? path : []));
  if (deleted.length === 0) return;
  const C = relativeWithSlashes(context.cwd, location.root) ? location.root : undefined;
  await warnEvenIfQuiet(
    context,
    say`warning: the next commit deletes on every device what is missing in this copy: ${firstFew(deleted)}; to keep a file: ${wn('restore', { C }, [asTyped('PATH')])}`,
  );
}

/**
 * Tries the ticket's addresses, then the copy's other remotes. A new address becomes a remote only if
 * it has answered, or later syncs would fail at it. Null if there is no address at all.
 */
async function pullAgain(
  context: Context,
  repository: Repository,
  ticket: Ticket,
  options: AddressOptions,
): Promise<FirstPull | null> {
  const { replica } = repository;
  const { remotes: known, settings } = replica.config;
  const given = remotesOfTicket(context, ticket, options);
  const all = given.reduce(withRemote, known);
  const named = given.flatMap(({ url, servePath }): Remote[] => {
    const remote = all.find((each) => each.url === url);
    return remote === undefined ? [] : [{ ...remote, ...(servePath && { servePath }) }];
  });
  const others = known.filter(({ url }) => named.every((remote) => remote.url !== url));
  const remotes = options.via === undefined ? [...named, ...others] : named;
  if (remotes.length === 0) return null;
  const isNew = ({ url }: Remote): boolean => known.every((remote) => remote.url !== url);
  const sources: CopySource[] = [];
  let answered: Remote | undefined;
  try {
    for (const remote of remotes) {
      const source: CopySource = isNew(remote)
        ? await sourceOfTicket(context, remote, ticket, settings)
        : { remote };
      sources.push(source);
      if (source.memory) await saveStorageState(replica.ports.storage, remote.name, source.memory);
    }
    const pulled = await pullFromAnySource(context, repository, sources);
    answered = pulled.remote;
    if (isNew(answered)) await changeRemotes(replica, (now) => withNamedRemote(now, pulled.remote));
    return pulled;
  } finally {
    for (const { remote, openedStorage } of sources) {
      await openedStorage?.closeUnlessTaken();
      if (isNew(remote) && remote.name !== answered?.name)
        await deleteRemoteState(replica, remote.name);
    }
  }
}

/** Keeps the name, under which the pull has stored the remote's state. */
function withNamedRemote(remotes: readonly Remote[], added: Remote): readonly Remote[] {
  const isThere = remotes.some(({ name, url }) => name === added.name || url === added.url);
  return isThere ? remotes : [...remotes, added];
}

function gapsOfFailure(error: WnError): readonly Gap[] {
  const refusal = gapsOfRefusal('the remote', error).map(({ remote: _, ...gap }) => gap);
  const message = say`the files may be out of date, because nothing was fetched: ${error.message}; later, run in the workspace: ${wn('sync')}`;
  return refusal.length > 0 ? refusal : gapsOfKind('commits', [message]);
}
