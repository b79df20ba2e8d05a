/**
 * Writes the files of a job's state into its folder (docs/design/job-folders.md). The contents of the
 * last state stay in memory, where no command can change them.
 */
import * as fs from 'node:fs';
import type { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import { sleep } from '../../core/retry.js';
import { toFileError } from '../../node/disk/faults.js';
import { withUmask } from '../../node/disk/umask.js';
import {
  possiblyDifferingNodes,
  stateAtMomentSync,
  type StateAtMoment,
} from '../../repo/past/api.js';
import { momentOfState, type StoredMoment } from '../../repo/tags/api.js';
import { linkStaysInWorkspace } from '../../tree/paths/names.js';
import type { RenderedNode } from '../../tree/text/renderFile.js';
import { isOnlyOfJobs } from '../builds/builds.js';
import { fileDates } from '../builds/fileDates.js';
import { ListedContents, listingOf, writeEntry, type StateListing } from '../builds/listing.js';
import { JOB_UMASK } from '../model/limits.js';

const CACHED_BYTES_MAX = 64 * 1024 * 1024;
const CACHED_MS = 5 * 60_000;
/** Then the worker renews its claims, and serves its other jobs. */
export const SLICE_MS = 200;

interface CachedState {
  readonly state: StateAtMoment;
  readonly listing: StateListing;
  /** Changes with a purge, a revocation, and the repair of a fork, which all change the past, and with the listed paths. */
  readonly era: string;
}

export class StateFiles {
  private cached: CachedState | null = null;
  private cancelExpiry: (() => void) | undefined;

  constructor(private readonly live: LiveWorkspace) {
    live.signal.addEventListener('abort', () => this.cancelExpiry?.());
  }

  /** Throws `not_found` while this copy lacks commits of the state. */
  list(stored: StoredMoment, paths?: readonly string[]): Promise<StateListing> {
    const { replica } = this.live.repository;
    return this.live.read(() => {
      const state = this.open(stored);
      const era = `${replica.purges.all.length} ${replica.authority.revocations.all.length} ${replica.history.allLogs().length} ${JSON.stringify(paths)}`;
      const last = this.cached?.era === era ? this.cached : null;
      const changed = last === null ? [] : [...possiblyDifferingNodes(replica, last.state, state)];
      const isSame = last !== null && changed.every((node) => isOnlyOfJobs(replica, node));
      const listing = isSame
        ? last.listing
        : listingOf(replica, state, paths, last?.listing, new Set(changed));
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
    const { clock } = this.live.context;
    const { replica } = this.live.repository;
    const entries = listing.entries();
    const dates = await this.live.read(() => fileDates(replica, listing, outputs));
    let room = CACHED_BYTES_MAX;
    const contents = new ListedContents(replica, () => this.open(stored));
    const writeSlice = (): boolean => {
      contents.forgetStates();
      for (const untilMs = clock.monotonicMs() + SLICE_MS; clock.monotonicMs() < untilMs;) {
        const next = entries.next();
        if (next.done === true) return false;
        const [path, file] = next.value;
        const shown = contents.of(path, file);
        if (shown.type === 'symlink' && !linkStaysInWorkspace(path, shown.target))
          outside.add(path);
        else writeEntry(`${folder}/${path}`, shown, dates.get(path));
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
      withUmask(JOB_UMASK, () => fs.mkdirSync(folder));
      while (!signal.aborted && (await this.live.read(() => withUmask(JOB_UMASK, writeSlice))))
        await sleep(clock, 0);
      // Each new entry has changed the time of its folder.
      for (const [path, ms] of signal.aborted ? [] : dates)
        if (listing.get(path)!.type === 'folder')
          fs.utimesSync(`${folder}/${path}`, ms / 1_000, ms / 1_000);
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

/** The rendered bytes may be a part of a much larger buffer. */
function withOwnBytes(shown: RenderedNode): RenderedNode {
  if (shown.type !== 'file') return shown;
  const bytes = new Uint8Array(shown.read()!);
  return { ...shown, base: null, read: () => bytes, pieces: () => [bytes] };
}
