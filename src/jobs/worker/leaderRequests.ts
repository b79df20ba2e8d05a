/**
 * Sends a worker's requests over its connection to the leader. The answers carry the outcomes, so
 * the worker needn't fetch the ledger to learn them.
 */
import { unknownOutcomeError } from '../../consensus/driver/waiters.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import {
  STRONG_FORWARDED_TOGETHER_MAX,
  STRONG_RECORDS_BATCH_BYTES,
} from '../../consensus/limits.js';
import { verifyReceipt } from '../../consensus/receipts/receipt.js';
import { decodeEntryData } from '../../consensus/strong/entry.js';
import { parseSignedRequest } from '../../consensus/strong/request.js';
import type { Proof, SignedRequest } from '../../consensus/strong/types.js';
import { equalBytes } from '../../core/bytes.js';
import { batches } from '../../core/collections.js';
import { orNull, WnError } from '../../core/errors.js';
import { restsOnCommits } from '../../app/group/requests/basisHere.js';
import type { DirectOutcome, DirectRoute } from '../../app/group/workerClient.js';
import type { Answer } from '../dispatch/messages.js';
import type { LaggingCopy } from './laggingCopy.js';
import type { LeaderConnection } from './leaderConnection.js';
import type { LeaderLink } from './leaderLink.js';

export class LeaderRequests implements DirectRoute {
  constructor(
    private readonly link: LeaderLink,
    private readonly copy: LaggingCopy,
    /** The number of slots that only wait for their result to be written. */
    private readonly countEnding: () => number,
  ) {}

  get isActive(): boolean {
    return this.link.isActive;
  }

  async settle(
    ledger: Ledger,
    requests: readonly SignedRequest[],
    timeoutMs: number,
    isRecord: boolean,
  ): Promise<readonly DirectOutcome[] | null> {
    const connection = await this.link.connected(timeoutMs);
    if (connection === null) return null;
    const actions = requests.flatMap((signed) => parseSignedRequest(signed).request?.actions ?? []);
    const isRenewal = !restsOnCommits(actions);
    if (!isRenewal) await this.copy.send(connection);
    const outcomes: DirectOutcome[] = [];
    const sizeOf = ({ bytes }: SignedRequest): number => bytes.byteLength;
    for (const some of batches(
      requests,
      sizeOf,
      STRONG_RECORDS_BATCH_BYTES,
      STRONG_FORWARDED_TOGETHER_MAX,
    )) {
      const settled = await this.submit(connection, ledger, some, timeoutMs, isRecord || isRenewal);
      if (settled === null) return null;
      outcomes.push(...settled);
    }
    return outcomes;
  }

  private async submit(
    connection: LeaderConnection,
    ledger: Ledger,
    requests: readonly SignedRequest[],
    timeoutMs: number,
    isRecord: boolean,
  ): Promise<readonly DirectOutcome[] | null> {
    const { voters, outgoing } = ledger.state.configuration;
    // An only voter could certify anything, so its word on this connection is as good as a proof.
    const wantsProofs = [...voters, ...outgoing].some(
      ({ device }) => device !== connection.leader.device,
    );
    const terms = { timeoutMs: Math.max(0, Math.ceil(timeoutMs)), wantsProofs, isRecord, requests };
    const replied = connection.call((call) => ({ say: 'submit', call, ...terms }), timeoutMs);
    // The next job then comes with the answer to a result, which saves a round trip.
    connection.askFor(this.countEnding());
    const reply = await replied;
    if (reply === null) throw unknownOutcomeError(new WnError('unreachable', 'the leader is gone'));
    if (reply.say === 'failed' && ['unknown_outcome', 'no_quorum', 'busy'].includes(reply.code))
      throw unknownOutcomeError(new WnError('no_quorum', 'no majority has answered in time'));
    if (reply.say !== 'answers' || reply.answers.length !== requests.length) return null;
    const outcomes = requests.map((signed, at) =>
      outcomeOf(ledger, signed, reply.answers[at]!, wantsProofs),
    );
    return outcomes.every((outcome) => outcome !== null) ? outcomes : null;
  }
}

/** Null if the answer lacks a valid proof that it needs. */
export function outcomeOf(
  ledger: Ledger,
  signed: SignedRequest,
  answer: Answer,
  needsProof: boolean,
): DirectOutcome | null {
  const { proof, token } = answer;
  const { id, request } = parseSignedRequest(signed);
  const about = { request: id, author: request?.author ?? null, hlc: request?.hlc ?? null, token };
  if (!needsProof)
    return { index: answer.index, timeMs: answer.timeMs, outcome: answer.outcome, ...about };
  const data =
    proof !== null && isCertified(ledger, proof)
      ? orNull(() => decodeEntryData(proof.entry.data))
      : null;
  if (proof === null || data === null || !equalBytes(data.signed.bytes, signed.bytes)) return null;
  if (proof.outcome.outcome === 'repeat') return null;
  return { index: proof.entry.index, timeMs: data.timeMs, outcome: proof.outcome, ...about };
}

/** True if the voters that this copy knows have certified the entry with its outcome. */
export function isCertified({ state: { group, configuration } }: Ledger, proof: Proof): boolean {
  const receipt = { group: group.id, genesis: new Uint8Array(), proof, history: [], fresh: null };
  return verifyReceipt(receipt, { from: 'configuration', group: group.id, configuration }).ok;
}
