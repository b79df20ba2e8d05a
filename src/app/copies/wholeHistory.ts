/** Makes a backup or a bundle whole, or gives it the exit code 3. */
import { EXIT } from '../../core/errors.js';
import { failuresText, fetchAllChunks } from '../remotes/oldVersions.js';
import {
  withOldVersionsLeftOut,
  type WithOldVersionsLeftOut,
  omittedContentsText,
} from '../results/oldVersions.js';
import { partlyIfIncomplete } from '../results/refusedCommits.js';
import type { Context } from '../workspace/context.js';
import { ResultWithExitCode } from '../workspace/outcome.js';
import type { Repository } from '../workspace/repository.js';

/** Fetches the contents that this copy lacks, except in omitted folders. Runs `write` in any case. */
export async function writeWholeHistory<Result extends WithOldVersionsLeftOut>(
  context: Context,
  repository: Repository,
  write: () => Promise<Result>,
): Promise<Result | ResultWithExitCode<Result>> {
  const { replica } = repository;
  const failed = await fetchAllChunks(context, repository);
  // Counted first, because chunks that arrive during the write may miss the file.
  const leftOut = await withOldVersionsLeftOut(replica);
  const omitted = await omittedContentsText(replica);
  const isWhole = leftOut.oldVersionsLeftOut === undefined && replica.wanted.list(1).length === 0;
  const result = { ...(await write()), ...leftOut };
  if (omitted !== null) {
    const message = `the file is written, but lacks ${omitted}; for a whole one, run the command in a copy that has all folders`;
    return new ResultWithExitCode(result, EXIT.partly, message);
  }
  if (isWhole) return partlyIfIncomplete(replica, result);
  const why = failed.length === 0 ? 'no remote has them' : failuresText(failed);
  const message = `the file is written, but lacks some contents (${why}); repeat the command when a remote that has them is in reach`;
  return new ResultWithExitCode(result, EXIT.partly, message);
}
