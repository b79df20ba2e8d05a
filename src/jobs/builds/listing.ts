/** Lists the files that a job's folder gets, and writes single ones. */
import * as fs from 'node:fs';
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import type { NodeType } from '../../core/model/op.js';
import { writeFully } from '../../node/disk/durable.js';
import { newFileMode } from '../../node/workDir/workFile.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { stateAtMomentSync, type Moment, type StateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { whyUnsafePath, matchesPathFilter, overlapsPathFilter } from '../../tree/paths/names.js';
import {
  fileHash,
  renderNode,
  type RenderedFile,
  type RenderedNode,
} from '../../tree/text/renderFile.js';
import { originalOfTwin } from '../../tree/write/unwrittenLinks.js';
import { openChunks } from '../client/attachments.js';
import type { LoadedJob } from '../client/load.js';
import { bytesOf, contentInRange, type ByteSource } from '../engine/fileContent.js';
import { JOBS_FOLDER } from '../model/job.js';
import { BuildHistory, type BuildWrite } from './builds.js';
import type { PackedFile, StoredRecord } from './outputRecord.js';

export interface JobFileVersion {
  readonly hash: string;
  readonly isExecutable: boolean;
}

export interface ListedFile {
  readonly node: NodeId;
  readonly type: NodeType;
  readonly blob: BlobRef | null;
  /** Its last change. Null for what a job before this one has built from the same state. */
  readonly changedAt: Stamp | null;
  /** Null unless a job has written this version. */
  readonly write: BuildWrite | null;
  /** The state that has the file, if that isn't the job's own. */
  readonly from?: Moment;
  /** Set if `blob` is the pack of a job's record. `start` is the file's position there. */
  readonly packed?: PackedFile & { readonly start: number };
  /** Set once the file was written. */
  version?: JobFileVersion;
  /** Absent for a blob, and beyond the limit of memory. */
  shown?: RenderedNode | undefined;
}

/** By path. A folder comes before its entries. */
export type StateListing = ReadonlyMap<string, ListedFile>;

/** With `paths`, only those and the folders above them. Takes the files whose worknodes haven't changed from `last`. */
export function listingOf(
  replica: Replica,
  state: StateAtMoment,
  paths?: readonly string[],
  last?: StateListing,
  changed: ReadonlySet<NodeId> = new Set(),
): StateListing {
  const { view } = state;
  const history = new BuildHistory(replica);
  const listing = new Map<string, ListedFile>();
  const add = ({ node, path, type }: ViewEntry): void => {
    if (originalOfTwin(state, { node, path, type }) !== null) return;
    const why = whyUnsafePath(path);
    if (why !== null) throw new WnError('invalid', `the name ${path} ${why}`);
    const known = type === 'folder' || changed.has(node) ? undefined : last?.get(path);
    listing.set(path, known?.node === node ? known : listedFile(history, state, node));
  };
  const addBelow = (folder: string): void => {
    for (const top of view.children(folder) ?? []) {
      const isWanted = matchesPathFilter(top.path, paths);
      const isAbove = top.type === 'folder' && overlapsPathFilter(top.path, paths);
      if (top.path === JOBS_FOLDER || !(isWanted || isAbove)) continue;
      add(top);
      if (!isWanted) addBelow(top.path);
      else if (top.type === 'folder') for (const entry of view.walk(top.path)) add(entry);
    }
  };
  addBelow('');
  return listing;
}

export function listedFile(history: BuildHistory, state: StateAtMoment, node: NodeId): ListedFile {
  const { view } = state;
  return {
    node,
    type: view.typeOf(node),
    blob: view.blobOf(node),
    changedAt: view.record(node).updated,
    write: history.lastWrite(state, node),
  };
}

