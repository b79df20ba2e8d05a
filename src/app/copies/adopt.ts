/**
 * Makes copies of a workspace that exists elsewhere: `wn join` with a ticket, `wn clone` for a
 * device that is already a member.
 */
import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { RIGHT_BITS } from '../../caps/acts.js';
import type { SignedCap } from '../../caps/cap.js';
import { decodeTicket, isInvitation, redeemTicket, type Ticket } from '../../caps/ticket.js';
import { toHex } from '../../core/bytes.js';
import { hasCode, WnError, rethrowIfBug, tryOr } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { showId, type WorkspaceId } from '../../core/model/ids.js';
import { SSH_LOGIN_MS } from '../../core/limits.js';
import type { Storage } from '../../core/ports.js';
import { isOpenToAll } from '../../node/disk/trustedRoot.js';
import { isCi } from '../../node/tty.js';
import { createEmptyReplica } from '../../repo/create.js';
import { applyTrustedConfigChange } from '../../repo/trustedCommands.js';
import { isSilentRunner, needsIntroductionCommit } from '../../repo/introduction.js';
import {
  followedTagName,
  readConfig,
  readJoinCredentials,
  type Config,
  type JoinCredentials,
  type Remote,
} from '../../repo/config/api.js';
import { discoverWorkspace } from '../../sync/handover.js';
import { beginReconcilingFiles } from '../../tree/commit/adoptFiles.js';
import { saveStorageState } from '../../sync/storage/memory.js';
import { defaultFolderName } from '../remotes/connect/address.js';
import { lastEnd } from '../results/grantEnd.js';
import {
  checkEmpty,
  emptyFolder,
  checkLocation,
  isNonEmptyFolder,
  prepareLocation,
} from './create.js';
import { notice, type Context } from '../workspace/context.js';
import { retryBrokenLogin } from '../remotes/connect/logins.js';
import { memberResult } from '../members/list.js';
import { ownMember } from '../members/names.js';
import { checkDeviceName } from '../rights/devices.js';
import type { OpenedConnection } from '../remotes/exchangeContext.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { endpointOf, type Endpoint } from '../remotes/endpoint.js';
import {
  findRepositoryOrNull,
  repositoryLocationAt,
  type RepositoryLocation,
} from '../workspace/location.js';
import { adoptedFilesResult } from '../results/adoptedFiles.js';
import { ordinaryGitError, findWorkspaceInStorage, type WorkspaceInStorage } from './stored.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, joinTexts } from '../../core/phrase.js';
import {
  findExistingCopy,
  renewMembership,
  type JoinResult,
  type MembershipRenewalResult,
} from './renewal.js';
import {
  deviceKey,
  createDiskPorts,
  repositoryFromReplica,
  withRepositoryAt,
  type Repository,
} from '../workspace/repository.js';
import {
  gapsOfCopy,
  gapsOfInvitation,
  gapsOfRefusal,
  gapsOfRight,
  withGaps,
  type Gap,
} from '../remotes/gaps.js';
import { missingContentCauses } from '../remotes/noRoom.js';
import { oldVersionsNotes } from '../results/oldVersions.js';
import { currentRemotes } from '../remotes/learnedRemotes.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { isPartialCopy } from '../../repo/upkeep/api.js';
import { omitsFolders } from '../../repo/omittedFolders.js';
import { pullFromAnySource, type CopySource, type FirstPull } from './firstPull.js';
import { asInvited, checkNoRunner, enrolDevice } from './joinAsMember.js';
import { isJoinUnfinished, noteJoinBegun, noteJoinFinished } from './unfinishedJoin.js';
import { needsTakeOver, syncWithSources, takeOverCopy } from './takeOver.js';
import { addSettings, fetchCurrentFiles } from './secondJoin.js';
import {
  originRemote,
  remotesOfTicket,
  sourceOfTicket,
  type AddressOptions,
} from './ticketSources.js';
import { withDataSetAside } from './setDataAside.js';
import { mergeIntoOtherHint, type CloneSource } from '../remotes/twoWorkspaces.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';

