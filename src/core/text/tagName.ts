/** The names that a tag may have. */

export const TAG_NAME_CHARS_MAX = 100;

/** Each such name is also valid in Git, and needs no quotes in a shell. */
export function isTagName(name: string): boolean {
  return (
    name.length <= TAG_NAME_CHARS_MAX &&
    /^[A-Za-z][\w+-]*(?:[./][\w+-]+)*$/.test(name) &&
    !/\.lock(?:\/|$)|^HEAD$/.test(name)
  );
}
