/**
 * Claims: leases on tasks, granted by the group to one owner at a time. A fencing token identifies
 * each claim. The owner counts the lease from the moment before it sends the request. So its lease
 * ends before the group can give the task to another device. `keeper.ts` renews a claim while a
 * command runs.
 */
import { effectsOf } from '../../consensus/strong/outcome.js';
import { hasCode, nullOn, WnError } from '../../core/errors.js';
import { showWallTime } from '../../core/model/hlc.js';
import { showDevice, type NodeId } from '../../core/model/ids.js';
import {
  CLAIM_CANDIDATES_MAX,
  STRONG_LEASE_MS_MAX,
  STRONG_LEASE_MS_MIN,
} from '../../consensus/limits.js';
import type { FoldedClaim } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { nodeAt } from '../../tree/commit/workCopy.js';
import type { Context } from '../workspace/context.js';
import { toWnError } from '../workspace/failure.js';
import { catchUpBeforeRefresh } from '../remotes/catchUp.js';
import { ownerOf } from '../results/authorship.js';
import { search } from '../results/findFiles.js';
import type { Repository } from '../workspace/repository.js';
import {
  claimFromOutcome,
  claimMatchesToken,
  claimOn,
  entryOfToken,
  nodeOfToken,
  type ActiveClaim,
} from '../group/requests/claimsHere.js';
import type { ConsensusClient } from '../group/client.js';
import { claimableNodes, mayClaimAnything } from '../group/requests/rights.js';
import { sendStrongRequest } from '../group/send.js';
import { showEarlierWork } from './earlierWork.js';
import { warnOfMissingTasks, type Warn } from './findCurrent.js';
import { holderName, isClaimedHere, noteWorktreeOfClaim } from './worktreeClaims.js';
import { withSkippedLast } from './skippedTasks.js';
import { tokenFromFlagOrEnv } from './token.js';
import { UploadRenewals } from './uploadRenewals.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import {
  acceptedEarlierRelease,
  noteUnansweredRelease,
  type ReleasedClaim,
} from './repeatRelease.js';
import { hasChunksToHandIn } from '../group/requests/basisHere.js';
import { CLAIM_AGAIN } from '../group/requests/refusals.js';
import { howMemberGetsRight } from '../../repo/rights/api.js';

export interface ClaimResult {
  readonly path: string;
  /** `did:key:…` */
  readonly owner: string;
  readonly ownerName: string | null;
  readonly token: number;
  /** The end of the lease by the owner's clock, unless it is renewed. */
  readonly until: string;
}

/** The lease's length, and the time to wait for the group. Both in milliseconds. */
export interface LeaseOptions {
  readonly leaseMs: number;
  readonly timeoutMs: number;
}

export interface ClaimOptions extends LeaseOptions {
  /** The time for which the request is sent again while its outcome is unknown. */
  readonly resendMs?: number;
  /** Gets a line for each remote that failed. */
  readonly warn?: Warn;
  /** Gets a line if the files lack work of an earlier holder, which a script must not miss. Default: `warn`. */
  readonly warnOfMissingWork?: Warn;
  /** Takes the matches of a query in the order of their paths, whatever their priority. */
  readonly byPath?: boolean;
}

/** Throws `usage` for a lease that the group wouldn't grant. `given` is what the user wrote. */
export function checkLeaseMs(leaseMs: number, given = `${leaseMs} ms`): number {
  if (leaseMs >= STRONG_LEASE_MS_MIN && leaseMs <= STRONG_LEASE_MS_MAX) return Math.round(leaseMs);
  throw new WnError('usage', `no claim can last ${given}`, {
    safe: 'nothing was changed',
    hint: say`give 1s to 24h, and renew the claim later: ${wn('renew', { token: 'N' })}`,
  });
}

const SILENT: Warn = () => Promise.resolve();

/**
 * Returns once the files show all that earlier holders handed in. Throws `conflict`, with the owner,
 * if the file is already claimed.
 */
export async function claimPath(
  group: ConsensusClient,
  path: string,
  options: ClaimOptions,
): Promise<ClaimResult> {
  const claimed = await claim(group, [nodeAt(group.repository.replica, path)], path, options);
  return withEarlierWork(group, claimed, options);
}