export interface JoinOrCloneOptions extends AddressOptions {
  /**
   * The folder, whose existing files join the workspace. Default: a new folder with the workspace's
   * name.
   */
  readonly dir: string | undefined;
  /** Joins as a runner with this name. */
  readonly runnerName?: string | undefined;
  readonly settings?: Config['settings'];
  /** Sets the data of an existing copy aside, and joins with its files alone. */
  readonly isFresh?: boolean;
}

/**
 * Joins with a ticket. If this device already has a copy, it renews that copy's membership, and pulls.
 * After a failure before any data arrived, it removes everything that it made.
 */
export async function joinWorkspace(
  context: Context,
  ticketText: string,
  options: JoinOrCloneOptions,
): Promise<JoinResult | MembershipRenewalResult> {
  if (options.runnerName !== undefined) checkDeviceName(options.runnerName);
  const ticket = decodeTicket(ticketText, context.clock.wallMs());
  checkNoRunner(ticket, options.runnerName);
  const { dir, isFresh = false } = options;
  const folder = safeFolderName(ticket.name);
  const copy = await findExistingCopy(context, ticket, dir, folder, isFresh && dir !== undefined);
  if (isFresh && copy !== null) {
    return withDataSetAside(context, copy, (former) => {
      const settings = { ...former, ...options.settings };
      return joinWorkspace(context, ticketText, { ...options, dir: copy.root, settings });
    });
  }
  const join = () => joinWith(context, ticket, copy, options);
  const joined = await (isInvitation(ticket) ? asInvited(context, copy, join) : join());
  if (copy === null && dir === undefined) await warnIfNested(context, joined.path, null);
  return joined;
}

/** A user who names no folder may have expected the workspace around it to join. */
export async function warnIfNested(
  context: Context,
  path: string,
  source: CloneSource | null,
): Promise<void> {
  const around = findRepositoryOrNull(dirname(path), {});
  if (around === null) return;
  const hint = mergeIntoOtherHint(around.root, source);
  await notice(
    context,
    say`warning: the new copy is inside the workspace ${around.root}, and doesn’t sync with it; if you meant them to be one, delete the new copy; ${hint}`,
  );
}

async function joinWith(
  context: Context,
  ticket: Ticket,
  copy: RepositoryLocation | null,
  options: JoinOrCloneOptions,
): Promise<JoinResult | MembershipRenewalResult> {
  const { dir, runnerName, settings = {} } = options;
  const { ws, name } = ticket;
  const isOwn = copy !== null && !(await needsTakeOver(context, copy, runnerName !== undefined));
  if (copy !== null) await addSettings(context, copy, settings);
  if (isOwn && !(await isJoinUnfinished(createDiskPorts(context, copy).storage, ticket))) {
    const renewed = await renewMembership(context, copy, ticket, options);
    // An invitation only lets the device in. It must still ask for its enrolment.
    if (!isInvitation(ticket))
      return { ...renewed, ...(await fetchCurrentFiles(context, copy, ticket, options)) };
  }
  const remotes = remotesOfTicket(context, ticket, options);
  const [origin] = remotes;
  if (origin === undefined) {
    throw new WnError('invalid_ticket', 'the ticket names no address to fetch from', {
      safe: 'nothing was changed',
      hint: say`ask for one with an address: ${elsewhere(wn('invite', { via: 'ADDRESS' }))}`,
    });
  }
  const root = copy?.root ?? targetFolder(context, dir, safeFolderName(name));
  const sources: CopySource[] = [];
  try {
    for (const remote of remotes)
      sources.push(await sourceOfTicket(context, remote, ticket, settings));
    if (isOwn) return await resumeJoin(context, copy, ticket, sources);
    if (copy !== null) return await joinWithCopy(context, copy, ticket, sources, options);
    const hasStorage = sources.some(({ memory }) => memory !== undefined);
    const key = await deviceKey(context, null);
    const device = toHex(key.publicKey);
    // A CI job whose ticket only reads may have no right to write to the storage either.
    const isReadingJob =
      isCi(context.env) && ticket.act === RIGHT_BITS.read && hasStorage && !isInvitation(ticket);
    const isRunner = runnerName !== undefined || isReadingJob;
    const caps = redeemTicket(ticket, device, context.clock.wallMs(), context.rng, isRunner);
    const config = { workspace: ws, name, device, remotes: [], settings };
    const joining = { deviceName: runnerName ?? key.name, caps };
    return await createCopyFrom(context, root, { config, joining, sources, ticket }, origin);
  } finally {
    for (const { openedStorage } of sources) await openedStorage?.closeUnlessTaken();
  }
}

