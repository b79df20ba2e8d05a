/** One page of `wn log`: the timeline, filtered by message and text, with what each commit changed. */
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import type { DiffWithVersions } from '../../tree/versions/commitDiffs.js';
import { TextSearch, type TextMatch } from '../../tree/versions/textSearch.js';
import type { OldMerges } from '../../tree/versions/oldMerges.js';
import { Versions } from '../../tree/versions/versions.js';
import { changesOf } from './changes.js';
import { messageOf } from '../results/commit.js';
import { unlistedKindOf, type UnlistedKind } from '../results/listedCommits.js';
import { strongCommitSummary } from '../results/strongCommit.js';
import {
  cursorAfter,
  openTimeline,
  type Timeline,
  type TimelineCommit,
  type TimelineOptions,
} from '../results/timeline.js';
import { say, type UserText } from '../../core/phrase.js';
import { FETCH_OLD_VERSIONS } from '../results/oldVersions.js';
import { firstFew } from '../../core/text/firstFew.js';
import { areOnlyJobFiles } from '../../tree/history/jobRecords.js';

export interface CommitLogOptions extends TimelineOptions {
  /** Only commits whose message passes this test. */
  readonly message?: ((message: string) => boolean) | undefined;
  /** Picks from the changes of a commit. */
  readonly pick?: (changes: Iterable<DiffWithVersions>) => Iterable<DiffWithVersions>;
  /** Only commits of which `pick` leaves a change. */
  readonly needsChange?: boolean;
  /** Leaves out the commits that only change devices, rights, tags or runs, and counts them. */
  readonly hidesUnlisted?: boolean;
  /** The number of matching commits that come before the page. */
  readonly skip?: number | undefined;
  /** Turns the page around, after its commits have been chosen. */
  readonly isOldestFirst?: boolean;
  /** Only commits that added or removed this text. */
  readonly text?: string | undefined;
  readonly ignoresCase: boolean;
  readonly oldMerges: OldMerges;
}

export interface CommitLogEntry {
  readonly commit: TimelineCommit;
  /** Present in a search for a text. */
  readonly matches?: readonly TextMatch[];
}

export class CommitLog {
  /** The cursor of the next page. Known once `entries` has ended. */
  next: string | null = null;
  /** The numbers of commits that `hidesUnlisted` has left out so far. */
  readonly hidden: Record<UnlistedKind, number> = { rights: 0, tag: 0, run: 0 };
  private readonly timeline: Timeline;
  private readonly only: ReadonlySet<NodeId> | null;
  private readonly namesOnlyJobs: boolean;
  private search: TextSearch | null = null;
  private lazyVersions: Versions | undefined;

  /** Throws like `timeline`. */
  constructor(
    private readonly replica: Replica,
    private readonly options: CommitLogOptions,
  ) {
    this.timeline = openTimeline(replica, { ...options, withDecisions: true });
    this.only = this.timeline.nodes && new Set(this.timeline.nodes);
    this.namesOnlyJobs = this.only !== null && areOnlyJobFiles(replica, this.only);
  }

  /** The number of commits before the search. */
  get total(): number {
    return this.timeline.total;
  }

  /** People search for a leaked password, and must not take "no commits" for a proof. */
  *warnings(): Generator<UserText> {
    const skipped = [...(this.search?.skipped ?? [])].sort();
    if (skipped.length > 0)
      yield `-S didn’t search files that are binary, very large or not UTF-8: ${firstFew(skipped)}`;
    const missing = [...(this.search?.missing ?? [])].sort();
    if (missing.length > 0)
      yield say`-S didn’t search old versions of ${firstFew(missing)}, which aren’t here; to fetch them: ${FETCH_OLD_VERSIONS}`;
  }

  /** Yields null for each commit that it has looked at without listing it, so that the caller can pause. */
  *entries(): Generator<CommitLogEntry | null, void> {
    if (this.options.isOldestFirst !== true) return yield* this.newestFirst();
    const page: CommitLogEntry[] = [];
    for (const entry of this.newestFirst()) {
      if (entry !== null) page.push(entry);
      yield null;
    }
    yield* page.reverse();
  }

  private *newestFirst(): Generator<CommitLogEntry | null, void> {
    const { limit, text, ignoresCase, hidesUnlisted, skip = 0 } = this.options;
    const search =
      text === undefined ? null : new TextSearch(this.versions, text, ignoresCase, this.only);
    this.search = search;
    let count = -skip;
    let last: TimelineCommit | undefined;
    for (const commit of this.timeline.commits) {
      const kind = hidesUnlisted === true ? unlistedKindOf(this.replica, commit) : null;
      // Whoever names a run's file asks for its commits.
      const isHidden = kind !== null && !(kind === 'run' && this.namesOnlyJobs);
      // Doesn't look for one more match, which might take the rest of the history.
      if (!isHidden && last !== undefined && count === limit) {
        this.next = cursorAfter(this.replica.history, last);
        return;
      }
      const entry = this.entryIfWanted(commit, search);
      if (entry !== null && isHidden) this.hidden[kind] += 1;
      const isListed = entry !== null && !isHidden && ++count > 0;
      if (isListed) last = commit;
      yield isListed ? entry : null;
    }
  }

  private entryIfWanted(commit: TimelineCommit, search: TextSearch | null): CommitLogEntry | null {
    const { message, needsChange } = this.options;
    if (message?.(this.messageOf(commit) ?? '') === false) return null;
    const matches = search?.matchesIn(commit);
    if (matches?.length === 0) return null;
    const entry = { commit, ...(matches && { matches }) };
    if (needsChange !== true) return entry;
    const [change] = this.changesOf(entry);
    return change === undefined ? null : entry;
  }

  /** Only those below the path, or in the files that the search has found. */
  changesOf({ commit, matches }: CommitLogEntry): Iterable<DiffWithVersions> {
    const { pick, foldsRuns = false } = this.options;
    const only = matches === undefined ? this.only : new Set(matches.map(({ node }) => node));
    const changes = changesOf(this.versions, commit, { only, withParts: foldsRuns });
    return pick?.(changes) ?? changes;
  }

  /** A plain list needn't load that code. */
  private get versions(): Versions {
    return (this.lazyVersions ??= new Versions(this.replica, this.options.oldMerges));
  }

  private messageOf(commit: TimelineCommit): string | null {
    const { replica } = this;
    return 'at' in commit ? strongCommitSummary(replica, commit).msg : messageOf(replica, commit);
  }
}
