/**
 * Renews the membership of an existing copy with a new ticket. Commits made under the earlier
 * capability stay valid, and the next exchange sends them.
 */
import { formatRights } from '../../caps/acts.js';
import { capCovers } from '../../caps/attenuate.js';
import type { SignedCap } from '../../caps/cap.js';
import { redeemTicket, type Ticket } from '../../caps/ticket.js';
import { toHex } from '../../core/bytes.js';
import { assert, WnError, rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showWallTime } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { readConfig, writeJoinCredentials, type JoinCredentials } from '../../repo/config/api.js';
import type { Context } from '../workspace/context.js';
import {
  findRepositoryOrNull,
  madeRepositoryAt,
  type RepositoryLocation,
} from '../workspace/location.js';
import {
  deviceKey,
  createDiskPorts,
  withRepositoryAt,
  type Repository,
} from '../workspace/repository.js';
import type { MemberResult } from '../members/list.js';
import type { AdoptedFilesResult } from '../results/adoptedFiles.js';
import type { GrantEnd } from '../results/grantEnd.js';
import type { WithRefusedCommits } from '../results/refusedCommits.js';
import type { WithGaps } from '../remotes/gaps.js';
import { loadStorageState, saveStorageState } from '../../sync/storage/memory.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { loadMissingKeySince } from '../remotes/remotes.js';
import { fetchEnrolment } from './secondJoin.js';
import type { AddressOptions } from './ticketSources.js';
import { findWorkspaceInStorage } from './stored.js';
import { mergeIntoOtherHint } from '../remotes/twoWorkspaces.js';
import { learnAnchorsOfTicket } from '../remotes/learnedRemotes.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';
import type { UnwrittenPath } from '../../tree/paths/holds.js';

export interface RightSummary {
  readonly act: string;
  /**
   * The folder that it is limited to. Empty for the whole workspace, null for a folder that this
   * copy lacks.
   */
  readonly below: string | null;
  readonly expires: string | null;
}

/** The result of `wn join` and `wn clone`. */
export interface JoinResult extends WithRefusedCommits, WithGaps {
  readonly workspace: string;
  readonly name: string;
  readonly path: string;
  readonly commits: number;
  readonly device: string;
  /** Present after a join with a member's invitation. */
  readonly member?: MemberResult;
  /** When this device's right ends. Null for no end. */
  readonly expires?: string | null;
  readonly endsEarly?: NonNullable<GrantEnd['endsEarly']>;
  /** Present if the folder had files before. */
  readonly folder?: AdoptedFilesResult;
  /** Present if the disk can't hold some paths. */
  readonly unwritten?: readonly UnwrittenPath[];
  /** Warnings about the disk and about clocks. */
  readonly note?: UserText;
}

/**
 * The result of `wn join` in an existing copy. It describes the capability now in use: the
 * ticket's, or an earlier one that already covers it.
 */
export interface MembershipRenewalResult extends Omit<JoinResult, 'expires'>, RightSummary {
  /** False if an earlier capability covers the ticket's. The earlier one then stays in use. */
  readonly renewed: boolean;
  /** This copy's other capabilities. */
  readonly besides: readonly RightSummary[];
}

/**
 * Finds an existing copy of the ticket's workspace: in `dir` if that is given. Otherwise looks at
 * or above the current folder, then in the subfolder `name`. Throws `exists` if another workspace
 * is there, unless that is to be replaced.
 */
export async function findExistingCopy(
  context: Context,
  { ws }: Pick<Ticket, 'ws'>,
  dir: string | undefined,
  name: string,
  replacesOther = false,
): Promise<RepositoryLocation | null> {
  const isOfTicket = async (copy: RepositoryLocation): Promise<boolean> =>
    (await readConfig(createDiskPorts(context, copy).storage)).workspace === ws;
  const around = dir === undefined ? findRepositoryOrNull(context.cwd, context.env) : null;
  if (around !== null && (await isOfTicket(around))) return around;
  const there = madeRepositoryAt(resolveTyped(context.cwd, dir ?? name));
  if (there === null || replacesOther || (await isOfTicket(there))) return there;
  throw new WnError('exists', `${there.root} is a copy of another workspace`, {
    safe: 'nothing was changed',
    hint: say`to make a copy of your own, name a new folder: ${wn('join', ['TICKET', 'DIR'])}; ${mergeIntoOtherHint(there.root, null)}`,
  });
}

