/**
 * The call `seat`, by which decisions move to a working copy on a server, and back. The copy names
 * its seat, so that a move can make it the only voter. If it is the only voter, it also certifies a
 * move that an administrator has signed. Two voters without an address can't use Raft for that,
 * because neither can call the other.
 *
 *   asked    = [data of a move, or nothing]      follows the greetings
 *   answered = [seat]                            the caller learns the move's outcome by a sync
 */
import { RIGHT_BITS } from '../../caps/acts.js';
import { recordsOfRun, runForSignedMove, type LoneVoter } from '../../consensus/ledger/appender.js';
import type { CertifiedRun } from '../../consensus/ledger/stagedAppend.js';
import { STRONG_ENTRY_BYTES_MAX, STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { decodeMoveOrNull } from '../../consensus/strong/move.js';
import type { StrongState } from '../../consensus/strong/state.js';
import type { Member } from '../../consensus/strong/types.js';
import { decodeCanonical, encodeCanonical, type Canonical } from '../../core/encoding/canonical.js';
import { bytes, id, nullable, record } from '../../core/encoding/codec.js';
import { WnError } from '../../core/errors.js';
import { SSH_LOGIN_MS } from '../../core/limits.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import type { Remote } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import { giveUpSeat, readOrMakeSeat, SEAT_BYTES, seatOf } from '../../repo/strong/api.js';
import { greetForPurpose, sendAndRead } from '../../sync/handover.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import type { ConsensusClient } from '../group/client.js';
import { missingHistoryError } from '../group/ledgerCopy.js';
import { workspaceWideCapFilter } from '../group/requests/rights.js';
import { noteDecided } from '../group/rollback.js';
import { endpointOf } from '../remotes/endpoint.js';

const QUESTION = record('question for a seat', { move: nullable(bytes('move')) });
const ANSWER = record('seat of a copy', { seat: id('seat', SEAT_BYTES) });

/** Throws `denied`, or `unreachable`, also if `wn` there doesn't know this call. */
export async function askForSeat(
  { context, repository: { replica, location } }: ConsensusClient,
  remote: Remote,
  move: Uint8Array | null = null,
): Promise<Pick<Member, 'device' | 'seat'>> {
  const { ports, config } = replica;
  const connection = await endpointOf(remote, location.root).open(context, config);
  const store = new ReplicaStore(replica);
  try {
    const { channel, device } = await greetForPurpose('seat', store, connection.channel, ports, {
      timeoutMs: SSH_LOGIN_MS,
    });
    await channel.send(encodeCanonical(QUESTION.encode({ move })));
    return { device, ...ANSWER.decode(await readMessage(channel, ports.clock)) };
  } finally {
    await connection.channel.close();
  }
}

/** Answers an admitted caller. Throws `denied` and `invalid`. */
export async function answerSeatCall(
  group: ConsensusClient,
  channel: SecureChannel,
  caller: DeviceId,
): Promise<void> {
  const { replica } = group.repository;
  const { ports, genesis } = replica;
  const { move } = QUESTION.decode(await readMessage(channel, ports.clock));
  if (genesis === null) throw missingHistoryError();
  checkIsAdmin(replica, caller);
  // A new seat would cost a founder its vote.
  const seat = await group.write(
    async () => (await seatOf(ports, genesis.header.epoch)) ?? readOrMakeSeat(ports),
  );
  if (move !== null) await takeMove(group, move);
  await channel.send(encodeCanonical(ANSWER.encode({ seat })));
}

/** Does nothing if this copy doesn't decide, or if its log has grown since the move was signed. */
async function takeMove(group: ConsensusClient, data: Uint8Array): Promise<void> {
  const { replica } = group.repository;
  const move = decodeMoveOrNull(data);
  if (move === null) throw new WnError('invalid', 'a move that can’t be read');
  // The evaluation checks the signature and the right, but can't see revocations.
  checkIsAdmin(replica, move.by.device);
  await group.ledger();
  await handOver(group, (state, voter) => runForSignedMove(state, data, voter));
}

/** Certifies a move as the only voter, and gives up the seat. False unless the move has counted. */
export async function handOver(
  group: ConsensusClient,
  makeRun: (state: StrongState, voter: LoneVoter) => CertifiedRun,
): Promise<boolean> {
  const { replica } = group.repository;
  let isMoved = false;
  await group.route.local.asLoneVoter(async (ledger, voter) => {
    const run = makeRun(ledger.state, voter);
    isMoved = isAcceptedMove(run);
    if (isMoved) await ledger.take(ledger.head().index, recordsOfRun(run));
  });
  const ledger = await group.ledger();
  if (!isMoved) return false;
  // A backup from before the move must not decide beside the new voter.
  noteDecided(replica, ledger, { hasDecidedAlone: true });
  await giveUpSeat(replica.ports);
  return true;
}

export function isAcceptedMove({ evaluated }: CertifiedRun): boolean {
  return evaluated[0]?.evaluation.outcome.outcome === 'accepted';
}

function checkIsAdmin(replica: Replica, device: DeviceId): void {
  const isAdmin = workspaceWideCapFilter(replica, RIGHT_BITS.admin);
  const held = replica.authority.actingCap(device, replica.ports.clock.wallMs(), isAdmin);
  if (held === null || !isAdmin(held.cap))
    throw new WnError('denied', 'that device lacks the right to change who decides');
}

async function readMessage(channel: SecureChannel, clock: Clock): Promise<Canonical> {
  const { frame } = await sendAndRead(channel, [], clock, SSH_LOGIN_MS + STRONG_TIMEOUT_MS);
  return decodeCanonical(frame, STRONG_ENTRY_BYTES_MAX);
}