/** Fetches what a join that was stopped has left. */
function resumeJoin(
  context: Context,
  copy: RepositoryLocation,
  ticket: Ticket,
  sources: readonly CopySource[],
): Promise<JoinResult> {
  return withRepositoryAt(context, copy, async (repository) => {
    const { replica } = repository;
    for (const { remote, memory } of sources)
      if (memory !== undefined) await saveStorageState(replica.ports.storage, remote.name, memory);
    const pulled = await pullFromAnySource(context, repository, sources, ticket).catch(
      (error: unknown) => {
        throw withResumeHint(error, copy.root);
      },
    );
    const device = replica.author.joining?.deviceName ?? '';
    return finishCopy(context, repository, pulled, { ticket, invitation: ticket, device });
  });
}

/** Joins in a folder that was another device's copy. */
async function joinWithCopy(
  context: Context,
  copy: RepositoryLocation,
  ticket: Ticket,
  sources: readonly CopySource[],
  options: JoinOrCloneOptions,
): Promise<JoinResult> {
  const note = await takeOverCopy(context, copy);
  const renewed = await renewMembership(context, copy, ticket, options);
  const { workspace, name, path, device } = renewed;
  if (isInvitation(ticket)) {
    const joined = await resumeJoin(context, copy, ticket, sources);
    return { ...joined, note: joinTexts([joined.note ?? [], note].flat(), '; ') };
  }
  const { notes, ...synced } = await syncWithSources(context, copy, sources);
  return { workspace, name, path, device, ...synced, note: joinTexts([...notes, note], '; ') };
}

/**
 * Pulls from a storage that decides although it wasn't the copy's source, and from its successors.
 * Their keys may be sealed for a ticket, which later commands lack. Returns a note if one fails.
 */
async function followMoves(
  context: Context,
  repository: Repository,
  ticket: Ticket | undefined,
): Promise<readonly string[]> {
  const { config, ports } = repository.replica;
  const tried = new Set(config.remotes.map(({ name }) => name));
  for (;;) {
    const remote = decidingRemoteOf(repository);
    if (remote === null || tried.has(remote.name)) return [];
    tried.add(remote.name);
    const source: CopySource = ticket
      ? await sourceOfTicket(context, remote, ticket, config.settings)
      : { remote };
    if (source.memory !== undefined)
      await saveStorageState(ports.storage, remote.name, source.memory);
    const pulled = await pullFromAnySource(context, repository, [source])
      .catch(rethrowIfBug)
      .finally(() => source.openedStorage?.closeUnlessTaken());
    if (pulled instanceof WnError)
      return [`claims need ${remote.url}, which wasn’t read: ${pulled.message}`];
  }
}

