/**
 * Chooses which of the missing chunks a copy fetches if it has no room for all of them. A large file
 * is taken whole or not at all, so that no upload runs for an hour and then fails.
 */
import { unlessDamaged } from '../../core/errors.js';
import { CHUNK_BYTES_MAX, LARGE_FILE_BYTES } from '../../core/limits.js';
import { roomFor, type Room } from '../../core/model/room.js';
import type { BlobRef } from '../blobs/blobs.js';
import { currentBlobRefs } from '../blobs/wanted.js';
import { settingOf } from '../config/setting.js';
import { key } from '../index/tables.js';
import type { Replica } from '../replica.js';
import { bodyChangesByNode } from './largeFiles.js';

/** More chunks of small files than this count as large data. */
const FEW_CHUNKS_MAX = 16;
/** For a pack's table, the index, and the unused part of a disk's last block. */
const OVERHEAD_FACTOR = 1.01;
/** A plan is made again once this much space was freed. */
const FREED_BYTES_MIN = LARGE_FILE_BYTES;

/** What a copy does without, for lack of room. */
export interface DeclinedChunks {
  /** One chunk of each large file, and all chunks of small files. */
  readonly samples: readonly string[];
  readonly quotaBytes: number | null;
}

interface MissingVersion {
  readonly ref: BlobRef;
  readonly isCurrent: boolean;
  readonly hashes: readonly string[];
  readonly bytesPerChunk: number;
}

const planners = new WeakMap<Replica, ChunkPlanner>();

/** Null if all missing chunks fit. That answer usually costs one look at the disk's free space. */
export function chunkPlanOf(replica: Replica): ChunkPlan | null {
  return planners.getOrInsertComputed(replica, () => new ChunkPlanner(replica)).plan();
}

class ChunkPlanner {
  /** An upper bound for the missing bytes, and `notedBytes` of that moment. */
  private bound: { readonly bytes: number; readonly notedBytes: number } | null = null;
  private indexState = '';
  private last: ChunkPlan | null = null;

  constructor(private readonly replica: Replica) {}

  plan(): ChunkPlan | null {
    const { wanted, ports, catchUps, rewrites, config } = this.replica;
    const { notedBytes } = wanted;
    if (this.indexState !== (this.indexState = `${catchUps} ${rewrites}`))
      this.bound = this.last = null;
    if (ports.room === undefined || wanted.list(1).length === 0) {
      [this.bound, this.last] = [{ bytes: 0, notedBytes }, null];
      return null;
    }
    const room = ports.room.read();
    // A copy with files stores each content twice.
    const hasFiles = ports.isBare !== true && settingOf(config, 'receive.materialise');
    const factor = OVERHEAD_FACTOR * (hasFiles ? 2 : 1);
    const { bound } = this;
    const bytesMax = bound === null ? Infinity : bound.bytes + notedBytes - bound.notedBytes;
    if (bytesMax * factor <= room.largeBytes) {
      this.replica.wanted.trials.clear();
      return (this.last = null);
    }
    if (this.last?.holdsFor(room) !== true) {
      this.last = new ChunkPlan(this.replica, room, factor);
      this.bound = { bytes: this.last.missingBytes, notedBytes };
    }
    return this.last.declined.samples.length === 0 ? null : this.last;
  }
}

class ChunkPlan {
  readonly declined: DeclinedChunks;
  readonly missingBytes: number;
  /** In the order in which to fetch them. Those before `next` have arrived. */
  private readonly chosen: readonly string[];
  private next = 0;
  private readonly changes: number;
  private leastRoomBytes: number;
  private readonly usesLargeRoom: boolean;

