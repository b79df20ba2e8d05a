/** Calls another member of the group at its address in the ledger: to vote, to ask or to sync. */
import { STRONG_SILENCE_TIMEOUT_MS } from '../../consensus/limits.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import type { SecureChannel } from '../../core/ports.js';
import { RpcClient } from '../../consensus/driver/rpcClient.js';
import { DISK_FAILED_TEXT } from '../../consensus/driver/rpcMessages.js';
import type { GroupStatus } from '../../consensus/driver/decider.js';
import type { Member } from '../../consensus/strong/types.js';
import { sleep } from '../../core/retry.js';
import type { DialOptions } from '../../node/net/tcp.js';
import type { Replica } from '../../repo/replica.js';
import { runSync, type SyncOptions, type SyncReport } from '../../sync/driver.js';
import type { ChannelPurpose } from '../../sync/session/frames.js';
import { peerReasonAmong, DISK_HANGS_TEXT } from '../../sync/session/refusal.js';
import { greetForPurpose } from '../../sync/handover.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import type { SyncStore } from '../../sync/session/store.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { Context } from '../workspace/context.js';
import { endpointOf, endpointOrNull, type Endpoint } from '../remotes/endpoint.js';
import { firstConnection } from '../../core/firstConnection.js';
import { logDebug } from '../workspace/debugLog.js';
import { reportsOfAnchor } from '../remotes/sessionReports.js';

/** Timeout for the greeting on a connection to a member. */
const GREETING_TIMEOUT_MS = 5_000;
/** The pause while the member waits for this replica's chunks from another session. */
const AWAITED_MS = 500;

export type MemberAddress = Pick<Member, 'device' | 'address'>;

/** Throws `unreachable` or `denied`. */
export async function connectToMember(
  context: Context,
  replica: Replica,
  { address: url, device }: MemberAddress,
  purpose: ChannelPurpose,
  dialOptions: DialOptions,
): Promise<SecureChannel> {
  const endpoint = memberEndpoint(context, url);
  // Raft has a connection of its own: a heartbeat that waits behind a transfer starts an election.
  const { channel } = await (purpose === 'member'
    ? endpoint.open(context, replica.config, dialOptions)
    : endpoint.openSession(context, replica, dialOptions));
  const options = { timeoutMs: GREETING_TIMEOUT_MS, expected: device };
  const store = new ReplicaStore(replica);
  return (await greetForPurpose(purpose, store, channel, replica.ports, options)).channel;
}

/**
 * Dials a member at its address in the ledger and at every remote with its device, and returns the
 * first connection. If the member has moved, only a remote has the new address. A temporary voter
 * needs this, because it has no address at which the member could call it.
 */
export function connectAtAnyAddress(
  context: Context,
  replica: Replica,
  member: MemberAddress,
): Promise<SecureChannel> {
  return atAnyAddress(context, replica, member, (address, signal) =>
    connectToMember(context, replica, { ...member, address }, 'member', { signal }),
  );
}

function memberEndpoint(context: Context, url: string): Endpoint {
  const endpoint = endpointOf(url, context.cwd);
  // Calls only addresses that contain a device's key. At any other, an impostor could answer.
  if (endpoint.device === null) {
    throw new WnError('unreachable', `no member is reached at ${url}`);
  }
  return endpoint;
}

async function atAnyAddress(
  context: Context,
  replica: Replica,
  { address, device }: MemberAddress,
  connect: (url: string, signal: AbortSignal) => Promise<SecureChannel>,
  signal?: AbortSignal,
): Promise<SecureChannel> {
  const remotes = replica.config.remotes.filter(({ url }) => {
    const known = endpointOrNull(url, context.cwd);
    return known?.device === device && known.mailbox === null;
  });
  const attempts = [...new Set([address, ...remotes.map(({ url }) => url)])].map((url) => ({
    delayMs: 0,
    dial: (unwanted: AbortSignal) => connect(url, unwanted),
  }));
  const first = await firstConnection(context.clock, attempts, (late) => late.close(), signal);
  if ('connection' in first) return first.connection;
  throw first.failures[0]!.error;
}