/** Like `claimPath`, wherever the file is by now. */
export async function claimNode(
  group: ConsensusClient,
  node: NodeId,
  options: ClaimOptions,
): Promise<ClaimResult> {
  const path = lastKnownPath(group.repository.replica.view, node);
  return withEarlierWork(group, await claim(group, [node], path, options), options);
}

/** Shows the earlier holders' work in the files. If that fails, releases the new claim and throws. */
export function withEarlierWork(
  group: ConsensusClient,
  claimed: ClaimResult,
  { timeoutMs, warn = SILENT, warnOfMissingWork = warn }: Omit<ClaimOptions, 'leaseMs'>,
): Promise<ClaimResult> {
  return releasingOnFailure(group, claimed, timeoutMs, (node) =>
    showEarlierWork(group, node, timeoutMs, warnOfMissingWork),
  );
}

/** Runs a step that a new claim needs. If that fails, releases the claim and throws. */
export async function releasingOnFailure(
  group: ConsensusClient,
  claimed: ClaimResult,
  timeoutMs: number,
  step: (node: NodeId) => Promise<void>,
): Promise<ClaimResult> {
  const { token } = claimed;
  try {
    await step(await requireClaimedNode(group, token, timeoutMs));
    return claimed;
  } catch (cause) {
    throw await errorAfterRelease(claimed, cause, releaseClaim(group, token, timeoutMs));
  }
}

/** The error for a new claim that is given up because of `cause`. It says whether the release worked. */
export async function errorAfterRelease(
  { path, until }: ClaimResult,
  cause: unknown,
  release: Promise<unknown>,
): Promise<WnError> {
  const state = await release.then(
    () => 'the claim is released',
    () => `the claim couldn’t be released, and ends at ${until}`,
  );
  const { code, message, wording, details } = toWnError(cause);
  const { hint = 'claim again' } = wording;
  return new WnError(code, `${path}: ${message}`, { hint: say`${state}; ${hint}`, details, cause });
}

const TRIES_MAX = 8;

function missingRightWarning(replica: Replica): UserText {
  const next =
    howMemberGetsRight(replica) ?? say`ask for a ticket: ${wn('invite', { act: 'write,strong' })}`;
  return say`this device lacks the right to claim; ${next}`;
}

/**
 * Claims the most urgent free file that matches the query and that this device may claim. Throws
 * `condition_not_met` if there is none.
 */
export async function claimNext(
  group: ConsensusClient,
  words: readonly string[],
  options: ClaimOptions,
): Promise<ClaimResult> {
  const { context, repository } = group;
  const { replica } = repository;
  const changesOf = (node: NodeId): number => replica.index.opRefs(node).length;
  // This copy may be out of date: tasks may be done, or new ones missing.
  const failures = await catchUpBeforeRefresh(context, repository, options.timeoutMs / 2);
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    await group.refresh(options.timeoutMs);
    const seen = replica.strong.index;
    const matches = search(repository, words, replica.ports.clock.wallMs());
    const found = matches.found
      .filter(({ claimed }) => !claimed)
      .map(({ entry: { node }, urgency }) => ({ node, urgency }))
      .sort((a, b) => (options.byPath === true ? 0 : a.urgency - b.urgency))
      .map(({ node }) => node);
    // The group refuses a whole request if one of its candidates isn't allowed.
    const free = claimableNodes(replica, withSkippedLast(repository, found));
    if (free.length === 0) {
      for (const line of await matches.warnings()) await options.warn?.(line);
      if (!mayClaimAnything(replica)) await options.warn?.(missingRightWarning(replica));
      break;
    }
    const candidates = free.slice(0, CLAIM_CANDIDATES_MAX);
    const changesBefore = new Map(candidates.map((node) => [node, changesOf(node)]));
    const claimed = await claim(group, candidates, 'all', options).catch(nullOn('conflict'));
    if (claimed === null) continue;
    await withEarlierWork(group, claimed, options);
    // The commits that came with the claim may have finished the task, too.
    const node = nodeOfToken(replica, claimed.token);
    const isSame = node !== null && changesOf(node) === changesBefore.get(node);
    if (isSame && !(await hasChanged(group, seen, claimed.token))) return claimed;
    await releaseClaim(group, claimed.token, options.timeoutMs);
  }
  await warnOfMissingTasks(failures, options.warn ?? SILENT);
  throw new WnError('condition_not_met', `nothing to claim: ${words.join(' ')}`, {
    hint: say`to wait for a task: ${wn('watch', [...words], { free: true, once: true })}`,
  });
}