/** Makes another copy for this device. The copy writes to a log of its own. */
export async function cloneWorkspace(
  context: Context,
  address: string,
  { dir, serveCommand, settings = {} }: JoinOrCloneOptions,
): Promise<JoinResult> {
  const origin = originRemote(context, address, serveCommand);
  if (dir !== undefined) targetFolder(context, dir, dir);
  const key = await deviceKey(context, null);
  const device = toHex(key.publicKey);
  const source = await identifySource(context, origin, key.seed, device, settings);
  const { workspace, name, caps = [], opened = null, memory, openedStorage } = source;
  try {
    const root = targetFolder(context, dir, safeFolderName(name));
    const config = { workspace, name, device, remotes: [], settings };
    const joining = { deviceName: key.name, caps };
    const sources = [{ remote: origin, opened, memory, openedStorage }];
    return await createCopyFrom(context, root, { config, joining, sources }, origin);
  } finally {
    await opened?.channel.close();
    await openedStorage?.closeUnlessTaken();
  }
}

/** Existing files join the workspace only if the user named their folder. */
export function targetFolder(context: Context, dir: string | undefined, byDefault: string): string {
  const root = resolveTyped(context.cwd, dir ?? byDefault);
  // Fails before another device grants a right. A user may be repeating a clone that was killed.
  const advice = say`name another folder, or finish a clone that was stopped there: ${wn('pull', { C: root })}; if it is another workspace, add --fresh to merge its files into this one`;
  checkLocation(root, isNonEmptyFolder(root), advice);
  if (dir === undefined)
    checkEmpty(
      root,
      `to merge its files with the workspace, name the folder at the end: ${byDefault}`,
    );
  return root;
}

interface SourceWorkspace extends Partial<WorkspaceInStorage> {
  readonly workspace: WorkspaceId;
  readonly name: string;
  /** Capabilities that this device received but hasn't committed yet, so no log carries them. */
  readonly caps?: readonly SignedCap[];
  /** The connection on which the remote named its workspace. The first exchange reuses it. */
  readonly opened?: OpenedConnection;
}

/**
 * Finds out which workspace is at an address. A remote machine answers only members of that
 * workspace.
 */
async function identifySource(
  context: Context,
  origin: Remote,
  seed: Uint8Array,
  device: string,
  settings: Config['settings'],
): Promise<SourceWorkspace> {
  const endpoint = endpointOf(origin, context.cwd);
  const { storage, folder, workspace } = endpoint;
  const name = defaultFolderName(endpoint.address);
  if (storage !== null) {
    return findWorkspaceInStorage(context, storage, seed, null, omitsFolders({ settings }));
  }
  if (workspace !== null) return { workspace, name };
  if (endpoint.device !== null) {
    throw new WnError('usage', `${origin.url} doesn’t say which workspace of that device`, {
      hint: `take the whole address, as ${commandName('serve')} --relay prints it: wn+relay://RELAY/DEVICE/WORKSPACE`,
    });
  }
  if (endpoint.needsHistory) {
    throw new WnError(
      'usage',
      'members find each other by the history that they share, and there is none here yet',
      {
        hint: 'clone from another kind of address: a folder, a host that ssh reaches, wn://…',
      },
    );
  }
  if (folder === null) {
    const identify = () => identifyRemoteSource(context, endpoint, device);
    return { name, ...(await retryBrokenLogin(context, identify)) };
  }
  const from = repositoryLocationAt(folder);
  if (from !== null) return identifyLocalSource(createDiskPorts(context, from).storage, device);
  if (['.git', 'HEAD'].some((name) => existsSync(join(folder, name))))
    throw ordinaryGitError('unreachable', folder, true);
  throw new WnError('unreachable', `no workspace at ${folder}`, {
    safe: 'nothing was changed',
    hint: tryOr(false, () => statSync(folder).isFile())
      ? say`that is a file; to use an invitation or a ticket: ${wn('join', [folder])}`
      : say`for a folder on another machine, write a colon after the host: ${wn('clone', ['HOST:FOLDER'])}`,
  });
}

async function identifyLocalSource(storage: Storage, device: string): Promise<SourceWorkspace> {
  const { workspace, name, device: owner } = await readConfig(storage);
  const joining = owner === device ? await readJoinCredentials(storage) : null;
  return { workspace, name, ...(joining !== null && { caps: joining.caps }) };
}

