/** A list of absolute paths in one text, for a setting. */

/** How an absolute path begins on any system: with a slash, a share or a drive. */
export const ABSOLUTE_PATH_START = /^(?:\/|\\\\|[A-Za-z]:[\\/])/;

/** A comma separates only where another absolute path follows, so names may contain commas. */
export function splitAbsolutePaths(text: string): readonly string[] {
  const paths: string[] = [];
  for (const part of text.split(',')) {
    if (ABSOLUTE_PATH_START.test(part.trimStart())) paths.push(part.trimStart());
    else if (paths.length > 0) paths.push(`${paths.pop()},${part}`);
  }
  return paths;
}
