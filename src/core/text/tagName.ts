/** The names that a tag may have, and how messages name its states. */

export const TAG_NAME_CHARS_MAX = 100;

/** Each such name is also valid in Git, and needs no quotes in a shell. */
export function isTagName(name: string): boolean {
  return (
    name.length <= TAG_NAME_CHARS_MAX &&
    /^[A-Za-z][\w+-]*(?:[./][\w+-]+)*$/.test(name) &&
    !/\.lock(?:\/|$)|^HEAD$/.test(name)
  );
}

/** The beginning of a state's id, which works as a revision. */
export function shortStateId(printedId: string): string {
  return printedId.slice(0, 10);
}

export function releaseText(tag: string, printedId: string): string {
  return `release ${shortStateId(printedId)} of ${tag}`;
}
