/** Makes a backup or a bundle whole, or gives it the exit code 3. */
import { existsSync, realpathSync, renameSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { EXIT } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { ChunksForFile } from './chunksForFile.js';
import { type WithOldVersionsLeftOut, omittedContentsText } from '../results/oldVersions.js';
import { partlyIfIncomplete } from '../results/refusedCommits.js';
import type { Context } from '../workspace/context.js';
import { ResultWithExitCode, type Outcome } from '../workspace/outcome.js';
import type { Repository } from '../workspace/repository.js';
import { checkOwnSignature } from '../../repo/upkeep/api.js';
import { SharedReplica } from '../../sync/shared.js';
import { dataLosses } from '../results/damage.js';
import { checkForDamage } from '../workspace/healing.js';
import { retryWhileHeld } from '../../node/disk/heldFiles.js';
import { fsyncFolderSync } from '../../node/disk/durable.js';

interface WrittenHistory extends WithOldVersionsLeftOut {
  readonly file: string;
}

/**
 * Fetches the contents that this copy lacks, except in omitted folders. Runs `write` in any case, which
 * must put all of `chunks.notStored()` into the file that it is given. That replaces an older `file` only
 * if it lacks no more than omitted folders, because the older one may have the last copy of a version.
 */
export async function writeWholeHistory<Result extends WrittenHistory>(
  context: Context,
  repository: Repository,
  file: string,
  write: (chunks: ChunksForFile, file: string) => Promise<Result>,
): Promise<Outcome<Result>> {
  const older = statSync(file, { throwIfNoEntry: false });
  if (older?.isFile() !== true || older.size === 0)
    return (await writeAndJudge(context, repository, (chunks) => write(chunks, file))).outcome;
  const [target, beside] = [realpathSync(file), incompleteFileOf(file)];
  const { outcome, hasGaps } = await writeAndJudge(context, repository, (chunks) =>
    write(chunks, beside),
  );
  const isPartly = outcome instanceof ResultWithExitCode;
  if (isPartly && hasGaps) {
    const message = say`${outcome.message ?? ''}; the older ${file} stays`;
    return new ResultWithExitCode(outcome.result, outcome.exit, message);
  }
  await retryWhileHeld(() => renameSync(beside, target));
  fsyncFolderSync(dirname(target));
  return isPartly
    ? new ResultWithExitCode({ ...outcome.result, file }, outcome.exit, outcome.message)
    : { ...outcome, file };
}

/** Where the successor of an existing file is written, and where it stays if it isn't whole. */
export function incompleteFileOf(file: string): string {
  return `${existsSync(file) ? realpathSync(file) : file}.incomplete`;
}

async function writeAndJudge<Result extends WrittenHistory>(
  context: Context,
  repository: Repository,
  write: (chunks: ChunksForFile) => Promise<Result>,
): Promise<{ readonly outcome: Outcome<Result>; readonly hasGaps: boolean }> {
  const { replica } = repository;
  checkOwnSignature(replica, replica.author.log);
  await examine(repository);
  const chunks = new ChunksForFile(context, repository);
  await chunks.fetchWanted();
  // Counted first, because chunks that arrive during the write may miss the file.
  const omitted = await omittedContentsText(replica);
  const written = await write(chunks);
  const { oldVersionsLeftOut, missing } = chunks;
  const isWhole = missing === 0 && oldVersionsLeftOut === 0;
  const result = { ...written, ...(oldVersionsLeftOut > 0 && { oldVersionsLeftOut }) };
  const damaged = await partlyIfDamaged(repository, result);
  if (damaged !== null) return { outcome: damaged, hasGaps: true };
  if (omitted !== null) {
    const message = `the file is written, but lacks ${omitted}; for a whole one, run the command in a copy that has all folders`;
    return { outcome: new ResultWithExitCode(result, EXIT.partly, message), hasGaps: false };
  }
  if (isWhole) return { outcome: partlyIfIncomplete(replica, result), hasGaps: false };
  const message = `the file is written, but lacks some contents: ${chunks.whyIncomplete()}`;
  return { outcome: new ResultWithExitCode(result, EXIT.partly, message), hasGaps: true };
}

/** Call this after writing, which leaves out the chunks that don't match their hash. */
export async function partlyIfDamaged<Result>(
  repository: Repository,
  result: Result,
): Promise<ResultWithExitCode<Result> | null> {
  const { knownDamage } = repository.replica;
  if (!knownDamage.hasSuspects && !knownDamage.lacksData) return null;
  await examine(repository);
  const [loss] = dataLosses(repository.replica);
  const why = loss === undefined ? 'wn has met damage in this copy' : loss.message;
  const message = say`the file is written, but isn’t whole: ${why}; run ${wn('sync')}, then repeat the command`;
  return new ResultWithExitCode(result, EXIT.partly, message);
}

function examine({ replica, work }: Repository): Promise<void> {
  return checkForDamage(new SharedReplica(replica, replica.ports.clock), { dir: work.dir });
}
