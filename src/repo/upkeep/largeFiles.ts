/** The versions of large files: which are current, which are old, and which chunks only old ones use. */
import { hlcMs, stampTime } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { StrongChange } from '../../core/model/strong.js';
import { commitsBeyond, frontierNow } from '../history/frontier.js';
import { key } from '../index/tables.js';
import { liveOpsOnNodesExceptText } from '../fold/nodeOps.js';
import type { ReplicaState } from '../replicaState.js';
import { decodeBlobRef, type BlobRef } from '../blobs/blobs.js';
import {
  blobOfBodyOp,
  blobWritesInOps,
  blobWritesInStrongChange,
  chunkHashesOfBlobs,
  currentBlobRefs,
  type BlobWrite,
} from '../blobs/wanted.js';
import { omitsFolders, OmittedFolders } from '../omittedFolders.js';
import { LARGE_FILE_BYTES } from '../../core/limits.js';

/** Otherwise a server would read all earlier builds of each page at each release. */
const SMALL_VERSIONS_READ_MAX = 16;

export interface OldVersion {
  readonly ref: BlobRef;
  /** When the file was changed or deleted. */
  readonly endedMs: number;
}

/** A worknode that has a large content, or had one. */
export interface LargeFile {
  readonly node: NodeId;
  readonly current: readonly BlobRef[];
  /** The worknode's earlier large contents, each once. */
  readonly old: readonly OldVersion[];
  /** True in a folder that this copy leaves out. */
  readonly isOmitted: boolean;
}

interface BodyChange {
  readonly node: NodeId;
  readonly timeMs: number;
  /** Null if the file got another kind of content, or was deleted. */
  readonly ref: BlobRef | null;
}

/** Reads only the history of these files. */
export async function largeFiles(replica: ReplicaState): Promise<readonly LargeFile[]> {
  const nodes = replica.tables.suffixes(key.table('largeFile'));
  if (nodes.length === 0) return [];
  const strong = Map.groupBy(strongBodyChanges(await strongChangesOf(replica)), ({ node }) => node);
  const ordinary = bodyChangesByNode(replica, nodes);
  const omitted = new OmittedFolders(replica);
  return nodes.flatMap((node) => {
    const record = replica.fold.node(node);
    const changes = [...(ordinary.get(node) ?? []), ...(strong.get(node) ?? [])];
    changes.sort((a, b) => a.timeMs - b.timeMs);
    const updatedMs = record.updated === null ? 0 : hlcMs(stampTime(record.updated));
    const old = new Map<string, OldVersion>();
    for (const [at, { ref, timeMs }] of changes.entries()) {
      if (ref === null || !replica.wanted.isLarge(ref)) continue;
      old.set(ref.hash, { ref, endedMs: changes[at + 1]?.timeMs ?? Math.max(timeMs, updatedMs) });
    }
    // The mark may be from a time when this copy left folders out.
    if (old.size === 0 && changes.some(({ ref }) => ref !== null)) return [];
    const current = currentBlobRefs(record);
    for (const { hash } of current) old.delete(hash);
    return { node, current, old: [...old.values()], isOmitted: omitted.hasNode(node) };
  });
}

export function bodyChangesByNode(
  replica: ReplicaState,
  nodes: readonly NodeId[],
  newestMax?: (node: NodeId) => number,
): ReadonlyMap<NodeId, readonly BodyChange[]> {
  const changes: BodyChange[] = [];
  for (const { op, at } of liveOpsOnNodesExceptText(replica, nodes, newestMax)) {
    if (op.op !== 'field' || op.path[0] !== ATTRIBUTE.body) continue;
    changes.push({ node: op.node, timeMs: hlcMs(stampTime(at)), ref: blobOfBodyOp(op) });
  }
  return Map.groupBy(changes, ({ node }) => node);
}

/** The blobs that ordinary commits have written as the content of a file. */
export function wholeVersionsOf(replica: ReplicaState, node: NodeId): readonly BlobRef[] {
  return (bodyChangesByNode(replica, [node]).get(node) ?? []).flatMap(({ ref }) => ref ?? []);
}

/**
 * For each version of a large file that lacks some of `wanted`: the chunks that only the nearest
 * version here has. A peer can make deltas on them, which saves the versions in between.
 */
export function similarChunksHere(
  replica: ReplicaState,
  wanted: ReadonlySet<string>,
): readonly string[] {
  const { blobs, tables, view } = replica;
  // Unless a command asks for an old version, only the files that are about to change lack chunks.
  const nodes =
    replica.wanted.requested().next().done === true
      ? replica.dirtyNodes().filter((node) => tables.has(key.largeFile(node)))
      : tables.suffixes(key.table('largeFile'));
  const chunksOf = (ref?: BlobRef): readonly string[] => [
    ...chunkHashesOfBlobs(blobs, ref ? [ref] : []),
  ];
  const isHere = (ref: BlobRef): boolean => view.holdsBlob(ref);
  const newestMax = (node: NodeId): number => {
    const [current] = currentBlobRefs(replica.fold.node(node));
    return current !== undefined && current.size <= LARGE_FILE_BYTES
      ? SMALL_VERSIONS_READ_MAX
      : Infinity;
  };
  return [...bodyChangesByNode(replica, nodes, newestMax).values()].flatMap((changes) => {
    const refs = changes.flatMap(({ ref }) => ref ?? []);
    const at = refs.findLastIndex((ref) => chunksOf(ref).some((hash) => wanted.has(hash)));
    if (at === -1) return [];
    const coming = new Set(chunksOf(refs[at]));
    const nearest = refs.slice(0, at).findLast(isHere) ?? refs.slice(at).find(isHere);
    return chunksOf(nearest).filter((hash) => !coming.has(hash));
  });
}

