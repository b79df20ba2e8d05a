/** Deletes the folders that a published link has left, without losing an edit that somebody made there. */
import { join } from 'node:path';
import { rethrowIfBug } from '../../core/errors.js';
import { toFileError } from '../../node/disk/faults.js';
import { copyFileDurably, type PublishedLink } from '../../node/disk/publishedLink.js';
import { noteEditsOfPurgedFiles } from '../../repo/upkeep/api.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { newAsideFolder } from '../../tree/write/editsInTheWay.js';
import type { Arrivals } from './arrivals.js';

/** A reader may have resolved the link just before a switch, and goes on opening files there. */
const KEEP_OLD_FOLDER_MS = 600_000;

export interface OldFoldersRecord {
  /** Each old folder, with the time at which wn first saw the link lead elsewhere. */
  readonly retired: Readonly<Record<string, number>>;
  /** The last folder for which `hooks.arrived` has succeeded. Null for none, absent if unknown. */
  readonly served?: string | null | undefined;
  /** The folder to which the link returns if the published build is taken back. */
  readonly fallback?: string | null | undefined;
  /** The number of purges whose files are gone from all folders. */
  readonly purges: number;
}

export class OldFolders {
  /** `data` is the repository's folder. */
  constructor(
    private readonly link: PublishedLink,
    private readonly work: WorkCopy,
    private readonly data: string,
    private readonly arrivals: Pick<Arrivals, 'isDue'>,
    /** `OldFoldersRecord.purges` of the last record. */
    private readonly erasedPurges: number,
  ) {}

  /** The newest old folder stays. So does the one that a service has loaded, until the hook succeeds. */
  expired({ retired, served, fallback }: Omit<OldFoldersRecord, 'purges'>): readonly string[] {
    const { isDue } = this.arrivals;
    if (isDue && served === undefined) return [];
    const limitMs = this.nowMs - KEEP_OLD_FOLDER_MS;
    return Object.entries(retired)
      .slice(0, -1)
      .filter(([name]) => name !== fallback)
      .flatMap(([name, sinceMs]) => (sinceMs > limitMs || (isDue && name === served) ? [] : name));
  }

  /** Removes the old folders that no reader can need. After a purge, removes all old folders. */
  async cleanUp(record: OldFoldersRecord, isPublished: boolean): Promise<OldFoldersRecord> {
    const { link, nowMs } = this;
    const { served, fallback } = record;
    const current = link.current();
    const old = link.names().filter((name) => name !== current);
    const retired = Object.fromEntries(old.map((name) => [name, record.retired[name] ?? nowMs]));
    const purges = this.work.replica.purges.all.length;
    const expired = this.expired({ retired, served, fallback });
    const inUse = link.inUse(expired);
    const isPurged = purges > record.purges;
    for (const name of isPurged ? old : expired) {
      if (!isPurged && inUse.includes(name)) retired[name] = nowMs;
      else if (await this.remove(name)) delete retired[name];
      else retired[name] = nowMs;
    }
    // Until a switch succeeds, the current folder still has the purged file.
    const isErased = isPublished && !(isPurged && Object.keys(retired).length > 0);
    return { retired, served, fallback, purges: isErased ? purges : record.purges };
  }

  /** Copies the edited and the added files of a folder into the repository. */
  async putEditsAside(name: string, { withShared }: { withShared: boolean }): Promise<void> {
    const folder = this.link.folder(name);
    const edits = [...folder.editedFiles()].filter(([, { nlink }]) => withShared || nlink === 1);
    if (edits.length === 0) return;
    const { replica, onAside } = this.work;
    const aside = await newAsideFolder(replica.ports.storage, this.nowMs);
    const paths = edits.map(([path]) => path);
    for (const path of paths)
      await copyFileDurably(join(folder.path, path), join(this.data, aside, path));
    await noteEditsOfPurgedFiles(
      replica.ports.storage,
      this.purgedAmong(paths).map((path) => `${aside}/${path}`),
    );
    onAside(paths, aside);
    await folder.noteSaved(new Map(edits));
  }

  /** The names are erased by now, so each path counts that the purge may have ended or replaced. */
  private purgedAmong(paths: readonly string[]): readonly string[] {
    const { purges, view } = this.work.replica;
    const orders = purges.all
      .slice(this.erasedPurges)
      .filter(({ targets }) => targets.nodes.length > 0);
    return paths.filter((path) =>
      orders.some(({ targets }) => targets.keeps || view.entry(path) === null),
    );
  }

  /** A service may have written into the folder after the switch. False if the folder stays. */
  async remove(name: string): Promise<boolean> {
    // A file with another hard link lives on in a newer folder.
    const error = await this.putEditsAside(name, { withShared: false }).catch((error: unknown) =>
      rethrowIfBug(toFileError(error, this.link.folders)),
    );
    return error === undefined && this.link.remove(name);
  }

  private get nowMs(): number {
    return this.work.replica.ports.clock.wallMs();
  }
}
