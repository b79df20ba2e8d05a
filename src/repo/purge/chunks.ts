/**
 * The chunks of purged files. Stand-ins no longer name them, so this copy notes their hashes before
 * it erases the ops. It needs them again to erase the chunks in a storage.
 *
 *   purges/chunks = record(CBOR [[chunk hash…], [hash of a chunk that lists chunks…]])…
 */
import { slicesOf } from '../../core/collections.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { record } from '../../core/encoding/codec.js';
import { unlessDamaged } from '../../core/errors.js';
import type { Commit } from '../../core/model/commit.js';
import { encodeRecord, payloadsIn } from '../../core/model/frame.js';
import type { NodeId } from '../../core/model/ids.js';
import type { BlobRef } from '../blobs/blobs.js';
import { CHUNK_HASHES, decodeChunkList, hashesInList } from '../blobs/chunkLists.js';
import { blobRefsInOps, blobWritesInStrongChange, chunkHashesOfBlobs } from '../blobs/wanted.js';
import type { CommitRef, History } from '../history/history.js';
import type { Chunk } from '../history/transfer.js';
import type { PurgeState } from './state.js';

const CHUNKS = 'purges/chunks';
const NOTED = record('purged chunks', { chunks: CHUNK_HASHES, lists: CHUNK_HASHES });
const HASHES_PER_RECORD = 10_000;

function readNoted({ ports }: PurgeState): Record<'chunks' | 'lists', Set<string>> {
  const noted = { chunks: new Set<string>(), lists: new Set<string>() };
  for (const payload of payloadsIn(ports.storage.readSync(CHUNKS))) {
    const { chunks, lists } = NOTED.decode(decodeCanonical(payload));
    for (const hash of chunks) noted.chunks.add(hash);
    for (const hash of lists) noted.lists.add(hash);
  }
  return noted;
}

export function purgedChunks(replica: PurgeState): ReadonlySet<string> {
  return readNoted(replica).chunks;
}

/**
 * Notes the chunks of these files, and those in the noted lists that are here or among `found`.
 * Returns all noted chunks. Needs the writer lock.
 */
export async function notePurgedChunks(
  replica: PurgeState,
  refs: readonly BlobRef[],
  found: readonly Chunk[] = [],
): Promise<ReadonlySet<string>> {
  const { chunks, lists } = readNoted(replica);
  const before = chunks.size + lists.size;
  for (const ref of refs) {
    if ('list' in ref.chunks) lists.add(ref.chunks.list);
    else for (const hash of ref.chunks) chunks.add(hash);
  }
  const given = new Map(found.map(({ hash, bytes }) => [hash, bytes]));
  // The loop also visits the parts that it adds.
  for (const hash of lists) {
    const bytes = given.get(hash) ?? replica.blobs.read(hash);
    const list = bytes && decodeChunkList(bytes);
    for (const listed of [hash, ...hashesInList(list)]) chunks.add(listed);
    if (list !== null && 'parts' in list) for (const part of list.parts) lists.add(part);
  }
  if (chunks.size + lists.size === before) return chunks;
  const records = [
    ...slicesOf([...chunks], HASHES_PER_RECORD).map((part) => ({ chunks: part, lists: [] })),
    ...slicesOf([...lists], HASHES_PER_RECORD).map((part) => ({ chunks: [], lists: part })),
  ].map((each) => encodeRecord(encodeCanonical(NOTED.encode(each))));
  await replica.ports.storage.replace(CHUNKS, records);
  return chunks;
}

/** Leaves out the chunks that other files use. Reads the whole history. */
export async function withoutSharedChunks(
  replica: PurgeState,
  purged: ReadonlySet<string>,
): Promise<ReadonlySet<string>> {
  const left = new Set(purged);
  if (left.size === 0) return left;
  for (const hash of chunkHashesOfBlobs(replica.blobs, await otherBlobRefs(replica)))
    left.delete(hash);
  return left;
}

/** The lists of other files that this copy lacks. They may name chunks of a purged file. */
export async function missingChunkLists(replica: PurgeState): Promise<ReadonlySet<string>> {
  const { blobs } = replica;
  const tops = (await otherBlobRefs(replica)).flatMap(({ chunks }) =>
    'list' in chunks ? chunks.list : [],
  );
  const parts = tops.flatMap((hash) => {
    const list = blobs.listAt(hash);
    return list !== null && 'parts' in list ? list.parts : [];
  });
  return new Set([...tops, ...parts].filter((hash) => !blobs.holds(hash)));
}

async function otherBlobRefs(replica: PurgeState): Promise<readonly BlobRef[]> {
  const { history, fold, purges } = replica;
  const refs = [...(await strongBlobRefs(replica, (node) => !purges.scope.nodes.has(node)))];
  for (const commit of storedCommits(history)) refs.push(...blobRefsInOps(fold.groups.of(commit)));
  return refs;
}

/** The large files that the strong log has given to the chosen worknodes. */
export async function strongBlobRefs(
  { genesis, ports }: PurgeState,
  isChosen: (node: NodeId) => boolean,
): Promise<readonly BlobRef[]> {
  const changes = genesis === null ? [] : (await ports.strong(0, genesis)).changes;
  const writes = changes.flatMap((change) => [...blobWritesInStrongChange(change)]);
  return writes.filter(({ node }) => isChosen(node)).map(({ ref }) => ref);
}

/** All commits on disk, including the pending ones. */
export function* storedCommits(history: History): Iterable<Commit> {
  for (const at of storedRefs(history)) yield history.commit(at);
}

/** Like `storedCommits`, without the damaged ones. An order can do without those: a later one lists them. */
export function* readableCommits(history: History): Iterable<Commit> {
  for (const at of storedRefs(history)) {
    const commit = unlessDamaged(() => history.commit(at));
    if (commit !== null) yield commit;
  }
}

function* storedRefs(history: History): Iterable<CommitRef> {
  for (const record of history.allLogs()) {
    const log = history.logIdOf(record);
    for (let seq = record.firstSeq; seq <= record.stored.seq; seq++) yield { log, seq };
  }
}
