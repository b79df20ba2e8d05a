/** Raises counters to the numbers that void decisions have handed out, so that draws go on above them. */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { asRaiseNonce, type NumberWrite } from '../../consensus/strong/draws.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { say, type UserText } from '../../core/phrase.js';
import { isOwned } from '../../repo/fold/api.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import { raisedText, showNumber, type ShownNumber } from '../anchors/settleFork.js';
import { ConsensusClient } from '../group/client.js';
import { newNonce } from '../group/requests/requests.js';
import { drawsStoppedText, RAISE_REPAIR } from '../group/void/stopRequests.js';
import {
  currentValue,
  onePerField,
  openNumbers,
  stoppingNumbers,
  VOID_REPAIR,
  voidBranches,
  voidDecisionsText,
  type OpenNumber,
} from '../group/void/voidState.js';
import type { Context } from '../workspace/context.js';
import { openLedger } from '../workspace/ledger.js';
import type { Repository } from '../workspace/repository.js';
import {
  allowsStrongWrite,
  commitVoidNotes,
  hasFormerLedger,
  hasVoidNotes,
  recordFormerLedger,
  uncommittedVoidNotes,
} from '../workspace/voidRecord.js';
import { guardWrites, retryLostRaces, sendWrites } from './sendWrites.js';

/**
 * Raises the counters for which this copy, or another device with the right, has noted a higher
 * number. Does nothing where this device lacks the right. Throws like `sendWrites`.
 */
export async function raiseTrustedNumbers(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<readonly ShownNumber[]> {
  const { replica } = group.repository;
  if (hasFormerLedger(replica)) {
    await group.refresh(timeoutMs);
    await group.write(() => recordFormerLedger(replica));
  }
  // A number that only a reader has brought waits for a person's command.
  return raiseNumbers(
    group,
    (number) =>
      (number.trust === 'own' || number.trust === 'right') &&
      allowsStrongWrite(replica, replica.author.held, number),
    timeoutMs,
  );
}

/** Returns what it has written. Throws like `sendWrites`. */
export async function raiseNumbers(
  group: ConsensusClient,
  isWanted: (number: OpenNumber) => boolean,
  timeoutMs: number,
): Promise<readonly ShownNumber[]> {
  const { replica } = group.repository;
  if (!hasVoidNotes(replica)) return [];
  const due = async (): Promise<readonly OpenNumber[]> =>
    onePerField(openNumbers(replica, await openLedger(replica)).filter(isWanted));
  if ((await due()).length === 0) return [];
  await group.refresh(timeoutMs);
  const raised: ShownNumber[] = [];
  for (const number of await due()) {
    if (await retryLostRaces(replica, () => raiseOne(group, number, timeoutMs)))
      raised.push(showNumber(replica, number));
  }
  await group.updateFiles();
  return raised;
}

/** False if others have counted beyond the number meanwhile. */
async function raiseOne(
  group: ConsensusClient,
  { node, path, type, value }: NumberWrite,
  timeoutMs: number,
): Promise<boolean> {
  const { replica } = group.repository;
  const draft = new StrongDraft(replica, asRaiseNonce(newNonce(replica)));
  draft.noteRelative({ node, path });
  const ledger = await group.ledger();
  const guarded = await group.write(async () => {
    const now = currentValue(replica, ledger, { node, path }) ?? 0;
    if (typeof now !== 'number' || now >= value) return null;
    const writes: StrongWrite[] = [{ action: 'set', node, path, type, value }];
    // Ordinary commits that may write the field now still may afterwards.
    if (!isOwned(replica.view.record(node).strong, path))
      writes.push({ action: 'release', node, path });
    return guardWrites(replica, draft, writes);
  });
  if (guarded === null) return false;
  await sendWrites(group, { ...guarded, nonce: draft.nonce, about: path.join('.') }, timeoutMs);
  return true;
}

/**
 * Raises counters, and commits the notes that the other copies need. Returns what the user must know.
 * If the group can't be reached, the notes stop the draws once they arrive there.
 */
export async function settleVoidDecisions(
  group: ConsensusClient,
  timeoutMs = STRONG_TIMEOUT_MS,
): Promise<readonly UserText[]> {
  const { replica, signer } = group.repository;
  const raised = await raiseTrustedNumbers(group, timeoutMs).catch(rethrowIfBug);
  // In a live workspace, each write notifies the listeners, and one of them calls this function.
  if (uncommittedVoidNotes(replica).length > 0)
    await group.write(() => commitVoidNotes(replica, signer)).catch(rethrowIfBug);
  const stopped = stoppingNumbers(replica, await openLedger(replica));
  const own = voidBranches(replica).filter(({ by }) => by === replica.device);
  return [
    ...own.map(({ count }) => say`${voidDecisionsText('this copy', count)}; ${VOID_REPAIR}`),
    ...(raised instanceof WnError ? [] : raised.map(raisedText)),
    ...stopped.map((number) => say`${drawsStoppedText(replica, number)}; ${RAISE_REPAIR}`),
  ];
}

/** The same for a sync. Most workspaces have no void decisions, and then this does nothing. */
export async function voidNotesAfterExchange(
  context: Context,
  repository: Repository,
): Promise<readonly UserText[]> {
  const { replica } = repository;
  if (!hasVoidNotes(replica) && !hasFormerLedger(replica)) return [];
  return settleVoidDecisions(new ConsensusClient(context, repository));
}
