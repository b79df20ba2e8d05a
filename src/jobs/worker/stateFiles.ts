/**
 * Writes the files of a job's state into its folder (docs/design/job-folders.md). The contents of the
 * last state stay in memory, where no command can change them.
 */
import * as fs from 'node:fs';
import type { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import { getOrInsert } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { NodeType } from '../../core/model/op.js';
import { sleep } from '../../core/retry.js';
import { writeFully } from '../../node/disk/durable.js';
import { toFileError } from '../../node/disk/faults.js';
import { withUmask } from '../../node/disk/umask.js';
import { newFileMode } from '../../node/workDir/workFile.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import {
  possiblyDifferingNodes,
  stateAtMomentSync,
  type Moment,
  type StateAtMoment,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { momentOfState, type StoredMoment } from '../../repo/tags/api.js';
import type { ViewEntry } from '../../repo/view.js';
import {
  linkStaysInWorkspace,
  matchesPathFilter,
  parentPath,
  whyUnsafePath,
} from '../../tree/paths/names.js';
import { originalOfTwin } from '../../tree/write/unwrittenLinks.js';
import { renderNode, type RenderedNode } from '../../tree/text/renderFile.js';
import { JOBS_FOLDER } from '../model/job.js';
import { BuildHistory, isOnlyOfJobs, type BuildWrite } from './builds.js';

const CACHED_BYTES_MAX = 64 * 1024 * 1024;
const CACHED_MS = 5 * 60_000;
/** Then the worker renews its claims, and serves its other jobs. */
const SLICE_MS = 200;
const DAY_MS = 24 * 3_600_000;
const YEAR_MS = 365 * DAY_MS;
const OWN_OUTPUT_MS = 10 * YEAR_MS;

/** Earlier builds are older than all sources, so that `make` builds them again. They keep their order. */
export function builtLongAgoMs({ timeMs }: BuildWrite): number {
  return timeMs - YEAR_MS;
}

/**
 * Makes a job's own outputs older than its sources, also if a person has last committed an output, or
 * a job has last written a source. Those that jobs have built are the oldest files of all.
 */
function datesOfOutputs(
  listing: StateListing,
  outputs: readonly string[],
  nowMs: number,
): ReadonlyMap<string, number> {
  const dated = (file: ListedFile): number =>
    file.dateMs === null ? nowMs - DAY_MS : file.dateMs - OWN_OUTPUT_MS;
  // What a job before this one has built from the same state is current.
  const isDated = (path: string, { from, dateMs }: ListedFile): boolean =>
    matchesPathFilter(path, outputs) && (from === undefined || dateMs !== null);
  const dates = new Map<string, number>();
  if (outputs.length === 0) return dates;
  for (const [path, file] of listing) if (isDated(path, file)) dates.set(path, dated(file));
  return dates;
}

export interface JobFileVersion {
  readonly hash: string;
  readonly isExecutable: boolean;
}

export interface ListedFile {
  readonly node: NodeId;
  readonly type: NodeType;
  readonly blob: BlobRef | null;
  /** The time that the file gets. Null for the present. */
  readonly dateMs: number | null;
  /** The state that has the file, if that isn't the job's own. */
  readonly from?: Moment;
  /** Set once the file was written. */
  version?: JobFileVersion;
  /** Absent for a blob, and beyond the limit of memory. */
  shown?: RenderedNode | undefined;
}

/** By path. A folder comes before its entries. */
export type StateListing = ReadonlyMap<string, ListedFile>;

interface CachedState {
  readonly state: StateAtMoment;
  readonly listing: StateListing;
  /** Changes with a purge, a revocation, and the repair of a fork, which all change the past. */
  readonly era: string;
}

export class StateFiles {
  private cached: CachedState | null = null;
  private cancelExpiry: (() => void) | undefined;

  constructor(private readonly live: LiveWorkspace) {
    live.signal.addEventListener('abort', () => this.cancelExpiry?.());
  }

  /** Throws `not_found` while this copy lacks commits of the state. */
  list(stored: StoredMoment): Promise<StateListing> {
    const { replica } = this.live.repository;
    return this.live.read(() => {
      const state = this.open(stored);
      const era = `${replica.purges.all.length} ${replica.authority.revocations.all.length} ${replica.history.allLogs().length}`;
      const last = this.cached?.era === era ? this.cached : null;
      const changed = last === null ? [] : [...possiblyDifferingNodes(replica, last.state, state)];
      const isSame = last !== null && changed.every((node) => isOnlyOfJobs(replica, node));
      const listing = isSame
        ? last.listing
        : listingOf(replica, state, last?.listing, new Set(changed));
      this.remember({ state, listing, era });
      return listing;
    });
  }

  /**
   * Returns the outside links, which it leaves out. `folder` must not exist yet. Nothing is synced to
   * disk, since no attempt outlives a power cut.
   */
  async write(
    stored: StoredMoment,
    listing: StateListing,
    folder: string,
    outputs: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const outside = new Set<string>();
    const { clock, umask } = this.live.context;
    const { replica } = this.live.repository;
    const entries = listing.entries();
    let room = CACHED_BYTES_MAX;
    const writeSlice = (): boolean => {
      const states = new Map<Moment | undefined, StateAtMoment>();
      const stateOf = ({ from }: ListedFile): StateAtMoment =>
        getOrInsert(states, from, () =>
          from ? stateAtMomentSync(replica, from) : this.open(stored),
        );
      for (const untilMs = clock.monotonicMs() + SLICE_MS; clock.monotonicMs() < untilMs;) {
        const next = entries.next();
        if (next.done === true) return false;
        const [path, file] = next.value;
        const shown = file.shown ?? renderNode(stateOf(file), file.node, path);
        if (shown === null) throw new WnError('not_found', `the content of ${path} isn’t here`);
        if (shown.type === 'symlink' && !linkStaysInWorkspace(path, shown.target))
          outside.add(path);
        else writeEntry(folder, path, shown);
        if (shown.type !== 'folder')
          file.version = {
            hash: shown.hash,
            isExecutable: shown.type === 'file' && shown.executable,
          };
        // A blob is read through its state's view, which is valid only until the next change.
        const isKept = file.blob === null && (room -= shown.type === 'file' ? shown.size : 0) >= 0;
        file.shown = isKept ? (file.shown ?? withOwnBytes(shown)) : undefined;
      }
      return true;
    };
    try {
      fs.mkdirSync(folder);
      while (!signal.aborted && (await this.live.read(() => withUmask(umask, writeSlice))))
        await sleep(clock, 0);
      if (!signal.aborted)
        dateEarlierBuilds(
          folder,
          outside.size === 0
            ? listing
            : new Map([...listing].filter(([path]) => !outside.has(path))),
          datesOfOutputs(listing, outputs, clock.wallMs()),
        );
      return [...outside];
    } catch (error) {
      throw toFileError(error, folder);
    }
  }

  private open(stored: StoredMoment): StateAtMoment {
    const { replica } = this.live.repository;
    return stateAtMomentSync(replica, momentOfState(replica, stored, 'its state'));
  }

  private remember(state: CachedState): void {
    this.cached = state;
    this.cancelExpiry?.();
    if (!this.live.signal.aborted)
      this.cancelExpiry = this.live.context.clock.after(CACHED_MS, () => (this.cached = null));
  }
}

/** Takes the files whose worknodes haven't changed from `last`. */
function listingOf(
  replica: Replica,
  state: StateAtMoment,
  last: StateListing | undefined,
  changed: ReadonlySet<NodeId>,
): StateListing {
  const { view } = state;
  const history = new BuildHistory(replica);
  const listing = new Map<string, ListedFile>();
  const add = ({ node, path, type }: ViewEntry): void => {
    if (originalOfTwin(state, { node, path, type }) !== null) return;
    const why = whyUnsafePath(path);
    if (why !== null) throw new WnError('invalid', `the name ${path} ${why}`);
    const known = type === 'folder' || changed.has(node) ? undefined : last?.get(path);
    if (known?.node === node) return void listing.set(path, known);
    const write = history.lastWrite(state, node);
    const dateMs = write && builtLongAgoMs(write);
    listing.set(path, { node, type, blob: view.blobOf(node) ?? null, dateMs });
  };
  for (const top of view.children('') ?? []) {
    if (top.path === JOBS_FOLDER) continue;
    add(top);
    if (top.type === 'folder') for (const entry of view.walk(top.path)) add(entry);
  }
  return listing;
}

/** A folder is a build, too, if a job has made it, or all that is in it. */
function dateEarlierBuilds(
  folder: string,
  listing: StateListing,
  ofOutputs: ReadonlyMap<string, number>,
): void {
  if (ofOutputs.size === 0 && ![...listing.values()].some(({ dateMs }) => dateMs !== null)) return;
  const oldestIn = new Map<string, number | null>();
  for (const [path, { dateMs: own }] of [...listing].reverse()) {
    const dateMs = oldestIn.get(path) ?? ofOutputs.get(path) ?? own;
    if (dateMs !== null) fs.lutimesSync(`${folder}/${path}`, dateMs / 1_000, dateMs / 1_000);
    const beside = oldestIn.get(parentPath(path));
    const isMixed = dateMs === null || beside === null;
    oldestIn.set(parentPath(path), isMixed ? null : Math.min(dateMs, beside ?? dateMs));
  }
}

/** The rendered bytes may be a part of a much larger buffer. */
function withOwnBytes(shown: RenderedNode): RenderedNode {
  if (shown.type !== 'file') return shown;
  const bytes = new Uint8Array(shown.read()!);
  return { ...shown, base: null, read: () => bytes, pieces: () => [bytes] };
}

/** Fails if the name is taken, so nothing is written through a link on a disk that ignores case. */
function writeEntry(folder: string, path: string, shown: RenderedNode): void {
  const target = `${folder}/${path}`;
  if (shown.type === 'folder') return fs.mkdirSync(target, shown.isPrivate ? 0o700 : 0o777);
  if (shown.type === 'symlink') return fs.symlinkSync(shown.target, target);
  const fd = fs.openSync(target, 'wx', newFileMode(shown.isPrivate, shown.executable));
  try {
    for (const piece of shown.pieces()) writeFully(fd, piece);
  } finally {
    fs.closeSync(fd);
  }
}
