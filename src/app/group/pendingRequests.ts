/**
 * Stores requests on disk until their outcome is known, so that `wn commit --resume` can settle
 * them after a failure. Retries are idempotent: the same request always gets the same answer.
 */
import { PENDING_REQUESTS_FOLDER } from '../../consensus/limits.js';
import {
  asArray,
  asText,
  decodeCanonical,
  encodeCanonical,
} from '../../core/encoding/canonical.js';
import { assert, WnError } from '../../core/errors.js';
import { hlcMs } from '../../core/model/hlc.js';
import type { Storage } from '../../core/ports.js';
import { unknownOutcomeError } from '../../consensus/driver/waiters.js';
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import {
  decodeRequest,
  decodeSignedRequest,
  encodeSignedRequest,
  parseSignedRequest,
  requestId,
} from '../../consensus/strong/request.js';
import type { SignedRequest } from '../../consensus/strong/types.js';
import type { Replica } from '../../repo/replica.js';
import type { ConsensusClient } from './client.js';

/** The kind of result to report once the request is settled. */
export type PendingRequestPurpose = 'commit' | 'claim';

export interface PendingRequest {
  readonly purpose: PendingRequestPurpose;
  readonly signed: SignedRequest;
  /** The commit's message, which goes into this device's own log. Null for none. */
  readonly message: string | null;
  /**
   * True if a commit overrules changes that its author may not have seen. The author's log then
   * records that.
   */
  readonly overrules?: boolean;
  /** The fields whose new values the result names. */
  readonly reported?: readonly string[];
  /** True if the rest of the change is committed already, so a refusal leaves it partly done. */
  readonly isAfterCommit?: boolean;
  /** The pending commit that ends if the group accepts the request. */
  readonly pendingId?: string | undefined;
}

export function pendingRequestPath(id: string): string {
  return `${PENDING_REQUESTS_FOLDER}/${id}`;
}

/**
 * Has a file for each stored request that a sync has settled, with the time of that sync. The request
 * itself stays for a while, because the script that made it may still ask `wn commit --resume`.
 */
export const SETTLED_REQUESTS_FOLDER = 'strong/settled';

export function settledRequestPath(id: string): string {
  return `${SETTLED_REQUESTS_FOLDER}/${id}`;
}

export function isSettledBySync(storage: Storage, { signed }: PendingRequest): boolean {
  return storage.readSync(settledRequestPath(requestId(signed.bytes))) !== null;
}

export type StrongCommitMessage = Pick<PendingRequest, 'message' | 'overrules'>;

/** Whether an ordinary commit must follow the group's decision. */
export function needsMessageCommit({ message, overrules = false }: StrongCommitMessage): boolean {
  return message !== null || overrules;
}

/**
 * Stores a request on disk, submits it, and deletes it once its outcome is known. If this throws
 * `unknown_outcome`, the request stays stored for `wn commit --resume`. An accepted request that
 * `needsMessageCommit` stays, too, until `recordStrongCommitMessage` has made that commit.
 */
export async function storeAndSettleRequest(
  group: ConsensusClient,
  { purpose, signed, message, ...more }: PendingRequest,
  timeoutMs: number,
): Promise<SettledEntry> {
  const { storage, clock } = group.repository.replica.ports;
  const path = pendingRequestPath(requestId(signed.bytes));
  const content = [
    purpose,
    encodeSignedRequest(signed),
    message,
    more.overrules ?? false,
    more.reported ?? [],
    more.isAfterCommit ?? false,
    more.pendingId ?? null,
  ];
  const isNew = await storage.create(path, encodeCanonical(content));
  if (!isNew && (await wasForLostGroup(group, signed))) {
    await storage.remove(path);
    throw new WnError('conflict', 'the group was recovered before it decided on this', {
      hint: 'the request is void; if your files don’t hold its changes, run the command again',
    });
  }
  const untilMs = clock.monotonicMs() + timeoutMs;
  try {
    const settled = await settleRequest(group, signed, timeoutMs).catch((error: unknown) => {
      if (isNew) throw error;
      return earlierOutcome(group, signed, error, untilMs - clock.monotonicMs());
    });
    const stays =
      needsMessageCommit({ message, ...more }) && settled.outcome.outcome === 'accepted';
    if (!stays) await storage.remove(path);
    return settled;
  } catch (error) {
    if (error instanceof WnError && error.code !== 'unknown_outcome') await storage.remove(path);
    throw error;
  }
}