/** The group's status as this member sees it. Null if it can't be reached in time. */
export async function fetchStatusFromMember(
  ...asked: Parameters<typeof probeMember>
): Promise<GroupStatus | null> {
  const answer = await probeMember(...asked);
  return answer === 'voteless' ? null : answer;
}

export interface ProbeOptions extends DialOptions {
  /** Receives the member's words if it blames its disk. It then counts as out of reach. */
  readonly onBadDisk?: (text: string) => void;
  /** Receives the error for which the member counts as out of reach or as voteless. */
  readonly onError?: (error: WnError) => void;
}

/** Like `fetchStatusFromMember`, but returns `voteless` if the member answers and doesn't vote. */
export async function probeMember(
  context: Context,
  replica: Replica,
  member: MemberAddress,
  timeoutMs: number,
  { onBadDisk, onError, ...dialOptions }: ProbeOptions = {},
): Promise<GroupStatus | 'voteless' | null> {
  if (member.address === '') return null;
  try {
    const channel = await connectToMember(context, replica, member, 'group', dialOptions);
    const client = new RpcClient(channel, replica.ports.clock);
    return await client.status({ timeoutMs, hops: 0 }).finally(() => client.close());
  } catch (error) {
    if (!(error instanceof WnError)) throw error;
    onError?.(error);
    const badDisk = peerReasonAmong(error, [DISK_HANGS_TEXT, DISK_FAILED_TEXT]);
    if (badDisk !== undefined) onBadDisk?.(badDisk);
    return error.code === 'no_quorum' && badDisk === undefined ? 'voteless' : null;
  }
}

interface MemberSyncOptions extends Pick<
  SyncOptions,
  'mode' | 'withoutStrongLog' | 'idleMs' | 'live' | 'feedsAnchor'
> {
  readonly signal: AbortSignal;
  /** The time for the connection, and again for the greeting. */
  readonly connectMs?: number;
  /** True to leave no link open after the session. */
  readonly isSingle?: boolean;
  /** Set between anchors, which pass the reports of servers on. */
  readonly withReports?: boolean;
  /** Default: that of the replica. */
  readonly store?: SyncStore;
}

/**
 * Runs one sync session with a member of the group, which needn't be a remote of this copy. Returns
 * the error if the session failed. The replica keeps what has arrived until then.
 */
export async function syncWithMember(
  context: Context,
  shared: SharedReplica,
  member: MemberAddress,
  {
    connectMs = STRONG_SILENCE_TIMEOUT_MS,
    store = shared.store(),
    isSingle = false,
    withReports = false,
    ...options
  }: MemberSyncOptions,
): Promise<SyncReport | WnError> {
  // A signal of its own, because Node.js warns of more than ten listeners on one.
  const signal = AbortSignal.any([options.signal]);
  const open = async (url: string, unwanted: AbortSignal): Promise<SecureChannel> => {
    const limits = { connectMs, isSingle, signal: unwanted };
    const endpoint = memberEndpoint(context, url);
    return (await endpoint.openSession(context, shared.replica, limits)).channel;
  };
  const run = async (): Promise<SyncReport | WnError> => {
    const channel = await atAnyAddress(context, shared.replica, member, open, signal);
    const session = { ...options, signal, expected: member.device, admissionMs: connectMs };
    const reports = withReports ? reportsOfAnchor(shared.replica, true) : undefined;
    const report = await shared.read(() =>
      runSync(store, shared.channel(channel), context, { ...session, reports }),
    );
    if (report.received + report.blobsReceived > 0) shared.announce();
    return report.error ?? report;
  };
  let result = await run().catch(rethrowIfBug);
  while (!(result instanceof WnError) && result.peerAwaitsChunks) {
    await sleep(context.clock, AWAITED_MS, signal);
    result = await run().catch(rethrowIfBug);
  }
  const end = result instanceof WnError ? result.message : 'ok';
  logDebug(context, 'exchange', () => `with member ${member.address}: ${end}`);
  return result;
}