function* strongBodyChanges(changes: readonly StrongChange[]): Generator<BodyChange> {
  for (const { effects, timeMs } of changes) {
    for (const each of effects) {
      if (each.effect === 'deleted') yield { node: each.node, timeMs, ref: null };
      else if (each.effect === 'set' && each.path[0] === ATTRIBUTE.body)
        yield { node: each.node, timeMs, ref: decodeBlobRef(each.value ?? null) };
    }
  }
}

/** Without the entries that a damaged ledger has lost, their chunks would look unused. */
async function strongChangesOf(replica: ReplicaState): Promise<readonly StrongChange[]> {
  const { genesis, ports, strong } = replica;
  if (genesis === null) return [];
  const { index, changes } = await ports.strong(0, genesis);
  return index < strong.index ? [...strong.history.changes()] : changes;
}

type TimedBlobWrite = BlobWrite & { readonly timeMs: number };

/** Every blob of the folded commits, even void ones, and of the strong log. Reads the whole history. */
export async function* allBlobWrites(replica: ReplicaState): AsyncGenerator<TimedBlobWrite> {
  const { history, fold } = replica;
  for (const at of commitsBeyond(history, frontierNow(history), new Map())) {
    const commit = history.commit(at);
    const timeMs = hlcMs(commit.header.hlc);
    for (const write of blobWritesInOps(fold.groups.of(commit))) yield { ...write, timeMs };
  }
  yield* await strongBlobWrites(replica);
}

export async function strongBlobWrites(replica: ReplicaState): Promise<readonly TimedBlobWrite[]> {
  return (await strongChangesOf(replica)).flatMap((change) =>
    Array.from(blobWritesInStrongChange(change), (write) => ({ ...write, timeMs: change.timeMs })),
  );
}

/**
 * The stored chunks of versions that had ended by `endedByMs` or are in omitted folders, unless
 * another version or one in `kept` uses them. Leaves out lists of chunks, which are small.
 */
export async function chunksOfOldVersionsOnly(
  replica: ReplicaState,
  endedByMs: number,
  kept: readonly BlobRef[],
): Promise<Set<string>> {
  const { blobs } = replica;
  /** By worknode and hash: the time after which a write still needs the content. */
  const old = new Map<string, number>();
  const chunks = new Set<string>();
  for (const file of await largeFiles(replica)) {
    const ended = file.old.filter(({ endedMs }) => endedMs <= endedByMs).map(({ ref }) => ref);
    for (const ref of file.isOmitted ? largeContentsOf(file) : ended) {
      old.set(file.node + ref.hash, file.isOmitted ? Infinity : endedByMs);
      for (const hash of blobs.chunksOf(ref) ?? []) if (blobs.holds(hash)) chunks.add(hash);
    }
  }
  for (const hash of chunkHashesOfBlobs(blobs, kept)) chunks.delete(hash);
  if (chunks.size === 0) return chunks;
  for await (const { node, ref, timeMs } of allBlobWrites(replica)) {
    if (timeMs <= (old.get(node + ref.hash) ?? -Infinity)) continue;
    for (const hash of chunkHashesOfBlobs(blobs, [ref])) chunks.delete(hash);
  }
  return chunks;
}

function largeContentsOf({ current, old }: LargeFile): readonly BlobRef[] {
  return [...current, ...old.map(({ ref }) => ref)];
}

/** All versions of the large files in omitted folders, whether they are here or not. */
export async function omittedContents(replica: ReplicaState): Promise<readonly BlobRef[]> {
  if (!omitsFolders(replica.config)) return [];
  return (await largeFiles(replica)).filter(({ isOmitted }) => isOmitted).flatMap(largeContentsOf);
}

/** The old versions that this copy leaves to its remotes. None if it wants to keep them all. */
export async function oldVersionsNotHere(replica: ReplicaState): Promise<readonly BlobRef[]> {
  return replica.config.oldVersionsUpToMs === undefined ? [] : missingOldVersions(replica);
}

/** The old versions outside omitted folders that this copy lacks, wholly or in part. */
export async function missingOldVersions(replica: ReplicaState): Promise<readonly BlobRef[]> {
  const files = (await largeFiles(replica)).filter(({ isOmitted }) => !isOmitted);
  const refs = files.flatMap(({ old }) => old.map(({ ref }) => ref));
  return refs.filter((ref) => !replica.view.holdsBlob(ref));
}
