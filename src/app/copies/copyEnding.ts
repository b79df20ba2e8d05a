/** Chooses the exit code of `wn join` and `wn clone`. */
import { gapsText, exitCodeOfGaps } from '../remotes/gaps.js';
import { skippedPathsMessage } from '../results/committed.js';
import { refusedCommitsText } from '../results/refusedCommits.js';
import { ResultWithExitCode, type Outcome } from '../workspace/outcome.js';
import { undeliveredText, type Delivery } from './deliverySettings.js';
import type { JoinResult } from './renewal.js';

export type CopyResult = Pick<JoinResult, 'refusedCommits' | 'gaps' | 'unwritten'>;

/** The exit code is 0 only if the copy is whole, and all its files are on disk. */
export function endingOfCopy<Result extends CopyResult>(
  copy: Result,
  delivery: Delivery | null = null,
): Outcome<Result> {
  const { refusedCommits, gaps, unwritten = [] } = copy;
  const text =
    refusedCommitsText(refusedCommits) ??
    gapsText(gaps) ??
    skippedPathsMessage([], unwritten) ??
    (delivery && undeliveredText(delivery));
  return text === null ? copy : new ResultWithExitCode(copy, exitCodeOfGaps(gaps), text);
}
