/** `wn anchors recover --follow-storage`: gives up the decisions that the deciding storage has lost. */
import { LEDGER_CHECKPOINT_PATH } from '../../consensus/ledger/ledgerIndex.js';
import { LEDGER_LOG_PATH } from '../../consensus/ledger/records.js';
import { WnError } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import type { ConsensusClient } from '../group/client.js';
import { decidingRemoteOf, isRolledBackStorage } from '../remotes/decidingStorage.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../workspace/failure.js';
import { ledgerStoreOf } from '../workspace/ledger.js';
import type { GroupRecoveryResult } from './recover.js';

/** Changes only this copy, so it needs no special right. Throws `conflict` if nothing is lost. */
export async function followStorage(
  { lockTimeoutMs }: Context,
  group: ConsensusClient,
  timeoutMs: number,
): Promise<GroupRecoveryResult> {
  const { replica } = group.repository;
  const { storage } = replica.ports;
  const remote = decidingRemoteOf(group.repository);
  const fault = remote && (await group.refresh(timeoutMs).then(() => null, rethrowIfBug));
  if (remote === null || fault === null) {
    throw new WnError('conflict', 'no storage has lost decisions that this copy has', {
      hint: 'nothing was changed; to see who decides: wn anchors status',
    });
  }
  if (!isRolledBackStorage(fault)) throw fault;
  const store = ledgerStoreOf(replica);
  const removeLedger = async (): Promise<void> => {
    for (const path of [LEDGER_CHECKPOINT_PATH, LEDGER_LOG_PATH]) await storage.remove(path);
    store.forget();
  };
  const renew = (): Promise<void> => replica.renew(() => store.append(lockTimeoutMs, removeLedger));
  await replica.transact(renew, lockTimeoutMs);
  const { error } = await group.exchange(remote, 'pull', timeoutMs);
  if (error !== null) throw error;
  await group.updateFiles();
  const { state } = await group.ledger();
  const id = showId(state.group.id);
  const dropped = [{ place: 'this copy', why: `${remote.name} has lost it` }];
  return { group: id, predecessor: id, upTo: state.index, without: 0, dropped };
}