/**
 * True if the task was changed between the search and the claim. Its last owner may have finished
 * it.
 */
async function hasChanged(group: ConsensusClient, seen: number, token: number): Promise<boolean> {
  const { replica } = group.repository;
  const node = nodeOfToken(replica, token);
  const made = entryOfToken(replica, token) ?? Infinity;
  for (const { index, outcome } of (await group.ledger()).effects(seen)) {
    if (index >= made) break;
    if (effectsOf(outcome).some((effect) => 'node' in effect && effect.node === node)) return true;
  }
  return false;
}

async function claim(
  group: ConsensusClient,
  nodes: readonly NodeId[],
  what: string,
  { leaseMs, timeoutMs, resendMs = 0 }: ClaimOptions,
): Promise<ClaimResult> {
  const { replica } = group.repository;
  const sinceMs = replica.ports.clock.wallMs();
  const actions = [{ action: 'claim', nodes, leaseMs } as const];
  const stored = { purpose: 'claim', message: null } as const;
  const { settled } = await sendStrongRequest(
    group,
    { actions, about: what, stored, resendMs },
    timeoutMs,
  );
  const made = claimFromOutcome(replica, settled);
  await noteWorktreeOfClaim(group.repository, made);
  return claimResult(replica, made, sinceMs);
}

/**
 * Extends the lease to `leaseMs` from now. With `handsIn`, also sends this copy's commits, so that
 * the next holder gets them even if the claim expires. Throws `fenced` if the claim has ended.
 */
export async function renewClaim(
  group: ConsensusClient,
  token: number,
  { leaseMs, timeoutMs, handsIn = false }: LeaseOptions & { readonly handsIn?: boolean },
): Promise<ClaimResult> {
  const { replica } = group.repository;
  const sinceMs = replica.ports.clock.wallMs();
  const node = await requireClaimedNode(group, token, timeoutMs);
  const action = { action: 'renew', node, token, leaseMs } as const;
  const about = lastKnownPath(replica.view, node);
  const send = () => sendStrongRequest(group, { actions: [action], handsIn, about }, timeoutMs);
  const renewals = new UploadRenewals(group, action, timeoutMs);
  const isRenewedFirst = handsIn && hasChunksToHandIn(replica);
  if (isRenewedFirst) await renewals.renew();
  await (isRenewedFirst ? renewals.during(send) : send()).catch((error: unknown) => {
    if (!isRenewedFirst || !hasCode(error, 'busy')) throw error;
    throw new WnError(
      'busy',
      `the claim is renewed, but your commits weren’t sent: ${error.message}`,
      {
        safe: 'nothing is lost',
        hint: say`the next ${wn('renew')} or ${wn('release')} sends them`,
      },
    );
  });
  const claim = claimOn(replica, node);
  // A short lease can end while the answer is fetched, and somebody else may have the task by now.
  if (!claimMatchesToken(claim, token)) {
    throw new WnError('fenced', `the claim with token ${token} was renewed, but has ended since`, {
      hint: say`claim it again if it is free: ${wn('claim', [asTyped('PATH')])}`,
      details: { token },
    });
  }
  return claimResult(replica, { node, claim }, renewals.sinceMs ?? sinceMs);
}

/**
 * Releases the claim, so that others can claim the task at once. Like every request, it sends this
 * copy's commits first. Throws `fenced` if the claim has ended.
 */
