/** The one way to end rights: fetch, plan, preview, commit, send. */
import { nonEmpty } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showHlc } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { lacksAuthorisedMajority } from '../anchors/groupStatus.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import { whyNotInForce } from '../results/capabilities.js';
import { countWithNoun } from '../results/counted.js';
import {
  previewRepairs,
  quarantineCountIfGrown,
  watchRepairs,
  type RepairedTexts,
} from '../results/quarantined.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import {
  claimsOfDevices,
  leaveGroup,
  releaseOwnClaims,
  removeVoters,
  stopVoting,
  votersLosingRight,
  type VoterRemovalResult,
} from './effectsOnGroup.js';
import {
  fetchBeforeEnding,
  sendEnding,
  type EndingDelivery,
  type FetchOutcome,
  type UnreachedRemote,
} from './endingExchange.js';
import { previewEnding, type EndingPreview } from './endingPreview.js';
import { watchVoidedEarlier, type VoidedEarlier } from './quarantine.js';
import type { RevocationPlan } from './revocationPlan.js';
import { allCapsOfDevice, devicesWithRight, planRevocation, type Ending } from './revoke.js';

export interface EndingOptions {
  /** Fetches and shows the result, but commits nothing. */
  readonly dryRun?: boolean | undefined;
  /** Neither fetches nor sends. */
  readonly offline?: boolean | undefined;
  /** Set if the repository is open in a live workspace. */
  readonly live?: LiveWorkspace;
  /** For a guest: the live workspace of its host, which has the remotes. */
  readonly host?: LiveWorkspace;
}

export interface RevokeResult
  extends EndingPreview, VoidedEarlier, RepairedTexts, Partial<EndingDelivery> {
  /**
   * The last commit of the revocation. There are several if it needs several of this device's
   * capabilities. Absent in a dry run.
   */
  readonly commit?: string;
  readonly hlc?: string;
  readonly dryRun?: true;
  /** Number of all changes in quarantine. Absent if this revocation added none. */
  readonly quarantined?: number;
  /** The revoked devices that were voters, and whether they still are. */
  readonly voters?: readonly VoterRemovalResult[];
  /** Present if the remaining voters are too few to remove the revoked ones. */
  readonly needsRecovery?: true;
  /** Remotes from which this copy couldn't fetch. Work that only they have becomes void. */
  readonly unreached?: readonly UnreachedRemote[];
  /** False if there is no remote to tell. */
  readonly hasRemotes: boolean;
}

/**
 * `select` runs after the fetch, which may bring the device that is meant, or more of its rights.
 * Throws what `planRevocation` throws. A remote that fails is part of the result.
 */
export async function endRights(
  context: Context,
  repository: Repository,
  select: (fetch: FetchOutcome) => Ending | Promise<Ending>,
  { dryRun = false, offline, live, host = live }: EndingOptions = {},
): Promise<RevokeResult> {
  const { replica } = repository;
  const [syncing, shared] = [host?.repository ?? repository, host?.shared];
  const fetch = await fetchBeforeEnding(context, syncing, { offline, shared });
  await live?.poll();
  const { voided } = replica.history;
  const decide = async (): Promise<Omit<RevokeResult, 'hasRemotes'>> => {
    const ending = await select(fetch);
    const plan = await planRevocation(context, replica, ending);
    const preview = await previewEnding(repository, plan, ending, fetch.before);
    if (!dryRun) {
      const voidedEarlier = watchVoidedEarlier(replica, ending.since);
      const repairs = watchRepairs(repository.voided);
      const done = await carryOut(context, repository, plan, ending, preview);
      return { ...done, ...voidedEarlier(), ...repairs() };
    }
    const staying = devicesWithRight(replica, (signed) => !plan.ends(signed));
    const voters = await votersLosingRight(replica, devicesWithRight(replica), staying);
    const repairs = await previewRepairs(replica, plan.voided);
    return { ...preview, ...repairs, ...(voters.length > 0 && { voters }), dryRun };
  };
  const decided = await (live?.commit(decide) ?? decide());
  const { remotes } = syncing.replica.config;
  const result = {
    ...decided,
    ...(fetch.unreached.length > 0 && { unreached: fetch.unreached }),
    hasRemotes: remotes.length > 0,
  };
  if (dryRun) return result;
  await host?.poll();
  const sent = await sendEnding(context, syncing, fetch, shared);
  const count = (): number => quarantineCountIfGrown(replica, voided);
  const quarantined = await (live?.read(count) ?? count());
  return { ...result, ...(quarantined > 0 && { quarantined }), ...nonEmpty({ ...sent }) };
}

async function carryOut(
  context: Context,
  repository: Repository,
  plan: RevocationPlan,
  { caps, what, fill, retires = false }: Ending,
  { claims, ...preview }: EndingPreview,
): Promise<Omit<RevokeResult, 'hasRemotes'>> {
  const { replica, own } = repository;
  const devices = new Set([...caps, ...plan.ended].map(({ cap }) => cap.aud));
  if (retires) {
    await releaseOwnClaims(context, repository);
    await leaveGroup(context, repository);
  }
  const { commit } = await own.change(`revoke ${what}`, (draft) => {
    fill?.(draft);
    plan.fill(draft);
  });
  // The vote ends last. If retiring fails before, the group still needs this voter.
  if (retires) await stopVoting(replica);
  const voters = retires ? [] : await removeVoters(context, repository, devices);
  const isLost = voters.some(({ votes }) => votes) && (await lacksAuthorisedMajority(replica));
  const claimed = retires ? claimsOfDevices(replica, new Set([replica.device])) : (claims ?? []);
  return {
    commit: showId(commit?.id ?? ''),
    hlc: showHlc(commit?.header.hlc ?? 0n),
    ...preview,
    ...nonEmpty({ claims: claimed, voters }),
    ...(isLost && { needsRecovery: true }),
  };
}

/**
 * Releases this device's claims, revokes its own rights and ends its vote. Without `force`, throws
 * `invalid` if there are uncommitted changes, because this device could never commit them
 * afterwards.
 */
export async function retireOwnDevice(
  context: Context,
  repository: Repository,
  { force, ...options }: EndingOptions & { readonly force: boolean },
): Promise<RevokeResult> {
  const { replica, own } = repository;
  const { changes, denied } = force ? { changes: [], denied: [] } : await own.status();
  // Changes that this device may not commit anyway don't count.
  const left = changes.length - denied.length;
  if (left > 0) {
    throw new WnError(
      'invalid',
      `${countWithNoun(left, 'change')} would stay uncommitted for ever`,
      {
        safe: 'nothing was changed',
        hint: say`commit first (${wn('commit')}), or add --force to leave them as files`,
      },
    );
  }
  const select = (): Ending => ({
    // A device can't revoke its own expired capabilities.
    caps: allCapsOfDevice(replica, replica.device).filter(
      (signed) => whyNotInForce(replica, signed) === null,
    ),
    ...{ what: 'this device', since: null, withInvited: false, withTickets: false },
    ...{ force, retires: true },
  });
  return endRights(context, repository, select, options);
}