export async function settleRequest(
  group: ConsensusClient,
  signed: SignedRequest,
  timeoutMs: number,
): Promise<SettledEntry> {
  const [settled] = await group.settle([signed], timeoutMs);
  assert(
    settled !== undefined,
    () => `request ${requestId(signed.bytes)} was settled without an outcome`,
  );
  return settled;
}

/**
 * Looks up the outcome of an earlier attempt. If the new attempt gets no answer or a refusal, the
 * earlier one may still have been accepted, and the ledger has its outcome. Throws the refusal if
 * there is none.
 */
async function earlierOutcome(
  group: ConsensusClient,
  signed: SignedRequest,
  error: unknown,
  timeoutMs: number,
): Promise<SettledEntry> {
  if (!(error instanceof WnError)) throw error;
  if (!FINAL_REFUSALS.has(error.code)) throw unknownOutcomeError(error);
  const answer = await group.answered(signed, timeoutMs).catch((cause: unknown) => {
    throw cause instanceof WnError ? unknownOutcomeError(cause) : cause;
  });
  if (answer === null) throw error;
  return answer;
}

/** True if the request was for a group that was lost, and the recovered ledger lacks it. */
export async function wasForLostGroup(
  group: ConsensusClient,
  signed: SignedRequest,
): Promise<boolean> {
  const ledger = await group.ledger();
  const { id, request } = parseSignedRequest(signed);
  return request?.group !== ledger.state.group.id && ledger.find(id) === null;
}

/** Error codes with which a member says that the group can no longer accept the request. */
const FINAL_REFUSALS: ReadonlySet<string> = new Set(['denied', 'clock', 'conflict']);

/** The requests that still wait for an answer, oldest first. */
export async function pendingRequests(storage: Storage): Promise<readonly PendingRequest[]> {
  return (await storedRequests(storage)).filter((one) => !isSettledBySync(storage, one));
}

/** Like `pendingRequests`, with those that a sync has settled. */
export async function storedRequests(storage: Storage): Promise<readonly PendingRequest[]> {
  const pending: PendingRequest[] = [];
  for (const path of await storage.list(PENDING_REQUESTS_FOLDER)) {
    const bytes = await storage.read(path);
    if (bytes === null) continue;
    // Earlier versions stored fewer fields.
    const [purpose, signed, message = null, overrules = false, reported = [], ...later] = asArray(
      decodeCanonical(bytes),
      'kept request',
    );
    const [isAfterCommit, pendingId] = later;
    pending.push({
      purpose: asText(purpose, 'purpose') as PendingRequestPurpose,
      signed: decodeSignedRequest(signed),
      message: message === null ? null : asText(message, 'message'),
      overrules: overrules === true,
      reported: asArray(reported, 'fields').map((name) => asText(name, 'field')),
      isAfterCommit: isAfterCommit === true,
      pendingId: typeof pendingId === 'string' ? pendingId : undefined,
    });
  }
  return pending.sort((a, b) => requestCreatedAtMs(a) - requestCreatedAtMs(b));
}

/** Those of the files that a stored request would change. */
export async function filesWithPendingRequest(
  { ports, view }: Replica,
  paths: readonly string[],
): Promise<readonly string[]> {
  const commits = (await pendingRequests(ports.storage)).filter((one) => one.purpose === 'commit');
  const actions = commits.flatMap(({ signed }) => decodeRequest(signed.bytes).actions);
  const changed = new Set(actions.flatMap((one) => ('node' in one ? view.pathOf(one.node) : [])));
  return paths.filter((path) => changed.has(path));
}

/** The time in the request's own stamp. */
export function requestCreatedAtMs({ signed }: PendingRequest): number {
  return hlcMs(decodeRequest(signed.bytes).hlc);
}