/**
 * Works offline, unless the ticket is a member's secret that is newer than this copy's roster.
 * `runnerName` is set for a runner, whose folder may be left from an earlier job. Throws
 * `denied` for a forged ticket.
 */
export async function renewMembership(
  context: Context,
  location: RepositoryLocation,
  ticket: Ticket,
  { runnerName, ...addresses }: AddressOptions & { readonly runnerName?: string | undefined },
): Promise<MembershipRenewalResult> {
  const key = await deviceKey(context, location);
  const device = toHex(key.publicKey);
  return withRepositoryAt(context, location, async (repository) => {
    const { replica } = repository;
    const isRunner = runnerName !== undefined;
    const caps = redeemTicket(ticket, device, context.clock.wallMs(), context.rng, isRunner);
    const deviceName = runnerName ?? key.name;
    // A runner's capability is the same at each join with one ticket.
    const isKnown = replica.author.joining?.caps.at(-1)?.id === caps.at(-1)?.id;
    await takeStorageKeys(context, repository, ticket, !isKnown);
    await fetchEnrolment(context, repository, ticket, { deviceName, caps }, addresses);
    if (!isKnown) await commitCapabilities(repository, { deviceName, caps }, context.lockTimeoutMs);
    await learnAnchorsOfTicket(replica, ticket.addresses);
    const given = caps.at(-1);
    assert(given !== undefined, 'a ticket that gives nothing');
    const acting = [...replica.authority.actingCaps(device, context.clock.wallMs())];
    const own = acting.find(({ cap }) => capCovers(cap, given.cap)) ?? given;
    const besides = acting.filter((one) => one !== own && one.id !== given.id);
    return {
      workspace: showId(ticket.ws),
      name: replica.config.name,
      path: location.root,
      commits: 0,
      device: deviceName,
      renewed: own.id === given.id,
      ...showRight(replica, own),
      besides: besides.map((one) => showRight(replica, one)),
    };
  });
}

/**
 * Adds the keys that only the ticket opens. Without them, syncs with a storage whose key has changed
 * would fail until a member has heard of the new right. Skips a storage that can't be read now.
 */
async function takeStorageKeys(
  context: Context,
  { replica, location }: Repository,
  { addresses, seed, ws }: Ticket,
  isNewTicket: boolean,
): Promise<void> {
  const disk = replica.ports.storage;
  for (const remote of replica.config.remotes.filter(({ url }) => addresses.includes(url))) {
    const storage = endpointOrNull(remote, location.root)?.storage ?? null;
    if (storage === null) continue;
    if (!isNewTicket && (await loadMissingKeySince(disk, remote.name)) === null) continue;
    const found = await findWorkspaceInStorage(context, storage, seed, ws, true).catch(
      rethrowIfBug,
    );
    if (found instanceof WnError) continue;
    await found.openedStorage.closeUnlessTaken();
    const known = await loadStorageState(disk, remote.name);
    const added = found.memory.keys.filter(({ key }) => !known.keys.some((own) => own.key === key));
    if (added.length > 0)
      await saveStorageState(disk, remote.name, { ...known, keys: [...known.keys, ...added] });
  }
}

function showRight({ view, root }: Replica, { cap }: SignedCap): RightSummary {
  return {
    act: formatRights(cap.act),
    below: view.pathOf(cap.scope.at(-1) ?? root),
    expires: cap.exp === null ? null : showWallTime(cap.exp),
  };
}

/** Commits capabilities that this copy's device received. From then on it acts under them. */
export async function commitCapabilities(
  { replica, signer }: Repository,
  taken: JoinCredentials,
  lockTimeoutMs: number,
  message: string | null = null,
): Promise<void> {
  await replica.transact(async () => {
    // If the first exchange was interrupted, there is no genesis commit yet to verify a ticket
    // with.
    if (replica.genesis === null) return writeJoinCredentials(replica.ports.storage, taken);
    // An invitation's link allows no commit. It only lets the device in to ask for its enrolment.
    if (taken.caps.at(-1)?.cap.isMember) {
      await writeJoinCredentials(replica.ports.storage, taken);
      return replica.author.reloadJoining();
    }
    // Earlier capabilities may allow more, and perhaps no commit carries them yet.
    for (const given of [replica.author.given, taken]) {
      if (given !== null && !given.caps.at(-1)?.cap.isMember)
        replica.author.commit(await replica.author.draft(given === taken ? message : null), given);
    }
    await replica.flush(await signer());
  }, lockTimeoutMs);
}
