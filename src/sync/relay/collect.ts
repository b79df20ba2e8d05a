/**
 * The reader's end of a mailbox: stores complete deposits and leaves a receipt of what it holds.
 * Deposits that need missing commits stay, since those may still arrive. The sender sees this in
 * the receipt and replaces them.
 */
import { concat, toHex } from '../../core/bytes.js';
import { errorText, hasCode, isDamagedDataError, WnError } from '../../core/errors.js';
import type { Rng } from '../../core/ports.js';
import { importBundle, type BundleImportResult, type BundleTarget } from '../bundle.js';
import { vectorHash, vectorOf } from '../session/have.js';
import type { RejectedRun, SyncStoreQueries } from '../session/store.js';
import { listItemsAndPruneUseless, type MailboxClient, type MailboxSession } from './mailClient.js';
import { sealReceipt, unsealDepositPart, type DepositPart } from './seal.js';

interface PartialDeposit {
  readonly ids: string[];
  readonly parts: DepositPart[];
}

/** Stores the mailbox's complete deposits, and returns the number of new commits. Adds what it
 * refuses to `rejected`. */
export async function importMailDeposits(
  target: BundleTarget & Pick<SyncStoreQueries, 'have'>,
  end: MailboxSession,
  rng: Rng,
  rejected: RejectedRun[] = [],
): Promise<number> {
  const { mailbox, seed, open, useless } = end;
  const listed = (await listItemsAndPruneUseless(end)).map(({ id }) => id);
  // Mail never brings this device's own commits.
  const fromOthers = target.have().filter(({ dev }) => dev !== mailbox.to);
  const held = toHex(vectorHash(vectorOf(fromOthers)));
  // A single new part may complete an older deposit, so then all items are fetched again.
  if (listed.every((id) => useless.get(id) === held)) return 0;
  /** Incomplete deposits. */
  const partialDeposits = new Map<string, PartialDeposit>();
  let isMail = false;
  /** Old receipts by this device, and items that can't be read. */
  const others: string[] = [];
  let added = 0;
  for (const id of listed) {
    const item = await open.get(id);
    if (item === null) continue;
    const part = unsealDepositPart(mailbox, seed, item);
    if (part === null) {
      others.push(id);
      continue;
    }
    isMail = true;
    // The key includes the count, so that a sender that gives several counts can't leave gaps.
    const key = `${toHex(part.deposit)}/${part.count}`;
    const { ids, parts } = partialDeposits.getOrInsertComputed(key, () => ({ ids: [], parts: [] }));
    ids.push(id);
    parts[part.index] = part;
    if (Object.keys(parts).length < part.count) continue;
    partialDeposits.delete(key);
    const taken = await storeBundle(target, concat(parts.map(({ bytes }) => bytes)));
    if (taken === null) continue;
    added += taken.added;
    rejected.push(...taken.rejected);
    // Also acknowledges deposits that were started earlier: the sender was interrupted and may not
    // know their ids.
    const unfinished = [...partialDeposits.values()].flatMap((begun) => begun.ids);
    for (const done of [...ids, ...unfinished]) await open.acknowledge(done);
    partialDeposits.clear();
  }
  const receipt = isMail ? sealReceipt(mailbox, target.have(), rng) : null;
  const receiptIds = isMail ? await replaceReceipt(others, receipt, open) : [];
  // If the receipt couldn't be replaced, the next call must try again.
  if (receiptIds !== null) for (const id of [...listed, ...receiptIds]) useless.set(id, held);
  return added;
}

/**
 * Returns null if the deposit may be usable later, because commits are missing or a newer version
 * made it.
 */
async function storeBundle(
  target: BundleTarget,
  bundle: Uint8Array,
): Promise<Pick<BundleImportResult, 'added' | 'rejected'> | null> {
  const pieces = async function* (): AsyncGenerator<Uint8Array> {
    yield bundle;
  };
  try {
    return await importBundle(pieces(), target);
  } catch (error) {
    if (hasCode(error, 'condition_not_met', 'unknown_format')) return null;
    if (!hasCode(error, 'invalid') && !isDamagedDataError(error)) throw error;
    // This deposit can never be used. Leaving it there would cost the same again each time.
    return { added: 0, rejected: [{ why: errorText(error) }] };
  }
}

/**
 * Replaces the old receipts. Returns the new one's id, if any, or null if the connection broke.
 * Without a receipt, the sender only sends more than needed, so this isn't an error.
 */
async function replaceReceipt(
  before: readonly string[],
  receipt: Uint8Array | null,
  open: MailboxClient,
): Promise<readonly string[] | null> {
  try {
    const put = receipt === null ? [] : [await open.put(receipt)];
    for (const id of before) await open.acknowledge(id);
    return put;
  } catch (error) {
    if (!(error instanceof WnError) || error.code !== 'unreachable') throw error;
    return error.details['reason'] === 'full' ? [] : null;
  }
}
