/** Removes files with one fsync for each folder. On macOS, an fsync takes 5 ms or more. */
import { pathFaultOrThrow } from '../../core/errors.js';
import type { FileRemoval, Path } from '../../core/ports.js';
import type { UserText } from '../../core/phrase.js';

/** A boolean is the result already. A function gives it after the folder's fsync. */
export type BegunRemoval = boolean | (() => boolean);

interface Steps {
  /** Gives the file a temporary name that depends on `slot`. */
  begin(file: FileRemoval, slot: number): BegunRemoval;
  syncNames(paths: readonly Path[]): void;
}

/** See `WorkDir.removeAll`. Finishes each begun removal even after a failure, since it may hold a save. */
export function removeFilesTogether(
  steps: Steps,
  files: readonly FileRemoval[],
): readonly (boolean | UserText)[] {
  const errors = new Map<Path, unknown>();
  const attempt = <T>(paths: readonly Path[], step: () => T): T | false => {
    try {
      return step();
    } catch (error) {
      for (const path of paths) errors.set(path, error);
      return false;
    }
  };
  const begun = files.map((file, slot) => ({
    path: file.path,
    finish: attempt([file.path], () => steps.begin(file, slot)),
  }));
  const renamed = begun
    .filter(({ finish }) => typeof finish === 'function')
    .map(({ path }) => path);
  attempt(renamed, () => steps.syncNames(renamed));
  const gone = begun.map(({ path, finish }) =>
    typeof finish === 'function' ? attempt([path], finish) : finish,
  );
  return files.map(({ path }, at) =>
    errors.has(path) ? pathFaultOrThrow(errors.get(path)) : gone[at] === true,
  );
}