async function identifyRemoteSource(
  context: Context,
  endpoint: Endpoint,
  device: string,
): Promise<{ readonly workspace: WorkspaceId; readonly opened: OpenedConnection }> {
  const connection = await endpoint.open(context, null);
  try {
    const response = await discoverWorkspace(connection.channel, device, context, SSH_LOGIN_MS);
    const { workspace, hello, channel } = response;
    const [fault, gone] = [() => connection.fault(), () => connection.gone()];
    return { workspace, opened: { hello, channel, fault, gone } };
  } catch (error) {
    throw (await connection.fault()) ?? error;
  }
}

const NO_PERMISSIONS_WARNING =
  'that disk keeps no access rights: anybody who has it can read everything';

/** The initial configuration and membership of a new copy. */
export interface NewCopySetup {
  readonly config: Config;
  readonly joining: JoinCredentials;
  /** The copy's remotes, best first. Default: its origin alone. */
  readonly sources?: readonly CopySource[];
  readonly ticket?: Ticket;
  /** Runs once the workspace has arrived. If it fails, the new copy is removed. */
  readonly confirm?: (repository: Repository) => Promise<void>;
}

/**
 * Makes a copy in a folder. Compares files that are there already, and writes the others.
 * `openedFor` gives a connection for each of the two exchanges. Without one, this dials `origin`.
 */
export async function createCopyFrom(
  context: Context,
  root: string,
  initial: NewCopySetup | ((location: RepositoryLocation) => Promise<NewCopySetup>),
  origin: Remote,
  openedFor: (mode: 'pull' | 'sync') => OpenedConnection | null = () => null,
): Promise<JoinResult> {
  const hasFiles = isNonEmptyFolder(root);
  const location = await prepareLocation(context, root, hasFiles);
  let arrived = false;
  let isSpent = false;
  try {
    const ports = await location.openPorts();
    const { config, joining, confirm, sources, ticket } =
      typeof initial === 'function' ? await initial(location) : initial;
    for (const { remote, memory } of sources ?? [])
      if (memory !== undefined) await saveStorageState(ports.storage, remote.name, memory);
    const withOrigin = applyTrustedConfigChange(config, ports, (was) => ({
      ...was,
      settings: config.settings,
      remotes: sources?.map(({ remote }) => remote) ?? [origin],
      ...(isPartialCopy(config, joining) && { oldVersionsUpToMs: context.clock.wallMs() }),
    }));
    // In a copy that follows a tag, the folder's files are local edits, and aren't merged.
    if (hasFiles && followedTagName(config) === null)
      await beginReconcilingFiles(ports.storage, joining.deviceName);
    if (ticket !== undefined) await noteJoinBegun(ports.storage, ticket);
    const replica = await createEmptyReplica(ports, withOrigin, joining);
    const repository = repositoryFromReplica(context, location, replica);
    try {
      // `confirm` commits the ticket's capability only after the pull.
      const invitation = confirm === undefined ? ticket : undefined;
      const pulled = await pullFromAnySource(
        context,
        repository,
        sources ?? [{ remote: origin, opened: openedFor('pull') }],
        invitation,
      );
      await confirm?.(repository);
      arrived = true;
      return await finishCopy(context, repository, pulled, {
        ticket,
        invitation,
        device: joining.deviceName,
        openedFor,
      });
    } catch (error) {
      // What has arrived stays for a second try, unless it has filled the disk.
      arrived ||=
        !hasCode(error, 'disk_full') &&
        confirm === undefined &&
        replica.authority.genesis() !== null;
      // Another device was first with the invitation.
      isSpent = ticket !== undefined && isInvitation(ticket) && hasCode(error, 'denied');
      throw error;
    } finally {
      await repository.close();
    }
  } catch (error) {
    if (arrived && !isSpent) throw withResumeHint(error, root);
    location.discard();
    if (arrived && !hasFiles) emptyFolder(root);
    throw error;
  }
}

