/** Quotes words for command lines that a user or a remote shell runs. */

/**
 * Quotes one word for a POSIX shell, as Git does. Leaves a leading `~` or `~user` unquoted, so that
 * the shell expands it.
 */
export function shellQuote(word: string): string {
  const home = /^~[A-Za-z0-9_-]*(\/|$)/.exec(word)?.[0] ?? '';
  const rest = word.slice(home.length);
  return home + (rest === '' && home !== '' ? '' : shellQuoteLiteral(rest));
}

/**
 * Quotes a whole word, including a leading `~`. For programs that expand nothing, such as
 * `git-shell`.
 */
export function shellQuoteLiteral(word: string): string {
  return `'${word.replace(/['!]/g, "'\\$&'")}'`;
}

/** Quotes a word only if it needs quotes, which is easier to read. */
export function shellQuoteIfNeeded(word: string): string {
  return /^[A-Za-z0-9_./:@%+=,-]+$/.test(word) ? word : shellQuote(word);
}
