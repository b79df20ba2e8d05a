/** Finds every chunk that something in this copy refers to. The sweep frees all others. */
import { rethrowIfBug } from '../../core/errors.js';
import { ITEMS_PER_STEP } from '../../core/progress.js';
import { decodeBlobRef, type BlobRef } from '../blobs/blobs.js';
import {
  blobRefsInOps,
  blobWritesInStrongChange,
  chunkHashesOfBlobs,
  type BlobWrite,
} from '../blobs/wanted.js';
import { incompleteCommits } from '../history/incomplete.js';
import { isRunner } from '../introduction.js';
import { storedCommits } from '../purge/chunks.js';
import type { Replica } from '../replica.js';

/** These folders have requests and entries that aren't in the ledger. */
const BESIDE_LEDGER = ['strong/pending', 'strong/lost'];
/** These have entries that the ledger may take back. */
const IN_DOUBT = ['strong/set-aside', 'strong/forks'];

/**
 * Counts void and waiting commits, but no purged worknodes. Returns null if this copy can't read all
 * that may refer to chunks. Reads the whole history, and needs the writer lock.
 */
export async function usedChunks(replica: Replica): Promise<ReadonlySet<string> | null> {
  if (isPartlyUnreadable(replica) || (await hasFiles(replica, IN_DOUBT))) return null;
  const used = new Set<string>();
  /** Without this, each version that has the same content would read its list again. */
  const lists = new Set<string>();
  const use = (ref: BlobRef): void => {
    if ('list' in ref.chunks && lists.size === lists.add(ref.chunks.list).size) return;
    for (const hash of chunkHashesOfBlobs(replica.blobs, [ref])) used.add(hash);
  };
  try {
    if (!(await visitStrongRefs(replica, use))) return null;
    await visitCommitRefs(replica, use);
  } catch (error) {
    const { code } = rethrowIfBug(error);
    if (code === 'damage' || code === 'invalid') return null;
    throw error;
  }
  // A list that couldn't be read hides its chunks.
  return replica.blobs.hasMetDamage ? null : used;
}

function isPartlyUnreadable(replica: Replica): boolean {
  const { knownDamage, history } = replica;
  if (replica.damage !== null || knownDamage.isAny || incompleteCommits(history).length > 0)
    return true;
  // A runner may have begun at a starting point, without the commits before it.
  return isRunner(replica);
}

async function hasFiles({ ports }: Replica, folders: readonly string[]): Promise<boolean> {
  for (const folder of folders) if ((await ports.storage.list(folder)).length > 0) return true;
  return false;
}

/**
 * A strong commit's reference moves from a pin to a pending request, and then into the ledger, without
 * the writer lock. Reading them in that order can't miss it. False if the ledger has lost entries.
 */
async function visitStrongRefs(replica: Replica, use: (ref: BlobRef) => void): Promise<boolean> {
  const { blobs, genesis, ports, purges, strong } = replica;
  const useUnpurged = (writes: Iterable<BlobWrite>): void => {
    for (const { node, ref } of writes) if (!purges.scope.nodes.has(node)) use(ref);
  };
  for (const ref of (await blobs.pins.list()).flatMap((each) => decodeBlobRef(each) ?? []))
    use(ref);
  if (await hasFiles(replica, BESIDE_LEDGER))
    useUnpurged(await (await replica.purgeLedger()).blobWritesBesideLedger());
  if (genesis === null) return false;
  const { index, changes } = await ports.strong(0, genesis);
  for (const change of changes) useUnpurged(blobWritesInStrongChange(change));
  return index >= strong.index;
}

async function visitCommitRefs(replica: Replica, use: (ref: BlobRef) => void): Promise<void> {
  const { history, fold, progress } = replica;
  let count = 0;
  for (const commit of storedCommits(history)) {
    for (const ref of blobRefsInOps(fold.groups.of(commit))) use(ref);
    fold.groups.release(commit);
    if (++count % ITEMS_PER_STEP === 0) await progress.step('reading the history', count);
  }
}
