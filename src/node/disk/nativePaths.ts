/** Converts between the system's own paths and relative paths with forward slashes. */
import { realpathSync } from 'node:fs';
import { dirname, isAbsolute, relative, sep } from 'node:path';
import { tryOr } from '../../core/errors.js';

/** Like `relative`, but in the form that every system and shell reads. */
export function relativeWithSlashes(from: string, to: string): string {
  return withSlashes(relative(from, to));
}

/**
 * The path of `absolute` below `folder`: '' for the folder itself, and null for a path outside, as
 * on another drive. The two may spell the folder differently, like `/tmp` and `/private/tmp` on
 * macOS. Links below the folder aren't followed.
 */
export function pathInside(folder: string, absolute: string): string | null {
  if (absolute.startsWith(`${folder}${sep}`)) return withSlashes(absolute.slice(folder.length + 1));
  const path = relativeWithSlashes(folder, absolute);
  if (path !== '..' && !path.startsWith('../') && !isAbsolute(path)) return path;
  const real = realPathOrNull(folder);
  const same =
    real === null ? undefined : lineage(absolute).find((at) => realPathOrNull(at) === real);
  return same === undefined ? null : relativeWithSlashes(same, absolute);
}

function withSlashes(path: string): string {
  return sep === '/' ? path : path.replaceAll(sep, '/');
}

/** The folders above `absolute`, from the top, and then the path itself. */
export function lineage(absolute: string): string[] {
  const paths = [absolute];
  for (let at = absolute; dirname(at) !== at; at = dirname(at)) paths.push(dirname(at));
  return paths.reverse();
}

export function realPathOrNull(path: string): string | null {
  return tryOr(null, () => realpathSync.native(path));
}
