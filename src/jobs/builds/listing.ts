/** Lists the files that a job's folder gets, and writes single ones. */
import * as fs from 'node:fs';
import { WnError } from '../../core/errors.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import type { NodeType } from '../../core/model/op.js';
import { writeFully } from '../../node/disk/durable.js';
import { newFileMode } from '../../node/workDir/workFile.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import type { Moment, StateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { whyUnsafePath } from '../../tree/paths/names.js';
import type { RenderedNode } from '../../tree/text/renderFile.js';
import { originalOfTwin } from '../../tree/write/unwrittenLinks.js';
import { JOBS_FOLDER } from '../model/job.js';
import { BuildHistory, type BuildWrite } from './builds.js';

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
  /** Set once the file was written. */
  version?: JobFileVersion;
  /** Absent for a blob, and beyond the limit of memory. */
  shown?: RenderedNode | undefined;
}

/** By path. A folder comes before its entries. */
export type StateListing = ReadonlyMap<string, ListedFile>;

/** Takes the files whose worknodes haven't changed from `last`. */
export function listingOf(
  replica: Replica,
  state: StateAtMoment,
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
  for (const top of view.children('') ?? []) {
    if (top.path === JOBS_FOLDER) continue;
    add(top);
    if (top.type === 'folder') for (const entry of view.walk(top.path)) add(entry);
  }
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

/** Fails if the name is taken, so nothing is written through a link on a disk that ignores case. */
export function writeEntry(target: string, shown: RenderedNode, dateMs?: number): void {
  if (shown.type === 'folder') return fs.mkdirSync(target, shown.isPrivate ? 0o700 : 0o777);
  if (shown.type === 'symlink') return fs.symlinkSync(shown.target, target);
  writeNewFile(target, shown, dateMs);
}

export interface FileToWrite {
  readonly isPrivate: boolean;
  readonly executable: boolean;
  pieces(): Iterable<Uint8Array>;
}

export function writeNewFile(target: string, file: FileToWrite, dateMs?: number): void {
  const fd = fs.openSync(target, 'wx', newFileMode(file.isPrivate, file.executable));
  try {
    for (const piece of file.pieces()) writeFully(fd, piece);
    if (dateMs !== undefined) fs.futimesSync(fd, dateMs / 1_000, dateMs / 1_000);
  } finally {
    fs.closeSync(fd);
  }
}
