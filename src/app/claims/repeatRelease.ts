/**
 * Lets `wn release` be repeated after an unknown outcome. If the group has accepted the first
 * attempt, the second finds the claim ended, which must not look like a lost claim.
 */
import { hasCode } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import type { ConsensusClient } from '../group/client.js';

const UNANSWERED_PATH = 'unanswered-releases';
const UNANSWERED_KEPT_MAX = 64;

export interface ReleasedClaim {
  readonly path: string;
  readonly token: number;
}

interface UnansweredRelease extends ReleasedClaim {
  readonly node: NodeId;
  readonly request: string;
}

/** Remembers a release if `error` leaves its outcome unknown. */
export async function noteUnansweredRelease(
  { repository }: ConsensusClient,
  claim: Omit<UnansweredRelease, 'request'>,
  error: unknown,
): Promise<void> {
  if (!hasCode(error, 'unknown_outcome')) return;
  const { request } = error.details;
  if (typeof request !== 'string') return;
  const { storage } = repository.replica.ports;
  const all = (await readJsonCache<UnansweredRelease[]>(storage, UNANSWERED_PATH)) ?? [];
  const kept = [...all, { ...claim, request }].slice(-UNANSWERED_KEPT_MAX);
  await writeJsonCache(storage, UNANSWERED_PATH, kept);
}

/**
 * Handles the failure of a release. If an earlier attempt for the claim has been accepted, returns
 * that claim, once. Otherwise throws `error` again: then the claim has expired or was broken.
 */
export async function acceptedEarlierRelease(
  group: ConsensusClient,
  error: unknown,
  isMeant: (claim: ReleasedClaim) => boolean,
): Promise<ReleasedClaim> {
  if (!hasCode(error, 'fenced')) throw error;
  const { device, ports } = group.repository.replica;
  const all = (await readJsonCache<UnansweredRelease[]>(ports.storage, UNANSWERED_PATH)) ?? [];
  const last = all.findLast(isMeant);
  if (last === undefined) throw error;
  const { path, token, node } = last;
  const ledger = await group.ledger();
  const index = all
    .flatMap((each) => (each.token === token ? (ledger.find(each.request) ?? []) : []))
    .find((each) => ledger.settled(each).outcome.outcome === 'accepted');
  if (index === undefined) throw error;
  // A path means this device's newest claim on the file.
  for (const { author, outcome } of ledger.effects(index)) {
    if (author !== device || outcome.outcome !== 'accepted') continue;
    if (outcome.effects.some((one) => one.effect === 'claimed' && one.node === node)) throw error;
  }
  const others = all.filter((each) => each.token !== token);
  await writeJsonCache(ports.storage, UNANSWERED_PATH, others);
  return { path, token };
}