export async function releaseClaim(
  group: ConsensusClient,
  token: number,
  timeoutMs: number,
): Promise<ReleasedClaim> {
  const { replica } = group.repository;
  try {
    const node = await requireClaimedNode(group, token, timeoutMs);
    const path = lastKnownPath(replica.view, node);
    const actions = [{ action: 'unclaim', node, token } as const];
    const send = () => sendStrongRequest(group, { actions, about: path }, timeoutMs);
    const { owner, leaseMs } = claimOn(replica, node) ?? { owner: null, leaseMs: 0 };
    const renewal = { action: 'renew', node, token, leaseMs } as const;
    const mayExpire = owner === replica.device && hasChunksToHandIn(replica);
    await (mayExpire ? new UploadRenewals(group, renewal, timeoutMs).during(send) : send()).catch(
      async (error: unknown) => {
        await noteUnansweredRelease(group, { path, token, node }, error);
        throw error;
      },
    );
    return { path, token };
  } catch (error) {
    return acceptedEarlierRelease(group, error, (claim) => claim.token === token);
  }
}

// Look-ups in this copy

/**
 * The token of the claim that the user named. Arguments take precedence over WN_TOKEN, since a
 * command that runs under one claim can make others. Throws `usage` or `fenced`.
 */
export function tokenFromArguments(
  context: Context,
  repository: Repository,
  path: string | undefined,
  flag: number | undefined,
): number {
  if (flag === undefined && path !== undefined)
    return ownTokenOn(repository, nodeAt(repository.replica, repository.printedPath(path)), path);
  const token = tokenFromFlagOrEnv(context, repository, flag);
  if (token !== undefined) return token;
  throw new WnError('usage', 'no claim was named', {
    safe: 'nothing was changed',
    hint: 'name its token (--token N) or its path',
  });
}

/** The token of the claim that this device made from this worktree. Throws `fenced`. */
export function ownTokenOn(repository: Repository, node: NodeId, argument: string): number {
  const { replica } = repository;
  const held = claimOn(replica, node);
  if (held?.owner !== replica.device) throw unclaimed(argument, held);
  if (isClaimedHere(repository, node, held)) return held.token;
  throw new WnError('fenced', `${holderName(repository, node, held)} has claimed ${argument}`, {
    safe: 'nothing was changed',
    hint: say`if nobody works there any more: ${wn('release', { token: held.token })}`,
    details: { owner: showDevice(held.owner), token: held.token },
  });
}

function unclaimed(path: string, held: FoldedClaim | null): WnError {
  return new WnError('fenced', `this device has no claim on ${path}`, {
    safe: 'nothing was changed',
    hint:
      held === null
        ? say`claim it: ${wn('claim', [asTyped('PATH')])}`
        : say`an administrator of the folder can end the claim: ${wn('release', { token: held.token })}`,
    details: held === null ? {} : { owner: showDevice(held.owner), token: held.token },
  });
}

/** The worknode of a claim that is in force, as far as the group knows. Throws `fenced`. */
export async function requireClaimedNode(
  group: ConsensusClient,
  token: number,
  timeoutMs: number,
): Promise<NodeId> {
  const { replica } = group.repository;
  const known = nodeOfToken(replica, token);
  if (known !== null) return known;
  await group.refresh(timeoutMs);
  const node = nodeOfToken(replica, token);
  if (node !== null) return node;
  throw new WnError('fenced', `the claim with token ${token} is over`, {
    hint: CLAIM_AGAIN,
    details: { token },
  });
}

/**
 * Like `requireClaimedNode`, but only for this device's claims: knowing the token of another device's claim
 * must not allow a write.
 */
export async function requireOwnClaimedNode(
  group: ConsensusClient,
  token: number,
  timeoutMs: number,
): Promise<NodeId> {
  const node = await requireClaimedNode(group, token, timeoutMs);
  const { replica } = group.repository;
  const held = claimOn(replica, node);
  if (held?.owner === replica.device) return node;
  throw unclaimed(lastKnownPath(replica.view, node), held);
}

export function claimResult(
  replica: Replica,
  { node, claim }: ActiveClaim,
  sinceMs: number,
): ClaimResult {
  return {
    path: lastKnownPath(replica.view, node),
    ...ownerOf(replica, claim.owner),
    token: claim.token,
    until: showWallTime(sinceMs + claim.leaseMs),
  };
}
