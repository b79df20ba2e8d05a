/**
 * Sends actions to the group, with the conditions under which they count. Keeps the request until
 * its outcome is known, because the group may accept it even if its answer gets lost.
 */
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import { REDIAL_BACK_OFF } from '../../consensus/limits.js';
import type { Effect, Expectation, SignedRequest } from '../../consensus/strong/types.js';
import { hasCode, rethrowIfBug, WnError } from '../../core/errors.js';
import { shell, wn } from '../../core/hints/commandLine.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import { retry } from '../../core/retry.js';
import { commitDeviceIntroduction, isSilentRunner } from '../../repo/introduction.js';
import { invocationOf } from '../workspace/invocation.js';
import type { Context } from '../workspace/context.js';
import type { ConsensusClient } from './client.js';
import { storeAndSettleRequest, settleRequest, type PendingRequest } from './pendingRequests.js';
import { effectsOrThrow } from './requests/refusals.js';
import { newNonce, signProposal, type Proposal } from './requests/requests.js';
import { requestId } from '../../consensus/strong/request.js';

export interface StrongRequestOptions extends Pick<
  Proposal,
  'actions' | 'handsIn' | 'goesAhead' | 'placeholders'
> {
  /** The group refuses all actions if one of these is false. */
  readonly expects?: readonly Expectation[];
  /** The request's 16 random bytes, if the ids of new worknodes were already derived from them. */
  readonly nonce?: Uint8Array;
  /** What the request is about, such as a path. The error message of a rejection begins with it. */
  readonly about: string | ((settled: SettledEntry, signed: SignedRequest) => string);
  /**
   * Stores the request on disk for `wn commit --resume`. Without this, the user repeats the
   * command, which must be harmless if the group has accepted it already.
   */
  readonly stored?: Omit<PendingRequest, 'signed'>;
  /** The time for which the same request is sent again while its outcome is unknown. */
  readonly resendMs?: number;
}

export interface AcceptedRequest {
  readonly signed: SignedRequest;
  readonly settled: SettledEntry;
  readonly effects: readonly Effect[];
}

/** Throws `conflict`, `fenced`, `denied`, `no_quorum` or `unknown_outcome`. */
export async function sendStrongRequest(
  group: ConsensusClient,
  { about, stored, resendMs = 0, ...request }: StrongRequestOptions,
  timeoutMs: number,
): Promise<AcceptedRequest> {
  const { replica, signer, hostDecider } = group.repository;
  const { actions, expects = [], handsIn = false, goesAhead = false, placeholders = [] } = request;
  const nonce = request.nonce ?? newNonce(replica);
  const options = { actions, expects, handsIn, goesAhead, placeholders, nonce };
  // Others know a runner's name only from a commit, and a strong request is none.
  if (isSilentRunner(replica)) {
    const { lockTimeoutMs } = group.context;
    await group
      .write(() => commitDeviceIntroduction(replica, signer, lockTimeoutMs))
      .catch(rethrowIfBug);
  }
  const signed = signProposal(replica, await group.ledger(), await signer(), options);
  const retryIf = ({ code }: WnError): boolean => code === 'unknown_outcome';
  const policy = { backOff: REDIAL_BACK_OFF, retryIf, forMs: resendMs };
  // A guest can't resume a request, and its host must not take the request for its own.
  const isStored = stored !== undefined && hostDecider === null;
  const settle = (): Promise<SettledEntry> =>
    retry(replica.ports, policy, () =>
      isStored
        ? storeAndSettleRequest(group, { ...stored, signed }, timeoutMs)
        : settleRequest(group, signed, timeoutMs).catch((error) => withRepeatHint(error, signed)),
    );
  const isCommit = isStored && stored.purpose === 'commit';
  const settled = await (isCommit ? withInterruptHints(group.context, settle) : settle());
  const what = typeof about === 'string' ? about : about(settled, signed);
  return { signed, settled, effects: effectsOrThrow(replica, settled, what) };
}

/** After a bare "interrupted", a user would type the command again, and so count twice. */
async function withInterruptHints(
  context: Context,
  settle: () => Promise<SettledEntry>,
): Promise<SettledEntry> {
  const { command } = context.shared;
  if (command === undefined) return settle();
  const before = command.hintIfInterrupted;
  const printed = (hint: UserText): string => printText(hint, invocationOf(context));
  command.hintIfInterrupted = printed(
    say`the strong commit may have been made, so don’t repeat it; to finish it, run: ${wn('commit', { resume: true })}`,
  );
  const settled = await settle().catch((error: unknown) => {
    if (!hasCode(error, 'unknown_outcome')) command.hintIfInterrupted = before;
    throw error;
  });
  command.hintIfInterrupted =
    settled.outcome.outcome === 'accepted'
      ? printed(
          say`the strong commit was made, so don’t repeat it; to finish it, run: ${shell`${wn('commit', { resume: true })} && ${wn('sync')}`}`,
        )
      : before;
  return settled;
}

function withRepeatHint(error: unknown, { bytes }: SignedRequest): never {
  if (!hasCode(error, 'unknown_outcome')) throw error;
  throw new WnError('unknown_outcome', error.message, {
    hint: 'the group may have accepted it or not; run the same command again',
    details: { request: requestId(bytes) },
    cause: error,
  });
}