  constructor(
    private readonly replica: Replica,
    room: Room,
    factor: number,
  ) {
    const { wanted, blobs } = replica;
    const { trials } = wanted;
    trials.clear();
    this.changes = wanted.changes;
    this.leastRoomBytes = room.largeBytes;
    const missing = new Set(wanted.list(Infinity).filter((hash) => !blobs.holds(hash)));
    const { versions, unlistedBytes } = missingVersions(replica, missing);
    for (const { hashes } of versions) for (const hash of hashes) missing.delete(hash);

    // What is left are small files and lists of chunks. Their sizes aren't known.
    const small = [...missing];
    const smallRoom = small.length > FEW_CHUNKS_MAX ? room.largeBytes : room.smallBytes;
    const fitting = Math.max(0, Math.floor(smallRoom / (CHUNK_BYTES_MAX * factor)));
    const chosen = new Set(small.slice(0, fitting));
    let usedBytes = chosen.size * CHUNK_BYTES_MAX * factor;
    let missingBytes = small.length * CHUNK_BYTES_MAX + unlistedBytes;
    let usesLargeRoom = small.length > FEW_CHUNKS_MAX && fitting > 0;
    const samples: string[] = [];
    const tooLarge: { version: string; needed: readonly string[]; bytes: number }[] = [];
    for (const { ref, hashes, bytesPerChunk } of versions) {
      const needed = hashes.filter((hash) => !chosen.has(hash));
      const bytes = needed.length * bytesPerChunk;
      missingBytes += bytes;
      if (needed[0] === undefined) continue;
      if (usedBytes + bytes * factor > roomFor(room, ref.size)) {
        samples.push(needed[0]);
        // Any other copy needs the raw size for its working file anyway.
        if (replica.ports.isBare === true) tooLarge.push({ version: ref.hash, needed, bytes });
        continue;
      }
      usedBytes += bytes * factor;
      usesLargeRoom ||= ref.size > LARGE_FILE_BYTES;
      for (const hash of needed) chosen.add(hash);
    }
    // A peer doesn't send the chunks that stand for the declined files.
    const unsent = new Set([...samples, ...chosen]);
    for (const { version, needed, bytes } of tooLarge) {
      const rest = needed.filter((hash) => !unsent.has(hash) && !trials.open.has(hash));
      usedBytes += trials.add(version, rest, bytes, room.largeBytes - usedBytes);
    }
    const { quotaBytes } = room;
    this.declined = { samples: samples.concat(small.slice(fitting)), quotaBytes };
    this.chosen = [...chosen];
    this.missingBytes = missingBytes;
    this.usesLargeRoom = usesLargeRoom;
  }

  /** Up to `limit` chunks to ask for now. */
  accepted(limit: number): readonly string[] {
    const { wanted, blobs } = this.replica;
    // A command may ask for chunks that are here, to see that a remote has them.
    const hashes = new Set<string>();
    for (const hash of wanted.requested()) if (hashes.size < limit) hashes.add(hash);
    for (let at = this.next; at < this.chosen.length && hashes.size < limit; at++)
      if (!blobs.holds(this.chosen[at]!)) hashes.add(this.chosen[at]!);
    for (const hash of wanted.trials.open.keys()) if (hashes.size < limit) hashes.add(hash);
    return [...hashes];
  }

  holdsFor({ largeBytes, quotaBytes }: Room): boolean {
    const { wanted, blobs } = this.replica;
    const { chosen } = this;
    while (this.next < chosen.length && blobs.holds(chosen[this.next]!)) this.next += 1;
    this.leastRoomBytes = Math.min(this.leastRoomBytes, largeBytes);
    // The chosen chunks may have taken less space than was set aside for them.
    const isCarriedOut = chosen.length > 0 && this.next === chosen.length;
    const isOvertaken = this.usesLargeRoom && largeBytes < 0;
    const hasMoreRoom = largeBytes >= this.leastRoomBytes + FREED_BYTES_MIN;
    const isSame = wanted.changes === this.changes && quotaBytes === this.declined.quotaBytes;
    return isSame && !wanted.trials.areDone && !isCarriedOut && !isOvertaken && !hasMoreRoom;
  }
}

/**
 * The versions of large files with chunks among `missing`: current ones first, then by size. Those
 * whose lists of chunks haven't arrived count in `unlistedBytes`.
 */
function missingVersions(replica: Replica, missing: ReadonlySet<string>) {
  const { tables, fold, blobs } = replica;
  const versions: MissingVersion[] = [];
  let unlistedBytes = 0;
  const nodes = tables.suffixes(key.table('largeFile'));
  // A damaged commit must not stop the exchange that heals it. Chunks then count as small files.
  const changesByNode = unlessDamaged(() => bodyChangesByNode(replica, nodes));
  for (const node of nodes) {
    const current = unlessDamaged(() => currentBlobRefs(fold.node(node))) ?? [];
    const changes = changesByNode?.get(node) ?? [];
    const all = changes.flatMap(({ ref }) => ref ?? []).concat(current);
    for (const ref of new Map(all.map((each) => [each.hash, each])).values()) {
      const chunks = blobs.chunksOf(ref) ?? [];
      if (chunks.length === 0) unlistedBytes += ref.size;
      const hashes = [...new Set(chunks.filter((hash) => missing.has(hash)))];
      if (hashes.length === 0) continue;
      const isCurrent = current.some(({ hash }) => hash === ref.hash);
      versions.push({ ref, isCurrent, hashes, bytesPerChunk: ref.size / chunks.length });
    }
  }
  versions.sort((a, b) => Number(b.isCurrent) - Number(a.isCurrent) || a.ref.size - b.ref.size);
  return { versions, unlistedBytes };
}
