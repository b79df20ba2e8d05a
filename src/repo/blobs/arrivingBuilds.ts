/**
 * Lets an anchor store the files of `wn deploy` as deltas. A job has no earlier build, so it sends whole
 * chunks. The fold of the job's commit notes here what each file replaces, and the chunks are encoded
 * before they are first written. So a release reads no history, and rewrites no pack.
 *
 * Nothing here is stored. If an anchor restarts between a commit and its chunks, those stay whole.
 */
import { RecentCache } from '../../core/collections.js';
import type { OpGroup } from '../../core/model/commit.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { hasSaltMark } from '../../core/model/saltMarks.js';
import type { Chunk } from '../history/transfer.js';
import type { BlobRef, Blobs } from './blobs.js';
import { decodeChunkList, hashesInList } from './chunkLists.js';
import { BASES_MAX } from './delta.js';
import { parseFormHead } from './forms.js';
import type { CheckedChunk } from './transfer.js';
import { formOn, VersionEncoder } from './versionEncoder.js';
import { blobWritesInOps, chunksOrListOf } from './wanted.js';

/** About 8 GB of large files. An anchor that catches up on more gets deltas from the other anchors. */
const AWAITED_CHUNKS_MIN = 65_536;
/** Each search keeps landmarks of the contents that it has read. */
const ENCODERS_MIN = 2;

interface AwaitedChunk {
  readonly isList: boolean;
  /** The previous version of the chunk's file. For a new file, all files that its build has deleted. */
  readonly replaced: readonly BlobRef[];
  readonly isNewFile: boolean;
}

export class ArrivingBuilds {
  private readonly awaited = new RecentCache<string, AwaitedChunk>(AWAITED_CHUNKS_MIN);
  private readonly encoders = new RecentCache<readonly BlobRef[], VersionEncoder>(ENCODERS_MIN);
  /** A large build takes several commits of one log, and its chunks come after them. */
  private deleted: { readonly log: LogId; readonly refs: BlobRef[] } | null = null;

  constructor(
    private readonly blobs: Blobs,
    private readonly shownBlobsOf: (node: NodeId) => readonly BlobRef[],
  ) {}

  /** Call this before the fold applies the commit with these groups. */
  noteCommit(log: LogId, allGroups: readonly (OpGroup | null)[]): void {
    const groups = allGroups.filter(isOfBuild);
    if (groups.length === 0) return;
    if (this.deleted?.log !== log || this.deleted.refs.length > AWAITED_CHUNKS_MIN)
      this.deleted = { log, refs: [] };
    const deleted = this.deleted.refs;
    for (const op of groups.flatMap(({ ops }) => ops))
      if (op.op === 'delete') deleted.push(...this.shownBlobsOf(op.node));
    for (const { node, ref } of blobWritesInOps(groups)) {
      const missing = chunksOrListOf(ref).filter(({ hash }) => !this.blobs.holds(hash));
      if (missing.length === 0) continue;
      const previous = this.shownBlobsOf(node);
      const isNewFile = previous.length === 0;
      for (const { hash, isList } of missing)
        this.awaited.set(hash, { isList, replaced: isNewFile ? deleted : previous, isNewFile });
    }
  }

  /** The chunk with its smallest form. Null if it isn't of a build. */
  encode(received: CheckedChunk): CheckedChunk | null {
    const { hash, bytes, form } = received;
    const awaited = this.awaited.get(hash);
    if (awaited === undefined) return null;
    this.awaited.delete(hash);
    // The bases of the last build spare the reading of whole chains. Older ones only take memory.
    if (this.deleted !== null) this.blobs.dropUnused();
    this.deleted = null;
    if (awaited.isList) this.awaitListed(bytes, awaited);
    const isDelta = form !== undefined && parseFormHead(form)!.bases.length > 0;
    if (isDelta || awaited.isList || this.blobs.holds(hash)) return received;
    const whole = form && { hash, bytes: form, isForm: true };
    const smallest = this.smallestForm({ hash, bytes }, awaited, whole);
    return smallest.isForm ? { hash, bytes, form: smallest.bytes } : received;
  }

  private awaitListed(bytes: Uint8Array, awaited: AwaitedChunk): void {
    const list = decodeChunkList(bytes);
    const listed = { ...awaited, isList: list !== null && 'parts' in list };
    for (const hash of hashesInList(list))
      if (!this.blobs.holds(hash)) this.awaited.set(hash, listed);
  }

  /** A bundler's names say little about which script is which, so a new file finds its bases by content. */
  private smallestForm(chunk: Chunk, { replaced, isNewFile }: AwaitedChunk, whole?: Chunk): Chunk {
    const { blobs, encoders } = this;
    const chunksOfReplaced = (): readonly string[] =>
      replaced.flatMap((ref) => blobs.chunksOf(ref) ?? []);
    const isShort = ({ chunks }: BlobRef): boolean =>
      !('list' in chunks) && chunks.length <= BASES_MAX;
    if (!isNewFile && replaced.every(isShort))
      return formOn(blobs, chunk, chunksOfReplaced(), whole);
    return encoders
      .getOrInsertComputed(replaced, () => new VersionEncoder(blobs, chunksOfReplaced(), 0))
      .encodeWithoutPlace(chunk, whole);
  }
}

function isOfBuild(group: OpGroup | null): group is OpGroup {
  return hasSaltMark([group], 'release', 'forTag');
}
