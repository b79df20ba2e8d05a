/** `wn commit --resume`: settles requests whose outcome is still unknown. */
import { EXIT, rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { unknownOutcomeError } from '../../consensus/driver/waiters.js';
import { decodeRequest, requestId } from '../../consensus/strong/request.js';
import {
  jsonDocumentOf,
  endingOf,
  endingOfError,
  type CommandEnding,
  type ResultWithExitCode,
} from '../workspace/outcome.js';
import { commitCommandResult, type CommitCommandResult } from '../results/committed.js';
import { claimResult, withEarlierWork, type ClaimResult } from '../claims/claims.js';
import { claimFromOutcome } from '../group/requests/claimsHere.js';
import { fieldsNotWrittenError } from './sendWrites.js';
import { acceptedRequestReport, NOTHING_COMMITTED } from './strongCommit.js';
import { recordStrongCommitMessage } from './strongMessage.js';
import { commitMovesOfAccepted } from './renamedFiles.js';
import { endPendingCommit } from './whilePending.js';
import { failedExpectationText, withValueOfFailedField } from './expectations.js';
import type { ConsensusClient } from '../group/client.js';
import {
  isSettledBySync,
  pendingRequestPath,
  requestCreatedAtMs,
  storeAndSettleRequest,
  storedRequests,
  wasForLostGroup,
  type PendingRequest,
} from '../group/pendingRequests.js';
import { effectsOrThrow } from '../group/requests/refusals.js';
import { warnEvenIfQuiet } from '../workspace/context.js';

/** The result of one request, in the form of its own command. */
type RequestResult = CommitCommandResult | ClaimResult;

/** The results of several requests, oldest first, in the form of `--json`. */
export interface ResumeResult {
  readonly settled: readonly {
    readonly ok?: boolean;
    readonly result?: RequestResult;
    readonly error?: { readonly message?: string; readonly hint?: string };
  }[];
}

/**
 * Settles all stored requests within `timeoutMs`. For a single request, returns or throws exactly
 * what its own command would have. For several, reports each one and exits with the worst code.
 * Requests without an outcome stay stored.
 */
export async function resumePendingRequests(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<RequestResult | ResultWithExitCode<CommitCommandResult> | ResumeResult> {
  const all = await storedRequests(group.repository.replica.ports.storage);
  const [only] = all;
  if (only === undefined) return commitCommandResult(NOTHING_COMMITTED);
  if (all.length === 1) return settleOne(group, only, timeoutMs);
  const { clock } = group.repository.replica.ports;
  const untilMs = clock.monotonicMs() + timeoutMs;
  const endings: CommandEnding[] = [];
  for (const pending of all) {
    const leftMs = untilMs - clock.monotonicMs();
    // If nobody answered for the last request, nobody will answer for this one.
    const isHopeless = leftMs <= 0 || endings.at(-1)?.exit === EXIT.noQuorum;
    const one = isHopeless
      ? unknownOutcomeError()
      : await settleOne(group, pending, leftMs).catch(rethrowIfBug);
    endings.push(one instanceof WnError ? endingOfError(one) : endingOf<unknown>(one));
  }
  const failures = endings.flatMap(({ failure }) => failure ?? []);
  const result: ResumeResult = { settled: endings.map(jsonDocumentOf) };
  if (failures.length > 0) throw summary(failures, result);
  return result;
}

/** Never calls an unknown outcome a failure, since the request may still be accepted. */
function summary(failures: readonly WnError[], result: ResumeResult): WnError {
  const unknown = failures.filter(({ exit }) => exit === EXIT.noQuorum).length;
  const lost = failures.length - unknown;
  const counts = [
    ...(lost > 0 ? [`${lost} failed`] : []),
    ...(unknown > 0 ? [`the outcome of ${unknown} is unknown`] : []),
  ];
  const [worst] = [...failures].sort((a, b) => severity(b) - severity(a));
  return new WnError(
    worst?.code ?? 'failed',
    `of ${result.settled.length} requests ${counts.join(' and ')}`,
    { hint: unknown > 0 ? STILL_PENDING : 'the result lists the answer to each', result },
  );
}

const STILL_PENDING = say`the group may still accept it; run ${wn('commit', { resume: true })} again once the group can be reached`;

/** Ranks damage as the worst, then an unknown outcome. */
function severity({ exit }: WnError): number {
  return exit === EXIT.noQuorum ? EXIT.damage - 0.5 : exit;
}

async function settleOne(
  group: ConsensusClient,
  pending: PendingRequest,
  timeoutMs: number,
): Promise<RequestResult | ResultWithExitCode<CommitCommandResult>> {
  return resultOfRequest(group, pending, timeoutMs).catch((error: unknown) => {
    if (pending.isAfterCommit !== true) throw error;
    const { actions } = decodeRequest(pending.signed.bytes);
    throw fieldsNotWrittenError(group.repository.replica, actions, error);
  });
}

/** If it went out again, a request that a later commit has replaced could overrule that commit. */
async function refuseReplaced(
  group: ConsensusClient,
  { signed }: PendingRequest,
  timeoutMs: number,
): Promise<void> {
  if ((await group.ledger()).answered(signed) !== null) return;
  if (await wasForLostGroup(group, signed)) return;
  if ((await group.answered(signed, timeoutMs)) !== null) return;
  await group.repository.replica.ports.storage.remove(pendingRequestPath(requestId(signed.bytes)));
  throw new WnError('conflict', 'a later change has replaced the request', {
    safe: 'the request has changed nothing',
    hint: 'if you still want its change, run its command again',
  });
}

async function resultOfRequest(
  group: ConsensusClient,
  pending: PendingRequest,
  timeoutMs: number,
): Promise<RequestResult | ResultWithExitCode<CommitCommandResult>> {
  const { replica, own: work } = group.repository;
  if (isSettledBySync(replica.ports.storage, pending))
    await refuseReplaced(group, pending, timeoutMs);
  const settled = await storeAndSettleRequest(group, pending, timeoutMs);
  const what = failedExpectationText(replica, pending.signed, settled) ?? 'what was asked for';
  let ops: number;
  try {
    ops = effectsOrThrow(replica, settled, what).length;
  } catch (error) {
    throw error instanceof WnError ? withValueOfFailedField(replica, pending.signed, error) : error;
  }
  await work.updateFiles();
  if (pending.purpose === 'commit') {
    const strong = await acceptedRequestReport(group, settled, pending.signed, pending.reported);
    if (pending.pendingId !== undefined) {
      await commitMovesOfAccepted(group, pending.pendingId, pending.message);
      await endPendingCommit(group, pending.pendingId);
    }
    await recordStrongCommitMessage(group, pending, strong);
    return commitCommandResult({ ...NOTHING_COMMITTED, ops, strong });
  }
  const claim = claimFromOutcome(replica, settled);
  // The claim may date from the first attempt, so its lease counts from there.
  const sinceMs = Math.min(replica.ports.clock.wallMs(), requestCreatedAtMs(pending));
  const options = { timeoutMs, warnOfMissingWork: warnEvenIfQuiet.bind(null, group.context) };
  return withEarlierWork(group, claimResult(replica, claim, sinceMs), options);
}