/** The changed files and links in a job's record. `built` is the state that has the record. */
export function listingOfRecord(
  { node }: LoadedJob,
  { packed = [], links = [], pack }: StoredRecord,
  built: StateAtMoment,
): StateListing {
  const listing = new Map<string, ListedFile>();
  const changedAt = pack && built.view.record(pack.node).updated;
  const common = { node, changedAt, write: { job: node } };
  let start = pack?.start ?? 0;
  for (const file of packed) {
    if (!(file.size >= 0 && start + file.size <= pack!.blob.size))
      throw new WnError('invalid', `the record of ${file.path} has a wrong size`);
    listing.set(file.path, {
      ...common,
      type: 'file',
      blob: pack!.blob,
      packed: { ...file, start },
    });
    start += file.size;
  }
  for (const { path, target } of links) {
    const shown = { type: 'symlink', target, hash: fileHash(utf8(target)) } as const;
    listing.set(path, { ...common, type: 'symlink', blob: null, shown });
  }
  return listing;
}

/** Each blob once, by the path of one of its files. The files of a pack share one blob. */
export function blobsIn(listing: StateListing): ReadonlyMap<string, BlobRef> {
  const byHash = new Map<string, readonly [string, BlobRef]>();
  for (const [path, { blob }] of listing) if (blob !== null) byHash.set(blob.hash, [path, blob]);
  return new Map(byHash.values());
}

/** Gives the contents of listed files, from a state or from a job's record. */
export class ListedContents {
  private readonly states = new Map<Moment | undefined, StateAtMoment>();
  /** Each keeps its last chunk, in which the next file usually begins. */
  private readonly packs = new Map<string, ByteSource | null>();

  constructor(
    private readonly replica: Replica,
    /** Opens the state of the files without `from`. */
    private readonly openOwnState: () => StateAtMoment,
  ) {}

  /** Call it when the replica may have changed, because a state is valid only until then. */
  forgetStates(): void {
    this.states.clear();
  }

  /** Throws `not_found`, for a packed file only when it is read. */
  of(path: string, { shown, packed, blob, node, from }: ListedFile): RenderedNode {
    if (shown !== undefined) return shown;
    if (packed !== undefined) return this.unpacked(blob!, packed);
    const state = this.states.getOrInsertComputed(from, () =>
      from ? stateAtMomentSync(this.replica, from) : this.openOwnState(),
    );
    return renderNode(state, node, path) ?? lacking(path);
  }

  private unpacked(blob: BlobRef, file: NonNullable<ListedFile['packed']>): RenderedFile {
    const { path, start, size, executable, isPrivate, hash = '' } = file;
    const pieces = (): Iterable<Uint8Array> => {
      const open = (): ByteSource | null => openChunks(this.replica.blobs, blob);
      const pack = this.packs.getOrInsertComputed(blob.hash, open) ?? lacking(path);
      return contentInRange(pack, start, size).pieces();
    };
    return {
      ...{ type: 'file', size, executable, isPrivate, hash, base: null, isOnlyFields: false },
      ...{ pieces, read: () => bytesOf({ byteLength: size, pieces }) },
    };
  }
}

function lacking(path: string): never {
  throw new WnError('not_found', `the content of ${path} isn’t here`, {
    safe: 'nothing was written',
    hint: 'run the command again once the job’s worker has synced',
  });
}

/** Fails if the name is taken, so nothing is written through a link on a disk that ignores case. */
export function writeEntry(target: string, shown: RenderedNode, dateMs?: number): void {
  if (shown.type === 'folder') return fs.mkdirSync(target, shown.isPrivate ? 0o700 : 0o777);
  if (shown.type === 'symlink') return fs.symlinkSync(shown.target, target);
  writeNewFile(target, shown, dateMs);
}

function writeNewFile(target: string, file: RenderedFile, dateMs?: number): void {
  const fd = fs.openSync(target, 'wx', newFileMode(file.isPrivate, file.executable));
  try {
    for (const piece of file.pieces()) writeFully(fd, piece);
    if (dateMs !== undefined) fs.futimesSync(fd, dateMs / 1_000, dateMs / 1_000);
  } finally {
    fs.closeSync(fd);
  }
}
