/** Converts between the system's own paths and relative paths with forward slashes. */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { tryOr } from '../../core/errors.js';
import { mayHaveOtherSpelling, nameKey } from '../../core/text/nameKey.js';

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

/** Like `resolve`, for a path that the user typed: a missing name means the one with its key. */
export function resolveTyped(...paths: readonly string[]): string {
  const absolute = resolve(...paths);
  const above = dirname(absolute);
  if (!mayHaveOtherSpelling(absolute) || above === absolute || existsSync(absolute))
    return absolute;
  const [folder, name] = [resolveTyped(above), basename(absolute)];
  const names = mayHaveOtherSpelling(name) ? tryOr([], () => readdirSync(folder)) : [];
  const other = names.includes(name) ? name : names.find((each) => nameKey(each) === nameKey(name));
  return join(folder, other ?? name);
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

/** The end of the path needn't exist. */
export function realPathOf(path: string): string {
  if (dirname(path) === path) return realPathOrNull(path) ?? path;
  return realPathOrNull(path) ?? join(realPathOf(dirname(path)), basename(path));
}
