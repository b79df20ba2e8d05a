/**
 * The second round of a purge. A device that was offline may bring edits of a purged file. Every copy
 * hides them at once, but can erase them only after another order has listed their stand-ins.
 */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { erasedEntries } from '../../consensus/purge/eraseLedger.js';
import { nullOn, WnError, rethrowIfBug } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { hasUnerasedCommits } from '../../repo/purge/api.js';
import type { Replica } from '../../repo/replica.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { ConsensusClient } from '../group/client.js';
import type { Context } from '../workspace/context.js';
import { openLedger } from '../workspace/ledger.js';
import { mayPurge } from '../workspace/mayPurge.js';
import type { Repository } from '../workspace/repository.js';
import { lastOrderIndex, planOrders, sendOrders } from './purgeOrders.js';
import type { SyncMode } from '../../sync/session/frames.js';

/** The last entry that was searched for purged values, and found without any. */
const SEARCHED = 'purges/searched';

/** True if this copy holds purged content that no order lists yet. */
export async function hasLateContent(replica: Replica): Promise<boolean> {
  const { purges, ports, strong } = replica;
  if (purges.isEmpty) return false;
  if (hasUnerasedCommits(replica)) return true;
  const [orders, searched = 0] = (await readJsonCache<number[]>(ports.storage, SEARCHED)) ?? [];
  const after = orders === purges.all.length ? searched : 0;
  if (strong.index <= after) return false;
  const ledger = await openLedger(replica);
  for (const _ of erasedEntries(ledger, purges.scope, after)) return true;
  const head = [purges.all.length, ledger.head().index];
  await writeJsonCache(ports.storage, SEARCHED, head).catch(nullOn('disk_full'));
  return false;
}

/** Returns true if it has sent an order. Throws like `sendStrongRequest`. */
export async function purgeLateContent(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<boolean> {
  const { replica } = group.repository;
  if (!mayPurge(replica) || !(await hasLateContent(replica))) return false;
  await group.refresh(timeoutMs);
  await group.updateFiles();
  const ledger = await group.ledger();
  const { orders, last } = await group.write(async () => ({
    orders: planOrders(replica, ledger),
    last: lastOrderIndex(replica, ledger),
  }));
  await sendOrders(group, orders, last, timeoutMs);
  await group.updateFiles();
  return orders.length > 0;
}

/** Erases late edits of purged files, and returns a note if that fails. */
export async function purgeNotesAfterExchange(
  context: Context,
  repository: Repository,
  mode: SyncMode,
): Promise<readonly string[]> {
  if (repository.replica.purges.isEmpty || mode !== 'sync') return [];
  const group = new ConsensusClient(context, repository);
  const result = await purgeLateContent(group, STRONG_TIMEOUT_MS).catch(rethrowIfBug);
  if (!(result instanceof WnError)) return [];
  const failure = `edits of a purged file have arrived; they are hidden, and the next ${commandName('sync')} tries again to erase them: ${result.message}`;
  return [failure];
}
