/** Blocks of Base64, which merge as one line. */

/**
 * Stands in for the line ends within a Base64 block, so that the block merges as one line. A NUL
 * never occurs in text, because it would make the file binary.
 */
const JOINT = '\0';
/**
 * At least two lines of Base64 or similar. Mixing lines of two versions would give invalid data.
 */
const ENCODED = /(?:^[A-Za-z0-9+/_-]{48,}\n)+(?:[A-Za-z0-9+/_-]+={0,2}$)/gm;

/** Turns each encoded block into one line of the same length. */
export function joinEncoded(text: string): string {
  return text.replace(ENCODED, (block) =>
    /[G-Zg-z+/]/.test(block) ? block.replaceAll('\n', JOINT) : block,
  );
}

export function splitEncoded(text: string): string {
  return text.replaceAll(JOINT, '\n');
}
