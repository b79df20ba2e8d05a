/**
 * Writes many files in the time of few. New content goes to disk side by side, and only then does
 * each file take its name. `workDir.ts` writes a single file.
 */
import type { Stats } from 'node:fs';
import { faultOfPath } from '../../core/errors.js';
import type { FileStat, FileWrite, Path, Written } from '../../core/ports.js';
import { syncTemp, type Temp } from './workFile.js';

/** Maximum number of files that are open, and wait for the disk, at once. */
const FILES_AT_A_TIME = 64;
/** New content needs room beside the old. */
const BYTES_AT_A_TIME = 32 * 1024 * 1024;

/** A write whose new content is beside the file that it will replace. */
export interface StagedWrite extends Pick<FileWrite, 'path' | 'over'> {
  readonly saveAs: Path | undefined;
  readonly old: Stats | null;
  readonly folder: Stats | undefined;
  readonly temp: Temp;
}

/** The steps of writing one file. Between them, the disk is synced. */
interface Steps {
  /** Puts new content beside the file that it replaces; null if that file isn't there any more. */
  begin(file: FileWrite, slot: number): StagedWrite | null;
  /** Gives the content its name; null if somebody wrote there meanwhile. `failure`: of the sync. */
  finish(begun: StagedWrite, failure: Error | null): FileStat | null;
  /** Puts the names of these files on disk. */
  syncNames(paths: readonly Path[]): void;
}

export async function writeTogether(steps: Steps, files: readonly FileWrite[]): Promise<Written> {
  const made: (FileStat | string | null)[] = [];
  const failures: Error[] = [];
  while (made.length < files.length && failures.length === 0) {
    const begun = beginSome(steps, files.slice(made.length), failures);
    // Syncs only now, since no file can be made while the file system commits another's sync.
    const synced = await Promise.all(
      begun.map((each) => syncTemp(typeof each === 'string' ? undefined : each?.temp)),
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
    return faultOfPath(error);
  }
}

/**
 * Begins as many files as go to disk together. If one fails beside others, it is tried again once
 * those have their names: the files that they replace have made room by then.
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
