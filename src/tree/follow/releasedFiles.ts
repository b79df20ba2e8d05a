/**
 * Compares a server's disk with the release. An update writes only the files that a move changes, so it
 * would miss a page that somebody has edited or deleted there.
 */
import type { NodeId } from '../../core/model/ids.js';
import { settingOf } from '../../repo/config/api.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import type { ViewEntry } from '../../repo/view.js';
import { isAtOrBelow } from '../paths/names.js';
import { findEditsInTheWay, putsEditsAside, type EditsInTheWay } from '../write/editsInTheWay.js';
import { compareWithDisk, unlessPathFault } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';
import { isUpToDate } from '../write/upToDate.js';
import { whyLinkIsUnwritten } from '../write/unwrittenLinks.js';
import { unsyncedAfterWriting } from '../write/withheld.js';
import type { FollowedTag } from './followedTag.js';
import { keysOfRelease, lastRelease } from './moveRecord.js';
import type { WrittenMove } from './writtenMove.js';
import { pathOfKey } from '../../repo/past/api.js';

export class ReleasedFiles {
  private constructor(
    /** Its replica shows the tagged state. */
    private readonly input: WritePlanInput,
    /** Null after a move by hand, which releases all files, and repairs none. */
    private readonly tops: readonly string[] | null,
  ) {}

  /**
   * Null unless a comparison is due: once for each move, and then for as long as a file differs. With
   * `publish.link`, the service doesn't read this folder.
   */
  static ifDue(
    input: WritePlanInput,
    followed: FollowedTag,
    last: WrittenMove | null,
  ): ReleasedFiles | null {
    const { config } = input.replica;
    if (last?.result === 'whole' && last.differs !== true) return null;
    if (followed.name === null || settingOf(config, 'publish.link') !== '') return null;
    const release = lastRelease(followed.replica, followed.name);
    // With `--with .`, a note that somebody has edited on a server must not fail the release.
    const tops =
      release &&
      keysOfRelease(release).flatMap((key) => pathOfKey(key, [input.replica.view]) || []);
    return new ReleasedFiles(input, tops);
  }

  /** The worknodes of the release that the disk lacks, or has in another form. Added files don't count. */
  differing(): readonly NodeId[] {
    const { input, tops } = this;
    const { replica, dir, state } = input;
    const omitted = new OmittedFolders(replica);
    const isUnsynced = unsyncedAfterWriting(input);
    const isOnDisk = (entry: ViewEntry): boolean => {
      const known = state.entries.get(entry.path);
      if (known === undefined || unlessPathFault(() => compareWithDisk(dir, known).is) !== 'same')
        return false;
      // An ignore rule of this server has kept the release from the file.
      return !isUnsynced(entry) || isUpToDate(replica, known);
    };
    const counts = (entry: ViewEntry): boolean =>
      !omitted.has(entry) &&
      whyLinkIsUnwritten(replica, dir, entry, null) === null &&
      (tops !== null || !isUnsynced(entry));
    const entries = (tops ?? ['']).flatMap((top) => {
      const entry = replica.view.entry(top);
      return entry !== null && entry.type !== 'folder' ? entry : [...replica.view.walk(top)];
    });
    return entries.flatMap((entry) => (counts(entry) && !isOnDisk(entry) ? entry.node : []));
  }

  /** Of the differing worknodes, what `putAside` may take so that an update writes them again. */
  repairable(nodes: readonly NodeId[]): EditsInTheWay | null {
    if (this.tops === null || nodes.length === 0) return null;
    const found = findEditsInTheWay(this.input, undefined, nodes);
    if (putsEditsAside(this.input.replica)) return found;
    const missing = [...found.missing].filter(({ path }) => !isAtOrBelow(path, found.foreign));
    return { ...found, edited: new Set(), foreign: new Set(), missing: new Set(missing) };
  }
}
