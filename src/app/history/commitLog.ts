/** One page of `wn log`: the timeline, filtered by message and text, with what each commit changed. */
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import type { DiffWithVersions } from '../../tree/versions/commitDiffs.js';
import { TextSearch, type TextMatch } from '../../tree/versions/textSearch.js';
import { Versions } from '../../tree/versions/versions.js';
import { changesOf } from './changes.js';
import { messageOf } from '../results/commit.js';
import { strongCommitSummary } from '../results/strongCommit.js';
import {
  cursorAfter,
  openTimeline,
  type Timeline,
  type TimelineCommit,
  type TimelineOptions,
} from '../results/timeline.js';

export interface CommitLogOptions extends TimelineOptions {
  /** Only commits whose message matches. */
  readonly message?: RegExp | undefined;
  /** Only commits that added or removed this text. */
  readonly text?: string | undefined;
  readonly ignoresCase: boolean;
}

export interface CommitLogEntry {
  readonly commit: TimelineCommit;
  /** Present in a search for a text. */
  readonly matches?: readonly TextMatch[];
}

export class CommitLog {
  /** The cursor of the next page. Known once `entries` has ended. */
  next: string | null = null;
  private readonly timeline: Timeline;
  private readonly only: ReadonlySet<NodeId> | null;
  private lazyVersions: Versions | undefined;

  /** Throws like `timeline`. */
  constructor(
    private readonly replica: Replica,
    private readonly options: CommitLogOptions,
  ) {
    this.timeline = openTimeline(replica, options);
    this.only = this.timeline.nodes && new Set(this.timeline.nodes);
  }

  /** The number of commits before the search. */
  get total(): number {
    return this.timeline.total;
  }

  /** Yields null for each commit that the search rejects, so that the caller can pause. */
  *entries(): Generator<CommitLogEntry | null> {
    const { limit, message, text, ignoresCase } = this.options;
    const search =
      text === undefined ? null : new TextSearch(this.versions, text, ignoresCase, this.only);
    let count = 0;
    let last: TimelineCommit | undefined;
    for (const commit of this.timeline.commits) {
      // Doesn't look for one more match, which might take the rest of the history.
      if (last !== undefined && count === limit) {
        this.next = cursorAfter(this.replica.history, last);
        return;
      }
      const isWanted = message?.test(this.messageOf(commit) ?? '') ?? true;
      const matches = isWanted ? search?.matchesIn(commit) : [];
      if (matches?.length === 0) {
        yield null;
        continue;
      }
      [count, last] = [count + 1, commit];
      yield { commit, ...(matches && { matches }) };
    }
  }

  /** Only those below the path, or in the files that the search has found. */
  changesOf({ commit, matches }: CommitLogEntry): Iterable<DiffWithVersions> {
    const only = matches === undefined ? this.only : new Set(matches.map(({ node }) => node));
    return changesOf(this.versions, commit, { only, withParts: this.options.foldsRuns === true });
  }

  /** A plain list needn't load that code. */
  private get versions(): Versions {
    return (this.lazyVersions ??= new Versions(this.replica));
  }

  private messageOf(commit: TimelineCommit): string | null {
    const { replica } = this;
    return 'at' in commit ? strongCommitSummary(replica, commit).msg : messageOf(replica, commit);
  }
}