interface CopyFinish {
  readonly ticket: Ticket | undefined;
  /** The ticket, if a whole copy has its capability. */
  readonly invitation: Ticket | undefined;
  readonly device: string;
  readonly openedFor?: (mode: 'sync') => OpenedConnection | null;
}

/** The steps after the first pull. Each may be repeated. */
async function finishCopy(
  context: Context,
  repository: Repository,
  pulled: FirstPull,
  { ticket, invitation, device, openedFor }: CopyFinish,
): Promise<JoinResult> {
  const { replica, location } = repository;
  const unread = await followMoves(context, repository, ticket);
  const { remote, received, takenIn, unwritten, refusedCommits } = pulled;
  const uninvited = invitation === undefined ? [] : gapsOfInvitation(replica, invitation);
  const isInvited = ticket !== undefined && isInvitation(ticket);
  if (isInvited) await enrolDevice(context, repository, ticket, device, [remote]);
  // The device's first commit would hide from a repeated join that the inviter's commits are missing.
  const refusal =
    uninvited.length > 0 ? [] : await introduceDevice(context, repository, remote, openedFor);
  // The later exchanges may have closed the gaps in the copy, so this looks at it again.
  const found = [
    ...(refusal.length > 0 ? refusal : gapsOfRight(replica)),
    ...(pulled.gaps ?? []).filter((gap) => gap.remote !== undefined),
  ];
  const lacks = gapsOfCopy(replica, missingContentCauses(repository, pulled.incomplete));
  const gaps = [found, lacks, uninvited].find(({ length }) => length > 0) ?? [];
  await currentRemotes(replica);
  // Until the copy is whole, the same join fetches again, and doesn't only renew the right.
  if (gaps.length === 0) await noteJoinFinished(replica.ports.storage);
  const { workspace, name } = replica.config;
  const notes = [
    ...(isOpenToAll(location.data) ? [NO_PERMISSIONS_WARNING] : []),
    ...unread,
    ...(await oldVersionsNotes(replica, remote.name)),
  ];
  return {
    workspace: showId(workspace),
    name,
    path: location.root,
    commits: received,
    device,
    ...(isInvited && { member: memberResult(replica, ownMember(replica)!) }),
    expires: lastEnd(replica.author.allHeld),
    ...(takenIn && { folder: await adoptedFilesResult(repository.work, takenIn) }),
    ...(unwritten.length > 0 && { unwritten }),
    ...(refusedCommits && { refusedCommits }),
    ...withGaps(gaps),
    ...(notes.length > 0 && { note: joinTexts(notes, '; ') }),
  };
}

/** Tells the other members of the new device. If the remote is away, the next sync does that. Returns its refusal. */
async function introduceDevice(
  context: Context,
  repository: Repository,
  remote: Remote,
  openedFor?: (mode: 'sync') => OpenedConnection | null,
): Promise<readonly Gap[]> {
  const { replica } = repository;
  if (!needsIntroductionCommit(replica) || isSilentRunner(replica)) return [];
  const settings = { opened: openedFor?.('sync') ?? null };
  const { verdict } = await exchangeWithRemotes(
    context,
    repository,
    [remote],
    'sync',
    'bestEffort',
    settings,
  );
  return verdict.failures.flatMap(({ name, error }) => gapsOfRefusal(name, error));
}

/** Keeps partly received data, since a large workspace takes long to fetch. */
function withResumeHint(error: unknown, root: string): unknown {
  const hint = say`what arrived is kept; go on with: ${wn('pull', { C: root })}`;
  if (!(error instanceof WnError)) return error;
  const details = { ...error.details, isUnfinishedCopy: true };
  return new WnError(error.code, error.wording.message, { hint, details, cause: error });
}

/**
 * Turns a workspace's name into a safe folder name. Another person chose the name, so it could be a
 * path such as `../x`.
 */
export function safeFolderName(name: string): string {
  const safe = name
    .replace(/[^\p{L}\p{N}._ -]/gu, '')
    .replace(/^[. ]+/, '')
    .trim();
  return safe === '' ? 'workspace' : safe;
}
