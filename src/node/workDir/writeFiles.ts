/**
 * Writes files in batches, so that their fsyncs run in parallel. Each file is written under a
 * temporary name, and renamed after the fsyncs. `workDir.ts` has the steps for a single file.
 */
import type { Stats } from 'node:fs';
import { pathFaultOrThrow } from '../../core/errors.js';
import type { FileStat, FileWrite, Path, WriteAllResult } from '../../core/ports.js';
import { fsyncAndClose, type OpenTempFile } from './workFile.js';

/** Maximum number of files that are open, and wait for the disk, at once. */
const FILES_AT_A_TIME = 64;
/** Most bytes in one batch, since the old and the new content both take disk space meanwhile. */
const BYTES_AT_A_TIME = 32 * 1024 * 1024;

/** A write whose new content is beside the file that it will replace. */
export interface StagedWrite extends Pick<FileWrite, 'path' | 'over'> {
  readonly saveAs: Path | undefined;
  readonly old: Stats | null;
  readonly folder: Stats | undefined;
  readonly temp: OpenTempFile;
}

/** The steps of writing one file. Between them, the disk is synced. */
interface Steps {
  /** Writes the new content to a temporary file. Null if the target no longer matches `over`. */
  begin(file: FileWrite, slot: number): StagedWrite | null;
  /**
   * Renames the temporary file over the target; null if the target changed meanwhile. `failure` is
   * the error of the fsync, if any, which this throws.
   */
  finish(begun: StagedWrite, failure: Error | null): FileStat | null;
  /** Fsyncs the folders of these files, so that the renames survive a power cut. */
  syncNames(paths: readonly Path[]): void;
}

export async function writeFilesInBatches(
  steps: Steps,
  files: readonly FileWrite[],
): Promise<WriteAllResult> {
  const made: (FileStat | string | null)[] = [];
  const failures: Error[] = [];
  while (made.length < files.length && failures.length === 0) {
    const begun = beginSome(steps, files.slice(made.length), failures);
    // Fsyncs only after the whole batch is written, since creating a file blocks during an fsync.
    const synced = await Promise.all(
      begun.map((each) => fsyncAndClose(typeof each === 'string' ? undefined : each?.temp)),
    );
    const finished = begun.map((each, at) => {
      if (typeof each === 'string') return each;
      try {
        return each && resultOrReason(() => steps.finish(each, synced[at] ?? null));
      } catch (error) {
        failures.push(error as Error);
        return null;
      }
    });
    made.push(...finished);
  }
  steps.syncNames(
    files.filter((_, at) => typeof made[at] === 'object' && made[at]).map(({ path }) => path),
  );
  return { made: files.map((_, at) => made[at] ?? null), failure: failures[0] ?? null };
}

/** The result of `step`, or why that file alone can't be written. */
function resultOrReason<T>(step: () => T): T | string {
  try {
    return step();
  } catch (error) {
    return pathFaultOrThrow(error);
  }
}

/**
 * Writes the temporary files of one batch. A failure after the first file only ends the batch. That
 * file is tried again in the next batch, when the replaced files have freed their space.
 */
function beginSome(
  steps: Steps,
  files: readonly FileWrite[],
  failures: Error[],
): readonly (StagedWrite | string | null)[] {
  const begun: (StagedWrite | string | null)[] = [];
  let bytes = 0;
  for (const file of files) {
    if (begun.length === FILES_AT_A_TIME || bytes >= BYTES_AT_A_TIME) break;
    try {
      const each = resultOrReason(() => steps.begin(file, begun.length));
      begun.push(each);
      bytes += typeof each === 'string' ? 0 : (each?.temp.bytes ?? 0);
    } catch (error) {
      if (begun.length === 0) failures.push(error as Error);
      break;
    }
  }
  return begun;
}
