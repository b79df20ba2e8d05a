/** A commit with its changes to files, for `wn show`. */
import type { Replica } from '../../repo/replica.js';
import type { DiffWithVersions } from '../../tree/versions/commitDiffs.js';
import { Versions } from '../../tree/versions/versions.js';
import { quarantinedDiff, type QuarantinedDiff } from '../rights/quarantine.js';
import { autosavesText, listedAutosaves, type TimesAndPaths } from '../results/autosaves.js';
import { changesOf, countChangedLines, type ChangedLineCounts } from './changes.js';
import { commitDetails, type CommitDetails } from '../results/commit.js';
import { fileDiffResult } from '../results/fileDiff.js';
import { strongCommitDetails, type StrongCommitDetails } from '../results/strongCommit.js';
import type { TimelineCommit } from '../results/timeline.js';

export type ShownCommit = (CommitDetails | StrongCommitDetails) &
  Partial<QuarantinedDiff> & {
    readonly stat?: readonly ChangedLineCounts[];
    /** Only for the text, in the place of `files`. */
    readonly changes?: readonly DiffWithVersions[];
    /** Only for the text: describes the autosaves that are shown together. */
    readonly run?: string;
  };

export interface ShownCommitOptions {
  readonly isForText: boolean;
  /** Leave out the earlier saves of a run and the earlier parts of a change, as `--json` does. */
  readonly each: boolean;
  readonly countsLines: boolean;
  readonly showsLines: boolean;
  /** Picks from the commit's changes. */
  readonly pick: (changes: Iterable<DiffWithVersions>) => Iterable<DiffWithVersions>;
  /** For the text about a run of autosaves. */
  readonly shows: TimesAndPaths;
}

/** All commits made here must be flushed first. */
export function shownCommit(
  replica: Replica,
  commit: TimelineCommit,
  { isForText, each, countsLines, showsLines, pick, shows }: ShownCommitOptions,
): ShownCommit {
  const isStrong = 'at' in commit;
  const details = isStrong ? strongCommitDetails(replica, commit) : commitDetails(replica, commit);
  if (!isStrong && !details.valid) return { ...details, ...quarantinedDiff(replica, commit) };
  const withParts = isForText && !each;
  const autosaves =
    withParts && !isStrong ? listedAutosaves(replica, commit, (seq) => seq <= commit.seq) : null;
  const isRun = autosaves !== null && autosaves.saves > 1;
  const shown = isRun ? { ...details, run: autosavesText(replica, autosaves, shows) } : details;
  const listed = isRun ? { ...commit, autosaves } : commit;
  const all = pick(changesOf(new Versions(replica), listed, { only: null, withParts }));
  if (!showsLines) return countsLines ? { ...shown, stat: countChangedLines(all) } : shown;
  const changes = [...all];
  return {
    ...shown,
    ...(countsLines && { stat: countChangedLines(changes) }),
    ...(isForText ? { changes } : { files: changes.map(({ diff }) => fileDiffResult(diff)) }),
  };
}
