/** Shortens a list of names for a message. */

/** `a, b, c, d, e and 495 more`. */
export function firstFew(names: readonly string[], max = 5, separator = ', '): string {
  const more = names.length - max;
  return names.slice(0, max).join(separator) + (more > 0 ? ` and ${more} more` : '');
}
